//! Whether a copy holds what a fingerprint says, read by several threads while the copy goes on.
//!
//! Each thread has a view of its own, and all of them are open before the caller may write again. One thread stands for the
//! caller's processor: it begins when it waits for the result. No checkpoint succeeds until the last row is read.

use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};

use parking_lot::{Mutex, MutexGuard};

use super::Fingerprint;
use crate::STACK_BYTES;
use crate::batch::deferred::Deferred;
use crate::checks::catalogue;
use crate::checks::digest::{KeyRange, RangeDigest, cut, digest_range, last_rowid};
use crate::checks::file_check::threads;
use crate::error::{Error, Result};
use crate::log::view::ReadView;
use crate::store::Store;

/// Ranges of a table that the threads take one after the other.
const PARTS: u64 = 64;
/// A table whose ranges would be narrower is one.
const PART_ROWS_MIN: u64 = 2_500;

/// One under way. Dropping it gives it up.
#[must_use = "nothing is proven before `finish`"]
pub struct Proof {
    expected: Fingerprint,
    /// Without its rows so far.
    found: Fingerprint,
    parts: Arc<Parts>,
    threads: Vec<JoinHandle<Result<Digests>>>,
    /// Lets the thread begin that stands for the caller.
    go: mpsc::Sender<()>,
}

/// What nobody has taken yet: a table's index and name, and a range of it.
struct Parts(Mutex<Vec<(usize, String, KeyRange)>>);

/// Of parts, each with the index of its table.
type Digests = Vec<(usize, RangeDigest)>;

impl Proof {
    /// Of the state that is committed now. Nobody may commit until this returns.
    pub fn begin(store: &Store, expected: &Fingerprint) -> Result<Self> {
        let mut reader = store.reader()?;
        let mut view = ReadView::begin_long(&mut reader, store.gate())?;
        let found = Fingerprint::read_with(&mut view, |_, _| Ok(RangeDigest::default()))?;
        let mut parts = Vec::new();
        for (index, (name, _)) in found.tables.iter().enumerate() {
            let ranges = parts_of(&mut view, name)?.into_iter();
            parts.extend(ranges.map(|range| (index, name.clone(), range)));
        }
        let (go, held) = mpsc::channel();
        let mut proof = Self {
            expected: expected.clone(),
            found,
            parts: Arc::new(Parts(Mutex::new(parts))),
            threads: Vec::new(),
            go,
        };
        proof.add_thread(store, Some(held))?;
        for _ in 1..threads().max(2) {
            proof.add_thread(store, None)?;
        }
        Ok(proof)
    }

    /// Counts these indexes as a part of the copy's schema. Nobody may have committed since the beginning.
    pub fn count_in(&mut self, store: &Store, indexes: &Deferred) -> Result<()> {
        let mut reader = store.reader()?;
        let mut view = ReadView::begin(&mut reader, store.gate())?;
        self.found.schema = catalogue::with_indexes(&mut view, &indexes.0)?.schema_hash;
        Ok(())
    }

    /// Waits for its end. An error unless the copy held what was expected.
    pub fn finish(mut self) -> Result<()> {
        self.go.send(()).ok();
        while let Some(thread) = self.threads.pop() {
            let panicked = |_| Error::Io("reading the rows of a copy".to_owned());
            for (index, digest) in thread.join().map_err(panicked)?? {
                let sum = &mut self.found.tables[index].1;
                *sum = sum.plus(digest);
            }
        }
        match self.expected.difference(&self.found) {
            None => Ok(()),
            Some(difference) => Err(Error::Corrupt(format!(
                "the backup does not match the live database at position {}: {difference}",
                self.expected.position
            ))),
        }
    }

    /// Returns when its view is open, or has failed to.
    fn add_thread(&mut self, store: &Store, held: Option<mpsc::Receiver<()>>) -> Result<()> {
        let (mut reader, gate) = (store.reader()?, store.gate().clone());
        let (parts, go) = (self.parts.clone(), self.go.clone());
        let (opening, opened) = mpsc::channel::<()>();
        let read = move || {
            let mut view = ReadView::begin_long(&mut reader, &gate)?;
            drop(opening);
            if let Some(held) = held {
                held.recv().ok();
            }
            let digests = std::iter::from_fn(|| parts.lock().pop())
                .map(|(index, name, range)| Ok((index, digest_range(&mut view, &name, range)?)))
                .collect();
            // Nothing is left for the one that is held, and its view is in the way of checkpoints.
            go.send(()).ok();
            digests
        };
        let thread = thread::Builder::new().name("proof".into());
        self.threads
            .push(thread.stack_size(STACK_BYTES).spawn(read)?);
        opened.recv().ok();
        Ok(())
    }
}

impl Drop for Proof {
    fn drop(&mut self) {
        self.parts.lock().clear();
        self.go.send(()).ok();
        for thread in self.threads.drain(..) {
            thread.join().ok();
        }
    }
}

impl Parts {
    fn lock(&self) -> MutexGuard<'_, Vec<(usize, String, KeyRange)>> {
        self.0.lock()
    }
}

/// Every rowid that there can be, in ranges that are as wide as each other.
fn parts_of(view: &mut ReadView<'_>, table: &str) -> Result<Vec<KeyRange>> {
    let first = cut(view, table, None, 1)?.up_to.unwrap_or(0);
    let last = last_rowid(view, table)?.unwrap_or(0);
    let width = last.abs_diff(first) / PARTS;
    if width < PART_ROWS_MIN {
        return Ok(vec![KeyRange::ALL]);
    }
    let end = |part: u64| {
        let is_inner = (1..PARTS).contains(&part);
        is_inner.then(|| first.saturating_add_unsigned(part * width))
    };
    let range = |part| KeyRange {
        after: end(part),
        up_to: end(part + 1),
    };
    Ok((0..PARTS).map(range).collect())
}
