//! Stops a batch that changes too many pages, before the engine's index of them has used up the memory.

use crate::adapter::{Connection, Watermark};
use crate::error::{Error, Result};

/// The size of the write-ahead log is looked at after so many rows.
pub(super) const STEP_ROWS: usize = 4096;

/// The limit of one batch.
pub(super) struct PageLimit {
    bytes_max: u64,
    /// It is taken at the first step, so that a small batch pays nothing.
    begun: Option<Watermark>,
    /// The pages are counted when the log has grown by so much. Counting reads the log.
    counts_at: u64,
    rows: usize,
}

impl PageLimit {
    pub fn new(bytes_max: u64) -> Self {
        Self {
            bytes_max,
            begun: None,
            counts_at: bytes_max,
            rows: 0,
        }
    }

    /// Notes that so many more rows were written.
    pub fn note(&mut self, connection: &mut Connection, rows: usize) -> Result<()> {
        self.rows += rows;
        if self.rows < STEP_ROWS {
            return Ok(());
        }
        self.rows = 0;
        let begun = *self.begun.get_or_insert(connection.watermark()?);
        let logged = connection.spilled_bytes(begun)?;
        if logged <= self.counts_at {
            return Ok(());
        }
        self.counts_at = logged + logged / 4;
        match connection.spilled_over(begun, self.bytes_max)? {
            Some(bytes) => Err(exceeded(bytes, self.bytes_max)),
            None => Ok(()),
        }
    }
}

pub(super) fn exceeded(bytes: u64, bytes_max: u64) -> Error {
    Error::SnapshotRequired(format!(
        "a batch changes at least {} MiB, more than the {} MiB that this node has memory for",
        bytes >> 20,
        bytes_max >> 20
    ))
}
