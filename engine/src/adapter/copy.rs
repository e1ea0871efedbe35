//! A second database of the engine that reads its pages from elsewhere, and keeps its writes in its page cache.
//!
//! It never commits. Its log takes no frames, so a transaction that outgrows the cache fails.

use std::io::ErrorKind;
use std::sync::Arc;

use turso_core as tc;

use super::copy_failure::{CopyFailure, FailureSlot};
use super::log_file::Disk;
use super::translate::contain;
use super::{Connection, Database, Listing};
use crate::error::Result;
use crate::opaque::Opaque;
use crate::sqlite_file::log::HEADER_BYTES;

/// The engine derives the names of the copy's files from this one. None of them is on a disk.
const NAME: &str = "tidegate-private-copy";
/// The first page has the length of the database at this offset.
const LENGTH_OFFSET: usize = 28;

/// The pages that a copy reads.
pub(crate) trait Pages: Send + Sync {
    /// Returns false for a page that does not exist.
    fn read(&self, number: u32, page: &mut [u8]) -> Result<bool>;
}

struct Storage {
    pages: Arc<dyn Pages>,
    page_bytes: usize,
    failure: FailureSlot,
}

/// Temporary files, the time and random values are those of a real database.
struct CopyIo {
    disk: Disk,
    memory: tc::MemoryIO,
    failure: FailureSlot,
}

struct HeaderOnlyLog {
    file: Arc<dyn tc::File>,
    failure: FailureSlot,
}

/// Returns the number of pages of a database by its first page.
pub(crate) fn length_in(first_page: &[u8]) -> u32 {
    let bytes = first_page
        .get(LENGTH_OFFSET..)
        .and_then(<[u8]>::first_chunk);
    bytes.map_or(0, |it| u32::from_be_bytes(*it))
}

impl Database {
    /// Opens a copy of this database, which parses the schema that it finds in `pages`.
    pub(crate) fn copy_with(
        &self,
        (pages, page_bytes): (Arc<dyn Pages>, usize),
        listings: impl Iterator<Item = Listing>,
    ) -> Result<Self> {
        let failure = FailureSlot::default();
        let inner = contain(|| {
            let io = Arc::new(CopyIo {
                disk: Disk::new(NAME)?,
                memory: tc::MemoryIO::new(),
                failure: failure.clone(),
            });
            let storage = Arc::new(Storage {
                pages,
                page_bytes,
                failure: failure.clone(),
            });
            let database = tc::Database::do_open(io, NAME, Self::options()?.storage(storage))?;
            Self::register(&database, listings, &self.schemas)?;
            Ok(database)
        })?;
        Ok(Self {
            inner: Opaque::new(inner),
            log: Arc::default(),
            guard: Opaque::new(None),
            schemas: self.schemas.clone(),
            copy: Some(failure),
        })
    }
}

impl Connection {
    pub(crate) fn is_copy(&self) -> bool {
        self.copy.is_some()
    }

    /// Returns why this copy must not be used again.
    pub(crate) fn copy_failure(&self) -> Option<CopyFailure> {
        let failure = *self.copy.as_ref()?.lock();
        failure.or((self.broken || self.spoiled).then_some(CopyFailure::Unusable))
    }

    /// Undoes a copy's writes and empties its cache, because its pages are now those of another moment.
    pub(crate) fn forget_pages(&mut self) -> Result<()> {
        if !self.is_autocommit() {
            self.execute("ROLLBACK", &[])?;
        }
        let pager = self.inner.get_pager();
        let cleared = contain(|| {
            pager.clear_page_cache(true);
            pager.set_schema_cookie(None);
            Ok(())
        });
        cleared.map_err(|error| self.note(error))
    }
}

impl Storage {
    fn read(&self, number: u32, page: &mut [u8]) -> tc::Result<bool> {
        self.pages.read(number, page).map_err(|_| {
            self.failure.lock().get_or_insert(CopyFailure::Unusable);
            tc::io_error(ErrorKind::NotFound.into(), "pread")
        })
    }

    fn first_page(&self) -> tc::Result<Vec<u8>> {
        let mut page = vec![0; self.page_bytes];
        self.read(1, &mut page).map(|_| page)
    }
}

type Begun = tc::Result<tc::Completion>;

impl tc::DatabaseStorage for Storage {
    fn read_header(&self, done: tc::Completion) -> Begun {
        let (page, header) = (self.first_page()?, done.as_read().buf().as_mut_slice());
        let length = header.len().min(page.len());
        header[..length].copy_from_slice(&page[..length]);
        done.complete(length as i32);
        Ok(done)
    }

    fn read_page(&self, number: usize, _: &tc::IOContext, done: tc::Completion) -> Begun {
        let page = done.as_read().buf().as_mut_slice();
        // While it balances a tree, the engine waits for every read that it has begun.
        let exists = (self.read(number as u32, page)).inspect_err(|_| done.abort())?;
        done.complete(if exists { page.len() as i32 } else { 0 });
        Ok(done)
    }

    fn write_page(
        &self,
        _: usize,
        _: Arc<tc::Buffer>,
        _: &tc::IOContext,
        _: tc::Completion,
    ) -> Begun {
        Err(tc::LimboError::ReadOnly)
    }

    fn write_pages(
        &self,
        _: usize,
        _: usize,
        _: Vec<Arc<tc::Buffer>>,
        _: &tc::IOContext,
        _: tc::Completion,
    ) -> Begun {
        Err(tc::LimboError::ReadOnly)
    }

    fn sync(&self, _: tc::Completion, _: tc::io::FileSyncType) -> Begun {
        Err(tc::LimboError::ReadOnly)
    }

    fn size(&self) -> tc::Result<u64> {
        Ok(u64::from(length_in(&self.first_page()?)) * self.page_bytes as u64)
    }

    fn truncate(&self, _: usize, _: tc::Completion) -> Begun {
        Err(tc::LimboError::ReadOnly)
    }
}

impl tc::Clock for CopyIo {
    fn current_time_monotonic(&self) -> tc::MonotonicInstant {
        self.disk.current_time_monotonic()
    }

    fn current_time_wall_clock(&self) -> tc::WallClockInstant {
        self.disk.current_time_wall_clock()
    }
}

impl tc::IO for CopyIo {
    fn open_file(
        &self,
        path: &str,
        flags: tc::OpenFlags,
        direct: bool,
    ) -> tc::Result<Arc<dyn tc::File>> {
        if !path.starts_with(NAME) {
            return self.disk.open_file(path, flags, direct);
        }
        Ok(Arc::new(HeaderOnlyLog {
            file: self.memory.open_file(path, flags, direct)?,
            failure: self.failure.clone(),
        }))
    }

    fn remove_file(&self, path: &str) -> tc::Result<()> {
        match path.starts_with(NAME) {
            true => self.memory.remove_file(path),
            false => self.disk.remove_file(path),
        }
    }

    fn generate_random_number(&self) -> i64 {
        self.disk.generate_random_number()
    }

    fn fill_bytes(&self, bytes: &mut [u8]) {
        self.disk.fill_bytes(bytes);
    }
}

impl HeaderOnlyLog {
    fn refuse(&self) -> Begun {
        self.failure.lock().get_or_insert(CopyFailure::Outgrown);
        Err(tc::io_error(ErrorKind::StorageFull.into(), "pwritev"))
    }
}

impl tc::File for HeaderOnlyLog {
    fn lock_file(&self, _: bool) -> tc::Result<()> {
        Ok(())
    }

    fn unlock_file(&self) -> tc::Result<()> {
        Ok(())
    }

    fn pread(&self, at: u64, done: tc::Completion) -> Begun {
        self.file.pread(at, done)
    }

    fn pwrite(&self, at: u64, buffer: Arc<tc::Buffer>, done: tc::Completion) -> Begun {
        match at < HEADER_BYTES as u64 {
            true => self.file.pwrite(at, buffer, done),
            false => self.refuse(),
        }
    }

    fn pwritev(&self, _: u64, _: Vec<Arc<tc::Buffer>>, _: tc::Completion) -> Begun {
        self.refuse()
    }

    fn sync(&self, done: tc::Completion, kind: tc::io::FileSyncType) -> Begun {
        self.file.sync(done, kind)
    }

    fn size(&self) -> tc::Result<u64> {
        self.file.size()
    }

    fn truncate(&self, length: u64, done: tc::Completion) -> Begun {
        self.file.truncate(length, done)
    }
}
