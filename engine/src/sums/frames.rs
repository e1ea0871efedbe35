//! The sums of the frames in the write-ahead log.
//!
//! The engine verifies the log's own checksums only when it recovers. Without these sums, a frame that changed afterwards
//! would be served, and a checkpoint would give it a valid sum in the database.

use super::header::LogMark;
use super::table::{NO_SUM, sum_of};
use crate::sqlite_file::log::{FRAME_HEADER_BYTES, HEADER_BYTES};

#[derive(Default)]
pub(super) struct Frames {
    frame_bytes: u64,
    /// The number and the sum of the page in each frame.
    sums: Vec<(u32, u64)>,
    /// The last commit that was written.
    pub committed: LogMark,
    /// The one before it.
    previous: LogMark,
    /// The last commit has not been synced yet.
    pub is_pending: bool,
    /// A frame is damaged, so a restart would lose every commit behind it.
    pub is_damaged: bool,
}

/// A page that lies within a read of the log.
pub(super) struct Expected {
    pub page: u32,
    pub sum: u64,
    pub bytes: std::ops::Range<usize>,
}

impl Frames {
    /// Notes a frame with its header. The engine writes each from a buffer of its own.
    pub fn note(&mut self, at: u64, frame: &[u8]) {
        let (header, page) = frame.split_at(FRAME_HEADER_BYTES);
        let (words, offset) = (header.as_chunks::<4>().0, at - HEADER_BYTES as u64);
        self.frame_bytes = frame.len() as u64;
        assert!(
            page.len().is_power_of_two() && offset.is_multiple_of(self.frame_bytes),
            "a write to the log is a whole frame"
        );
        let (index, number) = (offset / self.frame_bytes, u32::from_be_bytes(words[0]));
        if self.sums.len() as u64 <= index {
            self.sums.resize(index as usize + 1, (0, NO_SUM));
        }
        self.sums[index as usize] = (number, sum_of(number.into(), page));
        if words[1] != [0; 4] {
            (self.previous, self.is_pending) = (self.committed, true);
            self.committed = LogMark {
                salts: u64::from_be_bytes(header.as_chunks().0[1]),
                frames: index + 1,
            };
        } else if index < self.committed.frames {
            // That commit has failed, and is being overwritten.
            (self.committed, self.is_pending) = (LogMark::default(), false);
        }
    }

    /// Forgets the last commit, which is erased from the log.
    pub fn withdraw(&mut self) {
        (self.committed, self.is_pending) = (self.previous, false);
    }

    /// The first known page that begins at `from` or later, within a read of so many bytes from `at`.
    pub fn next_within(&self, at: u64, bytes: usize, from: usize) -> Option<Expected> {
        let first = (HEADER_BYTES + FRAME_HEADER_BYTES) as u64;
        let behind = (at + from as u64).saturating_sub(first);
        let index = behind.div_ceil(self.frame_bytes.max(1));
        let (page, sum) = *self.sums.get(index as usize)?;
        let start = (first + index * self.frame_bytes - at) as usize;
        let end = start + self.frame_bytes as usize - FRAME_HEADER_BYTES;
        (end <= bytes).then_some(Expected {
            page,
            sum,
            bytes: start..end,
        })
    }

    /// The pages of all commits.
    pub fn pages(&self) -> impl Iterator<Item = u32> {
        let committed = self.sums.iter().take(self.committed.frames as usize);
        committed.map(|(page, _)| *page).filter(|page| *page > 0)
    }
}
