//! When transactions begin and end.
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

use std::sync::Arc;

use tidegate_engine::locking::{BEGIN_WHOLE, Isolation};
use tidegate_engine::session::SessionState;
use tidegate_engine::streaming::LASTING_SNAPSHOT;
use tidegate_engine::{Rights, names};
use tidegate_mysql_dialect::{Definitions, Mark, MysqlError, Plan};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::session_commands::Begin;

use super::error::{conflicting_read_lock, ends_transaction, read_only};
use super::planning::Verb;
use super::reading::Reading;
use super::session::Session;
use super::shared_snapshots::{ReadLock, SharedSnapshot};

/// Whether the client has heard that its transaction is gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Lost {
    Untold,
    Told,
}

/// What a session knows of its open transaction and of the next.
#[derive(Default)]
pub(super) struct Transaction {
    /// How the last one began.
    pub(super) begun: Begin,
    /// What it has read of the tables, where this node's definitions were outdated.
    pub(super) definitions: Option<Arc<Definitions>>,
    /// This node's definitions before it took its snapshot, and those in the snapshot once the two may differ.
    pub(super) before_snapshot: Arc<Definitions>,
    pub(super) in_snapshot: Option<Arc<Definitions>>,
    /// The snapshot of another connection, in which it reads.
    pub(super) joined: Option<Arc<SharedSnapshot>>,
    /// The isolation level of the last one, for AND CHAIN.
    pub(super) level: String,
    /// While it may move to another database: whether it began WITH CONSISTENT SNAPSHOT.
    pub(super) unbound: Option<bool>,
    /// What `SET TRANSACTION` has said.
    pub(super) next_read_only: Option<bool>,
    pub(super) next_isolation: Option<String>,
    is_concurrent: bool,
    /// Its primary is known to honour a switch of foreign keys.
    pub(super) can_switch_foreign_keys: bool,
    /// While a concurrent one has neither written nor locked.
    pub(super) reading: Option<Reading>,
}

impl Session {
    fn note_begin(&mut self, kind: Begin, is_concurrent: bool) {
        let own = &mut self.transaction;
        (own.begun, own.is_concurrent, own.can_switch_foreign_keys) = (kind, is_concurrent, false);
        self.note_new_snapshot();
    }

    /// Its next read sees the newest tables.
    pub(super) fn note_new_snapshot(&mut self) {
        let own = &mut self.transaction;
        (own.definitions, own.in_snapshot) = (None, None);
        own.before_snapshot = self.server.plans.known();
    }

    /// The next statement must not write.
    pub(super) fn is_read_only(&self) -> bool {
        match self.is_in_transaction() && !self.only_locks() {
            true => self.transaction.begun == Begin::Read,
            false => self.is_next_read_only(),
        }
    }

    fn is_next_read_only(&self) -> bool {
        let next = self.transaction.next_read_only;
        next.unwrap_or(self.variables.usual().read_only)
    }

    /// Error 1792 or 1223 for a plan that must not run now. Rows of temporary tables may be changed.
    pub(super) async fn check_access(&mut self, verb: Verb, plan: &Plan) -> Result<(), MysqlError> {
        let is_unread = matches!(plan, Plan::Refuse(error) if error.is(errors::PARSE_ERROR));
        let is_frozen =
            matches!(self.read_lock, Some(ReadLock::Held)) && verb != Verb::DefinesTemporary;
        if verb == Verb::Reads || is_unread || !(is_frozen || self.is_read_only()) {
            return Ok(());
        }
        if verb == Verb::Defines && !self.is_locked && !is_frozen {
            // What is left after its commit is the session's mode.
            self.commit_open().await?;
            if !self.is_read_only() {
                return Ok(());
            }
        }
        if let (Verb::Writes, Plan::Run(steps)) = (verb, plan) {
            let rows = self.rows()?;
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
    pub(super) async fn start(
        &mut self,
        read_only: Option<bool>,
        snapshot: bool,
    ) -> Result<(), MysqlError> {
        let kind = match read_only.unwrap_or(self.is_next_read_only()) {
            true => Begin::Read,
            false if snapshot => Begin::Snapshot,
            false => Begin::Write,
        };
        self.commit_open().await?;
        self.settle_temporary().await?;
        self.pass_on_foreign_keys().await?;
        self.transaction.unbound = self.selection.is_unbound.then_some(snapshot);
        let of_session = self
            .variables
            .system("transaction_isolation")
            .map(str::to_owned);
        let level = self.transaction.next_isolation.take().or(of_session);
        self.transaction.level = level.unwrap_or_default().to_ascii_uppercase();
        match kind {
            _ if snapshot => Box::pin(self.begin_snapshot(kind)).await,
            // Whoever has the turn may be waiting for this session's read lock.
            Begin::Write if matches!(self.read_lock, Some(ReadLock::Held)) => {
                Box::pin(self.begin_snapshot(Begin::Snapshot)).await
            }
            Begin::Write => self.begin_at_level().await,
            _ => self.begin(kind).await,
        }
    }

    /// WITH CONSISTENT SNAPSHOT. It stays serializable when it writes.
    async fn begin_snapshot(&mut self, kind: Begin) -> Result<(), MysqlError> {
        let only_reads = self.client.who.role.rights() == Rights::Read;
        let is_concurrent = self.is_concurrent() && self.transaction.level != "SERIALIZABLE";
        if only_reads {
            self.transaction.joined = self.snapshot_to_join().await;
        }
        if self.transaction.joined.is_some() {
            self.note_begin(kind, false);
        } else {
            self.begin_lasting(kind).await?;
            if only_reads || kind == Begin::Read {
                return Ok(());
            }
        }
        let isolation = match is_concurrent {
            true => Isolation::SerializableLocking,
            false => Isolation::Serial,
        };
        let memory = self.server.front.bodies.retained();
        self.transaction.is_concurrent = is_concurrent;
        self.transaction.reading = Some(Reading::new(isolation, memory));
        Ok(())
    }

    /// Begins a transaction with the snapshot of a dump.
    pub(super) async fn begin_lasting(&mut self, kind: Begin) -> Result<(), MysqlError> {
        self.begin(kind).await?;
        let taken = self.run(LASTING_SNAPSHOT).await;
        if taken.is_err() {
            self.forget_transaction().await;
        }
        taken
    }

    /// Without autocommit a statement about tables begins a transaction.
    pub(super) async fn begin_implicitly(&mut self) -> Result<(), MysqlError> {
        match self.variables.usual().autocommit || self.is_in_transaction() {
            true => Ok(()),
            false => Box::pin(self.start(None, false)).await,
        }
    }

    /// COMMIT or ROLLBACK. A chained transaction has the mode and the level of the one before it.
    pub(super) async fn finish(&mut self, keeps: bool, chain: bool) -> Result<(), MysqlError> {
        let was_open = self.lost.is_some() || (self.is_in_transaction() && !self.is_locked);
        let read_only = match was_open {
            true => self.transaction.begun == Begin::Read,
            false => self.is_next_read_only(),
        };
        if keeps || !self.only_locks() || self.lost.is_some() {
            self.end(keeps).await?;
        }
        if chain && was_open {
            self.transaction.next_isolation = Some(self.transaction.level.clone());
        }
        match chain {
            true => self.start(Some(read_only), false).await,
            false => Ok(()),
        }
    }

    /// A transaction is open for the client.
    pub(super) fn is_in_transaction(&self) -> bool {
        self.transaction.reading.is_some() || self.has_engine_transaction()
    }

    /// The engine has a transaction open for it, which may be only a snapshot.
    pub(super) fn has_engine_transaction(&self) -> bool {
        self.rows
            .as_ref()
            .is_some_and(|rows| !rows.is_autocommit() && !rows.streams_alone())
    }

    /// It reads a state that others may have moved on from.
    pub(super) fn has_snapshot(&self) -> bool {
        let own = &self.transaction;
        self.has_engine_transaction()
            && (own.reading.is_some()
                || own.begun != Begin::Write
                || self.client.who.role.rights() == Rights::Read)
    }

    pub(super) fn is_in_concurrent_transaction(&self) -> bool {
        self.transaction.is_concurrent && self.is_in_transaction()
    }

    /// A token that only reads gets no locks, and needs none.
    pub(super) fn is_concurrent(&self) -> bool {
        self.variables.usual().is_concurrent && self.client.who.role.rights() != Rights::Read
    }

    /// Begins the client's transaction that may write.
    async fn begin_at_level(&mut self) -> Result<(), MysqlError> {
        if self.client.who.role.rights() == Rights::Read {
            return self.begin(Begin::Write).await;
        }
        let is_concurrent = self.is_concurrent() && self.transaction.level != "SERIALIZABLE";
        self.note_begin(Begin::Write, is_concurrent);
        if !is_concurrent {
            return self.run(Isolation::Serial.begin_sql()).await;
        }
        let memory = self.server.front.bodies.retained();
        let isolation = match self.transaction.level.starts_with("READ") {
            true => Isolation::RowsOnly,
            false => Isolation::ReadCommitted,
        };
        self.transaction.reading = Some(Reading::new(isolation, memory));
        Ok(())
    }

    /// Begins a concurrent transaction around the steps of one statement.
    pub(super) async fn begin_concurrent_frame(&mut self) -> Result<(), MysqlError> {
        self.note_begin(Begin::Write, true);
        self.run(Isolation::ReadCommitted.begin_sql()).await
    }

    /// The same for one that holds the write lock.
    pub(super) async fn begin_frame(&mut self) -> Result<(), MysqlError> {
        if self.client.who.role.rights() == Rights::Read {
            return self.begin(Begin::Write).await;
        }
        self.note_begin(Begin::Write, false);
        self.run(BEGIN_WHOLE).await
    }

    /// Begins a transaction where none is open.
    pub(super) async fn begin(&mut self, kind: Begin) -> Result<(), MysqlError> {
        self.note_begin(kind, false);
        let only_reads = self.client.who.role.rights() == Rights::Read;
        let words = match kind {
            Begin::Read => "BEGIN READONLY",
            Begin::Write | Begin::Snapshot if only_reads => "BEGIN READONLY",
            Begin::Write => "BEGIN IMMEDIATE",
            Begin::Snapshot => {
                // Waits while the database is closed.
                self.local_schema().await?;
                let state = self.rows()?.state();
                let plain = SessionState {
                    begin_immediate: false,
                    ..state
                };
                self.rows()?.restore(plain);
                let begun = self.run("BEGIN").await;
                self.rows()?.restore(SessionState {
                    begin_immediate: true,
                    ..plain
                });
                return begun;
            }
        };
        self.run(words).await
    }

    /// Commits what is open, as many statements do before they run.
    pub(super) async fn commit_open(&mut self) -> Result<(), MysqlError> {
        // One that was told begins again; any other expects a commit.
        self.lost.take_if(|lost| *lost == Lost::Told);
        Box::pin(self.end(true)).await
    }

    /// Ends the transaction, if one is open.
    pub(super) async fn end(&mut self, keeps: bool) -> Result<(), MysqlError> {
        self.is_locked = false;
        (self.transaction.next_read_only, self.transaction.joined) = (None, None);
        if let Some(_slot) = self.transaction.reading.take() {
            self.forget_transaction().await;
        }
        if self.lost.take().is_some() {
            return if keeps { Err(lost()) } else { Ok(()) };
        }
        if !self.is_in_transaction() {
            return Ok(());
        }
        let ended = self.run(if keeps { "COMMIT" } else { "ROLLBACK" }).await;
        if ended.as_ref().is_err_and(ends_transaction) || !keeps {
            // It is gone, and so is what was left of it.
            self.forget_transaction().await;
        }
        match keeps {
            true => ended,
            false => Ok(()),
        }
    }

    /// After this no transaction is open.
    pub(super) async fn forget_transaction(&mut self) {
        let _slot = self.transaction.reading.take();
        self.transaction.joined = None;
        if self.is_in_transaction() {
            self.run("ROLLBACK").await.ok();
        }
        if self.is_in_transaction() {
            self.dropped_locks |= self.holds_locks();
            self.rows = None;
        }
    }

    /// Only `LOCK TABLES` keeps a transaction open: its client takes each statement for committed.
    pub(super) fn only_locks(&self) -> bool {
        self.is_locked && self.variables.usual().autocommit
    }

    /// The client is gone, or begins again.
    pub(super) async fn leave(&mut self) {
        if self.only_locks()
            && !self.is_half_way
            && self.row_writes.is_empty()
            && let Err(refusal) = self.end(true).await
        {
            tracing::warn!(
                error = refusal.number,
                "a client disconnected without UNLOCK TABLES, and its writes were not committed"
            );
        }
    }

    /// Takes the lock again behind a statement that had to commit.
    pub(super) async fn lock_again(&mut self) -> Result<(), MysqlError> {
        self.begin(Begin::Write).await?;
        self.is_locked = true;
        Ok(())
    }

    /// Outside a transaction a savepoint would begin one, and ends with its statement in MySQL.
    pub(super) async fn savepoint(&mut self, words: &str, name: &str) -> Result<(), MysqlError> {
        if self.lost.is_some() {
            return Err(lost());
        }
        if !self.is_in_transaction() {
            match words {
                "SAVEPOINT" if self.variables.usual().autocommit => return Ok(()),
                "SAVEPOINT" => self.begin_implicitly().await?,
                _ => return Err(no_savepoint(name)),
            }
        }
        if let Some(reading) = &mut self.transaction.reading
            && reading.savepoint(words, name)?
        {
            return Ok(());
        }
        self.leave_reading(self.has_fixed_snapshot()).await?;
        let ran = self.run(&format!("{words} {}", names::quote(name))).await;
        ran.map_err(
            |refusal| match refusal.message.contains("no such savepoint") {
                true => no_savepoint(name),
                false => refusal,
            },
        )?;
        match words {
            "SAVEPOINT" | "RELEASE" => Ok(()),
            _ => Box::pin(self.restore_temporary()).await,
        }
    }

    /// The client hears that its transaction is gone. What the engine has left of it ends now.
    pub(super) async fn lose(&mut self) {
        if self.is_in_transaction() || self.lost.is_some() {
            self.lost = Some(Lost::Told);
            self.forget_transaction().await;
        }
    }
}

/// A name of a savepoint as the engine reads it.
pub(super) fn no_savepoint(name: &str) -> MysqlError {
    MysqlError::of(
        errors::SP_DOES_NOT_EXIST,
        format!("SAVEPOINT {name} does not exist"),
    )
}

/// What it hears until it says ROLLBACK.
pub(super) fn lost() -> MysqlError {
    let message = "Deadlock found when trying to get lock; try restarting transaction (the transaction was rolled \
                   back, after an earlier error, a time limit, or because this node closed its database)";
    MysqlError::of(errors::LOCK_DEADLOCK, message)
}
