//! Sorted runs of rows in a temporary file, for an aggregate whose rows do not fit into memory.

use std::cmp::Ordering;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt;

use turso_core as tc;

use super::watched_file::OVERDRAWN;
use crate::overdraft::Overdraft;
use crate::supervision;

const LENGTH_BYTES: usize = size_of::<usize>();

/// Each row stands behind its length.
pub(super) struct Runs {
    file: File,
    places: Vec<Range<u64>>,
    /// A database with a size limit has one.
    overdraft: Option<Overdraft>,
}

impl std::fmt::Debug for Runs {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.places.fmt(formatter)
    }
}

impl Runs {
    pub(super) fn new() -> tc::Result<Self> {
        Ok(Self {
            file: tempfile::tempfile().map_err(failure)?,
            places: Vec::new(),
            overdraft: supervision::has_size_limit().then(Overdraft::of_temporary_file),
        })
    }

    /// Appends sorted rows.
    pub(super) fn add(&mut self, rows: &[Vec<u8>]) -> tc::Result<()> {
        let start = self.places.last().map_or(0, |it| it.end);
        let end = start
            + rows
                .iter()
                .map(|it| (LENGTH_BYTES + it.len()) as u64)
                .sum::<u64>();
        if (self.overdraft.as_ref()).is_some_and(|it| !it.try_raise(&std::env::temp_dir(), end)) {
            return Err(tc::io_error(io::ErrorKind::StorageFull.into(), OVERDRAWN));
        }
        self.places.push(start..end);
        let mut file = BufWriter::new(&self.file);
        for row in rows {
            (file.write_all(&row.len().to_le_bytes()))
                .and_then(|()| file.write_all(row))
                .map_err(failure)?;
        }
        file.flush().map_err(failure)
    }

    /// Passes the first `count` rows in their order. Of two equal ones, that of the earlier run comes first.
    pub(super) fn merge(
        mut self,
        count: usize,
        compare: impl Fn(&[u8], &[u8]) -> Ordering,
        mut each: impl FnMut(&[u8]),
    ) -> tc::Result<()> {
        // Each run has its next row here, and the first of all stands last.
        let mut heads = Vec::<(Vec<u8>, usize)>::new();
        let mut due = Vec::from_iter(0..self.places.len());
        for _ in 0..count {
            while let Some(run) = due.pop() {
                if let Some(row) = self.next_of(run)? {
                    let at = heads
                        .partition_point(|it| compare(&it.0, &row).then(it.1.cmp(&run)).is_gt());
                    heads.insert(at, (row, run));
                }
            }
            let Some((row, run)) = heads.pop() else {
                break;
            };
            each(&row);
            due.push(run);
        }
        Ok(())
    }

    fn next_of(&mut self, run: usize) -> tc::Result<Option<Vec<u8>>> {
        let (place, mut length) = (&mut self.places[run], [0; LENGTH_BYTES]);
        if place.is_empty() {
            return Ok(None);
        }
        (self.file.read_exact_at(&mut length, place.start)).map_err(failure)?;
        let length = usize::from_le_bytes(length);
        if !supervision::may_allocate(length) {
            return Err(tc::LimboError::TooBig);
        }
        let mut row = vec![0; length];
        place.start += LENGTH_BYTES as u64;
        (self.file.read_exact_at(&mut row, place.start)).map_err(failure)?;
        place.start += length as u64;
        Ok(Some(row))
    }
}

fn failure(error: io::Error) -> tc::LimboError {
    tc::io_error(error, "a temporary file of a sort")
}
