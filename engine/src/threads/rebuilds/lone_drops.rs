//! A rebuild whose steps are separate statements outside a transaction (ADR 364).
//!
//! Its DROP TABLE would commit the ON DELETE actions before the rename shows that it is a rebuild. So the statement is
//! refused if the [`recent`] steps of clients show one. A new primary has seen no steps, so it is also refused if another
//! table looks like the replacement of the one that it drops.

use std::path::Path;

use super::children::{has_rows, reached_child};
use super::recent;
use crate::adapter::Connection;
use crate::ddl::{DdlEffect, fold};
use crate::error::{Error, Result};
use crate::names::{self, quote};
use crate::statement_gate::{Kind, SchemaFacts, TableFacts};
use crate::threads::keys;
use crate::threads::known::Known;

/// Migrations add these words to the name of a table for its replacement.
const NEW: &[&str] = &["new", "tmp", "temp", "temporary", "alembic", "alter"];
/// They add these if they rename the table first.
const OLD: &[&str] = &["old", "tmp", "temp"];
/// A copy with one of these words in its name replaces nothing.
const KEPT: &[&str] = &["archive", "backup", "bak", "old"];

/// Refuses a statement outside a transaction if it is the DROP TABLE of a rebuild, and would change rows of other tables.
pub(crate) fn check(
    connection: &mut Connection,
    facts: &SchemaFacts,
    database: &Path,
    known: &Known,
) -> Result<()> {
    if !matches!(known.kind, Kind::Ddl(_)) || !connection.has_foreign_keys() {
        return Ok(());
    }
    let Ok(DdlEffect::DropTable(name)) = DdlEffect::of(&known.sql) else {
        return Ok(());
    };
    let Some(old) = facts.table(&name) else {
        return Ok(());
    };
    check_recent(connection, facts, database, &name)?;
    let Some(child) = reached_child(connection, facts, &name)? else {
        return Ok(());
    };
    let rows = connection.schema_rows()?;
    let tables = rows.backwards().filter(|it| {
        it.kind == "table" && !names::is_internal(&it.name) && !it.name.starts_with("sqlite_")
    });
    for (age, new) in tables.filter_map(|it| facts.table(&it.name)).enumerate() {
        let has_column = |name: &&String| new.columns.iter().any(|it| names::same(it, name));
        let shared = Vec::from_iter(old.columns.iter().filter(has_column).map(|it| quote(it)));
        if new.name == old.name || 2 * shared.len() < old.columns.len() {
            continue;
        }
        let replaces =
            match is_marked(&new.name, &old.name, NEW) || is_marked(&old.name, &new.name, OLD) {
                true => has_rows(connection, &format!("SELECT 1 FROM {}", quote(&new.name)))?,
                false => age == 0 && is_copy(connection, facts, [old, new], &shared)?,
            };
        if replaces {
            return Err(loss(&old.name, &new.name, &child.name));
        }
    }
    Ok(())
}

/// Refuses the ON DELETE actions of a table that was copied by a client that has lost its PRAGMA.
pub(super) fn check_recent(
    connection: &mut Connection,
    facts: &SchemaFacts,
    database: &Path,
    parent: &str,
) -> Result<()> {
    let Some(copy) = recent::copy_of(database, facts, parent, |_| false) else {
        return Ok(());
    };
    reached_child(connection, facts, parent)?
        .map_or(Ok(()), |child| Err(loss(parent, &copy, &child.name)))
}

/// True if a name consists of another and of some of these words, as `__new_author` does.
fn is_marked(name: &str, other: &str, marks: &[&str]) -> bool {
    let name = fold(name);
    name.match_indices(&fold(other)).any(|(at, found)| {
        let parts = [&name[..at], &name[at + found.len()..]];
        let words = parts.into_iter().flat_map(|it| it.split('_'));
        let mut words = words.filter(|it| !it.is_empty()).peekable();
        words.peek().is_some() && words.all(|it| marks.contains(&it))
    })
}

/// True for an unused table with a key and as many rows, which has the same values or the name of a next version.
fn is_copy(
    connection: &mut Connection,
    facts: &SchemaFacts,
    [old, new]: [&TableFacts; 2],
    shared: &[String],
) -> Result<bool> {
    let refers_to_old =
        |table: &TableFacts| facts.children_of(&old.name).any(|it| it.name == table.name);
    let is_backup =
        new.primary_key.is_empty() || fold(&new.name).split('_').any(|it| KEPT.contains(&it));
    let is_in_use = facts.children_of(&new.name).any(|it| it.name != new.name)
        || refers_to_old(new) && !refers_to_old(old);
    if is_backup || is_in_use {
        return Ok(false);
    }
    let is_next = is_marked(&new.name, &old.name, &["2", "v2"]);
    let (old, new, columns) = (quote(&old.name), quote(&new.name), shared.join(", "));
    let as_many =
        format!("SELECT 1 WHERE (SELECT count(*) FROM {old}) = (SELECT count(*) FROM {new})");
    let missing =
        format!("SELECT 1 FROM (SELECT {columns} FROM {old} EXCEPT SELECT {columns} FROM {new})");
    Ok(has_rows(connection, &as_many)?
        && (is_next || shared.len() > 1 && !has_rows(connection, &missing)?))
}

fn loss(parent: &str, copy: &str, child: &str) -> Error {
    Error::Sql {
        code: keys::VIOLATION,
        message: format!(
            "this rebuild would lose data: {copy} seems to replace {parent}, and foreign keys are on, so DROP TABLE {parent} \
             would delete or change rows of {child}. Run the remaining steps in one transaction, with PRAGMA foreign_keys = OFF \
             as its first statement, or drop {copy} and run the whole migration in that way (see docs/clients.md). \
             If the loss is intended, delete the rows of {parent} before dropping it"
        ),
    }
}
