//! A disk that fails on demand, made with an I/O layer of our own: the engine takes one at open,
//! and keeps one database for each file of a process. So code that opens the file later, as the
//! store does, works on this disk too, for as long as it is held.

#![allow(dead_code, reason = "each test file uses its part")]

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use turso_core::io::FileSyncType;
use turso_core::{self as tc, Buffer, Clock, Completion, CompletionError, File, IO, LimboError};

/// What fails, and what was asked of the disk.
#[derive(Default)]
pub struct Disk {
    /// Each fsync reports an error.
    pub fail_sync: AtomicBool,
    /// Each fsync of the database file does, and none of its log.
    pub fail_sync_of_database: AtomicBool,
    /// Each write finds the disk full.
    pub fail_write: AtomicBool,
    /// Calls of fsync.
    pub syncs: AtomicU64,
}

struct FaultyIo {
    inner: tc::UnixIO,
    disk: Arc<Disk>,
}

struct FaultyFile {
    inner: Arc<dyn File>,
    disk: Arc<Disk>,
    is_log: bool,
}

impl Disk {
    /// A database on this disk.
    pub fn open(self: &Arc<Self>, path: &std::path::Path) -> Arc<tc::Database> {
        let io = Arc::new(FaultyIo {
            inner: tc::UnixIO::new().expect("an I/O layer"),
            disk: self.clone(),
        });
        tc::Database::open_file_with_flags(
            io,
            path.to_str().expect("UTF-8"),
            tc::OpenFlags::default(),
            tc::DatabaseOpts::new(),
            None,
            Arc::new(tc::SqliteDialect),
        )
        .expect("opens")
    }
}

impl Clock for FaultyIo {
    fn current_time_monotonic(&self) -> tc::MonotonicInstant {
        self.inner.current_time_monotonic()
    }

    fn current_time_wall_clock(&self) -> tc::WallClockInstant {
        self.inner.current_time_wall_clock()
    }
}

impl IO for FaultyIo {
    fn open_file(
        &self,
        path: &str,
        flags: tc::OpenFlags,
        direct: bool,
    ) -> tc::Result<Arc<dyn File>> {
        let inner = self.inner.open_file(path, flags, direct)?;
        Ok(Arc::new(FaultyFile {
            inner,
            disk: self.disk.clone(),
            is_log: path.ends_with("-wal"),
        }))
    }

    fn remove_file(&self, path: &str) -> tc::Result<()> {
        self.inner.remove_file(path)
    }
}

impl File for FaultyFile {
    fn lock_file(&self, exclusive: bool) -> tc::Result<()> {
        self.inner.lock_file(exclusive)
    }

    fn unlock_file(&self) -> tc::Result<()> {
        self.inner.unlock_file()
    }

    fn pread(&self, pos: u64, c: Completion) -> tc::Result<Completion> {
        self.inner.pread(pos, c)
    }

    fn pwrite(&self, pos: u64, buffer: Arc<Buffer>, c: Completion) -> tc::Result<Completion> {
        if self.disk.fail_write.load(Ordering::SeqCst) {
            return Err(io_error(std::io::ErrorKind::StorageFull, "pwrite"));
        }
        self.inner.pwrite(pos, buffer, c)
    }

    fn sync(&self, c: Completion, kind: FileSyncType) -> tc::Result<Completion> {
        self.disk.syncs.fetch_add(1, Ordering::SeqCst);
        let of_database = self.disk.fail_sync_of_database.load(Ordering::SeqCst);
        if self.disk.fail_sync.load(Ordering::SeqCst) || (of_database && !self.is_log) {
            return Err(io_error(std::io::ErrorKind::Other, "sync"));
        }
        self.inner.sync(c, kind)
    }

    fn size(&self) -> tc::Result<u64> {
        self.inner.size()
    }

    fn truncate(&self, len: u64, c: Completion) -> tc::Result<Completion> {
        self.inner.truncate(len, c)
    }
}

fn io_error(kind: std::io::ErrorKind, call: &'static str) -> LimboError {
    LimboError::CompletionError(CompletionError::IOError(kind, call))
}
