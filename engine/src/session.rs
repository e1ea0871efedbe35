//! A client's session: statements in, results out.
//!
//! A session decides for each statement who runs it: a reader thread, the writer, or the
//! thread of its own open transaction. It carries what belongs to the client across shared
//! connections: whether foreign keys are enforced, and what `last_insert_rowid()`,
//! `changes()` and `total_changes()` answer. Dropping it rolls an open transaction back.
//!
//! Methods are `async`; only short statements run on the caller's thread. Dropping the
//! future of a statement that is still running stops it.

mod fresh;
mod large;
mod locks;
mod metered;
mod pieces;
mod steps;
mod whole;

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;
use tidegate_sql::sentences::Mistake;
use tokio::sync::oneshot;
use tokio::task::coop::consume_budget;

use crate::activity::{Activity, Phase};
use crate::adapter::Description;
use crate::change::Seq;
use crate::ending::Ending;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::exits::Purpose;
use crate::failure::{Cause, Failure};
use crate::freshness::Freshness;
use crate::locking::is_lock_command;
use crate::memory::Reservation;
use crate::parsing;
use crate::quotes;
use crate::result::{Described, Params, ResultSet};
use crate::rights::Rights;
use crate::statement_gate::search::WORDS_PREFIX;
use crate::statement_gate::{self, BeginKind, Kind, SessionValues, Settings};
use crate::statement_options::{OnWarning, Piece, PlanOptions, Repeatable, StatementOptions};
use crate::stats::{Asked, Family};
use crate::threads::cancel::{Cancel, CancelOnDrop, Remarks};
use crate::threads::describing;
use crate::threads::facts::Facts;
use crate::threads::handing;
use crate::threads::idempotency::{self, Once};
use crate::threads::jobs::{ReadJob, Whole, WriteJob, WriterJob};
use crate::threads::known::{Class, Known};
use crate::threads::private::moments::Moment;
use crate::threads::read_queue::Waiting;
use crate::threads::rebuilds::Wish;
use crate::threads::shared::Shared;
use crate::threads::statement::{Reply, Statement};
use crate::threads::step::Step;
use crate::threads::transaction_link::OpenTransaction;
pub use large::Inspection;
pub use locks::ParkedLocks;
use locks::SessionLocks;

/// See the module's head.
pub struct Session {
    engine: Arc<Engine>,
    foreign_keys: bool,
    drops_cascade: bool,
    begin_immediate: bool,
    /// The session may read a copy that is in doubt.
    is_internal: bool,
    values: SessionValues,
    /// The error of the last statement stands for no refusal.
    is_error_final: bool,
    transaction: Option<OpenTransaction>,
    /// See [`Self::keep_snapshot`].
    snapshot: Option<Arc<Moment>>,
    streamed: Option<pieces::Streamed>,
    /// Why this node has rolled a transaction back whose client has not ended it yet. The rest of it
    /// must not run on its own.
    ended: Option<Error>,
    /// What ends the transaction for the client.
    ending: Ending,
    /// Of the next statement.
    key: Option<String>,
    schema_read_at: Option<u64>,
    rights: Rights,
    freshness: Freshness,
    /// Of the last result, until it is taken or the next statement begins.
    result_memory: Reservation,
    activity: Option<Activity>,
    locks: SessionLocks,
    remarks: Arc<Remarks>,
    rows_scanned: u64,
    /// The open transaction has changed something.
    has_written: bool,
    /// The value of `PRAGMA tidegate_strict_definitions` in the open transaction.
    has_strict_definitions: bool,
    inspection: Weak<Inspection>,
}

/// What belongs to a client, whichever node runs its statements. A session that goes on
/// elsewhere takes it along.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SessionState {
    /// Foreign keys are enforced.
    pub foreign_keys: bool,
    /// The client has switched them on itself, outside a transaction, so DROP TABLE may apply ON DELETE actions.
    pub drops_cascade: bool,
    /// A plain BEGIN takes the write lock at once.
    pub begin_immediate: bool,
    /// What the session functions answer.
    pub values: SessionValues,
}

impl Engine {
    /// A new session.
    pub fn session(self: &Arc<Self>) -> Session {
        Session::new(self.clone())
    }

    /// Opens a session that also reads a copy [in doubt](Self::is_in_doubt). It is for probes and for the schema, whose
    /// changes are never offered.
    pub fn internal_session(self: &Arc<Self>) -> Session {
        let mut session = self.session();
        session.is_internal = true;
        session
    }

    /// True when a table or a column has this name.
    pub fn has_name(&self, name: &str) -> bool {
        self.shared().facts.get().has_name(name)
    }
}

impl Session {
    pub(crate) fn new(engine: Arc<Engine>) -> Self {
        Self {
            foreign_keys: engine.shared().options.foreign_keys,
            drops_cascade: false,
            begin_immediate: false,
            is_internal: false,
            engine,
            values: SessionValues::default(),
            is_error_final: false,
            transaction: None,
            snapshot: None,
            streamed: None,
            ended: None,
            ending: Ending::default(),
            key: None,
            schema_read_at: None,
            rights: Rights::default(),
            freshness: Freshness::Any,
            result_memory: Reservation::default(),
            activity: None,
            remarks: Arc::default(),
            rows_scanned: 0,
            has_written: false,
            has_strict_definitions: true,
            inspection: Weak::new(),
            locks: SessionLocks::new(),
        }
    }

    /// Its statements run for this session of a client from now on, and are stopped when that is killed.
    pub fn set_activity(&mut self, activity: Activity) {
        if let Some(tenant) = self.engine.tenant() {
            activity.set_database(Some(tenant.clone()));
        }
        activity.set_slow_threshold(self.shared().options.slow_statement);
        self.activity = Some(activity);
        self.locks.is_introduced = false;
    }

    /// See [`Engine::has_name`].
    pub fn has_name(&self, name: &str) -> bool {
        self.engine.has_name(name)
    }

    /// From now on it may do no more than this.
    pub fn set_rights(&mut self, rights: Rights) {
        self.rights = rights;
    }

    /// From now on its reads are this fresh, or fail. Only a primary can give more than [`Freshness::Any`].
    pub fn set_freshness(&mut self, level: Freshness) {
        self.freshness = level;
    }

    /// The next statement, if it writes, happens once however often it is sent under this key;
    /// see [`idempotency`](crate::threads::idempotency).
    pub fn set_key(&mut self, key: Option<String>) {
        self.key = key;
    }

    /// The next statement runs only if the schema has not changed behind this position, see
    /// [`schema_position`](crate::schema_position).
    pub fn expect_schema(&mut self, read_at: Option<u64>) {
        self.schema_read_at = read_at;
    }

    /// Runs one statement. Without `want_rows` rows are counted but not kept.
    pub fn execute(
        &mut self,
        sql: &str,
        params: Params,
        want_rows: bool,
    ) -> impl Future<Output = Result<ResultSet>> {
        self.execute_with(sql, StatementOptions::NONE, params, want_rows)
    }

    /// Runs one statement that has options.
    pub async fn execute_with(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        want_rows: bool,
    ) -> Result<ResultSet> {
        let started = Instant::now();
        self.result_memory = Reservation::default();
        self.remarks.forget_causes();
        if options.piece != Some(Piece::Next) {
            self.abandon_rows();
        }
        let _inspection = match parsing::is_large(sql.len()) {
            true => Box::pin(self.inspect_ahead(sql, &options.plan)).await,
            false => None,
        };
        let (asked, outcome) = match self.freshness {
            Freshness::Any | Freshness::Auto => {
                self.dispatch(sql, options, params, want_rows).await
            }
            _ => Box::pin(self.dispatch_fresh(sql, options, params, want_rows)).await,
        };
        self.schema_read_at = None;
        self.note_outcome(sql, options, &outcome);
        let took = started.elapsed();
        let counters = &self.shared().counters;
        counters.answered(asked, outcome.is_ok(), took);
        let mut result = outcome.map_err(|error| self.explain(sql, error))?;
        result.elapsed = took;
        Ok(result)
    }

    /// Adds the cause to the error that the last call has returned. The cause of an interruption is known only to a
    /// session that has an [activity](Self::set_activity).
    pub fn failure(&self, error: Error) -> Failure {
        let cause = match error.code() {
            ErrorCode::Fenced => self.shared().cause_of_fencing(),
            ErrorCode::Interrupt => self.activity.as_ref().and_then(Activity::interruption),
            ErrorCode::TooLarge | ErrorCode::Overloaded => {
                let is_not_held = self.remarks.result_not_held.load(Ordering::Relaxed);
                is_not_held.then_some(Cause::ResultNotHeld)
            }
            _ => None,
        };
        Failure {
            cause,
            ..error.into()
        }
    }

    /// The memory reserved for the last result. Keep it until that has been sent.
    pub fn take_result_memory(&mut self) -> Reservation {
        std::mem::take(&mut self.result_memory)
    }

    /// Runs several statements in order, ignoring rows, and stops at the first error. What
    /// ran before it stays, as in SQLite's shell.
    pub async fn execute_script(&mut self, sql: &str) -> Result<()> {
        let statements = self.split(sql)?;
        parsing::aside(sql.len(), || self.check_rights_of_all(&statements))?;
        for statement in statements {
            self.execute(&statement, Params::default(), false).await?;
            // A statement may be answered without any wait.
            consume_budget().await;
        }
        Ok(())
    }

    /// Tells a statement's columns and parameters without running it.
    pub async fn describe(&mut self, sql: &str) -> Result<Described> {
        self.check_readable()?;
        if !self.freshness.is_any() && self.is_autocommit() {
            fresh::confirm_leadership(self.shared(), self.freshness).await?;
        }
        let described = self.describe_now(sql).await;
        self.shared().check_current()?;
        if self.freshness == Freshness::Linearizable {
            fresh::await_acknowledged(self.shared(), None).await?;
        }
        described
    }

    async fn describe_now(&mut self, sql: &str) -> Result<Described> {
        let (mut description, inspected) = match &self.transaction {
            // One that is suspended has not changed the schema.
            Some(transaction) if transaction.when_suspended(|_| ()).is_none() => {
                let (respond, answer) = oneshot::channel();
                let sql = sql.to_owned();
                (self.shared()).send_step(transaction, Step::Describe { sql, respond })?;
                answer.await.map_err(|_| transaction.why_ended())??
            }
            _ => self.describe_outside(sql).await?,
        };
        if let Some(written) = &inspected.parameters {
            description.parameters = written.names();
        }
        Ok(Described::new(
            description,
            &inspected,
            inspected.outline.verb,
        ))
    }

    /// The [epoch](Engine::epoch) of the positions in its results.
    pub fn epoch(&self) -> u64 {
        self.engine.epoch()
    }

    /// True while no transaction is open. One that this node has rolled back counts as open until its
    /// client ends it.
    pub fn is_autocommit(&self) -> bool {
        self.transaction.is_none() && self.ended.is_none()
    }

    /// What it knows of its client.
    pub fn state(&self) -> SessionState {
        SessionState {
            foreign_keys: self.foreign_keys,
            drops_cascade: self.drops_cascade,
            begin_immediate: self.begin_immediate,
            values: self.values,
        }
    }

    /// Goes on where another session of the same client stopped.
    pub fn restore(&mut self, state: SessionState) {
        self.foreign_keys = state.foreign_keys;
        self.drops_cascade = state.drops_cascade;
        self.begin_immediate = state.begin_immediate;
        self.values = state.values;
    }

    /// What a statement is, without running it, as far as the committed schema tells.
    pub fn classify(&self, sql: &str) -> Result<Kind> {
        if is_lock_command(sql) {
            return Ok(Kind::Read);
        }
        Ok(self
            .known_anyhow(&self.shared().facts.get(), sql)?
            .kind
            .clone())
    }

    /// The statements of a script, one by one.
    pub fn split(&self, sql: &str) -> Result<Vec<String>> {
        let limits = &self.shared().options.limits;
        parsing::aside(sql.len(), || statement_gate::split(sql, limits))
    }

    /// The session's last inserted row id.
    pub fn last_insert_rowid(&self) -> i64 {
        self.values.last_insert_rowid
    }

    /// Ends the session; an open transaction is rolled back.
    pub async fn close(self) {}

    /// Refuses a statement that goes beyond its rights, by itself or by what it sets off.
    pub fn check_rights(&self, kind: &Kind) -> Result<()> {
        let shared = self.shared();
        self.rights
            .check(kind, shared.facts.get().of_gate(), &shared.options)
    }

    /// Nothing of a script runs when a part of it may not.
    fn check_rights_of_all(&self, statements: &[String]) -> Result<()> {
        if self.rights == Rights::Schema {
            return Ok(());
        }
        // What is wrong otherwise is told when its turn comes.
        let mut kinds = statements.iter().filter_map(|sql| self.classify(sql).ok());
        kinds.try_for_each(|kind| self.check_rights(&kind))
    }

    async fn dispatch_fresh(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        want_rows: bool,
    ) -> (Asked, Result<ResultSet>) {
        let kind = self.classify(sql).ok();
        let reads =
            matches!(kind, Some(Kind::Read)) && !is_lock_command(sql) && self.ended.is_none();
        let begins = matches!(kind, Some(Kind::Begin(_) | Kind::Savepoint(_)));
        if (reads || begins)
            && self.is_autocommit()
            && let Err(error) = fresh::confirm_leadership(self.shared(), self.freshness).await
        {
            self.key = None;
            return (Asked::Read, Err(error));
        }
        let (asked, outcome) = self.dispatch(sql, options, params, want_rows).await;
        // An error of the statement itself can tell of rows and tables too.
        let position = match &outcome {
            _ if !reads || self.freshness != Freshness::Linearizable => return (asked, outcome),
            Ok(result) => result.position.filter(|_| self.is_autocommit()),
            Err(Error::Sql { .. }) => None,
            Err(_) => return (asked, outcome),
        };
        (
            asked,
            fresh::await_acknowledged(self.shared(), position)
                .await
                .and(outcome),
        )
    }

    async fn dispatch(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        want_rows: bool,
    ) -> (Asked, Result<ResultSet>) {
        let out_of_scope = || (Asked::Transaction, Err(idempotency::out_of_scope()));
        let key = self.key.take();
        let is_command = is_lock_command(sql);
        let table_locks = self.under_table_locks(is_command);
        if is_command {
            let outcome = Box::pin(self.lock_command(sql, &params)).await;
            if let Some(activity) = &self.activity {
                activity.note_session_locks(self.holds_session_locks());
            }
            return (Asked::Read, outcome);
        }
        if let Err(error) = self.check_table_locks(table_locks.as_ref()) {
            return (Asked::Read, Err(error));
        }
        if self.is_restricted()
            && let Err(error) = self.restrict(sql)
        {
            return (Asked::Read, Err(error));
        }
        if let Some(why) = self.ended.clone() {
            return (Asked::Transaction, self.after_end(sql, why));
        }
        if let Err(error) = self.shared().schema_changed.check(self.schema_read_at) {
            return (Asked::Read, Err(error));
        }
        // What cannot be told does not run.
        if self.rights != Rights::Schema
            && let Err(error) = self.classify(sql).and_then(|kind| self.check_rights(&kind))
        {
            return (Asked::Read, Err(error));
        }
        if self.transaction.is_some() {
            if key.is_some() {
                return out_of_scope();
            }
            if let Some(on) = statement_gate::strict_definitions(sql) {
                self.has_strict_definitions = on;
                return (Asked::Transaction, Ok(ResultSet::default()));
            }
            if self.ending.may_change()
                && let Ok(kind) = self.classify(sql)
            {
                self.ending.note(&kind);
            }
            let outcome = self.step(sql, options, params, want_rows).await;
            if let Err(why) = &outcome
                && is_not_its_own_doing(why, &self.remarks)
                && self.transaction.is_none()
            {
                self.ended = Some(why.clone());
                return (Asked::Transaction, self.after_end(sql, why.clone()));
            }
            return (Asked::Transaction, outcome);
        }
        let facts = self.shared().facts.get();
        let inspected = match self.inspect(&facts, sql, &options.plan) {
            Ok(inspected) => inspected,
            Err(error) => return (Asked::Read, Err(error)),
        };
        if matches!(
            inspected.kind,
            Kind::Read | Kind::Begin(_) | Kind::Savepoint(_)
        ) && !self.is_internal
            && let Err(error) = self.engine.store().permit(Purpose::Client)
        {
            return (Asked::Read, Err(error));
        }
        self.ending = Ending::of(&inspected.kind);
        if let (Kind::Begin(_), Some(Repeatable::Earlier { position, .. })) =
            (&inspected.kind, options.repeatable)
        {
            self.keep_snapshot(position);
        }
        match &inspected.kind {
            Kind::Empty => (Asked::Read, Ok(ResultSet::default())),
            Kind::Read if inspected.sql.contains(WORDS_PREFIX) => {
                let search = self.search(facts, sql, options, params, want_rows);
                (Asked::Read, Box::pin(search).await)
            }
            Kind::Read => {
                let outcome = match self.statement(inspected, options.report, params, want_rows) {
                    Ok(statement) => self.read(statement).await,
                    Err(error) => Err(error),
                };
                (Asked::Read, outcome)
            }
            Kind::Write(_) | Kind::Ddl(_) | Kind::HeaderPragma { .. } => {
                let outcome = match self.statement(inspected, options.report, params, want_rows) {
                    Ok(statement) => self.write(statement, facts, sql, key).await,
                    Err(error) => Err(error),
                };
                (Asked::Write, outcome)
            }
            Kind::Begin(_) | Kind::Savepoint(_) if key.is_some() => out_of_scope(),
            Kind::Begin(BeginKind::Deferred) if self.rights == Rights::Read => (
                Asked::Transaction,
                self.open_transaction("BEGIN READONLY", BeginKind::ReadOnly, &params)
                    .await,
            ),
            Kind::Begin(BeginKind::Deferred) if self.begin_immediate => (
                Asked::Transaction,
                self.open_transaction("BEGIN IMMEDIATE", BeginKind::Immediate, &params)
                    .await,
            ),
            Kind::Begin(BeginKind::Deferred) | Kind::Savepoint(_) => {
                // Its first write would be refused, and inside of a transaction nobody tries again.
                self.shared().expect_replicas().await;
                (
                    Asked::Transaction,
                    self.open_transaction(sql, BeginKind::Deferred, &params)
                        .await,
                )
            }
            Kind::Begin(kind) => (
                Asked::Transaction,
                self.open_transaction(sql, *kind, &params).await,
            ),
            Kind::ForeignKeys(set) => (Asked::Read, Ok(self.foreign_keys(*set))),
            Kind::Commit => outside("cannot commit - no transaction is active"),
            Kind::Rollback => outside("cannot rollback - no transaction is active"),
            Kind::Release(name) | Kind::RollbackTo(name) => {
                outside(&format!("no such savepoint: {name}"))
            }
        }
    }

    /// Nothing but the end of the transaction is taken, and a COMMIT did not commit.
    fn after_end(&mut self, sql: &str, why: Error) -> Result<ResultSet> {
        let kind = self.classify(sql);
        if kind.as_ref().is_ok_and(|kind| self.ending.is(kind)) {
            self.ended = None;
        }
        match kind {
            Ok(Kind::Rollback) => Ok(ResultSet::default()),
            _ => Err(why),
        }
    }

    fn explain(&mut self, sql: &str, error: Error) -> Error {
        let facts = self.shared().facts.get();
        let error = match std::mem::take(&mut self.is_error_final) {
            true => facts.of_gate().explain(error),
            // Only a violation has its statement parsed again.
            false if error.code().is_constraint() => {
                parsing::aside(sql.len(), || facts.explain(sql, error))
            }
            false => facts.explain(sql, error),
        };
        match &self.activity {
            Some(activity) => activity.explain(error),
            None => error,
        }
    }

    fn new_cancel(&self) -> Arc<Cancel> {
        let cancel: Arc<Cancel> =
            (self.activity.as_ref()).map_or_else(Arc::default, Activity::new_cancel);
        cancel.remarks.get_or_init(|| self.remarks.clone());
        let has_size_limit = self.shared().size_limit().is_some();
        cancel
            .has_size_limit
            .store(has_size_limit, Ordering::Relaxed);
        (cancel.drops_cascade).store(self.drops_cascade, Ordering::Relaxed);
        if !cancel.is_translated && !self.is_internal {
            let own = self.shared().tenant.as_ref().map(|it| it.quotes());
            let has_strict_definitions = self.has_strict_definitions || self.transaction.is_none();
            (cancel.quotes).get_or_init(|| {
                quotes::rule(
                    own,
                    self.shared().options.strict_quotes,
                    has_strict_definitions,
                )
            });
        }
        cancel
    }

    fn inspect(&self, facts: &Facts, sql: &str, options: &PlanOptions) -> Result<Arc<Known>> {
        let shared = self.shared();
        self.known(facts, sql, options).inspect_err(|error| {
            if let Error::Refused { reason, .. } = error {
                shared.counters.count(Family::Refused, reason);
            }
        })
    }

    fn statement(
        &self,
        inspected: Arc<Known>,
        report: Option<OnWarning>,
        params: Params,
        want_rows: bool,
    ) -> Result<Statement> {
        // Taken before the snapshot, so that no client takes older rows for those of this version.
        let settings = || Settings {
            foreign_keys: self.foreign_keys,
            defer_foreign_keys: false,
            data_version: self.shared().head.borrow().seq.to_sql(),
        };
        let bind = || statement_gate::bind_session(&inspected.sql, &self.values, &settings());
        let rewritten = inspected
            .uses_session_values
            .then(|| parsing::aside(inspected.sql.len(), bind))
            .transpose()?;
        Ok(Statement {
            inspected,
            rewritten,
            report,
            params,
            want_rows,
            values: self.values,
            cancel: self.new_cancel(),
        })
    }

    /// Runs a query of ours on a reader, past the gate.
    pub(crate) async fn read_own(
        &mut self,
        sql: &str,
        values: [crate::value::Value; 2],
    ) -> Result<ResultSet> {
        let known = Known::new(statement_gate::Inspected {
            kind: Kind::Read,
            sql: sql.to_owned(),
            uses_session_values: false,
            touches_session_triggers: false,
        });
        let statement = self.statement(Arc::new(known), None, Params::positional(values), true)?;
        self.read(statement).await
    }

    async fn read(&mut self, statement: Statement) -> Result<ResultSet> {
        if let Some(result) = self.engine.here().read(&statement) {
            self.result_memory = statement.cancel.take_memory();
            // Nothing was waited for, and many of them in a row must let others have their turn.
            consume_budget().await;
            self.shared().check_current()?;
            return Ok(result);
        }
        let guard = CancelOnDrop::new(statement.cancel.clone());
        let (respond, answer) = oneshot::channel();
        let bytes = statement.size_bytes();
        guard.note(Phase::WaitingForReader);
        self.push_read(ReadJob::Query { statement, respond }, bytes);
        let outcome = guard.answer(answer).await?.ok_or(Error::Closed)?;
        self.result_memory = guard.disarm();
        // An error, such as that of an unknown table, may be as outdated as rows.
        self.shared().check_current()?;
        outcome
    }

    /// A node replaces the index of a FULLTEXT key by itself, so a query that has lost it is planned again.
    async fn search(
        &mut self,
        mut facts: Arc<Facts>,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        want_rows: bool,
    ) -> Result<ResultSet> {
        /// The facts of a schema are published shortly after its commit.
        const FACTS_MAX: Duration = Duration::from_secs(5);
        let deadline = Instant::now() + FACTS_MAX;
        loop {
            let inspected = self.inspect(&facts, sql, &options.plan)?;
            let statement = self.statement(inspected, options.report, params.clone(), want_rows)?;
            let outcome = self.read(statement).await;
            let has_lost_index = matches!(&outcome, Err(Error::Sql { message, .. })
                if matches!(Mistake::of(message), Mistake::NoTable(it) if it.contains(WORDS_PREFIX)) && !sql.contains(WORDS_PREFIX));
            if !has_lost_index || Instant::now() >= deadline {
                return outcome;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
            facts = self.shared().facts.get();
        }
    }

    fn push_read(&self, job: ReadJob, bytes: usize) {
        /// An instant cannot be any time away.
        const FOR_EVER: Duration = Duration::from_secs(1 << 30);
        let shared = self.shared();
        self.engine.push_read(Waiting {
            job,
            bytes,
            deadline: Instant::now() + shared.options.read_wait_max.min(FOR_EVER),
            class: Class::Short,
            result_bytes: 0,
        });
    }

    /// Runs a write outside a transaction, again after each lock that it had to wait for.
    async fn write(
        &mut self,
        mut statement: Statement,
        facts: Arc<Facts>,
        sql: &str,
        key: Option<String>,
    ) -> Result<ResultSet> {
        let _unanswered = self.shared().admit()?;
        let once = key.map(|key| Once::new(key, sql, &statement)).transpose()?;
        let (inspected, want_rows) = (statement.inspected.clone(), statement.want_rows);
        let (report, mut waits) = (statement.report, None);
        let outcome = loop {
            let (cancel, once) = (statement.cancel.clone(), once.clone().map(Box::new));
            let outcome = self
                .send_write(statement, facts.clone(), sql, once, None)
                .await?;
            let Some((claim, params)) = cancel.take_blocked(&outcome) else {
                if outcome
                    .as_ref()
                    .is_err_and(|e| e.code() == ErrorCode::ForeignKey)
                {
                    // A deferred key fails after the statement has run.
                    self.values.changes = 0;
                } else {
                    self.keep_after_error(&outcome, &cancel);
                }
                break outcome;
            };
            let waits = waits.get_or_insert_with(|| self.waits());
            Box::pin(self.wait_for(waits, claim, sql.len() + params.size_bytes())).await?;
            statement = self.statement(inspected.clone(), report, params, want_rows)?;
        };
        drop(waits);
        let position = self.position_of(&outcome);
        let outcome = outcome.map(|reply| self.keep(reply));
        self.wait_for_replicas(position).await?;
        outcome
    }

    /// The inner error is the writer's answer.
    async fn send_write(
        &mut self,
        statement: Statement,
        facts: Arc<Facts>,
        sql: &str,
        once: Option<Box<Once>>,
        whole: Option<Arc<Whole>>,
    ) -> Result<Result<Reply>> {
        let guard = CancelOnDrop::new(statement.cancel.clone());
        let (respond, answer) = oneshot::channel();
        let job = WriteJob {
            statement,
            whole,
            owner: self.locks.owner,
            once,
            foreign_keys: self.foreign_keys,
            facts,
            schema_read_at: self.schema_read_at,
            original_sql: sql.to_owned(),
            queued: Instant::now(),
            respond,
            runtime: handing::runtime(),
        };
        if let Some(job) = self.engine.write_here(job) {
            guard.note(Phase::WaitingForLock);
            let bytes = job.size_bytes();
            self.shared().push_write(WriterJob::Write(job), bytes)?;
        }
        let outcome = guard.answer(answer).await?.ok_or_else(unanswered)?;
        self.result_memory = guard.disarm();
        Ok(outcome)
    }

    /// What replicas must hold before a write is answered. A violated constraint tells of rows
    /// that are there, and may have kept some (OR FAIL), so that answer waits for them too:
    /// a client that retries after an indeterminate answer relies on it.
    fn position_of(&self, outcome: &Result<Reply>) -> Option<Seq> {
        match outcome {
            Ok(reply) => reply.result.position,
            Err(error) if error.code().is_constraint() => Some(self.shared().head.borrow().seq),
            Err(_) => None,
        }
    }

    /// The last thing before an answer: until enough replicas hold what it stands for, and this
    /// node may still say so.
    async fn wait_for_replicas(&self, position: Option<Seq>) -> Result<()> {
        let Some(position) = position else {
            return Ok(());
        };
        let shared = self.shared();
        if shared.acks.awaits_any() {
            let started = Instant::now();
            if let Some(activity) = &self.activity {
                activity.note_phase(Phase::WaitingForReplicas);
            }
            shared.acks.wait(position).await?;
            let seconds = &shared.counters.ack_wait_seconds;
            seconds.observe_time(started.elapsed());
        }
        shared.confirm_commit()?;
        if shared.options.ack_missing > 0 {
            let answered = &shared.counters.answered_alone;
            answered.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Answers, and on outside a transaction sets, whether foreign keys are enforced.
    fn foreign_keys(&mut self, set: Option<bool>) -> ResultSet {
        if let Some(on) = set {
            (self.foreign_keys, self.drops_cascade) = (on, on);
            return ResultSet::default();
        }
        ResultSet::foreign_keys(self.foreign_keys)
    }

    fn keep(&mut self, reply: Reply) -> ResultSet {
        self.values = reply.values;
        reply.result
    }

    fn keep_after_error(&mut self, outcome: &Result<Reply>, cancel: &Cancel) {
        if outcome.is_err() {
            (self.values, self.is_error_final) =
                cancel.take_values().unwrap_or((self.values, false));
        }
    }

    async fn describe_outside(&self, sql: &str) -> Result<(Description, Arc<Known>)> {
        let sql = match self.transaction {
            Some(_) => parsing::aside(sql.len(), || {
                Wish::sql_for(sql, &self.shared().options.limits)
            }),
            None => sql.into(),
        };
        let inspected = self.inspect(&self.shared().facts.get(), &sql, &PlanOptions::PLAIN)?;
        if let Some(description) = describing::without_compiling(&inspected.kind) {
            return Ok((description, inspected));
        }
        let (respond, answer) = oneshot::channel();
        let sql = inspected.sql.clone();
        let bytes = sql.len();
        self.push_read(ReadJob::Describe { sql, respond }, bytes);
        let description = answer.await.map_err(|_| Error::Closed)??;
        Ok((description, inspected))
    }

    fn shared(&self) -> &Arc<Shared> {
        self.engine.shared()
    }
}

/// The writer answers everything but what it panicked at.
fn unanswered() -> Error {
    Error::Indeterminate(
        "the writer failed before it answered: the statement may or may not have been executed. Check before you \
         send it again"
            .into(),
    )
}

/// True for an error with which this node, and not the statement, has ended a transaction.
fn is_not_its_own_doing(error: &Error, remarks: &Remarks) -> bool {
    match error {
        Error::TransactionGone { code, .. } => {
            [ErrorCode::BusySnapshot, ErrorCode::Deadlock].contains(code)
                || remarks.lacked_undo.load(Ordering::Relaxed)
        }
        _ => matches!(
            error,
            Error::TransactionTimeout(_) | Error::Fenced(_) | Error::Closed
        ),
    }
}

fn outside(message: &str) -> (Asked, Result<ResultSet>) {
    let error = Error::Sql {
        code: ErrorCode::Error,
        message: message.to_owned(),
    };
    (Asked::Transaction, Err(error))
}
