//! What a statement inherits: from its routing, and from the programs, writes and loads that it runs inside.
//!
//! Each of those derives a new environment for its statements. None changes its own, so none has anything to restore.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_mysql_dialect::{Gathered, MysqlError, Surroundings};
use tidegate_mysql_functions::errors;
use tidegate_mysql_programs::{Body, has_plain_subquery};
use tidegate_mysql_schema::program::{Kind, Program};
use tidegate_mysql_wire::literals::{Slot, Statement, variable_key};

use super::session::Session;
use super::transaction::Transaction;
use super::user_variables::is_user_variable;

/// The most programs that run inside each other.
const DEPTH_MAX: usize = 16;
/// How often a running program keeps its transaction from counting as idle.
const BUSY_EVERY: Duration = Duration::from_millis(100);

/// See the module's head.
#[derive(Clone, Default)]
pub(crate) struct Environment {
    /// Unless the statement knows only the selected database.
    surroundings: Option<Arc<Surroundings>>,
    /// The catalogue, if the statement is about several databases.
    gathered: Option<Arc<Gathered>>,
    /// The programs that are running, the innermost last.
    programs: Vec<Arc<Program>>,
    /// A running trigger or function, or a procedure inside one, has a handler for errors.
    handles_errors: bool,
    /// A running function writes nothing, and so reads as the statement that has called it does.
    reads_as_caller: bool,
    /// `NOW()` of the statement that this one is a part of.
    now_us: Option<i64>,
    /// The user variables in the column list of a LOAD DATA, which have their values only in its SET.
    load_variables: BTreeSet<String>,
    /// The tables that calling writes use, and that their programs must not write.
    used_tables: Vec<String>,
    write: Option<Arc<OutermostWrite>>,
}

/// The clocks of a write with triggers or stored functions.
struct OutermostWrite {
    deadline: Option<Instant>,
    /// When the engine was last told that the write is still running.
    busy_at: Mutex<Instant>,
}

impl Environment {
    /// Returns the environment of a client's statement.
    pub fn routed(
        surroundings: Option<Arc<Surroundings>>,
        gathered: Option<Arc<Gathered>>,
    ) -> Self {
        Self {
            surroundings,
            gathered,
            ..Self::default()
        }
    }

    /// Derives the environment for the parts of a statement that has this `NOW()`.
    pub fn at_time(&self, now_us: i64) -> Self {
        Self {
            now_us: Some(now_us),
            ..self.clone()
        }
    }

    /// Derives the environment for the INSERTs of a LOAD DATA.
    pub fn in_load(&self, session: &Session, load_variables: BTreeSet<String>) -> Self {
        Self {
            load_variables,
            ..self.at_time(self.now_us(session))
        }
    }

    /// Derives the environment for the rows of a write that uses these tables.
    pub fn in_write(&self, session: &Session, used_tables: &[String]) -> Self {
        let mut inner = self.at_time(self.now_us(session));
        inner.used_tables.extend_from_slice(used_tables);
        inner.write.get_or_insert_with(|| {
            Arc::new(OutermostWrite {
                deadline: session.deadline_from_now(),
                busy_at: Mutex::new(Instant::now()),
            })
        });
        inner
    }

    /// Derives the environment for the body of a program, unless that must not run here.
    pub fn in_program(
        &self,
        session: &Session,
        program: &Arc<Program>,
        body: &Body,
    ) -> Result<Self, MysqlError> {
        self.check_nesting(program)?;
        self.check_load_variables(body)?;
        if let Some(kind) = self.within() {
            body.check_within(kind)?;
        }
        let (mut inner, own) = (self.clone(), self.own_database(session));
        if let Some(others) = &mut inner.surroundings
            && others.selected.as_deref() != Some(own)
        {
            Arc::make_mut(others).selected = Some(own.to_owned());
        }
        inner.programs.push(program.clone());
        inner.handles_errors |= inner.within().is_some() && body.handles_errors();
        inner.reads_as_caller |=
            program.kind == Kind::Function && !body.uses().iter().any(|it| it.writes);
        Ok(inner)
    }

    /// Returns the query of an expression of SET, DO or a stored program. Its subqueries read the newest rows and
    /// keep them, as in InnoDB, because the transaction may write what it computes from them.
    pub fn expression_query<'s>(
        &self,
        query: Cow<'s, Statement>,
        session: &Session,
        transaction: &Transaction,
    ) -> Cow<'s, Statement> {
        if self.reads_as_caller
            || !transaction.may_write_concurrently(session)
            || !has_plain_subquery(&query.shape)
        {
            return query;
        }
        let mut locking = query.into_owned();
        locking.shape += " FOR SHARE";
        Cow::Owned(locking)
    }

    pub fn surroundings(&self) -> Option<Arc<Surroundings>> {
        self.surroundings.clone()
    }

    pub fn gathered(&self) -> Option<Arc<Gathered>> {
        self.gathered.clone()
    }

    /// Counts the running programs.
    pub fn depth(&self) -> usize {
        self.programs.len()
    }

    /// Returns the kind of the innermost trigger or function, which runs as a part of a statement.
    pub fn within(&self) -> Option<Kind> {
        self.programs
            .iter()
            .map(|it| it.kind)
            .rfind(|it| *it != Kind::Procedure)
    }

    pub fn handles_errors(&self) -> bool {
        self.handles_errors
    }

    pub fn used_tables(&self) -> &[String] {
        &self.used_tables
    }

    /// Returns `NOW()` in microseconds since 1970.
    pub fn now_us(&self, session: &Session) -> i64 {
        self.now_us.unwrap_or_else(|| session.clock_us())
    }

    /// Returns what the statement calls its database.
    pub fn own_database<'a>(&'a self, session: &'a Session) -> &'a str {
        match &self.surroundings {
            Some(others) => &others.own,
            None => &session.server().config.database,
        }
    }

    /// Fails if the statement was killed, or if it or the outermost write has reached a time limit.
    pub fn check_stop(&self, session: &Session) -> Result<(), MysqlError> {
        session.check_killed()?;
        self.check_write_time()
    }

    /// Keeps a write's transaction from counting as idle while its program computes or sleeps.
    pub async fn stay_busy(
        &self,
        session: &Session,
        transaction: &mut Transaction,
    ) -> Result<(), MysqlError> {
        if !self
            .write
            .as_deref()
            .is_some_and(OutermostWrite::take_due_report)
        {
            return Ok(());
        }
        self.check_write_time()?;
        Box::pin(transaction.run(session, "SELECT 1")).await
    }

    fn check_write_time(&self) -> Result<(), MysqlError> {
        match self.write.as_ref().and_then(|write| write.deadline) {
            Some(deadline) if Instant::now() >= deadline => Err(MysqlError::of(
                errors::QUERY_TIMEOUT,
                "Query execution was interrupted, maximum statement execution time exceeded (write fewer rows at \
                 once, or raise sql.statement_timeout)",
            )),
            _ => Ok(()),
        }
    }

    fn check_load_variables(&self, body: &Body) -> Result<(), MysqlError> {
        if self.load_variables.is_empty() {
            return Ok(());
        }
        for slot in body.statements().flat_map(|it| &it.slots) {
            if let Slot::Variable(name) = slot
                && is_user_variable(name)
                && self.load_variables.contains(&variable_key(name))
            {
                return Err(MysqlError::unsupported(&format!(
                    "a trigger or function that reads {name:.64} of LOAD DATA (pass the field in SET)"
                )));
            }
        }
        Ok(())
    }

    fn check_nesting(&self, program: &Program) -> Result<(), MysqlError> {
        let is_running = self
            .programs
            .iter()
            .any(|it| it.kind == program.kind && it.name == program.name);
        match program.kind {
            Kind::Procedure if is_running => {
                let message = format!(
                    "Recursive limit 0 was exceeded for routine {} (use a loop or WITH RECURSIVE)",
                    program.name
                );
                Err(MysqlError::of(errors::SP_RECURSION_LIMIT, message))
            }
            _ if is_running => Err(MysqlError::of(
                errors::SP_NO_RECURSION,
                "Recursive stored functions and triggers are not allowed.",
            )),
            _ if self.depth() >= DEPTH_MAX => Err(MysqlError::unsupported(&format!(
                "stored programs that are nested over {DEPTH_MAX} deep"
            ))),
            _ => Ok(()),
        }
    }
}

impl OutermostWrite {
    /// Returns true once in each [`BUSY_EVERY`].
    fn take_due_report(&self) -> bool {
        let mut busy_at = self.busy_at.lock();
        let is_due = busy_at.elapsed() >= BUSY_EVERY;
        if is_due {
            *busy_at = Instant::now();
        }
        is_due
    }
}
