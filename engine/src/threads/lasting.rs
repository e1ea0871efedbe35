//! The snapshots that checkpoints wait for: those of dumps and of streamed results.
//!
//! While one lasts, no checkpoint is tried, because each try would hold up the writer and all new reads in vain.

use std::collections::HashMap;
use std::path::Path;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};

use crate::error::Error;
use crate::{disk, memory, streaming};

/// The index of the write-ahead log is in memory, so the log may be only so many times the node's memory.
const WAL_PER_MEMORY: u64 = 16;

/// See the module's head.
pub(crate) struct Lasting {
    /// For each transaction, since when it lasts and for how long.
    terms: Mutex<HashMap<u64, (Instant, Duration)>>,
    max: usize,
}

/// A transaction's snapshot lasts until this is dropped, or its time is over.
pub(crate) struct Term<'a> {
    all: &'a Lasting,
    id: u64,
    /// That of a dump, during one of its streamed results.
    outer: Option<(Instant, Duration)>,
}

impl Lasting {
    /// A quarter of the transactions is left to others.
    pub(crate) fn new(transactions_max: usize) -> Self {
        Self {
            terms: Mutex::default(),
            max: (transactions_max - transactions_max.div_ceil(4)).max(1),
        }
    }

    /// `None` when too many snapshots last already.
    pub(crate) fn begin(&self, id: u64, time: Duration) -> Option<Term<'_>> {
        let mut terms = self.lock();
        (terms.len() < self.max || terms.contains_key(&id)).then(|| Term {
            all: self,
            id,
            outer: terms.insert(id, (Instant::now(), time)),
        })
    }

    /// True while a snapshot lasts.
    pub(crate) fn any(&self) -> bool {
        (self.lock().values()).any(|(since, time)| since.elapsed() < *time)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<u64, (Instant, Duration)>> {
        self.terms.lock()
    }
}

impl Term<'_> {
    /// Its whole length, unless it is over.
    pub(crate) fn time(&self) -> Option<Duration> {
        let (since, time) = *self.all.lock().get(&self.id)?;
        (since.elapsed() < time).then_some(time)
    }
}

impl Drop for Term<'_> {
    fn drop(&mut self) {
        match self.outer {
            Some(outer) => self.all.lock().insert(self.id, outer),
            None => self.all.lock().remove(&self.id),
        };
    }
}

/// True while a write-ahead log of this size may grow on. It leaves as much space free as it takes.
pub(crate) fn may_grow(dir: &Path, wal_bytes: u64, limits: &streaming::Limits) -> bool {
    let by_memory = memory::limit().map(|bytes| (bytes as u64).saturating_mul(WAL_PER_MEMORY));
    let max = limits.wal_bytes_max.or(by_memory);
    max.is_none_or(|max| wal_bytes < max)
        && !matches!(disk::require_space(dir, wal_bytes), Err(Error::NoSpace(_)))
}
