//! What each statement does in an interactive transaction.
//!
//! The write lock is taken at BEGIN IMMEDIATE, otherwise at the first write, and kept until
//! the transaction ends or is suspended (see `suspendable`); ROLLBACK TO does not give it back, COMMIT never waits for it. A
//! transaction that reads before it writes holds a pass of the read gate from its first read,
//! because its snapshot keeps the log from being checkpointed.
//!
//! A plain BEGIN, or a SAVEPOINT that opens a transaction, is only noted until the first
//! read or write, because the engine's SAVEPOINT would take a snapshot at once. A first write
//! so begins as an immediate transaction on the newest state. If the transaction has read, and
//! another transaction has committed since, its reads are repeated. If one differs, the engine refuses the write, and the
//! client is told that its snapshot is stale.
//!
//! Some errors make the engine roll everything back, reads' errors too. So after every
//! statement it is looked whether the transaction still stands, and if not, the client is
//! told that it is gone.

mod committing;
pub(super) mod state;
mod streamed;

use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;

use crate::activity::Phase;
use crate::adapter::{Connection, Description, table_exists};
use crate::change::Seq;
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::locking::BEGIN_WHOLE;
use crate::log::logged::Ledger;
use crate::log::view::{begin_snapshot, read_head};
use crate::names;
use crate::result::ResultSet;
use crate::search;
use crate::statement_gate::{self, BeginKind, Kind};
use crate::statement_options::PlanOptions;
use crate::stats::Family;
use crate::threads::access::Table;
use crate::threads::cancel::Cancel;
use crate::threads::describing;
use crate::threads::facts::Facts;
use crate::threads::group;
use crate::threads::ids;
use crate::threads::jobs::{LendJob, WriteLock, WriterJob};
use crate::threads::keys;
use crate::threads::known::Known;
use crate::threads::loan::{Lendable, Lent};
use crate::threads::rebuilds::Wish;
use crate::threads::shared::Shared;
use crate::threads::statement::{self, Reply, RunLimits, Statement};
use crate::threads::step::Request;
use crate::threads::write;
use state::{Detached, Reading, State, Writing};

/// While it waits for the write lock, a transaction looks this often whether its client is there.
const WRITE_LOCK_POLL: Duration = Duration::from_millis(20);
/// A text that has taken longer is not run on its session's thread the next time.
const QUICK_MAX: Duration = Duration::from_millis(1);
/// The savepoint around a statement whose own undo is not relied upon. Clients cannot name it.
const GUARD: &str = "\"_tidegate_guard\"";

/// One open transaction.
pub(crate) struct Transaction<'a> {
    shared: &'a Arc<Shared>,
    connection: Lendable,
    /// Its number in the register.
    id: u64,
    foreign_keys: bool,
    facts: Arc<Facts>,
    state: State,
    /// Where its writes were committed.
    committed: Option<Seq>,
    /// What the gate made of the statement that ran last.
    last_known: Option<Arc<Known>>,
}

impl<'a> Transaction<'a> {
    /// None yet: the first statement begins it.
    pub(crate) fn new(
        shared: &'a Arc<Shared>,
        connection: Connection,
        id: u64,
        foreign_keys: bool,
    ) -> Self {
        Self::of(
            shared,
            Detached::new(connection, id, foreign_keys, shared.facts.get()),
        )
    }

    /// Goes on with one that has not committed, on this thread.
    pub(crate) fn of(shared: &'a Arc<Shared>, detached: Detached) -> Self {
        Self {
            shared,
            connection: detached.connection,
            id: detached.id,
            foreign_keys: detached.foreign_keys,
            facts: detached.facts,
            state: detached.state,
            committed: None,
            last_known: None,
        }
    }

    /// Takes all out of it. What is left must not be used.
    pub(crate) fn detach(&mut self) -> Detached {
        Detached {
            connection: Lendable(self.connection.0.take()),
            id: self.id,
            foreign_keys: self.foreign_keys,
            facts: self.facts.clone(),
            state: std::mem::take(&mut self.state),
        }
    }

    /// True from its beginning to its end, as the client sees it.
    pub(crate) fn is_open(&self) -> bool {
        self.state.pending || self.stands()
    }

    /// Where its writes were committed, once they are.
    pub(crate) fn committed(&self) -> Option<Seq> {
        self.committed
    }

    /// True while it holds the write lock.
    pub(crate) fn is_writing(&self) -> bool {
        self.state.writing.is_some()
    }

    /// True when it was begun READONLY.
    pub(crate) fn is_read_only(&self) -> bool {
        self.state.read_only
    }

    /// True when the RELEASE of its outermost savepoint commits it.
    pub(crate) fn is_opened_by_savepoint(&self) -> bool {
        self.state.opened_by_savepoint
    }

    /// False once it has changed the schema, or how foreign keys are checked.
    pub(crate) fn is_replayable(&self) -> bool {
        !(self.state.changed_schema || self.state.rebuild.concerns_keys())
    }

    /// The head of the log before its first write, while it holds the write lock.
    pub(crate) fn head_before(&self) -> Option<Seq> {
        self.state
            .writing
            .as_ref()
            .map(|writing| writing.ledger.before())
    }

    /// Its connection, and the schema under which its last statement was inspected.
    pub(crate) fn parts(&mut self) -> (&mut Connection, &Facts) {
        (&mut self.connection, &self.facts)
    }

    /// What the statement that has just run was, unless it did not pass the gate.
    pub(crate) fn take_last_known(&mut self) -> Option<Arc<Known>> {
        self.last_known.take()
    }

    /// Inspects a statement as [`Self::run`] would.
    pub(crate) fn known(&mut self, request: &Request) -> Result<Arc<Known>> {
        let sql = Wish::sql_for(&request.sql, &self.shared.options.limits);
        self.inspect_text(&sql, &request.options.plan)
    }

    /// Begins anew on the writer, for a replay.
    pub(crate) fn resume(&mut self, cancel: &Cancel, opened_by_savepoint: bool) -> Result<()> {
        self.begin_now("BEGIN IMMEDIATE")?;
        self.state.opened_by_savepoint = opened_by_savepoint;
        self.note_writing(None, cancel)
    }

    /// Closes the part of one transaction in a shared commit, and gives the position at which the next one begins.
    pub(crate) fn begin_next_member(&mut self, cancel: &Cancel) -> Result<Seq> {
        while let Some(name) = self.state.savepoints.pop() {
            let sql = format!("RELEASE {}", names::quote(&name));
            self.connection.execute(&sql, &[])?;
        }
        let writing = self.state.writing.as_mut().ok_or(Error::Closed)?;
        // Each member's changes are counted against its own log rows.
        let sealed = writing.ledger.clone().seal(&mut self.connection)?;
        writing.ledger.undone(&mut self.connection)?;
        drop(std::mem::replace(
            &mut writing.hold,
            cancel.hold_write_lock(),
        ));
        Ok(sealed.head)
    }

    /// Runs a statement, which must not take longer than `time_left`.
    pub(crate) fn run(&mut self, step: &Request, time_left: Duration) -> Result<Reply> {
        self.last_known = None;
        self.connection.forget_lacked_undo();
        match Wish::of(&step.sql, &self.shared.options.limits) {
            Some(Wish::DeferKeys(set)) => Ok(Reply {
                result: self.defer_keys(set),
                values: step.values,
            }),
            Some(Wish::Temporary {
                name,
                if_not_exists: true,
                ..
            }) if self.state.rebuild.has_made(&name)
                && table_exists(&mut self.connection, &fold(&name))? =>
            {
                Ok(Reply {
                    result: ResultSet::default(),
                    values: step.values,
                })
            }
            Some(Wish::Temporary { name, sql, .. }) => {
                let reply = self.run_one(step, &sql, time_left)?;
                self.state.rebuild.made(name);
                Ok(reply)
            }
            None => {
                let started = Instant::now();
                let outcome = self.run_one(step, &step.sql, time_left);
                if let Some(known) = &self.last_known {
                    known.note_quick(started.elapsed() < QUICK_MAX);
                }
                outcome
            }
        }
    }

    /// Has foreign keys checked at COMMIT, or tells whether they are.
    fn defer_keys(&mut self, set: Option<bool>) -> ResultSet {
        let Some(on) = set else {
            return ResultSet::flag("defer_foreign_keys", self.state.rebuild.is_deferring());
        };
        self.state.rebuild.defer(on && self.foreign_keys);
        ResultSet::default()
    }

    /// For one statement of it.
    pub(crate) fn limits(&self, time_left: Duration) -> RunLimits {
        RunLimits {
            time_max: self.shared.statement_time(time_left),
            result_bytes_max: self.shared.options.result_bytes_max,
        }
    }

    /// `sql` runs in the place of the step's own text.
    fn run_one(&mut self, step: &Request, sql: &str, time_left: Duration) -> Result<Reply> {
        let statement = self.inspect(step, sql)?;
        let limits = self.limits(time_left);
        let outcome = match &statement.inspected.kind {
            Kind::Empty => Ok(ResultSet::default()),
            Kind::Begin(kind) => self
                .begin(*kind, &step.cancel)
                .inspect(|_| self.state.is_whole = sql == BEGIN_WHOLE),
            Kind::Savepoint(name) => self.savepoint(name),
            Kind::Release(name) => self.release_savepoint(name, step, time_left),
            Kind::RollbackTo(name) => self.rollback_to(name),
            Kind::Commit => self.commit(step, time_left),
            Kind::Rollback => self.rollback(),
            Kind::Read => self.read(&statement, |c| {
                statement::run_waiting(c, &statement, limits)
            }),
            Kind::ForeignKeys(None) => Ok(ResultSet::foreign_keys(self.foreign_keys)),
            // As in SQLite, the setting stays as it is inside a transaction.
            Kind::ForeignKeys(Some(on)) => {
                self.state.rebuild.note_pragma(*on);
                Ok(ResultSet::default())
            }
            Kind::Write(_) | Kind::Ddl(_) | Kind::HeaderPragma { .. } => {
                let usual = self.connection.has_foreign_keys();
                let checks = (step.options.plan.foreign_keys).filter(|checks| *checks != usual);
                if let Some(on) = checks {
                    self.connection.enforce_foreign_keys(on);
                }
                let written = self.write(&statement, limits);
                if checks.is_some() {
                    self.connection.enforce_foreign_keys(usual);
                }
                return written.map_err(|error| self.explain(error, &step.cancel));
            }
        };
        let values = step.values;
        outcome
            .map(|result| Reply { result, values })
            .map_err(|error| self.explain(error, &step.cancel))
    }

    /// Tells a statement's columns and parameters under the transaction's schema.
    pub(crate) fn describe(&mut self, sql: &str) -> Result<(Description, Arc<Known>)> {
        let facts = self.facts()?;
        let limits = &self.shared.options.limits;
        let inspected = facts.inspect(&Wish::sql_for(sql, limits), limits)?;
        if let Some(description) = describing::without_compiling(&inspected.kind) {
            return Ok((description, inspected));
        }
        let describe = |connection: &mut Connection| connection.describe(&inspected.sql);
        let description = match facts.of_gate().has_irregular_keys() {
            true => self.connection.without_foreign_keys(describe)?,
            false => describe(&mut self.connection)?,
        };
        Ok((description, inspected))
    }

    /// Rolls back, if there is anything to.
    pub(crate) fn roll_back(&mut self) {
        self.state.pending = false;
        if !self.stands() {
            return;
        }
        if let Err(error) = self.connection.execute("ROLLBACK", &[]) {
            tracing::error!(%error, "ROLLBACK failed; the connection is dropped");
        }
    }

    /// Gives back the write lock and the pass. Only after the engine's transaction has ended.
    pub(crate) fn let_go(&mut self) {
        self.state = State::default();
    }

    /// Gives back the connection.
    pub(crate) fn into_connection(self) -> Connection {
        *self.connection.0.expect("it was taken back")
    }

    /// Lends the snapshot of one that only reads. Those of others stay, because their reads go into a journal.
    pub(crate) fn lend(&mut self, steps_served: u64, until: Option<Instant>) -> Option<Lent> {
        let may_lend = self.state.read_only && self.state.has_checked_facts && self.stands();
        Some(Lent {
            connection: self.connection.0.take_if(|_| may_lend)?,
            facts: self.facts.clone(),
            steps_served,
            until,
            last_read: Instant::now(),
            failure: None,
        })
    }

    /// Ends that loan.
    pub(crate) fn take_back(&mut self, lent: Lent) {
        (self.connection.0, self.state.failure) = (Some(lent.connection), lent.failure);
    }

    /// Inspects a text as it stands.
    pub(crate) fn inspect_text(&mut self, sql: &str, options: &PlanOptions) -> Result<Arc<Known>> {
        let facts = self.facts()?;
        let inspected = facts.inspect_with(sql, options, &self.shared.options.limits);
        inspected.inspect_err(|error| {
            if let Error::Refused { reason, .. } = error {
                self.shared.counters.count(Family::Refused, reason);
            }
        })
    }

    fn inspect(&mut self, step: &Request, sql: &str) -> Result<Statement> {
        let inspected = self.inspect_text(sql, &step.options.plan)?;
        self.last_known = Some(inspected.clone());
        let mut rewritten = inspected
            .uses_session_values
            .then(|| statement_gate::bind_session(&inspected.sql, &step.values, &self.settings()?))
            .transpose()?;
        if step.reserves_ids {
            let sql = rewritten.as_deref().unwrap_or(&inspected.sql);
            let insert = Table::of_insert(&mut self.connection, &self.facts, &inspected, sql)?;
            rewritten = insert.map(|insert| insert.sql.to_string()).or(rewritten);
        }
        Ok(Statement {
            inspected,
            rewritten,
            report: step.options.report,
            params: step.params.clone(),
            want_rows: step.want_rows,
            values: step.values,
            cancel: step.cancel.clone(),
        })
    }

    /// The version of the data is that of the snapshot, without the transaction's own writes.
    fn settings(&mut self) -> Result<statement_gate::Settings> {
        let newest = self.shared.head.borrow().seq;
        let seen = match self.stands() && !self.is_writing() {
            true => read_head(&mut self.connection)?,
            false => newest,
        };
        Ok(statement_gate::Settings {
            foreign_keys: self.foreign_keys,
            defer_foreign_keys: self.state.rebuild.is_deferring(),
            data_version: seen.to_sql(),
        })
    }

    /// The schema as this transaction sees it; everybody's, while it has no snapshot.
    pub(crate) fn facts(&mut self) -> Result<Arc<Facts>> {
        if !self.stands() {
            self.facts = self.shared.facts.get();
        } else if self.state.changed_schema || !self.state.has_checked_facts {
            // A snapshot that the engine can no longer read must still be able to end.
            let are_current = match self.facts.are_of(&mut self.connection) {
                Err(error) if error.is_schema_change() && !self.is_writing() => true,
                are_current => are_current?,
            };
            if !are_current {
                self.facts = Arc::new(self.facts.read_again(&mut self.connection)?);
            }
            self.state.has_checked_facts = self.is_writing() || self.state.read_only;
        }
        Ok(self.facts.clone())
    }

    /// True while the engine has a transaction open for it.
    fn stands(&self) -> bool {
        !self.connection.is_broken() && !self.connection.is_autocommit()
    }

    fn begin(&mut self, kind: BeginKind, cancel: &Cancel) -> Result<ResultSet> {
        if self.is_open() {
            return Err(Error::sql(
                "cannot start a transaction within a transaction",
            ));
        }
        match kind {
            BeginKind::Immediate => {
                let permit = self.take_write_lock(cancel)?;
                self.begin_now("BEGIN IMMEDIATE")?;
                self.note_writing(Some(permit), cancel)?;
            }
            BeginKind::Deferred | BeginKind::ReadOnly => self.state.pending = true,
        }
        self.state.read_only = kind == BeginKind::ReadOnly;
        Ok(ResultSet::default())
    }

    /// Begins for the engine.
    fn begin_now(&mut self, begin: &str) -> Result<()> {
        let begun = self.connection.execute(begin, &[]);
        begun.map_err(|error| group::not_busy(error, self.shared))?;
        self.note_begun()
    }

    /// Sets the savepoints that were only noted.
    fn note_begun(&mut self) -> Result<()> {
        self.state.pending = false;
        for name in &self.state.savepoints {
            self.connection.execute(&savepoint_sql(name), &[])?;
        }
        Ok(())
    }

    /// Waits for the writer to lend the write lock.
    fn take_write_lock(&self, cancel: &Cancel) -> Result<WriteLock> {
        let (respond, lent) = mpsc::sync_channel(1);
        let queued = Instant::now();
        cancel.note(Phase::WaitingForLock);
        self.shared
            .push_write(WriterJob::Lend(LendJob { queued, respond }), 0)?;
        loop {
            match lent.recv_timeout(WRITE_LOCK_POLL) {
                Ok(permit) => return permit,
                Err(mpsc::RecvTimeoutError::Disconnected) => return Err(Error::Closed),
                Err(mpsc::RecvTimeoutError::Timeout) if cancel.is_cancelled() => {
                    return Err(Error::Interrupted);
                }
                Err(mpsc::RecvTimeoutError::Timeout) => {}
            }
        }
    }

    fn note_writing(&mut self, permit: Option<WriteLock>, cancel: &Cancel) -> Result<()> {
        cancel.note(Phase::Running);
        let bytes_max = self.shared.options.transaction_bytes_max;
        let ledger = Ledger::begin_limited(
            &mut self.connection,
            bytes_max,
            self.shared.size_limit(),
            &self.state.savepoints,
        )?;
        self.shared.transactions.set_holds_snapshot(self.id, false);
        self.state.reading = None;
        self.state.writing = Some(Writing {
            ledger,
            hold: (!self.connection.is_copy())
                .then(|| cancel.hold_write_lock())
                .flatten(),
            _permit: permit,
        });
        Ok(())
    }

    fn savepoint(&mut self, name: &str) -> Result<ResultSet> {
        if !self.is_open() {
            self.state.pending = true;
            self.state.opened_by_savepoint = true;
        }
        if self.stands() {
            self.connection.execute(&savepoint_sql(name), &[])?;
        }
        self.state.savepoints.push(name.to_owned());
        Ok(ResultSet::default())
    }

    fn release_savepoint(
        &mut self,
        name: &str,
        step: &Request,
        time_left: Duration,
    ) -> Result<ResultSet> {
        let at = self.find_savepoint(name)?;
        if at == 0 && self.state.opened_by_savepoint {
            return self.commit(step, time_left);
        }
        if self.stands() {
            let sql = format!("RELEASE {}", names::quote(name));
            self.connection.execute(&sql, &[])?;
        }
        self.state.savepoints.truncate(at);
        Ok(ResultSet::default())
    }

    fn rollback_to(&mut self, name: &str) -> Result<ResultSet> {
        let at = self.find_savepoint(name)?;
        if self.stands() {
            let sql = format!("ROLLBACK TO {}", names::quote(name));
            self.connection.execute(&sql, &[])?;
        }
        self.state.savepoints.truncate(at + 1);
        if let Some(writing) = &mut self.state.writing {
            writing.ledger.undone(&mut self.connection)?;
            self.state.rebuild.undone(&mut self.connection)?;
        }
        Ok(ResultSet::default())
    }

    fn find_savepoint(&self, name: &str) -> Result<usize> {
        let mut open = self.state.savepoints.iter();
        open.rposition(|open| names::same(open, name))
            .ok_or_else(|| Error::sql(format!("no such savepoint: {name}")))
    }

    fn read(
        &mut self,
        statement: &Statement,
        run: impl FnOnce(&mut Connection) -> Result<ResultSet>,
    ) -> Result<ResultSet> {
        if self.state.pending {
            let pass = self.shared.store.gate().enter_for_client();
            let begun = begin_snapshot(&mut self.connection);
            let head = begun.map_err(|error| group::not_busy(error, self.shared))?;
            self.note_begun()?;
            self.shared.transactions.set_holds_snapshot(self.id, true);
            self.state.reading = Some(Reading { head, _pass: pass });
            if self.state.read_only {
                // So that it can be lent for the next read.
                self.facts()?;
            }
        }
        if self.is_writing() && statement.sql().contains(statement_gate::search::FUNCTION) {
            let facts = self.facts.of_gate();
            keys::undone_on_error(&mut self.connection, |c| search::queue::shorten(c, facts))?;
        }
        (self.state.rebuild).note_reads(&mut self.connection, &statement.inspected)?;
        let run = || run(&mut self.connection);
        match self.state.failure.take().map_or_else(run, Err) {
            Err(error) if error.is_schema_change() && !self.is_writing() => {
                self.roll_back();
                Err(Error::TransactionGone {
                    code: ErrorCode::BusySnapshot,
                    message: "its snapshot was lost to a schema change: run it again".into(),
                })
            }
            outcome => outcome,
        }
    }

    /// The write lock has been taken: see [`Self::start_writing`].
    fn write(&mut self, statement: &Statement, limits: RunLimits) -> Result<Reply> {
        if self.state.read_only {
            return Err(Error::Sql {
                code: ErrorCode::ReadOnlyStatement,
                message: "this transaction was begun READONLY".into(),
            });
        }
        let kind = &statement.inspected.kind;
        self.state.changed_schema |= matches!(kind, Kind::Ddl(_));
        ids::forget_if_reset(&self.shared.locks, &statement.inspected);
        let may_keep_rows = statement.inspected.outline.may_keep_rows;
        let outcome = match kind {
            Kind::Write(info) if !info.returning && !info.sets_off_more && !may_keep_rows => {
                self.write_plain(statement, limits)
            }
            Kind::Ddl(_) if self.state.is_whole => self.write_plain(statement, limits),
            // A RETURNING that is cut short, or a schema statement that fails half-way, must
            // leave nothing behind.
            _ => self.write_guarded(statement, limits),
        };
        if matches!(kind, Kind::Ddl(_)) && outcome.is_err() && self.state.is_whole {
            self.state.is_doomed = true;
            self.connection.spoil();
        }
        if matches!(outcome, Err(Error::StaleSnapshot)) {
            self.keep_reading()?;
        }
        outcome
    }

    /// Takes the write lock for the first write. If others have committed since its snapshot, `is_unchanged` tells whether
    /// its reads give the same answers on a connection that sees those commits.
    pub(crate) fn start_writing(
        &mut self,
        step: &Request,
        is_unchanged: impl FnOnce(&mut Self, &mut Connection) -> bool,
    ) -> Result<()> {
        let permit = self.take_write_lock(&step.cancel)?;
        if self.state.pending {
            self.begin_now("BEGIN IMMEDIATE")?;
        } else {
            self.renew_snapshot(is_unchanged)?;
        }
        self.note_writing(Some(permit), &step.cancel)?;
        // The schema may have changed while it waited.
        self.shared.schema_changed.check(step.schema_read_at)
    }

    /// Runs a read of this transaction on another connection.
    pub(crate) fn read_on(
        &mut self,
        connection: &mut Connection,
        step: &Request,
        time_left: Duration,
    ) -> Result<Reply> {
        let statement = self.inspect(step, &step.sql)?;
        let result = statement::run_waiting(connection, &statement, self.limits(time_left))?;
        let values = step.values;
        Ok(Reply { result, values })
    }

    /// Under the write lock: begins anew if nothing that it has read has changed. The engine calls a snapshot stale after
    /// any commit, even after a trim of the log.
    fn renew_snapshot(
        &mut self,
        is_unchanged: impl FnOnce(&mut Self, &mut Connection) -> bool,
    ) -> Result<()> {
        let newest = self.shared.head.borrow().seq;
        let Some(seen) = self.state.reading.as_ref().map(|it| it.head) else {
            return Ok(());
        };
        if seen != newest {
            // The snapshot stays open meanwhile: as in SQLite, a transaction that cannot write may go on reading.
            let mut reader = self.shared.store.reader()?;
            let has_same_schema = self.facts()?.are_of(&mut reader)?;
            let may_renew = has_same_schema && is_unchanged(self, &mut reader);
            self.shared.retire(reader);
            if !may_renew {
                return Ok(());
            }
        }
        self.roll_back();
        let begun = self.begin_now("BEGIN IMMEDIATE");
        // The position of a commit is not published if it cannot be read.
        if begun
            .and_then(|()| read_head(&mut self.connection))
            .is_ok_and(|head| head == newest)
        {
            return Ok(());
        }
        self.roll_back();
        Err(Error::TransactionGone {
            code: ErrorCode::BusySnapshot,
            message: "its snapshot could not be renewed: run it again".into(),
        })
    }

    /// After a stale snapshot the transaction may go on reading, and others may write.
    fn keep_reading(&mut self) -> Result<()> {
        let head = read_head(&mut self.connection)?;
        // Before the write lock goes: the gate cannot be closed while it is held.
        let pass = self.shared.store.gate().enter_for_client();
        self.shared.transactions.set_holds_snapshot(self.id, true);
        self.state.reading = Some(Reading { head, _pass: pass });
        self.state.writing = None;
        Ok(())
    }

    fn write_plain(&mut self, statement: &Statement, limits: RunLimits) -> Result<Reply> {
        let writing = self.state.writing.as_mut().ok_or(Error::Closed)?;
        let ledger = &mut writing.ledger;
        let gate = write::Gate {
            facts: &self.facts,
            limits: &self.shared.options.limits,
            is_whole: self.state.is_whole,
        };
        let run = |c: &mut Connection| write::run(c, ledger, gate, statement, limits);
        let (facts, known) = (self.facts.of_gate(), &statement.inspected);
        // A statement that switches foreign keys on for itself has asked for them too.
        let cascades = statement.cancel.drops_cascade() || !self.foreign_keys;
        (self.state.rebuild).run(&mut self.connection, facts, known, cascades, run)
    }

    fn write_guarded(&mut self, statement: &Statement, limits: RunLimits) -> Result<Reply> {
        self.connection
            .execute(&format!("SAVEPOINT {GUARD}"), &[])?;
        let outcome = self.write_plain(statement, limits);
        if self.stands() {
            let settled = |error| write::is_settled(error, &self.connection, statement);
            let kept = outcome.as_ref().err().is_none_or(settled);
            if !kept {
                self.connection
                    .execute(&format!("ROLLBACK TO {GUARD}"), &[])?;
            }
            self.connection.execute(&format!("RELEASE {GUARD}"), &[])?;
        }
        outcome
    }

    fn rollback(&mut self) -> Result<ResultSet> {
        self.roll_back();
        Ok(ResultSet::default())
    }

    /// An error that took the transaction with it says so.
    pub(crate) fn explain(&self, error: Error, cancel: &Cancel) -> Error {
        if self.connection.has_lacked_undo() && !matches!(error, Error::TransactionGone { .. }) {
            cancel.note_lacked_undo();
            return Error::TransactionGone {
                code: error.code(),
                message: format!("{error} (too large to be undone in part; send ROLLBACK)"),
            };
        }
        // The MySQL listener stops its own transaction.
        let is_unexpected = !cancel.is_translated
            && matches!(
                error,
                Error::TooLarge(_)
                    | Error::Refused { .. }
                    | Error::Sql {
                        code: ErrorCode::Error,
                        ..
                    }
            );
        let is_about_statement =
            is_unexpected || matches!(error, Error::Sql { .. } | Error::Corrupt(_));
        if self.is_open() || self.connection.is_broken() || !is_about_statement {
            return error;
        }
        // In SQLite such an error leaves the transaction open, so a program may go on.
        if is_unexpected {
            cancel.note_lacked_undo();
        }
        Error::TransactionGone {
            code: error.code(),
            message: match is_unexpected {
                true => format!("{error} (cannot be undone in part; send ROLLBACK)"),
                false => error.to_string(),
            },
        }
    }
}

fn savepoint_sql(name: &str) -> String {
    format!("SAVEPOINT {}", names::quote(name))
}
