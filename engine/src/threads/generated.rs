//! What a schema statement that declares a generated column needs besides the gate's verdict (ADR 227).

use turso_parser::ast::Stmt;

use crate::adapter::Connection;
use crate::error::Result;
use crate::log::logged;
use crate::names;
use crate::threads::keys;

/// Runs the statement. An added column must be computable for every existing row: replicas insert each changed row
/// anew, which computes all its columns, and an error there would stop them.
pub(crate) fn declare(
    connection: &mut Connection,
    statement: &Stmt,
    sql: &str,
    column: &str,
) -> Result<()> {
    let Stmt::AlterTable(alter) = statement else {
        return logged::run_ddl(connection, sql).map(drop);
    };
    let (table, column) = (names::quote(alter.name.name.as_str()), names::quote(column));
    keys::undone_on_error(connection, |connection| {
        logged::run_ddl(connection, sql)?;
        let compute = format!("SELECT {column} FROM {table} NOT INDEXED");
        connection.execute(&compute, &[]).map(drop)
    })
}
