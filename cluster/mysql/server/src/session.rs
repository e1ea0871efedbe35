//! What a client's connection keeps from one statement to the next: who the client is, its variables, its prepared
//! statements and its database.
//!
//! Nothing here reaches the engine. A [`Transaction`](crate::transaction::Transaction) does that, and only reads the
//! session. An [`Execution`](crate::statement::Execution) borrows both for one statement.

pub(crate) mod defaults;
mod packing;
mod processes;
mod programs;
pub(crate) mod routing;
pub(crate) mod selection;
pub(crate) mod settings;
mod sharding;
mod surveying;
pub(crate) mod visiting;

use std::sync::Arc;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use tidegate_access::auth::Who;
use tidegate_engine::activity::Activity;
use tidegate_engine::{Freshness, Rights, Value};
use tidegate_mysql_dialect::{Moment, MysqlError};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::literals::{Rules, Slot, Statement};
use tidegate_mysql_wire::login::{VERSION, can};
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::{Asked, Item};
use tidegate_mysql_wire::value::{column, kind_of};
use tidegate_mysql_wire::variables::{Variables, system_name};

use super::MysqlServer;
use super::credential::Credential;
use super::error::refusal;
use super::history::History;
use super::prepared::Prepared;
use super::user_variables::{UserVariables, is_user_variable};
use defaults::Defaults;
use selection::Selection;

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

/// See the module's head.
pub struct Session {
    /// Of the database in which it is.
    server: Arc<MysqlServer>,
    /// Of `default`.
    root: Arc<MysqlServer>,
    /// The database that the client has selected.
    database: Option<String>,
    selection: Selection,
    client: Client,
    /// Of the connection: it outlasts a reset and a change of user.
    activity: Activity,
    variables: Variables,
    defaults: Defaults,
    user_variables: UserVariables,
    prepared: Prepared,
    history: History,
    /// The client has set `innodb_lock_wait_timeout`.
    has_lock_timeout: bool,
    /// The client has named ONLY_FULL_GROUP_BY in a SET. As a part of the default it is not enforced: applications
    /// that were written for MariaDB or for earlier releases do not expect it.
    enforces_grouping: bool,
    /// When the running statement began, this node's definitions may have been older than its reads may be.
    reads_fresh: bool,
    /// It is serial only because a member may still run release 0.5.0.
    awaits_upgrade: bool,
    /// The client has ended its transaction with RELEASE.
    is_released: bool,
    /// The time at which `sql.statement_timeout` ends its running programs.
    program_deadline: Option<Instant>,
    /// The node itself converts this early table, and no operator has agreed to any consequence.
    pub(crate) converted_table: Option<String>,
}

impl Session {
    /// A fresh one.
    pub(crate) fn new(server: Arc<MysqlServer>, client: Client) -> Self {
        let id = match client.credential {
            Credential::Vouched(..) => tidegate_engine::activity::next_id(),
            _ => client.connection,
        };
        let activity = Activity::with_id(client.listed(), id);
        Self::with_activity(server, client, activity)
    }

    fn with_activity(server: Arc<MysqlServer>, client: Client, activity: Activity) -> Self {
        let variables = Variables::new(&server.variables());
        let has_choice = server.front.transactions().chosen.is_some();
        Self {
            activity,
            reads_fresh: false,
            awaits_upgrade: !has_choice && !variables.usual().is_concurrent,
            variables,
            defaults: Defaults::default(),
            user_variables: UserVariables::new(server.front.bodies.retained()),
            prepared: Prepared::new(server.front.bodies.retained()),
            history: History::default(),
            root: server.clone(),
            selection: Selection::new(client.who.role),
            server,
            client,
            database: None,
            has_lock_timeout: false,
            enforces_grouping: false,
            is_released: false,
            program_deadline: None,
            converted_table: None,
        }
    }

    /// Forgets everything but who the client is, as CHANGE_USER asks.
    pub(crate) fn renew(&mut self, client: Client) {
        self.activity.set_client(client.listed());
        self.activity.note_no_transaction();
        self.activity.set_database(None);
        *self = Self::with_activity(self.root.clone(), client, self.activity.clone());
    }

    /// The same for RESET CONNECTION, which keeps the selected database.
    pub(crate) fn reset(&mut self) {
        let selected = (self.database.take(), self.selection.was_dropped);
        self.renew(self.client.clone());
        (self.database, self.selection.was_dropped) = selected;
    }

    /// The server of the database in which it is.
    pub(crate) fn server(&self) -> &Arc<MysqlServer> {
        &self.server
    }

    /// The server of `default`.
    pub(crate) fn root(&self) -> &Arc<MysqlServer> {
        &self.root
    }

    pub(crate) fn client(&self) -> &Client {
        &self.client
    }

    pub(crate) fn activity(&self) -> &Activity {
        &self.activity
    }

    pub(crate) fn variables(&self) -> &Variables {
        &self.variables
    }

    pub(crate) fn user_variables(&self) -> &UserVariables {
        &self.user_variables
    }

    pub(crate) fn user_variables_mut(&mut self) -> &mut UserVariables {
        &mut self.user_variables
    }

    pub(crate) fn prepared(&self) -> &Prepared {
        &self.prepared
    }

    pub(crate) fn prepared_mut(&mut self) -> &mut Prepared {
        &mut self.prepared
    }

    pub(crate) fn history(&self) -> &History {
        &self.history
    }

    pub(crate) fn history_mut(&mut self) -> &mut History {
        &mut self.history
    }

    /// How long a client may be silent.
    pub(crate) fn wait_timeout_s(&self) -> u64 {
        self.variables.usual().wait_timeout_s
    }

    /// How strings are read.
    pub(crate) fn rules(&self) -> Rules {
        self.variables.rules()
    }

    /// What stands for each `?` of the shape.
    pub(crate) fn values(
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
    pub(crate) fn moment<'a>(&'a self, now_us: i64, kept: &'a [Value]) -> Moment<'a> {
        Moment {
            now_us,
            zone_s: self
                .variables
                .zone()
                .offset_at(now_us.div_euclid(1_000_000)) as i32,
            last_id: self.history.last_id,
            row_count: self.history.row_count,
            found_rows: self.history.found_rows,
            connection: self.client.connection,
            user: &self.client.user,
            kept,
        }
    }

    pub(crate) fn ask(&self, items: &[Item]) -> Result<Answer, MysqlError> {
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
                "LAST_INSERT_ID" => Value::Integer(self.history.last_id),
                "FOUND_ROWS" => Value::Integer(self.history.found_rows),
                "ROW_COUNT" => Value::Integer(self.history.row_count),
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

    /// The stricter of its variable's level and its token's.
    pub(crate) fn freshness(&self) -> Freshness {
        let own = self
            .variables
            .freshness()
            .and_then(|text| text.parse().ok());
        self.selection
            .scope
            .freshness()
            .min(own.unwrap_or_default())
    }

    /// Decides [`Self::reads_fresh`] for a statement, before it looks at any definition.
    pub(crate) fn settle_freshness(&mut self) {
        let (level, way) = (self.freshness(), &self.server.front.forwarder);
        self.reads_fresh =
            !level.is_any() || way.as_ref().is_some_and(|it| it.doubts_schema(level));
    }

    /// Returns whether the primary must confirm the definitions by which the running statement reads.
    pub(crate) fn reads_fresh(&self) -> bool {
        self.reads_fresh
    }

    pub(crate) fn refusal(&self, error: &tidegate_front::error::WireError) -> MysqlError {
        refusal(error, &self.server.config.database)
    }

    /// The value of `@@x`.
    fn system_variable(&self, written: &str) -> Result<Value, MysqlError> {
        let count = self.history.diagnostics.variable(written);
        let special = count.or_else(|| self.defaults.global(written));
        match system_name(written).as_str() {
            "identity" | "last_insert_id" => Ok(Value::Integer(self.history.last_id)),
            "pseudo_thread_id" => Ok(Value::Integer(self.client.connection.into())),
            _ => special.map_or_else(|| self.variables.get(written), Ok),
        }
    }

    /// Ends a statement. Gives the number of warnings and the text for its reply.
    pub(crate) fn conclude(&mut self, error: Option<&MysqlError>) -> (u16, String) {
        self.history.diagnostics.conclude(&self.variables, error)
    }

    /// True when the client counts rows that were found instead of changed.
    pub(crate) fn counts_found(&self) -> bool {
        self.client.can & can::FOUND_ROWS != 0
    }

    /// The client's token may not write in this database.
    pub(crate) fn only_reads(&self) -> bool {
        self.client.who.role.rights() == Rights::Read
    }

    /// The client has asked for the end of its connection, or it was killed.
    pub(crate) fn is_over(&self) -> bool {
        self.is_released || self.activity.is_terminated()
    }

    /// Notes a COMMIT or ROLLBACK with RELEASE.
    pub(crate) fn note_released(&mut self) {
        self.is_released = true;
    }

    /// Microseconds since 1970, or what the client has set for them.
    pub(crate) fn clock_us(&self) -> i64 {
        self.variables.usual().timestamp_us.unwrap_or_else(|| {
            let now = SystemTime::now().duration_since(UNIX_EPOCH);
            i64::try_from(now.unwrap_or_default().as_micros()).unwrap_or(i64::MAX)
        })
    }
}
