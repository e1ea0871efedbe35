//! The names of the indexes of PRIMARY KEY and UNIQUE constraints: `sqlite_autoindex_<table>_<number>`.
//!
//! When the engine renames the table `a` to `b`, it renames in the schema table every index whose name begins with
//! `sqlite_autoindex_a_`, also that of a table `a_x`. SQLite calls such a file malformed, and if there is a table
//! `b_x`, the engine cannot open it either. The schema in memory stays right, and nodes do not compare these names. So
//! each copy corrects its own: in the transaction of the rename, and [at its opening](super::spelling) what an earlier
//! version left.

use tidegate_sql::schema_rows::SchemaRow;

use crate::adapter::Connection;
use crate::ddl::fold;
use crate::error::Result;

pub(super) const PREFIX: &str = "sqlite_autoindex_";

/// The name that an index without a statement should have in a table of this folded name.
pub(super) fn name_in(table: &str, name: &str) -> String {
    match name.rsplit_once('_') {
        Some((begin, number)) if begin.starts_with(PREFIX) => format!("{PREFIX}{table}_{number}"),
        _ => fold(name),
    }
}

/// True for an automatic index that is named after another table than its own.
pub(super) fn is_misnamed(name: &str, table: &str) -> bool {
    name_in(&fold(table), name) != fold(name)
}

/// Corrects the names among the rows that a statement has reached, in its transaction. True if any was wrong.
pub(super) fn correct<'r>(
    connection: &mut Connection,
    rows: impl Iterator<Item = &'r SchemaRow>,
) -> Result<bool> {
    let wrong =
        Vec::from_iter(rows.filter(|row| row.sql.is_none() && is_misnamed(&row.name, &row.table)));
    for row in &wrong {
        connection.rename_schema_row(row.id, &name_in(&fold(&row.table), &row.name))?;
    }
    Ok(!wrong.is_empty())
}
