//! Commits transactions that change more pages than the node has memory for (ADR 240, ADR 379).
//!
//! The engine's COMMIT would read all of them back. What still grows with such a transaction is the engine's index of the
//! write-ahead log, and the keys of its batch.

use crate::adapter::{Connection, Watermark};
use crate::change::Seq;
use crate::error::Result;
use crate::log::logged::CLEARED;
use crate::log::view::read_head;
use crate::{memory, names};

/// A logged row counts with so many bytes against the pages that a transaction may hold in memory.
const ROW_BYTES: u64 = 32;

/// Why a transaction cannot be committed.
pub(crate) enum Excess {
    /// It changes so many bytes of pages.
    Bytes(u64),
    /// Its pages fit, but it changes more than this number of rows.
    Rows(u64),
}

/// Readies the open transaction, which began at this watermark and position, for its COMMIT. So many of its bytes may be
/// `cached` beyond the usual.
pub(crate) fn fit_commit(
    connection: &mut Connection,
    (begun, before): (Watermark, Seq),
    (bytes_max, cached): (u64, u64),
) -> Result<Option<Excess>> {
    let held_max = memory::held_pages_max(bytes_max);
    let (held_left, left) = (
        held_max.saturating_sub(cached),
        bytes_max.saturating_sub(cached),
    );
    if connection.spilled_bytes(begun)? <= held_left {
        return Ok(None);
    }
    let rows_max = held_max / ROW_BYTES;
    let has_few_rows = read_head(connection)?.get().saturating_sub(before.get()) <= rows_max;
    if !has_few_rows && connection.spilled_over(begun, held_left)?.is_none() {
        return Ok(None);
    }
    // An index cannot be built in parts.
    let is_exempt = has_few_rows && changes_schema(connection, before)?;
    if !is_exempt && let Some(bytes) = connection.spilled_over(begun, left)? {
        return Ok(Some(Excess::Bytes(bytes + cached)));
    }
    connection.commit_only_cached_pages()?;
    Ok((!has_few_rows).then_some(Excess::Rows(rows_max)))
}

fn changes_schema(connection: &mut Connection, before: Seq) -> Result<bool> {
    let sql = format!(
        "SELECT count(*) FROM {} WHERE id > ? AND sql NOT GLOB '{CLEARED}*'",
        names::DDL_TABLE
    );
    Ok(connection.query_integer(&sql, &[before.to_sql().into()])? > Some(0))
}
