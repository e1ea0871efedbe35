//! A session's side of a result that is sent in pieces. The answer of its statement has the first piece.

use std::time::Instant;

use tidegate_engine::activity::{Outcome, Running};
use tidegate_engine::{ResultSet, Value};
use tidegate_front::session::Session as RowSession;
use tidegate_mysql_dialect::{Column, MysqlError, wire};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::value::settle;

use super::Transaction;
use crate::error::{ends_transaction, lost};
use crate::session::Session;
use crate::shared_snapshots::Turn;

/// A result with rows still to come.
#[derive(Default)]
pub(super) struct Streamed {
    /// Its turn in a shared snapshot, if it reads one.
    pub(super) turn: Option<Turn>,
    pub(super) running: Option<Running>,
    /// The piece that is being sent is too small to keep memory from other results.
    pub(super) may_pause: bool,
}

impl Transaction {
    /// The next rows, for the columns that were announced. None are the end.
    pub(crate) async fn next_rows(
        &mut self,
        session: &mut Session,
        columns: &[Column],
    ) -> Result<Vec<Vec<Value>>, MysqlError> {
        let was_open = self.is_in_transaction();
        let piece = self.next_piece(session).await;
        if was_open {
            self.note_if_lost();
        }
        let (piece, history) = (piece?, session.history_mut());
        check_range(columns, &piece.rows)?;
        check_types(columns, &piece.rows)?;
        history.found_rows = history.found_rows.saturating_add(piece.rows.len() as i64);
        (history.diagnostics.raised).append(piece.report().warnings);
        Ok(piece.rows)
    }

    /// Ends the statement, which has sent so many rows or has failed.
    pub(crate) async fn end_streaming(
        &mut self,
        session: &Session,
        sent: Result<u64, &MysqlError>,
    ) {
        let running = self.streamed.as_mut().and_then(|it| it.running.take());
        let outcome = sent.map_or_else(|refusal| session.outcome_of(refusal), Outcome::Rows);
        self.abandon_rows().await;
        if sent.is_err_and(ends_transaction) {
            self.lose(session).await;
        }
        if let Some(running) = running {
            running.end(outcome, self.is_in_transaction());
        }
    }

    /// Gives up the rows that are still to come.
    pub(crate) async fn abandon_rows(&mut self) {
        if let Some(rows) = self.source() {
            rows.abandon_rows().await;
        }
        self.streamed = None;
    }

    async fn next_piece(&mut self, session: &Session) -> Result<ResultSet, MysqlError> {
        let rows = self.source().ok_or_else(lost)?;
        let (piece, memory) = (rows.next_rows().await, rows.take_result_memory());
        self.shared_memory.merge(memory);
        piece.map_err(|error| session.refusal(&error))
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

    /// A result has rows still to come.
    pub(crate) fn is_streaming(&self) -> bool {
        self.streamed.is_some()
    }

    /// Keeps the statement in the list of processes until its last row, or gives it back if it has none to come.
    pub(crate) fn keep_running(&mut self, running: Running) -> Option<Running> {
        match &mut self.streamed {
            Some(streamed) => streamed.running.replace(running),
            None => Some(running),
        }
    }

    /// The piece that is being sent is too small to keep memory from other results.
    pub(crate) fn may_pause(&self) -> bool {
        self.streamed.as_ref().is_some_and(|it| it.may_pause)
    }

    pub(crate) fn set_may_pause(&mut self, may_pause: bool) {
        if let Some(streamed) = &mut self.streamed {
            streamed.may_pause = may_pause;
        }
    }

    /// Drops the result of a client that has gone.
    pub(crate) fn drop_streamed(&mut self) {
        self.streamed = None;
    }
}

/// Returns the type and the limit of a column whose values can be out of range.
pub(crate) fn range_of(column: &Column) -> Option<(&'static str, f64)> {
    match column.kind.wire {
        wire::LONGLONG => Some(("BIGINT", i64::MAX as f64)),
        wire::DOUBLE if column.original_name.is_empty() => Some(("DOUBLE", f64::INFINITY)),
        _ => None,
    }
}

/// Where a result is out of range, the engine goes on with a double or with infinity, and MySQL fails.
pub(crate) fn check_range(columns: &[Column], rows: &[Vec<Value>]) -> Result<(), MysqlError> {
    for (at, column) in columns.iter().enumerate() {
        let Some((kind, beyond)) = range_of(column) else {
            continue;
        };
        let is_beyond = |row: &Vec<Value>| matches!(row.get(at), Some(Value::Real(real)) if real.abs() >= beyond);
        if rows.iter().any(is_beyond) {
            let message = format!("{kind} value is out of range in '{}'", column.name);
            return Err(MysqlError::of(errors::DATA_OUT_OF_RANGE, message));
        }
    }
    Ok(())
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
