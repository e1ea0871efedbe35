//! Kills and time limits.
//!
//! A kill is a request. It stays pending until a statement of the engine fails because of it, or the client's statement
//! ends. So the answer is always the engine's own: an error only for a write that was not committed. COMMIT and
//! ROLLBACK are never interrupted, and what cleans up behind the stopped statement runs normally.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;

use super::{Activity, Outcome, Phase, State, slow_log};
use crate::error::Error;
use crate::failure::{Cause, Failure};
use crate::threads::cancel::{Cancel, Reason};

/// How the error of a killed statement begins.
pub const KILLED: &str = "the statement was killed";
/// How the error of a statement begins that ran out of time.
pub const TIME_LIMIT: &str = "the statement was stopped at its time limit";

/// What a kill ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// The running statement.
    Statement,
    /// That, the open transaction, and a MySQL connection.
    Session,
}

/// What became of a statement after a kill.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    /// It still runs.
    Pending,
    /// It was interrupted.
    Stopped,
    /// It ended by itself.
    Completed,
}

/// What the primary must know of a statement that is forwarded to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Forwarding {
    /// See [`Origin::session`](super::Origin::session).
    pub session: u64,
    /// The statement's number.
    pub statement: u64,
    /// Its time limit, and what is left of it.
    pub time_limit: Option<(Duration, Duration)>,
    /// The name of the user that has killed it.
    pub killed_by: Option<String>,
}

/// Why the running statement is to be stopped.
#[derive(Default)]
pub(super) struct Stop {
    killed_by: Option<String>,
    /// The time limit, and when it is over.
    limit: Option<(Duration, Instant)>,
    /// Number of the last statement that was interrupted.
    interrupted: Option<u64>,
    /// See [`Activity::interruption`].
    pub(super) cause: Option<Cause>,
    /// Why the last interrupted run of the engine's statement was cancelled, if it was.
    cancelled: Option<Reason>,
}

impl Stop {
    pub(super) fn is_kill_pending(&self) -> bool {
        self.killed_by.is_some()
    }

    pub(super) fn end(&mut self, statement: u64, outcome: Outcome) {
        if matches!(outcome, Outcome::Killed | Outcome::TimeLimit) {
            self.interrupted = Some(statement);
        }
        (self.killed_by, self.limit, self.cancelled) = (None, None, None);
    }

    /// The cause and the message for the client, if the statement must stop now.
    fn due(&self) -> Option<(Cause, String)> {
        match (&self.killed_by, self.limit) {
            (Some(by), _) => Some((Cause::Killed, format!("{KILLED} by {by}"))),
            (None, Some((limit, end))) if Instant::now() >= end => {
                Some((Cause::TimeLimit, format!("{TIME_LIMIT} of {limit:?}")))
            }
            _ => None,
        }
    }
}

impl Activity {
    /// Kills in the name of `by`, and gives the number of the statement that was running. With `only`, a statement
    /// of another number is left alone.
    pub fn kill(&self, scope: Scope, only: Option<u64>, by: &str) -> Option<u64> {
        let mut state = self.lock();
        let is_meant = scope == Scope::Session || only.is_none_or(|only| only == state.statement);
        let running = (state.is_running && is_meant).then_some(state.statement);
        if running.is_some() {
            state.stop.killed_by.get_or_insert_with(|| by.to_owned());
            if let Some(cancel) = state.cancel.upgrade() {
                cancel.cancel(Reason::Killed);
            }
        }
        if scope == Scope::Session {
            if let Some(transaction) = &state.transaction {
                transaction.kill(format!("its session was killed by {by}"));
            }
            self.0.is_terminated.store(true, Ordering::Release);
            self.0.terminated.notify_waiters();
        }
        running
    }

    /// What became of the statement with this number.
    pub fn progress(&self, statement: u64) -> Progress {
        let state = self.lock();
        if state.is_running && state.statement == statement {
            Progress::Pending
        } else if state.stop.interrupted == Some(statement) {
            Progress::Stopped
        } else {
            Progress::Completed
        }
    }

    /// True while it has a transaction on this node that was not rolled back.
    pub fn has_local_transaction(&self) -> bool {
        let state = self.lock();
        (state.transaction.as_ref()).is_some_and(|open| !open.was_rolled_back())
    }

    /// True while it has named locks or table locks on this node.
    pub fn has_session_locks(&self) -> bool {
        self.lock().has_session_locks
    }

    /// True once the running statement was killed, or has reached its time limit.
    pub fn must_stop(&self) -> bool {
        self.lock().stop.due().is_some()
    }

    /// Stops a statement between two statements of the engine, if it must stop. Returns the error for its client.
    pub fn take_due_stop(&self) -> Option<Failure> {
        let mut state = self.lock();
        state.stop.due()?;
        let (cause, why) = state.take_stop()?;
        state.stop.cause = Some(cause);
        Some(Failure {
            cause: Some(cause),
            ..Failure::new(ErrorCode::Interrupt, why)
        })
    }

    /// Why the running statement, or the last one, was interrupted.
    pub fn interruption(&self) -> Option<Cause> {
        self.lock().stop.cause
    }

    /// Records the cause of an interruption that this node's engine has not made, such as one on the primary.
    pub fn note_interruption(&self, cause: Option<Cause>) {
        self.lock().stop.cause = cause;
    }

    /// A run of the engine's statement was interrupted, by a cancellation if a reason is given.
    pub(crate) fn note_cancelled(&self, reason: Option<Reason>) {
        self.lock().stop.cancelled = reason;
    }

    /// True once the session was killed.
    pub fn is_terminated(&self) -> bool {
        self.0.is_terminated.load(Ordering::Acquire)
    }

    /// Waits until the session is killed.
    pub async fn terminated(&self) {
        let notified = self.0.terminated.notified();
        if !self.is_terminated() {
            notified.await;
        }
    }

    /// The running statement is stopped when `left` of its time limit has passed.
    pub fn limit_time(&self, limit: Duration, left: Duration) {
        self.lock().stop.limit = Instant::now().checked_add(left).map(|end| (limit, end));
    }

    /// On the primary: the running statement has this number on its replica.
    pub fn renumber(&self, statement: u64) {
        self.lock().statement = statement;
    }

    /// On a replica: the running statement, or a part of it, is sent to the primary.
    pub fn note_forwarded(&self) -> Forwarding {
        static LAST_KEY: AtomicU64 = AtomicU64::new(0);
        let mut state = self.lock();
        state.phase = Phase::Forwarded;
        if state.forwarding_key == 0 {
            state.forwarding_key = LAST_KEY.fetch_add(1, Ordering::Relaxed) + 1;
        }
        let left = |(limit, end): (Duration, Instant)| {
            (limit, end.saturating_duration_since(Instant::now()))
        };
        Forwarding {
            session: state.forwarding_key,
            statement: state.statement,
            time_limit: state.stop.limit.map(left),
            killed_by: state.stop.killed_by.clone(),
        }
    }

    /// The primary has answered, or was lost.
    pub fn note_returned(&self, has_transaction: bool, was_interrupted: bool) {
        let mut state = self.lock();
        (state.phase, state.has_forwarded_transaction) = (Phase::Running, has_transaction);
        if !has_transaction {
            state.transaction_since = None;
        }
        if was_interrupted {
            state.take_stop();
        }
    }

    /// Its key on the primary, while a kill of this scope has something to end there.
    pub fn forwarded_key(&self, scope: Scope) -> Option<u64> {
        let state = self.lock();
        let runs_there = state.is_running && state.phase == Phase::Forwarded;
        let is_there = runs_there || (scope == Scope::Session && state.has_forwarded_transaction);
        is_there.then_some(state.forwarding_key)
    }

    /// For a statement of the engine that runs as a part of the client's.
    pub(crate) fn new_cancel(&self) -> Arc<Cancel> {
        let mut state = self.lock();
        let deadline = state.stop.limit.map(|(_, end)| end);
        let is_translated = state.client.protocol == crate::activity::Protocol::Mysql;
        let cancel = Arc::new(Cancel::of(self.clone(), deadline, is_translated));
        (state.phase, state.cancel) = (Phase::Running, Arc::downgrade(&cancel));
        if state.stop.due().is_some() {
            cancel.cancel(Reason::Killed);
        }
        cancel
    }

    /// Says in the error of an interrupted statement why it was stopped, and records the cause.
    pub(crate) fn explain(&self, error: Error) -> Error {
        if error.code() != ErrorCode::Interrupt {
            return error;
        }
        let mut state = self.lock();
        let cancelled = state.stop.cancelled.take();
        let Some((cause, why)) = state.take_stop() else {
            // Apart from a cancellation, only the node's time limits interrupt with a message of their own.
            let is_late = cancelled.is_none() && !matches!(error, Error::Interrupted);
            state.stop.cause = is_late.then_some(Cause::TimeLimit);
            return error;
        };
        state.stop.cause = Some(cause);
        match error {
            Error::TransactionGone { code, .. } => Error::TransactionGone { code, message: why },
            _ => Error::Sql {
                code: ErrorCode::Interrupt,
                message: why,
            },
        }
    }

    /// Writes the audit line of a kill.
    pub fn log_kill(&self, scope: Scope, by: &str) {
        slow_log::kill(self, scope, by);
    }
}

impl State {
    fn take_stop(&mut self) -> Option<(Cause, String)> {
        let due = self.stop.due();
        (self.stop.killed_by, self.stop.limit) = (None, None);
        due
    }
}
