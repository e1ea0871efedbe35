//! Checkpoints: keeping the write-ahead log bounded.
//!
//! The engine's own are off (they run inside a commit), and passive ones never bound the log
//! while anybody reads: it grew 155 MB in four seconds. What works is to hold new readers at
//! the read gate, wait for those inside, and truncate, with the write lock held. The
//! thread that owns the write lock does it between two jobs: the writer on a primary, the
//! applying thread on a replica.
//!
//! As a rule, no reader waits for a sync. The gate closes once so that all snapshots are the newest, is open while the pages are copied
//! and synced, and closes again for the reset of the log, which then has nothing left to sync.
//! The engine resets the log only while nobody reads, so a slow read that begins during the sync prevents the reset. The next
//! checkpoint then keeps the gate closed throughout: otherwise it would have to wait for such reads, or stop them.
//!
//! From `wal_checkpoint_bytes` on it is tried and given up after a short wait, to be tried again a
//! little later. From `wal_bytes_max` on it is not given up so easily: client reads that stand in
//! the way are interrupted (to begin again behind the checkpoint, a few times) and open read
//! transactions are rolled back. Reads of our own (tail, digest) are short and are waited for first.
//! A snapshot or an integrity check reads the whole file; nobody waits or is interrupted while one
//! runs, and the log grows that long. It also grows for a `lasting` snapshot, within the limits of those.

use std::cell::Cell;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::threads::cancel::Reason;
use crate::threads::commit::Running;
use crate::threads::lasting;
use crate::threads::shared::Shared;

/// After a checkpoint that readers prevented, the next try waits this long.
const RETRY_AFTER: Duration = Duration::from_millis(250);
/// A checkpoint without need waits for readers only this long.
const IDLE_DRAIN_MAX: Duration = Duration::from_millis(20);

/// Does checkpoints for the thread that owns the write lock.
pub(crate) struct Checkpointer {
    connection: Option<Connection>,
    not_before: Option<Instant>,
}

impl Checkpointer {
    pub(crate) fn new() -> Self {
        Self {
            connection: None,
            not_before: None,
        }
    }

    /// Checkpoints if the log has grown enough.
    pub(crate) fn when_due(&mut self, shared: &Shared) {
        let bytes = shared.wal_bytes();
        let seen_max = &shared.counters.wal_bytes_seen_max;
        seen_max.fetch_max(bytes, Ordering::Relaxed);
        let options = &shared.options;
        if bytes < due_bytes(shared) {
            return;
        }
        let is_held = shared.lasting.any();
        let too_large = match is_held {
            true => !lasting::may_grow(shared.store.dir(), bytes, &shared.options.streaming),
            false => bytes >= options.wal_bytes_max,
        };
        if !too_large && (is_held || self.must_wait()) {
            return;
        }
        self.note(shared, |this| {
            this.run(shared, options.checkpoint_drain_max, too_large, None)
        });
    }

    /// Checkpoints whatever there is, unless a reader reads.
    pub(crate) fn when_idle(&mut self, shared: &Shared) {
        if shared.wal_bytes() > 0 && !self.must_wait() && !shared.lasting.any() {
            self.note(shared, |this| {
                let is_done = this.run(shared, IDLE_DRAIN_MAX, false, None)?;
                shared.store.database().void_log().map(|()| is_done)
            });
        }
    }

    /// Checkpoints the frames up to `until`, or all that are left. False when it could not.
    pub(crate) fn in_part(mut self, shared: &Shared, until: Option<u64>) -> bool {
        let (drain_max, mut is_done) = (shared.options.checkpoint_drain_max, false);
        self.note(shared, |this| {
            is_done = this.run(shared, drain_max, false, until)?;
            Ok(is_done)
        });
        if let Some(connection) = self.connection.take() {
            shared.retire(connection);
        }
        is_done
    }

    /// The last checkpoint, then the connection is closed.
    pub(crate) fn close(&mut self, shared: &Shared) {
        if shared.wal_bytes() > 0 {
            self.note(shared, |this| {
                this.run(shared, shared.options.checkpoint_drain_max, true, None)
            });
        }
        if let Some(connection) = self.connection.take() {
            shared.retire(connection);
        }
    }

    fn must_wait(&self) -> bool {
        self.not_before.is_some_and(|until| Instant::now() < until)
    }

    fn note(&mut self, shared: &Shared, run: impl FnOnce(&mut Self) -> Result<bool>) {
        if shared.fatal.borrow().is_some() {
            // What the log holds may be nowhere else: the next start reads it.
            return;
        }
        let counters = &shared.counters;
        match run(self) {
            Ok(true) => {
                counters
                    .checkpoints_complete
                    .fetch_add(1, Ordering::Relaxed);
                self.not_before = None;
            }
            // Without disk space for the file to grow the log is kept.
            Ok(false) | Err(Error::NoSpace(_)) => {
                counters
                    .checkpoints_incomplete
                    .fetch_add(1, Ordering::Relaxed);
                self.not_before = Some(Instant::now() + RETRY_AFTER);
            }
            Err(error) => {
                self.not_before = Some(Instant::now() + RETRY_AFTER);
                if matches!(error, Error::Io(_) | Error::Panicked(_)) {
                    shared.fail(format!("a checkpoint failed: {error}"));
                } else {
                    tracing::warn!(%error, "a checkpoint failed");
                }
            }
        }
    }

    /// True when the log is empty afterwards, or in the file up to the frame `until`.
    fn run(
        &mut self,
        shared: &Shared,
        drain_max: Duration,
        insist: bool,
        until: Option<u64>,
    ) -> Result<bool> {
        let gate = shared.store.gate();
        let started = Instant::now();
        let has_stopped_reads = Cell::new(false);
        let drain = || match insist {
            true => gate.drain_stopping_clients(drain_max, || {
                has_stopped_reads.set(true);
                interrupt_reads(shared);
            }),
            false => gate.drain(drain_max),
        };
        let Some(drained) = drain() else {
            return Ok(false);
        };
        let _stage = shared.stage.close();
        let kept = self.connection.take();
        let mut connection = match kept.map_or_else(|| shared.store.internal(), Ok) {
            Ok(connection) => connection,
            // Connecting only reads, so its failure leaves no write in doubt.
            Err(error) => {
                tracing::warn!(%error, "a checkpoint could not begin");
                return Ok(false);
            }
        };
        // A partial checkpoint resets nothing, so no read can overtake it.
        let was_overtaken = until.is_none() && shared.was_overtaken.swap(false, Ordering::Relaxed);
        // Reads that had to be stopped would begin again, and be stopped a second time.
        let closed = (was_overtaken || has_stopped_reads.get()).then_some(drained);
        let durable = shared.store.guard().header().durable;
        let outcome = (shared.moments).around_checkpoint(&mut connection, |connection| {
            let outcome = running(shared, || {
                connection.checkpoint_until(until.unwrap_or(u64::MAX))
            });
            match (outcome, until) {
                (Ok(_), None) => match closed.or_else(drain) {
                    Some(_drained) => running(shared, || shared.store.checkpoint(connection)),
                    None => {
                        shared.was_overtaken.store(true, Ordering::Relaxed);
                        // The log stays in use, and damage to it must still be told from a torn end.
                        shared
                            .store
                            .guard()
                            .update(|header| header.durable = durable);
                        Ok(false)
                    }
                },
                (outcome, _) => outcome,
            }
        });
        shared
            .counters
            .checkpoint_seconds
            .observe_time(started.elapsed());
        if connection.is_broken() {
            shared.retire(connection);
        } else {
            self.connection = Some(connection);
        }
        outcome
    }
}

fn running<T>(shared: &Shared, work: impl FnOnce() -> T) -> T {
    let _running = Running::begin(shared);
    work()
}

/// The size from which the log is checkpointed. On a disk that is nearly full, the next transaction needs its space.
pub(crate) fn due_bytes(shared: &Shared) -> u64 {
    let (usual, reserve) = (
        shared.options.wal_checkpoint_bytes,
        shared.store.database().reserve(),
    );
    match reserve.is_short() {
        true => usual.min(reserve.bytes() / 32),
        false => usual,
    }
}

/// Stops the clients' reads: those outside transactions are interrupted, transactions that
/// hold a snapshot without the write lock are rolled back.
fn interrupt_reads(shared: &Shared) {
    shared.stop_reads(Reason::Checkpoint);
    shared.transactions.evict_snapshots();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::Engine;
    use crate::options::Options;

    #[test]
    fn an_overtaken_checkpoint_is_remembered_until_any_checkpointer_resets_the_log() {
        let dir = tempfile::tempdir().unwrap();
        let engine = Engine::open_for(Options::new(dir.path()), None).unwrap();
        let shared = engine.shared();
        let mut connection = shared.store.internal().unwrap();
        connection.execute("CREATE TABLE t (v)", &[]).unwrap();
        shared.was_overtaken.store(true, Ordering::Relaxed);
        for until in [Some(1), None] {
            // A read of the node's own may be inside the gate.
            let is_done = Checkpointer::new().run(shared, Duration::from_secs(30), false, until);
            assert!(is_done.unwrap());
            assert_eq!(shared.wal_bytes() > 0, until.is_some());
            assert_eq!(
                shared.was_overtaken.load(Ordering::Relaxed),
                until.is_some()
            );
        }
    }
}
