//! Divides the file descriptors and threads of the process among its clients, its named databases and a reserve.
//!
//! The reserve serves the files of `default`, peers, probes and the local socket. The limits belong to the process, and
//! so does the budget. Nothing is limited before [`establish`] is called.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Once, OnceLock};

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tidegate_engine::memory::claims::kept::{Kept, Total};

use crate::autosize::{self, Limits, Sizes};
use crate::config::Config;
use crate::options::to_usize;
use crate::threads;

/// The reserve has these descriptors, and two for the temporary files of each transaction.
const RESERVED_DESCRIPTORS: usize = 256;
/// The reserve has these threads for blocking calls and background work, besides those that are sized.
const RESERVED_THREADS: usize = 64;
/// A node does not start without these threads, besides its runtime workers.
const THREADS_MIN: usize = 8;
/// Each unit of `databases.open_max` counts for two open databases, because a replica also opens those that its primary
/// writes. Each peer adds two descriptors and a thread.
const DATABASE_DESCRIPTORS: usize = 16;
const DATABASE_THREADS: usize = 8;
/// An automatic `databases.open_max` asks for at least so many units.
pub const DATABASES_MIN: usize = 128;
/// The heartbeats of replication streams bound the number of units, however large the machine is.
const DATABASES_MAX: usize = 768;
/// A node has an automatic unit for each so many bytes of its memory.
const MEMORY_PER_DATABASE: u64 = 32 << 20;

/// An idle connection takes about this much.
const CONNECTION_BYTES: usize = 32 << 10;
/// A client can send this much before the node has read anything. The kernel charges the node for it, and cannot be told
/// to take less without slowing long links.
const WINDOW_BYTES: usize = 64 << 10;
/// Every connection has a buffer for a head, a body or a packet of this size.
pub const BUFFERED_BYTES: usize = 8 << 10;

static BUDGET: OnceLock<Budget> = OnceLock::new();
static HAS_DATABASES: Once = Once::new();
static CONNECTIONS: AtomicUsize = AtomicUsize::new(0);
static CONNECTION_MEMORY: Total = Total::new();

/// What the system allows, and what the configuration asks for.
#[derive(Debug, Clone, Copy)]
struct Budget {
    descriptors: usize,
    threads: usize,
    connections: usize,
    databases: usize,
    peers: usize,
    transactions: usize,
    /// The number of runtime workers and readers.
    workers: usize,
}

/// The descriptor of one client connection, with its memory. Both return to their budgets when it is dropped.
pub struct Descriptor {
    _memory: Kept,
}

impl Descriptor {
    /// Takes one, unless only the reserve is left or the node has no memory for another connection.
    pub fn take() -> Option<Self> {
        let _memory = CONNECTION_MEMORY.try_keep(CONNECTION_BYTES)?;
        let (others, taken) = (
            CONNECTIONS.fetch_add(1, Ordering::Relaxed),
            Self { _memory },
        );
        // All connections may send at the same time, so their windows must fit half of the memory.
        let windows =
            tidegate_engine::memory::limit().map_or(usize::MAX, |it| it / 2 / WINDOW_BYTES);
        (others < connections_max().min(windows)).then_some(taken)
    }
}

impl Drop for Descriptor {
    fn drop(&mut self) {
        CONNECTIONS.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Returns the reason for a client that has just been refused a [`Descriptor`].
pub fn exhausted() -> &'static str {
    // Connections may have ended since the refusal.
    match CONNECTIONS.load(Ordering::Relaxed) >= connections_max() / 8 * 7 {
        true => "the node has reached its limit of open files; raise `ulimit -Hn`",
        false => "the node has no memory for another connection; raise node.memory",
    }
}

/// Returns whether the node has memory for connections to grow.
pub fn connections_may_grow() -> bool {
    CONNECTION_MEMORY.has_room(0)
}

/// Returns true while connections hold more than their assured share in a node that is full.
pub fn are_connections_overdrawn() -> bool {
    CONNECTION_MEMORY.is_overdrawn()
}

fn connections_max() -> usize {
    let fitting = |it: &Budget| it.for_connections(HAS_DATABASES.is_completed());
    BUDGET.get().map_or(usize::MAX, fitting)
}

/// Raises the soft limits of the process, and warns if the configured maxima do not fit them. `open_max` is
/// `None` for `auto`.
pub fn establish(config: &Config, sizes: &Sizes) {
    let open_max = config.databases.open_max;
    let has_mysql = config.mysql.address.is_some() || config.mysql.socket.is_some();
    let mysql = usize::from(has_mysql) * config.mysql.connections_max;
    let mut budget = Budget {
        descriptors: to_usize(raise(Resource::RLIMIT_NOFILE)),
        threads: threads_max(),
        connections: config.http.connections_max.saturating_add(mysql),
        databases: DATABASES_MIN,
        peers: config.cluster.peers.len(),
        transactions: to_usize(sizes.transactions_max.value),
        workers: to_usize(sizes.workers.value.saturating_add(sizes.readers.value))
            .saturating_mul(2),
    };
    budget.databases = open_max.unwrap_or_else(|| budget.spare_databases(memory()));
    BUDGET.get_or_init(|| budget).warn(false);
}

/// Raises the soft limit of threads, and fails unless a node with so many runtime workers can start.
pub fn require_threads(workers: usize) -> std::io::Result<()> {
    let (limit, needed) = (threads_max(), workers.saturating_add(THREADS_MIN));
    if limit < needed {
        let why = format!("the limit is {limit}, and a node needs at least {needed}");
        return Err(threads::refused(why));
    }
    threads::require(needed)
}

/// Returns `node.memory`, or else the memory that the system gives this process.
pub fn memory() -> u64 {
    tidegate_engine::memory::limit().map_or_else(|| Limits::read().memory, |bytes| bytes as u64)
}

/// Sets the share of named databases aside. A node without them leaves it to its connections.
pub fn provide_for_databases() {
    if let Some(budget) = BUDGET.get() {
        HAS_DATABASES.call_once(|| budget.warn(true));
    }
}

/// Returns how many databases may be open for clients. `configured` is `None` for `auto`.
pub fn databases_max(configured: Option<usize>, is_primary: bool) -> usize {
    match (BUDGET.get(), configured) {
        (None, _) => configured.unwrap_or(DATABASES_MIN),
        (Some(budget), Some(max)) => budget.fitting_databases().min(max),
        (Some(budget), None) => budget.automatic_places(is_primary),
    }
}

/// Describes each limit of the process that is too low for the configured maxima.
pub fn shortages() -> Vec<String> {
    let warnings = |it: &Budget| it.warnings(HAS_DATABASES.is_completed());
    BUDGET.get().map_or_else(Vec::new, warnings)
}

/// Lowers the number of refused clients that one listener answers at once. They borrow from the reserve.
pub fn refusals_max(wanted: usize) -> usize {
    BUDGET
        .get()
        .map_or(wanted, |it| wanted.min(it.reserve() / 5))
}

fn threads_max() -> usize {
    to_usize(raise(Resource::RLIMIT_NPROC).min(autosize::tasks_max()))
}

/// Returns the soft limit that is in force afterwards.
fn raise(resource: Resource) -> u64 {
    let (soft, hard) = getrlimit(resource).unwrap_or((u64::MAX, u64::MAX));
    if soft < hard && setrlimit(resource, hard, hard).is_ok() {
        hard
    } else {
        soft
    }
}

impl Budget {
    fn full_reserve(&self) -> usize {
        RESERVED_DESCRIPTORS.saturating_add(self.transactions.saturating_mul(2))
    }

    fn reserve(&self) -> usize {
        self.full_reserve().min(self.descriptors / 2)
    }

    fn descriptors_of(&self, databases: usize) -> usize {
        databases.saturating_mul(DATABASE_DESCRIPTORS + 2 * self.peers)
    }

    fn threads_of(&self, databases: usize) -> usize {
        databases.saturating_mul(DATABASE_THREADS + self.peers)
    }

    fn own_threads(&self) -> usize {
        RESERVED_THREADS
            .saturating_add(self.workers)
            .saturating_add(self.transactions)
    }

    /// Databases get the descriptors that the connections leave, and at least half.
    fn fitting_databases(&self) -> usize {
        let shared = self.descriptors - self.reserve();
        let descriptors = shared.saturating_sub(self.connections).max(shared / 2);
        let threads = self.threads - self.own_threads().min(self.threads / 2);
        (descriptors / self.descriptors_of(1))
            .min(threads / self.threads_of(1))
            .max(1)
    }

    /// Units beyond the minimum take no descriptors from connections, and at most half of the spare threads.
    fn spare_databases(&self, memory: u64) -> usize {
        let descriptors = self
            .descriptors
            .saturating_sub(self.full_reserve())
            .saturating_sub(self.connections);
        let threads = self.threads.saturating_sub(self.own_threads()) / 2;
        to_usize(memory / MEMORY_PER_DATABASE)
            .min(descriptors / self.descriptors_of(1))
            .min(threads / self.threads_of(1))
            .clamp(DATABASES_MIN, DATABASES_MAX)
    }

    /// A replica holds its own databases and its primary's. The primary gets more of that sum, because its openings
    /// make work for every node.
    fn automatic_places(&self, is_primary: bool) -> usize {
        let units = self.databases.min(self.fitting_databases());
        let of_replica = (units / 3).max(units.min(DATABASES_MIN));
        if is_primary {
            2 * units - of_replica
        } else {
            of_replica
        }
    }

    fn for_connections(&self, has_databases: bool) -> usize {
        let databases = usize::from(has_databases) * self.databases.min(self.fitting_databases());
        (self.descriptors - self.reserve()).saturating_sub(self.descriptors_of(databases))
    }

    fn warn(&self, has_databases: bool) {
        for warning in self.warnings(has_databases) {
            tracing::warn!("{warning}");
        }
    }

    fn warnings(&self, has_databases: bool) -> Vec<String> {
        let databases = usize::from(has_databases) * self.databases;
        let connections = self.for_connections(has_databases).min(self.connections);
        let mut effect = format!("This node accepts {connections} client connections");
        if has_databases {
            let open = databases.min(self.fitting_databases());
            effect = format!("{effect}, and keeps {open} named databases open");
        }
        let descriptors = self
            .descriptors_of(databases)
            .saturating_add(self.connections)
            .saturating_add(self.full_reserve());
        let threads = self
            .threads_of(databases)
            .saturating_add(self.own_threads());
        let resources = [
            (
                "open files",
                self.descriptors,
                descriptors,
                "`ulimit -Hn` or LimitNOFILE",
            ),
            ("threads", self.threads, threads, threads::SETTINGS),
        ];
        resources
            .into_iter()
            .filter(|(_, limit, needed, _)| limit < needed)
            .map(|(what, limit, needed, setting)| {
                format!("the limit of {what} is {limit}, but the configured maxima need {needed}: raise {setting}. {effect}")
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trio(descriptors: usize, threads: usize) -> Budget {
        Budget {
            descriptors,
            threads,
            connections: 5096,
            databases: 128,
            peers: 2,
            transactions: 32,
            workers: 8,
        }
    }

    #[test]
    fn automatic_places_grow_only_into_what_is_spare() {
        for (descriptors, threads, gib, places) in [
            (20_000, usize::MAX, 24_u64, [1215, 243]),
            (20_000, usize::MAX, 1, [128, 128]),
            (20_000, 2000, 24, [128, 128]),
            (1024, usize::MAX, 24, [17, 17]),
            (usize::MAX, usize::MAX, 512, [1280, 256]),
        ] {
            let mut budget = trio(descriptors, threads);
            let warnings = budget.warnings(true);
            budget.databases = budget.spare_databases(gib << 30);
            assert_eq!([true, false].map(|it| budget.automatic_places(it)), places);
            assert_eq!(budget.warnings(true), warnings);
        }
    }

    #[test]
    fn the_shares_fit_every_limit_and_none_is_cut_without_a_warning() {
        for descriptors in (128..10_000).chain([usize::MAX]) {
            for threads in [100, 1024, 1383, 1384, usize::MAX] {
                let budget = trio(descriptors, threads);
                let (open, connections) = (
                    budget.fitting_databases().min(128),
                    budget.for_connections(true),
                );
                assert!(
                    budget.descriptors_of(open) + connections + budget.reserve() <= descriptors
                );
                assert!(budget.threads_of(open) + 50 <= threads && connections > 0);
                let is_whole = open == 128 && connections >= 5096;
                assert_eq!(budget.warnings(true).is_empty(), is_whole, "{budget:?}");
            }
        }
    }

    #[test]
    fn a_node_without_named_databases_leaves_their_share_to_connections() {
        assert_eq!(trio(1024, 1024).for_connections(false), 704);
        assert!(trio(5416, 1024).warnings(false).is_empty());
    }
}
