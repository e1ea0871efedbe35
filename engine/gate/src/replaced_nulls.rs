//! An INSERT whose row id and another of whose keys are both declared ON CONFLICT REPLACE.
//!
//! The engine stores the entry of that key before it deletes the row with the same id. A key with NULL has no conflict,
//! so the old row is still there. If its key is the same, its deletion takes the new entry with it.
//!
//! A CHECK refuses such a row. Unlike a trigger, it sees the final values, and nothing runs between it and the keys.

use turso_parser::ast::Expr;

use super::refusals::REPLACED_NULL;
use super::schema_facts::{Event, KeyOrder, SchemaFacts, TableFacts, inputs};
use super::steps::Step;
use super::workarounds::parsed::expr_of;
use crate::builtins::{FAIL, FINDS};
use crate::names::{literal, quote};

/// Returns the conditions that each row of this step must pass.
pub(super) fn guards(step: &Step<'_>, facts: &SchemaFacts) -> Vec<Expr> {
    // An OR clause makes the engine check the row id first, and an upsert makes it store all entries last.
    let is_plain = step.event == Event::Insert && !step.is_overridden && !step.is_upsert;
    let table = facts.table(&step.table);
    let Some(table) = table.filter(|it| is_plain && !it.is_without_rowid) else {
        return Vec::new();
    };
    let (primary, others): (Vec<_>, Vec<_>) =
        (table.replacing_keys.iter()).partition(|(at, _)| *at == table.primary_key_at);
    let Some(id) = table.row_id.as_ref().filter(|_| !primary.is_empty()) else {
        return Vec::new();
    };
    let texts = others.iter().map(|(_, terms)| guard(table, id, terms));
    texts.filter_map(|it| expr_of(&it).ok()).collect()
}

fn guard(table: &TableFacts, id: &str, terms: &[Expr]) -> String {
    let id = quote(id);
    let mut query = format!("SELECT 1 FROM {} WHERE {id} = ?", quote(&table.name));
    let mut columns = Vec::new();
    for term in terms {
        let column = quote(&inputs(term).into_iter().next().unwrap_or_default());
        query += &format!(
            " AND {column}{} IS ?",
            KeyOrder::of(Some(term), None).collate
        );
        columns.push(column);
    }
    format!(
        "CASE WHEN {} IS NULL THEN CASE WHEN {FINDS}({}, {id}, {}) THEN {FAIL}({}, {}) END END",
        columns.join(" IS NULL OR "),
        literal(&query),
        columns.join(", "),
        literal(&table.name),
        literal(REPLACED_NULL.reason)
    )
}
