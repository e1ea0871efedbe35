//! Carries out the statements that are about the session itself.

use std::borrow::Cow;

use tidegate_engine::Value;
use tidegate_engine::activity::Scope;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::select_limit::{limit_listing, with_select_limit};
use tidegate_mysql_wire::session_commands::SessionCommand;

use super::database_orders::taker_of;
use super::used_variables::UsedVariables;
use super::{Destination, Execution};
use crate::error::lost;
use crate::mentions::reads_database_variable;
use crate::verb::Verb;

impl Execution<'_> {
    /// Answers a statement that is not procedural. `command` is what it says about the session, if anything.
    pub(super) async fn answer_plain(
        &mut self,
        statement: &Statement,
        command: Option<SessionCommand>,
        given: &[Value],
        is_expression: bool,
    ) -> Result<Answer, MysqlError> {
        if reads_database_variable(statement) {
            let mut definitions = Box::pin(self.transaction.local_schema(self.session))
                .await?
                .definitions;
            if self.session.reads_fresh() {
                definitions = Box::pin(self.transaction.definitions_seen(self.session)).await?;
            }
            self.session.note_database_charset(&definitions);
        }
        let answer = match command {
            Some(command) => {
                self.session
                    .history_mut()
                    .diagnostics
                    .note_command(&command);
                self.note_for_restoring(&command);
                Box::pin(self.order(command, given)).await
            }
            None if self.transaction.is_lost() => Err(lost()),
            None if let Some(databases) = taker_of(self.session, &statement.shape) => {
                let values = self.session.values(statement, given)?;
                Box::pin(self.order_database(&databases, &statement.shape, &values)).await
            }
            None => {
                self.answer_about_tables(statement, given, is_expression)
                    .await
            }
        };
        if self.transaction.is_streaming() && !matches!(answer, Ok(Answer::Rows { .. })) {
            Box::pin(self.transaction.abandon_rows()).await;
        }
        self.assign(statement, answer)
    }

    async fn answer_about_tables(
        &mut self,
        statement: &Statement,
        given: &[Value],
        is_expression: bool,
    ) -> Result<Answer, MysqlError> {
        self.used_variables = UsedVariables::of(statement);
        let inlined = self.session.user_variables().inlined(statement);
        let inlined =
            inlined.filter(|it| matches!(Verb::of(&it.shape), Verb::Reads | Verb::Writes));
        let statement = inlined.as_ref().unwrap_or(statement);
        self.wording = statement.wording();
        let values = self.session.values(statement, given)?;
        if self.session.checks_safety() {
            Box::pin(self.check_safety(&statement.shape, &values)).await?;
        }
        // DO is a question whose answer nobody wants.
        if let Some((word, rest)) = statement.shape.split_at_checked(3)
            && word.trim_end().eq_ignore_ascii_case("DO")
        {
            let query = Cow::Owned(Statement {
                shape: format!("SELECT {rest}"),
                ..Statement::default()
            });
            let query = (self.environment).expression_query(query, self.session, self.transaction);
            Box::pin(self.planned(&query.shape, &values)).await?;
            return Ok(Answer::NOTHING);
        }
        let is_direct = self.environment.depth() == 0 && !is_expression;
        let limit = self
            .session
            .variables()
            .usual()
            .select_limit
            .filter(|_| is_direct);
        let limited = limit.and_then(|limit| with_select_limit(&statement.shape, limit));
        let shape = limited.as_ref().unwrap_or(&statement.shape);
        if is_expression || !statement.into.is_empty() {
            self.destination = Destination::Variables;
        } else if is_direct && statement.assigned.is_empty() && limit.is_some() == limited.is_some()
        {
            self.destination = Destination::Client;
        }
        let mut answer = self.planned_or_restored(shape, &values).await?;
        if let (Some(limit), Answer::Rows { rows, .. }) = (limit, &mut answer) {
            limit_listing(shape, limit, rows);
        }
        Ok(answer)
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
                if !self.transaction.has_read_lock() {
                    Box::pin(self.transaction.unlock_tables(self.session)).await?;
                }
                self.transaction
                    .start(self.session, read_only, snapshot)
                    .await?;
            }
            SessionCommand::End {
                keeps,
                chain,
                release,
            } => {
                self.transaction.finish(self.session, keeps, chain).await?;
                if release {
                    self.session.note_released();
                }
            }
            SessionCommand::Lock { tables, wait_s } => {
                Box::pin(self.lock_tables(&tables, wait_s)).await?
            }
            SessionCommand::ReadLock => {
                Box::pin(self.transaction.take_read_lock(self.session)).await?
            }
            SessionCommand::Unlock => {
                Box::pin(self.transaction.unlock_tables(self.session)).await?
            }
            SessionCommand::Use(name) => Box::pin(self.router().choose(&name)).await?,
            SessionCommand::Set(assignments) => Box::pin(self.set(assignments, given)).await?,
            SessionCommand::Ask(items) => return self.ask(&items).await,
            SessionCommand::Warnings {
                only_errors,
                offset,
                limit,
            } => {
                return Ok(self
                    .session
                    .history()
                    .diagnostics
                    .shown(only_errors, offset, limit));
            }
            SessionCommand::Processes { is_full } => {
                let (columns, rows) = self.session.process_list(is_full).shown();
                return Ok(Answer::Rows { columns, rows });
            }
            SessionCommand::Kill { id, only_statement } => {
                let id = Box::pin(self.evaluate(&id, &mut &*given)).await?.value;
                let scope = match only_statement {
                    true => Scope::Statement,
                    false => Scope::Session,
                };
                Box::pin(self.session.kill(&id, scope)).await?;
            }
            SessionCommand::Savepoint(name) => {
                self.transaction
                    .savepoint(self.session, "SAVEPOINT", &name)
                    .await?
            }
            SessionCommand::RollbackTo(name) => {
                self.transaction
                    .savepoint(self.session, "ROLLBACK TO", &name)
                    .await?
            }
            SessionCommand::Release(name) => {
                self.transaction
                    .savepoint(self.session, "RELEASE", &name)
                    .await?
            }
        }
        Ok(Answer::NOTHING)
    }
}
