//! A session's side of a result that is sent in pieces. The answer of its statement has the first piece.

use std::time::Instant;

use tidegate_engine::activity::Outcome;
use tidegate_engine::{ResultSet, Value, mysql_report};
use tidegate_front::session::Session as RowSession;
use tidegate_mysql_dialect::{Answers, Column, MysqlError, Step};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::value::settle;

use super::error::ends_transaction;
use super::session::Session;
use super::step::check_range;
use super::transaction::{Lost, lost};

/// True for the last step of a query, if its rows go to the client as they are.
pub(super) fn can_stream(steps: &[Step], step: &Step) -> bool {
    steps.split_last().is_some_and(|(last, before)| {
        std::ptr::eq(last, step)
            && matches!(step.answers, Answers::Rows(_) | Answers::RowsAsTheyCome)
            && !step.must_be_empty
            && step.role().is_none()
            && before.iter().all(|it| matches!(it.answers, Answers::Keep))
    })
}

impl Session {
    /// The next rows, for the columns that were announced. None are the end.
    pub(super) async fn next_rows(
        &mut self,
        columns: &[Column],
    ) -> Result<Vec<Vec<Value>>, MysqlError> {
        let was_open = self.is_in_transaction();
        let piece = self.next_piece().await;
        if was_open && !self.is_in_transaction() {
            self.lost = Some(Lost::Untold);
        }
        let piece = piece?;
        check_range(columns, &piece.rows)?;
        check_types(columns, &piece.rows)?;
        self.found_rows = self.found_rows.saturating_add(piece.rows.len() as i64);
        (self.diagnostics.raised).append(mysql_report::read(&piece).warnings);
        Ok(piece.rows)
    }

    /// Ends the statement, which has sent so many rows or has failed.
    pub(super) async fn end_streaming(&mut self, sent: Result<u64, &MysqlError>) {
        let running = self.streamed.as_mut().and_then(|it| it.running.take());
        let outcome = sent.map_or_else(|refusal| self.outcome_of(refusal), Outcome::Rows);
        self.abandon_rows().await;
        if sent.is_err_and(ends_transaction) {
            self.lose().await;
        }
        if let Some(running) = running {
            running.end(outcome, self.is_in_transaction());
        }
    }

    /// Gives up the rows that are still to come.
    pub(super) async fn abandon_rows(&mut self) {
        if let Some(rows) = self.source() {
            rows.abandon_rows().await;
        }
        self.streamed = None;
    }

    async fn next_piece(&mut self) -> Result<ResultSet, MysqlError> {
        let rows = self.source().ok_or_else(lost)?;
        let (piece, memory) = (rows.next_rows().await, rows.take_result_memory());
        self.shared_memory.merge(memory);
        piece.map_err(|error| self.refusal(&error))
    }

    /// `None` once the session has let go of the engine.
    fn source(&mut self) -> Option<&mut RowSession> {
        match &mut self.streamed.as_mut()?.turn {
            Some(turn) => {
                turn.last_read = Instant::now();
                Some(&mut turn.rows)
            }
            None => self.rows.as_mut(),
        }
    }
}

/// A client would misread a value that does not fit the announced type of its column.
fn check_types(columns: &[Column], rows: &[Vec<Value>]) -> Result<(), MysqlError> {
    let mut needed = columns.to_vec();
    settle(&mut needed, rows);
    match columns.iter().zip(&needed).find(|(a, b)| a.kind != b.kind) {
        None => Ok(()),
        Some((column, _)) => Err(MysqlError::of(
            errors::UNKNOWN_ERROR,
            format!(
                "the result is incomplete, because a value does not fit the type of column '{}': correct the \
                 value, CAST the column to CHAR, or ask for fewer rows at a time",
                column.name
            ),
        )),
    }
}
