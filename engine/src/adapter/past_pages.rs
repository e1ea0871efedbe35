//! Reads the pages that the database had at an earlier [`Watermark`], without a snapshot that would hold up checkpoints.
//!
//! The connection must be outside a transaction. Each call takes the engine's read lock for its own duration.

use turso_core as tc;

use super::translate::contain;
use super::{Connection, Watermark};
use crate::error::Result;
use crate::sqlite_file::log::FRAME_HEADER_BYTES;

impl Watermark {
    /// Returns how many frames lie between an earlier watermark and this one, if both are in the same log.
    pub(crate) fn frames_since(self, earlier: Self) -> Option<u64> {
        let frames = self.max_frame.checked_sub(earlier.max_frame);
        frames.filter(|_| self.checkpoint == earlier.checkpoint)
    }

    /// Returns whether the log is empty.
    pub(crate) fn is_at_start(self) -> bool {
        self.max_frame == 0
    }
}

impl Connection {
    /// Returns the watermark of the newest commit.
    pub(crate) fn newest_watermark(&mut self) -> Result<Watermark> {
        self.with_read_lock(|_, newest| Ok(newest))
    }

    /// Returns false for a page that did not exist. It fails if a checkpoint has passed the watermark.
    pub(crate) fn read_past_page(
        &mut self,
        number: u32,
        at: Watermark,
        page: &mut [u8],
    ) -> Result<bool> {
        self.with_read_lock(|connection, newest| match newest.frames_since(at) {
            Some(_) => connection.try_wal_watermark_read_page(number, page, Some(at.max_frame)),
            None => Err(tc::LimboError::InvalidArgument(
                "the write-ahead log has begun again".into(),
            )),
        })
    }

    /// Returns the page number of each of the last frames of the log, the newest first.
    pub(crate) fn last_written_pages(&mut self, frames: u64) -> Result<Vec<u32>> {
        let mut frame = vec![0; FRAME_HEADER_BYTES + self.page_bytes() as usize];
        self.with_read_lock(|connection, newest| {
            let numbers = (1..=newest.max_frame).rev().take(frames as usize);
            numbers
                .map(|it| Ok(connection.wal_get_frame(it, &mut frame)?.page_no))
                .collect()
        })
    }

    fn with_read_lock<T>(
        &mut self,
        read: impl FnOnce(&tc::Connection, Watermark) -> tc::Result<T>,
    ) -> Result<T> {
        let pager = self.inner.get_pager();
        let outcome = contain(|| {
            pager.begin_read_tx()?;
            let outcome = pager.wal_state().and_then(|state| {
                let newest = Watermark {
                    max_frame: state.max_frame,
                    checkpoint: state.checkpoint_seq_no,
                };
                read(&self.inner, newest)
            });
            pager.end_read_tx();
            outcome
        });
        outcome.map_err(|error| self.note(error))
    }
}
