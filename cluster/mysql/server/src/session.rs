//! One client's session: statements in, answers out.
//!
//! What is about the session itself is answered here: variables, questions for them, transactions. The rest
//! becomes a plan (`sql`), whose steps go through the same [`Session`](RowSession) as those of every other
//! client: reads here, writes on the primary.
//!
//! The engine's session is opened with the first statement that needs it, and let go when the database is
//! closed for a moment: an idle client must not keep a replica from taking a snapshot.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tidegate_engine::activity::{Activity, Running, Scope};
use tidegate_engine::memory::Reservation;
use tidegate_engine::session::SessionState;
use tidegate_engine::{Freshness, Params, ResultSet, Seq, Value};
use tidegate_mysql_functions::errors;

use super::MysqlServer;
use super::by_row::RowWrite;
use super::diagnostics::Diagnostics;
use super::diagnostics::EmptyPage;
use super::dump_state::DumpState;
use super::error::{self, ends_transaction};
use super::function_results::Calls;
use super::handshake::Credential;
use super::mentions::reads_database_variable;
use super::planning::Verb;
use super::prepared::Prepared;
use super::program_state::{Programs, UsedVariables};
use super::selection::Selection;
use super::shared_snapshots::{ReadLock, Turn};
use super::takeover::Patience;
use super::temporary::Claim;
use super::transaction::{Lost, Transaction, lost};
use super::user_variables::{UserVariables, is_user_variable};
use tidegate_access::auth::Who;
use tidegate_front::authentication::note_refused;
use tidegate_front::session::Session as RowSession;
use tidegate_mysql_dialect::{Moment, MysqlError, Variant};
use tidegate_mysql_schema::wording::Wording;
use tidegate_mysql_wire::literals::{Rules, Slot, Statement};
use tidegate_mysql_wire::login::{VERSION, can};
use tidegate_mysql_wire::reply::{Answer, status};
use tidegate_mysql_wire::select_limit::{limit_listing, with_select_limit};
use tidegate_mysql_wire::session_commands::{Asked, Item, SessionCommand};
use tidegate_mysql_wire::value::{column, kind_of};
use tidegate_mysql_wire::variables::{Variables, system_name};

/// Who is at the other end.
#[derive(Debug, Clone)]
pub struct Client {
    /// If authentication was required.
    pub who: Who,
    /// The credential, for checking it again.
    pub credential: Credential,
    /// `name@host`.
    pub user: String,
    /// The client's capabilities.
    pub can: u32,
    /// The connection's id.
    pub connection: u32,
}

/// A result with rows still to come.
#[derive(Default)]
pub(super) struct Streamed {
    /// Its turn in a shared snapshot, if it reads one.
    pub(super) turn: Option<Turn>,
    pub(super) running: Option<Running>,
    /// The piece that is being sent is too small to keep memory from other results.
    pub(super) may_pause: bool,
}

/// See the module's head.
pub struct Session {
    /// Of the database in which it is.
    pub(super) server: Arc<MysqlServer>,
    /// Of `default`.
    pub(super) root: Arc<MysqlServer>,
    pub(super) selection: Selection,
    pub(super) client: Client,
    /// Of the connection: it outlasts a reset and a change of user.
    pub(super) activity: Activity,
    pub(super) variables: Variables,
    pub(super) user_variables: UserVariables,
    /// A row that ends with what the running statement has assigned with `:=`, by the numbers of its variables.
    pub(super) assigned: Vec<Value>,
    pub(super) prepared: Prepared,
    pub(super) programs: Programs,
    pub(super) transaction: Transaction,
    /// Where the schema was read for the steps that are being taken, if the engine is to check that.
    pub(super) schema_read_at: Option<u64>,
    /// The client has ended its transaction with RELEASE.
    pub(super) is_released: bool,
    /// Its temporary tables.
    pub(super) temporary: Vec<Claim>,
    /// Those in other databases.
    pub(super) temporary_elsewhere: Vec<Claim>,
    pub(super) database: Option<String>,
    /// Open while the engine is, from the first statement that needs it.
    pub(super) rows: Option<RowSession>,
    /// It held locks when it had to let go of the engine.
    pub(super) dropped_locks: bool,
    /// The client has set `innodb_lock_wait_timeout`.
    pub(super) has_lock_timeout: bool,
    /// The running statement has said `WAIT n`.
    pub(super) own_lock_wait: Option<Duration>,
    pub(super) read_lock: Option<ReadLock>,
    /// Of its results from a shared snapshot.
    pub(super) shared_memory: Reservation,
    /// The rows of the running statement go to the client, and nowhere else.
    pub(super) is_for_client: bool,
    /// The result of the running step may be streamed.
    pub(super) may_stream: bool,
    pub(super) streamed: Option<Box<Streamed>>,
    /// A transaction stands for the locks of `LOCK TABLES`.
    pub(super) is_locked: bool,
    /// Steps of a statement are being taken, or were broken off.
    pub(super) is_half_way: bool,
    /// A transaction was rolled back behind the client's back, who has not ended it yet.
    pub(super) lost: Option<Lost>,
    /// What its last session of rows had committed, and this node had not applied.
    pub(super) awaited: Option<Seq>,
    pub(super) diagnostics: Diagnostics,
    pub(super) last_id: i64,
    pub(super) row_count: i64,
    pub(super) found_rows: i64,
    pub(super) empty_page: Option<EmptyPage>,
    /// The last error means that nothing was run, because nobody could run it.
    pub(super) nobody_could: bool,
    /// Which plan of the running statement is tried.
    pub(super) variant: Variant,
    /// How the client wrote the select lists of the running statement.
    pub(super) wording: Option<Arc<Wording>>,
    /// The stored functions that the running query calls.
    pub(super) stored_calls: Option<Box<Calls>>,
    /// The running writes with triggers or stored functions, from the outermost on.
    pub(super) row_writes: Vec<RowWrite>,
    pub(super) restoring: DumpState,
    /// Its row goes to user variables.
    pub(super) is_for_variables: bool,
    /// The client has named ONLY_FULL_GROUP_BY in a SET. As a part of the default it is not enforced: applications
    /// that were written for MariaDB or for earlier releases do not expect it.
    pub(super) enforces_grouping: bool,
}

impl Session {
    /// The memory reserved for the rows of its answers so far. Keep it until they have been sent.
    pub(super) fn take_result_memory(&mut self) -> Reservation {
        let mut memory = std::mem::take(&mut self.shared_memory);
        if let Some(rows) = &mut self.rows {
            memory.merge(rows.take_result_memory());
        }
        memory
    }

    /// A fresh one.
    pub fn new(server: Arc<MysqlServer>, client: Client) -> Self {
        let id = match client.credential {
            Credential::Vouched(..) => tidegate_engine::activity::next_id(),
            _ => client.connection,
        };
        let activity = Activity::with_id(client.listed(), id);
        Self::with_activity(server, client, activity)
    }

    fn with_activity(server: Arc<MysqlServer>, client: Client, activity: Activity) -> Self {
        Self {
            activity,
            variables: Variables::new(&server.variables()),
            user_variables: UserVariables::new(server.front.bodies.retained()),
            prepared: Prepared::new(server.front.bodies.retained()),
            programs: Programs::default(),
            root: server.clone(),
            selection: Selection::new(client.who.role),
            temporary_elsewhere: Vec::new(),
            server,
            client,
            transaction: Transaction::default(),
            schema_read_at: None,
            is_released: false,
            assigned: Vec::new(),
            temporary: Vec::new(),
            database: None,
            rows: None,
            dropped_locks: false,
            has_lock_timeout: false,
            own_lock_wait: None,
            read_lock: None,
            shared_memory: Reservation::default(),
            is_for_client: false,
            may_stream: false,
            streamed: None,
            is_locked: false,
            is_half_way: false,
            lost: None,
            awaited: None,
            diagnostics: Diagnostics::default(),
            last_id: 0,
            row_count: -1,
            found_rows: 0,
            empty_page: None,
            nobody_could: false,
            variant: Variant::Usual,
            wording: None,
            stored_calls: None,
            row_writes: Vec::new(),
            restoring: DumpState::default(),
            is_for_variables: false,
            enforces_grouping: false,
        }
    }

    /// Forgets everything but who the client is, as CHANGE_USER asks.
    pub async fn renew(&mut self, client: Client) {
        self.leave().await;
        self.activity.set_client(client.listed());
        self.activity.note_no_transaction();
        self.activity.set_database(None);
        let fresh = Self::with_activity(self.root.clone(), client, self.activity.clone());
        let before = std::mem::replace(self, fresh);
        if let Some(rows) = before.rows {
            rows.close().await;
        }
    }

    /// How long a client may be silent.
    pub fn wait_timeout_s(&self) -> u64 {
        self.variables.usual().wait_timeout_s
    }

    /// Bits that each answer tells.
    pub fn status(&self) -> u16 {
        let is_open = self.lost.is_some() || self.is_in_transaction();
        let mut bits = 0;
        if self.variables.usual().autocommit {
            bits |= status::AUTOCOMMIT;
        }
        if is_open && !self.is_locked {
            bits |= status::IN_TRANSACTION;
        }
        if self.rules().no_escapes {
            bits |= status::NO_BACKSLASH_ESCAPES;
        }
        bits
    }

    /// How strings are read.
    pub fn rules(&self) -> Rules {
        self.variables.rules()
    }

    /// True while it keeps the engine from being closed.
    pub fn holds_engine(&self) -> bool {
        self.rows.is_some() || self.read_lock.is_some() || self.transaction.joined.is_some()
    }

    /// Lets go of it; an open transaction is lost.
    pub fn release(&mut self) {
        self.dropped_locks |= self.read_lock.take().is_some() || self.holds_locks();
        self.transaction.joined = None;
        if let Some(streamed) = &mut self.streamed {
            streamed.turn = None;
        }
        if self.has_engine_transaction() && self.transaction.reading.is_none() {
            self.lost = Some(Lost::Untold);
            self.activity.note_no_transaction();
        }
        if let Some(rows) = self.rows.take() {
            self.awaited = rows.awaited;
        }
    }

    /// Answers one statement. `given` are the client's parameters.
    pub async fn answer(
        &mut self,
        statement: &Statement,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        // A packet may hold a million statements that wait for nothing.
        tokio::task::coop::consume_budget().await;
        if statement.is_procedural() {
            return self.answer_procedural(statement, given).await;
        }
        let evaluates = std::mem::take(&mut self.programs.evaluates);
        self.own_lock_wait = statement.lock_wait;
        if reads_database_variable(statement) {
            let mut definitions = Box::pin(self.local_schema()).await?.definitions;
            if !self.freshness().is_any() {
                definitions = Box::pin(self.definitions_seen()).await?;
            }
            self.variables
                .set_database_charset(definitions.charset().resolved());
        }
        if self.empty_page.is_some() && self.lost.is_none() {
            Box::pin(self.count_skipped_rows(&statement.shape)).await?;
        }
        // The last statement may have been killed.
        (self.is_for_variables, self.is_for_client) = (false, false);
        let mut has_span = false;
        let answer = match SessionCommand::read(statement)? {
            Some(order) => {
                // The query of an expression runs in the span of its operation.
                has_span = !evaluates && self.want_span();
                self.diagnostics.note_command(&order);
                self.note_for_restoring(&order);
                Box::pin(self.order(order, given)).await
            }
            None if self.lost.is_some() => Err(lost()),
            None if let Some(databases) = self.taker_of(&statement.shape) => {
                let values = self.values(statement, given)?;
                Box::pin(self.order_database(&databases, &statement.shape, &values)).await
            }
            None => {
                self.programs.variables = UsedVariables::of(statement);
                let inlined = self.user_variables.inlined(statement);
                let inlined = inlined.filter(|inlined| {
                    matches!(Verb::of(&inlined.shape), Verb::Reads | Verb::Writes)
                });
                let statement = inlined.as_ref().unwrap_or(statement);
                self.wording = statement.wording();
                let values = self.values(statement, given)?;
                // Any other statement ends with its plan, which has a frame of its own.
                let assigns = !statement.into.is_empty() || !statement.assigned.is_empty();
                has_span = assigns && !evaluates && self.want_span();
                match statement.shape.split_at_checked(3) {
                    _ if self.checks_safety()
                        && let Err(refusal) =
                            Box::pin(self.check_safety(&statement.shape, &values)).await =>
                    {
                        Err(refusal)
                    }
                    // A question whose answer nobody wants.
                    Some((word, rest)) if word.trim_end().eq_ignore_ascii_case("DO") => {
                        let asked = self.planned(&format!("SELECT {rest}"), &values).await;
                        asked.map(|_| Answer::NOTHING)
                    }
                    _ => {
                        let is_direct = self.programs.running.is_empty() && !evaluates;
                        let limit = self.variables.usual().select_limit.filter(|_| is_direct);
                        let limited =
                            limit.and_then(|limit| with_select_limit(&statement.shape, limit));
                        let shape = limited.as_ref().unwrap_or(&statement.shape);
                        self.is_for_variables = evaluates || !statement.into.is_empty();
                        self.is_for_client = is_direct
                            && !self.is_for_variables
                            && statement.assigned.is_empty()
                            && limit.is_some() == limited.is_some();
                        let mut answer = self.planned_or_restored(shape, &values).await;
                        (self.is_for_variables, self.is_for_client) = (false, false);
                        if let (Some(limit), Ok(Answer::Rows { rows, .. })) = (limit, &mut answer) {
                            limit_listing(shape, limit, rows);
                        }
                        answer
                    }
                }
            }
        };
        self.wording = None;
        if self.streamed.is_some() && !matches!(answer, Ok(Answer::Rows { .. })) {
            Box::pin(self.abandon_rows()).await;
        }
        let mut answer = self.assign(statement, answer);
        if has_span {
            answer = self.close_span(answer).await;
        }
        // The statement that runs a trigger or a function may try again.
        if answer.as_ref().is_err_and(ends_transaction) && self.programs.within().is_none() {
            Box::pin(self.lose()).await;
        }
        let answer = answer?;
        self.note_row_count(&answer);
        Ok(answer)
    }

    /// Sets what `ROW_COUNT()` returns after this answer.
    pub(super) fn note_row_count(&mut self, answer: &Answer) {
        match answer {
            Answer::Done { changes, .. } => self.row_count = changes.cast_signed(),
            Answer::Rows { .. } => self.row_count = -1,
        }
    }

    /// What stands for each `?` of the shape.
    pub(super) fn values(
        &self,
        statement: &Statement,
        given: &[Value],
    ) -> Result<Vec<Value>, MysqlError> {
        let mut given = given.iter();
        let values = statement.slots.iter().map(|slot| match slot {
            Slot::Literal(value, _) => Ok(value.clone()),
            Slot::Variable(name) if is_user_variable(name) => {
                Ok(self.user_variables.get(name).value)
            }
            Slot::Variable(name) => self.system_variable(name),
            Slot::Given => given.next().cloned().ok_or_else(|| {
                let message = "You have an error in your SQL syntax near '?'";
                MysqlError::of(errors::PARSE_ERROR, message)
            }),
        });
        values.collect()
    }

    /// What a session knows when it runs a plan.
    pub(super) fn moment<'a>(&'a self, now_us: i64, kept: &'a [Value]) -> Moment<'a> {
        Moment {
            now_us,
            zone_s: self
                .variables
                .zone()
                .offset_at(now_us.div_euclid(1_000_000)) as i32,
            last_id: self.last_id,
            row_count: self.row_count,
            found_rows: self.found_rows,
            connection: self.client.connection,
            user: &self.client.user,
            kept,
        }
    }

    /// Microseconds since 1970, or what the client has set for them.
    pub(super) fn now_us(&self) -> i64 {
        if let Some(write) = self.row_writes.first() {
            return write.now_us;
        }
        if let Some(load) = &self.programs.load {
            return load.now_us;
        }
        if self.programs.within().is_some() {
            return self.programs.now_us;
        }
        if let Some(set) = self.variables.usual().timestamp_us {
            return set;
        }
        let now = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        i64::try_from(now.as_micros()).unwrap_or(i64::MAX)
    }

    pub(super) async fn order(
        &mut self,
        order: SessionCommand,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        match order {
            SessionCommand::Begin {
                read_only,
                snapshot,
            } => {
                if self.read_lock.is_none() {
                    Box::pin(self.unlock_tables()).await?;
                }
                self.start(read_only, snapshot).await?;
            }
            SessionCommand::End {
                keeps,
                chain,
                release,
            } => {
                self.finish(keeps, chain).await?;
                self.is_released = release;
            }
            SessionCommand::Lock { tables, wait_s } => {
                Box::pin(self.lock_tables(&tables, wait_s)).await?
            }
            SessionCommand::ReadLock => Box::pin(self.take_read_lock()).await?,
            SessionCommand::Unlock => Box::pin(self.unlock_tables()).await?,
            SessionCommand::Use(name) => Box::pin(self.choose(&name)).await?,
            SessionCommand::Set(assignments) => Box::pin(self.set(assignments, given)).await?,
            SessionCommand::Ask(items) => return self.ask(&items),
            SessionCommand::Warnings {
                only_errors,
                offset,
                limit,
            } => return Ok(self.diagnostics.shown(only_errors, offset, limit)),
            SessionCommand::Processes { is_full } => {
                let (columns, rows) = self.process_list(is_full).shown();
                return Ok(Answer::Rows { columns, rows });
            }
            SessionCommand::Kill { id, only_statement } => {
                let id = Box::pin(self.evaluate(&id, &mut &*given)).await?.value;
                let scope = match only_statement {
                    true => Scope::Statement,
                    false => Scope::Session,
                };
                Box::pin(self.kill(&id, scope)).await?;
            }
            SessionCommand::Savepoint(name) => self.savepoint("SAVEPOINT", &name).await?,
            SessionCommand::RollbackTo(name) => self.savepoint("ROLLBACK TO", &name).await?,
            SessionCommand::Release(name) => self.savepoint("RELEASE", &name).await?,
        }
        Ok(Answer::NOTHING)
    }

    pub(super) fn ask(&self, items: &[Item]) -> Result<Answer, MysqlError> {
        let values = items.iter().map(|item| match &item.asks {
            Asked::Variable(written) if is_user_variable(written) => {
                let own = self.user_variables.get(written);
                Ok(own.digits.map_or(own.value, Value::Text))
            }
            Asked::Variable(written) => self.system_variable(written),
            Asked::Function(name) => Ok(match name.as_str() {
                "VERSION" => Value::from(VERSION),
                "DATABASE" | "SCHEMA" => self.database.clone().map_or(Value::Null, Value::Text),
                "CONNECTION_ID" => Value::Integer(i64::from(self.client.connection)),
                "LAST_INSERT_ID" => Value::Integer(self.last_id),
                "FOUND_ROWS" => Value::Integer(self.found_rows),
                "ROW_COUNT" => Value::Integer(self.row_count),
                _ => Value::from(self.client.user.as_str()),
            }),
        });
        let values: Vec<Value> = values.collect::<Result<_, _>>()?;
        let columns = items.iter().zip(&values);
        let columns = columns.map(|(item, value)| column(&item.name, kind_of([value].into_iter())));
        Ok(Answer::Rows {
            columns: columns.collect(),
            rows: vec![values],
        })
    }

    /// The session that runs statements, opened where there is none.
    pub(super) fn rows(&mut self) -> Result<&mut RowSession, MysqlError> {
        if self.dropped_locks {
            let message = "Server shutdown in progress (this node closed its database, which ended this session's locks or temporary tables)";
            return Err(MysqlError::of(errors::SERVER_SHUTDOWN, message));
        }
        if self.rows.is_none() {
            // A new member may have learnt of its shard since the statement was routed.
            let is_unsure = !self.root.has_default() && !self.is_pinned();
            if Arc::ptr_eq(&self.server, &self.root) && (is_unsure || self.is_in_foreign()) {
                return Err(error::closing(
                    "this node has joined a shard: connect again",
                ));
            }
            let opened = self.server.front.open_session(&self.client.who);
            let mut rows = opened.map_err(|error| self.refusal(&error))?;
            let state = SessionState {
                begin_immediate: true,
                foreign_keys: self.variables.usual().foreign_key_checks,
                ..rows.state()
            };
            rows.restore(state);
            rows.set_activity(self.activity.clone());
            rows.awaited = self.awaited.take();
            self.rows = Some(rows);
        }
        let level = self.freshness();
        let rows = self.rows.as_mut().expect("opened above");
        rows.set_freshness(level);
        Ok(rows)
    }

    /// The stricter of its variable's level and its token's.
    pub(super) fn freshness(&self) -> Freshness {
        let own = self
            .variables
            .freshness()
            .and_then(|text| text.parse().ok());
        self.selection
            .scope
            .freshness()
            .min(own.unwrap_or_default())
    }

    /// One statement of the engine.
    pub(super) async fn execute(
        &mut self,
        sql: &str,
        values: Vec<Value>,
        wants_rows: bool,
    ) -> Result<ResultSet, MysqlError> {
        self.hold_if_needed().await?;
        let params = Params::positional(values);
        // A refused COMMIT has ended its transaction, and would find none the next time.
        self.nobody_could = !self.has_engine_transaction();
        let (of_rows, of_tables) = match self.own_lock_wait {
            Some(own) => (Some(own), None),
            None => (self.lock_timeout(), self.variables.usual().table_lock_wait),
        };
        let rows = self.rows()?;
        rows.set_lock_timeout(of_rows);
        rows.set_table_lock_timeout(of_tables);
        let read_at = self.schema_read_at;
        // Each caller up to the connection would hold, and copy for each statement, all of this future.
        let (streams, rows) = (self.may_stream && wants_rows, self.rows()?);
        let outcome = match streams {
            true => Box::pin(rows.execute_streaming(sql, params, read_at)).await,
            false => Box::pin(rows.execute_for_schema(sql, params, wants_rows, read_at)).await,
        };
        if rows.has_more_rows() {
            self.streamed = Some(Box::default());
        }
        outcome.map_err(|error| {
            note_refused(self.client.who.name.as_deref(), &error);
            self.nobody_could &= self
                .rows
                .as_ref()
                .is_some_and(|rows| rows.awaits_takeover(&error));
            self.refusal(&error)
        })
    }

    /// The same without values and rows.
    pub(super) async fn run(&mut self, sql: &str) -> Result<(), MysqlError> {
        self.run_with(sql, &[]).await
    }

    /// The same with values.
    pub(super) async fn run_with(&mut self, sql: &str, values: &[Value]) -> Result<(), MysqlError> {
        let mut patience = Patience::default();
        loop {
            match self.execute(sql, values.to_vec(), false).await {
                Err(_) if Box::pin(self.may_try_again(&mut patience)).await => {}
                ran => return ran.map(drop),
            }
        }
    }

    pub(super) fn refusal(&self, error: &tidegate_front::error::WireError) -> MysqlError {
        error::refusal_with(
            error,
            self.activity.interruption(),
            &self.server.config.database,
        )
    }

    /// The value of `@@x`.
    pub(super) fn system_variable(&self, written: &str) -> Result<Value, MysqlError> {
        let count = self.diagnostics.variable(written);
        match system_name(written).as_str() {
            "identity" | "last_insert_id" => Ok(Value::Integer(self.last_id)),
            "pseudo_thread_id" => Ok(Value::Integer(self.client.connection.into())),
            _ => count.map_or_else(|| self.variables.get(written), Ok),
        }
    }

    /// Ends a statement. Gives the number of warnings and the text for its reply.
    pub(super) fn conclude(&mut self, error: Option<&MysqlError>) -> (u16, String) {
        self.diagnostics.conclude(&self.variables, error)
    }

    /// True when the client counts rows that were found instead of changed.
    pub(super) fn counts_found(&self) -> bool {
        self.client.can & can::FOUND_ROWS != 0
    }
}
