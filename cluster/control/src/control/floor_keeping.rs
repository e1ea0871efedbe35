//! The primary raises the voters' floor, and each member stores it in the background (ADR 440).

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use tidegate_engine::clock;
use tokio_util::sync::CancellationToken;

use super::Control;
use super::files::FLOOR;
use super::floor::{Floor, Raising};

/// The pause between two stores is so many times the length of the first, within these bounds. So the stores take
/// little of a slow disk from commits.
const PAUSE_FACTOR: u32 = 20;
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// A replica enters the positions of named databases a moment after it has confirmed them.
const ENTERING_MAX: Duration = Duration::from_millis(250);

impl Control {
    /// Returns the floor that this member knows.
    pub(super) fn floor(&self) -> Floor {
        lock(&self.floor).clone()
    }

    /// A floor that shows a loss is kept until a record states that loss.
    pub(super) fn note_floor(&self, floor: &Floor) {
        if self.unrecorded().is_none() {
            lock(&self.floor).merge(floor);
        }
    }

    /// Enters what was acknowledged, and returns the floor to send. Without a lease, or with an in-sync member that
    /// is not known to sync its commits, there is none.
    pub(super) fn raise_floor(&self, raising: &mut Raising) -> Option<Floor> {
        let probes = self.probes.borrow();
        raising.syncs.retain(|id, _| probes.contains_key(id));
        for (id, looked) in probes
            .iter()
            .filter_map(|(id, it)| Some((*id, it.as_ref()?)))
        {
            let syncs = looked.candidacy.syncs_commits;
            raising.syncs.insert(id, syncs == Some(true));
        }
        drop(probes);
        let (epoch, engine) = (self.local_voter.holds()?, self.parts.engine.get()?);
        if self.cluster.ack == Some(0) || !self.leads_in(epoch) || engine.epoch() != epoch {
            return None;
        }
        let head = engine.head().borrow().seq.get();
        if raising.opened.0 != epoch {
            raising.opened = (epoch, head);
        }
        let held = Some(engine.held().get().min(head)).filter(|it| *it >= raising.opened.1);
        let mut earlier = self.floor();
        if earlier.epoch < self.agreed().reach.0 {
            // A primary in between may have given those writes up.
            earlier.named.clear();
        }
        let named = self
            .named()
            .map(|it| it.last_written(epoch, &earlier.named));
        // The set is read last, so that it has every member that has confirmed any of this.
        let state = self.agreed();
        let all_sync = state
            .in_sync
            .iter()
            .all(|id| raising.syncs.get(id) == Some(&true));
        if state.epoch != epoch || !all_sync || !self.parts.lease.is_valid() {
            return None;
        }
        let mut floor = lock(&self.floor);
        floor.raise(
            &state,
            held,
            named.unwrap_or_default(),
            clock::unsigned(clock::now_ms()),
        );
        Some(floor.clone())
    }

    /// Takes an election's floor, and returns whether a named database of this member is below it.
    pub(super) async fn compare_with(&self, floor: &Floor) -> bool {
        self.note_floor(floor);
        let deadline = Instant::now() + ENTERING_MAX;
        while self.named.get().is_some_and(|it| it.lacks(&floor.named)) {
            if Instant::now() >= deadline {
                return true;
            }
            tokio::time::sleep(ENTERING_MAX / 25).await;
        }
        false
    }

    /// Stores the floor while it changes, and once more when this node stops. Nothing waits for that.
    pub(super) async fn keep_storing_floor(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let (mut stored, mut pause, mut has_failed) = (self.floor(), PAUSE_MIN, false);
        while !stop.is_cancelled() {
            stop.run_until_cancelled(tokio::time::sleep(pause)).await;
            let (floor, files, begun) = (self.floor(), self.files.clone(), Instant::now());
            if floor == stored {
                continue;
            }
            let store = move || files.replace_aside(FLOOR, &floor).map(|()| floor);
            let given_up = async {
                stop.cancelled().await;
                tokio::time::sleep(PAUSE_MIN).await;
            };
            let written = tokio::select! {
                written = tokio::task::spawn_blocking(store) => written,
                () = given_up => break,
            };
            match written.map_err(std::io::Error::other).flatten() {
                Ok(floor) => (stored, has_failed) = (floor, false),
                Err(_) if has_failed => {}
                Err(error) => {
                    tracing::warn!(%error, "this member cannot store how far writes were acknowledged");
                    has_failed = true;
                }
            }
            pause = (begun.elapsed() * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX);
        }
        Ok(())
    }
}

fn lock(floor: &Mutex<Floor>) -> MutexGuard<'_, Floor> {
    floor.lock()
}
