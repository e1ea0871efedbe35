//! A write and all that its programs do happen as a whole or not at all.

use tidegate_engine::{Value, names};
use tidegate_mysql_dialect::{Action, MysqlError, Plan, Translation, called};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::bulk::Piece;
use tidegate_mysql_wire::reply::Answer;

use super::state::{Job, RowWriter, Tally};
use crate::error::is_schema_changed;
use crate::plans::Schema;
use crate::statement::Execution;
use crate::statement::raised::Raised;
use crate::statement::run::Tries;
use crate::transaction::frames::Frame;

impl Execution<'_> {
    /// Runs a translation that has a row plan. If the statement has `pieces`, it is that of the first.
    pub(in crate::statement) async fn write_by_row(
        &mut self,
        schema: &Schema,
        made: &Translation,
        pieces: &[Piece],
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        self.transaction.begin_implicitly(self.session).await?;
        self.transaction.set_next_read_only(None);
        self.transaction.begin_writing(self.session).await?;
        self.transaction.pass_on_foreign_keys(self.session).await?;
        let read = self.used_variables.read().into_iter();
        let bound = Vec::from_iter(read.map(|name| {
            let value = self.session.user_variables().get(&name);
            (name, value)
        }));
        let used = made
            .outline
            .by_row
            .as_ref()
            .map(|plan| plan.used.as_slice());
        let environment = self
            .environment
            .in_write(self.session, used.unwrap_or_default());
        let of_callers = self.transaction.take_result_memory();
        self.transaction.begin_steps();
        let statement = Execution {
            variant: self.variant,
            wording: self.wording.clone(),
            used_variables: self.used_variables.clone(),
            ..Execution::new(self.session, self.transaction, &environment)
        };
        let ran = RowWriter { statement, bound }
            .tries_by_row(schema, made, pieces, given)
            .await;
        self.transaction.end_steps();
        self.transaction.keep_result_memory(of_callers);

        let tally = ran?;
        let (answer, info) = tally.reply(&made.outline, self.session.counts_found());
        let history = self.session.history_mut();
        history.last_id = tally.remembered().unwrap_or(history.last_id);
        history.diagnostics.raised.append(tally.warnings);
        history.diagnostics.info = info;
        Ok(answer)
    }

    /// Error 1442 for a write to a table that a calling statement uses.
    pub(in crate::statement) fn check_unused_by_callers(
        &mut self,
        made: &Translation,
    ) -> Result<(), MysqlError> {
        if self.environment.used_tables().is_empty() {
            return Ok(());
        }
        let mut written = Vec::from_iter(
            made.outline
                .by_row
                .as_ref()
                .map(|plan| plan.table.name.clone()),
        );
        written.extend(made.outline.updated.clone());
        if let Plan::Run(steps) = &made.plan {
            let rows = self.transaction.rows(self.session)?;
            written.extend(
                steps
                    .iter()
                    .filter_map(|step| rows.table_written_by(&step.sql)),
            );
        }
        let mut used = self.environment.used_tables().iter();
        let Some(table) = used.find(|used| written.iter().any(|it| names::same(it, used))) else {
            return Ok(());
        };
        let message = format!(
            "Can't update table '{}' in stored function/trigger because it is already used by statement which \
             invoked this stored function/trigger.",
            called(table)
        );
        Err(MysqlError::of(errors::CANT_UPDATE_USED_TABLE, message))
    }
}

impl RowWriter<'_> {
    async fn tries_by_row(
        &mut self,
        schema: &Schema,
        made: &Translation,
        pieces: &[Piece],
        given: &[Value],
    ) -> Result<Tally, MysqlError> {
        let mut tries = Tries::new(true);
        loop {
            let frame = tries.frame(&self.statement);
            let variables = self.statement.session.user_variables().before_try();
            self.statement
                .transaction
                .open_frame(self.statement.session, frame)
                .await?;
            let ran = self.try_by_row(schema, made, pieces, given).await;
            let keeps = ran.as_ref().err().is_none_or(|error| {
                matches!(frame, Frame::Savepoint(_))
                    && self.statement.leaves_undoing_to_caller(error)
                    && self.statement.variant.after_warning(error).is_none()
            });
            let ended = self
                .statement
                .transaction
                .close_frame(self.statement.session, frame, keeps)
                .await;
            let error = match ran.and_then(|tally| ended.map(|()| tally)) {
                Ok(tally) => return Ok(tally),
                Err(error) => error,
            };
            let is_conflict = tries.repeats(frame, &error);
            let is_planned_again = is_schema_changed(&error)
                || self.statement.variant.after(&error).is_some()
                || self.statement.variant.after_warning(&error).is_some();
            if is_conflict || is_planned_again {
                self.statement
                    .session
                    .user_variables_mut()
                    .undo_try(variables);
            }
            if !is_conflict {
                return Err(error);
            }
        }
    }

    async fn try_by_row(
        &mut self,
        schema: &Schema,
        made: &Translation,
        pieces: &[Piece],
        given: &[Value],
    ) -> Result<Tally, MysqlError> {
        let mut tally = Tally::default();
        if pieces.is_empty() {
            self.piece_by_row(schema, made, given, &mut tally).await?;
        }
        for piece in pieces {
            let (made, values) = self.statement.plan_piece(schema, piece, given).await;
            self.piece_by_row(schema, &made, &values, &mut tally)
                .await?;
        }
        Ok(tally)
    }

    async fn piece_by_row(
        &mut self,
        schema: &Schema,
        made: &Translation,
        given: &[Value],
        tally: &mut Tally,
    ) -> Result<(), MysqlError> {
        let Some(plan) = made.outline.by_row.as_deref() else {
            return Err(match &made.plan {
                Plan::Refuse(refusal) => refusal.clone(),
                _ => MysqlError::unsupported(
                    "stored functions in only some rows of a long INSERT (send fewer rows at once)",
                ),
            });
        };
        let job = Job {
            plan,
            outline: &made.outline,
            given,
            definitions: &schema.definitions,
            read_at: schema.read_at,
        };
        let rows_before = tally.rows;
        let written = Box::pin(self.each_row(job, tally)).await;
        // A handler keeps the rows before an error, so those are checked too. It must not catch a failed check.
        if written
            .as_ref()
            .err()
            .is_none_or(|it| self.statement.may_be_handled(it))
        {
            for check in &plan.checks {
                match self.read_for_row(job, check, Vec::new(), tally).await {
                    Ok(_) => {}
                    Err(error) if self.statement.may_be_handled(&error) => {
                        let what = format!("a handler for this error: {}", error.message);
                        return Err(MysqlError::unsupported(&what));
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        written?;
        let mut raised = Raised {
            early: made.warnings.clone(),
            ..Raised::default()
        };
        if made.outline.action == Action::Update {
            raised.repeat_early(tally.rows);
        }
        tally.warnings.append(raised.in_order(rows_before));
        Ok(())
    }

    /// Fails if the write is about to use the former value of a variable that one of its programs has set.
    pub(super) fn check_bound_variables(&self) -> Result<(), MysqlError> {
        let mut bound = self.bound.iter();
        match bound
            .find(|(name, value)| self.statement.session.user_variables().get(name) != *value)
        {
            Some((name, _)) => Err(MysqlError::unsupported(&format!(
                "a write that reads @{name} after its trigger or function has changed it (write one row at a time)"
            ))),
            None => Ok(()),
        }
    }
}
