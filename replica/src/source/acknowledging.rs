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
use std::time::{Duration, Instant};

use tidegate_engine::{Engine, Role, Seq};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::ids::NodeId;
use crate::proof::{PassReport, Verdict};
use crate::source::awaited::{Awaited, Reader, Register};
use crate::source::followers::{FollowerStatus, Followers};

/// Tells until `stop`, whichever database is open.
pub async fn run(
    mut engine: watch::Receiver<Option<Arc<Engine>>>,
    followers: Arc<Followers>,
    stop: CancellationToken,
) {
    let mut register = followers.status();
    let mut review = std::pin::pin!(tokio::time::sleep(Duration::ZERO));
    loop {
        register.mark_unchanged();
        let due = (engine.borrow_and_update().as_ref()).and_then(|it| note(it, &followers));
        if let Some(due) = due {
            review.as_mut().reset(due.into());
        }
        tokio::select! {
            changed = register.changed() => if changed.is_err() { return },
            changed = engine.changed() => if changed.is_err() { return },
            () = followers.leases_changed.notified() => {}
            () = &mut review, if due.is_some() => {}
            () = stop.cancelled() => return,
        }
    }
}

impl Followers {
    /// From now on only these members count, or everybody. When this returns nothing is told to
    /// the engine any more for the sake of one that does not, and it gets no further read lease.
    pub fn count_only(&self, members: Option<BTreeSet<u64>>) {
        let before = std::mem::replace(&mut self.awaited.lock().counted, members.clone());
        if before != members {
            self.status.send_modify(|_| {});
        }
    }

    /// Grants a read lease to a member that counts. Returns the position that the member must have applied before it
    /// uses the lease, and the lease's length.
    ///
    /// The lease ends before the primary's own, after which another primary may acknowledge writes. The replica's lag
    /// shortens it, so that no commit waits for longer than one whole lease.
    pub fn grant_read_lease(
        &self,
        reader: Reader,
        engine: &Engine,
        longest: Duration,
    ) -> Option<(Seq, Duration)> {
        let head = engine.head().borrow().seq;
        let (mut awaited, now) = (self.awaited.lock(), Instant::now());
        let lag_ms = (self.status.borrow().values())
            .find(|it| it.member == reader.member && awaited.counts(it))?
            .lag_ms_at(head, now);
        let length = longest.checked_sub(Duration::from_millis(lag_ms))?;
        let length = length.min(engine.options().lease.left(now)?);
        if length.is_zero() {
            return None;
        }
        awaited.grant(reader, length, now);
        self.leases_changed.notify_one();
        // The engine hears of positions only under this lock, so it has acknowledged nothing later without the reader.
        Some((engine.held(), length))
    }

    /// Stops waiting for a reader that uses its lease no more.
    pub fn release_read_lease(&self, reader: Reader) {
        self.awaited.lock().release(reader);
        self.leases_changed.notify_one();
    }

    /// Returns for how long each member may still hold a read lease of this process.
    pub fn read_leases_left(&self) -> BTreeMap<u64, Duration> {
        self.awaited.lock().leases_left(Instant::now())
    }

    /// Returns whether the commits of a static primary with `ack = "auto"` wait for any replica.
    pub fn awaits_any(&self) -> bool {
        self.awaited.lock().has_attached()
    }

    pub(super) fn counts(&self, node: &NodeId) -> bool {
        let awaited = self.awaited.lock();
        let all = self.status.borrow();
        all.get(node).is_some_and(|it| awaited.counts(it))
    }
}

/// Returns when the engine must be told again, at the latest.
fn note(engine: &Engine, followers: &Followers) -> Option<Instant> {
    let head = engine.head().borrow().seq;
    // Held until the engine has heard it: see `count_only` and `grant_read_lease`.
    let (mut awaited, now) = (followers.awaited.lock(), Instant::now());
    let all = followers.status.borrow();
    let bound = match engine.options().awaits_attached && engine.role() == Role::Primary {
        true => awaited.bound_of_attached(&all, head, now),
        false => awaited.bound_of_readers(&all, now),
    };
    let held = held(&all, &awaited);
    drop(all);
    engine.note_replicas_within(held, bound);
    awaited.review_at(now)
}

/// The position of each replica that counts.
fn held(all: &Register, awaited: &Awaited) -> Vec<Seq> {
    let attached = all.values().filter(|status| awaited.counts(status));
    attached.map(|status| status.applied).collect()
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
        let mut held = held(&all, &Awaited::default());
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
        let mut awaited = Awaited::default();
        assert_eq!(held(&all, &awaited).len(), 2);
        awaited.counted = Some([22, 33].into());
        assert_eq!(held(&all, &awaited), [Seq::new(7)]);
    }
}
