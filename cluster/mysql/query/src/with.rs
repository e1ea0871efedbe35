//! WITH tables.

use sqlparser::ast::{Cte, SetExpr, SetQuantifier, With};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::{Class, ColumnType};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::Translator;
use super::naming::{column_list, engine_names, renamed};
use super::scope::{Naming, WithTable};
use super::select::field;
use super::sets::without_parentheses;
use super::site::QuerySite;
use super::sql::{Joined, Sql, compose};
use super::typed::{Output, Typed};
use super::value_type::Type;

impl Translator<'_> {
    pub(super) fn with_tables(&mut self, with: &With) -> Result<Sql, MysqlError> {
        let site = QuerySite {
            is_recursive: self.query.is_recursive || with.recursive,
            naming: Naming::Subquery,
            ..self.query
        };
        let parts: Vec<Sql> = self.in_query(site, |this| {
            let tables = with.cte_tables.iter();
            tables
                .map(|table| this.with_table(table, with.recursive))
                .collect()
        })?;
        let recursive = if with.recursive { "RECURSIVE " } else { "" };
        Ok(compose(
            "WITH {recursive}{} ",
            &[&recursive, &parts.joined(", ")],
        ))
    }

    fn with_table(&mut self, table: &Cte, recursive: bool) -> Result<Sql, MysqlError> {
        let name = Sql::from(names::quote(&table.alias.name.value));
        let mut is_set = false;
        if let (
            true,
            SetExpr::SetOperation {
                left,
                set_quantifier,
                ..
            },
        ) = (recursive, without_parentheses(&table.query.body))
        {
            is_set = *set_quantifier != SetQuantifier::All;
            let mut outputs = renamed(self.first_rows_of_recursion(left)?, &table.alias)?;
            for (_, first) in &mut outputs {
                *first = self.as_type_of(first, &first.ty)?;
                first.magnitude = None;
            }
            self.see_with_table(table, outputs, name.clone(), true);
        }
        let (sql, outputs) = self.table_query(&table.query, Naming::Subquery)?;
        let outputs = renamed(outputs, &table.alias)?;
        let list = engine_names(outputs.iter().map(|(name, _)| name));
        let values = outputs.iter().map(|(_, value)| value.clone());
        // The engine's UNION has merged only texts that differ in the case of ASCII letters.
        let rows = match is_set && outputs.iter().any(|(_, value)| self.needs_key(value)) {
            true => compose(
                "({})",
                &[&self.distinct_rows(
                    &compose("SELECT * FROM {}", &[&name]),
                    &Vec::from_iter(list.iter().cloned().zip(values)),
                )],
            ),
            false => name.clone(),
        };
        self.see_with_table(table, outputs, rows, false);
        Ok(compose(
            "{}({}) AS ({})",
            &[&name, &column_list(&list), &sql],
        ))
    }

    /// A recursive table reads itself with the columns of those parts that do not.
    fn first_rows_of_recursion(&mut self, mut parts: &SetExpr) -> Result<Vec<Output>, MysqlError> {
        let seen = self.with.len();
        loop {
            match (self.set(parts), parts) {
                (Err(error), SetExpr::SetOperation { left, .. })
                    if error.is(errors::NO_SUCH_TABLE) =>
                {
                    parts = left
                }
                (done, _) => return Ok(done?.1),
            }
            self.with.truncate(seen);
        }
    }

    /// The rows that a recursive SELECT adds get the types of the first ones.
    pub(super) fn fit_to_recursion(&mut self, outputs: &mut [Output]) -> Result<(), MysqlError> {
        let fields = std::mem::take(&mut self.scope().recursion);
        for ((_, value), field) in outputs.iter_mut().zip(fields) {
            *value = self.as_type_of(value, &field.ty)?;
        }
        Ok(())
    }

    /// Nothing is cut for its length, so a DECIMAL gets room for all digits.
    fn as_type_of(&mut self, value: &Typed, to: &Type) -> Result<Typed, MysqlError> {
        let is_same = value.class == to.class
            && (!to.class.is_time() || value.kind.decimals == to.kind.decimals);
        match to.class {
            Class::Decimal => {
                let declared = ColumnType {
                    size: Some(65),
                    scale: Some(to.kind.decimals.min(30).into()),
                    ..ColumnType::new("decimal")
                };
                self.cast_to_size(value, &declared)
            }
            Class::Null | Class::Json => Ok(value.clone()),
            _ if is_same || to.is_string() && value.is_string() => Ok(value.clone()),
            _ => Ok(self.cast_value(value, to.computed())),
        }
    }

    fn see_with_table(&mut self, table: &Cte, outputs: Vec<Output>, sql: Sql, is_open: bool) {
        self.with.push(WithTable {
            name: table.alias.name.value.clone(),
            fields: outputs.into_iter().map(field).collect(),
            sql,
            is_open,
        });
    }
}
