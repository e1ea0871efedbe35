//! Shows each call of the engine on a file to the [watchdog](crate::watchdog), and bounds temporary files: the
//! memory that their reads take, and their size in databases that have a size limit.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use turso_core as tc;

use super::data_file::sync_error;
use crate::overdraft::Overdraft;
use crate::supervision;
use crate::watchdog::watch;

/// The engine gives this name to each file of a sort, a hash table or an intermediate result.
const TEMPORARY_FILE: &str = "/tursodb_temp_file";
pub(super) const OVERDRAWN: &str = "databases with a size limit may take half of the free space in TMPDIR; sort fewer rows at a time";

type Begun = tc::Result<tc::Completion>;

pub(super) struct WatchedFile {
    file: Arc<dyn tc::File>,
    is_temporary: bool,
    unsynced_bytes: AtomicU64,
    overdraft: Option<(Overdraft, PathBuf)>,
}

impl WatchedFile {
    pub(super) fn around(file: Arc<dyn tc::File>, path: &str) -> Arc<Self> {
        let is_temporary = path.ends_with(TEMPORARY_FILE);
        let is_bounded = is_temporary && supervision::has_size_limit();
        Arc::new(Self {
            file,
            is_temporary,
            unsynced_bytes: AtomicU64::new(0),
            overdraft: is_bounded.then(|| (Overdraft::of_temporary_file(), PathBuf::from(path))),
        })
    }

    /// Runs a sync of this file, which may use another handle.
    pub(super) fn syncing<T>(&self, sync: impl FnOnce() -> T) -> T {
        watch(self.unsynced_bytes.swap(0, Ordering::Relaxed), sync)
    }

    fn writing(&self, pos: u64, bytes: usize, write: impl FnOnce() -> Begun) -> Begun {
        if let Some((overdraft, path)) = &self.overdraft
            && !overdraft.try_raise(path, pos + bytes as u64)
        {
            return Err(tc::io_error(io::ErrorKind::StorageFull.into(), OVERDRAWN));
        }
        self.unsynced_bytes
            .fetch_add(bytes as u64, Ordering::Relaxed);
        watch(bytes as u64, write)
    }
}

/// The engine keeps only the kind of the error of a sync that has just failed on this thread.
fn with_errno(error: tc::LimboError) -> tc::LimboError {
    let last = io::Error::last_os_error();
    match error {
        tc::LimboError::CompletionError(tc::CompletionError::IOError(kind, _))
            if kind == last.kind() =>
        {
            sync_error(last)
        }
        other => other,
    }
}

impl tc::File for WatchedFile {
    fn pread(&self, pos: u64, c: tc::Completion) -> Begun {
        if self.is_temporary && !supervision::may_read_back(c.as_read().buf().len()) {
            return Err(tc::LimboError::TooBig);
        }
        watch(0, || self.file.pread(pos, c))
    }

    fn pwrite(&self, pos: u64, buffer: Arc<tc::Buffer>, c: tc::Completion) -> Begun {
        self.writing(pos, buffer.len(), || self.file.pwrite(pos, buffer, c))
    }

    fn pwritev(&self, pos: u64, buffers: Vec<Arc<tc::Buffer>>, c: tc::Completion) -> Begun {
        let bytes = buffers.iter().map(|buffer| buffer.len()).sum();
        self.writing(pos, bytes, || self.file.pwritev(pos, buffers, c))
    }

    fn sync(&self, c: tc::Completion, kind: tc::io::FileSyncType) -> Begun {
        self.syncing(|| self.file.sync(c, kind).map_err(with_errno))
    }

    fn truncate(&self, len: u64, c: tc::Completion) -> Begun {
        watch(0, || self.file.truncate(len, c))
    }

    fn size(&self) -> tc::Result<u64> {
        watch(0, || self.file.size())
    }

    fn lock_file(&self, exclusive: bool) -> tc::Result<()> {
        self.file.lock_file(exclusive)
    }

    fn unlock_file(&self) -> tc::Result<()> {
        self.file.unlock_file()
    }
}
