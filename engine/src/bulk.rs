//! Schema statements that write more pages than the node has memory for (ADR 240).
//!
//! Rows can be changed in several transactions, but an index is built, and a column dropped, by one statement. The
//! engine would hold all of its pages in memory twice: in the statement journal, and at COMMIT.

use std::ops::ControlFlow;

use turso_parser::ast::{AlterTableBody, Expr, SortedColumn, Stmt};

use crate::adapter::{Connection, Watermark, table_exists};
use crate::change::Seq;
use crate::ddl::{fold, parse_one};
use crate::error::Result;
use crate::log::logged::CLEARED;
use crate::log::view::read_head;
use crate::names;
use crate::value::ValueRef;

/// A logged row takes at least this much of a transaction's limit.
const ROW_BYTES_MIN: u64 = 64;

/// True for a statement that may overwrite more than `bytes_max`, and that no row's values make fail. It must run
/// [without a journal](Connection::without_journal) and outside of savepoints.
pub(crate) fn is_bulk(connection: &mut Connection, sql: &str, bytes_max: u64) -> Result<bool> {
    Ok(bulk_statement(connection, sql, bytes_max)?.is_some())
}

fn bulk_statement(connection: &mut Connection, sql: &str, bytes_max: u64) -> Result<Option<Stmt>> {
    let statement = parse_one(sql).ok();
    let overwrites = match &statement {
        Some(Stmt::AlterTable(alter)) => matches!(alter.body, AlterTableBody::DropColumn(_)),
        // It takes free pages first.
        Some(Stmt::CreateIndex { unique, .. }) => !unique,
        _ => false,
    };
    let is_bulk = overwrites && connection.database_bytes()? > bytes_max;
    Ok(statement.filter(|_| is_bulk))
}

/// [`is_bulk`] in a client's transaction, which a failure of such a statement would end. So it must also be unlikely to fail,
/// and its own table must be large.
pub(crate) fn is_bulk_in_transaction(
    connection: &mut Connection,
    sql: &str,
    bytes_max: u64,
) -> Result<bool> {
    let Some(statement) = bulk_statement(connection, sql, bytes_max)? else {
        return Ok(false);
    };
    let table = match statement {
        Stmt::AlterTable(alter) => alter.name.name,
        Stmt::CreateIndex {
            idx_name,
            tbl_name,
            columns,
            where_clause: None,
            ..
        } => {
            // An expression can fail on a value, and the engine finds a table of the same name only at the end.
            let is_column = |it: &SortedColumn| matches!(*it.expr, Expr::Id(_) | Expr::Name(_));
            let named = "SELECT count(*) FROM sqlite_schema WHERE name = ? COLLATE NOCASE";
            let named = connection.query_integer(named, &[idx_name.name.as_str().into()])?;
            if named > Some(0) || !columns.iter().all(is_column) {
                return Ok(false);
            }
            tbl_name
        }
        _ => return Ok(false),
    };
    is_larger(connection, table.as_str(), bytes_max)
}

/// True when there is such a table, and its values take more than `bytes_max`. Reads no more than that.
fn is_larger(connection: &mut Connection, table: &str, bytes_max: u64) -> Result<bool> {
    if !table_exists(connection, &fold(table))? {
        return Ok(false);
    }
    let mut bytes = 0;
    let sql = format!("SELECT * FROM {}", names::quote(table));
    connection.run_until(&sql, std::iter::empty(), |row| {
        let sizes = row.values().map(|value| match value {
            ValueRef::Text(content) | ValueRef::Blob(content) => content.len() as u64,
            ValueRef::Null | ValueRef::Integer(_) | ValueRef::Real(_) => 8,
        });
        bytes += sizes.sum::<u64>();
        Ok(match bytes > bytes_max {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        })
    })?;
    Ok(bytes > bytes_max)
}

/// Readies the open transaction, which began at this watermark and position, for a COMMIT within `bytes_max`. Where
/// that is not possible, gives the bytes that it has changed.
pub(crate) fn fit_commit(
    connection: &mut Connection,
    (begun, before): (Watermark, Seq),
    bytes_max: u64,
) -> Result<Option<u64>> {
    if connection.spilled_bytes(begun)? <= bytes_max {
        return Ok(None);
    }
    let sql = format!(
        "SELECT count(*) FROM {} WHERE id > ? AND sql NOT GLOB '{CLEARED}*'",
        names::DDL_TABLE
    );
    let statements = connection.query_integer(&sql, &[before.to_sql().into()])?;
    let rows = read_head(connection)?.get().saturating_sub(before.get());
    if statements > Some(0) && rows <= bytes_max / ROW_BYTES_MIN {
        connection.commit_only_cached_pages()?;
        return Ok(None);
    }
    connection.spilled_over(begun, bytes_max)
}
