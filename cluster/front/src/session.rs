//! Where a client's statements run: here, or on the primary.
//!
//! Any node takes any statement. On the primary a session is the engine's own. On a replica
//! the statement gate decides: what only reads runs here; what writes runs on the primary,
//! over a forwarded session. A transaction runs in one place from its beginning to its end,
//! reads included, because half of it elsewhere would see other rows.
//!
//! **Reading what was written.** An answer from the primary is held back until this node has
//! applied its position, so a client of this node reads what it wrote. When that takes
//! longer than [`ForwardLimits::applied_wait`] the answer is given anyway and says so; the
//! session then reads on the primary until this node has caught up.
//!
//! **Lost connections.** A call that was not sent failed and can be sent again (`handover`
//! does). One that was, outside a transaction or as its COMMIT, may have been carried
//! out: the client is told that nobody knows. Inside a transaction it has certainly not; the
//! transaction is gone, and the session refuses everything up to its ROLLBACK, so that the
//! rest of the transaction does not run outside of it.

mod currency;
mod default_transactions;
mod early_close;
mod forwarder;
mod fresh;
mod handover;
mod local;
mod locks;
mod membership;
mod moment;
mod place;
mod samples;
mod schema;
mod settings;
mod streaming;
mod switches;
mod temporary;
mod tracking;
mod transactions;
mod whole;

pub use currency::Currency;
pub use default_transactions::DefaultTransactions;
pub(crate) use early_close::Discards;
pub use forwarder::{ForwardLimits, Forwarder};
pub use locks::Parked;
pub(crate) use settings::Settings;
pub use temporary::{Claim, sweep_temporary};
pub use tidegate_replica::wire::Step;
pub(crate) use transactions::begins_with;

use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::ErrorCode;
use tidegate_engine::activity::{Activity, Outcome};
use tidegate_engine::ending::Ending;
use tidegate_engine::locking::{LockCommand, is_lock_command};
use tidegate_engine::memory::Reservation;
use tidegate_engine::parsing;
use tidegate_engine::result::{Described, Params, ResultSet};
use tidegate_engine::session::{Inspection, SessionState};
use tidegate_engine::statement_gate::{BeginKind, Kind};
use tidegate_engine::{Rights, Seq, Session as EngineSession, StatementOptions};
use tidegate_node::config::Transactions;
use tidegate_replica::sessions::activity::describe;
use tidegate_replica::sessions::remote_session::{CallError, RemoteSession};
use tidegate_replica::wire::{Answer, Call, Terms};

use crate::error::WireError;
use crate::position::Position;
use crate::results;
use forwarder::while_it_leads;
use local::Local;
use locks::Locks;
use place::{Place, Stake, may_end_transaction, place_outside, stake_inside};

/// The wait for an answer that has no time limit. Pings notice a primary that is gone.
const UNTIMED_DEADLINE: Duration = Duration::from_secs(7 * 86_400);

/// A client's session.
pub struct Session {
    local: Local,
    /// On a replica.
    forwarder: Option<Arc<Forwarder>>,
    forwarded: Forwarded,
    /// What ends that transaction for the client.
    ending: Ending,
    /// See [`Self::abandon`].
    abandoned: Option<Box<WireError>>,
    /// What the primary committed for this session and this node has not applied.
    pub awaited: Option<Seq>,
    /// Of the primary's last answer.
    answered_at: Option<Position>,
    /// Of the last one that was waited for.
    written_at: Option<Position>,
    /// Of the next statement.
    key: Option<String>,
    /// Of the statement that runs, see [`Self::execute_for_schema`].
    schema_read_at: Option<u64>,
    rights: Rights,
    /// For a while from then on it waits for no other primary.
    pinned: Option<Instant>,
    /// Of the results given since it was last taken.
    result_memory: Reservation,
    /// See `tracking`.
    activity: Option<Activity>,
    /// What Hrana's BEGIN IMMEDIATE begins.
    transactions: Transactions,
    locks: Locks,
    /// The TEMP tables of a Hrana stream, while it has any.
    temporary: Option<Box<temporary::Tables>>,
    /// The PRAGMAs that a Hrana stream has switched on.
    switches: switches::Switches,
    wish: fresh::Wish,
    /// See [`Self::end_if_it_joins_databases`].
    began_empty: bool,
    streamed: Option<Box<streaming::Streamed>>,
    /// The running statement is a step of a Hrana cursor, which can take its rows in pieces.
    pub(crate) is_for_cursor: bool,
    /// The primary has no time limit for the forwarded transaction.
    is_untimed: bool,
    /// The rows scanned since this was set to zero.
    pub(crate) rows_scanned: Option<u64>,
}

/// The transaction at the primary.
enum Forwarded {
    None,
    /// The last field counts it for [`Forwarder::has_transactions`].
    Open(Box<(String, RemoteSession, Option<Arc<()>>)>),
    /// It was rolled back behind the client's back, who has not said ROLLBACK yet.
    Lost,
}

impl Session {
    /// Of this node's engine, and on a replica with the way to the primary.
    pub fn new(local: EngineSession, forwarder: Option<Arc<Forwarder>>) -> Self {
        Self::of(Local::Open(Box::new(local)), forwarder)
    }

    fn of(local: Local, forwarder: Option<Arc<Forwarder>>) -> Self {
        Self {
            transactions: forwarder
                .as_ref()
                .map(|way| way.transactions.of_hrana())
                .unwrap_or_default(),
            locks: Locks::default(),
            temporary: None,
            switches: switches::Switches::default(),
            wish: fresh::Wish::default(),
            began_empty: false,
            streamed: None,
            is_for_cursor: false,
            is_untimed: false,
            rows_scanned: None,
            local,
            forwarder,
            forwarded: Forwarded::None,
            ending: Ending::default(),
            abandoned: None,
            awaited: None,
            answered_at: None,
            written_at: None,
            key: None,
            schema_read_at: None,
            rights: Rights::default(),
            pinned: None,
            result_memory: Reservation::default(),
            activity: None,
        }
    }

    /// What it runs from now on, here or at the primary, may do no more than this.
    pub fn set_rights(&mut self, rights: Rights) {
        self.rights = rights;
        if let Ok(local) = self.local.open() {
            local.set_rights(rights);
        }
    }

    /// False for what goes beyond its rights. What is wrong otherwise is told when its turn comes.
    pub fn may_run(&self, sql: &str) -> bool {
        let needed = || self.local.classify(sql).ok();
        self.rights == Rights::Schema
            || needed().is_none_or(|kind| self.local.check_rights(&kind).is_ok())
    }

    /// What belongs to its client.
    pub fn state(&self) -> SessionState {
        self.local.state()
    }

    /// Goes on where another session of the same client stopped.
    pub fn restore(&mut self, state: SessionState) {
        self.local.restore(state);
    }

    /// The next statement, if it writes, happens once however often it is sent under this key,
    /// to whichever node.
    pub fn set_key(&mut self, key: String) {
        self.key = Some(key);
    }

    /// True while no transaction is open. One that was lost counts as open until ROLLBACK.
    pub fn is_autocommit(&self) -> bool {
        matches!(self.forwarded, Forwarded::None) && self.local.is_autocommit()
    }

    /// A transaction is open at the primary, which runs several statements of it for one question.
    pub fn runs_ahead(&self) -> bool {
        let runs = matches!(&self.forwarded, Forwarded::Open(_));
        runs && self.key.is_none() && !self.wish.has_tightened()
    }

    /// The transaction is open behind this statement, too, if it succeeds.
    pub fn goes_on_behind(&self, sql: &str) -> bool {
        !transactions::is_own(sql)
            && !self.switches.any()
            && !self.may_name_temporary(sql)
            && !may_end_transaction(self.local.classify(sql).as_ref().ok())
    }

    /// False while this node has not applied what this session has committed.
    pub fn is_applied(&self) -> bool {
        self.awaited.is_none()
    }

    /// See [`EngineSession::keep_snapshot`].
    pub fn keep_snapshot(&mut self, position: u64) {
        if let Ok(local) = self.local.open() {
            local.keep_snapshot(position);
        }
    }

    /// The memory reserved for the results given so far. Keep it until they have been sent.
    pub fn take_result_memory(&mut self) -> Reservation {
        std::mem::take(&mut self.result_memory)
    }

    /// Runs one statement.
    pub fn execute(
        &mut self,
        sql: &str,
        params: Params,
        wants_rows: bool,
    ) -> impl Future<Output = Result<ResultSet, WireError>> {
        self.execute_with(sql, StatementOptions::NONE, params, wants_rows)
    }

    /// Runs one statement that has options. The session adds the PRAGMAs that its client has switched on.
    pub async fn execute_with(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        wants_rows: bool,
    ) -> Result<ResultSet, WireError> {
        let key = self.key.take();
        if self.has_more_rows() {
            self.abandon_rows().await;
        }
        self.require_database()?;
        let switched = self.with_switches(sql, options);
        let options = switched.as_deref().unwrap_or(options);
        if matches!(self.forwarded, Forwarded::Lost) {
            return self.after_loss(sql);
        }
        let _inspection = match parsing::is_large(sql.len()) {
            true => Box::pin(self.inspect_ahead(sql, options)).await,
            false => None,
        };
        self.settle_freshness(Some(sql)).await?;
        let stake = match self.place(sql) {
            Place::Here => {
                let local = self.local.open()?;
                local.set_key(key);
                local.expect_schema(self.schema_read_at);
                let before = local.rows_scanned();
                let outcome = local.execute_with(sql, options, params, wants_rows).await;
                if let (Ok(_), Some(rows)) = (&outcome, &mut self.rows_scanned) {
                    *rows += local.rows_scanned() - before;
                }
                self.result_memory.merge(local.take_result_memory());
                return outcome.map_err(|error| self.failed_here(error));
            }
            Place::There(stake) => stake,
        };
        // The primary refuses it as well, but may be far away.
        if self.rights != Rights::Schema
            && let Ok(kind) = self.local.classify(sql)
        {
            self.local.check_rights(&kind)?;
        }
        // Whatever begins a transaction or a savepoint commits nothing.
        if stake == Stake::Nothing {
            self.note(&[sql]);
        }
        let call = Call::Execute {
            sql: sql.to_owned(),
            options: options.clone(),
            params,
            wants_rows,
            key,
        };
        match self.forward(call, stake).await {
            Ok(Answer::Result(result)) => Ok(result),
            Ok(_) => Err(unexpected()),
            // A ROLLBACK that found its transaction gone has what it wanted.
            Err(error) if self.is_lost_by(&error) => self
                .after_loss(sql)
                .map_err(|lost| if error.code == lost.code { error } else { lost }),
            Err(error) => Err(error),
        }
    }

    /// While the result is held, questions about this large statement need no parsing.
    async fn inspect_ahead(
        &mut self,
        sql: &str,
        options: &StatementOptions,
    ) -> Option<Arc<Inspection>> {
        let local = self.local.open().ok()?;
        local.inspect_ahead(sql, &options.plan).await
    }

    /// Runs the first of these statements at once, where the session [runs ahead](Self::runs_ahead): each when the
    /// one before succeeded, and all with one question. Gives what became of them; of none if they have to be run
    /// one by one.
    pub async fn execute_ahead(&mut self, steps: Vec<Step>) -> Vec<Result<ResultSet, WireError>> {
        if steps.len() < 2 {
            return Vec::new();
        }
        let texts: Vec<String> = steps.iter().map(|step| step.sql.clone()).collect();
        let running = (self.begin(&texts[0]), Instant::now());
        let results = self.forward_ahead(steps, None).await;
        self.end_ahead(running, &texts, &results);
        results
    }

    /// Does the same for the steps of one statement, which were made for the schema at `read_at`.
    pub async fn forward_ahead(
        &mut self,
        steps: Vec<Step>,
        read_at: Option<u64>,
    ) -> Vec<Result<ResultSet, WireError>> {
        self.note(&Vec::from_iter(steps.iter().map(|step| step.sql.as_str())));
        self.schema_read_at = read_at;
        let answer = self.forward(Call::Batch(steps), Stake::Nothing).await;
        self.schema_read_at = None;
        answer.map_or_else(|error| vec![Err(error)], outcomes_of)
    }

    /// Runs several statements in order. A script that writes anywhere runs on the primary as
    /// a whole.
    pub async fn execute_script(&mut self, sql: &str) -> Result<(), WireError> {
        let running = self.begin(sql);
        let outcome = self.run_script(sql).await;
        self.end(running, outcome.as_ref().map(|()| Outcome::Rows(0)));
        outcome
    }

    async fn run_script(&mut self, sql: &str) -> Result<(), WireError> {
        self.require_database()?;
        if matches!(self.forwarded, Forwarded::Lost) {
            return self.after_loss(sql).map(drop);
        }
        if Box::pin(self.run_script_in_steps(sql)).await? {
            return Ok(());
        }
        self.settle_freshness(None).await?;

        if !parsing::aside(sql.len(), || self.is_script_for_primary(sql))? {
            let outcome = self.local.open()?.execute_script(sql).await;
            return outcome.map_err(|error| self.failed_here(error));
        }
        let stake = match self.forwarded {
            Forwarded::Open(_) => parsing::aside(sql.len(), || self.stake_of_script(sql))?,
            _ => Stake::Commit,
        };
        let statements = self.local.split(sql)?;
        self.note(&statements.iter().map(String::as_str).collect::<Vec<_>>());
        // It may end in any of its transactions.
        self.wish.only_reads = false;
        match self.forward(Call::Script(sql.to_owned()), stake).await {
            // Clients send ROLLBACK as a script too.
            Err(error) if self.is_lost_by(&error) => self.after_loss(sql).map(drop),
            outcome => outcome.map(drop),
        }
    }

    /// Of one inside a transaction.
    fn stake_of_script(&self, sql: &str) -> Result<Stake, WireError> {
        let (mut stake, mut is_over) = (Stake::Nothing, false);
        for sql in self.local.split(sql)? {
            let kind = self.local.classify(&sql).ok();
            stake = stake.max(stake_inside(kind.as_ref()));
            if is_over {
                // Behind a ROLLBACK each statement commits by itself.
                stake = stake.max(Stake::Release);
            }
            is_over |= matches!(kind, Some(Kind::Rollback));
        }
        Ok(stake)
    }

    /// The transaction is gone, and nothing of it took effect.
    fn is_lost_by(&self, error: &WireError) -> bool {
        matches!(self.forwarded, Forwarded::Lost) && error.code != ErrorCode::Indeterminate
    }

    /// Tells a statement's columns and parameters without running it.
    pub async fn describe(&mut self, sql: &str) -> Result<Described, WireError> {
        self.require_database()?;
        let resolved = self
            .may_name_temporary(sql)
            .then(|| self.resolved(sql))
            .flatten();
        let sql = self.text_to_describe(resolved.as_deref().unwrap_or(sql));
        if self.is_autocommit() {
            self.settle_freshness(Some(schema::PROBE)).await?;
        }
        let is_stale = !self.wish.unmet().is_any() && self.place(schema::PROBE) != Place::Here;
        match self.forwarded {
            Forwarded::None if !is_stale => {
                let outcome = self.local.open()?.describe(sql).await;
                // A statement that would be forwarded may need a table or column that has not arrived here yet.
                if outcome.is_ok() || self.place(sql) == Place::Here {
                    return outcome.map_err(|error| self.failed_here(error));
                }
            }
            // The native client describes its ROLLBACK before it sends it.
            Forwarded::Lost
                if self
                    .local
                    .classify(sql)
                    .is_ok_and(|kind| self.ending.is(&kind)) =>
            {
                return Ok(self.local.open()?.describe(sql).await?);
            }
            Forwarded::Lost => return Err(self.why_lost()),
            Forwarded::None | Forwarded::Open(_) => {}
        }
        let call = Call::Describe(sql.to_owned());
        match self.forward(call, Stake::Nothing).await? {
            Answer::Description(described) => Ok(described),
            _ => Err(unexpected()),
        }
    }

    /// Ends its transaction, if it has one. That fails only where the transaction is lost anyway.
    pub(crate) async fn roll_back(&mut self) {
        if !self.is_autocommit() {
            let outcome = self.execute("ROLLBACK", Params::default(), false).await;
            outcome.ok();
        }
    }

    /// Ends the session; an open transaction is rolled back.
    pub async fn close(self) {
        if let Local::Open(local) = self.local {
            local.close().await;
        }
    }

    /// Where the answer just given was made, if it has a sequence number or this node has yet to apply it.
    pub(crate) fn made_at(&self, seq: Option<Seq>) -> Option<Position> {
        let Some(seq) = seq else {
            return self.written_at.filter(|at| Some(at.seq) == self.awaited);
        };
        self.answered_at.filter(|at| at.seq == seq).or_else(|| {
            let epoch = self.local.peek().ok()?.epoch();
            Some(Position { epoch, seq })
        })
    }

    fn place(&mut self, sql: &str) -> Place {
        let Some(forwarder) = &self.forwarder else {
            return Place::Here;
        };
        if matches!(self.forwarded, Forwarded::Open(_)) {
            let kind = self.local.classify(sql).ok();
            if self.wish.only_reads && matches!(kind, Some(Kind::Commit)) {
                return Place::There(Stake::Nothing);
            }
            // A RELEASE that ends the transaction commits it.
            return Place::There(
                match kind.as_ref().is_some_and(|kind| self.ending.commits(kind)) {
                    true => Stake::Commit,
                    false => stake_inside(kind.as_ref()),
                },
            );
        }
        if is_lock_command(sql) && forwarder.is_needed() {
            return Place::There(Stake::Nothing);
        }
        if !self.local.is_autocommit() || !forwarder.is_needed() {
            return Place::Here;
        }
        if self
            .awaited
            .is_some_and(|position| forwarder.holds(position))
        {
            self.awaited = None;
        }
        let is_stale = !self.wish.unmet().is_any();
        // What the gate refuses is refused here, with the same words, unless this schema may be too old.
        let Ok(kind) = self.local.classify(sql) else {
            return match is_stale && self.local.peek().is_ok() {
                true => Place::There(Stake::Release),
                false => Place::Here,
            };
        };
        place_outside(
            &self.as_run(kind),
            is_stale
                || self.awaited.is_some()
                || forwarder.engine.is_behind()
                || self.holds_locks(),
        )
    }

    /// A read-only client begins a read-only transaction.
    fn as_run(&self, kind: Kind) -> Kind {
        match kind {
            Kind::Begin(BeginKind::Deferred) if self.rights == Rights::Read => {
                Kind::Begin(BeginKind::ReadOnly)
            }
            kind => kind,
        }
    }

    fn is_script_for_primary(&mut self, sql: &str) -> Result<bool, WireError> {
        if matches!(self.forwarded, Forwarded::Open(_)) {
            return Ok(true);
        }
        if !self.forwarder.as_ref().is_some_and(|way| way.is_needed()) {
            return Ok(false);
        }
        let statements = self.local.split(sql)?;
        let there = statements.iter().any(|sql| self.place(sql) != Place::Here);
        Ok(there)
    }

    /// These statements go to the primary, in this order. If their transaction is lost, it is known what ends it.
    fn note(&mut self, statements: &[&str]) {
        let bytes = statements.iter().map(|sql| sql.len()).sum();
        parsing::aside(bytes, || self.note_each(statements));
    }

    fn note_each(&mut self, statements: &[&str]) {
        let mut inside = matches!(self.forwarded, Forwarded::Open(_));
        if inside && !self.ending.may_change() {
            return;
        }
        for sql in statements {
            let Ok(kind) = self.local.classify(sql) else {
                continue;
            };
            match inside {
                true => self.ending.note(&kind),
                false => {
                    self.ending = Ending::of(&kind);
                    self.wish.only_reads = !self.wish.level().is_any()
                        && matches!(self.as_run(kind.clone()), Kind::Begin(BeginKind::ReadOnly));
                }
            }
            let begins = matches!(kind, Kind::Begin(_) | Kind::Savepoint(_));
            inside = (inside || begins) && !self.ending.is(&kind);
        }
    }

    /// Nothing but the end of the lost transaction is taken, and a COMMIT did not commit.
    fn after_loss(&mut self, sql: &str) -> Result<ResultSet, WireError> {
        let (kind, why) = (self.local.classify(sql), self.why_lost());
        if kind.as_ref().is_ok_and(|kind| self.ending.is(kind)) {
            (self.forwarded, self.abandoned) = (Forwarded::None, None);
        }
        match kind {
            Ok(Kind::Rollback) => Ok(ResultSet::default()),
            _ => Err(why),
        }
    }

    fn why_lost(&self) -> WireError {
        self.abandoned.as_deref().cloned().unwrap_or_else(lost)
    }

    /// Runs a call on the primary. If this future is dropped half-way the forwarded stream is
    /// too, which rolls back.
    ///
    /// Boxed: it is large, and would be a part of the future of every statement, also of one that runs here.
    fn forward(
        &mut self,
        call: Call,
        stake: Stake,
    ) -> Pin<Box<dyn Future<Output = Result<Answer, WireError>> + Send + '_>> {
        Box::pin(async move {
            let answer = self.ask_primary(call, stake).await;
            self.note_returned(answer.as_ref().err());
            answer.map_err(|error| self.wish.explain(error))
        })
    }

    async fn ask_primary(&mut self, call: Call, stake: Stake) -> Result<Answer, WireError> {
        let forwarder = self
            .forwarder
            .clone()
            .expect("a place elsewhere needs a way");
        let (of, mut remote, state) = match std::mem::replace(&mut self.forwarded, Forwarded::None)
        {
            Forwarded::Open(open) => {
                self.forwarded = Forwarded::Lost;
                (open.0, open.1, None)
            }
            _ if self.holds_locks() => {
                let mut held = self.locks.remote.take().ok_or_else(locks::lost)?;
                if !held.1.is_alive().await {
                    return Err(locks::lost());
                }
                (held.0, held.1, Some(self.local.state()))
            }
            _ => {
                // A node that is frozen or cut off does not answer, and this node may be chosen to take its
                // place meanwhile: for that its database must be closed, which this session holds open.
                let mut engine = forwarder.engine.clone();
                let (of, remote) = tokio::select! {
                    biased;
                    () = engine.closed() => return Err(not_ready("this node's database was closed")),
                    opened = forwarder.open() => opened?,
                };
                (of, remote, Some(self.local.state()))
            }
        };
        let inside = state.is_none();
        if inside && !remote.is_alive().await {
            return Err(lost());
        }
        remote.set_rights(self.rights);
        self.is_untimed = inside
            && (self.is_untimed
                || matches!(&call, Call::Execute { options, .. } if options.is_untimed));
        let deadline = match &call {
            _ if self.is_untimed => UNTIMED_DEADLINE,
            Call::Script(_) | Call::Batch(_) => forwarder.limits.script_deadline,
            _ => forwarder.limits.answer_deadline,
        };
        let deadline =
            deadline + (self.locks.timeout.max(self.locks.table_timeout)).unwrap_or_default();
        let may_hold_locks = self.holds_locks()
            || matches!(&call, Call::Execute { sql, .. } if is_lock_command(sql));
        // Other connections may begin their snapshots on this node, and expect the state that it has locked.
        let freezes = matches!(&call, Call::Execute { sql, .. } if sql == LockCommand::LockWrites.to_statement().0);
        let terms = Terms {
            schema_read_at: self.schema_read_at,
            client: self.activity.as_ref().map(describe),
            kill: None,
            lock_timeout: self.locks.timeout,
            table_lock_timeout: self.locks.table_timeout,
            freshness: self.wish.level(),
            wants_rows_scanned: self.rows_scanned.is_some(),
        };
        let asking = remote.ask(state, call, terms, deadline);
        let answer = while_it_leads(&forwarder, &of, asking).await;
        let answer = match answer {
            Ok(answer) => answer,
            Err(error) => return Err(self.failed(error, (of, remote), stake, inside)),
        };
        let scanned = self.rows_scanned.zip(answer.rows_scanned);
        self.rows_scanned = scanned.map(|(before, more)| before.saturating_add(more));
        let epoch = forwarder.epoch_of(&remote);
        let position = answer.position.map(|seq| Position { epoch, seq });
        self.answered_at = position.or(self.answered_at);
        self.local.restore(answer.state);
        self.result_memory.merge(remote.take_result_memory());
        match answer.is_autocommit {
            true => {
                self.forwarded = Forwarded::None;
                match may_hold_locks {
                    true => self.locks.remote = Some(Box::new((of, remote))),
                    false => forwarder.keep(of, remote),
                }
            }
            false => self.keep_open((of, remote)),
        }
        let has_run = match &answer.answer {
            Answer::Failed(failure) => failure.code != ErrorCode::SchemaChanged,
            Answer::Results(results, None) => !results.is_empty(),
            _ => true,
        };
        if let Some(position) = position.filter(|_| has_run && (stake != Stake::Nothing || freezes))
        {
            let applied = forwarder.wait_applied(position).await;
            self.awaited = (!applied).then_some(position.seq);
            self.written_at = Some(position);
        }
        match answer.answer {
            Answer::Failed(failure) => Err(failure.into()),
            answer => Ok(answer),
        }
    }

    fn keep_open(&mut self, (of, remote): (String, RemoteSession)) {
        let counted = self
            .forwarder
            .as_ref()
            .map(|it| it.open_transactions.clone());
        self.forwarded = Forwarded::Open(Box::new((of, remote, counted)));
    }

    /// Adds the cause to an error of this node's engine.
    fn failed_here(&self, error: tidegate_engine::Error) -> WireError {
        match self.local.peek() {
            Ok(local) => local.failure(error).into(),
            Err(_) => error.into(),
        }
    }

    fn failed(
        &mut self,
        error: CallError,
        remote: (String, RemoteSession),
        stake: Stake,
        inside: bool,
    ) -> WireError {
        match error {
            CallError::TooLarge(..) | CallError::Refused(_) => {
                if inside {
                    self.keep_open(remote);
                } else if self.holds_locks() {
                    self.locks.remote = Some(Box::new(remote));
                }
                match error {
                    CallError::Refused(failure) => failure.into(),
                    _ => WireError::new(ErrorCode::TooLarge, format!("{error}. Nothing was run")),
                }
            }
            CallError::Lost(_) if remote.1.lacked_memory() => {
                if stake == Stake::Commit {
                    self.forwarded = Forwarded::None;
                }
                results::no_memory_for_answer(stake != Stake::Nothing, inside)
            }
            CallError::NotSent(_) if inside => lost(),
            CallError::NotSent(_) => not_ready(format!("the primary was lost: {error}")),
            CallError::Lost(_) if stake != Stake::Nothing => {
                if stake == Stake::Commit {
                    // Over, one way or the other.
                    self.forwarded = Forwarded::None;
                }
                WireError::new(
                    ErrorCode::Indeterminate,
                    format!(
                        "the primary was lost before it answered ({error}): the statement may or may not have been \
                         executed. Check before you send it again"
                    ),
                )
            }
            CallError::Lost(_) if inside => lost(),
            CallError::Lost(_) => WireError::new(
                ErrorCode::NotReady,
                format!("the primary was lost: {error}. Nothing was changed; try again"),
            ),
        }
    }
}

/// Returns what became of the steps of a batch.
fn outcomes_of(answer: Answer) -> Vec<Result<ResultSet, WireError>> {
    let Answer::Results(results, failure) = answer else {
        return vec![Err(unexpected())];
    };
    let failure = failure.map(|failure| Err(failure.into()));
    results.into_iter().map(Ok).chain(failure).collect()
}

fn not_ready(why: impl std::fmt::Display) -> WireError {
    WireError::new(
        ErrorCode::NotReady,
        format!("{why}. Nothing was run; try again"),
    )
}

fn lost() -> WireError {
    WireError::new(
        ErrorCode::StreamLost,
        "the connection to the primary was lost, and the transaction with it: none of its \
         statements took effect. Roll back, or open a new stream, and run the transaction again",
    )
}

fn unexpected() -> WireError {
    WireError::new(
        ErrorCode::Indeterminate,
        "unexpected response from the primary: the statement may or may not have been executed. Check before you \
         send it again",
    )
}
