//! The files of a mirror: a **base** that never changes, and a write-ahead log that only grows.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use tempfile::TempDir;
use tidegate_engine::memory::Reservation;
use tidegate_engine::mirror::Generations;

use crate::columns::Columns;
use crate::lock;

/// Both protocols fix it.
pub(crate) const PAGE_BYTES: usize = 4096;
pub(crate) const FRAME_HEADER_BYTES: usize = 24;
pub(crate) const FRAME_BYTES: usize = FRAME_HEADER_BYTES + PAGE_BYTES;
const LOG_HEADER_BYTES: u64 = 32;

pub(crate) const BASE_FILE: &str = "mirror.db";
const LOG_FILE: &str = "mirror.db-wal";

/// They are deleted with this.
pub(crate) struct Files {
    dir: TempDir,
    pub generations: Generations,
    pub columns: Columns,
    /// The mirror has an FTS5 table.
    pub has_searches: bool,
    pub base_pages: u32,
    log: Mutex<(Vec<Page>, Reservation)>,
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
        let pages = dir.path().join(BASE_FILE).metadata()?.len() / PAGE_BYTES as u64;
        let base_pages = pages.try_into().map_err(io::Error::other)?;
        Ok(Arc::new(Self {
            dir,
            generations,
            columns,
            has_searches,
            base_pages,
            log: Mutex::default(),
        }))
    }

    pub fn base_path(&self) -> PathBuf {
        self.dir.path().join(BASE_FILE)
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
        let base = File::open(self.base_path())?;
        let log = pages
            .iter()
            .any(|it| it.frame > 0)
            .then(|| self.open_log())
            .transpose()?;
        for &page in pages {
            head(page, out);
            let start = out.len();
            out.resize(start + PAGE_BYTES, 0);
            match &log {
                Some(log) if page.frame > 0 => log.read_exact_at(
                    &mut out[start..],
                    place_of(page.frame) + FRAME_HEADER_BYTES as u64,
                )?,
                _ if page.number <= self.base_pages => base.read_exact_at(
                    &mut out[start..],
                    u64::from(page.number - 1) * PAGE_BYTES as u64,
                )?,
                // SQLite never writes the page of its lock bytes.
                _ => {}
            }
        }
        Ok(())
    }

    fn open_log(&self) -> io::Result<File> {
        File::open(self.dir.path().join(LOG_FILE))
    }
}

impl State {
    /// Moves the newest state on to what has just been committed.
    pub fn follow_log(&mut self) -> io::Result<()> {
        let (file, mut added) = (self.files.open_log()?, Vec::new());
        let length = file.metadata()?.len();
        for frame in (self.frames + 1..).take_while(|frame| place_of(frame + 1) <= length) {
            let mut fields = [[0; 4]; 2];
            file.read_exact_at(fields.as_flattened_mut(), place_of(frame))?;
            let [number, commit] = fields.map(u32::from_be_bytes);
            added.push(Page {
                number,
                frame,
                commit,
            });
        }
        let frames = added.last().map_or(self.frames, |last| last.frame);
        if added.last().is_some_and(|last| last.commit == 0)
            || frames > 0 && length != place_of(frames + 1)
        {
            return Err(io::Error::other(
                "the mirror's write-ahead log does not end at a commit",
            ));
        }
        let (log, memory) = &mut *lock(&self.files.log);
        log.extend(added);
        memory.resize(log.capacity() * size_of::<Page>());
        self.frames = frames;
        Ok(())
    }

    /// On disk.
    pub fn bytes(&self) -> u64 {
        u64::from(self.files.base_pages) * PAGE_BYTES as u64
            + u64::from(self.frames) * FRAME_BYTES as u64
    }

    /// The pages of the database after so many frames. `None` unless a state up to this one ends there.
    pub fn size_after(&self, frames: u32) -> Option<u32> {
        match frames.checked_sub(1) {
            None => Some(self.files.base_pages),
            Some(last) => (frames <= self.frames)
                .then(|| lock(&self.files.log).0[last as usize].commit)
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

    /// The frames behind `after`, up to the first commit by which they are `enough`.
    pub fn log(&self, after: u32, enough: usize) -> Vec<Page> {
        let log = lock(&self.files.log);
        let rest = log
            .0
            .get(after as usize..self.frames as usize)
            .unwrap_or_default();
        let last = (enough..rest.len()).find(|at| rest[*at].commit > 0);
        rest[..last.map_or(rest.len(), |at| at + 1)].to_vec()
    }

    /// The newest version of each page that was written behind this frame, or of all pages.
    pub fn newest(&self, after: Option<u32>) -> Vec<Page> {
        let written: BTreeMap<_, _> = self
            .log(after.unwrap_or(0), usize::MAX)
            .into_iter()
            .map(|it| (it.number, it))
            .collect();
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

fn place_of(frame: u32) -> u64 {
    LOG_HEADER_BYTES + u64::from(frame - 1) * FRAME_BYTES as u64
}
