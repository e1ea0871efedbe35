//! One statement of a client, from its beginning to its end.

use std::sync::Weak;
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;

use super::shape::{Dialect, IsName};
use super::statistics::{self, Shape};
use super::{Activity, Phase, slow_log};
use crate::failure::Cause;

/// This much of a statement's text is kept for listings.
pub const TEXT_BYTES_MAX: usize = 4 << 10;

/// A statement that was interrupted later than this had been parsed.
const PARSED_AFTER: Duration = Duration::from_millis(100);

/// A statement that has begun. Dropping it counts it as abandoned by its client.
pub struct Running {
    activity: Activity,
    began: Instant,
    /// Taken at its end.
    shape: Option<Shape>,
    /// In the place of the node's threshold.
    slow_from: Option<Duration>,
    /// This is counted instead of the time since `began`.
    elapsed: Option<Duration>,
}

/// How a statement ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// It succeeded, and returned or changed so many rows.
    Rows(u64),
    /// It violated a constraint.
    Constraint,
    /// It failed otherwise, perhaps because it is no valid SQL.
    Failed,
    /// It was stopped at a time limit.
    TimeLimit,
    /// It was killed.
    Killed,
    /// Its client went away.
    Abandoned,
}

impl Outcome {
    /// The outcome of a statement that has failed with this code and cause.
    pub fn of_failure(code: ErrorCode, cause: Option<Cause>) -> Self {
        match (code, cause) {
            (ErrorCode::Interrupt, Some(Cause::Killed)) => Self::Killed,
            (ErrorCode::Interrupt, Some(Cause::TimeLimit)) => Self::TimeLimit,
            _ if code.is_constraint() => Self::Constraint,
            _ => Self::Failed,
        }
    }

    /// Of a result of the engine.
    pub fn of_result(result: &crate::ResultSet) -> Self {
        Self::Rows(result.rows_read.max(result.rows_written))
    }

    /// Its name in the log.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Rows(_) => "ok",
            Self::Constraint | Self::Failed => "error",
            Self::TimeLimit => "time limit",
            Self::Killed => "killed",
            Self::Abandoned => "client gone",
        }
    }

    pub(super) fn rows(self) -> Option<u64> {
        match self {
            Self::Rows(rows) => Some(rows),
            _ => None,
        }
    }

    /// True when the words of the statement are SQL. In one with a misplaced quote they may be values.
    fn proves_valid(self, took: Duration) -> bool {
        match self {
            Self::Rows(_) | Self::Constraint => true,
            Self::TimeLimit | Self::Killed | Self::Abandoned => took >= PARSED_AFTER,
            Self::Failed => false,
        }
    }
}

impl Activity {
    /// A statement in SQLite's dialect begins.
    pub fn begin(&self, sql: &str, is_name: IsName<'_>) -> Running {
        self.begin_as(sql.as_bytes(), (sql, Dialect::Sqlite), is_name)
    }

    /// A statement begins that is listed as `text`, and counted by the shape of `sql`.
    pub fn begin_as(
        &self,
        text: &[u8],
        (sql, dialect): (&str, Dialect),
        is_name: IsName<'_>,
    ) -> Running {
        let began = Instant::now();
        let mut state = self.lock();
        state.statement += 1;
        (state.stop.cause, state.rows_scanned) = (None, 0);
        (state.is_running, state.since, state.phase) = (true, Some(began), Phase::Running);
        state.is_truncated = text.len() > TEXT_BYTES_MAX;
        state.text.clear();
        state
            .text
            .extend_from_slice(&text[..text.len().min(TEXT_BYTES_MAX)]);
        let (group, slow_from) = (statistics::Group::of(&state), state.slow_from);
        drop(state);
        Running {
            activity: self.clone(),
            began,
            slow_from,
            elapsed: None,
            shape: Some(Shape::of(&group, (sql, dialect), is_name)),
        }
    }

    /// A step of the running statement has visited so many rows.
    pub(crate) fn note_scanned(&self, rows: u64) {
        self.lock().rows_scanned += rows;
    }
}

impl Running {
    /// It is logged if it takes this long, whatever the node's threshold.
    pub fn set_slow_threshold(&mut self, threshold: Duration) {
        self.slow_from = Some(threshold);
    }

    /// Sets the time that is counted for a statement which ran as part of a larger job.
    pub fn set_elapsed(&mut self, elapsed: Duration) {
        self.elapsed = Some(elapsed);
    }

    /// The statement has ended; a transaction is open behind it, or not.
    pub fn end(mut self, outcome: Outcome, in_transaction: bool) {
        self.finish(outcome, in_transaction);
    }

    /// Ends the first of several statements that were sent to the primary together. Each part has a text, the time that
    /// it took, and its outcome. They may have ended their transaction. Without any, nothing is counted.
    pub fn end_as<'a>(
        mut self,
        parts: impl IntoIterator<Item = (&'a str, Duration, Outcome)>,
        is_name: IsName<'_>,
        in_transaction: bool,
    ) {
        let group = statistics::Group::of(&self.activity.lock());
        let mut parts = parts.into_iter().peekable();
        if parts.peek().is_none() {
            self.shape = None;
            self.leave(None, Outcome::Abandoned, in_transaction, Instant::now());
        }
        while let Some((sql, took, outcome)) = parts.next() {
            let shape = Shape::of(&group, (sql, Dialect::Sqlite), is_name);
            if parts.peek().is_some() {
                self.count(shape, took, outcome);
            } else {
                self.shape = Some(shape);
                self.set_elapsed(took);
                self.finish(outcome, in_transaction);
            }
        }
    }

    fn finish(&mut self, outcome: Outcome, in_transaction: bool) {
        let Some(shape) = self.shape.take() else {
            return;
        };
        let now = Instant::now();
        let took = self
            .elapsed
            .unwrap_or_else(|| now.saturating_duration_since(self.began));
        let entry = self.count(shape, took, outcome);
        self.leave(Some(entry), outcome, in_transaction, now);
    }

    fn leave(
        &self,
        entry: Option<std::sync::Arc<statistics::Entry>>,
        outcome: Outcome,
        in_transaction: bool,
        now: Instant,
    ) {
        let mut state = self.activity.lock();
        if let Some(entry) = entry.as_ref().filter(|_| state.rows_scanned > 0) {
            entry.add_scanned(state.rows_scanned);
        }
        (state.is_running, state.since, state.shape) = (false, Some(now), entry);
        state.cancel = Weak::new();
        let statement = state.statement;
        state.stop.end(statement, outcome);
        if in_transaction {
            state.transaction_since.get_or_insert(self.began);
        } else {
            state.forget_transaction();
        }
    }

    fn count(
        &self,
        shape: Shape,
        took: Duration,
        outcome: Outcome,
    ) -> std::sync::Arc<statistics::Entry> {
        let entry = shape.into_entry(outcome.proves_valid(took));
        entry.record(took, outcome.rows());
        let is_slow = self.slow_from.is_some_and(|threshold| took >= threshold);
        slow_log::statement(&self.activity, &entry, took, outcome, is_slow);
        entry
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.finish(Outcome::Abandoned, false);
    }
}
