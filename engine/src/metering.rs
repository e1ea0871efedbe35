//! A [`Meter`] counts what clients use of a named database, and holds what its suspension allows them.

use std::sync::atomic::{AtomicU8, AtomicU64, Ordering::Relaxed};

use crate::result::ResultSet;
use crate::value::Value;

/// The message for any request to a database without access.
pub const SUSPENDED: &str =
    "this database is suspended: an operator can lift that with `tidegate db resume`";

/// A node sends this statement only to carry a position, so it is not counted.
pub const PROBE: &str = "SELECT 1 AS position_probe";

const NO_WRITES: u8 = 1;
const NOTHING: u8 = 2;

/// Each [`Tenant`](crate::tenant::Tenant) has one.
#[derive(Debug, Default)]
pub struct Meter {
    counts: [AtomicU64; 4],
    restriction: AtomicU8,
}

impl Meter {
    /// Returns the requests, scanned rows, written rows and returned bytes since the last call.
    pub fn take(&self) -> [u64; 4] {
        self.counts.each_ref().map(|count| count.swap(0, Relaxed))
    }

    /// Takes effect at the next statement of each session.
    pub fn allow(&self, reads: bool, writes: bool) {
        let restriction = match (reads, writes) {
            (true, true) => 0,
            (true, false) => NO_WRITES,
            (false, _) => NOTHING,
        };
        self.restriction.store(restriction, Relaxed);
    }

    /// Returns whether clients may read.
    pub fn allows_reads(&self) -> bool {
        self.restriction.load(Relaxed) < NOTHING
    }

    pub(crate) fn allows_writes(&self) -> bool {
        self.restriction.load(Relaxed) < NO_WRITES
    }

    pub(crate) fn count(&self, is_request: bool, scanned: u64, result: &ResultSet) {
        let bytes: usize = result.rows.iter().flatten().map(Value::size_bytes).sum();
        let used = [
            u64::from(is_request),
            scanned,
            result.rows_written,
            bytes as u64,
        ];
        for (count, more) in self.counts.iter().zip(used) {
            if more > 0 {
                count.fetch_add(more, Relaxed);
            }
        }
    }
}
