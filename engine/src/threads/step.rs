//! What a session asks of its open transaction. Each request carries the way back for its answer.

use std::sync::{Arc, mpsc};

use tokio::sync::oneshot;

use crate::adapter::Description;
use crate::change::Seq;
use crate::error::Result;
use crate::result::Params;
use crate::statement_gate::SessionValues;
use crate::statement_options::StatementOptions;
use crate::threads::cancel::Cancel;
use crate::threads::known::Known;
use crate::threads::outlet::Ask;
use crate::threads::statement::Reply;

/// One request of a session to its transaction.
pub(crate) enum Step {
    /// Run a statement.
    Run(RunStep),
    /// Run a read, and give a piece of its rows for each request.
    Stream(RunStep, mpsc::Receiver<Ask>),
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
    /// It is a COMMIT that may share its fsync with others: see `commit_group`.
    pub(crate) may_join: bool,
    pub(crate) respond: oneshot::Sender<StepReply>,
}

/// A statement for a transaction, not yet inspected: its schema may differ from everybody's.
pub(crate) struct Request {
    pub(crate) sql: String,
    pub(crate) options: StatementOptions,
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
    /// Returns the memory that it keeps outside itself.
    pub(crate) fn size_bytes(&self) -> usize {
        self.sql.len()
            + self.options.plan.size_bytes()
            + self.params.size_bytes()
            + size_of_val(self.params.positional.as_slice())
            + size_of_val(self.params.named.as_slice())
    }

    /// Moves it out, for a journal.
    pub(crate) fn take(&mut self) -> Self {
        Self {
            sql: std::mem::take(&mut self.sql),
            options: self.options.clone(),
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
