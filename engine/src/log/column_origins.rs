//! An identity for each column that outlasts a rename and ends with a drop (ADR 368). Mirrors need it.
//!
//! The **origin** of a column is its name, unless a row here says otherwise. Rows go by names and are never deleted, so a
//! table that is rebuilt with the same names keeps its origins, whoever rebuilds it.

use std::collections::BTreeMap;

use turso_parser::ast::{AlterTableBody, Stmt};

use crate::adapter::{Connection, table_exists};
use crate::change::Seq;
use crate::ddl::fold;
use crate::error::Result;
use crate::names;

/// A replicated table. It is created by the first rename or drop in a database that has had a mirror.
pub(crate) const TABLE: &str = "_tidegate_aux_sync_columns";
/// One replicated row, which the first mirror writes.
pub(crate) const GENERATIONS_TABLE: &str = "_tidegate_aux_sync";

/// Origins by the folded names of table and column.
pub(crate) type Origins = BTreeMap<(String, String), String>;

/// Records what the schema statement at this position has done to a column. `run_ddl` runs and logs another.
pub(super) fn note(
    connection: &mut Connection,
    statement: &Stmt,
    at: Seq,
    run_ddl: fn(&mut Connection, &str) -> Result<bool>,
) -> Result<()> {
    let Stmt::AlterTable(alter) = statement else {
        return Ok(());
    };
    let (old, new) = match &alter.body {
        AlterTableBody::RenameColumn { old, new } => (old, Some(new)),
        AlterTableBody::DropColumn(old) => (old, None),
        _ => return Ok(()),
    };
    let (table, old) = (fold(alter.name.name.as_str()), fold(old.as_str()));
    if names::is_temporary(&table) || !table_exists(connection, GENERATIONS_TABLE)? {
        return Ok(());
    }
    if !table_exists(connection, TABLE)? {
        run_ddl(
            connection,
            &format!(
                "CREATE TABLE {TABLE} (id INTEGER PRIMARY KEY, owner TEXT, name TEXT, origin TEXT)"
            ),
        )?;
    }
    // Whichever column takes the old name is another one.
    let origin = replace(connection, &table, &old, &format!("{old}@{at}"))?;
    if let Some(new) = new {
        replace(connection, &table, &fold(new.as_str()), &origin)?;
    }
    Ok(())
}

pub(crate) fn read(connection: &mut Connection) -> Result<Origins> {
    let mut origins = Origins::new();
    if table_exists(connection, TABLE)? {
        connection.query(
            &format!("SELECT owner, name, origin FROM {TABLE}"),
            &[],
            |row| {
                origins.insert(
                    (row.text(0)?.to_owned(), row.text(1)?.to_owned()),
                    row.text(2)?.to_owned(),
                );
                Ok(())
            },
        )?;
    }
    Ok(origins)
}

/// Gives a name another origin, and returns its former one.
fn replace(connection: &mut Connection, table: &str, column: &str, origin: &str) -> Result<String> {
    let row = [origin.into(), table.into(), column.into()];
    let select = format!("SELECT origin FROM {TABLE} WHERE owner = ? AND name = ?");
    let found = connection.query_all(&select, &row[1..])?;
    let former = found.first().and_then(|row| row[0].as_text());
    let write = match former {
        Some(_) => format!("UPDATE {TABLE} SET origin = ? WHERE owner = ? AND name = ?"),
        None => format!("INSERT INTO {TABLE} (origin, owner, name) VALUES (?, ?, ?)"),
    };
    connection.execute(&write, &row)?;
    Ok(former.unwrap_or(column).to_owned())
}
