//! Bounds the disk space that databases with a size limit use beyond it for a while (ADR 451).
//!
//! All overdrafts of one kind together may be as large as the space that they leave free. So they take half of the free
//! space, however many customers have one.

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use crate::disk;

/// An overdraft grows in such steps, so that few writes ask the file system.
const STEP_BYTES: u64 = 1 << 20;

/// The sums of the two kinds, which may be on different file systems.
static OF_LOGS: AtomicU64 = AtomicU64::new(0);
static OF_TEMPORARY_FILES: AtomicU64 = AtomicU64::new(0);

/// The overdraft of one file. The default is that of a write-ahead log.
#[derive(Default)]
pub(crate) struct Overdraft {
    bytes: AtomicU64,
    is_temporary: bool,
}

impl Overdraft {
    /// Returns the overdraft of a file that holds a sort or an intermediate result.
    pub(crate) fn of_temporary_file() -> Self {
        Self {
            bytes: AtomicU64::new(0),
            is_temporary: true,
        }
    }

    /// Raises the overdraft of the file at `path` to `bytes`. Returns false if that would leave too little space.
    pub(crate) fn try_raise(&self, path: &Path, bytes: u64) -> bool {
        let bytes = bytes / STEP_BYTES * STEP_BYTES;
        let more = bytes.saturating_sub(self.bytes.load(Relaxed));
        if more == 0 {
            return true;
        }
        let all = self.sum().fetch_add(more, Relaxed) + more;
        if disk::space(path).is_ok_and(|space| all > space.free_bytes.saturating_sub(more)) {
            self.sum().fetch_sub(more, Relaxed);
            return false;
        }
        self.bytes.fetch_add(more, Relaxed);
        true
    }

    /// Ends the overdraft of a file that has given its space back.
    pub(crate) fn repay(&self) {
        self.sum().fetch_sub(self.bytes.swap(0, Relaxed), Relaxed);
    }

    fn sum(&self) -> &'static AtomicU64 {
        match self.is_temporary {
            true => &OF_TEMPORARY_FILES,
            false => &OF_LOGS,
        }
    }
}

impl Drop for Overdraft {
    fn drop(&mut self) {
        self.repay();
    }
}
