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
/// A COMMIT reads back no more than this part of the memory.
const READ_BACK_DIVISOR: u64 = 256;
/// Leaving pages out takes a lookup for each page of the database. So many of those may replace one read.
const LOOKUPS_PER_READ: u64 = 256;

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
    let spilled = connection.spilled_bytes(begun)?;
    if spilled <= held_left {
        return spare_reading_back(connection, spilled).map(|()| None);
    }
    let rows_max = held_max / ROW_BYTES;
    let has_few_rows = read_head(connection)?.get().saturating_sub(before.get()) <= rows_max;
    if !has_few_rows && connection.spilled_over(begun, held_left)?.is_none() {
        return spare_reading_back(connection, spilled).map(|()| None);
    }
    // An index cannot be built in parts.
    let is_exempt = has_few_rows && changes_schema(connection, before)?;
    if !is_exempt && let Some(bytes) = connection.spilled_over(begun, left)? {
        return Ok(Some(Excess::Bytes(bytes + cached)));
    }
    connection.commit_only_cached_pages()?;
    Ok((!has_few_rows).then_some(Excess::Rows(rows_max)))
}

/// Pages that would fit are left out too, because many databases may commit at once.
fn spare_reading_back(connection: &mut Connection, spilled: u64) -> Result<()> {
    if memory::limit().is_some_and(|limit| spilled > limit as u64 / READ_BACK_DIVISOR)
        && (memory::pressure::is_tight()
            || connection.database_bytes()? / LOOKUPS_PER_READ <= spilled)
    {
        connection.commit_only_cached_pages()?;
    }
    Ok(())
}

fn changes_schema(connection: &mut Connection, before: Seq) -> Result<bool> {
    let sql = format!(
        "SELECT count(*) FROM {} WHERE id > ? AND sql NOT GLOB '{CLEARED}*'",
        names::DDL_TABLE
    );
    Ok(connection.query_integer(&sql, &[before.to_sql().into()])? > Some(0))
}
