//! A write and all that its programs do happen as a whole or not at all.

use std::time::{Duration, Instant};

use tidegate_engine::{Value, names};
use tidegate_mysql_dialect::{Action, MysqlError, Plan, Translation, called};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::bulk::Piece;
use tidegate_mysql_wire::reply::Answer;

use super::state::{Job, RowWrite, Tally};
use crate::error::is_schema_changed;
use crate::planning::Schema;
use crate::raised::Raised;
use crate::run::{Frame, Tries};
use crate::session::Session;

/// How often a running program keeps its transaction from counting as idle.
const BUSY_EVERY: Duration = Duration::from_millis(100);

impl Session {
    /// Runs a translation that has a row plan. If the statement has `pieces`, it is that of the first.
    pub(crate) async fn write_by_row(
        &mut self,
        schema: &Schema,
        made: &Translation,
        pieces: &[Piece],
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        self.begin_implicitly().await?;
        self.transaction.next_read_only = None;
        self.begin_writing().await?;
        self.pass_on_foreign_keys().await?;
        let limit = self
            .server
            .front
            .engine
            .get()
            .map(|engine| engine.options().statement_time_max)
            .filter(|limit| !limit.is_zero());
        let read = &self.programs.variables.read_late;
        let bound = |name: &String| (name.clone(), self.user_variables.get(name));
        let own = RowWrite {
            variables: read.iter().map(bound).collect(),
            busy_at: Instant::now(),
            now_us: self.now_us(),
            deadline: limit.and_then(|limit| Instant::now().checked_add(limit)),
            used: made
                .outline
                .by_row
                .as_ref()
                .map(|plan| plan.used.clone())
                .unwrap_or_default(),
        };
        self.row_writes.push(own);
        let of_callers = self.take_result_memory();
        let was_half_way = std::mem::replace(&mut self.is_half_way, true);
        let ran = self.tries_by_row(schema, made, pieces, given).await;
        self.is_half_way = was_half_way;
        self.shared_memory.merge(of_callers);
        self.row_writes.pop();

        let tally = ran?;
        let (answer, info) = tally.reply(&made.outline, self.counts_found());
        self.last_id = tally.remembered().unwrap_or(self.last_id);
        self.diagnostics.raised.append(tally.warnings);
        self.diagnostics.info = info;
        Ok(answer)
    }

    async fn tries_by_row(
        &mut self,
        schema: &Schema,
        made: &Translation,
        pieces: &[Piece],
        given: &[Value],
    ) -> Result<Tally, MysqlError> {
        let mut tries = Tries::new(true);
        loop {
            let frame = tries.frame(self);
            let variables = self.user_variables.before_try();
            self.open_frame(frame).await?;
            let ran = self.try_by_row(schema, made, pieces, given).await;
            let keeps = ran.as_ref().err().is_none_or(|error| {
                frame == Frame::Savepoint
                    && self.leaves_undoing_to_caller(error)
                    && self.variant.after_warning(error).is_none()
            });
            let ended = self.close_frame(frame, keeps).await;
            let error = match ran.and_then(|tally| ended.map(|()| tally)) {
                Ok(tally) => return Ok(tally),
                Err(error) => error,
            };
            let is_conflict = tries.repeats(frame, &error);
            let is_planned_again = is_schema_changed(&error)
                || self.variant.after(&error).is_some()
                || self.variant.after_warning(&error).is_some();
            if is_conflict || is_planned_again {
                self.user_variables.undo_try(variables);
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
            let (made, values) = self.plan_piece(schema, piece, given).await;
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
            .is_none_or(|it| self.may_be_handled(it))
        {
            for check in &plan.checks {
                match self.read_for_row(job, check, Vec::new(), tally).await {
                    Ok(_) => {}
                    Err(error) if self.may_be_handled(&error) => {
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

    /// Error 1442 for a write to a table that a calling statement uses.
    pub(crate) fn check_unused_by_callers(&mut self, made: &Translation) -> Result<(), MysqlError> {
        if self.row_writes.is_empty() {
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
            let rows = self.rows()?;
            written.extend(
                steps
                    .iter()
                    .filter_map(|step| rows.table_written_by(&step.sql)),
            );
        }
        let mut used = self.row_writes.iter().flat_map(|write| &write.used);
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

    /// Fails if the write is about to use the former value of a variable that one of its programs has set.
    pub(super) fn check_bound_variables(&self) -> Result<(), MysqlError> {
        let mut bound = self
            .row_writes
            .last()
            .into_iter()
            .flat_map(|write| &write.variables);
        match bound.find(|(name, value)| self.user_variables.get(name) != *value) {
            Some((name, _)) => Err(MysqlError::unsupported(&format!(
                "a write that reads @{name} after its trigger or function has changed it (write one row at a time)"
            ))),
            None => Ok(()),
        }
    }

    /// Keeps a write's transaction from counting as idle while its program computes or sleeps.
    pub(crate) async fn stay_busy(&mut self) -> Result<(), MysqlError> {
        match self.row_writes.first_mut() {
            Some(write) if write.busy_at.elapsed() >= BUSY_EVERY => write.busy_at = Instant::now(),
            _ => return Ok(()),
        }
        self.check_write_time()?;
        Box::pin(self.run("SELECT 1")).await
    }

    /// Fails once the outermost write has taken `sql.statement_timeout`.
    pub(crate) fn check_write_time(&self) -> Result<(), MysqlError> {
        match self.row_writes.first().and_then(|write| write.deadline) {
            Some(deadline) if Instant::now() >= deadline => Err(MysqlError::of(
                errors::QUERY_TIMEOUT,
                "Query execution was interrupted, maximum statement execution time exceeded (write fewer rows at \
                 once, or raise sql.statement_timeout)",
            )),
            _ => Ok(()),
        }
    }
}
