//! The engine's write-ahead log, which keeps its place on the disk from one checkpoint to the next.
//!
//! The engine cuts its log to nothing at each checkpoint and lets it grow again. While a file grows, each fsync
//! also writes the file system's own journal: 0.29 ms where writing over what is there takes 0.20. So a
//! running node leaves the file as long as it is, as C SQLite does, and tells the engine how much of it counts.
//!
//! That is safe by the log's format. A log that begins again has new salts, in its header and in each frame, and its
//! header is synced before its first frame: frames of an earlier one no longer fit. Until then a start after a crash finds
//! the old log whole, and every page of it is in the database already, which was synced before: reading them again changes
//! nothing.
//!
//! A node that is idle [voids](Database::void_log) the old log, so that the next header needs no sync of its own. A sync
//! is also left out if nothing was written since the last one.
//!
//! The log is synced by `fdatasync`, which covers its bytes and its length. The engine's `fsync` also writes when it was changed
//! last, which no start reads.
//!
//! All other checkpoints cut the log, so that a database that was closed is one file. So do those on a disk that is
//! nearly full.

use std::collections::HashMap;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use turso_core as tc;

use super::data_file::{Hooks, sync_error};
use super::held_frames::HeldFrames;
use super::translate::contain;
use super::verified::{self, Part};
use super::watched_file::WatchedFile;
use super::{Connection, Database, cache_loan, commit_sync, covering, journal, recording, spared};
use crate::error::{Error, Result};
use crate::overdraft::Overdraft;
use crate::reserve::Reserve;
use crate::sqlite_file::log::{FRAME_HEADER_BYTES, HEADER_BYTES, new_header};
use crate::sums::guard::Guard;

/// A longer log gives its place back.
const KEPT_BYTES_MAX: u64 = 32 << 20;

/// The logs of this process by their paths: the engine may open a file before or after the caller for it here.
static LOGS: LazyLock<Mutex<HashMap<String, Weak<Log>>>> = LazyLock::new(Mutex::default);

/// How much of a log counts.
#[derive(Default)]
pub(super) struct Log {
    path: String,
    bytes: AtomicU64,
    /// The file was opened by [`Disk`].
    is_ours: AtomicBool,
    /// The checkpoint that runs now leaves the file as it is.
    is_kept: AtomicBool,
    file: parking_lot::Mutex<Weak<LogFile>>,
    /// So many commits were withdrawn after their sync.
    erased: AtomicU64,
    /// The times of the last two syncs.
    sync_times: parking_lot::Mutex<[Duration; 2]>,
    held: HeldFrames,
    /// It outlasts a rollback, as the length of the file does.
    overdraft: Overdraft,
    hooks: Arc<Hooks>,
    pub(super) reserve: Arc<Reserve>,
}

impl Log {
    /// The one beside a database.
    pub(super) fn of(database: &str) -> Arc<Self> {
        Self::at(&format!("{database}-wal"))
    }

    fn at(path: &str) -> Arc<Self> {
        let mut logs = LOGS.lock();
        if let Some(log) = logs.get(path).and_then(Weak::upgrade) {
            return log;
        }
        logs.retain(|_, log| log.strong_count() > 0);
        let log = Arc::new(Self {
            path: path.to_owned(),
            reserve: Arc::new(Reserve::of(Path::new(database_of(path)))),
            ..Self::default()
        });
        logs.insert(path.to_owned(), Arc::downgrade(&log));
        log
    }

    /// The file that it belongs to.
    pub(super) fn database_path(&self) -> &str {
        database_of(&self.path)
    }

    /// Its length.
    pub(super) fn bytes(&self) -> u64 {
        match self.is_ours.load(Ordering::Acquire) {
            true => self.bytes.load(Ordering::Acquire),
            false => std::fs::metadata(&self.path).map_or(0, |found| found.len()),
        }
    }
}

fn database_of(log: &str) -> &str {
    log.strip_suffix("-wal").unwrap_or(log)
}

impl Database {
    /// What a compaction needs of its files.
    pub(crate) fn hooks(&self) -> &Arc<Hooks> {
        &self.log.hooks
    }

    /// Fails while nothing may be committed, because a frame of the log is damaged.
    pub(crate) fn check_log(&self) -> Result<()> {
        match self.guard.iter().any(|guard| guard.is_log_damaged()) {
            true => Err(Error::Corrupt(
                "a restart would lose this commit, because the write-ahead log fails its checksums. Nothing was changed; \
                 see `tidegate status`".to_owned())),
            false => Ok(()),
        }
    }

    /// Bytes in the write-ahead log.
    pub fn log_bytes(&self) -> u64 {
        self.log.bytes()
    }

    /// Moves the write-ahead log into the file, as [`Connection::checkpoint_truncate`] does, but leaves its place on the disk
    /// to the next one.
    pub fn checkpoint(&self, connection: &mut Connection) -> Result<bool> {
        let is_short = self.log.reserve.is_short();
        self.log.is_kept.store(!is_short, Ordering::Release);
        let done = connection.checkpoint_truncate();
        self.log.is_kept.store(false, Ordering::Release);
        if is_short && self.log.reserve.bytes() > 0 {
            self.log.reserve.keep();
        }
        done
    }

    /// Returns how long a sync of the log takes. A single slow one does not count.
    pub(crate) fn sync_time(&self) -> Duration {
        let [last, before] = *self.log.sync_times.lock();
        last.min(before)
    }

    /// Counts the commits that a [hook](commit_sync::Hook::After) has refused, and that are durably gone.
    pub(crate) fn erased_commits(&self) -> u64 {
        self.log.erased.load(Ordering::Acquire)
    }

    /// Durably invalidates the frames that a checkpoint has left in an empty log. The caller holds the write lock.
    pub(crate) fn void_log(&self) -> Result<()> {
        let file = self.log.file.lock().upgrade();
        file.map_or(Ok(()), |file| file.void())
    }

    /// COMMIT, and a checkpoint unless a reader prevents it, by the only one who writes: see `held_frames`.
    pub(crate) fn commit_to_file(&self, connection: &mut Connection) -> Result<()> {
        self.log.held.begin();
        let committed = connection.execute("COMMIT", &[]);
        let moved = committed.and_then(|_| connection.checkpoint_truncate());
        contain(|| self.log.held.write())?;
        self.log.held.forget();
        moved.map(drop)
    }
}

/// The engine's usual I/O, but for a database and its log.
pub(super) struct Disk(tc::UnixIO, String, Arc<Guard>);

impl Disk {
    pub(super) fn new(database: &str) -> tc::Result<Self> {
        let path = Path::new(database);
        let guard = Guard::of(path).unwrap_or_else(|| Guard::without_sums(path));
        Ok(Self(tc::UnixIO::new()?, database.to_owned(), guard))
    }
}

impl tc::Clock for Disk {
    fn current_time_monotonic(&self) -> tc::MonotonicInstant {
        self.0.current_time_monotonic()
    }

    fn current_time_wall_clock(&self) -> tc::WallClockInstant {
        recording::time(self.0.current_time_wall_clock())
    }
}

impl tc::IO for Disk {
    fn open_file(
        &self,
        path: &str,
        flags: tc::OpenFlags,
        direct: bool,
    ) -> tc::Result<Arc<dyn tc::File>> {
        let watched = WatchedFile::around(self.0.open_file(path, flags, direct)?, path);
        let mut file: Arc<dyn tc::File> = watched.clone();
        if path == self.1 {
            let log = Log::of(path);
            file = log.hooks.around(file, log.reserve.clone(), self.2.clone());
        }
        let file = spared::around(file);
        if !path.ends_with("-wal") {
            return Ok(file);
        }
        let log = Log::at(path);
        log.bytes.store(file.size()?, Ordering::Release);
        log.is_ours.store(true, Ordering::Release);
        let synced = std::fs::File::open(path).map_err(|error| tc::io_error(error, "open"))?;
        let guard = match database_of(path) == self.1 {
            true => self.2.clone(),
            false => Guard::without_sums(Path::new(database_of(path))),
        };
        let file = Arc::new(LogFile {
            file,
            synced,
            watched,
            log,
            guard,
            is_synced: false.into(),
            is_void: false.into(),
            commit_at: 0.into(),
        });
        *file.log.file.lock() = Arc::downgrade(&file);
        Ok(file)
    }

    fn remove_file(&self, path: &str) -> tc::Result<()> {
        self.0.remove_file(path)
    }

    fn generate_random_number(&self) -> i64 {
        recording::note_draw();
        self.0.generate_random_number()
    }

    fn fill_bytes(&self, bytes: &mut [u8]) {
        self.0.fill_bytes(bytes);
        recording::random_bytes(bytes);
    }

    fn supports_shared_wal_coordination(&self) -> bool {
        self.0.supports_shared_wal_coordination()
    }
}

struct LogFile {
    file: Arc<dyn tc::File>,
    /// The same file. Linux tells of a failed write through every descriptor that was open at that time.
    synced: std::fs::File,
    watched: Arc<WatchedFile>,
    log: Arc<Log>,
    guard: Arc<Guard>,
    /// Nothing that needs a sync has happened since the last successful one.
    is_synced: AtomicBool,
    /// The disk has a header that none of its frames fits.
    is_void: AtomicBool,
    /// The place of a commit frame that was written last and is not synced yet, or 0.
    commit_at: AtomicU64,
}

impl LogFile {
    fn void(&self) -> Result<()> {
        let (is_empty, page_bytes) = (self.log.bytes() == 0, self.guard.page_bytes() as u32);
        if is_empty
            && !self.is_void.load(Ordering::Acquire)
            && self.synced.metadata()?.len() > 0
            && page_bytes > 0
        {
            let header = new_header(page_bytes)?;
            contain(|| self.overwrite(0, header))?;
            self.is_void.store(true, Ordering::Release);
        }
        Ok(())
    }

    /// Durably changes bytes that the engine does not count as a part of its log.
    fn overwrite(&self, at: u64, bytes: Vec<u8>) -> tc::Result<()> {
        self.is_synced.store(false, Ordering::Release);
        let written = tc::Completion::new_write(|_| {});
        drop(
            self.file
                .pwrite(at, Arc::new(tc::Buffer::new(bytes)), written)?,
        );
        self.sync_data().map_err(sync_error)
    }

    fn sync_data(&self) -> io::Result<()> {
        if !self.is_synced.load(Ordering::Acquire) {
            let began = Instant::now();
            self.watched.syncing(|| self.synced.sync_data())?;
            self.is_synced.store(true, Ordering::Release);
            let mut times = self.log.sync_times.lock();
            *times = [began.elapsed(), times[0]];
        }
        Ok(())
    }

    /// Without its last frame, a commit is to every recovery what a crash leaves of an unfinished one.
    fn sync_commit(&self, at: u64) -> io::Result<()> {
        if commit_sync::run(|| self.sync_data())? {
            return Ok(());
        }
        self.guard.withdraw_commit();
        (self.overwrite(at, vec![0; FRAME_HEADER_BYTES])).map_err(io::Error::other)?;
        self.log.erased.fetch_add(1, Ordering::AcqRel);
        Err(io::Error::other("the commit was withdrawn"))
    }

    /// Call it before each change of the file that needs a sync.
    fn note_change(&self) {
        self.is_synced.store(false, Ordering::Release);
        self.is_void.store(false, Ordering::Release);
        self.commit_at.store(0, Ordering::Release);
    }

    /// A checkpoint restarts the log in memory, reads the first page, and only then syncs the database. If that read has
    /// failed, the sync is still owed when the next commit overwrites the log.
    fn restart(&self) -> tc::Result<()> {
        if self.guard.owes_sync.load(Ordering::Acquire)
            && let Ok(database) = self.log.hooks.data_file()
        {
            let synced = tc::Completion::new_sync(|_| {});
            drop(tc::File::sync(
                &*database,
                synced,
                tc::io::FileSyncType::Fsync,
            )?);
        }
        self.guard.restart_log().map_err(sync_error)
    }

    fn note_written(&self, mut at: u64, buffers: &[Arc<tc::Buffer>]) {
        for buffer in buffers {
            if at > 0 {
                self.guard.note_frame(at, buffer.as_slice());
                if buffer.as_slice()[4..8] != [0; 4] {
                    self.commit_at.store(at, Ordering::Release);
                }
            }
            at += buffer.len() as u64;
        }
        self.log.bytes.fetch_max(at, Ordering::AcqRel);
    }
}

impl tc::File for LogFile {
    fn lock_file(&self, exclusive: bool) -> tc::Result<()> {
        self.file.lock_file(exclusive)
    }

    fn unlock_file(&self) -> tc::Result<()> {
        self.file.unlock_file()
    }

    fn pread(&self, pos: u64, c: tc::Completion) -> tc::Result<tc::Completion> {
        self.log.hooks.admit_read()?;
        let end = pos + c.as_read().buf().len() as u64;
        self.log.held.write_below(end)?;
        verified::read(&self.guard, (Part::Log, pos), c, |c| {
            self.file.pread(pos, c)
        })
    }

    fn pwrite(
        &self,
        pos: u64,
        buffer: Arc<tc::Buffer>,
        c: tc::Completion,
    ) -> tc::Result<tc::Completion> {
        self.log.held.write()?;
        let buffers = std::slice::from_ref(&buffer);
        self.log.hooks.note_frames(pos, buffers);
        if pos == 0 {
            self.restart()?;
        }
        if pos > 0 || !self.is_void.load(Ordering::Acquire) {
            self.note_change();
        }
        let write = || self.file.pwrite(pos, buffer.clone(), c.clone());
        let written = covering::covered_in_log(&self.log.reserve, buffers, write)?;
        self.note_written(pos, buffers);
        Ok(written)
    }

    fn pwritev(
        &self,
        pos: u64,
        buffers: Vec<Arc<tc::Buffer>>,
        c: tc::Completion,
    ) -> tc::Result<tc::Completion> {
        let length: usize = buffers.iter().map(|buffer| buffer.len()).sum();
        let may_overdraw = |bytes| {
            self.log
                .overdraft
                .try_raise(Path::new(&self.log.path), bytes)
        };
        if !journal::may_spill(pos, length as u64, may_overdraw) {
            return Err(tc::io_error(io::ErrorKind::StorageFull.into(), "pwritev"));
        }
        self.log.hooks.note_frames(pos, &buffers);
        self.note_change();
        cache_loan::note_frames();
        journal::note_frames(&buffers);
        let written = match self.log.held.hold(&self.file, pos, &buffers) {
            true => {
                c.complete(i32::try_from(length).unwrap_or(i32::MAX));
                c
            }
            false => {
                let write = || self.file.pwritev(pos, buffers.clone(), c.clone());
                covering::covered_in_log(&self.log.reserve, &buffers, write)?
            }
        };
        self.note_written(pos, &buffers);
        Ok(written)
    }

    fn sync(&self, c: tc::Completion, _: tc::io::FileSyncType) -> tc::Result<tc::Completion> {
        self.log.held.write()?;
        let synced = self
            .guard
            .sync_log(|| match self.commit_at.swap(0, Ordering::AcqRel) {
                0 => self.sync_data(),
                at => self.sync_commit(at),
            });
        synced.map_err(sync_error)?;
        c.complete(0);
        Ok(c)
    }

    fn size(&self) -> tc::Result<u64> {
        Ok(self.log.bytes.load(Ordering::Acquire))
    }

    fn truncate(&self, len: u64, c: tc::Completion) -> tc::Result<tc::Completion> {
        self.log.held.write_below(len)?;
        self.log.held.forget();
        if len <= HEADER_BYTES as u64 {
            self.restart()?;
        }
        // A log that may stay does no harm if a crash brings it back.
        let may_stay = len == 0 && self.log.is_kept.load(Ordering::Acquire);
        if !may_stay {
            self.note_change();
        }
        let cut = match may_stay && self.file.size()? <= KEPT_BYTES_MAX {
            true => {
                c.complete(0);
                c
            }
            false => self.file.truncate(len, c)?,
        };
        self.log.bytes.store(len, Ordering::Release);
        self.log.overdraft.repay();
        Ok(cut)
    }
}

/// A log in which nothing counts leaves nothing behind.
impl Drop for LogFile {
    fn drop(&mut self) {
        if self.log.bytes.load(Ordering::Acquire) == 0 {
            let cut = tc::Completion::new_trunc(|_| {});
            self.file.truncate(0, cut).ok();
        }
        self.log.is_ours.store(false, Ordering::Release);
    }
}

#[cfg(test)]
mod tests {
    use crate::store::Store;

    /// Some 4 MB.
    const ROWS: &str = "INSERT INTO t SELECT zeroblob(4000) FROM generate_series(1, 1000)";
    const SUM: &str = "SELECT sum(length(v)) FROM t";

    fn written_by_this_thread() -> u64 {
        let io = std::fs::read_to_string("/proc/thread-self/io").unwrap();
        let bytes = io.lines().find_map(|line| line.strip_prefix("wchar: "));
        bytes.unwrap().parse().unwrap()
    }

    #[test]
    fn frames_are_left_out_only_where_nobody_could_miss_them() {
        for (case, times_written) in [("alone", 1), ("synced", 2), ("spilled", 2), ("read", 1)] {
            let dir = tempfile::tempdir().unwrap();
            let mut store = Store::open(dir.path()).unwrap();
            if case != "synced" {
                store = store.into_scratch();
            }
            let (mut writer, mut reader) = (store.internal().unwrap(), store.reader().unwrap());
            writer.execute("CREATE TABLE t (v)", &[]).unwrap();
            if case != "spilled" {
                writer.resize_cache(32 << 20);
            }
            if case == "read" {
                reader.execute("BEGIN", &[]).unwrap();
                reader.query_all(SUM, &[]).unwrap();
            }
            writer.execute("BEGIN", &[]).unwrap();
            writer.execute(ROWS, &[]).unwrap();
            let before = written_by_this_thread();
            store.database().commit_to_file(&mut writer).unwrap();
            let times = (written_by_this_thread() - before) / 4_000_000;
            assert_eq!(times, times_written, "{case}");
            assert_eq!(store.log_bytes() > 0, case == "read", "{case}");
            let seen = reader.query_integer("SELECT count(*) FROM t", &[]).unwrap();
            assert_eq!(seen, Some(if case == "read" { 0 } else { 1000 }), "{case}");
            writer.execute("BEGIN", &[]).unwrap();
            writer.execute(ROWS, &[]).unwrap();
            store.database().commit_to_file(&mut writer).unwrap();
            drop((writer, reader, store));
            let sqlite = rusqlite::Connection::open(dir.path().join("tidegate.db")).unwrap();
            assert_eq!(
                sqlite.query_row(SUM, [], |row| row.get(0)),
                Ok(8_000_000),
                "{case}"
            );
        }
    }
}
