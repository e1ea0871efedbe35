//! Totals for each shape of statement.
//!
//! Each thread caches the entries that it has used, by the hash of the text and by that of the shape. A text that was
//! seen before is only hashed, one with other values is also scanned once, and only a new shape takes the table's lock.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::shape::{self, Dialect, IsName, Words};
use super::{Client, Protocol, State, name_of};
use crate::log::meta::ClusterId;
use crate::tenant::Tenant;

/// Shapes that are kept, about 3 kB each. At this number the tenth with the least total time is dropped.
pub const SHAPES_MAX: usize = 1_000;
/// Entries of each of a thread's two caches.
const CACHED: usize = 256;
/// Each doubling of the time has 2^this buckets, so a percentile is at most an eighth too high.
const BUCKET_BITS: u32 = 3;
/// Up to 2^32 µs, which is over an hour.
const BUCKETS: usize = 30 << BUCKET_BITS;

static TABLE: LazyLock<Mutex<Table>> = LazyLock::new(|| Mutex::new(Table::new()));

thread_local! {
    static CACHE: RefCell<Cache> = RefCell::new(Cache::new());
}

/// How statements reached this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// From a client, over Hrana.
    Hrana,
    /// From a client, over MySQL's protocol.
    Mysql,
    /// From a replica, which counts them too.
    Forwarded,
}

/// Statements of one shape are counted together if they share this.
#[derive(Clone)]
pub(super) struct Group {
    source: Source,
    database: Option<Arc<Tenant>>,
}

/// The statistics at one moment.
#[derive(Debug, Clone, PartialEq)]
pub struct Snapshot {
    /// Time since the first statement, or the last reset.
    pub age: Duration,
    /// Shapes that were dropped to make space.
    pub evicted: u64,
    /// In no order.
    pub shapes: Vec<Totals>,
}

/// The totals of one shape.
#[derive(Debug, Clone, PartialEq)]
pub struct Totals {
    /// A hash of database, source and shape.
    pub id: u64,
    /// How its statements arrived.
    pub source: Source,
    /// See [`Listed::database`](super::Listed::database).
    pub database: Option<String>,
    /// Their text without values.
    pub shape: String,
    /// Statements, failed ones included.
    pub calls: u64,
    /// Failed ones.
    pub errors: u64,
    /// Rows returned or changed.
    pub rows: u64,
    /// Rows and index entries that this node has visited for them.
    pub rows_scanned: u64,
    /// Time of all, waits included.
    pub total: Duration,
    /// 99 in 100 took no longer.
    pub p99: Duration,
    /// Of the longest.
    pub max: Duration,
}

/// The shape of a statement that has begun.
pub(super) enum Shape {
    Known(Arc<Entry>),
    /// Which of its two forms is kept depends on how the statement ends.
    New {
        group: Group,
        if_valid: String,
        otherwise: String,
    },
}

/// The counters of one shape.
pub(super) struct Entry {
    id: u64,
    group: Group,
    shape: Box<str>,
    /// It has left the table, and caches must let go of it.
    is_dropped: AtomicBool,
    errors: AtomicU64,
    rows: AtomicU64,
    rows_scanned: AtomicU64,
    total_ns: AtomicU64,
    max_ns: AtomicU64,
    buckets: [AtomicU64; BUCKETS],
}

struct Table {
    entries: HashMap<u64, Arc<Entry>>,
    evicted: u64,
    since: Instant,
}

struct Cache {
    by_text: Vec<Option<(u64, Arc<Entry>)>>,
    by_shape: Vec<Option<(u64, Arc<Entry>)>>,
    scratch: String,
}

/// The statistics as they are now.
pub fn snapshot() -> Snapshot {
    snapshot_where(|_| true)
}

/// Those of one database. `age` and `evicted` are the node's.
pub fn snapshot_in(database: Option<ClusterId>) -> Snapshot {
    snapshot_where(|group| group.database_id() == database)
}

fn snapshot_where(is_wanted: impl Fn(&Group) -> bool) -> Snapshot {
    let table = TABLE.lock();
    let entries: Vec<Arc<Entry>> = table.entries.values().cloned().collect();
    let (age, evicted) = (table.since.elapsed(), table.evicted);
    drop(table);
    let totals = entries
        .iter()
        .filter(|entry| is_wanted(&entry.group))
        .map(|entry| entry.totals());
    Snapshot {
        age,
        evicted,
        shapes: totals.filter(|totals| totals.calls > 0).collect(),
    }
}

/// Forgets all shapes.
pub fn reset() {
    let before = std::mem::replace(&mut *TABLE.lock(), Table::new());
    for entry in before.entries.values() {
        entry.is_dropped.store(true, Ordering::Relaxed);
    }
}

/// Forgets the shapes of a named database.
pub fn reset_in(database: ClusterId) {
    let mut table = TABLE.lock();
    for (_, entry) in table
        .entries
        .extract_if(|_, entry| entry.group.database_id() == Some(database))
    {
        entry.is_dropped.store(true, Ordering::Relaxed);
    }
}

impl Source {
    /// Its name in listings.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Hrana => "hrana",
            Self::Mysql => "mysql",
            Self::Forwarded => "forwarded",
        }
    }

    pub(super) fn of(client: &Client) -> Self {
        match client.protocol {
            _ if client.origin.is_some() => Self::Forwarded,
            Protocol::Mysql => Self::Mysql,
            Protocol::Hrana | Protocol::Unknown => Self::Hrana,
        }
    }
}

impl Group {
    pub(super) fn of(state: &State) -> Self {
        Self {
            source: Source::of(&state.client),
            database: state.database.clone(),
        }
    }

    fn database_id(&self) -> Option<ClusterId> {
        self.database.as_deref().map(Tenant::id)
    }

    fn hash(&self, text: &str) -> u64 {
        let source = self.source as u64;
        let seed = self
            .database_id()
            .map_or(source, |id| xxh3_64_with_seed(id.as_bytes(), source));
        xxh3_64_with_seed(text.as_bytes(), seed)
    }
}

impl Shape {
    pub(super) fn of(group: &Group, (sql, dialect): (&str, Dialect), is_name: IsName<'_>) -> Self {
        let text = group.hash(shape::scanned(sql));
        CACHE.with_borrow_mut(|cache| {
            if let Some(entry) = cached(&cache.by_text, text) {
                return Self::Known(entry);
            }
            shape::write(&mut cache.scratch, (sql, dialect), Words::All, is_name);
            let id = group.hash(&cache.scratch);
            let known = cached(&cache.by_shape, id);
            if let Some(entry) = known.or_else(|| TABLE.lock().entries.get(&id).cloned()) {
                cache.by_shape[id as usize % CACHED] = Some((id, entry.clone()));
                cache.by_text[text as usize % CACHED] = Some((text, entry.clone()));
                return Self::Known(entry);
            }
            let if_valid = cache.scratch.clone();
            shape::write(&mut cache.scratch, (sql, dialect), Words::Known, is_name);
            Self::New {
                group: group.clone(),
                if_valid,
                otherwise: cache.scratch.clone(),
            }
        })
    }

    pub(super) fn into_entry(self, is_valid: bool) -> Arc<Entry> {
        match self {
            Self::Known(entry) => entry,
            Self::New {
                group,
                if_valid,
                otherwise,
            } => TABLE
                .lock()
                .entry(group, if is_valid { if_valid } else { otherwise }),
        }
    }
}

impl Cache {
    fn new() -> Self {
        Self {
            by_text: vec![None; CACHED],
            by_shape: vec![None; CACHED],
            scratch: String::new(),
        }
    }
}

fn cached(cache: &[Option<(u64, Arc<Entry>)>], hash: u64) -> Option<Arc<Entry>> {
    let (of, entry) = cache[hash as usize % CACHED].as_ref()?;
    (*of == hash && !entry.is_dropped.load(Ordering::Relaxed)).then(|| entry.clone())
}

impl Table {
    fn new() -> Self {
        Self {
            entries: HashMap::new(),
            evicted: 0,
            since: Instant::now(),
        }
    }

    fn entry(&mut self, group: Group, shape: String) -> Arc<Entry> {
        let id = group.hash(&shape);
        if self.entries.len() >= SHAPES_MAX && !self.entries.contains_key(&id) {
            self.evict();
        }
        let new = || Arc::new(Entry::new(id, group, shape));
        self.entries.entry(id).or_insert_with(new).clone()
    }

    fn evict(&mut self) {
        let total = |entry: &Arc<Entry>| (entry.total_ns.load(Ordering::Relaxed), entry.id);
        let mut totals: Vec<(u64, u64)> = self.entries.values().map(total).collect();
        let (least, ..) = totals.select_nth_unstable(SHAPES_MAX / 10);
        for entry in least.iter().filter_map(|(_, id)| self.entries.remove(id)) {
            entry.is_dropped.store(true, Ordering::Relaxed);
            self.evicted += 1;
        }
    }
}

impl Entry {
    fn new(id: u64, group: Group, shape: String) -> Self {
        Self {
            id,
            group,
            shape: shape::shortened(shape).into(),
            is_dropped: AtomicBool::new(false),
            errors: AtomicU64::new(0),
            rows: AtomicU64::new(0),
            rows_scanned: AtomicU64::new(0),
            total_ns: AtomicU64::new(0),
            max_ns: AtomicU64::new(0),
            buckets: [const { AtomicU64::new(0) }; BUCKETS],
        }
    }

    pub(super) fn id(&self) -> u64 {
        self.id
    }

    pub(super) fn shape(&self) -> &str {
        &self.shape
    }

    /// Counts a statement; without `rows`, a failed one.
    pub(super) fn record(&self, took: Duration, rows: Option<u64>) {
        let nanos = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
        self.total_ns.fetch_add(nanos, Ordering::Relaxed);
        if nanos > self.max_ns.load(Ordering::Relaxed) {
            self.max_ns.fetch_max(nanos, Ordering::Relaxed);
        }
        match rows {
            Some(rows) => self.rows.fetch_add(rows, Ordering::Relaxed),
            None => self.errors.fetch_add(1, Ordering::Relaxed),
        };
        self.buckets[bucket(nanos / 1_000)].fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn add_scanned(&self, rows: u64) {
        self.rows_scanned.fetch_add(rows, Ordering::Relaxed);
    }

    fn totals(&self) -> Totals {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let counts = self.buckets.each_ref().map(read);
        let calls: u64 = counts.iter().sum();
        let (rank, mut below) = (calls - calls / 100, 0);
        let p99 = counts.iter().position(|count| {
            below += count;
            below >= rank
        });
        let max = Duration::from_nanos(read(&self.max_ns));
        let p99 = p99.filter(|bucket| *bucket < BUCKETS - 1);
        Totals {
            id: self.id,
            source: self.group.source,
            database: name_of(self.group.database.as_deref()),
            shape: self.shape.to_string(),
            calls,
            errors: read(&self.errors),
            rows: read(&self.rows),
            rows_scanned: read(&self.rows_scanned),
            total: Duration::from_nanos(read(&self.total_ns)),
            p99: p99.map_or(max, |bucket| bucket_end(bucket).min(max)),
            max,
        }
    }
}

fn bucket(micros: u64) -> usize {
    let shift = (micros | 1).ilog2().saturating_sub(BUCKET_BITS);
    let bucket = (u64::from(shift) << BUCKET_BITS) + (micros >> shift);
    (bucket as usize).min(BUCKETS - 1)
}

/// The first time that lies behind a bucket.
fn bucket_end(bucket: usize) -> Duration {
    let shift = (bucket >> BUCKET_BITS).saturating_sub(1);
    let leading = bucket - (shift << BUCKET_BITS);
    Duration::from_micros((leading as u64 + 1) << shift)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GROUP: Group = Group {
        source: Source::Mysql,
        database: None,
    };

    #[test]
    fn a_bucket_ends_at_most_an_eighth_above_its_times() {
        for micros in (0..5_000).chain((13..31).map(|bits| (1 << bits) + 77)) {
            let end = bucket_end(bucket(micros)).as_micros() as u64;
            assert!(
                micros < end && end <= micros + micros / 8 + 1,
                "{micros}: {end}"
            );
        }
        assert_eq!(bucket(u64::MAX), BUCKETS - 1);
    }

    #[test]
    fn the_99th_percentile_ignores_one_outlier_in_a_hundred() {
        let entry = Entry::new(1, GROUP, String::new());
        for _ in 0..99 {
            entry.record(Duration::from_millis(1), Some(2));
        }
        entry.record(Duration::from_secs(9), None);
        let totals = entry.totals();
        assert_eq!((totals.calls, totals.errors, totals.rows), (100, 1, 198));
        assert_eq!(totals.total, Duration::from_millis(9_099));
        assert_eq!(totals.p99, Duration::from_micros(1_024));
        entry.record(Duration::from_secs(9), None);
        assert_eq!(entry.totals().p99, Duration::from_secs(9));
    }

    #[test]
    fn a_flood_of_shapes_is_bounded_and_keeps_the_costly_one() {
        let mut table = Table::new();
        let costly = table.entry(GROUP, "costly".into());
        costly.record(Duration::from_secs(1), Some(0));
        let first = table.entry(GROUP, "never finished".into());
        for number in 0..3 * SHAPES_MAX {
            let entry = table.entry(GROUP, format!("SELECT c{number}"));
            entry.record(Duration::from_micros(20), Some(0));
            assert!(table.entries.len() <= SHAPES_MAX);
        }
        assert!(table.entries.contains_key(&costly.id));
        assert!(first.is_dropped.load(Ordering::Relaxed));
        assert_eq!(
            table.evicted as usize + table.entries.len(),
            3 * SHAPES_MAX + 2
        );
    }
}
