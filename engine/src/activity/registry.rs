//! The list of all sessions.
//!
//! An HTTP request is a session, so registering must be cheap: each thread adds to a shard of its own, and a session
//! that ends does nothing. A slot that only its shard still refers to is dead. It is reused, with its buffer, or swept
//! when the shard has doubled. Only under the shard's lock does a slot gain its second reference.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::{Activity, Client, Origin, Phase, Slot, State, name_of, waits};
use crate::log::meta::ClusterId;
use crate::rights::Rights;
use crate::tenant::Tenant;

const SHARDS: usize = 32;
/// A shard with fewer entries is not swept.
const SWEPT_FROM: usize = 16;
/// So many of the newest slots are looked at for a dead one.
const REUSED_AMONG: usize = 4;

static ALL: [Shard; SHARDS] = [const { Shard::new() }; SHARDS];

thread_local! {
    static OWN_SHARD: usize = {
        static THREADS: AtomicUsize = AtomicUsize::new(0);
        THREADS.fetch_add(1, Ordering::Relaxed) % SHARDS
    };
}

/// On cache lines of its own.
#[repr(align(128))]
struct Shard(Mutex<Entries>);

struct Entries {
    slots: Vec<Arc<Slot>>,
    sweep_at: usize,
}

/// Which sessions a caller may see and kill.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Viewer<'a> {
    /// All of them.
    Admin,
    /// Those of the token with this name. Signed tokens may share a name, so none with greater rights than these.
    Token(&'a str, Rights),
}

/// Whether a caller may see and kill a session of this owner in this database.
pub type Sees<'a> = &'a (dyn Fn(&Client, Option<&Tenant>) -> bool + Sync);

/// A session at one moment.
#[derive(Debug, Clone, PartialEq)]
pub struct Listed {
    /// See [`Activity::id`].
    pub id: u32,
    /// Its owner.
    pub client: Client,
    /// The name of its database: `None` for `default`, and empty if it has none.
    pub database: Option<String>,
    /// What it is doing.
    pub phase: Phase,
    /// Number of its running statement, or of the last one.
    pub statement: u64,
    /// A statement runs.
    pub is_running: bool,
    /// Time since that statement began, or since the last one ended.
    pub age: Duration,
    /// Age of its open transaction.
    pub transaction: Option<Duration>,
    /// How long it has held the write lock.
    pub write_lock: Option<Duration>,
    /// The session that holds the lock that it waits for.
    pub blocked_by: Option<u32>,
    /// That lock, in words.
    pub waits_for: Option<String>,
    /// It holds named locks or table locks, which only the end of the session releases for it.
    pub has_session_locks: bool,
    /// A kill has not taken effect yet.
    pub is_killed: bool,
    /// The running statement, or the last one of the open transaction.
    pub text: Option<String>,
    /// The text is only the beginning.
    pub is_truncated: bool,
}

/// A session that others wait for, directly or behind further waiters, and that waits for none itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Blocker {
    /// Its number.
    pub session: u32,
    /// What it is doing.
    pub phase: Phase,
    /// Sessions that wait for it.
    pub waiting: usize,
    /// Age of the oldest of their statements.
    pub longest: Duration,
}

impl Shard {
    const fn new() -> Self {
        Self(Mutex::new(Entries {
            slots: Vec::new(),
            sweep_at: SWEPT_FROM,
        }))
    }
}

impl Viewer<'_> {
    fn sees_from_default(self, client: &Client, database: Option<&Tenant>) -> bool {
        self == Self::Admin || database.is_none() && self.sees(client)
    }

    /// True for a session that it may see, in a database that it may use.
    pub fn sees(self, client: &Client) -> bool {
        match self {
            Self::Admin => true,
            Self::Token(name, rights) => {
                client.token.as_deref() == Some(name) && client.rights <= rights
            }
        }
    }
}

/// A number for a session. It is never 0, and repeats after 2^32 of them.
pub fn next_id() -> u32 {
    static LAST: AtomicU32 = AtomicU32::new(0);
    loop {
        let id = LAST.fetch_add(1, Ordering::Relaxed).wrapping_add(1);
        if id != 0 {
            return id;
        }
    }
}

pub(super) fn add(client: Client, id: u32) -> Arc<Slot> {
    let mut state = State {
        client,
        since: (id != 0).then(Instant::now),
        ..State::default()
    };
    let mut entries = ALL[OWN_SHARD.with(|own| *own)].0.lock();
    let mut newest = entries.slots.iter_mut().rev().take(REUSED_AMONG);
    if let Some(slot) = newest.find(|slot| !is_live(slot))
        && let Some(dead) = Arc::get_mut(slot)
    {
        state.text = std::mem::take(&mut dead.state.get_mut().text);
        state.text.clear();
        *dead = Slot::new(id, state);
        return slot.clone();
    }
    if entries.slots.len() >= entries.sweep_at {
        entries.slots.retain(is_live);
        entries.sweep_at = SWEPT_FROM.max(2 * entries.slots.len());
    }
    let slot = Arc::new(Slot::new(id, state));
    entries.slots.push(slot.clone());
    slot
}

fn is_live(slot: &Arc<Slot>) -> bool {
    Arc::strong_count(slot) > 1
}

pub(super) fn all() -> Vec<Activity> {
    let mut all = Vec::new();
    for shard in &ALL {
        let entries = shard.0.lock();
        let live = entries.slots.iter().filter(|slot| is_live(slot));
        all.extend(live.cloned().map(Activity));
    }
    all
}

/// Returns the session with this number, in any database, if the viewer may see it.
pub fn find_where(id: u32, sees: Sees<'_>) -> Option<Activity> {
    let is_seen = |state: &State| sees(&state.client, state.database.as_deref());
    let has_id = |one: &Activity| id != 0 && one.0.id.load(Ordering::Relaxed) == id;
    let mut all = all().into_iter();
    all.find(|one| has_id(one) && is_seen(&one.lock()))
}

/// The sessions that have run statements for this session of a replica.
pub fn find_forwarded(origin: &Origin) -> Vec<Activity> {
    let mut all = all();
    all.retain(|one| origin.session != 0 && one.lock().client.origin.as_ref() == Some(origin));
    all
}

/// Every statement, open transaction and MySQL connection that the viewer may see. The holder of the write lock and
/// those that others wait for come first, then statements, transactions and idle connections, each by age.
pub fn list(viewer: Viewer<'_>) -> Vec<Listed> {
    list_where(&|client, database| viewer.sees_from_default(client, database))
}

/// Returns the session with this number, in any database, if the viewer may see it.
pub fn list_where(sees: Sees<'_>) -> Vec<Listed> {
    let all = all();
    let holds = |one: &Activity| {
        let state = one.lock();
        state
            .write_lock_since
            .map(|_| (state.database_id(), one.id()))
    };
    let holders = all.iter().filter_map(holds).collect();
    let now = Instant::now();
    let listed = all.iter().filter_map(|one| one.listed(sees, &holders, now));
    let mut listed: Vec<Listed> = listed.collect();
    let awaited: HashSet<u32> = listed.iter().filter_map(|one| one.blocked_by).collect();
    listed.sort_by_key(|one| {
        let rank = (
            one.write_lock.is_some() || (awaited.contains(&one.id) && one.blocked_by.is_none()),
            one.is_running,
            one.transaction.is_some() || one.has_session_locks,
        );
        (Reverse((rank.0, rank.1, rank.1 || rank.2, one.age)), one.id)
    });
    listed
}

/// Returns the blocker of the oldest waiting statement in a database.
pub fn main_blocker_in(database: Option<ClusterId>) -> Option<Blocker> {
    let sessions = list_where(&|_, of| of.map(Tenant::id) == database);
    let edge = |one: &Listed| Some((one.id, one.blocked_by?));
    let blocked_by: HashMap<u32, u32> = sessions.iter().filter_map(edge).collect();
    let heads = waits::heads(&blocked_by);
    let waits = sessions.iter();
    let waits = waits.filter_map(|one| Some((one.age, (*heads.get(&one.id)?)?)));
    let (longest, session) = waits.max()?;
    Some(Blocker {
        session,
        phase: sessions.iter().find(|one| one.id == session)?.phase,
        waiting: heads.values().filter(|id| **id == Some(session)).count(),
        longest,
    })
}

impl Activity {
    fn listed(
        &self,
        sees: Sees<'_>,
        holders: &HashMap<Option<ClusterId>, u32>,
        now: Instant,
    ) -> Option<Listed> {
        let state = self.lock();
        let phase = state.current_phase();
        let is_shown = phase != Phase::Idle || state.client.is_connection();
        if !is_shown || !sees(&state.client, state.database.as_deref()) {
            return None;
        }
        let age = |since: Instant| now.saturating_duration_since(since);
        let id = self.id();
        let holder = holders.get(&state.database_id()).copied();
        let wait = || state.cancel.upgrade()?.lock_wait();
        let (blocked_by, waits_for) = match (phase == Phase::WaitingForLock).then(wait) {
            None => (None, None),
            Some(None) => (holder, Some("the write lock".to_owned())),
            Some(Some(wait)) => (wait.behind, Some(wait.resource.to_string())),
        };
        let has_text = phase != Phase::Idle;
        Some(Listed {
            id,
            client: state.client.clone(),
            database: name_of(state.database.as_deref()),
            phase,
            statement: state.statement,
            is_running: state.is_running,
            age: state.since.map(age).unwrap_or_default(),
            transaction: state.open_transaction_since().map(age),
            write_lock: state.write_lock_since.map(age),
            blocked_by: blocked_by.filter(|blocker| *blocker != id),
            waits_for,
            has_session_locks: state.has_session_locks,
            is_killed: state.stop.is_kill_pending(),
            text: has_text.then(|| String::from_utf8_lossy(&state.text).into_owned()),
            is_truncated: has_text && state.is_truncated,
        })
    }
}

impl Client {
    /// Its session is a connection to this node, which is listed also while it is idle.
    fn is_connection(&self) -> bool {
        self.protocol == super::Protocol::Mysql && self.origin.is_none()
    }
}
