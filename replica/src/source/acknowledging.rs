//! Tells the engine what the attached replicas hold, so that commits can wait for it.
//!
//! A replica counts while its stream is open and it is not known to differ; what it holds is
//! what it has acknowledged, and it acknowledges a batch after the COMMIT that applied it, which
//! is as durable as its own `synchronous` makes it. At the handshake it is the position of its
//! database: an acknowledgement that was lost with the stream before is not lost.
//!
//! In a managed cluster only members in the in-sync set count: from them the next primary is
//! chosen, so a write that another node holds is not held for anybody.
//!
//! One task for all streams, woken by the register of followers: what comes at once is told at
//! once, and no stream waits for those who wait for it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::MutexGuard;
use tidegate_engine::{Engine, Seq};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::ids::NodeId;
use crate::proof::{PassReport, Verdict};
use crate::source::followers::{FollowerStatus, Followers};

/// Tells until `stop`, whichever database is open.
pub async fn run(
    mut engine: watch::Receiver<Option<Arc<Engine>>>,
    followers: Arc<Followers>,
    stop: CancellationToken,
) {
    let mut register = followers.status();
    loop {
        register.mark_unchanged();
        if let Some(engine) = &*engine.borrow_and_update() {
            note(engine, &followers);
        }
        tokio::select! {
            changed = register.changed() => if changed.is_err() { return },
            changed = engine.changed() => if changed.is_err() { return },
            () = stop.cancelled() => return,
        }
    }
}

impl Followers {
    /// From now on only these members count, or everybody. When this returns nothing is told to
    /// the engine any more for the sake of one that does not.
    pub fn count_only(&self, members: Option<BTreeSet<u64>>) {
        let before = std::mem::replace(&mut *self.lock_counted(), members.clone());
        if before != members {
            self.status.send_modify(|_| {});
        }
    }

    pub(super) fn counts(&self, node: &NodeId) -> bool {
        let counted = self.lock_counted();
        let all = self.status.borrow();
        all.get(node).is_some_and(|it| counts(it, counted.as_ref()))
    }

    fn lock_counted(&self) -> MutexGuard<'_, Option<BTreeSet<u64>>> {
        self.counted.lock()
    }
}

fn note(engine: &Engine, followers: &Followers) {
    // Held until the engine has heard it: see `count_only`.
    let counted = followers.lock_counted();
    let held = held(&followers.status.borrow(), counted.as_ref());
    engine.note_replicas(held);
}

/// The position of each replica that counts.
fn held(all: &BTreeMap<NodeId, FollowerStatus>, counted: Option<&BTreeSet<u64>>) -> Vec<Seq> {
    let attached = all.values().filter(|status| counts(status, counted));
    attached.map(|status| status.applied).collect()
}

fn counts(status: &FollowerStatus, counted: Option<&BTreeSet<u64>>) -> bool {
    status.is_attached() && counted.is_none_or(|members| members.contains(&status.member))
}

impl FollowerStatus {
    /// It is fed and not known to differ: a write may wait for it.
    pub fn is_attached(&self) -> bool {
        self.connected && !self.differs
    }

    /// A pass ended. One in doubt does not lift a difference that was found before.
    pub fn note_report(&mut self, report: PassReport) {
        self.passes.note(&report);
        // In one step: a caller that sees it running waits for one more.
        self.pass = None;
        if self.differs && report.verdict == Verdict::Inconclusive {
            return;
        }
        self.differs = report.verdict == Verdict::Diverged;
        self.report = Some(report);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    fn follower(applied: u64, connected: bool, verdict: Option<Verdict>) -> FollowerStatus {
        let mut status = FollowerStatus::new(Seq::new(applied));
        status.connected = connected;
        if let Some(verdict) = verdict {
            status.note_report(PassReport::of(verdict, Instant::now()));
        }
        status
    }

    #[test]
    fn who_is_away_or_has_diverged_holds_nothing_for_anybody() {
        let all = [
            ("away", follower(7, false, Some(Verdict::Equal))),
            ("diverged", follower(8, true, Some(Verdict::Diverged))),
            ("fresh", follower(3, true, None)),
            ("equal", follower(9, true, Some(Verdict::Equal))),
            ("doubtful", follower(5, true, Some(Verdict::Inconclusive))),
        ];
        let all = all.map(|(name, status)| (NodeId::new(name).unwrap(), status));
        let all = BTreeMap::from(all);
        let mut held = held(&all, None);
        held.sort_unstable();
        assert_eq!(held, [3, 5, 9].map(Seq::new));
    }

    #[test]
    fn a_pass_in_doubt_does_not_let_one_that_differs_count_again() {
        let mut status = follower(8, true, Some(Verdict::Diverged));
        let mut end = |verdict| {
            let report = follower(0, true, Some(verdict)).report;
            status.note_report(report.expect("it has one"));
            status.is_attached()
        };
        assert!(!end(Verdict::Inconclusive));
        assert!(end(Verdict::Equal) && end(Verdict::Inconclusive));
        assert_eq!(status.passes.ended(), 4);
    }

    #[test]
    fn of_a_managed_cluster_only_members_in_sync_count() {
        let member = |name: &str, member, applied| {
            let mut status = follower(applied, true, None);
            status.member = member;
            (NodeId::new(name).unwrap(), status)
        };
        // A wiped node has its old name and a new number.
        let all = BTreeMap::from([member("n2", 22, 7), member("n3", 34, 9)]);
        let in_sync = BTreeSet::from([22, 33]);
        assert_eq!(held(&all, Some(&in_sync)), [Seq::new(7)]);
        assert_eq!(held(&all, None).len(), 2);
    }
}
