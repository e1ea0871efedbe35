//! Columns whose value the MySQL listener computes, or whose default it has changed in place (ADR 260).
//!
//! The engine knows neither. So an INSERT is given the default here, and a write that would leave such a column with a
//! wrong value is refused.

use turso_parser::ast::*;

use super::refusals;
use super::schema_facts::{Event, SchemaFacts, key};
use super::steps::{Cause, Step};
use crate::error::Result;
use crate::names;

/// Adds the changed defaults of the columns that an INSERT leaves out. Says whether there were any.
pub(super) fn add_defaults(statement: &mut Stmt, facts: &SchemaFacts) -> bool {
    let Stmt::Insert {
        tbl_name,
        columns,
        body,
        ..
    } = statement
    else {
        return false;
    };
    let names_all = columns.is_empty() && !matches!(body, InsertBody::DefaultValues);
    if !facts.has_table_features || names_all {
        return false;
    }
    let before = columns.len();
    let indexes = facts.indexes_of(tbl_name.name.as_str());
    for (column, value) in indexes.filter_map(|index| index.default.as_ref()) {
        if !columns.iter().any(|c| names::same(c.as_str(), column)) {
            columns.push(Name::exact(column.clone()));
            add_value(body, value);
        }
    }
    columns.len() > before
}

fn add_value(body: &mut InsertBody, value: &Expr) {
    let value = || Box::new(value.clone());
    let InsertBody::Select(select, _) = body else {
        let row = Select {
            with: None,
            body: SelectBody {
                select: OneSelect::Values(vec![vec![value()]]),
                compounds: Vec::new(),
            },
            order_by: Vec::new(),
            limit: None,
        };
        *body = InsertBody::Select(row, None);
        return;
    };
    let others = select.body.compounds.iter_mut().map(|it| &mut it.select);
    for part in others.chain([&mut select.body.select]) {
        match part {
            OneSelect::Select { columns, .. } => columns.push(ResultColumn::Expr(value(), None)),
            OneSelect::Values(rows) => rows.iter_mut().for_each(|row| row.push(value())),
        }
    }
}

/// Refuses a change that gives no value to such a column where it needs one.
pub(super) fn check(step: &Step<'_>, facts: &SchemaFacts) -> Result<()> {
    let Some(table) = facts.table(&step.table) else {
        return Ok(());
    };
    let mut computed = table.computed.iter();
    let missing = match step.event {
        Event::Insert if !step.inserts.is_empty() => {
            let indexes = facts.indexes_of(&step.table);
            let defaults = indexes.filter_map(|index| Some(&index.default.as_ref()?.0));
            let mut needed = computed.map(|column| &column.name).chain(defaults);
            needed.find(|column| !step.inserts.contains(&key(column)))
        }
        // The listener allows no action of a foreign key on such inputs.
        Event::Update if step.cause != Cause::ForeignKey => computed
            .find(|it| !step.sets.contains(&it.name) && step.changes(table, &it.inputs))
            .map(|column| &column.name),
        _ => None,
    };
    match missing {
        Some(column) => Err(refusals::MYSQL_COLUMN.refuse(&format!("{}.{column}", table.name))),
        None => Ok(()),
    }
}
