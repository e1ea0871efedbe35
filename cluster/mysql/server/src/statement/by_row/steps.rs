//! Runs the steps of a row plan.

use tidegate_engine::Value;
use tidegate_mysql_dialect::{MysqlError, Step};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::warnings::Level;
use tidegate_mysql_wire::reply::Answer;

use super::state::{Job, Row, RowWriter, Tally};
use crate::statement::Execution;
use crate::statement::outcome::Outcome;
use crate::statement::raised::{Raised, shift_row};
use crate::transaction::engine::Request;

/// What became of the write of one row.
pub(super) enum Fate {
    Written(Row),
    /// The row has these values already, or is gone.
    Untouched,
    /// It would break a constraint, and the statement has IGNORE.
    Skipped,
}

impl RowWriter<'_> {
    /// Runs a query for this row.
    pub(super) async fn read_for_row(
        &mut self,
        job: Job<'_>,
        step: &Step,
        row: Row,
        tally: &mut Tally,
    ) -> Result<Vec<Row>, MysqlError> {
        let mut outcome = Outcome::new(job.read_at);
        outcome.kept = row;
        let now_us = self.statement.environment.now_us(self.statement.session);
        let calls = self.statement.calls_of_step(step, job.definitions)?;
        self.statement.stored_calls = calls;
        let ran = Box::pin(self.statement.step(
            (step, job.outline),
            job.given,
            (now_us, false),
            &mut outcome,
        ))
        .await;
        self.statement.stored_calls = None;
        if let Err(mut error) = ran {
            shift_row(&mut error.message, tally.rows);
            return Err(error);
        }
        tally.warnings.append(outcome.raised.in_order(tally.rows));
        Ok(match outcome.answer {
            Some(Answer::Rows { rows, .. }) => rows,
            _ => Vec::new(),
        })
    }

    /// Runs a write for this row.
    pub(super) async fn write_for_row(
        &mut self,
        job: Job<'_>,
        step: &Step,
        row: &[Value],
        tally: &mut Tally,
    ) -> Result<Fate, MysqlError> {
        let options = &self.statement.options_of(step, job.outline);
        let now_us = self.statement.environment.now_us(self.statement.session);
        let bind = |it: &Execution<'_>| {
            it.bind(
                (step, job.outline),
                job.given,
                &it.session.moment(now_us, row),
            )
        };
        let (values, early) = bind(&self.statement)?;
        let request = Request {
            options,
            read_at: job.read_at,
            ..Request::ROWS
        };
        let ran = self
            .statement
            .transaction
            .execute(self.statement.session, &step.sql, values, request)
            .await;
        self.statement.transaction.note_if_lost();
        let mut result = match ran {
            Ok(result) => result,
            Err(error) => {
                let values = bind(&self.statement)?.0;
                let error = Box::pin(self.statement.in_mysql_words(
                    error,
                    (step, job.outline),
                    &values,
                ))
                .await;
                if !(job.outline.ignores
                    && !self.statement.transaction.is_lost()
                    && can_be_ignored(&error))
                {
                    return Err(error);
                }
                let code = error.code();
                tally.warnings.push(Level::Warning, code, || error.message);
                return Ok(Fate::Skipped);
            }
        };
        let report = result.report();
        tally.removed += report.counts.replaced;
        let raised = Raised {
            early,
            by_engine: report.warnings,
        };
        tally.warnings.append(raised.in_order(tally.rows));
        Ok(result.rows.pop().map_or(Fate::Untouched, Fate::Written))
    }
}

fn can_be_ignored(error: &MysqlError) -> bool {
    matches!(
        error.code(),
        errors::DUP_ENTRY
            | errors::NO_REFERENCED_ROW
            | errors::ROW_IS_REFERENCED
            | errors::CHECK_CONSTRAINT_VIOLATED
    )
}
