//! Keeps the pages of earlier commits readable, without holding up checkpoints.
//!
//! A **moment** is a watermark in the write-ahead log. Before a checkpoint overwrites pages that were changed behind it,
//! their old contents are copied into memory. A moment that needs more memory than there is, is **lost**.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use rustc_hash::FxHashMap;

use crate::adapter::copy::length_in;
use crate::adapter::{Connection, Watermark};
use crate::budget::{Account, MOMENTS};
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::memory;

/// The old pages of all moments share this part of the memory limit.
const MEMORY_DIVISOR: usize = 32;
/// They may take so many bytes where no limit is set.
const BYTES_MAX_DEFAULT: usize = 64 << 20;
/// The watermarks of so many commits are remembered.
const COMMITS_MAX: usize = 4_096;
/// A checkpoint reads at most so many frames to find the changed pages. Older moments are lost.
const FRAMES_MAX: u64 = 32_768;

/// The moments of one database.
pub(crate) struct Moments {
    state: Mutex<State>,
    bytes: Arc<Account>,
}

#[derive(Default)]
struct State {
    /// Each commit since the last checkpoint has left the position and the watermark that it found.
    commits: VecDeque<(Seq, Watermark)>,
    /// The oldest stands first.
    open: Vec<Weak<Moment>>,
}

/// The database as it was at one position.
pub(crate) struct Moment {
    pub(crate) position: Seq,
    past: Mutex<Past>,
    bytes: Arc<Account>,
}

enum Past {
    /// Nothing has been committed since, and the next commit will tell the watermark.
    Newest,
    /// A page is in `kept`, or else as it was at the watermark.
    At {
        watermark: Watermark,
        kept: FxHashMap<u32, Box<[u8]>>,
    },
    Lost,
}

impl Past {
    fn at(watermark: Watermark) -> Self {
        let kept = FxHashMap::default();
        Self::At { watermark, kept }
    }
}

impl Moments {
    pub(crate) fn new(is_named: bool) -> Self {
        Self {
            state: Mutex::default(),
            bytes: Arc::new(MOMENTS.account(is_named)),
        }
    }

    /// Returns the moment of a position, unless a checkpoint has passed it. `head` reads the newest position.
    pub(crate) fn of(&self, position: Seq, head: impl FnOnce() -> Seq) -> Option<Arc<Moment>> {
        let mut state = self.state.lock();
        let found = state.commits.binary_search_by_key(&position, |it| it.0);
        let past = match found {
            Ok(at) => Past::at(state.commits[at].1),
            Err(_) if position == head() => Past::Newest,
            Err(_) => {
                let mut open = state.open.iter().rev().filter_map(Weak::upgrade);
                return open.find(|it| it.position == position && !it.is_lost());
            }
        };
        Some(self.add(&mut state, position, past))
    }

    /// Returns the moment of a watermark that no checkpoint has passed.
    pub(super) fn at(&self, position: Seq, watermark: Watermark) -> Arc<Moment> {
        self.add(&mut self.state.lock(), position, Past::at(watermark))
    }

    /// A transaction that began at this position and watermark is about to commit.
    pub(crate) fn note_commit(&self, before: Seq, watermark: Watermark) {
        let mut state = self.state.lock();
        if state.commits.back().is_none_or(|last| last.0 < before) {
            if state.commits.len() == COMMITS_MAX {
                state.commits.pop_front();
            }
            state.commits.push_back((before, watermark));
        }
        // Only the latest ones can still wait for their watermark.
        let latest = state.open.iter().rev().filter_map(Weak::upgrade);
        for moment in latest.take(COMMITS_MAX) {
            let mut past = moment.past.lock();
            if matches!(*past, Past::Newest) {
                *past = match moment.position == before {
                    true => Past::at(watermark),
                    false => Past::Lost,
                };
            }
        }
    }

    /// Runs a checkpoint on this connection, and keeps the pages that it takes from the open moments.
    pub(crate) fn around_checkpoint<T>(
        &self,
        connection: &mut Connection,
        checkpoint: impl FnOnce(&mut Connection) -> T,
    ) -> T {
        let open = {
            let mut state = self.state.lock();
            state.commits.clear();
            state.open.retain(|it| it.strong_count() > 0);
            Vec::from_iter(state.open.iter().filter_map(Weak::upgrade))
        };
        if open.is_empty() {
            return checkpoint(connection);
        }
        if keep_pages(&open, connection).is_err() {
            open.iter().for_each(|it| it.lose(&mut it.past.lock()));
        }
        let done = checkpoint(connection);
        // Without a commit in between, the start of a new log has the same pages as the end of the old one.
        if !connection.is_broken()
            && let Ok(newest) = connection.newest_watermark()
            && newest.is_at_start()
        {
            for moment in &open {
                if let Past::At { watermark, .. } = &mut *moment.past.lock() {
                    *watermark = newest;
                }
            }
        }
        done
    }

    /// Loses all moments, because the file is being replaced.
    pub(crate) fn lose_all(&self) {
        let State { open, .. } = std::mem::take(&mut *self.state.lock());
        for moment in open.iter().filter_map(Weak::upgrade) {
            moment.lose(&mut moment.past.lock());
        }
    }

    fn add(&self, state: &mut State, position: Seq, past: Past) -> Arc<Moment> {
        let moment = Arc::new(Moment {
            position,
            past: Mutex::new(past),
            bytes: self.bytes.clone(),
        });
        // The list is cleared of ended moments before it would grow.
        if state.open.len() == state.open.capacity() {
            state.open.retain(|it| it.strong_count() > 0);
        }
        state.open.push(Arc::downgrade(&moment));
        moment
    }
}

/// Moves the watermark of each moment to the end of the log.
fn keep_pages(open: &[Arc<Moment>], connection: &mut Connection) -> Result<()> {
    let newest = connection.newest_watermark()?;
    let behind = |past: &Past| match past {
        Past::At { watermark, .. } => {
            (newest.frames_since(*watermark)).filter(|frames| *frames <= FRAMES_MAX)
        }
        Past::Newest | Past::Lost => None,
    };
    let frames = open.iter().filter_map(|it| behind(&it.past.lock())).max();
    let written = connection.last_written_pages(frames.unwrap_or(0))?;
    for moment in open {
        let past = &mut *moment.past.lock();
        let changed = behind(past).and_then(|frames| written.get(..frames as usize));
        let is_kept = match changed {
            Some(changed) => moment.keep(past, changed, newest, connection)?,
            None => matches!(past, Past::Newest),
        };
        if !is_kept {
            moment.lose(past);
        }
    }
    Ok(())
}

impl Moment {
    /// Reads a page through a connection to the real database. Returns false if it did not exist.
    pub(super) fn read(&self, number: u32, page: &mut [u8], real: &mut Connection) -> Result<bool> {
        read(&self.past.lock(), number, page, real)
    }

    pub(crate) fn is_lost(&self) -> bool {
        matches!(*self.past.lock(), Past::Lost)
    }

    /// Returns false if there is no memory for the changed pages.
    fn keep(
        &self,
        past: &mut Past,
        changed: &[u32],
        newest: Watermark,
        real: &mut Connection,
    ) -> Result<bool> {
        let budget = memory::limit().map_or(BYTES_MAX_DEFAULT, |it| it / MEMORY_DIVISOR);
        let mut page = vec![0; real.page_bytes() as usize];
        read(past, 1, &mut page, real)?;
        let length = length_in(&page);
        let Past::At { watermark, kept } = past else {
            return Ok(false);
        };
        for number in changed.iter().filter(|it| **it <= length) {
            if !kept.contains_key(number) && real.read_past_page(*number, *watermark, &mut page)? {
                if !self.bytes.try_add(page.len(), budget) {
                    return Ok(false);
                }
                kept.insert(*number, page.as_slice().into());
            }
        }
        *watermark = newest;
        Ok(true)
    }

    fn lose(&self, past: &mut Past) {
        if let Past::At { kept, .. } = std::mem::replace(past, Past::Lost) {
            self.bytes.subtract(kept.values().map(|it| it.len()).sum());
        }
    }
}

impl Drop for Moment {
    fn drop(&mut self) {
        self.lose(&mut self.past.lock());
    }
}

fn read(past: &Past, number: u32, page: &mut [u8], real: &mut Connection) -> Result<bool> {
    let Past::At { watermark, kept } = past else {
        return Err(Error::Io("the pages of a moment were not kept".into()));
    };
    let Some(kept) = kept.get(&number) else {
        return real.read_past_page(number, *watermark, page);
    };
    page.copy_from_slice(kept);
    Ok(true)
}
