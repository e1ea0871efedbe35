//! Plans for statements that change rows or tables.

mod alter;
mod broken_rows;
mod by_row;
mod change;
mod checks;
mod computed_defaults;
mod counting;
mod create;
mod create_select;
mod database;
mod declared;
mod delete;
mod generated;
mod insert;
mod insert_checks;
mod insert_ids;
mod options;
mod programs;
mod rebuild;
mod references;
mod rename;
mod restricting;
mod several;
mod stored;
mod upsert;
mod variables_in_writes;
mod views;
mod writer;
mod written_keys;

use sqlparser::ast::Statement;
use tidegate_mysql_query::{Fitter, Input, Scoped, Site, Variant, Within};
use tidegate_mysql_schema::ddl::Ddl;
use tidegate_mysql_schema::declared::is_call_in_write;
use tidegate_mysql_schema::engine_text::ddl;
use tidegate_mysql_schema::types::{Context, Modes, MysqlError, Plan};
use tidegate_mysql_schema::{parsing, upgrade};

use crate::translation::Outline;
pub use broken_rows::broken_rows;
pub use create::create_steps;
pub use insert_ids::COMPARED_MAX;
pub use programs::define_program;
pub use views::define_view;
use writer::Writer;

/// Writes a statement.
pub fn translate(
    input: Input<'_>,
    statement: &Statement,
    context: &Context<'_>,
    outline: &mut Outline,
) -> Result<Plan, MysqlError> {
    if let Statement::Query(query) = statement {
        return declared::plan_query(input, query, context, outline.is_strict);
    }
    let mut writer = Writer::new(context, input, site_of_write(statement, context.modes));
    let order = match statement {
        Statement::Update(update) => &update.order_by[..],
        Statement::Delete(delete) => &delete.order_by[..],
        _ => &[],
    };
    // A number in ORDER BY is the position of a result, and a write has none.
    for term in order {
        writer.output_named_by(&term.expr, &[], Within::OrderBy)?;
    }
    writer.written.takes_rows = writer.needs_rows(statement);
    // A statement that has no such plan runs at once, and fails where a row would have to be skipped.
    if writer.written.takes_rows
        && let Ok(Some(plan)) = writer.plan_by_row(statement, false)
    {
        outline.by_row = Some(Box::new(plan));
        return Ok(Plan::Refuse(MysqlError::unsupported(
            "a write that takes its rows one by one in this place",
        )));
    }
    if !context.definitions.has_programs() {
        return write_at_once(input, statement, context);
    }
    let mut plan = |calls: bool| -> Result<Plan, MysqlError> {
        let mut writer = Writer::new(context, input, site_of_write(statement, context.modes));
        if calls {
            writer.statement.fit = Some(declared::fit);
        }
        outline.by_row = writer.plan_by_row(statement, calls)?.map(Box::new);
        outline.updated = writer.updated_table(statement);
        match outline.by_row.is_some() {
            true => Ok(Plan::Refuse(MysqlError::unsupported(
                "a write with triggers or stored functions in this place",
            ))),
            false => write_at_once(input, statement, context),
        }
    };
    match plan(input.lookups.is_some_and(|it| it.is_by_row)) {
        Err(error) if is_call_in_write(&error) => plan(true),
        made => made,
    }
}

fn write_at_once(
    input: Input<'_>,
    statement: &Statement,
    context: &Context<'_>,
) -> Result<Plan, MysqlError> {
    let mut writer = Writer::new(context, input, site_of_write(statement, context.modes));
    let mut plan = match statement {
        Statement::Insert(insert) => writer.plan_insert(insert),
        Statement::Update(update) => writer.plan_update(update),
        Statement::Delete(delete) => writer.plan_delete(delete),
        Statement::Truncate(truncate) => writer.plan_truncate(truncate),
        Statement::CreateDatabase { .. } | Statement::CreateSchema { .. } => {
            options::create_database(statement, context)
        }
        other => options::without_effect(other),
    }?;
    if let (Plan::Run(steps), Some((first, _))) = (&mut plan, writer.assigning.take()) {
        steps.insert(0, first);
    }
    Ok(writer.with_key_checks(plan))
}

fn site_of_write(statement: &Statement, modes: Modes) -> Site {
    let is_strict = modes.strict
        && match statement {
            Statement::Insert(insert) => !insert.ignore,
            Statement::Update(update) => update.or.is_none(),
            Statement::Delete(delete) => !parsing::ignores_errors(delete),
            _ => false,
        };
    Site {
        is_write: true,
        refuses_zero: is_strict && modes.division_errors,
        refuses_words: is_strict,
        ..Site::READ
    }
}

/// Writes a statement that defines tables or the database.
pub fn define(
    input: Input<'_>,
    ddl: &Ddl,
    context: &Context<'_>,
    outline: &mut Outline,
) -> Result<Plan, MysqlError> {
    match define_with(None, input, ddl, context, outline) {
        Err(error) if is_call_in_write(&error) => {
            define_with(Some(declared::fit), input, ddl, context, outline)
        }
        made => made,
    }
}

/// The statement may call stored functions if it has `fit`.
fn define_with(
    fit: Option<Fitter>,
    input: Input<'_>,
    ddl: &Ddl,
    context: &Context<'_>,
    outline: &mut Outline,
) -> Result<Plan, MysqlError> {
    let is_write = matches!(ddl, Ddl::CreateTable(_));
    let has_rows = matches!(ddl, Ddl::CreateTable(create) if create.query.is_some());
    let site = Site {
        is_write,
        refuses_zero: has_rows && context.modes.strict && context.modes.division_errors,
        refuses_words: has_rows && context.modes.strict,
        ..Site::READ
    };
    let mut writer = Writer::new(context, input, site);
    writer.statement.fit = fit;
    let plan = match ddl {
        Ddl::CreateTable(create) => {
            let mut plan = writer.plan_create_table(create)?;
            if let (Plan::Run(steps), false) = (&mut plan, create.temporary) {
                // The new table must not inherit the triggers of one that it replaces.
                let name = writer.table_name(&create.name)?;
                steps.extend(programs::forget_triggers(&name, context.definitions));
            }
            Ok(writer.with_key_checks(plan))
        }
        Ddl::AlterTable(alteration) => writer.plan_alter(alteration),
        Ddl::AlterDatabase(change) => writer.alter_database(change),
        Ddl::DropTables {
            names,
            if_exists,
            only_temporary,
        } => writer.drop_tables(names, *if_exists, *only_temporary),
        Ddl::DropViews { names, if_exists } => writer.drop_views(names, *if_exists),
        Ddl::RenameTables(renames) => writer.plan_renames(renames),
    };
    outline.copied = writer.copied.take();
    outline.filling = writer.filling.take().map(|rows| outline.filled_by(rows));
    Ok(create::without_needless_moves(
        writer.with_renamed_rows(plan?),
    ))
}
