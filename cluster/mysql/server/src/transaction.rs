//! All that a session has in the engine, and when its transactions begin and end.
//!
//! A serial transaction takes its turn at BEGIN: PHP reads, then writes, and does not expect to be told that its
//! snapshot is stale. A concurrent one, and one WITH CONSISTENT SNAPSHOT, reads a snapshot (`reading`) until it writes
//! or locks. Definitions of tables commit what is open.
//!
//! READ ONLY has MySQL's three scopes: the session, the next transaction, and the one that says so as it starts. A
//! statement outside of a transaction is one.
//!
//! A transaction that this server has rolled back ends with 1213. Everything up to the client's next ROLLBACK
//! or BEGIN is then refused, because the rest of it must not run on its own.

pub(crate) mod engine;
mod foreign_keys;
pub(crate) mod frames;
mod holding;
pub(crate) mod locks;
mod packing;
mod read_lock;
mod reading;
mod schemas;
pub(crate) mod streaming;
pub(crate) mod takeover;
mod temporary;

use std::sync::Arc;
use tidegate_databases::Id;
use tidegate_engine::StatementOptions;
use tidegate_engine::locking::Isolation;
use tidegate_engine::memory::Reservation;
use tidegate_engine::sentences::Mistake;
use tidegate_engine::session::SessionState;
use tidegate_engine::{Seq, names};
use tidegate_front::session::Session as RowSession;
use tidegate_mysql_dialect::{Definitions, Mark, MysqlError, Plan};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::reply::status;
use tidegate_mysql_wire::session_commands::Begin;
use tidegate_node::mounted::InUse;

use super::error::{conflicting_read_lock, ends_transaction, lost, no_savepoint, read_only};
use super::session::Session;
use super::shared_snapshots::{ReadLock, SharedSnapshot};
use super::temporary::TemporaryTables;
use super::verb::Verb;
use frames::Span;
use locks::Waiting;
use reading::Reading;
use streaming::Streamed;

/// See the module's head. It outlasts each transaction of its session, and so do some of its locks.
#[derive(Default)]
pub(crate) struct Transaction {
    current: Current,
    /// A transaction was rolled back behind the client's back, who has not ended it yet.
    lost: Option<Lost>,
    /// A transaction that begins now is free to move to another database.
    is_movable: bool,
    span: Span,
    /// So many statements are taking their steps, or were broken off.
    unfinished: usize,
    /// A transaction stands for the locks of `LOCK TABLES`.
    is_locked: bool,
    read_lock: Option<ReadLock>,
    /// It held locks when it had to let go of the engine.
    dropped_locks: bool,
    waiting: Waiting,
    temporary: TemporaryTables,
    /// Open while the engine is, from the first statement that needs it.
    rows: Option<RowSession>,
    /// Keeps a named database open: for one command, or for a transaction or a lock.
    hold: Option<InUse>,
    /// The last error means that nothing was run, because nobody could run it.
    nobody_could: bool,
    /// What its last session of rows had committed, and this node had not applied.
    awaited: Option<Seq>,
    /// The same in other databases.
    awaited_elsewhere: Vec<(Option<Id>, Seq)>,
    streamed: Option<Box<Streamed>>,
    /// Of results that are not in the care of `rows`.
    shared_memory: Reservation,
}

/// Whether the client has heard that its transaction is gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lost {
    Untold,
    Told,
}

/// What a session knows of its open transaction and of the next.
#[derive(Default)]
pub(crate) struct Current {
    /// How the last one began.
    begun: Begin,
    /// What it has read of the tables, where this node's definitions were outdated.
    definitions: Option<Arc<Definitions>>,
    /// This node's definitions before it took its snapshot, and those in the snapshot once the two may differ.
    before_snapshot: Arc<Definitions>,
    in_snapshot: Option<Arc<Definitions>>,
    /// The snapshot of another connection, in which it reads.
    joined: Option<Arc<SharedSnapshot>>,
    /// The isolation level of the last one, for AND CHAIN.
    level: String,
    /// While it may move to another database: whether it began WITH CONSISTENT SNAPSHOT.
    unbound: Option<bool>,
    /// What `SET TRANSACTION` has said.
    next_read_only: Option<bool>,
    next_isolation: Option<String>,
    is_concurrent: bool,
    /// While a concurrent one has neither written nor locked.
    reading: Option<Reading>,
    /// It has begun to write at REPEATABLE READ, so the engine keeps its plain reads at one moment.
    checks_reads: bool,
    /// It has begun to write after WITH CONSISTENT SNAPSHOT, so its COMMIT fails if a read has changed.
    repeats_reads: bool,
    /// The engine does not know yet what it has read before that, in the snapshot of this position.
    earlier: Option<Box<(Reading, u64)>>,
}

impl Transaction {
    /// Bits that each answer tells.
    pub(crate) fn status(&self, session: &Session) -> u16 {
        let is_open = self.lost.is_some() || self.is_in_transaction();
        let mut bits = 0;
        if session.variables().usual().autocommit {
            bits |= status::AUTOCOMMIT;
        }
        if is_open && !self.is_locked {
            bits |= status::IN_TRANSACTION;
        }
        if session.rules().no_escapes {
            bits |= status::NO_BACKSLASH_ESCAPES;
        }
        bits
    }

    fn note_begin(&mut self, session: &Session, kind: Begin, is_concurrent: bool) {
        let own = &mut self.current;
        (own.begun, own.is_concurrent) = (kind, is_concurrent);
        (own.checks_reads, own.repeats_reads, own.earlier) = (false, false, None);
        self.note_new_snapshot(session);
    }

    /// Its next read sees the newest tables.
    pub(crate) fn note_new_snapshot(&mut self, session: &Session) {
        let own = &mut self.current;
        (own.definitions, own.in_snapshot) = (None, None);
        own.before_snapshot = session.server().plans.known();
    }

    /// The next statement must not write.
    pub(crate) fn is_read_only(&self, session: &Session) -> bool {
        match self.is_in_transaction() && !self.only_locks(session) {
            true => self.current.begun == Begin::Read,
            false => self.is_next_read_only(session),
        }
    }

    fn is_next_read_only(&self, session: &Session) -> bool {
        let next = self.current.next_read_only;
        next.unwrap_or(session.variables().usual().read_only)
    }

    /// Error 1792 or 1223 for a plan that must not run now. Rows of temporary tables may be changed.
    pub(crate) async fn check_access(
        &mut self,
        session: &Session,
        verb: Verb,
        plan: &Plan,
    ) -> Result<(), MysqlError> {
        let is_unread = matches!(plan, Plan::Refuse(error) if error.is(errors::PARSE_ERROR));
        let is_frozen =
            matches!(self.read_lock, Some(ReadLock::Held)) && verb != Verb::DefinesTemporary;
        if verb == Verb::Reads || is_unread || !(is_frozen || self.is_read_only(session)) {
            return Ok(());
        }
        if verb == Verb::Defines && !self.is_locked && !is_frozen {
            // What is left after its commit is the session's mode.
            self.commit_open(session).await?;
            if !self.is_read_only(session) {
                return Ok(());
            }
        }
        if let (Verb::Writes, Plan::Run(steps)) = (verb, plan) {
            let rows = self.rows(session)?;
            let mut written = steps.iter().filter_map(|s| rows.table_written_by(&s.sql));
            let is_temporary = |table: String| Mark::read(&table).is_some();
            if written.next().is_some_and(is_temporary) && written.all(is_temporary) {
                return Ok(());
            }
        }
        Err(if is_frozen {
            conflicting_read_lock()
        } else {
            read_only()
        })
    }

    /// BEGIN: commits what is open, and begins one in the mode that is said or was set.
    pub(crate) async fn start(
        &mut self,
        session: &Session,
        read_only: Option<bool>,
        snapshot: bool,
    ) -> Result<(), MysqlError> {
        let kind = match read_only.unwrap_or(self.is_next_read_only(session)) {
            true => Begin::Read,
            false if snapshot => Begin::Snapshot,
            false => Begin::Write,
        };
        self.commit_open(session).await?;
        self.settle_temporary(session).await?;
        self.pass_on_foreign_keys(session).await?;
        self.current.unbound = self.is_movable.then_some(snapshot);
        let of_session = session
            .variables()
            .system("transaction_isolation")
            .map(str::to_owned);
        let level = self.current.next_isolation.take().or(of_session);
        self.current.level = level.unwrap_or_default().to_ascii_uppercase();
        match kind {
            _ if snapshot => Box::pin(self.begin_snapshot(session, kind)).await,
            // Whoever has the turn may be waiting for this session's read lock.
            Begin::Write if matches!(self.read_lock, Some(ReadLock::Held)) => {
                Box::pin(self.begin_snapshot(session, Begin::Snapshot)).await
            }
            Begin::Write => self.begin_at_level(session).await,
            _ => self.begin(session, kind).await,
        }
    }

    /// WITH CONSISTENT SNAPSHOT. It stays serializable when it writes.
    async fn begin_snapshot(&mut self, session: &Session, kind: Begin) -> Result<(), MysqlError> {
        let only_reads = session.only_reads();
        let is_concurrent = session.is_concurrent() && self.current.level != "SERIALIZABLE";
        if only_reads {
            self.current.joined = self.snapshot_to_join(session).await;
        }
        if self.current.joined.is_some() {
            self.note_begin(session, kind, false);
        } else {
            self.begin_lasting(session, kind).await?;
            if only_reads || kind == Begin::Read {
                return Ok(());
            }
        }
        let isolation = match is_concurrent {
            true => Isolation::SerializableLocking,
            false => Isolation::Serial,
        };
        let memory = session.server().front.bodies.retained();
        self.current.is_concurrent = is_concurrent;
        self.current.reading = Some(Reading::new(isolation, memory));
        Ok(())
    }

    /// Begins a transaction with the snapshot of a dump.
    async fn begin_lasting(&mut self, session: &Session, kind: Begin) -> Result<(), MysqlError> {
        self.begin(session, kind).await?;
        let taken = self.run_as(session, "SELECT 1", &lasting(), &[]).await;
        if taken.is_err() {
            self.forget_transaction(session).await;
        }
        taken
    }

    /// Without autocommit a statement about tables begins a transaction.
    pub(crate) async fn begin_implicitly(&mut self, session: &Session) -> Result<(), MysqlError> {
        match session.variables().usual().autocommit || self.is_in_transaction() {
            true => Ok(()),
            false => Box::pin(self.start(session, None, false)).await,
        }
    }

    /// COMMIT or ROLLBACK. A chained transaction has the mode and the level of the one before it.
    pub(crate) async fn finish(
        &mut self,
        session: &Session,
        keeps: bool,
        chain: bool,
    ) -> Result<(), MysqlError> {
        let was_open = self.lost.is_some() || (self.is_in_transaction() && !self.is_locked);
        let read_only = match was_open {
            true => self.current.begun == Begin::Read,
            false => self.is_next_read_only(session),
        };
        if keeps || !self.only_locks(session) || self.lost.is_some() {
            self.end(session, keeps).await?;
        }
        if chain && was_open {
            self.current.next_isolation = Some(self.current.level.clone());
        }
        match chain {
            true => self.start(session, Some(read_only), false).await,
            false => Ok(()),
        }
    }

    /// A transaction is open for the client.
    pub(crate) fn is_in_transaction(&self) -> bool {
        self.current.reading.is_some() || self.has_engine_transaction()
    }

    /// It reads a state that others may have moved on from.
    fn has_snapshot(&self, session: &Session) -> bool {
        let own = &self.current;
        self.has_engine_transaction()
            && (own.reading.is_some() || own.begun != Begin::Write || session.only_reads())
    }

    pub(crate) fn is_in_concurrent_transaction(&self) -> bool {
        self.current.is_concurrent && self.is_in_transaction()
    }

    /// Returns true if the next statement belongs to a concurrent transaction that may write.
    pub(crate) fn may_write_concurrently(&self, session: &Session) -> bool {
        let is_concurrent = match self.is_in_transaction() {
            true => self.current.is_concurrent,
            false => !session.variables().usual().autocommit && session.is_concurrent(),
        };
        is_concurrent && !session.only_reads() && !self.is_read_only(session)
    }

    /// Begins the client's transaction that may write.
    async fn begin_at_level(&mut self, session: &Session) -> Result<(), MysqlError> {
        if session.only_reads() {
            return self.begin(session, Begin::Write).await;
        }
        let is_concurrent = session.is_concurrent() && self.current.level != "SERIALIZABLE";
        self.note_begin(session, Begin::Write, is_concurrent);
        if !is_concurrent {
            return self.take_turn(session, Isolation::Serial.begin_sql()).await;
        }
        let memory = session.server().front.bodies.retained();
        let isolation = match self.current.level.starts_with("READ") {
            true => Isolation::RowsOnly,
            false => Isolation::ReadCommitted,
        };
        self.current.reading = Some(Reading::new(isolation, memory));
        Ok(())
    }

    /// Begins a transaction where none is open.
    pub(crate) async fn begin(&mut self, session: &Session, kind: Begin) -> Result<(), MysqlError> {
        self.note_begin(session, kind, false);
        let only_reads = session.only_reads();
        let words = match kind {
            Begin::Read => "BEGIN READONLY",
            Begin::Write | Begin::Snapshot if only_reads => "BEGIN READONLY",
            Begin::Write => return self.take_turn(session, "BEGIN IMMEDIATE").await,
            Begin::Snapshot => {
                // Waits while the database is closed.
                self.local_schema(session).await?;
                let state = self.rows(session)?.state();
                let plain = SessionState {
                    begin_immediate: false,
                    ..state
                };
                self.rows(session)?.restore(plain);
                let begun = self.run(session, "BEGIN").await;
                self.rows(session)?.restore(SessionState {
                    begin_immediate: true,
                    ..plain
                });
                return begun;
            }
        };
        self.run(session, words).await
    }

    /// Commits what is open, as many statements do before they run.
    pub(crate) async fn commit_open(&mut self, session: &Session) -> Result<(), MysqlError> {
        // One that was told begins again; any other expects a commit.
        self.lost.take_if(|lost| *lost == Lost::Told);
        Box::pin(self.end(session, true)).await
    }

    /// Ends the transaction, if one is open.
    pub(crate) async fn end(&mut self, session: &Session, keeps: bool) -> Result<(), MysqlError> {
        self.is_locked = false;
        (self.current.next_read_only, self.current.joined) = (None, None);
        self.current.earlier = None;
        if let Some(_slot) = self.current.reading.take() {
            self.forget_transaction(session).await;
        }
        if self.lost.take().is_some() {
            return if keeps { Err(lost()) } else { Ok(()) };
        }
        if !self.is_in_transaction() {
            return Ok(());
        }
        let ended = self
            .run(session, if keeps { "COMMIT" } else { "ROLLBACK" })
            .await;
        // A client takes a failed COMMIT for a rollback, and its next BEGIN would commit what was left open.
        let ended = ended.map_err(|error| match error.is(errors::LOCK_WAIT_TIMEOUT) {
            true => {
                let message = format!(
                    "Deadlock found when trying to get lock; try restarting transaction ({})",
                    error.message
                );
                MysqlError::of(errors::LOCK_DEADLOCK, message)
            }
            false => error,
        });
        if ended.as_ref().is_err_and(ends_transaction) || !keeps {
            // It is gone, and so is what was left of it.
            self.forget_transaction(session).await;
        }
        match keeps {
            true => ended,
            false => Ok(()),
        }
    }

    /// After this no transaction is open.
    pub(crate) async fn forget_transaction(&mut self, session: &Session) {
        let _slot = self.current.reading.take();
        self.current.joined = None;
        if self.is_in_transaction() {
            self.run(session, "ROLLBACK").await.ok();
        }
        if self.is_in_transaction() {
            self.dropped_locks |= self.holds_locks();
            self.rows = None;
        }
    }

    /// The client is gone, or begins again.
    pub(crate) async fn leave(&mut self, session: &Session) {
        if self.only_locks(session)
            && self.unfinished == 0
            && let Err(refusal) = self.end(session, true).await
        {
            tracing::warn!(
                error = refusal.number,
                "a client disconnected without UNLOCK TABLES, and its writes were not committed"
            );
        }
    }

    /// Outside a transaction a savepoint would begin one, and ends with its statement in MySQL.
    pub(crate) async fn savepoint(
        &mut self,
        session: &Session,
        words: &str,
        name: &str,
    ) -> Result<(), MysqlError> {
        if self.lost.is_some() {
            return Err(lost());
        }
        if !self.is_in_transaction() {
            match words {
                "SAVEPOINT" if session.variables().usual().autocommit => return Ok(()),
                "SAVEPOINT" => self.begin_implicitly(session).await?,
                _ => return Err(no_savepoint(name)),
            }
        }
        if let Some(reading) = &mut self.current.reading
            && reading.savepoint(words, name)?
        {
            return Ok(());
        }
        self.leave_reading(session, self.has_fixed_snapshot())
            .await?;
        let ran = self
            .run(session, &format!("{words} {}", names::quote(name)))
            .await;
        ran.map_err(|refusal| match Mistake::of(&refusal.message) {
            Mistake::NoSavepoint => no_savepoint(name),
            _ => refusal,
        })?;
        match words {
            "SAVEPOINT" | "RELEASE" => Ok(()),
            _ => Box::pin(self.restore_temporary(session)).await,
        }
    }

    /// The client hears that its transaction is gone. What the engine has left of it ends now.
    pub(crate) async fn lose(&mut self, session: &Session) {
        if self.is_in_transaction() || self.lost.is_some() {
            self.lost = Some(Lost::Told);
            self.forget_transaction(session).await;
        }
    }

    /// A transaction was rolled back behind the client's back, who has not ended it yet.
    pub(crate) fn is_lost(&self) -> bool {
        self.lost.is_some()
    }

    /// Notes that the engine has rolled the transaction back, if none is open any more.
    pub(crate) fn note_if_lost(&mut self) {
        if !self.is_in_transaction() {
            self.lost = Some(Lost::Untold);
        }
    }

    /// Returns what `SET TRANSACTION` has said of READ ONLY.
    pub(crate) fn next_read_only(&self) -> Option<bool> {
        self.current.next_read_only
    }

    pub(crate) fn set_next_read_only(&mut self, read_only: Option<bool>) {
        self.current.next_read_only = read_only;
    }

    pub(crate) fn set_next_isolation(&mut self, level: Option<String>) {
        self.current.next_isolation = level;
    }

    /// Each read of the open transaction sees the newest commit.
    pub(crate) fn sees_commits(&self) -> bool {
        self.is_in_concurrent_transaction() && self.current.reading.is_none()
    }

    /// It has no state that the next BEGIN or write would have to take into account.
    pub(crate) fn is_plain(&self, session: &Session) -> bool {
        !(self.is_pinned() || self.is_read_only(session) || self.lost.is_some())
            && self.current.next_read_only.is_none()
            && self.current.next_isolation.is_none()
            && self.temporary.here().is_empty()
            && self.pending_foreign_keys(session).is_none()
    }
}

/// Returns the options of the read that takes the snapshot of a dump.
fn lasting() -> StatementOptions {
    StatementOptions {
        is_lasting: true,
        ..StatementOptions::default()
    }
}
