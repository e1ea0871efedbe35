//! A session's waits for locks, and the locks that it holds beyond its transactions.
//!
//! A wait takes no thread: the statement was undone, and the session sends it again when it is granted the lock.

use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;
use tokio::sync::oneshot;

use super::Session;
use crate::activity::LockWait;
use crate::adapter::Connection;
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::locking::manager::parking::Parking;
use crate::locking::manager::{Charge, LOCK_BYTES, new_owner};
use crate::locking::table::{
    Claim, Mode, Name, Owner, Resource, Scope, TURN, WRITING, Wake, YieldsTo,
};
use crate::locking::{LockCommand, LockMode, OnLocked, TURN_ADVICE};
use crate::result::{Params, ResultSet};
use crate::rights::Rights;
use crate::stats::Family;
use crate::threads::jobs::{Asker, WriterJob};
use crate::threads::shared::Shared;
use crate::threads::writer::waited_too_long;
use crate::value::Value;

/// A waiter looks this often whether the holder is beyond its limits, and whether this node still takes writes.
const POLL: Duration = Duration::from_millis(50);
/// Bytes of the name of a lock.
const NAME_BYTES_MAX: usize = 192;
/// Named locks of one session.
const NAMES_MAX: usize = 1_024;
/// What a named lock takes.
const NAME_COST: usize = LOCK_BYTES + NAME_BYTES_MAX;

/// What a session has to do with locks.
pub(super) struct SessionLocks {
    pub(super) owner: Owner,
    timeout: Option<Duration>,
    table_timeout: Option<Duration>,
    /// Its named locks, and how often it has taken each.
    names: HashMap<Name, i64>,
    has_tables: bool,
    /// What it has locked is the writes to all of them, and it has not been told that this has expired.
    has_writes: bool,
    charge: Option<Charge>,
    /// The lock manager knows of it, and must be told when it is gone.
    is_known: bool,
    /// It knows the present activity too. A forwarded session serves one client after another.
    pub(super) is_introduced: bool,
}

/// Named locks that need neither a session nor an open engine. Dropping this releases them.
pub struct ParkedLocks {
    held: SessionLocks,
    pub(crate) parking: Parking,
}

/// The waits of one statement. Dropping it ends them, and gives back the locks that were granted and not taken.
pub(super) struct Waits {
    shared: Arc<Shared>,
    owner: Owner,
    first: Option<Instant>,
    /// What the statement has said of locked rows.
    pub(super) on_locked: OnLocked,
}

/// A statement of a session with table locks. The session is idle from when this is dropped.
pub(super) struct UnderTableLocks {
    shared: Arc<Shared>,
    owner: Owner,
    /// The idle limit that it has lost them to.
    expired_after: Option<Duration>,
}

/// How a wait ended.
enum Waited {
    Retry,
    Deadlock,
    TimedOut,
}

impl SessionLocks {
    pub(super) fn new() -> Self {
        Self {
            owner: new_owner(),
            timeout: None,
            table_timeout: None,
            names: HashMap::new(),
            has_tables: false,
            has_writes: false,
            charge: None,
            is_known: false,
            is_introduced: false,
        }
    }
}

impl Drop for Waits {
    fn drop(&mut self) {
        self.shared.locks.end_statement(self.owner);
    }
}

impl Drop for UnderTableLocks {
    fn drop(&mut self) {
        self.shared.locks.note_table_session(self.owner, true);
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        if self.locks.is_known {
            self.shared().locks.forget(self.locks.owner);
        }
        if let Some(activity) = self
            .activity
            .as_ref()
            .filter(|_| self.holds_session_locks())
        {
            activity.note_session_locks(false);
        }
    }
}

impl Session {
    /// The number by which [`Engine::lock_waits`](crate::Engine::lock_waits) knows it.
    pub fn lock_owner(&self) -> u64 {
        self.locks.owner
    }

    /// A statement that has waited this long for locks fails with [`ErrorCode::LockTimeout`]. Without a limit it waits as long
    /// as for the write lock, and is then refused as overloaded.
    pub fn set_lock_timeout(&mut self, limit: Option<Duration>) {
        self.locks.timeout = limit;
    }

    /// The same for waits for a whole table. Without a limit, [`Self::set_lock_timeout`] applies to these too.
    pub fn set_table_lock_timeout(&mut self, limit: Option<Duration>) {
        self.locks.table_timeout = limit;
    }

    /// True while it holds a named lock or has locked tables.
    pub fn holds_session_locks(&self) -> bool {
        self.locks.has_tables || !self.locks.names.is_empty()
    }

    /// Takes its named locks out of it, unless it has a transaction or table locks too.
    pub fn park_locks(&mut self) -> Option<ParkedLocks> {
        if self.locks.has_tables || self.locks.names.is_empty() || !self.is_autocommit() {
            return None;
        }
        let held = std::mem::replace(&mut self.locks, SessionLocks::new());
        let parking = self.shared().locks.park(held.owner, held.names.len());
        Some(ParkedLocks { held, parking })
    }

    /// Gives parked locks to a session that has run nothing. False if they have ended.
    pub fn resume_locks(&mut self, parked: ParkedLocks) -> bool {
        let lasted = parked.parking.is_in(&self.shared().locks);
        if lasted {
            parked.parking.resume();
            self.locks = parked.held;
        }
        lasted
    }

    /// Before a statement that may take table locks, or runs under them.
    pub(super) fn under_table_locks(&self, is_command: bool) -> Option<UnderTableLocks> {
        (is_command || self.locks.has_tables).then(|| UnderTableLocks {
            shared: self.shared().clone(),
            owner: self.locks.owner,
            expired_after: (self.shared().locks).note_table_session(self.locks.owner, false),
        })
    }

    /// A session that has lost its table locks must not go on as if it held them. Its transaction is rolled back, and
    /// other statements are refused until it unlocks.
    pub(super) fn check_table_locks(&mut self, locks: Option<&UnderTableLocks>) -> Result<()> {
        let Some(limit) = locks.and_then(|locks| locks.expired_after) else {
            return Ok(());
        };
        let why = released(limit);
        self.locks.has_writes = false;
        if self.transaction.take().is_some() {
            self.ended = Some(Error::TransactionTimeout(why));
        } else if self.ended.is_none() {
            return Err(Error::Sql {
                code: ErrorCode::LockTimeout,
                message: format!(
                    "{why}; the statement was not executed. Run UNLOCK TABLES or LOCK TABLES"
                ),
            });
        }
        Ok(())
    }

    /// Before it takes locks: errors of others name it as their holder.
    pub(super) fn introduce(&mut self) {
        self.locks.is_known = true;
        if !std::mem::replace(&mut self.locks.is_introduced, true)
            && let Some(activity) = &self.activity
        {
            self.shared()
                .locks
                .note_activity(self.locks.owner, activity.clone());
        }
    }

    /// Takes a lock for the present statement, if that needs no wait.
    pub(super) fn is_granted(&self, claim: &Claim) -> bool {
        let (owner, claims) = (self.locks.owner, std::slice::from_ref(claim));
        let locks = &self.shared().locks;
        locks.with_table(|table| {
            table
                .acquire(owner, claims, Scope::Statement, YieldsTo::All)
                .is_ok()
        })
    }

    pub(super) fn waits(&self) -> Waits {
        Waits {
            shared: self.shared().clone(),
            owner: self.locks.owner,
            first: None,
            on_locked: OnLocked::Wait,
        }
    }

    /// Waits until a statement of so many bytes may be sent again. A deadlock ends the open transaction.
    pub(super) async fn wait_for(
        &mut self,
        waits: &mut Waits,
        claim: Claim,
        bytes: usize,
    ) -> Result<()> {
        let shared = waits.shared.clone();
        let is_turn = claim.resource == Resource::Turn;
        let advice = if is_turn { TURN_ADVICE } else { "" };
        if waits.on_locked == OnLocked::Fail {
            if shared
                .locks
                .expire_readers(waits.owner, &claim, &shared.options)
            {
                return Ok(());
            }
            let lock = shared.locks.describe(waits.owner, &claim);
            return Err(Error::Sql {
                code: ErrorCode::LockNowait,
                message: format!(
                    "the statement would have to wait for {lock}, and NOWAIT is set{advice}"
                ),
            });
        }
        let is_table = claim.resource.is_of_tables();
        let timeout = (self.locks.table_timeout.filter(|_| is_table)).or(self.locks.timeout);
        let limit = timeout.unwrap_or(shared.options.permit_wait_max);
        let waited = self.wait(waits, claim.clone(), bytes, limit).await?;
        let lock = || shared.locks.describe(waits.owner, &claim);
        match waited {
            Waited::Retry => Ok(()),
            Waited::Deadlock => {
                let (code, message) = (ErrorCode::Deadlock, deadlock(&lock()));
                Err(match self.transaction.take() {
                    Some(_) => Error::TransactionGone { code, message },
                    None => Error::Sql { code, message },
                })
            }
            Waited::TimedOut if timeout.is_none() => {
                Err(match waited_too_long(&shared, Some(lock())) {
                    Error::Overloaded(message) => Error::Overloaded(message + advice),
                    other => other,
                })
            }
            Waited::TimedOut => {
                shared.locks.count("lock_timeout");
                Err(Error::Sql {
                    code: ErrorCode::LockTimeout,
                    message: format!(
                        "the statement waited {limit:?} for {}, and was not executed{advice}",
                        lock()
                    ),
                })
            }
        }
    }

    async fn wait(
        &mut self,
        waits: &mut Waits,
        claim: Claim,
        bytes: usize,
        limit: Duration,
    ) -> Result<Waited> {
        let (shared, owner) = (&waits.shared, waits.owner);
        let first = *waits.first.get_or_insert_with(Instant::now);
        let resource = claim.resource.clone();
        self.introduce();
        let Some(mut woken) = shared.locks.enqueue(owner, claim, bytes, &shared.options) else {
            let message = "too many writes are waiting; try again in a moment";
            return Err(shared.overloaded("write_queue", message));
        };
        // Without a wake the transaction has been rolled back, which the next try is told.
        let waited = |wake: Option<Wake>| match wake {
            Some(Wake::Deadlock) => Waited::Deadlock,
            Some(Wake::Retry) | None => Waited::Retry,
        };
        if let Ok(wake) = woken.try_recv() {
            return Ok(waited(Some(wake)));
        }
        let cancel = self.new_cancel();
        let mut answer = pin!(cancel.answer(woken));
        loop {
            cancel.note_lock_wait(LockWait {
                resource: resource.clone(),
                behind: shared.locks.blocker_of(owner),
            });
            let poll = POLL.min(limit.saturating_sub(first.elapsed()));
            if let Ok(wake) = tokio::time::timeout(poll, answer.as_mut()).await {
                shared
                    .counters
                    .permit_wait_seconds
                    .observe_time(first.elapsed());
                return wake.map(waited);
            }
            shared.check_writable()?;
            if first.elapsed() >= limit {
                return Ok(Waited::TimedOut);
            }
            for expired in shared
                .locks
                .expire_holders(owner, waits.on_locked, &shared.options)
            {
                shared
                    .counters
                    .count(Family::TransactionEnded, expired.word);
                shared.transactions.kill(expired.id, expired.message);
            }
        }
    }

    pub(super) async fn lock_command(&mut self, sql: &str, params: &Params) -> Result<ResultSet> {
        let command = LockCommand::parse(sql, params)?;
        // Another primary knows nothing of these locks. To give them back is always right.
        if matches!(
            command,
            LockCommand::Get { .. }
                | LockCommand::Holder { .. }
                | LockCommand::LockTables { .. }
                | LockCommand::LockWrites
        ) {
            self.shared().check_writable()?;
        }
        self.introduce();
        let value = match command {
            LockCommand::Get { name, timeout } => {
                Some(self.get_lock(name_of(&name)?, timeout).await?)
            }
            LockCommand::Release { name } => self.release_lock(&name_of(&name)?),
            LockCommand::ReleaseAll => {
                self.release(|resource| matches!(resource, Resource::Named(_)));
                self.locks.charge = None;
                Some(self.locks.names.drain().map(|(_, count)| count).sum())
            }
            LockCommand::Holder { name } => {
                let holder = self.shared().locks.holder_of(name_of(&name)?);
                holder.and_then(|owner| i64::try_from(owner).ok())
            }
            LockCommand::LockTables { tables, serial } => {
                self.prepare_table_locks()?;
                let claims = self.claims_of_tables(&tables, serial)?;
                self.lock_tables(claims, serial).await?;
                return Ok(ResultSet::default());
            }
            LockCommand::LockWrites => {
                self.prepare_table_locks()?;
                let claims = vec![Resource::Writes.claim(Mode::Shared)];
                self.lock_tables(claims, false).await?;
                self.locks.has_writes = true;
                return Ok(ResultSet {
                    position: Some(self.shared().head.borrow().seq),
                    ..ResultSet::default()
                });
            }
            LockCommand::UnlockTables => {
                // A dump tool may have run nothing under the lock but this, and relies on it all the same.
                let expired = (self.shared().locks).note_table_session(self.locks.owner, false);
                let lost = expired.filter(|_| self.locks.has_writes);
                self.unlock_tables();
                return lost.map_or(Ok(ResultSet::default()), |limit| {
                    Err(Error::Sql {
                        code: ErrorCode::LockTimeout,
                        message: released(limit),
                    })
                });
            }
        };
        Ok(ResultSet {
            rows: vec![vec![value.map_or(Value::Null, Value::Integer)]],
            ..ResultSet::flag("lock", false)
        })
    }

    async fn get_lock(&mut self, name: Name, timeout: Duration) -> Result<i64> {
        if let Some(count) = self.locks.names.get_mut(&name) {
            *count += 1;
            return Ok(1);
        }
        if self.locks.names.len() >= NAMES_MAX {
            return Err(Error::TooLarge(format!(
                "a session may hold {NAMES_MAX} named locks at most"
            )));
        }
        let claims = [Resource::Named(name.clone()).claim(Mode::Exclusive)];
        let (shared, mut waits) = (self.shared().clone(), self.waits());
        // To wait here is not to be idle in a transaction.
        shared.locks.begin_statement(waits.owner).ok();
        while let Err(claim) = acquire(&shared, waits.owner, &claims) {
            match self.wait(&mut waits, claim.clone(), 0, timeout).await? {
                Waited::Retry => {}
                Waited::TimedOut => return Ok(0),
                Waited::Deadlock => {
                    let message = deadlock(&shared.locks.describe(waits.owner, &claim));
                    return Err(Error::Sql {
                        code: ErrorCode::Deadlock,
                        message,
                    });
                }
            }
        }
        if !(self
            .locks
            .charge
            .get_or_insert_with(|| shared.locks.charge()))
        .grow(NAME_COST)
        {
            self.release(|resource| *resource == claims[0].resource);
            let message =
                "there is no memory for another lock (node.memory); try again in a moment";
            return Err(shared.overloaded("locks", message));
        }
        self.locks.names.insert(name, 1);
        Ok(1)
    }

    fn release_lock(&mut self, name: &Name) -> Option<i64> {
        let Some(count) = self.locks.names.get_mut(name) else {
            return self.shared().locks.holder_of(name.clone()).map(|_| 0);
        };
        *count -= 1;
        if *count == 0 {
            self.locks.names.remove(name);
            self.release(|resource| matches!(resource, Resource::Named(held) if held == name));
            if let Some(charge) = &mut self.locks.charge {
                charge.shrink(NAME_COST);
            }
        }
        Some(1)
    }

    fn prepare_table_locks(&mut self) -> Result<()> {
        self.rights.require(Rights::Write)?;
        if self.transaction.is_some() {
            return Err(misuse("cannot lock tables within a transaction".into()));
        }
        self.unlock_tables();
        Ok(())
    }

    fn claims_of_tables(&self, tables: &[(String, LockMode)], serial: bool) -> Result<Vec<Claim>> {
        let facts = self.shared().facts.get();
        let mut claims: Vec<Claim> = serial.then_some(TURN).into_iter().collect();
        for (name, mode) in tables {
            if facts.of_gate().table(name).is_none() {
                return Err(misuse(format!("no such table: {name}")));
            }
            claims.push(Resource::Table(fold(name).into()).claim((*mode).into()));
        }
        // Its writes commit one by one, so a dump must not begin between them.
        if tables.iter().any(|(_, mode)| *mode == LockMode::Exclusive) {
            claims.push(WRITING);
        }
        claims.sort_by(|a, b| a.resource.cmp(&b.resource));
        Ok(claims)
    }

    /// The writer takes the locks: a transaction that has the write lock may not have entered its own yet.
    async fn lock_tables(&mut self, claims: Vec<Claim>, serial: bool) -> Result<()> {
        let (shared, mut waits) = (self.shared().clone(), self.waits());
        self.locks.has_tables = true;
        let idle_max = match serial {
            true => shared.options.transaction_permit_idle_max,
            false if shared.options.ends_idle_holders => shared.options.transaction_idle_max,
            false => Duration::MAX,
        };
        shared.locks.begin_table_locks(waits.owner, idle_max);
        loop {
            let (respond, answer) = oneshot::channel();
            let (of_task, claims, owner) = (shared.clone(), claims.clone(), waits.owner);
            let task = move |turn: Result<&mut Connection>| {
                // A session that has stopped waiting must not be left with locks.
                if let Err(Ok(Ok(()))) =
                    respond.send(turn.map(|_| acquire(&of_task, owner, &claims)))
                {
                    of_task.locks.end_table_locks(owner);
                }
            };
            let mut taken = shared
                .push_write(WriterJob::Task(Box::new(task), Asker::Client), 0)
                .map(Ok);
            if taken.is_ok() {
                taken = answer.await.unwrap_or(Err(Error::Closed));
            }
            let waited = match taken {
                Ok(Ok(())) => return Ok(()),
                Ok(Err(claim)) => self.wait_for(&mut waits, claim, 0).await,
                Err(error) => Err(error),
            };
            waited.inspect_err(|_| self.unlock_tables())?;
        }
    }

    fn unlock_tables(&mut self) {
        (self.locks.has_tables, self.locks.has_writes) = (false, false);
        self.shared().locks.end_table_locks(self.locks.owner);
    }

    fn release(&self, is_meant: impl Fn(&Resource) -> bool) {
        let (locks, owner) = (&self.shared().locks, self.locks.owner);
        locks.with_table(|table| table.release_where(owner, Scope::Session, is_meant));
    }
}

fn acquire(shared: &Shared, owner: Owner, claims: &[Claim]) -> Result<(), Claim> {
    (shared.locks).with_table(|table| table.acquire(owner, claims, Scope::Session, YieldsTo::All))
}

fn name_of(name: &str) -> Result<Name> {
    match name.len() {
        1..=NAME_BYTES_MAX => Ok(name.into()),
        _ => Err(Error::Sql {
            code: ErrorCode::Range,
            message: format!("the name of a lock has 1 to {NAME_BYTES_MAX} bytes"),
        }),
    }
}

fn released(limit: Duration) -> String {
    format!(
        "this session's table locks were released because it was idle for {limit:?} while another session waited \
         for them"
    )
}

fn misuse(message: String) -> Error {
    Error::Sql {
        code: ErrorCode::Error,
        message,
    }
}

fn deadlock(lock: &str) -> String {
    format!("a deadlock was found while waiting for {lock}; try again")
}
