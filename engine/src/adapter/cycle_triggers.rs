//! The triggers that report the rows of a REPLACE to `cycle_guard` (ADR 438).

use tc::schema::Schema;
use turso_core as tc;

use super::cycle_guard::GUARD;
use super::program::UniqueIndex;
use crate::names::{self, quote};
use crate::statement_gate::ReplaceCycle;

const STOP: &str = "SELECT RAISE(ABORT, 'replace_cycle')";
const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

/// Gives the text after the name of each trigger that a cycle needs. They must fire before those that report collisions.
pub(super) fn triggers(
    schema: &Schema,
    (at, cycle): (usize, &ReplaceCycle),
    rowid: &str,
    keys: &[UniqueIndex],
) -> Vec<String> {
    let (table, rowid) = (quote(&cycle.table), quote(rowid));
    let mut triggers = Vec::new();
    if let Some(assigned) = &cycle.assigned {
        let mut changes = format!("CASE WHEN OLD.{rowid} <> NEW.{rowid} THEN 'changes_index'");
        for column in fragile_columns(schema, &cycle.table, assigned) {
            changes += &format!(
                " WHEN OLD.{column} IS NOT NEW.{column} COLLATE BINARY THEN 'changes_index'"
            );
        }
        changes += " ELSE 'changes' END";
        for (time, event) in [
            ("BEFORE UPDATE", changes.as_str()),
            ("AFTER UPDATE", "'updated'"),
            ("AFTER DELETE", "'deleted'"),
        ] {
            triggers.push(format!(
                "{time} ON {table} WHEN {GUARD}({event}, {at}, OLD.{rowid}) BEGIN {STOP}; END"
            ));
        }
    }
    for key in keys.iter().filter(|_| cycle.may_duplicate) {
        let twins = twins(&table, &rowid, key);
        for event in ["INSERT", "UPDATE"] {
            triggers.push(format!("AFTER {event} ON {table} BEGIN SELECT {GUARD}('duplicated', {at}, {rowid}) {twins}; END"));
        }
    }
    triggers
}

/// Gives the quoted columns whose index entries the pending update would leave wrong. It renews those of plain indexes on
/// the columns that it assigns.
fn fragile_columns(schema: &Schema, name: &str, assigned: &[String]) -> Vec<String> {
    let is_fragile = |column: &&str| {
        let is_assigned = assigned.iter().any(|it| names::same(it, column));
        schema.get_indices(ROOT, name).any(|index| {
            let mut parts = index.columns.iter();
            index.where_clause.is_some()
                || parts
                    .any(|it| it.expr.is_some() || !is_assigned && names::same(&it.name, column))
        })
    };
    let Some(table) = schema.get_btree_table(ROOT, name) else {
        return Vec::new();
    };
    let stored = table
        .columns()
        .iter()
        .filter(|it| !it.is_virtual_generated());
    stored
        .filter_map(|it| it.name.as_deref())
        .filter(is_fragile)
        .map(quote)
        .collect()
}

/// Gives the FROM and WHERE that find the other rows with the new row's value of a key.
fn twins(table: &str, rowid: &str, key: &UniqueIndex) -> String {
    let rows = format!(
        "FROM {table} WHERE ({})",
        key.condition.as_deref().unwrap_or("1")
    );
    let mut twins = format!("{rows} AND +{rowid} <> NEW.{rowid}");
    for part in &key.parts {
        let (value, collation) = (&part.sql, part.collation);
        twins += &format!(
            " AND ({value}) = (SELECT {value} {rows} AND {rowid} = NEW.{rowid}) COLLATE {collation}"
        );
    }
    twins
}
