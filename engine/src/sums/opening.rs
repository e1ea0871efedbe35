//! Compares a closed database with its sums, before the engine reads any of it.
//!
//! A file whose seal matches was written by nobody else, and only its first page is read. Of any other file every page is
//! verified. Nothing here may run while the engine has the file open, because closing a handle ends the process's locks.

mod signs;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use super::edits;
use super::findings::{Kind, LOG_FILE, Record};
use super::frames::Frames;
use super::guard::Guard;
use super::header::{Header, LogMark, SMALL_BYTES, Seal};
use super::table::{self, NO_SUM, Table};
use super::version::Version;
use crate::disk::DATABASE_FILE;
use crate::error::{Error, Result};
use crate::sqlite_file::log::Log;
use crate::{clock, sqlite_file};

/// Pages are read in runs of this size.
pub(crate) const RUN_BYTES: u64 = 256 << 10;
/// A finding names at most so many pages.
pub(crate) const NAMED_PAGES_MAX: usize = 32;
/// These first bytes of a file say how its pages are laid out. No commit changes them.
const LAYOUT_BYTES: usize = 24;
pub(crate) const SQLITE_MEMORY_FILE: &str = "tidegate.db-shm";

/// The guard of an open store. Dropping it seals the files.
pub(crate) struct Opened(pub Arc<Guard>);

/// The pages that fail their sums.
#[derive(Default)]
struct Wrong {
    first: Vec<u64>,
    count: u64,
}

struct Opening<'d> {
    dir: &'d Path,
    guard: Guard,
    /// The header as it was found.
    left: Header,
    is_sealed: bool,
    is_unmodified: bool,
}

impl Drop for Opened {
    fn drop(&mut self) {
        // Every file that the engine still has open holds the guard too.
        if Arc::strong_count(&self.0) == 1 {
            note_version(&self.0);
        }
        self.0.close();
    }
}

/// Examines a data directory, whose lock the caller holds. Damage is recorded, and is an error only if the engine must not
/// open the file. `is_well_formed` is asked about a file that another program may have edited.
///
/// `checksums` turns the sums on or off. Without a value the database stays as it was found, and a new one gets sums.
pub(crate) fn open(
    dir: &Path,
    checksums: Option<bool>,
    is_well_formed: impl FnOnce() -> bool,
) -> Result<Opened> {
    let found = Seal::of(dir);
    // A connection that outlives its store keeps the engine's files open, and the next store gets the same ones.
    let is_same = |it: &Arc<Guard>| Some(it.header().seal.inode) == found.map(|file| file.inode);
    if let Some(guard) = Guard::of(&dir.join(DATABASE_FILE)).filter(is_same) {
        return Ok(Opened(guard));
    }
    if found.is_none() && !dir.join(DATABASE_FILE).try_exists()? {
        table::remove(dir)?;
        Record::remove_all(dir)?;
        return Ok(Opened(
            of_new_file(dir, 0, checksums.unwrap_or(true))?.register(),
        ));
    }
    let has_sums = checksums.unwrap_or_else(|| table::exists(dir));
    let mut opening = Opening::begin(dir, has_sums)?;
    let wrong = opening.examine(false)?;
    if opening.shows_writer(&wrong) && is_well_formed() {
        edits::record(dir, &wrong.first, wrong.count)?;
        opening = Opening::begin(dir, has_sums)?;
        opening.examine(true)?;
    } else {
        if opening.is_consistent_copy(&wrong) {
            opening.adopt_copy();
        }
        opening.report(&wrong)?;
    }
    opening.finish()
}

/// Gives a closed database that was just written and checked its sums. It must have no write-ahead log.
/// An engine that keeps no sums removes them when it opens.
pub fn write_sums(dir: &Path) -> Result<()> {
    table::remove(dir)?;
    let guard = of_new_file(dir, page_bytes_of(dir), true)?;
    scan(&guard, dir, guard.reach(), &BTreeSet::new())?;
    if guard.reach() * guard.page_bytes() > SMALL_BYTES {
        guard.table.lock().sync()?;
    }
    note_version(&guard);
    guard.close();
    Ok(())
}

/// Notes what a closed database holds, if that is all in its file and nobody else has touched it.
fn note_version(guard: &Guard) {
    let has_sums = guard.table.lock().file().is_some();
    let has_log = || std::fs::metadata(guard.dir.join(LOG_FILE)).is_ok_and(|it| it.len() > 0);
    if has_sums && guard.header().version.is_none() && guard.surprises() == 0 && !has_log() {
        let version = Version::of(&guard.dir);
        guard.update(|it| it.version = version);
    }
}

/// Renews the seal of a closed database that this node has only renamed.
pub(crate) fn reseal(dir: &Path) -> Result<()> {
    if let Some((header, seal)) = Header::of(dir).zip(Seal::of(dir)) {
        Guard::new(dir, Table::open(dir)?, Header { seal, ..header }).close();
    }
    Ok(())
}

/// Opens the sums, or removes them if they are off or cannot be opened: a node must start on a full disk.
pub(crate) fn open_table(dir: &Path, has_sums: bool) -> io::Result<Table> {
    if has_sums {
        match Table::open(dir) {
            Ok(table) => return Ok(table),
            Err(error) if is_shortage(&error) => return Err(error),
            Err(error) => tracing::warn!(%error, "page checksums cannot be kept for now"),
        }
    }
    table::remove(dir).map(|()| Table::default())
}

/// True for an error that says nothing about the disk.
fn is_shortage(error: &io::Error) -> bool {
    use rustix::io::Errno;
    matches!(
        Errno::from_io_error(error),
        Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM)
    )
}

fn of_new_file(dir: &Path, page_bytes: u64, has_sums: bool) -> Result<Guard> {
    let table = open_table(dir, has_sums)?;
    let header = Header {
        page_bytes,
        is_complete: table.file().is_some(),
        scrubbed_ms: clock::now_ms(),
        indexes_checked_ms: clock::now_ms(),
        ..Header::default()
    };
    Ok(Guard::new(dir, table, header))
}

/// This is zero for a file without a header.
fn page_bytes_of(dir: &Path) -> u64 {
    let file = File::open(dir.join(DATABASE_FILE)).ok();
    let header = file.and_then(|file| sqlite_file::Header::read(&file).ok()?);
    header.map_or(0, |header| header.page_bytes.into())
}

/// Verifies the pages up to `last`, and gives a sum to each that has none and is not in the log.
fn scan(guard: &Guard, dir: &Path, last: u64, logged: &BTreeSet<u32>) -> io::Result<Wrong> {
    let (file, size) = (File::open(dir.join(DATABASE_FILE))?, guard.page_bytes());
    let (mut wrong, mut first) = (Wrong::default(), 1);
    let mut run = Vec::with_capacity(RUN_BYTES.min(last * size) as usize);
    while first <= last {
        let end = (first + RUN_BYTES / size).min(last + 1);
        run.clear();
        (&file).take((end - first) * size).read_to_end(&mut run)?;
        let mut compared = guard.compare(first..end, &run);
        (compared.unknown).retain(|(page, _)| !logged.contains(&(*page as u32)));
        guard.learn(&compared.unknown);
        wrong.first.extend(&compared.wrong);
        wrong.first.truncate(NAMED_PAGES_MAX);
        wrong.count += compared.wrong.len() as u64;
        first = end;
    }
    Ok(wrong)
}

impl<'d> Opening<'d> {
    fn begin(dir: &'d Path, has_sums: bool) -> Result<Self> {
        let (table, seal) = (
            open_table(dir, has_sums)?,
            Seal::of(dir).unwrap_or_default(),
        );
        let sums = table.file();
        let left = sums.as_deref().and_then(Header::read).unwrap_or_default();
        let mut header = Header { seal, ..left };
        if header.page_bytes == 0 {
            header.page_bytes = page_bytes_of(dir);
        }
        Ok(Self {
            dir,
            is_unmodified: sums
                .as_ref()
                .is_some_and(|it| left.seal.is_unmodified_in(seal, it)),
            is_sealed: sums.is_some_and(|sums| left.vouches_for(seal, &sums)),
            guard: Guard::new(dir, table, header),
            left,
        })
    }

    /// Reads the log and as much of the file as is in doubt. A read that fails twice is damage.
    fn examine(&self, is_whole: bool) -> Result<Wrong> {
        // A file that may not be opened is not damaged.
        let handles = (File::open(self.dir.join(DATABASE_FILE))?, self.open_log()?);
        drop(handles);
        let examined = self.read(is_whole).or_else(|_| self.read(is_whole));
        examined.inspect_err(|error| {
            let detail = format!("the files of the database cannot be read: {error}");
            self.guard.report(Kind::Unreadable, detail);
        })
    }

    fn open_log(&self) -> io::Result<Option<File>> {
        match File::options().write(true).open(self.dir.join(LOG_FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            opened => opened.map(Some),
        }
    }

    fn read(&self, is_whole: bool) -> Result<Wrong> {
        let (log, guard) = (self.read_log()?, &self.guard);
        let logged = guard.logged_pages();
        let has_sums = guard.table.lock().reach() > 0;
        guard.set_sums(logged.iter().map(|page| (u64::from(*page), NO_SUM)));
        // A large file without sums gains them from a scrub, while it serves.
        let is_small = guard.header().seal.bytes <= SMALL_BYTES;
        let is_whole = is_whole || if has_sums { !self.is_sealed } else { is_small };
        let last = guard.reach().min(if is_whole { u64::MAX } else { 1 });
        if last * guard.page_bytes() > 8 * SMALL_BYTES {
            tracing::info!(dir = %self.dir.display(), "verifying every page, because the file was copied, changed or not closed");
        }
        let mut wrong = scan(guard, self.dir, last, &logged)?;
        if has_sums && !self.has_layout_of(log.as_ref())? {
            wrong.first.insert(0, 1);
            wrong.count += 1;
        }
        guard.set_complete(is_whole || (has_sums && self.left.is_complete));
        Ok(wrong)
    }

    fn read_log(&self) -> Result<Option<Log>> {
        let mut frames = Frames::default();
        let log = Log::read_each(&self.dir.join(LOG_FILE), |at, it| frames.note(at, it))?;
        let (found, spent) = (frames.committed, self.left.spent);
        if found.salts == spent.salts && found.frames < spent.frames {
            // The database has all of this log. Recovering only its beginning would put old pages among new ones.
            if let Some(log) = self.open_log()? {
                log.set_len(0).and(log.sync_all())?;
            }
            return Ok(None);
        }
        // After a failed sync these frames may be in the kernel's memory only, whatever the next sync reports.
        frames.is_pending = false;
        *self.guard.frames.write() = frames;
        Ok(log)
    }

    /// The engine takes the layout from the file even when the first page is in the log, and so has no sum.
    fn has_layout_of(&self, log: Option<&Log>) -> Result<bool> {
        let Some((log, at)) = log.and_then(|log| Some((log, *log.pages.get(&1)?))) else {
            return Ok(true);
        };
        let (mut logged, mut stored) = ([0; LAYOUT_BYTES], [0; LAYOUT_BYTES]);
        log.file.read_exact_at(&mut logged, at)?;
        File::open(self.dir.join(DATABASE_FILE))?.read_at(&mut stored, 0)?;
        Ok(logged == stored)
    }

    fn lost_frames(&self) -> u64 {
        let (found, durable) = (self.guard.frames.read().committed, self.left.durable);
        match found.salts == durable.salts {
            true => durable.frames.saturating_sub(found.frames),
            false => durable.frames,
        }
    }

    fn report(&self, wrong: &Wrong) -> Result<()> {
        let (lost, all) = (self.lost_frames(), self.left.durable.frames);
        if lost > 0 {
            self.guard.report_lost_commits(format!(
                "{LOG_FILE} has lost the last {lost} of {all} frames that were committed and synced"
            ))?;
        }
        let Some(&first) = wrong.first.first() else {
            return Ok(());
        };
        let detail = self.guard.describe(first, wrong.count);
        self.guard.report(Kind::Page, detail.clone());
        match first {
            // The engine would take an empty file for a new database, and believe a wrong header.
            1 => Err(Error::Corrupt(detail)),
            _ => Ok(()),
        }
    }

    fn finish(self) -> Result<Opened> {
        if self.lost_frames() > 0 {
            self.guard.update(|it| it.durable = LogMark::default());
        }
        self.guard.table.lock().flush().ok();
        self.guard.update(|_| {});
        Ok(Opened(self.guard.register()))
    }
}
