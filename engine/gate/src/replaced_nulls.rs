//! An INSERT whose row id and another of whose keys are both declared ON CONFLICT REPLACE.
//!
//! The engine stores the entry of that key before it deletes the row with the same id. A key with NULL has no conflict,
//! so the old row is still there. If its key is the same, its deletion takes the new entry with it.

use std::collections::BTreeSet;

use turso_parser::ast::Expr;

use super::refusals::REPLACED_NULL;
use super::schema_facts::{Event, KeyOrder, SchemaFacts, TableFacts, inputs};
use super::steps::Step;
use crate::builtins::FAIL;
use crate::names::{literal, quote};

/// Returns the CREATE TRIGGER of each guard that refuses such a row.
pub(super) fn guards(steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> Vec<String> {
    // An OR clause makes the engine check the row id first, and an upsert makes it store all entries last.
    let plain = |it: &&Step<'_>| it.event == Event::Insert && !it.is_overridden && !it.is_upsert;
    let names = BTreeSet::from_iter(steps.iter().filter(plain).map(|it| &it.table));
    let tables = names.into_iter().filter_map(|name| facts.table(name));
    let numbered = tables.filter_map(guard).enumerate();
    Vec::from_iter(numbered.map(|(at, it)| format!("CREATE TRIGGER _tidegate_null_{at} {it}")))
}

fn guard(table: &TableFacts) -> Option<String> {
    let id = quote(table.row_id.as_ref().filter(|_| !table.is_without_rowid)?);
    let (own, others): (Vec<_>, Vec<_>) =
        (table.replacing_keys.iter()).partition(|(at, _)| *at == table.primary_key_at);
    if own.is_empty() || others.is_empty() {
        return None;
    }
    let repeated = Vec::from_iter(others.iter().map(|(_, terms)| repeats_null(table, terms)));
    let name = quote(&table.name);
    Some(format!(
        "BEFORE INSERT ON {name} BEGIN SELECT {FAIL}({}, {}) FROM {name} AS stored \
         WHERE stored.{id} = NEW.{id} AND ({}); END",
        literal(&table.name),
        literal(REPLACED_NULL.reason),
        repeated.join(" OR ")
    ))
}

/// Returns the condition that the stored row has the new row's value of this key, and NULL in it.
fn repeats_null(table: &TableFacts, terms: &[Expr]) -> String {
    let (mut are_same, mut are_null) = (Vec::new(), Vec::new());
    for term in terms {
        let column = inputs(term).into_iter().next().unwrap_or_default();
        let conflict = table.null_conflicts.iter().find(|it| it.column == column);
        let default = conflict.and_then(|it| it.replacement.as_deref());
        let (column, collate) = (quote(&column), KeyOrder::of(Some(term), None).collate);
        are_same.push(format!(
            "stored.{column}{collate} IS ifnull(NEW.{column}, {})",
            default.unwrap_or("NULL")
        ));
        are_null.push(format!("stored.{column} IS NULL"));
    }
    format!("{} AND ({})", are_same.join(" AND "), are_null.join(" OR "))
}
