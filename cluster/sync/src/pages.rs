//! The files of a mirror: a **base** that never changes, and a write-ahead log that only grows.
//!
//! Each page is verified as it is read. The checksums are in memory, because no mirror outlasts its process.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tempfile::TempDir;
use tidegate_engine::memory::Reservation;
use tidegate_engine::mirror::Generations;
use xxhash_rust::xxh3::xxh3_64;

use crate::columns::Columns;
use crate::twins::{self, BASE_FILES, Frame, LOG_FILES, place_of};
pub(crate) use crate::twins::{FRAME_BYTES, FRAME_HEADER_BYTES, PAGE_BYTES};

/// `ENOMEM`, `ENFILE` and `EMFILE` say nothing about a file.
const SHORTAGES: [i32; 3] = [12, 23, 24];

/// They are deleted with this.
pub(crate) struct Files {
    dir: TempDir,
    pub generations: Generations,
    pub columns: Columns,
    /// The mirror has an FTS5 table.
    pub has_searches: bool,
    pub base_pages: u32,
    /// Why a read has failed. The mirror is then replaced.
    pub damage: OnceLock<String>,
    base_sums: Vec<u64>,
    log: Mutex<Log>,
}

#[derive(Default)]
struct Log {
    frames: Vec<Frame>,
    /// The frames in the mirror's log and in its twin's.
    counts: [u32; 2],
    /// There were so many frames when a new client last took the file.
    exported: u32,
    /// It also covers the checksums of the base.
    memory: Reservation,
}

/// Returns the last version of each page, by its number.
fn newest_of(pages: &[Page]) -> BTreeMap<u32, Page> {
    let mut newest = BTreeMap::new();
    newest.extend(pages.iter().map(|it| (it.number, *it)));
    newest
}

/// One version of a page.
#[derive(Clone, Copy)]
pub(crate) struct Page {
    pub number: u32,
    /// Counted from 1. Zero stands for the base.
    pub frame: u32,
    /// On the last page of a transaction, the pages of the database. Otherwise zero.
    pub commit: u32,
}

/// A state of the database: the base, and the log up to a commit.
#[derive(Clone)]
pub(crate) struct State {
    pub files: Arc<Files>,
    pub frames: u32,
}

impl Files {
    /// The base must be complete.
    pub fn new(
        dir: TempDir,
        generations: Generations,
        columns: Columns,
        has_searches: bool,
    ) -> io::Result<Arc<Self>> {
        let (base_sums, mut log) = (twins::base_sums(dir.path())?, Log::default());
        let base_pages = base_sums.len().try_into().map_err(io::Error::other)?;
        log.memory.resize(size_of_val(&base_sums[..]));
        Ok(Arc::new(Self {
            dir,
            generations,
            columns,
            has_searches,
            base_pages,
            damage: OnceLock::new(),
            base_sums,
            log: Mutex::new(log),
        }))
    }

    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Random: no other mirror has it.
    pub fn name(&self) -> &str {
        self.dir
            .path()
            .file_name()
            .and_then(|name| name.to_str())
            .unwrap_or_default()
    }

    /// Appends each page to `out`, behind what `head` writes.
    pub fn read(
        &self,
        pages: &[Page],
        head: fn(Page, &mut Vec<u8>),
        out: &mut Vec<u8>,
    ) -> io::Result<()> {
        let mut files = [None, None];
        for &page in pages {
            head(page, out);
            let start = out.len();
            out.resize(start + PAGE_BYTES, 0);
            self.read_page(page, &mut files, &mut out[start..])
                .map_err(|error| self.note(error))?;
        }
        Ok(())
    }

    /// The base and the log are opened into `files` when they are first needed.
    fn read_page(
        &self,
        page: Page,
        [base, log]: &mut [Option<File>; 2],
        to: &mut [u8],
    ) -> io::Result<()> {
        let index = page.number as usize - 1;
        let (file, name, at, sum) = match (page.frame, self.base_sums.get(index)) {
            (0, Some(sum)) => (base, BASE_FILES[0], (index * PAGE_BYTES) as u64, *sum),
            // SQLite never writes the page of its lock bytes.
            (0, None) => return Ok(()),
            (frame, _) => {
                let at = place_of(frame) + FRAME_HEADER_BYTES as u64;
                (
                    log,
                    LOG_FILES[0],
                    at,
                    self.log.lock().frames[frame as usize - 1].sum,
                )
            }
        };
        let file = match file {
            Some(file) => file,
            None => file.insert(File::open(self.dir().join(name))?),
        };
        file.read_exact_at(to, at)?;
        let wrong = || format!("page {} in {name} does not match its checksum", page.number);
        (xxh3_64(to) == sum)
            .then_some(())
            .ok_or_else(|| io::Error::other(wrong()))
    }

    fn note(&self, error: io::Error) -> io::Error {
        if error
            .raw_os_error()
            .is_some_and(|it| SHORTAGES.contains(&it))
        {
            return error;
        }
        let why = self
            .damage
            .get_or_init(|| format!("the mirror is damaged: {error}"));
        io::Error::other(format!("{why}; sync again"))
    }
}

impl State {
    /// Moves the newest state on to what has just been committed.
    pub fn follow_log(&mut self) -> io::Result<()> {
        let mut counts = self.files.log.lock().counts;
        let added = twins::new_frames(self.files.dir(), &mut counts)?;
        let log = &mut *self.files.log.lock();
        log.frames.extend(added);
        let base_bytes = size_of_val(&self.files.base_sums[..]);
        log.memory
            .resize(base_bytes + log.frames.capacity() * size_of::<Frame>());
        (log.counts, self.frames) = (counts, counts[0]);
        Ok(())
    }

    /// On disk, with the twin.
    pub fn bytes(&self) -> u64 {
        2 * (u64::from(self.files.base_pages) * PAGE_BYTES as u64
            + u64::from(self.frames) * FRAME_BYTES as u64)
    }

    /// The pages of the database after so many frames. `None` unless a state up to this one ends there.
    pub fn size_after(&self, frames: u32) -> Option<u32> {
        match frames.checked_sub(1) {
            None => Some(self.files.base_pages),
            Some(last) => (frames <= self.frames)
                .then(|| self.files.log.lock().frames[last as usize].commit)
                .filter(|pages| *pages > 0),
        }
    }

    /// The base as one transaction.
    pub fn base(&self) -> impl Iterator<Item = Page> {
        let last = self.files.base_pages;
        (1..=last).map(move |number| Page {
            number,
            frame: 0,
            commit: if number == last { last } else { 0 },
        })
    }

    /// Returns the pages of a new client's file, and notes that the frames so far are older than that client.
    pub fn export(&self) -> Vec<Page> {
        let pages = self.newest(None);
        let mut log = self.files.log.lock();
        log.exported = log.exported.max(self.frames);
        pages
    }

    /// The frames behind `after`.
    ///
    /// A new client asks for all of them. Those that are older than its file form one transaction, and have the pages of
    /// that file, so that none shows a row that was gone. The others must never change, because a client that was killed
    /// before it noted their number compares them with those that it has stored.
    pub fn log(&self, after: u32) -> Vec<Page> {
        let exported = self.files.log.lock().exported.min(self.frames);
        let older = if after == 0 { exported } else { after };
        let mut pages = self.between(after, older);
        let newest = newest_of(&pages);
        for page in &mut pages {
            let commit = if page.frame == older { page.commit } else { 0 };
            *page = Page {
                commit,
                ..newest[&page.number]
            };
        }
        pages.extend(self.between(older, self.frames));
        pages
    }

    /// Returns whether [`Self::log`] can have given these pages, with their numbers, for the frames behind `after`.
    pub fn has_given<'p>(&self, after: u32, pages: impl Iterator<Item = (u32, &'p [u8])>) -> bool {
        let log = self.files.log.lock();
        let rest = log
            .frames
            .get(after as usize..self.frames as usize)
            .unwrap_or_default();
        let versions = BTreeSet::from_iter(rest.iter().map(|it| (it.number, it.sum)));
        pages.enumerate().all(|(at, (number, bytes))| {
            rest.get(at).is_some_and(|it| it.number == number)
                && versions.contains(&(number, xxh3_64(bytes)))
        })
    }

    /// Returns whether these are the pages of the base behind the first `after`.
    pub fn has_in_base<'p>(
        &self,
        after: u32,
        pages: impl Iterator<Item = (u32, &'p [u8])>,
    ) -> bool {
        pages.zip(after..).all(|((number, bytes), before)| {
            number == before + 1
                && self.files.base_sums.get(before as usize) == Some(&xxh3_64(bytes))
        })
    }

    /// The frames behind `after`, up to `last`, as they were written.
    fn between(&self, after: u32, last: u32) -> Vec<Page> {
        let log = self.files.log.lock();
        let frames = log.frames.get(after as usize..last as usize);
        let page = |(it, before): (&Frame, u32)| Page {
            number: it.number,
            frame: before + 1,
            commit: it.commit,
        };
        Vec::from_iter(frames.into_iter().flatten().zip(after..last).map(page))
    }

    /// The newest version of each page that was written behind this frame, or of all pages.
    pub fn newest(&self, after: Option<u32>) -> Vec<Page> {
        let written = newest_of(&self.between(after.unwrap_or(0), self.frames));
        let page = |number| {
            written.get(&number).copied().unwrap_or(Page {
                number,
                frame: 0,
                commit: 0,
            })
        };
        match after {
            Some(_) => written.into_values().collect(),
            None => (1..=self.size_after(self.frames).unwrap_or(0))
                .map(page)
                .collect(),
        }
    }
}
