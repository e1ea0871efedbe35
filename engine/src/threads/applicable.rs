//! A primary commits only what its replicas can apply (ADR 436).
//!
//! A replica deletes and inserts rows where the client has updated them, so it runs other statements than the client.
//! The primary compiles those after each schema statement. It also does so before the first write to a table with a
//! stored expression, which an earlier release or an imported file may have defined.

use tidegate_sql::ErrorCode;
use turso_parser::ast::{AlterTableBody, Stmt};

use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::schema::{row_statements, table_shape};
use crate::statement_gate::{Outline, SchemaFacts};
use crate::threads::facts::Facts;

/// Fails if replicas could not apply the rows that a statement can change.
pub(super) fn check_write(
    connection: &mut Connection,
    facts: &Facts,
    outline: &Outline,
) -> Result<()> {
    for write in &outline.computing {
        if !facts.catalog.applicable.lock().contains(write) {
            let (table, stores_rows) = write;
            facts.of_gate().check_index_conditions(table)?;
            compile(connection, table, *stores_rows)?;
            facts.catalog.applicable.lock().insert(write.clone());
        }
    }
    Ok(())
}

/// Checks the table that a statement has just changed. After an error, the caller must undo the statement.
pub(crate) fn check_definition(
    connection: &mut Connection,
    before: &SchemaFacts,
    statement: &Stmt,
) -> Result<()> {
    let table = match statement {
        Stmt::CreateTable { tbl_name, .. } => &tbl_name.name,
        Stmt::CreateIndex { tbl_name, .. } => tbl_name,
        Stmt::AlterTable(alter) => match &alter.body {
            AlterTableBody::RenameTo(new) => new,
            _ => &alter.name.name,
        },
        _ => return Ok(()),
    };
    for query in before.queries_after(statement, table.as_str())? {
        connection
            .execute(&query, &[])
            .map_err(|error| match error {
                // After the error of a constraint, the caller would take the statement as undone already.
                Error::Sql { code, message } if code.is_constraint() => Error::Sql {
                    code: ErrorCode::Error,
                    message,
                },
                other => other,
            })?;
    }
    compile(connection, table.as_str(), true)
}

fn compile(connection: &mut Connection, table: &str, stores_rows: bool) -> Result<()> {
    let Some(shape) = table_shape(connection, table)? else {
        return Ok(());
    };
    let mut statements = vec![row_statements::delete(&shape, "= ?")];
    if stores_rows {
        statements.push(row_statements::insert(&shape, 1));
    }
    match connection.compile_as_replica(table, &statements) {
        Err(Error::Sql { code, message }) => Err(Error::Sql {
            code,
            message: format!(
                "{message}, so replicas could not apply writes to table {table}: drop or change the index or column \
                 that causes this. A partial index must name the INTEGER PRIMARY KEY in place of rowid"
            ),
        }),
        outcome => outcome,
    }
}
