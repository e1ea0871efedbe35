//! What the ON DELETE actions of a dropped table do to the rows of other tables.

use std::collections::{BTreeMap, BTreeSet};

use turso_parser::ast::RefAct;
use xxhash_rust::xxh3::Xxh3;

use crate::adapter::Connection;
use crate::change::Seq;
use crate::ddl::fold;
use crate::error::Result;
use crate::log::COMMIT_RECORD;
use crate::names::{self, quote};
use crate::statement_gate::search::QUEUE_PREFIX;
use crate::statement_gate::{ForeignKey, Reference, SchemaFacts, TableFacts};
use crate::stored_text::layout;
use crate::threads::access::add;

/// A table that an action reaches, as it was before.
#[derive(Debug)]
pub(super) struct Child {
    /// Its folded name at that time.
    pub(super) table: String,
    /// `None` if only a trigger reaches it.
    before: Option<Before>,
}

#[derive(Debug)]
struct Before {
    columns: Vec<String>,
    /// The columns that SET NULL and SET DEFAULT overwrite. `None` if rows can be deleted, or triggers can run.
    overwritten: Option<Vec<String>>,
    tally: Tally,
}

/// The rows of a table.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Tally {
    rows: u64,
    /// It does not depend on their order.
    digest: u128,
}

impl Child {
    /// Reads the tables that deleting all rows of `parent` can change through keys, also by way of other tables.
    pub(super) fn all_of(
        connection: &mut Connection,
        facts: &SchemaFacts,
        parent: &str,
    ) -> Result<Vec<Self>> {
        if !has_rows(connection, &format!("SELECT 1 FROM {}", quote(parent)))? {
            return Ok(Vec::new());
        }
        let mut reached = BTreeMap::<String, (&TableFacts, Option<Vec<String>>)>::new();
        let mut emptied = vec![fold(parent)];
        while let Some(name) = emptied.pop() {
            for Reference { child, key, .. } in acting_keys(facts, &name) {
                if names::same(&child.name, parent) {
                    continue;
                }
                let entry = reached.entry(fold(&child.name));
                let (_, overwritten) = entry.or_insert((child, Some(Vec::new())));
                match overwritten {
                    Some(_) if key.on_delete == RefAct::Cascade => {
                        *overwritten = None;
                        emptied.push(fold(&child.name));
                    }
                    Some(columns) => columns.extend(key.columns.iter().cloned()),
                    None => {}
                }
            }
        }
        let rows = connection.schema_rows()?;
        let has_triggers = (rows.triggers()).any(|it| reached.contains_key(&fold(&it.table)));
        let mut found = Vec::new();
        for (table, (child, overwritten)) in reached {
            let before = Some(Before {
                columns: child.columns.clone(),
                overwritten: overwritten.filter(|_| !has_triggers),
                tally: tally(connection, child, &child.columns)?,
            });
            found.push(Self { table, before });
        }
        Ok(found)
    }

    /// Makes `children` the list of exactly these tables.
    pub(super) fn keep_changed(children: &mut Vec<Self>, mut changed: BTreeSet<String>) {
        children.retain(|child| changed.remove(&child.table));
        children.extend(changed.into_iter().map(|table| Self {
            table,
            before: None,
        }));
    }

    /// True if the table that it is now has exactly the earlier rows, in the earlier columns.
    pub(super) fn is_restored(
        &self,
        connection: &mut Connection,
        table: &TableFacts,
    ) -> Result<bool> {
        match &self.before {
            Some(before) if before.columns.iter().all(|it| has(&table.columns, it)) => {
                Ok(tally(connection, table, &before.columns)? == before.tally)
            }
            _ => Ok(false),
        }
    }

    /// True if the actions have only overwritten columns that are gone. A new column could be one of them, renamed.
    pub(super) fn has_shed_changes(&self, table: &TableFacts) -> bool {
        let Some(Before {
            columns,
            overwritten: Some(overwritten),
            ..
        }) = &self.before
        else {
            return false;
        };
        (table.columns.iter()).all(|it| has(columns, it) && !has(overwritten, it))
    }
}

/// Returns the folded names of the users' tables, other than `parent`, whose rows have changed behind this position.
pub(super) fn changed_since(
    connection: &mut Connection,
    facts: &SchemaFacts,
    head: Seq,
    parent: &str,
) -> Result<BTreeSet<String>> {
    let sql =
        "SELECT DISTINCT table_name FROM turso_cdc WHERE change_id > ?1 AND change_type <> ?2";
    let mut changed = BTreeSet::new();
    connection.query(sql, &[head.to_sql().into(), COMMIT_RECORD.into()], |row| {
        let name = row.text(0)?;
        // A write to an FTS5 table reaches its queue and its shadow tables.
        let name = name.strip_prefix(QUEUE_PREFIX).unwrap_or(name);
        let owner = facts.shadow_table(name).map(|(owner, _)| &*owner.name);
        changed.insert(fold(owner.unwrap_or(name)));
        Ok(())
    })?;
    changed.retain(|it| {
        names::is_user(it) && !names::is_auxiliary(it) && it != parent && facts.table(it).is_some()
    });
    Ok(changed)
}

/// True if a key with an ON DELETE action refers to this table.
pub(super) fn has_actions(facts: &SchemaFacts, parent: &str) -> bool {
    facts.children_of(parent).next().is_some() && acting_keys(facts, parent).next().is_some()
}

/// The writes that apply the actions of a parent which has lost all its rows, each with the name of its table.
pub(super) fn actions(
    connection: &mut Connection,
    facts: &SchemaFacts,
    parent: &str,
) -> Result<Vec<(String, String)>> {
    let mut writes = Vec::new();
    for Reference { child, key, .. } in acting_keys(facts, parent) {
        let (table, refers) = (quote(&child.name), refers(key));
        if !has_rows(connection, &format!("SELECT 1 FROM {table} WHERE {refers}"))? {
            continue;
        }
        let write = match key.on_delete {
            RefAct::Cascade => format!("DELETE FROM {table} WHERE {refers}"),
            _ => {
                let sets = assignments(connection, child, key)?.join(", ");
                format!("UPDATE {table} SET {sets} WHERE {refers}")
            }
        };
        writes.push((child.name.clone(), write));
    }
    Ok(writes)
}

/// Returns another table whose rows the actions of this parent would change.
pub(super) fn reached_child<'f>(
    connection: &mut Connection,
    facts: &'f SchemaFacts,
    parent: &'f str,
) -> Result<Option<&'f TableFacts>> {
    for reference in acting_keys(facts, parent) {
        if !names::same(&reference.child.name, parent)
            && let Some(rows) = reference.rows_with_parent()
            && has_rows(connection, &rows)?
        {
            return Ok(Some(reference.child));
        }
    }
    Ok(None)
}

/// Refuses to drop a parent of another table's rows under RESTRICT. The engine would first let an action delete those rows.
pub(crate) fn check_restricted(
    connection: &mut Connection,
    facts: &SchemaFacts,
    parent: &str,
) -> Result<()> {
    if !connection.has_foreign_keys() || !has_actions(facts, parent) {
        return Ok(());
    }
    for reference in facts.references() {
        if reference.key.on_delete == RefAct::Restrict
            && names::same(&reference.key.parent, parent)
            && !names::same(&reference.child.name, parent)
            && let Some(rows) = reference.rows_with_parent()
            && has_rows(connection, &rows)?
        {
            return Err(crate::threads::keys::violation());
        }
    }
    Ok(())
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

fn has_rows(connection: &mut Connection, query: &str) -> Result<bool> {
    Ok(!connection
        .query_all(&format!("{query} LIMIT 1"), &[])?
        .is_empty())
}

fn acting_keys<'f>(facts: &'f SchemaFacts, parent: &str) -> impl Iterator<Item = Reference<'f>> {
    facts.references().filter(move |it| {
        names::same(&it.key.parent, parent)
            && !matches!(it.key.on_delete, RefAct::NoAction | RefAct::Restrict)
    })
}

fn has(columns: &[String], name: &str) -> bool {
    columns.iter().any(|it| names::same(it, name))
}

fn tally(connection: &mut Connection, table: &TableFacts, columns: &[String]) -> Result<Tally> {
    let columns = Vec::from_iter(columns.iter().map(|it| quote(it))).join(", ");
    let sql = format!("SELECT {columns} FROM {}", quote(&table.name));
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

/// Assigns each column of the key the value that SET NULL or SET DEFAULT gives it.
fn assignments(
    connection: &mut Connection,
    table: &TableFacts,
    key: &ForeignKey,
) -> Result<Vec<String>> {
    let rows = connection.schema_rows()?;
    let declared = match rows.object("table", &table.name) {
        Some(row) if key.on_delete == RefAct::SetDefault => layout::columns(row.text()),
        _ => Vec::new(),
    };
    let term = |name: &String| {
        let column = declared.iter().find(|it| names::same(&it.name, name));
        let value = column.and_then(|it| it.default).unwrap_or("NULL");
        format!("{} = ({value})", quote(name))
    };
    Ok(key.columns.iter().map(term).collect())
}
