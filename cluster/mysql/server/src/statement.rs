//! One execution of a statement.
//!
//! An [`Execution`] holds all that describes the running statement, and borrows its session and its transaction. Each
//! statement gets a new one, also inside a stored program, so nothing of a statement reaches its caller or the next.
//! [`Execution::perform`] begins and ends them all.
//!
//! What is about the session itself is answered in `commands`: variables, questions for them, transactions. The rest
//! becomes a plan (`planning`), whose steps `run` takes.

pub(crate) mod ahead;
mod by_row;
mod commands;
mod database_orders;
mod explain;
mod found_rows;
mod function_results;
mod functions;
pub(crate) mod loading;
mod locking;
mod narrow_text;
mod outcome;
mod pieces;
mod planning;
mod programs;
mod raised;
mod restoring;
mod run;
mod safe_updates;
mod set;
mod sleep;
pub(crate) mod step;
mod temporary;
mod used_variables;
mod violations;

use std::pin::Pin;
use std::sync::Arc;
use tidegate_engine::{ResultSet, Value};
use tidegate_mysql_dialect::{Column, MysqlError, Variant};
use tidegate_mysql_schema::wording::Wording;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::SessionCommand;

use super::environment::Environment;
use super::error::ends_transaction;
use super::session::Session;
use super::transaction::Transaction;
use super::transaction::locks::Waiting;
use crate::session::routing::Router;
use function_results::Calls;
use programs::Interpreter;
use used_variables::UsedVariables;

/// Programs and statements run each other, so their futures need a type that does not contain itself.
type Boxed<'a, T> = Pin<Box<dyn Future<Output = Result<T, MysqlError>> + Send + 'a>>;

/// See the module's head.
pub(crate) struct Execution<'s> {
    session: &'s mut Session,
    transaction: &'s mut Transaction,
    environment: &'s Environment,
    destination: Destination,
    waiting: Waiting,
    /// Which of its plans is tried.
    variant: Variant,
    /// The write that is being planned takes its rows one by one, also without programs.
    plans_by_row: bool,
    /// How the client wrote its select lists.
    wording: Option<Arc<Wording>>,
    used_variables: UsedVariables,
    /// A row that ends with what it has assigned with `:=`, by the numbers of its variables.
    assigned: Vec<Value>,
    /// The stored functions that its running query calls.
    stored_calls: Option<Box<Calls>>,
    /// The outcome of its next step, if that has run together with earlier ones.
    ran_ahead: Option<Box<Result<ResultSet, MysqlError>>>,
}

/// Where the rows of a query go.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Destination {
    /// The server reads or keeps them.
    Server,
    Variables,
    /// They go to the client and nowhere else, so they may be streamed.
    Client,
}

impl<'s> Execution<'s> {
    pub fn new(
        session: &'s mut Session,
        transaction: &'s mut Transaction,
        environment: &'s Environment,
    ) -> Self {
        Self {
            session,
            transaction,
            environment,
            destination: Destination::Server,
            waiting: Waiting::default(),
            variant: Variant::Usual,
            plans_by_row: false,
            wording: None,
            used_variables: UsedVariables::default(),
            assigned: Vec::new(),
            stored_calls: None,
            ran_ahead: None,
        }
    }

    /// Answers a statement. `given` are the client's parameters.
    pub async fn answer(
        self,
        statement: &'s Statement,
        given: &'s [Value],
    ) -> Result<Answer, MysqlError> {
        self.answer_as(statement, given, false).await
    }

    /// Answers a statement about tables that this server has made up for a client's statement.
    pub async fn answer_part(
        mut self,
        shape: &'s str,
        values: &'s [Value],
    ) -> Result<Answer, MysqlError> {
        self.perform(false, move |this| Box::pin(this.planned(shape, values)))
            .await
    }

    /// Returns the columns that a statement will give, without running it.
    pub async fn describe(mut self, statement: &'s Statement) -> Result<Vec<Column>, MysqlError> {
        self.perform(false, move |this| Box::pin(this.columns(statement)))
            .await
    }

    /// Begins the statement, does its work, and ends it.
    ///
    /// A statement `needs_span` if it can still fail after one of its queries has succeeded. In a trigger or a function
    /// it has the frame of the calling statement instead, which also decides whether to try again after error 1213.
    async fn perform<T, W>(&mut self, needs_span: bool, work: W) -> Result<T, MysqlError>
    where
        W: for<'a> FnOnce(&'a mut Execution<'s>) -> Boxed<'a, T>,
    {
        let is_outermost = self.environment.within().is_none();
        if is_outermost {
            self.session.settle_freshness();
        }
        let has_span = needs_span && is_outermost;
        let of_caller = self.transaction.replace_waiting(self.waiting);
        if has_span {
            self.transaction.want_span();
        }
        let mut done = work(self).await;
        if has_span {
            done = self.transaction.close_span(self.session, done).await;
        }
        if is_outermost && done.as_ref().is_err_and(ends_transaction) {
            Box::pin(self.transaction.lose(self.session)).await;
        }
        self.transaction.replace_waiting(of_caller);
        done
    }

    /// The query of an expression gives its rows to variables, and runs in the span of its operation.
    async fn answer_as(
        mut self,
        statement: &'s Statement,
        given: &'s [Value],
        is_expression: bool,
    ) -> Result<Answer, MysqlError> {
        // A packet may hold a million statements that wait for nothing.
        tokio::task::coop::consume_budget().await;
        self.waiting.limit = statement.lock_wait;
        if statement.is_procedural() {
            return self
                .perform(false, move |this| this.answer_procedural(statement, given))
                .await;
        }
        let command = SessionCommand::read(statement)?;
        // Any other statement ends with its plan, which has a frame of its own.
        let goes_on =
            command.is_some() || !statement.into.is_empty() || !statement.assigned.is_empty();
        let answer = self
            .perform(goes_on && !is_expression, move |this| {
                Box::pin(this.answer_plain(statement, command, given, is_expression))
            })
            .await?;
        self.session.history_mut().note_row_count(&answer);
        Ok(answer)
    }

    fn router(&mut self) -> Router<'_> {
        Router::new(self.session, self.transaction)
    }

    fn interpreter(&mut self) -> Interpreter<'_> {
        Interpreter::new(self.session, self.transaction, self.environment)
    }
}
