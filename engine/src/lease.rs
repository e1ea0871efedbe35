//! Until when this node may answer as the primary.
//!
//! Where a quorum decides who leads, a primary leads for a short time only and must have that
//! time renewed. One that was frozen, or cut off, cannot know that another has taken its place;
//! it can know that its time is over. So the lease is looked at last, after the COMMIT and after
//! the wait for replicas: what is answered was current at a moment between question and answer,
//! however late the answer leaves.
//!
//! The engine only looks. The task that keeps touch with the quorum holds a clone and extends it. Where
//! nobody does (static roles) the lease is unlimited.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::{Notify, watch};

/// See the module's head. Clones are the same lease.
#[derive(Debug, Clone)]
pub struct Lease {
    began: Instant,
    /// Microseconds after `began`.
    until_us: Arc<AtomicU64>,
    excludes_default: Arc<AtomicBool>,
    rounds: Arc<Rounds>,
}

/// Rounds of questions to the voters, for reads that trust no clock.
#[derive(Debug, Default)]
struct Rounds {
    wanted: Notify,
    /// When the latest one began that a quorum has answered.
    confirmed: watch::Sender<Option<Instant>>,
}

// Each change of it is a single store.
impl std::panic::RefUnwindSafe for Rounds {}

const UNLIMITED: u64 = u64::MAX;

impl Lease {
    /// It never ends.
    pub fn unlimited() -> Self {
        Self::of(UNLIMITED)
    }

    /// Over, until it is extended.
    pub fn over() -> Self {
        Self::of(0)
    }

    /// It lasts until this moment, whatever it was before.
    pub fn set(&self, until: Instant) {
        let us = until.saturating_duration_since(self.began).as_micros();
        // The moment of its making counts as past.
        let us = u64::try_from(us).unwrap_or(UNLIMITED - 1);
        self.until_us.store(us, Ordering::SeqCst);
    }

    /// It is over.
    pub fn end(&self) {
        self.until_us.store(0, Ordering::SeqCst);
    }

    /// Makes it last for ever, until it is set or ended.
    pub fn lift(&self) {
        self.until_us.store(UNLIMITED, Ordering::SeqCst);
    }

    /// What is left of it at `now`; `None` when it never ends.
    pub fn left(&self, now: Instant) -> Option<Duration> {
        let until = self.until_us.load(Ordering::SeqCst);
        let until = (until != UNLIMITED).then(|| self.began + Duration::from_micros(until))?;
        Some(until.saturating_duration_since(now))
    }

    /// While this is set, only named databases commit changes: `default` is another shard's. It outlasts a change of role.
    pub fn exclude_default(&self, excludes: bool) {
        self.excludes_default.store(excludes, Ordering::SeqCst);
    }

    pub(crate) fn excludes_default(&self) -> bool {
        self.excludes_default.load(Ordering::SeqCst)
    }

    pub(crate) fn ask_for_round(&self) {
        self.rounds.wanted.notify_one();
    }

    /// Ends when a read waits for a new round.
    pub async fn round_wanted(&self) {
        self.rounds.wanted.notified().await;
    }

    /// A quorum has answered questions that were sent at this moment or later.
    pub fn note_confirmed(&self, asked: Instant) {
        self.rounds
            .confirmed
            .send_modify(|latest| *latest = (*latest).max(Some(asked)));
    }

    /// Ends when a quorum has answered a round that began after this moment.
    pub async fn confirmed_since(&self, since: Instant) {
        let mut confirmed = self.rounds.confirmed.subscribe();
        confirmed.wait_for(|asked| *asked > Some(since)).await.ok();
    }

    /// True while it lasts.
    pub fn is_valid(&self) -> bool {
        self.left(Instant::now())
            .is_none_or(|left| left > Duration::ZERO)
    }

    fn of(until_us: u64) -> Self {
        Self {
            began: Instant::now(),
            excludes_default: Arc::default(),
            rounds: Arc::default(),
            until_us: Arc::new(AtomicU64::new(until_us)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_lasts_until_the_moment_that_was_set_last() {
        let now = Instant::now();
        let lease = Lease::over();
        assert!(!lease.is_valid());
        let seen_by_the_engine = lease.clone();
        lease.set(now + Duration::from_secs(60));
        assert!(seen_by_the_engine.is_valid());
        let left = seen_by_the_engine.left(now + Duration::from_secs(59));
        assert!(left.is_some_and(|left| left <= Duration::from_secs(1) && !left.is_zero()));
        let late = now + Duration::from_secs(61);
        assert_eq!(seen_by_the_engine.left(late), Some(Duration::ZERO));
        lease.end();
        assert!(!seen_by_the_engine.is_valid());
        assert!(Lease::unlimited().left(late).is_none() && Lease::unlimited().is_valid());
    }
}
