//! How fast the members' disks and links are, and the deadlines that follow (ADR 381).
//!
//! A **step** is the time in which a member is asked, stores a file and answers. Each wait of an election lasts its
//! usual time or a number of steps, whichever is longer. No lease, and no hold of a voter, depends on a step.

use std::cmp::Reverse;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::quorum::{MemberId, Quorum};
use super::wire::{Pace, store_time};
use super::{Control, Members};

/// A member measures its disk this often, because it may store nothing between two elections.
const REHEARSAL_PERIOD: Duration = Duration::from_secs(5);

impl Control {
    /// Like `members`, but `agreed` may be out of date. It still waits for a disk that hangs or is full.
    pub(super) async fn lease_members(&self) -> Result<Arc<Members>, String> {
        let mut fresh = std::pin::pin!(self.known_list.refresh(self.members()));
        loop {
            if let Ok(members) = tokio::time::timeout(self.terms.renewal() / 10, &mut fresh).await {
                return members;
            }
            let is_storing = self
                .files
                .failing_for()
                .is_some_and(|time| time < self.terms.lease);
            if let Some(members) = self.known_list.get().filter(|_| is_storing) {
                return Ok(members);
            }
        }
    }

    /// Measures the disk until this node stops.
    pub(super) async fn keep_rehearsing(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let rehearsing = async {
            loop {
                tokio::time::sleep(REHEARSAL_PERIOD).await;
                let files = self.files.clone();
                tokio::task::spawn_blocking(move || files.rehearse())
                    .await
                    .ok();
            }
        };
        stop.run_until_cancelled(rehearsing).await;
        Ok(())
    }

    pub(super) fn pace(&self) -> Pace {
        let others = self.records().into_iter().filter(|(id, _)| *id != self.id);
        let round_trips = others
            .filter_map(|(id, it)| Some((id, self.parts.links.round_trip(&self.url(&it.member))?)));
        Pace {
            store: self
                .files
                .store_time()
                .filter(|_| !tidegate_engine::watchdog::hangs()),
            round_trips: round_trips.collect(),
        }
    }

    /// The step of a member that is worth waiting for. One that needs a lease to store a file is not.
    pub(super) fn step_of(&self, member: MemberId) -> Option<Duration> {
        let lease = self.terms.lease;
        if member == self.id {
            return Some(self.files.store_time()?.min(lease));
        }
        let store = store_time(&self.probes.borrow(), member).filter(|it| *it < lease)?;
        let list = self.raft.metrics().borrow().membership_config.clone();
        let url = self.url(&list.membership().get_node(&member)?.member);
        Some((store + self.parts.links.round_trip(&url)?).min(lease))
    }

    /// The time of so many steps of an election that this member would hold.
    pub(super) fn steps(&self, count: u32) -> Duration {
        let primary = self.state.borrow().primary;
        let needed = step_of_quorum(&self.quorum(), primary, |id| self.step_of(id));
        needed.max(self.step_of(self.id)).unwrap_or_default() * count
    }

    /// A primary that was not heard for so long may be dead. A new one must first store its grant.
    pub(super) fn suspicion(&self, new_primary: Option<MemberId>) -> Duration {
        let storing = new_primary
            .and_then(|id| self.step_of(id))
            .unwrap_or_default();
        self.terms.suspicion().max(self.steps(3)).max(storing * 4)
    }
}

/// The step of the quickest majority without the primary, so that neither a failing primary nor a slow minority delays
/// a failover. Where there is no such majority, every voter that answers is needed.
fn step_of_quorum(
    quorum: &Quorum,
    primary: Option<MemberId>,
    step_of: impl Fn(MemberId) -> Option<Duration>,
) -> Option<Duration> {
    match quorum.reached(|id| step_of(id).filter(|_| Some(id) != primary).map(Reverse)) {
        Some(Reverse(step)) => Some(step),
        None => quorum
            .sets()
            .iter()
            .flatten()
            .filter_map(|id| step_of(*id))
            .max(),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn only_the_members_that_an_election_needs_set_its_pace() {
        // The first member is the primary, and zero stands for silence.
        for (steps, expected) in [
            (vec![900, 2, 3], 3),
            (vec![1, 2, 600], 600),
            (vec![1, 2, 3, 4, 600], 4),
            (vec![600, 2, 0], 600),
        ] {
            let steps: BTreeMap<MemberId, u64> = (1..).zip(steps).collect();
            let quorum = Quorum::new(vec![steps.keys().copied().collect()]);
            let step_of =
                |id: MemberId| (steps[&id] > 0).then(|| Duration::from_millis(steps[&id]));
            let step = step_of_quorum(&quorum, Some(1), step_of);
            assert_eq!(step, Some(Duration::from_millis(expected)), "{steps:?}");
        }
    }
}
