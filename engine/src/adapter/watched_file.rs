//! Shows each call of the engine on a file to the [watchdog](crate::watchdog).

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use turso_core as tc;

use crate::watchdog::watch;

type Begun = tc::Result<tc::Completion>;

pub(super) struct WatchedFile {
    file: Arc<dyn tc::File>,
    unsynced_bytes: AtomicU64,
}

impl WatchedFile {
    pub(super) fn around(file: Arc<dyn tc::File>) -> Arc<Self> {
        Arc::new(Self {
            file,
            unsynced_bytes: AtomicU64::new(0),
        })
    }

    /// Runs a sync of this file, which may use another handle.
    pub(super) fn syncing<T>(&self, sync: impl FnOnce() -> T) -> T {
        watch(self.unsynced_bytes.swap(0, Ordering::Relaxed), sync)
    }

    fn writing(&self, bytes: usize, write: impl FnOnce() -> Begun) -> Begun {
        self.unsynced_bytes
            .fetch_add(bytes as u64, Ordering::Relaxed);
        watch(bytes as u64, write)
    }
}

impl tc::File for WatchedFile {
    fn pread(&self, pos: u64, c: tc::Completion) -> Begun {
        watch(0, || self.file.pread(pos, c))
    }

    fn pwrite(&self, pos: u64, buffer: Arc<tc::Buffer>, c: tc::Completion) -> Begun {
        self.writing(buffer.len(), || self.file.pwrite(pos, buffer, c))
    }

    fn pwritev(&self, pos: u64, buffers: Vec<Arc<tc::Buffer>>, c: tc::Completion) -> Begun {
        let bytes = buffers.iter().map(|buffer| buffer.len()).sum();
        self.writing(bytes, || self.file.pwritev(pos, buffers, c))
    }

    fn sync(&self, c: tc::Completion, kind: tc::io::FileSyncType) -> Begun {
        self.syncing(|| self.file.sync(c, kind))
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
