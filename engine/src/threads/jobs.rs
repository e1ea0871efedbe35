//! What a session can ask of the writer and the readers.
//!
//! Writes, loans of the write lock, suspended transactions and the node's own tasks go to the writer, and reads to
//! the readers. Each carries the way back for its answer.

use std::sync::{Arc, mpsc};
use std::time::Instant;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::adapter::{Connection, Description};
use crate::error::{Error, Result};
use crate::locking::table::Owner;
use crate::memory::Reservation;
use crate::result::ResultSet;
use crate::threads::facts::Facts;
use crate::threads::idempotency::Once;
use crate::threads::statement::{Reply, Statement};
use crate::threads::transaction_link::Start;

/// Work for the writer.
#[allow(clippy::large_enum_variant, reason = "nearly all jobs are writes")]
pub(crate) enum WriterJob {
    /// A statement outside a transaction.
    Write(WriteJob),
    /// A loan of the write lock.
    Lend(LendJob),
    /// A suspended transaction with its next step.
    Resume(Box<Start>),
    /// Work on a connection without capture.
    Task(Task, Asker),
}

/// Who waits for a [`Task`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Asker {
    /// The node, which can wait for the end of any transaction.
    Node,
    /// The node, to see whether the writer is alive. A transaction that has the write lock answers for it.
    Probe,
    /// A session.
    Client,
}

/// A statement outside a transaction, or a whole transaction.
pub(crate) struct WriteJob {
    pub(crate) statement: Statement,
    /// The transaction whose COMMIT that statement is.
    pub(crate) whole: Option<Arc<Whole>>,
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

/// The part of a transaction between its BEGIN and its COMMIT.
pub(crate) struct Whole {
    pub(crate) statements: Vec<Statement>,
    /// The results of the last successful run, with their memory.
    pub(crate) results: Mutex<(Vec<ResultSet>, Reservation)>,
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

impl WriteJob {
    /// Returns the bytes that it occupies while it waits.
    pub(crate) fn size_bytes(&self) -> usize {
        let others = self.whole.iter().flat_map(|whole| &whole.statements);
        others
            .chain([&self.statement])
            .map(Statement::size_bytes)
            .sum()
    }
}

impl WriterJob {
    /// Since when it waits, if it may wait too long.
    pub(crate) fn queued(&self) -> Option<Instant> {
        match self {
            Self::Write(job) => Some(job.queued),
            Self::Lend(job) => Some(job.queued),
            Self::Resume(_) | Self::Task(..) => None,
        }
    }

    /// False for the node's own work, which waits for no replica: it is what lets them in. A transaction
    /// that has begun is asked at its COMMIT.
    pub(crate) fn is_of_client(&self) -> bool {
        !matches!(self, Self::Resume(_) | Self::Task(..))
    }

    /// True when a client waits for it.
    pub(crate) fn is_awaited(&self) -> bool {
        !matches!(self, Self::Task(_, Asker::Node | Asker::Probe))
    }

    /// Answers with an error, unexecuted.
    pub(crate) fn refuse(self, error: Error) {
        match self {
            Self::Write(job) => drop(job.respond.send(Err(error))),
            Self::Lend(job) => drop(job.respond.send(Err(error))),
            Self::Resume(start) => start.refuse(error),
            Self::Task(task, _) => task(Err(error)),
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
