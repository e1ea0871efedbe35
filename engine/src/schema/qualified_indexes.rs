//! Partial indexes whose condition names its table, as in `WHERE job.done = 0`.
//!
//! The engine does not follow RENAME TO into such a condition, nor RENAME COLUMN into `main.job.done`, and then fails
//! the table's writes. So the index is created again, by logged statements that every released version can apply.

use turso_parser::ast::{AlterTable, AlterTableBody, Stmt};

use super::texts::{self, Object};
use crate::adapter::Connection;
use crate::error::Result;
use crate::log::logged;
use crate::names;
use crate::stored_text::{carried, splice};

/// Corrects the indexes of the table in which this statement has just renamed something.
pub(crate) fn follow(connection: &mut Connection, statement: &Stmt) -> Result<()> {
    let Stmt::AlterTable(alter) = statement else {
        return Ok(());
    };
    match &alter.body {
        AlterTableBody::RenameTo(new) => correct(connection, new.as_str(), None),
        AlterTableBody::RenameColumn { .. } => {
            correct(connection, alter.name.name.as_str(), Some(alter))
        }
        _ => Ok(()),
    }
}

/// True for an index whose condition has a former name of its table.
pub(crate) fn is_broken(object: &Object) -> bool {
    object.kind == "index" && splice::with_qualifier(&object.sql, &object.table) != object.sql
}

/// Gives the conditions of a table's indexes its present name, and that of a renamed column.
pub(crate) fn correct(
    connection: &mut Connection,
    table: &str,
    renamed: Option<&AlterTable>,
) -> Result<()> {
    let corrected = |sql: &str| {
        let text = splice::with_qualifier(sql, table);
        renamed
            .and_then(|it| splice::with_qualified_renamed(&text, it))
            .unwrap_or(text)
    };
    let objects = texts::objects(connection, Some(table))?;
    for index in objects.iter().filter(|it| it.kind == "index") {
        let stored = corrected(&index.sql);
        if stored != index.sql {
            let declared = corrected(&texts::shown(
                connection,
                &index.kind,
                &index.name,
                &index.sql,
            )?);
            logged::run_ddl(
                connection,
                &format!("DROP INDEX {}", names::quote(&index.name)),
            )?;
            logged::run_ddl(connection, &carried::to_make_again(&stored, &declared))?;
        }
    }
    Ok(())
}
