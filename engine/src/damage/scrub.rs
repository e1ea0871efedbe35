//! The scrub, which reads all of an open database to find the damage that no query has met yet.

use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustix::fs::{OFlags, fcntl_setfl};

use crate::checks::live_check;
use crate::clock;
use crate::disk::DATABASE_FILE;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::log::view::ReadView;
use crate::progress::{Progress, Step};
use crate::sums::findings::{Damage, Kind};
use crate::sums::guard::Compared;
use crate::sums::opening::{NAMED_PAGES_MAX, RUN_BYTES};
use crate::threads::shared::{Role, Shared};

/// Direct reads need a buffer at a multiple of this address.
const ALIGNMENT: usize = 4096;
/// A scrub notices within this time that it has to stop.
const PAUSE_MAX: Duration = Duration::from_millis(10);
const PAUSE_MIN: Duration = Duration::from_millis(1);

/// How much a scrub checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Depth {
    /// Every page is read from the disk, past the kernel's cache, and compared with its checksum.
    Pages,
    /// Each index is also compared with its table. No checkpoint can run meanwhile.
    Indexes,
}

/// One run of a scrub. Other threads may watch and stop it.
#[derive(Debug)]
pub struct Scrub {
    depth: Depth,
    bytes_per_second: Option<u64>,
    progress: Progress,
    is_stopped: AtomicBool,
    /// The bytes so far were due at this time.
    due: Mutex<Instant>,
}

/// What a scrub has found.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Scrubbed {
    /// The bytes of the database file that were read.
    pub bytes: u64,
    /// The pages that failed their checksums or could not be read.
    pub damaged_pages: u64,
    /// The numbers of the first pages of the file that failed their checksums.
    pub pages: Vec<u64>,
    /// The pages that had no checksum, and have one now.
    pub new_checksums: u64,
    /// The indexes were checked. They are not once a page has failed.
    pub has_checked_indexes: bool,
    /// What is recorded after this scrub.
    pub damage: Option<Damage>,
}

impl Scrub {
    /// Describes a scrub that reads at most so many bytes a second, or as fast as it can.
    pub fn new(depth: Depth, bytes_per_second: Option<u64>) -> Arc<Self> {
        Arc::new(Self {
            depth,
            bytes_per_second: bytes_per_second.filter(|rate| *rate > 0),
            progress: Progress::default(),
            is_stopped: false.into(),
            due: Mutex::new(Instant::now()),
        })
    }

    /// How far it is. The step is [`Step::Preparing`] for the pages, and [`Step::Checking`] for the indexes.
    pub fn progress(&self) -> &Progress {
        &self.progress
    }

    /// Makes it end with [`Error::Interrupted`].
    pub fn stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }

    /// Waits until so many more bytes may be read. An error ends the scrub.
    fn pace(&self, shared: &Shared, bytes: u64) -> Result<()> {
        let mut due = self.due.lock();
        if let Some(rate) = self.bytes_per_second {
            let from = (*due).max(Instant::now() - PAUSE_MIN);
            *due = from + Duration::from_secs_f64(bytes as f64 / rate as f64);
        }
        loop {
            if self.is_stopped.load(Ordering::Relaxed) {
                return Err(Error::Interrupted);
            }
            if shared.role() == Role::Closed {
                return Err(Error::Closed);
            }
            match due.saturating_duration_since(Instant::now()) {
                pause if pause < PAUSE_MIN => return Ok(()),
                pause => std::thread::sleep(pause.min(PAUSE_MAX)),
            }
        }
    }
}

impl Engine {
    /// Verifies the database while it serves. Damage is recorded and returned, and is no error. A record whose damage is
    /// gone is removed. Blocks, and ends with [`Error::Closed`] when the engine shuts down.
    pub fn scrub(&self, scrub: &Arc<Scrub>) -> Result<Scrubbed> {
        let guard = self.store().guard();
        let (known, surprises) = (self.damage(), guard.surprises());
        if self.options().checksums {
            guard.provide_file()?;
        }
        let mut found = self.scrub_file(scrub)?;
        if found.damaged_pages == 0 {
            found.damaged_pages = self.scrub_log(scrub)?;
        }
        guard.update(|header| header.scrubbed_ms = clock::now_ms());
        // Damage up to this kind would have been found again.
        let mut cured = (found.damaged_pages == 0).then_some(Kind::Frame);
        if scrub.depth == Depth::Indexes {
            if guard.is_suspect.swap(false, Ordering::Relaxed) {
                guard.suspected_ms.store(clock::now_ms(), Ordering::Relaxed);
            }
            found.has_checked_indexes = cured.is_some();
            if cured.is_some() {
                cured = self.are_indexes_sound(scrub)?.then_some(Kind::Index);
            }
            guard.update(|header| header.indexes_checked_ms = clock::now_ms());
        }
        guard.note_verified(surprises)?;
        // A page without a checksum may be the damaged one.
        let is_covered = found.new_checksums == 0 && guard.header().is_complete;
        let needs_sums = |known: &Damage| known.kind == Kind::Page && !is_covered;
        if let Some(known) = known.filter(|it| Some(it.kind) <= cured && !needs_sums(it)) {
            tracing::warn!("the database is sound again; the damage was that {known}");
            if known.kind == Kind::Index {
                // The index may have admitted a duplicate, at which a restore of the log would fail.
                super::note_unlogged(self.store().dir(), "a damaged index was repaired")?;
            }
            guard.clear(&known)?;
        }
        found.damage = self.damage();
        if !guard.may_learn() {
            found.new_checksums = 0;
        }
        Ok(found)
    }

    fn scrub_file(&self, scrub: &Scrub) -> Result<Scrubbed> {
        let guard = self.store().guard();
        let bytes = std::fs::metadata(self.store().database_path())?.len();
        scrub.progress.begin(Step::Preparing, bytes);
        let mut memory = vec![0; RUN_BYTES as usize + ALIGNMENT];
        let aligned = memory.as_ptr().align_offset(ALIGNMENT);
        let run = &mut memory[aligned..][..RUN_BYTES as usize];
        let (step, mut found) = (RUN_BYTES / guard.page_bytes().max(1), Scrubbed::default());
        for first in (1..=guard.reach()).step_by(step as usize) {
            let bytes = match self.scrub_run(first..first + step, run)? {
                Ok((bytes, compared)) => {
                    if let Some(page) = compared.wrong.first() {
                        guard.report(Kind::Page, guard.describe(*page, 1));
                    }
                    found.damaged_pages += compared.wrong.len() as u64;
                    found.pages.extend(&compared.wrong);
                    found.pages.truncate(NAMED_PAGES_MAX);
                    found.new_checksums += compared.unknown.len() as u64;
                    bytes
                }
                Err(error) => {
                    let detail = format!("the disk fails to read {DATABASE_FILE}: {error}");
                    guard.report(Kind::Unreadable, detail);
                    found.damaged_pages += step;
                    RUN_BYTES
                }
            };
            found.bytes += bytes;
            scrub.progress.add(bytes);
            scrub.pace(self.shared(), bytes)?;
        }
        Ok(found)
    }

    /// A checkpoint may be writing these pages. Unless all are right, they are read again while nobody can.
    fn scrub_run(&self, pages: Range<u64>, run: &mut [u8]) -> Result<io::Result<(u64, Compared)>> {
        let (guard, path) = (self.store().guard(), self.store().database_path());
        let handle = || {
            let changes = guard.exclude_changes();
            self.check_files()?;
            let file = self.store().database().hooks().own_handle(&path)?;
            Ok::<_, Error>((changes, file))
        };
        let mut compare = |file: &std::fs::File| {
            let bytes = read_direct(file, run, (pages.start - 1) * guard.page_bytes())?;
            let mut compared = guard.compare(pages.clone(), &run[..bytes]);
            if !self.options().checksums {
                compared.unknown.clear();
            }
            Ok((bytes as u64, compared))
        };
        let (_, file) = handle()?;
        let first: io::Result<_> = compare(&file);
        if (first.as_ref()).is_ok_and(|(_, it)| it.wrong.is_empty() && it.unknown.is_empty()) {
            return Ok(first);
        }
        let (_changes, file) = handle()?;
        Ok(compare(&file).inspect(|(_, it)| guard.learn(&it.unknown)))
    }

    /// Reads the newest frame of each page in the write-ahead log, and counts 1 if one fails.
    fn scrub_log(&self, scrub: &Scrub) -> Result<u64> {
        let (store, guard) = (self.store(), self.store().guard());
        let read = |pages: &[u32]| {
            scrub.pace(self.shared(), 0)?;
            let mut reader = store.kept_reader()?;
            let mut view = ReadView::begin(&mut reader, store.gate())?;
            let (at, mut page) = (view.watermark()?, vec![0; guard.page_bytes() as usize]);
            (pages.iter()).try_for_each(|number| view.read_page(*number, at, &mut page).map(drop))
        };
        let pages = Vec::from_iter(guard.logged_pages());
        match pages.chunks(1024).try_for_each(read) {
            Err(Error::Corrupt(_) | Error::Io(_)) if self.damage().is_some() => Ok(1),
            read => read.map(|()| guard.is_log_damaged().into()),
        }
    }

    fn are_indexes_sound(&self, scrub: &Arc<Scrub>) -> Result<bool> {
        let (shared, paced) = (self.shared().clone(), scrub.clone());
        // The check holds checkpoints up. It hurries once the log is large, and gives way before the disk is full.
        let pace = move |bytes| match shared.wal_bytes() {
            1.. if shared.store.database().reserve().is_short() => Err(Error::NoSpace(
                "the disk is too full to hold checkpoints up for an index check".into(),
            )),
            logged if logged > shared.options.wal_bytes_max / 2 => paced.pace(&shared, 0),
            _ => paced.pace(&shared, bytes),
        };
        let _pass = self.store().gate().enter_long();
        let Some(wrong) = live_check::check(self.store().reader()?, &scrub.progress, pace)? else {
            return Ok(true);
        };
        self.store().guard().report(Kind::Index, wrong);
        Ok(false)
    }
}

/// Reads from the disk itself where the file system allows that. The kernel's cache would hide a decayed block.
fn read_direct(file: &std::fs::File, run: &mut [u8], at: u64) -> io::Result<usize> {
    fcntl_setfl(file, OFlags::DIRECT).ok();
    match file.read_at(run, at) {
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => {
            fcntl_setfl(file, OFlags::empty())?;
            file.read_at(run, at)
        }
        read => read,
    }
}
