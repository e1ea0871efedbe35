//! Sums the counters of all named databases, so that they outlast the engines and streams that count them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_engine::locking::TransactionStats;
use tidegate_engine::snapshot::quarantine;
use tidegate_engine::stats::Histogram;
use tidegate_engine::{Engine, Stats};
use tidegate_node::status::{NodeStatus, Quarantine};
use tidegate_replica::follower::state::FollowerState;
use tidegate_replica::proof::counts::{Passes, Taken};
use tidegate_replica::source::followers::Followers;
use tokio::sync::watch;

use super::files::Files;
use crate::model::load::{Load, Meters};
use crate::model::name::Id;

/// The load of open databases is sampled this often, and when they close.
const SAMPLE_EVERY: Duration = Duration::from_secs(3);

/// See the module's head.
#[derive(Default)]
pub struct Tally(Mutex<Sources>);

#[derive(Default)]
struct Sources {
    engines: HashMap<Id, Weak<Engine>>,
    closed: Figures,
    meters: Meters,
    sampled: Option<Instant>,
    following: Vec<watch::Receiver<FollowerState>>,
    feeding: Vec<Arc<Followers>>,
    ended: Streams,
    /// Databases whose quarantine may have changed.
    suspects: BTreeSet<Id>,
    quarantines: BTreeMap<Id, Quarantine>,
    quarantined_dirs: usize,
}

/// What an engine has measured, or several.
#[derive(Clone, Default)]
pub struct Figures {
    /// Of statements and commits.
    pub stats: Stats,
    /// Of locks.
    pub locks: TransactionStats,
    /// Of compactions.
    pub pauses: Histogram,
}

#[derive(Clone, Default)]
struct Streams {
    connects: u64,
    failures: u64,
    snapshots: u64,
    rejoins: u64,
    taken: Taken,
    passes: Passes,
    sent: (u64, u64),
}

trait Sum {
    fn add(&mut self, other: &Self);
}

/// Adds the fields of one value to those of another.
macro_rules! add {
    ($to:expr, $from:expr; $($field:tt)+) => { $($to.$field.add(&$from.$field);)+ };
}

impl Sum for u64 {
    fn add(&mut self, other: &Self) {
        *self += other;
    }
}

impl Sum for Histogram {
    fn add(&mut self, other: &Self) {
        if self.counts.is_empty() {
            return self.clone_from(other);
        }
        self.sum += other.sum;
        for (count, more) in self.counts.iter_mut().zip(&other.counts) {
            *count += more;
        }
    }
}

impl<K: Ord + Copy, V: Sum + Default> Sum for BTreeMap<K, V> {
    fn add(&mut self, other: &Self) {
        for (key, value) in other {
            self.entry(*key).or_default().add(value);
        }
    }
}

impl Sum for Passes {
    fn add(&mut self, other: &Self) {
        add!(self, other; equal diverged inconclusive rows);
    }
}

impl Sum for Taken {
    fn add(&mut self, other: &Self) {
        add!(self, other; batches rows apply_seconds errors snapshot_bytes snapshot_seconds);
    }
}

impl Figures {
    /// Of one engine, now.
    pub fn of(engine: &Engine) -> Self {
        Self {
            stats: engine.stats(),
            locks: engine.transaction_stats(),
            pauses: engine.compaction_pauses(),
        }
    }

    fn add_counters(&mut self, other: &Self) {
        add!(self.stats, other.stats; group_commit_size ack_wait_seconds answered_alone commit_seconds
            write_permit_wait_seconds sql_seconds sql_requests admission_rejected statements_refused transactions_ended
            groups_rerun uncaptured_writes engine_panics short_reads checkpoints_complete checkpoints_incomplete
            checkpoint_seconds);
        add!(self.locks, other.locks; events pinned);
        self.pauses.add(&other.pauses);
    }
}

impl Streams {
    fn add_follower(&mut self, state: &FollowerState) {
        add!(self, state; connects failures snapshots rejoins taken);
        self.passes.add(&state.proof.passes);
    }

    fn add_source(&mut self, followers: &Followers) {
        for stream in followers.status().borrow().values() {
            self.sent.0 += stream.bytes_sent;
            self.sent.1 += stream.snapshot_bytes_sent;
            self.passes.add(&stream.passes);
        }
    }
}

impl Sources {
    fn sample_open(&mut self, now: Instant) {
        if self.sampled.is_some_and(|at| now - at < SAMPLE_EVERY) {
            return;
        }
        self.sampled = Some(now);
        for (id, engine) in &self.engines {
            if let Some(engine) = engine.upgrade() {
                sample(&mut self.meters, *id, &engine, true);
            }
        }
        self.meters.forget_idle(now);
    }
}

fn sample(meters: &mut Meters, id: Id, engine: &Engine, stays_open: bool) {
    if id != Id::CATALOG {
        let stats = engine.stats();
        meters.sample(
            id,
            [stats.sql_requests.values().sum(), stats.head.get()],
            stays_open,
            Instant::now(),
        );
    }
}

impl Tally {
    /// The recent load of one database, or of all, at the last sample.
    pub(crate) fn load(&self, only: Option<Id>) -> Load {
        let sources = self.lock();
        sources
            .sampled
            .map(|at| sources.meters.load(only, at))
            .unwrap_or_default()
    }

    /// Adds the counters of all engines, and the queues of the open ones.
    pub fn add_engines(&self, all: &mut Figures) {
        let sources = self.lock();
        all.add_counters(&sources.closed);
        for engine in sources.engines.values().filter_map(Weak::upgrade) {
            let one = Figures::of(&engine);
            all.add_counters(&one);
            add!(all.stats, one.stats; write_queue_depth read_queue_depth open_transactions ack_waiting);
            add!(all.locks, one.locks; suspended waiting locks);
        }
    }

    /// Adds the counters of all streams. Metrics tell only their sum over the replicas, so the first gets them.
    pub fn add_streams(&self, status: &mut NodeStatus) {
        status.quarantine.transactions += self.quarantine(None).transactions;
        let sources = self.lock();
        let mut all = sources.ended.clone();
        for state in &sources.following {
            all.add_follower(&state.borrow());
        }
        for followers in &sources.feeding {
            all.add_source(followers);
        }
        if let Some(link) = &mut status.link {
            add!(link, all; connects failures snapshots rejoins taken);
            status.passes.add(&all.passes);
        } else if let Some(first) = status.replicas.first_mut() {
            add!(first.sent, all.sent; 0 1);
            first.passes.add(&all.passes);
        }
    }

    /// Samples the load, lets go of the streams that have ended, and counts the quarantined files that need an operator.
    /// Blocks.
    pub(crate) fn sweep(&self, files: &Files, is_alarming: impl Fn(Id) -> bool) {
        let mut guard = self.lock();
        let sources = &mut *guard;
        sources.sample_open(Instant::now());
        for state in sources
            .following
            .extract_if(.., |it| it.has_changed().is_err())
        {
            sources.ended.add_follower(&state.borrow());
        }
        for followers in sources
            .feeding
            .extract_if(.., |it| Arc::strong_count(it) == 1)
        {
            sources.ended.add_source(&followers);
        }
        let mut suspects = std::mem::take(&mut sources.suspects);
        suspects.extend(sources.quarantines.keys());
        drop(guard);
        let count = |id| {
            let all = quarantine::list(&files.dir(id))
                .ok()
                .filter(|it| !it.is_empty())?;
            let transactions = all.iter().map(|it| it.counts.transactions).sum();
            Some((
                id,
                Quarantine {
                    files: all.len() as u64,
                    transactions,
                },
            ))
        };
        let found = suspects.into_iter().filter_map(count);
        let (alarming, others): (BTreeMap<_, _>, _) = found.partition(|(id, _)| is_alarming(*id));
        let dirs = files.quarantined();
        let sources = &mut *self.lock();
        (sources.quarantines, sources.quarantined_dirs) = (alarming, dirs);
        // The node may yet learn that a failover has lost commits.
        sources.suspects.extend(others.into_keys());
    }

    /// An engine was opened, or has stopped.
    pub(crate) fn note_engine(&self, id: Id, engine: &Arc<Engine>, is_open: bool) {
        let mut sources = self.lock();
        sample(&mut sources.meters, id, engine, is_open);
        if is_open {
            sources.engines.insert(id, Arc::downgrade(engine));
        } else if sources.engines.remove(&id).is_some() {
            sources.closed.add_counters(&Figures::of(engine));
            // Giving up changes closes the engine.
            sources.suspects.insert(id);
        }
    }

    /// A database was found at startup.
    pub(crate) fn note_found(&self, id: Id) {
        self.lock().suspects.insert(id);
    }

    pub(crate) fn note_follower(&self, state: watch::Receiver<FollowerState>) {
        self.lock().following.push(state);
    }

    /// A new register of streams, which is counted.
    pub(crate) fn followers(&self) -> Arc<Followers> {
        let followers = Arc::<Followers>::default();
        self.lock().feeding.push(followers.clone());
        followers
    }

    pub(crate) fn open(&self) -> usize {
        self.lock()
            .engines
            .keys()
            .filter(|id| **id != Id::CATALOG)
            .count()
    }

    pub(crate) fn quarantined(&self) -> usize {
        let sources = self.lock();
        sources.quarantines.len() + sources.quarantined_dirs
    }

    pub(crate) fn quarantine(&self, only: Option<Id>) -> Quarantine {
        let mut all = Quarantine::default();
        for (id, one) in &self.lock().quarantines {
            if only.is_none_or(|only| only == *id) {
                add!(all, one; files transactions);
            }
        }
        all
    }

    fn lock(&self) -> parking_lot::MutexGuard<'_, Sources> {
        self.0.lock()
    }
}
