//! Schema statements that write more pages than the node has memory for (ADR 240).
//!
//! Rows can be changed in several transactions, but an index is built, and a column dropped, by one statement. The
//! engine would hold all of its pages in memory twice: in the statement journal, and at COMMIT.

use turso_parser::ast::{AlterTableBody, Stmt};

use crate::adapter::{Connection, Watermark};
use crate::change::Seq;
use crate::ddl::parse_one;
use crate::error::Result;
use crate::log::view::read_head;
use crate::names;

/// A logged row takes at least this much of a transaction's limit.
const ROW_BYTES_MIN: u64 = 64;

/// True for a statement that may overwrite more than `bytes_max`, and that no row's values make fail. It must run
/// [without a journal](Connection::without_journal) and outside of savepoints.
pub(crate) fn is_bulk(connection: &mut Connection, sql: &str, bytes_max: u64) -> Result<bool> {
    let overwrites = match parse_one(sql) {
        Ok(Stmt::AlterTable(alter)) => matches!(alter.body, AlterTableBody::DropColumn(_)),
        // It takes free pages first.
        Ok(Stmt::CreateIndex { unique, .. }) => !unique,
        _ => false,
    };
    Ok(overwrites && connection.database_bytes()? > bytes_max)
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
    let sql = format!("SELECT count(*) FROM {} WHERE id > ?", names::DDL_TABLE);
    let statements = connection.query_integer(&sql, &[before.to_sql().into()])?;
    let rows = read_head(connection)?.get().saturating_sub(before.get());
    if statements > Some(0) && rows <= bytes_max / ROW_BYTES_MIN {
        connection.commit_only_cached_pages()?;
        return Ok(None);
    }
    connection.spilled_over(begun, bytes_max)
}
