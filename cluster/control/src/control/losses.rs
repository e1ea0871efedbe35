//! A member gives up acknowledged writes only after an epoch record has stated their loss (ADR 445).
//!
//! It has such writes if its history has given way to another, or if its floor is above what a later primary began
//! with. It then follows nobody and keeps that floor. Its answers to probes describe the loss, and the coordinator
//! begins an epoch whose record has that description.

use std::sync::Arc;

use tidegate_replica::ids::Epoch;

use super::Control;
use super::rivalry::YIELDED;
use super::store::{self, Agreed};
use super::trail::Trail;

impl Control {
    /// Leaves this member's history for that of `winner`. No member of either has seen a later epoch than `highest`.
    pub(super) async fn yield_to(
        self: &Arc<Self>,
        winner: Agreed,
        highest: u64,
    ) -> Result<(), String> {
        let (own, mut yielded) = (
            self.trail(),
            self.yielded.lock().clone().unwrap_or_default(),
        );
        // Without an epoch of its own, its data and its floor fit the other history as those of any member that lags.
        if let Some((first, last)) = own.fork(&winner.trail).and_then(|it| it.0.epochs()) {
            let held = self.parts.engine.get().map_or(0, |it| it.epoch());
            let known = [held, self.latest().epoch, self.floor().epoch];
            yielded.rejoins_in = known.into_iter().fold(highest, u64::max) + 1;
            let loss = format!(
                "{} has left another history, whose writes up to epoch {last} are lost; it began with epoch {first}",
                self.name
            );
            yielded.loss = Some((loss, winner.state.epoch));
            if !self.is_witness() {
                // A copy can rejoin only in an epoch above its own, and this promise causes one.
                self.seal(yielded.rejoins_in, false).await?;
            }
        }
        let stored = store::replace(&self.files, YIELDED, yielded.clone()).await;
        stored.map_err(|error| error.to_string())?;
        *self.yielded.lock() = Some(yielded);
        self.adopt(winner).await
    }

    /// Returns whether this member's history has given way, and it has not rejoined yet.
    pub(super) fn has_yielded(&self) -> bool {
        self.yielded.lock().is_some()
    }

    /// Returns whether this member's data, which is of this epoch, belongs to a history that has given way.
    pub(super) fn is_foreign(&self, epoch: u64) -> bool {
        let yielded = self.yielded.lock();
        yielded.as_ref().is_some_and(|it| epoch < it.rejoins_in)
    }

    /// Removes the file once nothing of the former history is left.
    pub(super) async fn note_rejoining(&self) {
        let epoch = self.parts.engine.get().map_or(0, |it| it.epoch());
        let is_listed = self.applied.borrow().members().any(|(id, _)| id == self.id);
        let has_rejoined = self.is_witness() || !self.is_foreign(epoch);
        if self.has_yielded() && is_listed && has_rejoined && self.withheld().is_none() {
            let files = self.files.clone();
            let removed = tokio::task::spawn_blocking(move || files.remove(YIELDED)).await;
            if matches!(removed, Ok(Ok(()))) {
                *self.yielded.lock() = None;
            }
        }
    }

    /// Describes the acknowledged writes that this member knows to be lost, while no record states that.
    pub(super) fn unrecorded(&self) -> Option<String> {
        let (trail, reach) = (self.trail(), self.floor.lock().reach);
        let left = self.yielded.lock().as_ref().and_then(|it| it.loss.clone());
        match left.filter(|(_, epoch)| !trail.states_loss_after(*epoch)) {
            Some((loss, _)) => Some(loss),
            None => trail.drops(reach).then(|| {
                format!(
                    "acknowledged writes up to position {} of epoch {}, which {} remembers, are lost",
                    reach.1, reach.0, self.name
                )
            }),
        }
    }

    /// Says why this member neither leads nor follows.
    pub(super) fn withheld(&self) -> Option<String> {
        self.stand_off().or_else(|| {
            let loss = self.unrecorded()?;
            Some(format!(
                "this node keeps its rows until a new epoch records that {loss}"
            ))
        })
    }

    /// Returns whether this member may follow the primary that has this trail.
    pub(super) fn may_follow(&self, theirs: &Trail) -> bool {
        let reach = self.floor.lock().reach;
        !theirs.drops(reach) && self.withheld().is_none()
    }

    /// Lets the followers quarantine for the primary of this epoch, whose own word [`Self::may_follow`] has passed.
    pub(super) fn trust_primary(&self, epoch: u64) {
        self.parts.promise.note_compared(Epoch::new(epoch));
        self.trusted.send_if_modified(|latest| {
            let is_later = *latest < epoch;
            *latest = epoch.max(*latest);
            is_later
        });
    }
}
