//! A replica's work on databases that nobody is writing: copying those that differ, then verifying, the oldest first.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_engine::damage;
use tidegate_node::status::replication_status::LagBounds;
use tidegate_replica::follower::FollowerHandle;
use tidegate_replica::follower::state::{FollowerState, Phase};
use tidegate_replica::proof::repair::KEPT_DIR;

use super::Replication;
use super::bulk::BATCH_MAX;
use crate::local::database::Database;
use crate::model::ledger::{Equal, Fault, Ledger};
use crate::model::name::Id;
use crate::peers::messages::{Print, Question};
use crate::peers::retry::WAIT_MAX;

/// Databases that are worked on at once.
const WORKERS: usize = 3;
/// A batch is gathered from so many of the databases that are behind, because the ledger is locked meanwhile.
const SEARCHED_MAX: usize = 512;
/// One that could not be finished waits so long.
const RETRY: Duration = Duration::from_secs(3);
/// Checks grow old without an event.
const LOOK_EVERY: Duration = Duration::from_secs(2);
/// A follower that has failed so often makes way for the next.
const FAILURES_MAX: u64 = 3;
/// A stalled follower gets so long to learn what is wrong with its source.
const STUCK_MAX: Duration = Duration::from_secs(1);
/// Each replacement of a stalled copy keeps the former files. A stall that recurs must not fill the disk with them.
const KEPT_MAX: usize = 3;
const ASK_EVERY: Duration = Duration::from_millis(200);
const FINGERPRINT_MAX: Duration = Duration::from_secs(3600);

/// The databases that are taken, and those that wait until a time.
type Taken = Mutex<HashMap<Id, Option<Instant>>>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Chore {
    Copy,
    Verify,
    Renew,
}

impl Chore {
    /// A primary's damaged copy still feeds the intact ones, but can neither replace nor verify any.
    fn is_possible(self, ledger: &Ledger, id: Id) -> bool {
        ledger.upstream.offers(id)
            || self == Self::Copy
                && ledger.upstream.feeds(id)
                && ledger.faults.get(&id).is_none_or(Fault::is_stall)
    }
}

/// Returns whether a copy differs and needs no further check, so that only a repair is left to do.
fn is_found_diverged(ledger: &Ledger, id: Id) -> bool {
    matches!(ledger.faults.get(&id), Some(Fault::Diverged(_))) && !ledger.checks.is_unfinished(id)
}

impl Replication {
    pub(crate) fn start_chores(self: &Arc<Self>) {
        let taken = Arc::new(Taken::default());
        for worker in 0..WORKERS {
            self.host.spawn_until_stop(
                "database checks",
                self.clone().work(taken.clone(), worker == 0),
            );
        }
    }

    async fn work(self: Arc<Self>, taken: Arc<Taken>, renews: bool) {
        let mut rested = Instant::now();
        loop {
            let (news, began) = (self.host.chores().notified(), Instant::now());
            let Some((id, chore)) = self.take(&taken, renews && began >= rested) else {
                let pause = rested
                    .checked_duration_since(began)
                    .map_or(LOOK_EVERY, |left| left.min(LOOK_EVERY));
                tokio::time::timeout(pause, news).await.ok();
                continue;
            };
            if let Some(batch) = self.take_batch(&taken, id) {
                self.fetch_all(batch.clone()).await;
                taken.lock().retain(|id, _| !batch.contains(id));
                continue;
            }
            self.unfetched.lock().remove(&id);
            let is_done = tokio::select! {
                done = self.attend(id, chore) => done.is_some(),
                () = self.host.until(|ledger| (!chore.is_possible(ledger, id)).then_some(())) => true,
            };
            if is_done {
                taken.lock().remove(&id)
            } else {
                taken.lock().insert(id, Some(Instant::now() + RETRY))
            };
            if chore == Chore::Renew {
                rested = began
                    + began.elapsed() * 100
                        / self.host.parts().settings.background_duty_percent.max(1);
            }
        }
    }

    fn take(&self, taken: &Taken, renews: bool) -> Option<(Id, Chore)> {
        let (mut taken, ledger, now) = (taken.lock(), self.host.ledger(), Instant::now());
        taken.retain(|_, until| until.is_none_or(|until| now < until));
        let (upstream, checks) = (&ledger.upstream, &ledger.checks);
        upstream
            .url
            .as_ref()
            .filter(|_| upstream.mirror.is_complete)?;
        let behind = upstream.behind.iter(now).map(|(id, _)| (id, Chore::Copy));
        let behind = behind.filter(|(id, _)| !upstream.mirror.get(*id).is_active);
        let due =
            checks.iter().map_while(
                |(at, id)| match at.filter(|_| at >= checks.required_after) {
                    None => Some((id, Chore::Verify)),
                    // At the pace of renewals it might expire.
                    Some(at) if now - at > LagBounds::default().proof_age_max / 2 => {
                        Some((id, Chore::Verify))
                    }
                    Some(at) => (renews
                        && now - at > self.host.parts().settings.proof_renewed_after)
                        .then_some((id, Chore::Renew)),
                },
            );
        let faulty = ledger
            .faults
            .keys()
            .filter(|id| !ledger.own.get(**id).is_dropped);
        let due = faulty.map(|id| (*id, Chore::Copy)).chain(due);
        let due = due.filter(|(id, _)| !is_found_diverged(&ledger, *id));
        let next = behind
            .chain(due)
            .find(|(id, chore)| !taken.contains_key(id) && chore.is_possible(&ledger, *id))?;
        taken.insert(next.0, None);
        Some(next)
    }

    /// If a database that was just taken can be fetched as a file, takes more of that kind and returns them all.
    fn take_batch(&self, taken: &Taken, first: Id) -> Option<Vec<Id>> {
        let (mut taken, ledger) = (taken.lock(), self.host.ledger());
        if !self.is_fetchable(&ledger, first) {
            return None;
        }
        let behind = ledger.upstream.behind.iter(Instant::now());
        let others = behind
            .take(SEARCHED_MAX)
            .map(|(id, _)| id)
            .filter(|id| !taken.contains_key(id) && self.is_fetchable(&ledger, *id));
        let batch: Vec<Id> = std::iter::once(first)
            .chain(others)
            .take(BATCH_MAX)
            .collect();
        taken.extend(batch.iter().map(|id| (*id, None)));
        Some(batch)
    }

    /// Compares one database now, outside the queue.
    pub(super) async fn verify(&self, id: Id) {
        tokio::select! {
            _ = self.attend(id, Chore::Verify) => {}
            () = self.host.until(|ledger| (!ledger.upstream.offers(id)).then_some(())) => {}
        }
    }

    /// `None` if it could not be finished.
    async fn attend(&self, id: Id, chore: Chore) -> Option<()> {
        let (database, began) = (self.local.get(id), Instant::now());
        if chore != Chore::Copy && self.compare_closed(&database).await.is_some() {
            return Some(());
        }
        let _stream = database.stream().await.ok()?;
        let follower = database.follower.borrow().clone()?;
        let is_done = |ledger: &Ledger| {
            let is_level = ledger
                .upstream
                .behind
                .since(id)
                .is_none_or(|since| since > began);
            let is_verified = ledger
                .checks
                .verified(id)
                .is_some_and(|at| chore == Chore::Copy || at >= began);
            let is_judged = match ledger.faults.get(&id) {
                Some(_) => is_found_diverged(ledger, id),
                None => is_verified || !ledger.upstream.offers(id),
            };
            (is_level && is_judged).then_some(())
        };
        // A stream may ask for a check by itself, and one that is running may have begun too early.
        let ask = async {
            loop {
                tokio::time::sleep(ASK_EVERY).await;
                let now = follower.state.borrow();
                let is_due =
                    chore != Chore::Copy || self.host.ledger().checks.verified(id).is_none();
                if is_due && now.phase == Phase::Following && now.proof.running.is_none() {
                    follower.request_pass("verification");
                }
            }
        };
        tokio::select! {
            () = self.host.until(is_done) => Some(()),
            () = self.await_failure(id, &follower) => None,
            never = ask => never,
        }
    }

    /// Returns when a follower has failed too often, or stays stuck. It replaces a damaged copy unasked, and is asked
    /// here to replace a stalled one.
    async fn await_failure(&self, id: Id, follower: &FollowerHandle) {
        let mut state = follower.state.clone();
        let setbacks = |it: &FollowerState| it.failures + it.proof.passes.inconclusive;
        let setbacks_max = setbacks(&state.borrow()) + FAILURES_MAX;
        let has_failed = |it: &FollowerState| {
            setbacks(it) >= setbacks_max || matches!(it.phase, Phase::Forked | Phase::Stopped)
        };
        let is_stuck = |it: &FollowerState| {
            matches!(it.phase, Phase::Stalled | Phase::IoError) || it.is_misled()
        };
        let mut has_asked = false;
        while (state.wait_for(|it| has_failed(it) || is_stuck(it)).await)
            .is_ok_and(|it| !has_failed(&it))
        {
            has_asked = has_asked || self.begin_replacing(id, follower);
            // A damaged follower waits while the primary opens the database.
            let is_damaged = state.borrow().phase == Phase::IoError;
            let patience = if is_damaged { WAIT_MAX } else { STUCK_MAX };
            let freed = tokio::time::timeout(patience, state.wait_for(|it| !is_stuck(it)));
            if !matches!(freed.await, Ok(Ok(_))) {
                return;
            }
        }
    }

    /// Has a stalled copy replaced, if the primary permits that. Rows that are known to differ, or were edited, wait for
    /// an operator.
    fn begin_replacing(&self, id: Id, follower: &FollowerHandle) -> bool {
        let is_permitted = self.replaceable.lock().contains(&id);
        let dir = self.host.files().dir(id);
        is_permitted
            && follower.state.borrow().proof.diverged.is_none()
            && damage::edited(&dir).is_none()
            && std::fs::read_dir(dir.join(KEPT_DIR)).map_or(0, Iterator::count) < KEPT_MAX
            && follower.request_repair("its stream has stalled")
    }

    /// `Some` if the database is closed on both nodes, and has the same rows at the same mark.
    async fn compare_closed(&self, database: &Arc<Database>) -> Option<()> {
        let (id, began) = (database.id, Instant::now());
        // Only a follower's check releases the damaged files that a snapshot has replaced.
        if !damage::kept(&self.host.files().dir(id)).is_empty() {
            return None;
        }
        let url = self.host.ledger().upstream.url.clone()?;
        let theirs = self.host.peers().ask::<Option<Print>>(
            &url,
            Question::Fingerprint(id),
            FINGERPRINT_MAX,
        );
        let (own, theirs) = tokio::join!(database.fingerprint(), theirs);
        let (own, theirs) = (own?, theirs.ok()??);
        // A follower that has begun meanwhile keeps its own book.
        let _closed = database.file_lock().try_lock().ok()?;
        let mut ledger = self.host.ledger();
        if own.mark != theirs.mark || own.mark != ledger.own.get(id).sound_mark() {
            return None;
        }
        let equal = Equal {
            began,
            rows: own.rows,
            basis: own.mark.map_or(0, |it| it.nonce),
        };
        ledger.checks.note(id, (own == theirs).then_some(equal));
        (own == theirs).then_some(())
    }

    /// On a replica: has every database verified again.
    pub(super) fn verify_all(&self) {
        self.host.ledger().checks.required_after = Some(Instant::now());
        self.host.chores().notify_waiters();
    }
}
