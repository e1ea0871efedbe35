//! The names of triggers in the schema table.
//!
//! When the engine renames a table, it also renames the row of a trigger that has the table's name. The trigger's
//! statement and the schema in memory stay right, so DROP TRIGGER then leaves the row behind, and CREATE TRIGGER adds a
//! second one. The name is put back in the transaction of the rename. What an earlier version left is repaired
//! [at the opening](super::spelling): the statement tells the name, and of two triggers of one name the later lives.

use std::collections::{BTreeSet, HashMap};

use tidegate_sql::schema_rows::{SchemaRow, SchemaRows};
use turso_parser::ast::Stmt;

use crate::adapter::Connection;
use crate::ddl::{fold, parse_one};
use crate::error::Result;

/// The folded name in a trigger's statement, or the `stored` one if that cannot be read.
pub(super) fn real_name(stored: &str, sql: &str) -> String {
    match parse_one(sql) {
        Ok(Stmt::CreateTrigger { trigger_name, .. }) => fold(trigger_name.name.as_str()),
        _ => fold(stored),
    }
}

/// The places of the last trigger of each name.
pub(super) fn living(names: impl Iterator<Item = (String, usize)>) -> BTreeSet<usize> {
    names.collect::<HashMap<_, _>>().into_values().collect()
}

/// True if a trigger is stored under another name than its own, or twice.
pub(crate) fn need_repair(connection: &mut Connection) -> Result<bool> {
    let (mut seen, mut is_wrong) = (BTreeSet::new(), false);
    let sql = "SELECT name, sql FROM sqlite_schema WHERE type = 'trigger'";
    connection.query(sql, &[], |row| {
        let name = real_name(row.text(0)?, row.text(1)?);
        is_wrong |= name != row.text(0)? || !seen.insert(name);
        Ok(())
    })?;
    Ok(is_wrong)
}

/// Corrects the names among the rows that a statement has reached, in its transaction. True if any was wrong.
pub(super) fn correct<'r>(
    connection: &mut Connection,
    before: &SchemaRows,
    rows: impl Iterator<Item = &'r SchemaRow>,
) -> Result<bool> {
    let is_renamed = |row: &SchemaRow| before.get(row.id).is_some_and(|old| old.name != row.name);
    let wrong = Vec::from_iter(rows.filter(|row| row.kind == "trigger" && is_renamed(row)));
    for row in &wrong {
        connection.rename_schema_row(row.id, &real_name(&row.name, row.text()))?;
    }
    Ok(!wrong.is_empty())
}
