//! Queries that convert values to declared types, by the rules of a write.

use std::mem::swap;

use sqlparser::ast::Query;
use tidegate_mysql_query::sql::Sql;
use tidegate_mysql_query::typed::Typed;
use tidegate_mysql_query::{Input, Scoped, Site, Translator};
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::types::{Context, MysqlError, Plan};

use super::Writer;
use super::stored::Manner;

/// The warnings of a query that `is_strict` are errors.
pub(super) fn plan_query(
    input: Input<'_>,
    query: &Query,
    context: &Context<'_>,
    is_strict: bool,
) -> Result<Plan, MysqlError> {
    let site = match is_strict {
        true => Site {
            refuses_zero: context.modes.division_errors,
            refuses_words: true,
            ..Site::READ
        },
        false => Site::READ,
    };
    let mut translator = Translator::new(context, input, site);
    translator.statement.fit = Some(fit);
    translator.plan_query(query)
}

pub(super) fn fit(
    translator: &mut Translator<'_>,
    table: &Table,
    value: &Typed,
    strict: bool,
) -> Result<Sql, MysqlError> {
    let mut writer = Writer::new(translator.context, Input::NONE, Site::READ);
    swap(writer.translator(), translator);
    writer.store_into(table);
    writer.written.may_go_unused = true;
    writer.written.is_in_query = true;
    let fitted = writer.fitted(
        &table.columns[0],
        value,
        Manner {
            strict,
            forgives_null: false,
        },
    );
    swap(writer.translator(), translator);
    fitted
}
