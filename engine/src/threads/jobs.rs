//! All that a session can ask of the engine's threads.
//!
//! Writes, loans of the write lock and the node's own tasks go to the writer, reads to the readers, and the
//! steps of an open transaction to the thread that has it. Each carries the way back for its answer.

use std::sync::{Arc, mpsc};
use std::time::Instant;

use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::adapter::{Connection, Description};
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::locking::table::Owner;
use crate::result::{Params, ResultSet};
use crate::statement_gate::SessionValues;
use crate::threads::cancel::Cancel;
use crate::threads::facts::Facts;
use crate::threads::idempotency::Once;
use crate::threads::known::Known;
use crate::threads::statement::{Reply, Statement};
use crate::threads::transaction_link::Start;

/// Work for the writer.
pub(crate) enum WriterJob {
    /// A statement outside a transaction.
    Write(WriteJob),
    /// A loan of the write lock.
    Lend(LendJob),
    /// A suspended transaction with its next step.
    Resume(Box<Start>),
    /// Work of the node itself on a connection without capture.
    Task(Task),
}

/// A statement outside a transaction.
pub(crate) struct WriteJob {
    pub(crate) statement: Statement,
    /// Its session, whose own locks are not in its way.
    pub(crate) owner: Owner,
    /// Its client may send it again.
    pub(crate) once: Option<Box<Once>>,
    pub(crate) foreign_keys: bool,
    /// The facts under which the statement was inspected.
    pub(crate) facts: Arc<Facts>,
    /// It must not run if the schema has changed behind this position.
    pub(crate) schema_read_at: Option<u64>,
    /// The client's own text, to be inspected again when the schema has moved.
    pub(crate) original_sql: String,
    pub(crate) queued: Instant,
    pub(crate) respond: oneshot::Sender<Result<Reply>>,
    /// Where the answer is waited for: see `handing`.
    pub(crate) runtime: Option<Handle>,
}

/// A request for the write lock.
pub(crate) struct LendJob {
    pub(crate) queued: Instant,
    pub(crate) respond: mpsc::SyncSender<Result<WriteLock>>,
}

/// Work of the node itself. The connection captures nothing.
pub(crate) type Task = Box<dyn FnOnce(Result<&mut Connection>) + Send>;

/// The write lock on loan; dropping it gives it back.
pub(crate) struct WriteLock {
    /// The writer waits until this end of the channel is gone.
    pub(crate) _back: mpsc::SyncSender<()>,
}

impl WriterJob {
    /// Since when it waits, if it may wait too long.
    pub(crate) fn queued(&self) -> Option<Instant> {
        match self {
            Self::Write(job) => Some(job.queued),
            Self::Lend(job) => Some(job.queued),
            Self::Resume(_) | Self::Task(_) => None,
        }
    }

    /// False for the node's own work, which waits for no replica: it is what lets them in. A transaction
    /// that has begun is asked at its COMMIT.
    pub(crate) fn is_of_client(&self) -> bool {
        !matches!(self, Self::Resume(_) | Self::Task(_))
    }

    /// Answers with an error, unexecuted.
    pub(crate) fn refuse(self, error: Error) {
        match self {
            Self::Write(job) => drop(job.respond.send(Err(error))),
            Self::Lend(job) => drop(job.respond.send(Err(error))),
            Self::Resume(start) => start.refuse(error),
            Self::Task(task) => task(Err(error)),
        }
    }
}

/// Work for a reader.
pub(crate) enum ReadJob {
    /// Runs a read and answers its rows.
    Query {
        statement: Statement,
        respond: oneshot::Sender<Result<ResultSet>>,
    },
    /// Prepares a statement and answers what it looks like.
    Describe {
        sql: String,
        respond: oneshot::Sender<Result<Description>>,
    },
}

impl ReadJob {
    /// True when nobody waits for its answer.
    pub(crate) fn is_abandoned(&self) -> bool {
        match self {
            Self::Query { respond, .. } => respond.is_closed(),
            Self::Describe { respond, .. } => respond.is_closed(),
        }
    }

    /// Answers with an error.
    pub(crate) fn refuse(self, error: Error) {
        match self {
            Self::Query { respond, .. } => drop(respond.send(Err(error))),
            Self::Describe { respond, .. } => drop(respond.send(Err(error))),
        }
    }
}

/// One request of a session to its transaction.
pub(crate) enum Step {
    /// Run a statement.
    Run(RunStep),
    /// Describe a statement under the transaction's schema.
    Describe {
        sql: String,
        respond: oneshot::Sender<Result<(Description, Arc<Known>)>>,
    },
    /// The session is gone, or the node closes: roll back.
    Close,
    /// The snapshot stands in the way of a checkpoint: roll back.
    Evict,
    /// The session was killed, for this reason: roll back.
    Kill(String),
    /// Another writer waits for the write lock.
    Wanted,
}

/// A statement for a transaction, and the way back for its answer.
pub(crate) struct RunStep {
    pub(crate) request: Request,
    pub(crate) respond: oneshot::Sender<StepReply>,
}

/// A statement for a transaction, not yet inspected: its schema may differ from everybody's.
pub(crate) struct Request {
    pub(crate) sql: String,
    pub(crate) params: Params,
    pub(crate) want_rows: bool,
    pub(crate) values: SessionValues,
    /// It must not write if the schema has changed behind this position.
    pub(crate) schema_read_at: Option<u64>,
    pub(crate) cancel: Arc<Cancel>,
    /// It is an INSERT that takes its row ids from its recording.
    pub(crate) reserves_ids: bool,
}

impl Request {
    /// Moves it out, for a journal.
    pub(crate) fn take(&mut self) -> Self {
        Self {
            sql: std::mem::take(&mut self.sql),
            params: std::mem::take(&mut self.params),
            cancel: self.cancel.clone(),
            ..*self
        }
    }
}

/// The answer to a statement.
pub(crate) struct StepReply {
    pub(crate) outcome: Result<Reply>,
    /// False when the transaction has ended.
    pub(crate) open: bool,
    /// Where it committed what it had written.
    pub(crate) committed: Option<Seq>,
}
