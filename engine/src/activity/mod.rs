//! What the sessions of this process are doing, and how to stop them.
//!
//! Each client session has an [`Activity`]. Its protocol marks where a statement begins and ends, as the client sees
//! it: one statement of MySQL may be several of the engine, and on a replica it may run on the primary. The engine
//! adds what the statement waits for, and whether the session holds the write lock.
//!
//! | file | what |
//! |---|---|
//! | `running` | one statement from its beginning to its end |
//! | `stopping` | kills and time limits |
//! | `registry` | the list of all sessions |
//! | `write_lock`, `waits` | the holder of the write lock, and who waits for whom |
//! | `shape`, `statistics` | statements without their values, and totals for each |
//! | `slow_log` | log lines for slow and stopped statements |
//!
//! A statement takes only its session's lock, which is contended only while the list is read. Like the memory limit,
//! all of this belongs to the process: sessions and statistics outlast an engine that is closed and opened again.
//! Each names its database, where `None` stands for `default`.

mod registry;
mod running;
mod shape;
pub mod slow_log;
pub mod statistics;
mod stopping;
mod waits;
mod write_lock;

use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

use crate::log::meta::ClusterId;
use crate::rights::Rights;
use crate::tenant::Tenant;
use crate::threads::cancel::Cancel;
pub use registry::{
    Blocker, Listed, Sees, Viewer, find_forwarded, find_where, list, list_where, main_blocker_in,
    next_id,
};
pub use running::{Outcome, Running, TEXT_BYTES_MAX};
pub use shape::{Dialect, IsName};
pub use stopping::{Forwarding, KILLED, Progress, Scope, TIME_LIMIT};
pub(crate) use waits::LockWait;
pub(crate) use write_lock::{WriteLockHold, describe_write_lock_holder};
pub use write_lock::{write_lock_holder, write_lock_holder_in};

/// A session as operators see it. Clones refer to the same session.
#[derive(Clone)]
pub struct Activity(Arc<Slot>);

/// How a session reached the node that its client is connected to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Protocol {
    /// Hrana, over HTTP or WebSocket.
    Hrana,
    /// MySQL's protocol.
    Mysql,
    /// Forwarded by a replica of an earlier version, which does not say.
    #[default]
    Unknown,
}

/// The owner of a session.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Client {
    /// Its protocol.
    pub protocol: Protocol,
    /// `None` for a Unix socket.
    pub address: Option<IpAddr>,
    /// The name of its token.
    pub token: Option<Arc<str>>,
    /// What that token may do.
    pub rights: Rights,
    /// On the primary, for a session that a replica forwards.
    pub origin: Option<Origin>,
}

/// Where a forwarded session comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    /// The replica.
    pub node: Arc<str>,
    /// The replica's key for the session; 0 if it sent none.
    pub session: u64,
}

/// What a session is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Phase {
    /// A statement runs.
    #[default]
    Running,
    /// A read waits for a reader thread.
    WaitingForReader,
    /// A statement waits for a lock.
    WaitingForLock,
    /// A write has run, and its group has not committed yet.
    Committing,
    /// A commit waits for acknowledgements.
    WaitingForReplicas,
    /// A statement of this replica runs on the primary.
    Forwarded,
    /// A transaction is open, and waits for its client.
    IdleInTransaction,
    /// Neither a statement nor a transaction, but named locks or table locks.
    IdleWithLocks,
    /// None of these.
    Idle,
}

struct Slot {
    /// 0 until it is needed: most sessions last one HTTP request, and are never listed.
    id: AtomicU32,
    /// The session was killed, so its connection is to be closed.
    is_terminated: AtomicBool,
    terminated: Notify,
    state: Mutex<State>,
}

/// A session's open transaction on this node, as far as an operator can see and end it.
pub(crate) trait LocalTransaction: Send + Sync {
    /// Has it rolled back after the running statement. Its client is told why.
    fn kill(&self, why: String);
    /// True when it was rolled back without its client having asked for that.
    fn was_rolled_back(&self) -> bool;
}

#[derive(Default)]
struct State {
    client: Client,
    database: Option<Arc<Tenant>>,
    /// A statement or a transaction that takes this long is logged.
    slow_from: Option<Duration>,
    /// Number of the running statement, or of the last one.
    statement: u64,
    is_running: bool,
    /// When that statement began, or ended.
    since: Option<Instant>,
    /// Its first [`TEXT_BYTES_MAX`] bytes.
    text: Vec<u8>,
    is_truncated: bool,
    /// The rows that the running statement has visited on this node.
    rows_scanned: u64,
    /// Of the last statement that has ended.
    shape: Option<Arc<statistics::Entry>>,
    /// While this is `Running`, `cancel` knows more.
    phase: Phase,
    /// Of the engine's statement that runs for it.
    cancel: Weak<Cancel>,
    stop: stopping::Stop,
    transaction_since: Option<Instant>,
    /// A transaction on this node.
    transaction: Option<Box<dyn LocalTransaction>>,
    /// A transaction on the primary.
    has_forwarded_transaction: bool,
    /// See [`Origin::session`]; 0 until a statement is forwarded.
    forwarding_key: u64,
    write_lock_since: Option<Instant>,
    /// Named locks or table locks on this node.
    has_session_locks: bool,
}

impl Activity {
    /// Registers a session. It is listed until the last clone is dropped.
    pub fn new(client: Client) -> Self {
        Self::with_id(client, 0)
    }

    /// The same under a number from [`next_id`] that the client knows already.
    pub fn with_id(client: Client, id: u32) -> Self {
        Self(registry::add(client, id))
    }

    /// Its number on this node.
    pub fn id(&self) -> u32 {
        let assign = |id| (id == 0).then(next_id);
        let id = &self.0.id;
        id.try_update(Ordering::Relaxed, Ordering::Relaxed, assign)
            .ok();
        id.load(Ordering::Relaxed)
    }

    /// Its owner.
    pub fn client(&self) -> Client {
        self.lock().client.clone()
    }

    /// Logs the statements and transactions that take this long.
    pub fn set_slow_threshold(&self, threshold: Duration) {
        self.lock().slow_from = Some(threshold);
    }

    /// The connection has logged in again.
    pub fn set_client(&self, client: Client) {
        let mut state = self.lock();
        state.client = client;
        state.text.clear();
    }

    /// It uses this database from now on. Nothing that it ran in another is shown there.
    pub fn set_database(&self, database: Option<Arc<Tenant>>) {
        let mut state = self.lock();
        if state.database_id() != database.as_deref().map(Tenant::id) {
            state.text.clear();
            (state.database, state.shape) = (database, None);
        }
    }

    fn database_name(&self) -> Option<String> {
        name_of(self.lock().database.as_deref())
    }

    /// Names it in an error for another client: `session 12 (token app, idle in transaction)`.
    pub fn describe(&self) -> String {
        let state = self.lock();
        let owner = match (&state.client.token, state.client.address) {
            (Some(token), _) => format!("token {token}, "),
            (None, Some(address)) => format!("client {address}, "),
            (None, None) => String::new(),
        };
        let origin = state.client.origin.as_ref();
        let via = origin.map_or_else(String::new, |origin| format!("via {}, ", origin.node));
        let phase = state.current_phase().as_str();
        format!("session {} ({owner}{via}{phase})", self.id())
    }

    /// The transaction has ended between two statements.
    pub fn note_no_transaction(&self) {
        self.lock().forget_transaction();
    }

    pub(crate) fn note_session_locks(&self, has_any: bool) {
        self.lock().has_session_locks = has_any;
    }

    pub(crate) fn note_phase(&self, phase: Phase) {
        self.lock().phase = phase;
    }

    pub(crate) fn note_transaction(&self, transaction: Box<dyn LocalTransaction>) {
        let mut state = self.lock();
        (state.transaction, state.transaction_since) = (Some(transaction), None);
    }

    /// Never taken while a [`Cancel`] is locked.
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.state.lock()
    }
}

impl Slot {
    fn new(id: u32, state: State) -> Self {
        Self {
            id: AtomicU32::new(id),
            is_terminated: AtomicBool::new(false),
            terminated: Notify::new(),
            state: Mutex::new(state),
        }
    }
}

impl State {
    fn database_id(&self) -> Option<ClusterId> {
        self.database.as_deref().map(Tenant::id)
    }

    fn current_phase(&self) -> Phase {
        match (self.is_running, self.phase) {
            (true, Phase::Running) => self.cancel.upgrade().map_or(Phase::Running, |c| c.phase()),
            (true, phase) => phase,
            (false, _) if self.open_transaction_since().is_some() => Phase::IdleInTransaction,
            (false, _) if self.has_session_locks => Phase::IdleWithLocks,
            (false, _) => Phase::Idle,
        }
    }

    /// `None` also for a transaction that was rolled back and whose client does not know yet.
    fn open_transaction_since(&self) -> Option<Instant> {
        let is_open = self.has_forwarded_transaction
            || (self.transaction.as_ref()).is_some_and(|open| !open.was_rolled_back());
        self.transaction_since.filter(|_| is_open)
    }

    fn forget_transaction(&mut self) {
        (self.transaction_since, self.transaction) = (None, None);
        self.has_forwarded_transaction = false;
    }
}

impl Protocol {
    /// Its name in listings and logs.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Hrana => "hrana",
            Self::Mysql => "mysql",
            Self::Unknown => "unknown",
        }
    }
}

impl Phase {
    /// Its name in listings and errors.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::WaitingForReader => "waiting for reader",
            Self::WaitingForLock => "waiting for lock",
            Self::Committing => "committing",
            Self::WaitingForReplicas => "waiting for replicas",
            Self::Forwarded => "forwarded",
            Self::IdleInTransaction => "idle in transaction",
            Self::IdleWithLocks => "idle with locks",
            Self::Idle => "idle",
        }
    }
}

/// A time in milliseconds, to the microsecond.
pub fn millis(time: Duration) -> f64 {
    time.as_micros() as f64 / 1e3
}

fn name_of(database: Option<&Tenant>) -> Option<String> {
    database.map(|it| it.name().unwrap_or_default().to_owned())
}
