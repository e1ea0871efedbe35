//! The database file as the engine sees it, which a compaction replaces while connections stay open.
//!
//! A connection keeps pages and the schema from one transaction to the next. It drops its pages when the write-ahead log
//! has changed, and its schema when the file's schema version has. So a replacement goes like this:
//!
//! 1. [`Hooks::block_reads`]: no other thread reads a page from now on.
//! 2. A commit, so that every connection drops its pages when its next transaction begins.
//! 3. A truncating checkpoint, which succeeds only if no transaction from before is open.
//! 4. [`Blocked::replace`], with a file that has a higher schema version, and `Connection::reload_schema`.
//!
//! A transaction that begins in between waits at its first page, and sees only the new file.

use std::collections::BTreeSet;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::thread::{self, ThreadId};
use std::time::Duration;

use parking_lot::{Condvar, Mutex, RwLock};
use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;
use turso_core as tc;

use super::covering;
use super::translate::contain;
use super::verified::{self, Part};
use super::watched_file::WatchedFile;
use crate::error::{Error, Result};
use crate::reserve::{self, Reserve};
use crate::sums::guard::Guard;

/// A read that is blocked for longer fails, so that no lock of the engine can make a deadlock of it.
const BLOCKED_MAX: Duration = Duration::from_secs(30);
/// A replaced file is shortened in steps: freeing all at once stalls the file system's journal, and every commit with it.
const RELEASE_STEP_BYTES: u64 = 32 << 20;
/// The page of SQLite's lock bytes is never written, and does not count as a hole.
const PAGE_BYTES_MAX: u64 = 64 << 10;
const LOG_HEADER_BYTES: u64 = 32;
/// Before each page in the write-ahead log.
pub(crate) const FRAME_HEADER_BYTES: u64 = 24;

type File = Arc<dyn tc::File>;
type Begun = tc::Result<tc::Completion>;

/// What the two files of a database share with a compaction.
#[derive(Default)]
pub(crate) struct Hooks {
    file: Mutex<Weak<DataFile>>,
    is_blocked: AtomicBool,
    blocker: Mutex<Option<ThreadId>>,
    unblocked: Condvar,
    is_tracking: AtomicBool,
    written: Mutex<Written>,
}

#[derive(Default)]
struct Written {
    frame_bytes: u64,
    pages: BTreeSet<u32>,
    /// A write divided a page number.
    is_incomplete: bool,
}

pub(super) struct DataFile {
    current: RwLock<File>,
    /// The engine finds an open database by the inode that it had at first. While this handle is open, no other file gets
    /// that inode.
    _first: File,
    /// Closing it would drop the lock on `current`, so it stays until that is replaced.
    own: Mutex<Option<OwnHandle>>,
    /// The file has not changed since its last successful sync. One that was just opened may have.
    is_synced: AtomicBool,
    hooks: Arc<Hooks>,
    reserve: Arc<Reserve>,
    guard: Arc<Guard>,
}

/// The current file, for what the engine's handle cannot do.
struct OwnHandle {
    file: Arc<std::fs::File>,
    blocks: Blocks,
}

/// Where the file is known to have disk space.
#[derive(Clone, Copy, Default)]
pub(super) struct Blocks {
    /// Up to here, which may lie beyond its length.
    pub end: u64,
    /// Except where free pages were returned to the file system.
    pub has_holes: bool,
}

/// Collects the numbers of the pages that are written to the write-ahead log, until it is dropped.
pub(crate) struct Tracker(Arc<Hooks>);

/// Only the thread that has this reads pages.
pub(crate) struct Blocked(Arc<Hooks>);

/// The next database file, open and locked.
pub(crate) struct Replacement(File);

/// The previous one.
pub(crate) struct Replaced(File);

impl Hooks {
    /// Makes a database file replaceable.
    pub(super) fn around(
        self: &Arc<Self>,
        file: File,
        reserve: Arc<Reserve>,
        guard: Arc<Guard>,
    ) -> File {
        let file = Arc::new(DataFile {
            current: RwLock::new(file.clone()),
            _first: file,
            own: Mutex::default(),
            is_synced: false.into(),
            hooks: self.clone(),
            reserve,
            guard,
        });
        *self.file.lock() = Arc::downgrade(&file);
        file
    }

    pub(super) fn data_file(&self) -> Result<Arc<DataFile>> {
        self.file.lock().upgrade().ok_or(Error::Closed)
    }

    /// Before each read of either file.
    pub(super) fn admit_read(&self) -> tc::Result<()> {
        if !self.is_blocked.load(Ordering::SeqCst) {
            return Ok(());
        }
        let is_other =
            |id: &mut Option<ThreadId>| id.is_some_and(|id| id != thread::current().id());
        let waited =
            (self.unblocked).wait_while_for(&mut self.blocker.lock(), is_other, BLOCKED_MAX);
        match waited.timed_out() {
            true => Err(tc::LimboError::Busy),
            false => Ok(()),
        }
    }

    /// Before each write to the log.
    pub(super) fn note_frames(&self, mut at: u64, buffers: &[Arc<tc::Buffer>]) {
        if !self.is_tracking.load(Ordering::SeqCst) {
            return;
        }
        let mut written = self.written.lock();
        for buffer in buffers {
            written.note(at, buffer.as_slice());
            at += buffer.len() as u64;
        }
    }

    /// Begins to collect written pages. There is one tracker at a time.
    pub(crate) fn track_writes(self: &Arc<Self>, page_bytes: u64) -> Tracker {
        let hooks = self.clone();
        *hooks.written.lock() = Written {
            frame_bytes: FRAME_HEADER_BYTES + page_bytes,
            ..Written::default()
        };
        hooks.is_tracking.store(true, Ordering::SeqCst);
        Tracker(hooks)
    }

    /// Returns the blocks of these parts of the file, each an offset and a length, to the file system.
    pub(crate) fn punch_holes(&self, path: &Path, parts: &[(u64, u64)]) -> Result<()> {
        let mode = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
        let file = self.data_file()?;
        let punch = |own: &mut OwnHandle| {
            for (at, bytes) in parts {
                fallocate(&own.file, mode, *at, *bytes)?;
                own.blocks.has_holes = true;
            }
            Ok(())
        };
        Ok(file.discard(parts, || file.with_own(path, punch))??)
    }

    /// A handle of the current file for a scrub. The caller must exclude changes while it asks.
    pub(crate) fn own_handle(&self, path: &Path) -> Result<Arc<std::fs::File>> {
        Ok(self
            .data_file()?
            .with_own(path, |own| Ok(own.file.clone()))?)
    }

    /// Makes other threads wait at their next read of a page.
    pub(crate) fn block_reads(self: &Arc<Self>) -> Blocked {
        let hooks = self.clone();
        *hooks.blocker.lock() = Some(thread::current().id());
        hooks.is_blocked.store(true, Ordering::SeqCst);
        Blocked(hooks)
    }
}

impl Written {
    /// Each frame begins with the number of its page.
    fn note(&mut self, at: u64, bytes: &[u8]) {
        let before = at
            .saturating_sub(LOG_HEADER_BYTES)
            .div_ceil(self.frame_bytes);
        let mut offset = LOG_HEADER_BYTES + before * self.frame_bytes - at;
        while offset < bytes.len() as u64 {
            match bytes[offset as usize..].first_chunk() {
                Some(number) => drop(self.pages.insert(u32::from_be_bytes(*number))),
                None => self.is_incomplete = true,
            }
            offset += self.frame_bytes;
        }
    }
}

impl Tracker {
    /// The pages written since the last call. No write transaction may have written and not yet ended.
    pub(crate) fn take(&self) -> Result<BTreeSet<u32>> {
        let mut written = self.0.written.lock();
        match written.is_incomplete {
            true => Err(Error::Io("a write to the log is not a whole frame".into())),
            false => Ok(std::mem::take(&mut written.pages)),
        }
    }

    /// True when no page was written since.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.written.lock().pages.is_empty()
    }
}

impl Drop for Tracker {
    fn drop(&mut self) {
        self.0.is_tracking.store(false, Ordering::SeqCst);
        self.0.written.lock().pages.clear();
    }
}

impl Replacement {
    /// Opens it as the engine would. Closing any other handle of the file afterwards drops its lock.
    pub(crate) fn open(path: &Path) -> Result<Self> {
        let text = path.to_str();
        let text = text.ok_or_else(|| Error::Io(format!("{} is not UTF-8", path.display())))?;
        let open = || tc::IO::open_file(&tc::UnixIO::new()?, text, tc::OpenFlags::None, false);
        Ok(Self(WatchedFile::around(contain(open)?, text)))
    }
}

impl Blocked {
    /// From now on the engine reads and writes this file. The write-ahead log must be empty.
    pub(crate) fn replace(&self, next: Replacement) -> Result<Replaced> {
        let file = self.0.data_file()?;
        let mut current = file.current.write();
        let previous = std::mem::replace(&mut *current, next.0);
        file.is_synced.store(false, Ordering::Release);
        drop((current, file.own.lock().take()));
        Ok(Replaced(previous))
    }
}

impl Drop for Blocked {
    fn drop(&mut self) {
        self.0.is_blocked.store(false, Ordering::SeqCst);
        *self.0.blocker.lock() = None;
        self.0.unblocked.notify_all();
    }
}

impl Replaced {
    /// Returns its space to the file system. It must have no name left.
    pub(crate) fn release(self) -> Result<()> {
        contain(|| {
            let mut bytes = self.0.size()?;
            while bytes > 0 {
                bytes = bytes.saturating_sub(RELEASE_STEP_BYTES);
                drop(self.0.truncate(bytes, tc::Completion::new_trunc(|_| {}))?);
            }
            Ok(())
        })
    }
}

impl DataFile {
    /// Asks the file system only if `end` lies beyond what is known.
    pub(super) fn blocks(&self, path: &Path, end: u64) -> io::Result<Blocks> {
        self.with_own(path, |own| {
            if end > own.blocks.end {
                let file = own.file.metadata()?;
                own.blocks.end = own.blocks.end.max(file.len());
                own.blocks.has_holes |= file.blocks() * 512 + PAGE_BYTES_MAX < file.len();
            }
            Ok(own.blocks)
        })
    }

    /// Gives so many bytes from this place on their blocks. The file keeps its length.
    pub(super) fn allocate(&self, path: &Path, at: u64, bytes: u64) -> io::Result<()> {
        let allocate = |own: &mut OwnHandle| {
            match fallocate(&own.file, FallocateFlags::KEEP_SIZE, at, bytes) {
                // It is no use asking again for these.
                Ok(()) | Err(Errno::OPNOTSUPP | Errno::NOSYS) => own.blocks.end = at + bytes,
                Err(error) => return Err(error.into()),
            }
            Ok(())
        };
        self.guard.touch(|| self.with_own(path, allocate))
    }

    fn write_pages(
        &self,
        mut at: u64,
        pages: &[Arc<tc::Buffer>],
        write: impl Fn(&File) -> Begun,
    ) -> Begun {
        let _change = self.guard.begin_change();
        self.is_synced.store(false, Ordering::Release);
        self.guard.disown_stored().map_err(sync_error)?;
        let written = covering::covered(&self.reserve, pages, || self.with(&write));
        for page in pages {
            self.guard.note_page(at, page.as_slice(), written.is_ok());
            at += page.len() as u64;
        }
        written
    }

    /// Runs a change that cuts off or punches out these parts, once their sums are gone from the disk.
    fn discard<T>(&self, parts: &[(u64, u64)], change: impl FnOnce() -> T) -> io::Result<T> {
        self.is_synced.store(false, Ordering::Release);
        self.guard.touch(|| {
            for (at, bytes) in parts {
                self.guard.forget(*at..at + bytes);
            }
            self.save_sums().map(|()| change())
        })
    }

    /// Sums that cannot be saved are given up, so that a checkpoint succeeds wherever it did without them.
    fn save_sums(&self) -> io::Result<()> {
        let is_full = |error: &io::Error| reserve::is_full(error.kind());
        let saved = self.reserve.cover(0, is_full, || self.guard.save());
        saved.or_else(|error| {
            tracing::warn!(%error, "page checksums cannot be saved; a scrub computes them again");
            self.guard.abandon()
        })
    }

    fn with_own<T>(
        &self,
        path: &Path,
        work: impl FnOnce(&mut OwnHandle) -> io::Result<T>,
    ) -> io::Result<T> {
        let mut kept = self.own.lock();
        let own = match kept.take() {
            Some(own) => own,
            None => OwnHandle {
                file: Arc::new(std::fs::File::options().read(true).write(true).open(path)?),
                blocks: Blocks::default(),
            },
        };
        work(kept.insert(own))
    }

    fn with<T>(&self, work: impl FnOnce(&File) -> T) -> T {
        work(&self.current.read())
    }
}

impl tc::File for DataFile {
    fn pread(&self, pos: u64, c: tc::Completion) -> Begun {
        self.hooks.admit_read()?;
        let pread = |c| self.with(|file| file.pread(pos, c));
        verified::read(&self.guard, (Part::Database, pos), c, pread)
    }

    fn pwrite(&self, pos: u64, buffer: Arc<tc::Buffer>, c: tc::Completion) -> Begun {
        let write = |file: &File| file.pwrite(pos, buffer.clone(), c.clone());
        self.write_pages(pos, std::slice::from_ref(&buffer), write)
    }

    fn pwritev(&self, pos: u64, buffers: Vec<Arc<tc::Buffer>>, c: tc::Completion) -> Begun {
        let write = |file: &File| file.pwritev(pos, buffers.clone(), c.clone());
        self.write_pages(pos, &buffers, write)
    }

    fn sync(&self, c: tc::Completion, kind: tc::io::FileSyncType) -> Begun {
        if !self.is_synced.load(Ordering::Acquire) {
            drop(self.with(|file| file.sync(tc::Completion::new_sync(|_| {}), kind))?);
            self.guard.owes_sync.store(false, Ordering::Release);
            self.guard.reseal();
            self.save_sums().map_err(sync_error)?;
            self.is_synced.store(true, Ordering::Release);
        }
        c.complete(0);
        Ok(c)
    }

    fn truncate(&self, len: u64, c: tc::Completion) -> Begun {
        if let Some(own) = &mut *self.own.lock() {
            own.blocks.end = own.blocks.end.min(len);
        }
        let cut = || self.with(|file| file.truncate(len, c));
        self.discard(&[(len, u64::MAX - len)], cut)
            .map_err(sync_error)?
    }

    fn size(&self) -> tc::Result<u64> {
        self.with(|file| file.size())
    }

    fn lock_file(&self, exclusive: bool) -> tc::Result<()> {
        self.with(|file| file.lock_file(exclusive))
    }

    fn unlock_file(&self) -> tc::Result<()> {
        self.with(|file| file.unlock_file())
    }
}

/// Names the errno, because the kind of EIO prints as "uncategorized error". The error of a full disk must name the sync
/// instead, or it would pass for that of a write which has left nothing.
pub(super) fn sync_error(error: io::Error) -> tc::LimboError {
    use rustix::io::Errno;
    match Errno::from_io_error(&error) {
        None | Some(Errno::NOSPC | Errno::DQUOT) => tc::io_error(error, "sync"),
        Some(errno) => tc::LimboError::CompletionError(tc::CompletionError::RustixIOError(errno)),
    }
}
