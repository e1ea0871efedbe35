//! The newest batches of a node, read once for all its followers.
//!
//! Every source that opens a view first extends the ring to that view's head. So a follower that had to read a batch for
//! itself arrives where the ring ends, and shares the next one. A ring belongs to one open engine, whose head never falls.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Instant;

use parking_lot::Mutex;
use tidegate_engine::{Batch, BatchLimits, Engine, FinalsKnown, ReadView, Seq, clock};

/// More do not fit into a follower's window.
const BATCHES_MAX: usize = 4;
/// The other sources wait while a batch is read, so it must be small: in positions of the log, and in bytes.
const POSITIONS_MAX: u64 = 4096;
const BYTES_MAX: usize = 1 << 20;

/// Batches that follow each other.
#[derive(Default)]
pub(super) struct Ring {
    links: VecDeque<Link>,
    /// Where the next batch starts, and when a view last had that head.
    end: Option<(Seq, Instant)>,
    /// The final values that the batches have carried.
    known: FinalsKnown,
}

struct Link {
    dated: Arc<Dated>,
    /// The final values that a follower must have before it.
    needs: FinalsKnown,
}

/// A batch, and when its end was committed.
pub(super) struct Dated {
    pub batch: Batch,
    pub committed_ms: u64,
}

impl Dated {
    pub fn new(batch: Batch, limits: &BatchLimits) -> Arc<Self> {
        let committed_ms = clock::unsigned(limits.committed_ms);
        Arc::new(Self {
            batch,
            committed_ms,
        })
    }
}

/// The ring that is in use, if one is.
#[derive(Default)]
pub(super) struct Current {
    engine: Weak<Engine>,
    ring: Weak<Mutex<Ring>>,
}

impl Current {
    /// The ring of this engine's sources.
    pub fn of(&mut self, engine: &Arc<Engine>) -> Arc<Mutex<Ring>> {
        let engine = Arc::downgrade(engine);
        let ring = self.ring.upgrade().filter(|_| self.engine.ptr_eq(&engine));
        let ring = ring.unwrap_or_default();
        (self.engine, self.ring) = (engine, Arc::downgrade(&ring));
        ring
    }
}

impl Ring {
    /// Where it ends, and since when.
    pub fn end(&self) -> Option<(Seq, Instant)> {
        self.end
    }

    /// The batches from a follower's position to the end. Empty if that takes more than `room`, or others than these.
    pub fn lend(&self, from: Seq, known: &mut FinalsKnown, room: usize) -> Vec<Arc<Dated>> {
        let fits = |link: &Link| link.dated.batch.from == from && known.includes(&link.needs);
        let first = self.links.iter().position(fits);
        let Some(first) = first.filter(|first| self.links.len() - first <= room) else {
            return Vec::new();
        };
        known.clone_from(&self.known);
        self.links
            .range(first..)
            .map(|it| it.dated.clone())
            .collect()
    }

    /// Makes it end at the head of a view. After an error it begins anew there: each source then meets the error itself.
    pub fn extend(&mut self, view: &mut ReadView<'_>, dir: &Path, limits: &BatchLimits) {
        let from = self.end.replace((view.head(), Instant::now()));
        let from = from.filter(|(from, _)| view.head().get().abs_diff(from.get()) <= POSITIONS_MAX);
        let limits = BatchLimits {
            bytes_max: limits.bytes_max.min(BYTES_MAX as u64),
            ..*limits
        };
        let needs = self.known.clone();
        match from.map(|(from, _)| view.read_batch(from, &mut self.known, dir, &limits)) {
            Some(Ok(None)) => {}
            Some(Ok(Some(batch))) => {
                if self.links.len() == BATCHES_MAX {
                    self.links.pop_front();
                }
                let dated = Dated::new(batch, &limits);
                self.links.push_back(Link { dated, needs });
            }
            Some(Err(_)) | None => {
                self.links.clear();
                self.known = FinalsKnown::default();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tidegate_engine::testing::{Pair, differences};

    use super::*;

    fn commit(pair: &mut Pair, ring: &mut Ring, sql: &str) -> Seq {
        pair.run(sql).unwrap();
        let store = &pair.primary.store;
        let mut reader = store.reader().unwrap();
        let mut view = ReadView::begin(&mut reader, store.gate()).unwrap();
        ring.extend(&mut view, store.dir(), &BatchLimits::default());
        view.head()
    }

    #[test]
    fn batches_are_lent_to_who_has_their_position_their_final_values_and_room() {
        let dir = tempfile::tempdir().unwrap();
        let (mut pair, mut ring) = (Pair::new(dir.path()).unwrap(), Ring::default());
        let start = commit(
            &mut pair,
            &mut ring,
            "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, a)",
        );
        pair.ship().unwrap();
        let middle = commit(&mut pair, &mut ring, "INSERT INTO t VALUES (9, 1)");
        let end = commit(&mut pair, &mut ring, "DELETE FROM t WHERE a");
        let mut known = FinalsKnown::default();
        for (from, room) in [(start, 1), (start.next(), 4), (middle, 4), (end, 4)] {
            assert!(ring.lend(from, &mut known, room).is_empty(), "{from}");
        }
        let lent = ring.lend(start, &mut known, 2);
        let spools = Vec::from_iter(lent.iter().map(|it| &it.batch.spool));
        assert_eq!(pair.replica.applier.apply_run(&spools).unwrap().len(), 2);
        assert!(
            differences(&pair.primary.store, &pair.replica.store)
                .unwrap()
                .is_empty()
        );

        let large = commit(
            &mut pair,
            &mut ring,
            "INSERT INTO t(a) VALUES (zeroblob(2000000))",
        );
        commit(&mut pair, &mut ring, "UPDATE t SET a = 1");
        assert!(ring.lend(end, &mut known, 4).is_empty());
        assert_eq!(ring.lend(large, &mut known, 4).len(), 1);
    }
}
