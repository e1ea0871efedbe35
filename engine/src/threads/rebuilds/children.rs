//! What the ON DELETE actions of a dropped table do to the rows of other tables.

use std::collections::BTreeSet;

use turso_parser::ast::RefAct;
use xxhash_rust::xxh3::Xxh3;

use crate::adapter::Connection;
use crate::ddl::fold;
use crate::error::Result;
use crate::names::{self, quote};
use crate::statement_gate::{ForeignKey, SchemaFacts, TableFacts};
use crate::stored_text::layout;
use crate::threads::access::add;

/// A table that an action reaches, as it was before.
#[derive(Debug)]
pub(super) struct Child {
    /// Its folded name at that time.
    pub(super) table: String,
    key: ForeignKey,
    pub(super) before: Tally,
}

/// The rows that an action has not deleted or changed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) rows: u64,
    /// It does not depend on their order.
    digest: u128,
}

impl Child {
    /// Reads the tables that deleting all rows of `parent` can change, also by way of other tables.
    pub(super) fn all_of(
        connection: &mut Connection,
        facts: &SchemaFacts,
        parent: &str,
    ) -> Result<Vec<Self>> {
        let mut found = Vec::new();
        if !has_rows(connection, &format!("SELECT 1 FROM {}", quote(parent)))? {
            return Ok(found);
        }
        let (mut emptied, mut seen) = (vec![fold(parent)], BTreeSet::new());
        while let Some(name) = emptied.pop() {
            for (child, key) in acting_keys(facts, &name) {
                let table = fold(&child.name);
                if names::same(&table, parent) {
                    continue;
                }
                if key.on_delete == RefAct::Cascade && seen.insert(table.clone()) {
                    emptied.push(table.clone());
                }
                let (before, key) = (tally(connection, child, key)?, key.clone());
                found.push(Self { table, key, before });
            }
        }
        Ok(found)
    }

    /// Reads the table that it is now. `None` when the values that the action has overwritten have no column any more.
    pub(super) fn now(
        &self,
        connection: &mut Connection,
        table: &TableFacts,
    ) -> Result<Option<Tally>> {
        let is_readable = self.key.on_delete == RefAct::Cascade || has_columns(table, &self.key);
        let renamed = || {
            let mut keys = table.foreign_keys.iter();
            keys.find(|it| {
                it.on_delete == self.key.on_delete && names::same(&it.parent, &self.key.parent)
            })
        };
        let key = is_readable.then_some(&self.key).or_else(renamed);
        key.map(|key| tally(connection, table, key)).transpose()
    }
}

/// The writes that apply the actions of a parent which has lost all its rows.
pub(super) fn actions(
    connection: &mut Connection,
    facts: &SchemaFacts,
    parent: &str,
) -> Result<Vec<String>> {
    let mut writes = Vec::new();
    for (child, key) in acting_keys(facts, parent) {
        let (table, refers) = (quote(&child.name), refers(key));
        if !has_rows(connection, &format!("SELECT 1 FROM {table} WHERE {refers}"))? {
            continue;
        }
        writes.push(match key.on_delete {
            RefAct::Cascade => format!("DELETE FROM {table} WHERE {refers}"),
            _ => {
                let sets = with_values(connection, child, key, "=")?.join(", ");
                format!("UPDATE {table} SET {sets} WHERE {refers}")
            }
        });
    }
    Ok(writes)
}

/// Returns another table whose rows the actions of this parent would change.
pub(super) fn reached_child<'f>(
    connection: &mut Connection,
    facts: &'f SchemaFacts,
    parent: &'f str,
) -> Result<Option<&'f TableFacts>> {
    for (child, key) in acting_keys(facts, parent) {
        let rows = format!("SELECT 1 FROM {} WHERE {}", quote(&child.name), refers(key));
        if !names::same(&child.name, parent) && has_rows(connection, &rows)? {
            return Ok(Some(child));
        }
    }
    Ok(None)
}

/// Returns the condition that a row has a parent by this key.
fn refers(key: &ForeignKey) -> String {
    Vec::from_iter(key.columns.iter().map(|it| quote(it) + " IS NOT NULL")).join(" AND ")
}

/// True when a row refers to a row of this table that does not exist.
pub(super) fn has_orphans(
    connection: &mut Connection,
    facts: &SchemaFacts,
    parent: &str,
) -> Result<bool> {
    for reference in facts.references() {
        if names::same(&reference.key.parent, parent) && has_rows(connection, &reference.orphans())?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(super) fn has_rows(connection: &mut Connection, query: &str) -> Result<bool> {
    Ok(!connection
        .query_all(&format!("{query} LIMIT 1"), &[])?
        .is_empty())
}

fn acting_keys<'f>(
    facts: &'f SchemaFacts,
    parent: &'f str,
) -> impl Iterator<Item = (&'f TableFacts, &'f ForeignKey)> {
    let keys = facts.references().map(|it| (it.child, it.key));
    keys.filter(move |(_, key)| {
        names::same(&key.parent, parent)
            && !matches!(key.on_delete, RefAct::NoAction | RefAct::Restrict)
    })
}

fn has_columns(table: &TableFacts, key: &ForeignKey) -> bool {
    (key.columns.iter()).all(|name| table.columns.iter().any(|it| names::same(it, name)))
}

fn tally(connection: &mut Connection, table: &TableFacts, key: &ForeignKey) -> Result<Tally> {
    let untouched = match key.on_delete {
        RefAct::Cascade => "1".to_owned(),
        _ => with_values(connection, table, key, "IS NOT")?.join(" OR "),
    };
    let sql = format!("SELECT * FROM {} WHERE {untouched}", quote(&table.name));
    let mut tally = Tally::default();
    connection.query(&sql, &[], |row| {
        let mut digest = Xxh3::new();
        row.values().for_each(|value| add(&mut digest, value));
        tally.rows += 1;
        tally.digest = tally.digest.wrapping_add(digest.digest128());
        Ok(())
    })?;
    Ok(tally)
}

/// Each column of the key, the operator, and the value that SET NULL or SET DEFAULT gives the column.
fn with_values(
    connection: &mut Connection,
    table: &TableFacts,
    key: &ForeignKey,
    operator: &str,
) -> Result<Vec<String>> {
    let rows = connection.schema_rows()?;
    let declared = match rows.object("table", &table.name) {
        Some(row) if key.on_delete == RefAct::SetDefault => layout::columns(row.text()),
        _ => Vec::new(),
    };
    let term = |name: &String| {
        let column = declared.iter().find(|it| names::same(&it.name, name));
        let value = column.and_then(|it| it.default).unwrap_or("NULL");
        format!("{} {operator} ({value})", quote(name))
    };
    Ok(key.columns.iter().map(term).collect())
}
