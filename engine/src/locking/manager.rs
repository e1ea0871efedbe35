//! The locks of one engine: the lock table behind a mutex, the sessions that wait, and the limits.
//!
//! A suspended transaction has no thread that could time it out. Those who wait for its locks do that, so a
//! transaction that nobody waits for is never rolled back for being idle. The same holds for a session's table locks.
//! A concurrent MySQL transaction or session has such limits only if the operator has set them.

pub(crate) mod parking;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use tidegate_sql::ErrorCode;
use tokio::sync::oneshot;

use crate::activity::Activity;
use crate::budget::{Account, JOURNALS};
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::locking::phantoms::{Phantoms, Suspects};
use crate::locking::table::{
    Claim, LockTable, Mode, Name, Owner, Resource, Scope, TURN, Wake, YieldsTo,
};
use crate::locking::{Isolation, LockWait, OnLocked, TURN_ADVICE, TransactionStats};
use crate::memory;
use crate::names;
use crate::options::Options;
use crate::tenant::Tenant;

/// Journals and locks share this part of the memory limit.
const MEMORY_DIVISOR: usize = 16;
/// Their bytes where no limit is set.
const BYTES_MAX_DEFAULT: usize = 64 << 20;
/// Bytes of one transaction's journal and locks, and at most a quarter of what all share.
const TRANSACTION_BYTES_MAX: usize = 8 << 20;
/// About what one lock takes.
pub(crate) const LOCK_BYTES: usize = 256;
/// A serial transaction that keeps a client waiting this long is worth a line in the log.
const SERIAL_WAIT_LOGGED: Duration = Duration::from_secs(1);

/// See the module's head.
#[derive(Clone)]
pub(crate) struct Locks {
    state: Arc<Mutex<State>>,
    bytes: Arc<Account>,
}

/// A transaction, as the holder of locks.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Holder {
    pub(crate) owner: Owner,
    /// Its number in the register: a session may begin its next transaction before the last has been cleared away.
    pub(crate) id: u64,
}

/// A suspended transaction that has lost its locks to a time limit, and is to be ended.
pub(crate) struct Expired {
    pub(crate) id: u64,
    /// For metrics.
    pub(crate) word: &'static str,
    pub(crate) message: String,
}

/// Memory of a journal or of locks, counted until this is dropped.
pub(crate) struct Charge {
    total: Arc<Account>,
    bytes: usize,
}

#[derive(Default)]
struct State {
    table: LockTable,
    transactions: HashMap<Owner, Open>,
    phantoms: Phantoms,
    /// The highest id of a table that a client was told, and that may never be committed.
    spent_ids: HashMap<Name, i64>,
    /// The sessions that have locked tables.
    table_sessions: HashMap<Owner, TableSession>,
    waiters: HashMap<Owner, Waiter>,
    waiting_bytes: usize,
    /// Of the sessions that may hold locks.
    activities: HashMap<Owner, Activity>,
    events: BTreeMap<&'static str, u64>,
    pinned: BTreeMap<&'static str, u64>,
    has_logged_serial_wait: bool,
    /// So many of the table's locks are parked.
    parked: usize,
}

struct Open {
    id: u64,
    isolation: Isolation,
    began: Instant,
    /// Since its last statement was answered.
    idle_since: Option<Instant>,
    is_suspended: bool,
    has_written: bool,
    /// One of its locking reads has succeeded.
    has_locked: bool,
    /// It has no locks, and its time begins when it is resumed: it had only read and was in the way of a writer, or
    /// it is concurrent and has not run yet.
    is_unlocked: bool,
    /// Why it was rolled back while it was suspended.
    ended: Option<Error>,
}

struct TableSession {
    idle_max: Duration,
    /// Since its last statement was answered.
    idle_since: Option<Instant>,
    /// It was idle for too long while another session waited, and its table locks were released.
    is_expired: bool,
}

struct Waiter {
    wake: oneshot::Sender<Wake>,
    since: Instant,
    bytes: usize,
}

/// A number for a new session.
pub(crate) fn new_owner() -> Owner {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

impl Charge {
    /// Counts more. False, and nothing is counted, when that is beyond a limit.
    pub(crate) fn grow(&mut self, bytes: usize) -> bool {
        let all = memory::limit().map_or(BYTES_MAX_DEFAULT, |limit| limit / MEMORY_DIVISOR);
        let fits = self.bytes + bytes <= TRANSACTION_BYTES_MAX.min(all / 4)
            && self.total.try_add(bytes, all);
        self.bytes += if fits { bytes } else { 0 };
        fits
    }

    /// Counts less.
    pub(crate) fn shrink(&mut self, bytes: usize) {
        let bytes = bytes.min(self.bytes);
        self.bytes -= bytes;
        self.total.subtract(bytes);
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.shrink(self.bytes);
    }
}

impl Open {
    /// True for a serial transaction that has only read plainly. It holds no row, and can lose its turn unharmed.
    fn is_mere_reader(&self) -> bool {
        self.isolation == Isolation::Serial && !self.has_written && !self.has_locked
    }

    /// The limit that it is beyond, as a word for metrics and a message.
    fn overdue(&self, now: Instant, options: &Options) -> Option<(&'static str, String)> {
        let (word, idle_max, advice) = match self.isolation {
            Isolation::Serial => (
                "permit_idle",
                options.transaction_permit_idle_max,
                TURN_ADVICE,
            ),
            _ => ("idle", options.transaction_idle_max, ""),
        };
        let time_max = options.transaction_time_max;
        let keeps_locks = self.isolation.locks_named_rows();
        if self.idle_since.is_some_and(|since| now - since >= idle_max)
            && (options.ends_idle_holders || !keeps_locks)
        {
            let message = format!(
                "it was idle for {idle_max:?} while holding a lock that another session waited for{advice}"
            );
            Some((word, message))
        } else if now - self.began >= time_max && (options.ends_old_holders || !keeps_locks) {
            Some((
                "total",
                format!("it was open for longer than {time_max:?}{advice}"),
            ))
        } else {
            None
        }
    }
}

impl Locks {
    pub(crate) fn new(tenant: Option<&Tenant>) -> Self {
        Self {
            state: tenant.and_then(|it| it.locks.inherit()).unwrap_or_default(),
            bytes: Arc::new(JOURNALS.account(tenant.is_some())),
        }
    }

    /// Nothing is counted yet.
    pub(crate) fn charge(&self) -> Charge {
        Charge {
            total: self.bytes.clone(),
            bytes: 0,
        }
    }

    /// Reads or changes the table, and wakes those whose waits that ends.
    pub(crate) fn with_table<T>(&self, work: impl FnOnce(&mut LockTable) -> T) -> T {
        self.with_state(|state| work(&mut state.table))
    }

    /// A session has begun a transaction. A concurrent one begins suspended.
    pub(crate) fn begin(&self, holder: Holder, isolation: Isolation) {
        let open = Open {
            id: holder.id,
            isolation,
            began: Instant::now(),
            idle_since: None,
            is_suspended: isolation != Isolation::Serial,
            has_written: false,
            has_locked: false,
            is_unlocked: isolation != Isolation::Serial,
            ended: None,
        };
        self.with_state(|state| {
            state.release_transaction(holder.owner);
            state.transactions.insert(holder.owner, open);
        });
    }

    /// The transaction has ended. Calling it again does nothing.
    pub(crate) fn end(&self, holder: Holder) {
        self.with_state(|state| {
            if state.open(holder).is_some() {
                state.transactions.remove(&holder.owner);
                state.release_transaction(holder.owner);
            }
        });
    }

    /// Takes locks for a transaction, all or none. One that has ended takes nothing.
    pub(crate) fn acquire(
        &self,
        holder: Holder,
        claims: &[Claim],
        yields: YieldsTo,
    ) -> Result<(), Claim> {
        self.with_state(|state| match state.open(holder) {
            Some(_) => (state.table).acquire(holder.owner, claims, Scope::Transaction, yields),
            None => Ok(()),
        })
    }

    /// For a pinned transaction, which cannot wait: rolls back the transactions whose locks stand against these claims.
    pub(crate) fn end_holders(&self, owner: Owner, claims: &[Claim]) {
        self.with_state(|state| {
            for claim in claims {
                for (holder, scope) in state.table.holders(owner, claim) {
                    if scope == Scope::Transaction {
                        state.end_holder(holder, claim);
                    }
                }
            }
        });
    }

    /// True when a concurrent transaction, and nobody else, stands against a claim.
    pub(crate) fn is_held_concurrently(&self, owner: Owner, claim: &Claim) -> bool {
        let state = self.lock();
        let is_concurrent = |(holder, scope): &(Owner, Scope)| {
            let open = state.transactions.get(holder);
            *scope == Scope::Transaction
                && open.is_some_and(|open| open.isolation != Isolation::Serial)
        };
        let holders = state.table.holders(owner, claim);
        !holders.is_empty() && holders.iter().all(is_concurrent)
    }

    /// Reads or changes what is known of [`Phantoms`].
    pub(crate) fn with_phantoms<T>(&self, work: impl FnOnce(&mut Phantoms) -> T) -> T {
        work(&mut self.lock().phantoms)
    }

    /// The rows that a transaction has to look for among the phantoms of its locking reads.
    pub(crate) fn take_suspects(&self, owner: Owner) -> Suspects {
        self.lock().phantoms.take(owner)
    }

    /// The next members of a shared commit are replayed on top of this transaction.
    pub(crate) fn tell_watchers(&self, owner: Owner) {
        let state = &mut *self.lock();
        state.phantoms.tell(owner, state.table.rows_held_by(owner));
    }

    /// The highest id of a table that no new row may get: it is locked, or a client has been told it.
    pub(crate) fn highest_id(&self, table: &Name) -> Option<i64> {
        let state = self.lock();
        (state.table.highest_row(table)).max(state.spent_ids.get(table).copied())
    }

    /// A client has been told this id. It is not given again, also after a rollback.
    pub(crate) fn spend_id(&self, table: &Name, id: i64) {
        let mut state = self.lock();
        let spent = state.spent_ids.entry(table.clone()).or_insert(id);
        *spent = id.max(*spent);
    }

    pub(crate) fn has_spent_ids(&self) -> bool {
        !self.lock().spent_ids.is_empty()
    }

    /// Forgets spent ids: of a table that has passed them, or whose sequence is set anew.
    pub(crate) fn forget_ids(&self, is_meant: impl Fn(&str, i64) -> bool) {
        (self.lock().spent_ids).retain(|table, id| !is_meant(table, *id));
    }

    /// False when nothing that others hold or were told can matter to this owner's write to a table.
    pub(crate) fn may_concern(&self, owner: Owner, table: &str) -> bool {
        let state = self.lock();
        let has_spent = || state.spent_ids.contains_key(&*fold(table)) || !names::is_user(table);
        state.table.is_contended(owner) || (!state.spent_ids.is_empty() && has_spent())
    }

    /// Releases the locks of a transaction that stays open.
    pub(crate) fn release(&self, holder: Holder) {
        self.with_state(|state| {
            if state.open(holder).is_some() {
                state.table.release(holder.owner, Scope::Transaction);
            }
        });
    }

    /// The transaction was rolled back in the engine, and may be replayed.
    pub(crate) fn note_suspended(&self, holder: Holder, has_written: bool) {
        if let Some(open) = self.lock().open(holder) {
            (open.is_suspended, open.has_written) = (true, has_written);
        }
    }

    /// From now on those who wait leave the transaction alone. True if it has lost its locks meanwhile.
    pub(crate) fn resume(&self, holder: Holder) -> Result<bool> {
        let mut state = self.lock();
        let open = state.open(holder).ok_or(Error::Closed)?;
        if let Some(why) = &open.ended {
            return Err(why.clone());
        }
        open.is_suspended = false;
        if open.is_unlocked {
            open.began = Instant::now();
        }
        Ok(std::mem::take(&mut open.is_unlocked))
    }

    /// A statement of a transaction begins. Fails if the transaction was rolled back while it was suspended.
    pub(crate) fn begin_statement(&self, owner: Owner) -> Result<()> {
        let mut state = self.lock();
        let Some(open) = state.transactions.get_mut(&owner) else {
            return Ok(());
        };
        open.idle_since = None;
        open.ended.clone().map_or(Ok(()), Err)
    }

    /// A locking read of the session's transaction has succeeded.
    pub(crate) fn note_locked(&self, owner: Owner) {
        if let Some(open) = self.lock().transactions.get_mut(&owner) {
            open.has_locked = true;
        }
    }

    /// A statement was answered or abandoned: its wait and its grants end.
    pub(crate) fn end_statement(&self, owner: Owner) {
        self.with_state(|state| {
            state.stop_waiting(owner);
            state.table.release(owner, Scope::Statement);
            if let Some(open) = state.transactions.get_mut(&owner) {
                open.idle_since = Some(Instant::now());
            }
        });
    }

    /// A session is about to lock tables, which it may keep others waiting for while it is idle for `idle_max`.
    pub(crate) fn begin_table_locks(&self, owner: Owner, idle_max: Duration) {
        let session = TableSession {
            idle_max,
            idle_since: None,
            is_expired: false,
        };
        self.lock().table_sessions.insert(owner, session);
    }

    /// Releases a session's table locks.
    pub(crate) fn end_table_locks(&self, owner: Owner) {
        self.with_state(|state| {
            state.table_sessions.remove(&owner);
            state.release_tables(owner);
        });
    }

    /// Notes whether a session with table locks is idle. Tells the limit that it has lost them to, if it has.
    pub(crate) fn note_table_session(&self, owner: Owner, is_idle: bool) -> Option<Duration> {
        let mut state = self.lock();
        let session = state.table_sessions.get_mut(&owner)?;
        session.idle_since = is_idle.then(Instant::now);
        session.is_expired.then_some(session.idle_max)
    }

    /// Suspended transactions whose clients have been silent for so long.
    pub(crate) fn dormant(&self, idle: Duration) -> usize {
        let is_dormant = |open: &&Open| {
            open.is_suspended && open.idle_since.is_some_and(|since| since.elapsed() >= idle)
        };
        self.lock().transactions.values().filter(is_dormant).count()
    }

    /// Counts the concurrent transactions that have written, wait for no lock, and have not been silent for so long.
    pub(crate) fn busy_writers(&self, idle: Duration) -> usize {
        let state = self.lock();
        let is_busy = |(owner, open): &(&Owner, &Open)| {
            open.isolation != Isolation::Serial
                && open.has_written
                && open.idle_since.is_none_or(|since| since.elapsed() < idle)
                && !state.waiters.contains_key(owner)
        };
        state.transactions.iter().filter(is_busy).count()
    }

    /// Returns whether another session has a concurrent transaction that has not been silent for so long.
    pub(crate) fn has_active_others(&self, owner: Owner, silence: Duration) -> bool {
        let now = Instant::now();
        self.lock().transactions.iter().any(|(other, open)| {
            *other != owner
                && open.isolation != Isolation::Serial
                && open.idle_since.is_none_or(|since| now - since < silence)
        })
    }

    /// Tells the writer whether another transaction is in the middle of its turn. One that has the turn and is not
    /// suspended still waits for the write lock, and has not been told that it is alone.
    pub(crate) fn is_turn_under_way(&self, owner: Owner) -> bool {
        let state = self.lock();
        let is_suspended = |holder| {
            state
                .transactions
                .get(holder)
                .is_some_and(|open: &Open| open.is_suspended)
        };
        let holders = state.table.holders(owner, &TURN);
        holders.iter().any(|(holder, _)| is_suspended(holder))
    }

    /// A session is gone.
    pub(crate) fn forget(&self, owner: Owner) {
        let activity = self.with_state(|state| {
            state.table.release(owner, Scope::Session);
            state.table_sessions.remove(&owner);
            state.activities.remove(&owner)
        });
        // Not under the mutex, which is taken while an activity is locked.
        drop(activity);
    }

    /// Queues a session with a statement of so many bytes. `None` when too many wait.
    pub(crate) fn enqueue(
        &self,
        owner: Owner,
        claim: Claim,
        bytes: usize,
        options: &Options,
    ) -> Option<oneshot::Receiver<Wake>> {
        self.with_state(|state| {
            state.stop_waiting(owner);
            let is_full = state.waiters.len() >= options.write_queue_max
                || (state.waiting_bytes > 0
                    && state.waiting_bytes + bytes > options.queue_bytes_max);
            let claims = std::slice::from_ref(&claim);
            let must_wait = state.table.check(owner, claims, YieldsTo::All).is_err();
            if must_wait && is_full {
                return None;
            }
            if must_wait {
                state.count("lock_wait");
            }
            let (wake, woken) = oneshot::channel();
            let since = Instant::now();
            state.waiters.insert(owner, Waiter { wake, since, bytes });
            state.waiting_bytes += bytes;
            // A serial transaction loses last, and of concurrent ones the youngest first.
            let rank = |owner| match state.transactions.get(&owner) {
                Some(open) if open.isolation == Isolation::Serial => (0, open.id),
                None => (1, owner),
                Some(open) => (2, open.id),
            };
            state.table.wait(owner, claim, rank);
            Some(woken)
        })
    }

    /// Rolls back the suspended transactions that a session waits for and that are beyond their limits, and
    /// releases the tables of sessions that are. NOWAIT and SKIP LOCKED take no row from its holder, so for them only
    /// mere readers lose their turn.
    pub(crate) fn expire_holders(
        &self,
        waiter: Owner,
        on_locked: OnLocked,
        options: &Options,
    ) -> Vec<Expired> {
        self.with_state(|state| {
            let Some(claim) = state.table.wanted_by(waiter) else {
                return Vec::new();
            };
            if on_locked != OnLocked::Wait {
                let claim = claim.clone();
                state.expire_readers(waiter, &claim, options);
                return Vec::new();
            }
            let is_named = matches!(claim.resource, Resource::Named(_));
            let holders = state.table.holders(waiter, claim).into_iter();
            let expire = |(holder, scope)| match scope {
                Scope::Transaction => {
                    state.log_serial_wait(waiter, holder);
                    state.expire(holder, options)
                }
                Scope::Session if !is_named => {
                    state.expire_tables(holder);
                    None
                }
                _ => None,
            };
            holders.filter_map(expire).collect()
        })
    }

    /// Does the same for a session that does not wait. Returns true if a reader has lost its turn.
    pub(crate) fn expire_readers(&self, owner: Owner, claim: &Claim, options: &Options) -> bool {
        self.with_state(|state| state.expire_readers(owner, claim, options))
    }

    /// A lock and who stands against it, in words.
    pub(crate) fn describe(&self, owner: Owner, claim: &Claim) -> String {
        let state = self.lock();
        let Some((holder, _)) = state.table.holders(owner, claim).first().copied() else {
            return claim.resource.to_string();
        };
        let activity = state.activities.get(&holder).cloned();
        drop(state);
        match activity {
            Some(activity) => format!("{}, held by {}", claim.resource, activity.describe()),
            None => format!("{}, held by another session", claim.resource),
        }
    }

    /// The number under which operators see a session that this one waits for.
    pub(crate) fn blocker_of(&self, waiter: Owner) -> Option<u32> {
        let state = self.lock();
        let mut blockers = state.table.blockers(waiter).into_iter();
        blockers.find_map(|owner| state.activities.get(&owner).map(Activity::id))
    }

    /// The session that holds a named lock, by the number under which operators see it, if it has one.
    pub(crate) fn holder_of(&self, name: Name) -> Option<Owner> {
        /// No session has this number.
        const NOBODY: Owner = 0;
        let claim = Resource::Named(name).claim(Mode::Exclusive);
        let state = self.lock();
        let (owner, _) = *state.table.holders(NOBODY, &claim).first()?;
        let activity = state.activities.get(&owner);
        Some(activity.map_or(owner, |activity| u64::from(activity.id())))
    }

    /// How errors name a session.
    pub(crate) fn note_activity(&self, owner: Owner, activity: Activity) {
        self.lock().activities.insert(owner, activity);
    }

    /// Counts one of [`TransactionStats::events`].
    pub(crate) fn count(&self, event: &'static str) {
        self.lock().count(event);
    }

    /// Counts a transaction that has to keep the write lock.
    pub(crate) fn note_pinned(&self, owner: Owner, reason: &'static str) {
        let mut state = self.lock();
        *state.pinned.entry(reason).or_default() += 1;
        state.phantoms.note_pinned(owner);
    }

    /// Sessions that wait.
    pub(crate) fn waiting(&self) -> usize {
        self.lock().waiters.len()
    }

    /// A session holds a lock, or waits for one.
    pub(crate) fn is_used(&self) -> bool {
        self.lock().table.is_used()
    }

    /// Who waits for whom, the longest wait first.
    pub(crate) fn waits(&self) -> Vec<LockWait> {
        let state = self.lock();
        let wait = |(owner, waiter): (&Owner, &Waiter)| {
            Some(LockWait {
                waiter: *owner,
                holders: state.table.blockers(*owner),
                resource: state.table.wanted_by(*owner)?.resource.to_string(),
                waited: waiter.since.elapsed(),
            })
        };
        let mut waits: Vec<LockWait> = state.waiters.iter().filter_map(wait).collect();
        waits.sort_by_key(|wait| std::cmp::Reverse(wait.waited));
        waits
    }

    pub(crate) fn stats(&self) -> TransactionStats {
        let state = self.lock();
        let open = state.transactions.values();
        let suspended = open.filter(|open| open.is_suspended && open.ended.is_none());
        TransactionStats {
            suspended: suspended.count() as u64,
            waiting: state.waiters.len() as u64,
            locks: state.table.locks() as u64,
            memory_bytes: self.bytes.bytes() as u64,
            events: state.events.clone(),
            pinned: state.pinned.clone(),
        }
    }

    fn with_state<T>(&self, work: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.lock();
        let done = work(&mut state);
        for (owner, wake) in state.table.take_woken() {
            if wake == Wake::Deadlock {
                state.count("deadlock");
            }
            if let Some(waiter) = state.take_waiter(owner) {
                waiter.wake.send(wake).ok();
            }
        }
        done
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}

impl State {
    fn open(&mut self, holder: Holder) -> Option<&mut Open> {
        let open = self.transactions.get_mut(&holder.owner);
        open.filter(|open| open.id == holder.id)
    }

    fn count(&mut self, event: &'static str) {
        *self.events.entry(event).or_default() += 1;
    }

    fn release_transaction(&mut self, owner: Owner) {
        self.phantoms.end(owner, self.table.rows_held_by(owner));
        self.table.release(owner, Scope::Transaction);
    }

    /// It is suspended, as the one who asks has the write lock, and learns of its end at its next statement.
    fn end_holder(&mut self, owner: Owner, claim: &Claim) {
        let Some(open) = self.transactions.get_mut(&owner) else {
            return;
        };
        open.ended = Some(Error::TransactionGone {
            code: ErrorCode::Deadlock,
            message: format!(
                "a transaction that holds the write lock needed {}, and could not wait for this one; try again",
                claim.resource
            ),
        });
        self.count("deadlock");
        self.stop_waiting(owner);
        self.table.release(owner, Scope::Transaction);
    }

    fn take_waiter(&mut self, owner: Owner) -> Option<Waiter> {
        let waiter = self.waiters.remove(&owner)?;
        self.waiting_bytes -= waiter.bytes;
        Some(waiter)
    }

    /// A session that waited learns of it because the sender is dropped.
    fn stop_waiting(&mut self, owner: Owner) {
        self.table.cancel(owner);
        self.take_waiter(owner);
    }

    fn expire(&mut self, owner: Owner, options: &Options) -> Option<Expired> {
        let open = self.transactions.get_mut(&owner)?;
        if !open.is_suspended || open.ended.is_some() || open.is_unlocked {
            return None;
        }
        let (word, message) = open.overdue(Instant::now(), options)?;
        open.is_unlocked = open.is_mere_reader();
        let (survives, id) = (open.is_unlocked, open.id);
        if !survives {
            open.ended = Some(Error::TransactionTimeout(message.clone()));
        }
        self.stop_waiting(owner);
        self.table.release(owner, Scope::Transaction);
        (!survives).then_some(Expired { id, word, message })
    }

    fn expire_readers(&mut self, owner: Owner, claim: &Claim, options: &Options) -> bool {
        let holders = self.table.holders(owner, claim);
        for (holder, scope) in &holders {
            if *scope == Scope::Transaction
                && self
                    .transactions
                    .get(holder)
                    .is_some_and(Open::is_mere_reader)
            {
                self.expire(*holder, options);
            }
        }
        self.table.holders(owner, claim).len() < holders.len()
    }

    fn expire_tables(&mut self, owner: Owner) {
        let Some(session) = self.table_sessions.get_mut(&owner) else {
            return;
        };
        if (session.idle_since).is_some_and(|since| since.elapsed() >= session.idle_max) {
            session.is_expired = true;
            self.release_tables(owner);
            self.count("table_lock_expired");
        }
    }

    fn release_tables(&mut self, owner: Owner) {
        let is_of_tables = |resource: &Resource| !matches!(resource, Resource::Named(_));
        (self.table).release_where(owner, Scope::Session, is_of_tables);
    }

    fn log_serial_wait(&mut self, waiter: Owner, holder: Owner) {
        let is_serial = |open: &Open| open.isolation == Isolation::Serial;
        let is_long = |waiter: &Waiter| waiter.since.elapsed() >= SERIAL_WAIT_LOGGED;
        if !self.has_logged_serial_wait
            && self.transactions.get(&holder).is_some_and(is_serial)
            && self.waiters.get(&waiter).is_some_and(is_long)
        {
            self.has_logged_serial_wait = true;
            tracing::info!(
                "a serial transaction has kept a writer waiting for a second; concurrent \
                 transactions wait only for the rows that they share"
            );
        }
    }
}
