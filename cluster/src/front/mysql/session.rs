//! One client's session: statements in, answers out.
//!
//! What is about the session itself is answered here: variables, questions for them, transactions. The rest
//! becomes a plan (`sql`), whose steps go through the same [`Session`](RowSession) as those of every other
//! client: reads here, writes on the primary.
//!
//! The engine's session is opened with the first statement that needs it, and let go when the database is
//! closed for a moment: an idle client must not keep a replica from taking a snapshot.

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use tidegate_engine::session::SessionState;
use tidegate_engine::{Params, ResultSet, Seq, Value};

use super::MysqlDoor;
use super::entrance::Credential;
use super::error::{self, ends_transaction};
use super::literals::{Rules, Slot, Statement};
use super::login::{VERSION, can};
use super::orders::{Asked, Assignment, Begin, Item, Order};
use super::prepared::Prepared;
use super::reply::{Answer, status};
use super::sql::{Moment, Refusal};
use super::takeover::Patience;
use super::temporary::Claim;
use super::transaction::{Lost, lost};
use super::value::{column, kind_of};
use super::variables::Variables;
use super::words::{Kind, words};
use crate::auth::Who;
use crate::front::entry::note_refused;
use crate::front::session::{Session as RowSession, ends_with_takeover};

/// Who is at the other end.
#[derive(Debug, Clone)]
pub struct Client {
    /// As far as he had to say.
    pub who: Who,
    /// By what he is known again.
    pub credential: Credential,
    /// `name@host`.
    pub user: String,
    /// What he can do.
    pub can: u32,
    /// Number of his connection.
    pub connection: u32,
}

/// See the module's head.
pub struct Session {
    pub(super) door: Arc<MysqlDoor>,
    pub(super) client: Client,
    pub(super) variables: Variables,
    pub(super) prepared: Prepared,
    /// Its temporary tables.
    pub(super) temporary: Vec<Claim>,
    database: Option<String>,
    /// Open while the engine is, from the first statement that needs it.
    pub(super) rows: Option<RowSession>,
    /// A transaction of `LOCK TABLES`.
    pub(super) is_locked: bool,
    /// Steps of a statement are being taken, or were broken off.
    pub(super) is_half_way: bool,
    /// A transaction was rolled back behind the client's back, who has not ended it yet.
    pub(super) lost: Option<Lost>,
    /// What its last session of rows had committed, and this node had not applied.
    awaited: Option<Seq>,
    pub(super) last_id: i64,
    pub(super) row_count: i64,
    pub(super) found_rows: i64,
    /// The last error means that nothing was run, because nobody could run it.
    pub(super) nobody_could: bool,
}

impl Session {
    /// A fresh one.
    pub fn new(door: Arc<MysqlDoor>, client: Client) -> Self {
        Self {
            variables: Variables::new(&door.variables()),
            door,
            client,
            prepared: Prepared::default(),
            temporary: Vec::new(),
            database: None,
            rows: None,
            is_locked: false,
            is_half_way: false,
            lost: None,
            awaited: None,
            last_id: 0,
            row_count: -1,
            found_rows: 0,
            nobody_could: false,
        }
    }

    /// Forgets everything but who the client is, as CHANGE_USER asks.
    pub async fn renew(&mut self, client: Client) {
        self.leave().await;
        let fresh = Self::new(self.door.clone(), client);
        let before = std::mem::replace(self, fresh);
        if let Some(rows) = before.rows {
            rows.close().await;
        }
    }

    /// Asks again who the client is, before each command.
    pub fn identify(&mut self) -> Result<(), Refusal> {
        let who = self.client.credential.identify(&self.door)?;
        if who.role != self.client.who.role
            && let Some(rows) = &mut self.rows
        {
            rows.set_rights(who.role.rights());
        }
        self.client.who = who;
        Ok(())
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
        self.rows.is_some()
    }

    /// Lets go of it; an open transaction is lost.
    pub fn release(&mut self) {
        if self.is_in_transaction() {
            self.lost = Some(Lost::Untold);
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
    ) -> Result<Answer, Refusal> {
        let answer = match Order::read(statement)? {
            Some(order) => self.order(order).await,
            None if self.lost.is_some() => Err(lost()),
            None => {
                let values = self.values(statement, given)?;
                match statement.shape.split_at_checked(3) {
                    // A question whose answer nobody wants.
                    Some((word, rest)) if word.trim_end().eq_ignore_ascii_case("DO") => {
                        let asked = self.planned(&format!("SELECT {rest}"), &values).await;
                        asked.map(|_| Answer::NOTHING)
                    }
                    _ => self.planned(&statement.shape, &values).await,
                }
            }
        };
        if answer.as_ref().is_err_and(ends_transaction) {
            self.lose().await;
        }
        let answer = answer?;
        match &answer {
            Answer::Done { changes, .. } => self.row_count = changes.cast_signed(),
            Answer::Rows { .. } => self.row_count = -1,
        }
        Ok(answer)
    }

    /// What stands for each `?` of the shape.
    pub(super) fn values(
        &self,
        statement: &Statement,
        given: &[Value],
    ) -> Result<Vec<Value>, Refusal> {
        let mut given = given.iter();
        let values = statement.slots.iter().map(|slot| match slot {
            Slot::Literal(value, _) => Ok(value.clone()),
            Slot::Variable(name) => self.variables.get(name),
            Slot::Given => given.next().cloned().ok_or_else(|| {
                let message = "You have an error in your SQL syntax near '?'";
                Refusal::new(1064, "42000", message)
            }),
        });
        values.collect()
    }

    /// What a session knows when it runs a plan.
    pub(super) fn moment<'a>(&'a self, now_us: i64, kept: &'a [Value]) -> Moment<'a> {
        Moment {
            now_us,
            zone_s: self.variables.zone_s(),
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
        if let Some(set) = self.variables.usual().timestamp_us {
            return set;
        }
        let now = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        i64::try_from(now.as_micros()).unwrap_or(i64::MAX)
    }

    pub(super) async fn order(&mut self, order: Order) -> Result<Answer, Refusal> {
        match order {
            Order::Begin(kind) => {
                self.commit_open().await?;
                self.begin(kind).await?;
            }
            Order::End { keeps: false, .. } if self.only_locks() && self.lost.is_none() => {}
            Order::End { keeps, chain } => {
                self.end(keeps).await?;
                if chain {
                    self.begin(Begin::Write).await?;
                }
            }
            Order::Lock { writes } => {
                self.commit_open().await?;
                self.begin(if writes { Begin::Write } else { Begin::Read })
                    .await?;
                self.is_locked = true;
            }
            Order::Unlock if self.is_locked => self.end(true).await?,
            Order::Unlock => {}
            Order::Use(name) => self.choose(&name)?,
            Order::Set(assignments) => {
                for assignment in assignments {
                    self.set(assignment).await?;
                }
            }
            Order::Ask(items) => return self.ask(&items),
            Order::Warnings => {
                let names = ["Level", "Code", "Message"];
                return Ok(Answer::Rows {
                    columns: names.map(|name| column(name, kind_of([].iter()))).to_vec(),
                    rows: Vec::new(),
                });
            }
            Order::Savepoint(name) => self.savepoint("SAVEPOINT", &name).await?,
            Order::RollbackTo(name) => self.savepoint("ROLLBACK TO", &name).await?,
            Order::Release(name) => self.savepoint("RELEASE", &name).await?,
        }
        Ok(Answer::NOTHING)
    }

    /// There is one database, and it has a name.
    pub fn choose(&mut self, name: &str) -> Result<(), Refusal> {
        if name != self.door.config.database {
            let message = format!(
                "Unknown database '{name}' (this server has one, '{}': mysql.database sets its name)",
                self.door.config.database
            );
            return Err(Refusal::new(1049, "42000", message));
        }
        self.database = Some(name.to_owned());
        Ok(())
    }

    fn ask(&self, items: &[Item]) -> Result<Answer, Refusal> {
        let values = items.iter().map(|item| match &item.asks {
            Asked::Variable(written) => self.variables.get(written),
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

    async fn set(&mut self, assignment: Assignment) -> Result<(), Refusal> {
        if assignment.is_global {
            let message = "Access denied; you need SUPER privilege(s) for this operation (set it for the session)";
            return Err(Refusal::new(1227, "42000", message));
        }
        let value = self.evaluate(&assignment.value).await?;
        if assignment.name.starts_with('@') && !assignment.name.starts_with("@@") {
            return self
                .variables
                .set_own(&assignment.name, value.unwrap_or(Value::Null));
        }
        if assignment.name == "names" {
            for name in ["client", "connection", "results"] {
                self.variables
                    .set(&format!("character_set_{name}"), value.as_ref())?;
            }
            return Ok(());
        }
        let name = assignment.name.to_ascii_lowercase();
        let keys = name.ends_with("foreign_key_checks");
        if keys && self.is_in_transaction() {
            return Err(Refusal::unsupported(
                "SET foreign_key_checks inside a transaction",
            ));
        }
        self.variables.set(&name, value.as_ref())?;
        if keys && self.rows.is_some() {
            let on = u8::from(self.variables.usual().foreign_key_checks);
            return self.run(&format!("PRAGMA foreign_keys = {on}")).await;
        }
        if name.ends_with("autocommit") && self.variables.usual().autocommit && !self.is_locked {
            return self.commit_open().await;
        }
        Ok(())
    }

    /// A value as a SET writes it; `None` for DEFAULT.
    async fn evaluate(&mut self, written: &str) -> Result<Option<Value>, Refusal> {
        let mut at = 0;
        let select = format!("SELECT {written}");
        if let [only] = words(written, 2)[..] {
            match only.kind {
                Kind::Plain if only.is("DEFAULT") => return Ok(None),
                Kind::Plain if only.is("NULL") => return Ok(Some(Value::Null)),
                Kind::Plain if only.text.starts_with('@') => {
                    return self.variables.get(only.text).map(Some);
                }
                Kind::Plain | Kind::Name => {
                    let name = only.name();
                    let number = name.parse::<i64>().map(Value::Integer);
                    return Ok(Some(number.unwrap_or(Value::Text(name))));
                }
                _ => {}
            }
        }
        let statement = super::literals::next(select.as_bytes(), &mut at, self.rules())?;
        let statement = statement.unwrap_or_default();
        if let ("SELECT ?", [Slot::Literal(value, _)]) =
            (statement.shape.as_str(), &statement.slots[..])
        {
            return Ok(Some(value.clone()));
        }
        let values = self.values(&statement, &[])?;
        let answer = match Order::read(&statement)? {
            Some(Order::Ask(items)) => self.ask(&items)?,
            _ => self.planned(&statement.shape, &values).await?,
        };
        match answer {
            Answer::Rows { rows, .. } => {
                let first = rows
                    .into_iter()
                    .next()
                    .and_then(|row| row.into_iter().next());
                Ok(Some(first.unwrap_or(Value::Null)))
            }
            Answer::Done { .. } => Ok(Some(Value::Null)),
        }
    }

    /// The session that runs statements, opened where there is none.
    pub(super) fn rows(&mut self) -> Result<&mut RowSession, Refusal> {
        if self.rows.is_none() {
            let opened = self.door.front.open_session(&self.client.who);
            let mut rows = opened.map_err(|error| self.refusal(&error, ""))?;
            let state = SessionState {
                begin_immediate: true,
                foreign_keys: self.variables.usual().foreign_key_checks,
                ..rows.state()
            };
            rows.restore(state);
            rows.awaited = self.awaited.take();
            self.rows = Some(rows);
        }
        Ok(self.rows.as_mut().expect("opened above"))
    }

    /// One statement of the engine.
    pub(super) async fn execute(
        &mut self,
        sql: &str,
        values: Vec<Value>,
        wants_rows: bool,
    ) -> Result<ResultSet, Refusal> {
        let params = Params::positional(values);
        // A refused COMMIT has ended its transaction, and would find none the next time.
        self.nobody_could = !self.is_in_transaction();
        let outcome = self.rows()?.execute(sql, params, wants_rows).await;
        outcome.map_err(|error| {
            note_refused(self.client.who.name.as_deref(), &error);
            self.nobody_could &= ends_with_takeover(&error);
            self.refusal(&error, sql)
        })
    }

    /// The same without values and rows.
    pub(super) async fn run(&mut self, sql: &str) -> Result<(), Refusal> {
        let mut patience = Patience::default();
        loop {
            match self.execute(sql, Vec::new(), false).await {
                Err(_) if self.may_try_again(&mut patience).await => {}
                ran => return ran.map(drop),
            }
        }
    }

    pub(super) fn refusal(&self, error: &crate::front::error::WireError, sql: &str) -> Refusal {
        let is_delete = sql
            .get(..6)
            .is_some_and(|word| word.eq_ignore_ascii_case("DELETE"));
        error::refusal(error, &self.door.config.database, is_delete)
    }

    /// True when the client counts rows that were found instead of changed.
    pub(super) fn counts_found(&self) -> bool {
        self.client.can & can::FOUND_ROWS != 0
    }
}
