//! The size limit of a named database.
//!
//! It counts what clients can delete: neither free pages nor the change log. Only a database whose used pages exceed
//! the limit is measured more closely.

use tidegate_sql::ErrorCode;

use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::log::logged::Sealed;
use crate::log::view::begin_snapshot;
use crate::names::{
    ANSWERS_TABLE, CAPTURE_TABLE, DDL_TABLE, FORMER_KEYS_TABLE, HISTORY_TABLE, KEYS_TABLE,
};
use crate::sqlite_file::malformed;
use crate::sqlite_file::tree::{DEPTH_MAX, Page};
use crate::store::Store;

/// A deletion may add pages, by triggers or in a search index: up to twice the limit, and beyond that so much.
const DELETION_BYTES: u64 = 64 << 10;

/// Before COMMIT: fails if the open transaction adds pages, and leaves the database above the limit.
pub(super) fn check(
    connection: &mut Connection,
    sealed: Sealed,
    store: &Store,
    limit: u64,
) -> Result<()> {
    if connection.used_bytes()? <= limit {
        return Ok(());
    }
    let after = data_bytes(connection)?;
    if after <= limit {
        return Ok(());
    }
    let added = after.saturating_sub(committed_data_bytes(store)?);
    if added == 0 {
        return Ok(());
    }
    let after = after.saturating_sub(log_overflow_bytes(connection)?);
    let is_moderate = after / 2 <= limit || added <= DELETION_BYTES;
    if after <= limit || is_moderate && sealed.is_deletion(connection)? {
        return Ok(());
    }
    Err(Error::Sql {
        code: ErrorCode::Full,
        message: format!(
            "the database would grow to {after} bytes, and its size limit is {limit}; nothing was changed. Delete \
             rows, drop a table, or raise the limit with `tidegate db set`"
        ),
    })
}

/// The caller has the write lock, so no checkpoint runs, and this read need not pass the gate.
fn committed_data_bytes(store: &Store) -> Result<u64> {
    let mut reader = store.reader()?;
    let bytes = begin_snapshot(&mut reader).and_then(|_| data_bytes(&mut reader));
    if !reader.is_autocommit() {
        reader.execute("ROLLBACK", &[])?;
    }
    reader.close()?;
    bytes
}

/// The used pages, without the b-trees of the log.
fn data_bytes(connection: &mut Connection) -> Result<u64> {
    let sql =
        "SELECT rootpage FROM sqlite_schema WHERE rootpage > 0 AND tbl_name IN (?, ?, ?, ?, ?, ?)";
    let tables = [
        CAPTURE_TABLE,
        KEYS_TABLE,
        DDL_TABLE,
        HISTORY_TABLE,
        ANSWERS_TABLE,
        FORMER_KEYS_TABLE,
    ];
    let mut bytes = connection.used_bytes()?;
    for row in connection.query_all(sql, &tables.map(Into::into))? {
        let root = row[0].as_integer().and_then(|it| u32::try_from(it).ok());
        bytes -= tree_bytes(connection, root.ok_or_else(malformed)?, bytes)?;
    }
    Ok(bytes)
}

/// Reads only one of the leaves.
fn tree_bytes(connection: &mut Connection, root: u32, bytes_max: u64) -> Result<u64> {
    let (mut level, mut bytes) = (vec![root], 0);
    for _ in 0..DEPTH_MAX {
        bytes += level.len() as u64 * connection.page_bytes();
        if bytes > bytes_max {
            break;
        }
        for number in std::mem::take(&mut level) {
            let page = Page::of(connection.current_page(number)?, number)?;
            if page.is_leaf() {
                return Ok(bytes);
            }
            level.extend(page.children()?);
        }
    }
    Err(malformed())
}

/// About what long rows of the log take outside its b-trees.
fn log_overflow_bytes(connection: &mut Connection) -> Result<u64> {
    let (page, mut bytes) = (connection.page_bytes(), 0);
    for (table, column) in [
        (KEYS_TABLE, "keys"),
        (DDL_TABLE, "sql"),
        (ANSWERS_TABLE, "answer"),
        (FORMER_KEYS_TABLE, "keys"),
    ] {
        if !connection.has_column(table, column) {
            continue;
        }
        let sql =
            format!("SELECT sum(length({column})) FROM {table} WHERE length({column}) >= {page}");
        bytes += connection
            .query_integer(&sql, &[])?
            .map_or(0, i64::unsigned_abs);
    }
    Ok(bytes)
}
