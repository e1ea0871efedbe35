//! Runs short reads of a read-only transaction on the calling thread, within the bounds of `inline_reads`.
//!
//! While the transaction's thread waits, it lends the connection with its snapshot to the session. All else stays with
//! the thread: the pass of the read gate, the time limits, errors and the end. Any step that is sent to it, also for a
//! checkpoint or a kill, ends the loan at once; the thread then waits at most for the read that is running.

use std::any::Any;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use parking_lot::{Mutex, MutexGuard};

use crate::adapter::{Connection, sparing};
use crate::error::Error;
use crate::result::{Params, ResultSet};
use crate::statement_gate::SessionValues;
use crate::statement_options::StatementOptions;
use crate::threads::cancel::Cancel;
use crate::threads::facts::Facts;
use crate::threads::statement::{self, RunLimits, Statement};

/// The key of a longer parameter would take longer than a short read may, in one instruction.
pub(crate) const PARAMETER_BYTES_MAX: usize = 8 << 10;

/// Where a transaction's thread leaves its connection for the session.
#[derive(Default)]
pub(crate) struct Loan {
    lent: Mutex<Option<Lent>>,
    /// A writing transaction, whose type only `writing_loan` knows: that depends on the engine, which holds this.
    pub(super) writing: Mutex<Option<Box<dyn Any + Send>>>,
    steps_sent: AtomicU64,
}

/// A snapshot that is lent.
pub(crate) struct Lent {
    pub(crate) connection: Box<Connection>,
    /// Of the snapshot's schema.
    pub(crate) facts: Arc<Facts>,
    /// No read may overtake a step that was sent beyond these.
    pub(crate) steps_served: u64,
    /// The transaction's time limit, after which its thread decides whether it goes on.
    pub(crate) until: Option<Instant>,
    pub(crate) last_read: Instant,
    /// The error with which a read has lost the snapshot. The thread answers with it.
    pub(crate) failure: Option<Error>,
}

/// A transaction's connection. It must not be used while it is lent.
pub(crate) struct Lendable(pub(crate) Option<Box<Connection>>);

impl Loan {
    /// Call it before each step is sent.
    pub(crate) fn note_step(&self) {
        self.steps_sent.fetch_add(1, Ordering::SeqCst);
    }

    /// The number of steps so far.
    pub(crate) fn steps_sent(&self) -> u64 {
        self.steps_sent.load(Ordering::SeqCst)
    }

    /// For the thread. Waits for a read that is running.
    pub(crate) fn lock(&self) -> MutexGuard<'_, Option<Lent>> {
        self.lent.lock()
    }

    /// The answer, unless the statement has to be sent to the thread. The runtime can miss `spared` threads.
    pub(crate) fn read(
        &self,
        (sql, options, params, want_rows): (&str, &StatementOptions, &mut Params, bool),
        cancel: &Arc<Cancel>,
        limits: RunLimits,
        spared: usize,
    ) -> Option<ResultSet> {
        let mut lent = self.lent.try_lock()?;
        let (lent, started) = (lent.as_mut()?, Instant::now());
        if lent.steps_served != self.steps_sent()
            || params.size_bytes() > PARAMETER_BYTES_MAX
            || lent.until.is_some_and(|until| started >= until)
        {
            return None;
        }
        let known = lent.facts.remembered(sql, &options.plan);
        let statement = Statement {
            inspected: known.filter(|it| !it.uses_session_values && it.may_run_here())?,
            rewritten: None,
            report: options.report,
            params: std::mem::take(params),
            want_rows,
            values: SessionValues::default(),
            cancel: cancel.clone(),
        };
        let connection = &mut lent.connection;
        let outcome = sparing(spared, || statement::run(connection, &statement, limits));
        lent.last_read = Instant::now();
        let was_slow = outcome.is_err() || lent.last_read - started > limits.time_max;
        statement.inspected.note_run(was_slow);
        *params = statement.params;
        if connection.is_broken() || connection.is_autocommit() {
            lent.failure = outcome.err();
            return None;
        }
        outcome.ok()
    }
}

impl Deref for Lendable {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        self.0.as_ref().expect("it was taken back")
    }
}

impl DerefMut for Lendable {
    fn deref_mut(&mut self) -> &mut Connection {
        self.0.as_mut().expect("it was taken back")
    }
}
