//! Runs the steps of a row plan.

use tidegate_engine::{Value, mysql_report};
use tidegate_mysql_dialect::{MysqlError, Step};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::warnings::Level;
use tidegate_mysql_wire::reply::Answer;

use super::state::{Job, Row, Tally};
use crate::outcome::Outcome;
use crate::raised::{Raised, shift_row};
use crate::session::Session;
use crate::transaction::Lost;

/// What became of the write of one row.
pub(super) enum Fate {
    Written(Row),
    /// The row has these values already, or is gone.
    Untouched,
    /// It would break a constraint, and the statement has IGNORE.
    Skipped,
}

impl Session {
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
        let now_us = self.now_us();
        let calls = self.calls_of_step(step, job.definitions)?;
        let of_caller = std::mem::replace(&mut self.stored_calls, calls);
        self.schema_read_at = job.read_at;
        let ran = Box::pin(self.step((step, job.outline), job.given, now_us, &mut outcome)).await;
        (self.schema_read_at, self.stored_calls) = (None, of_caller);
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
        let sql = self.text_of(step, job.outline).await?;
        let bind = |this: &Self| {
            this.bind(
                (step, job.outline),
                job.given,
                &this.moment(this.now_us(), row),
            )
        };
        let (values, early) = bind(self)?;
        self.schema_read_at = job.read_at;
        let ran = self.execute(&sql, values, true).await;
        self.schema_read_at = None;
        if !self.is_in_transaction() {
            self.lost = Some(Lost::Untold);
        }
        let mut result = match ran {
            Ok(result) => result,
            Err(error) => {
                let error = self.in_mysql_words(error, (step, job.outline), &bind(self)?.0);
                if !(job.outline.ignores && self.lost.is_none() && can_be_ignored(&error)) {
                    return Err(error);
                }
                let code = error.code();
                tally.warnings.push(Level::Warning, code, || error.message);
                return Ok(Fate::Skipped);
            }
        };
        let report = mysql_report::read(&result);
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
