//! Reader threads: reads outside transactions.
//!
//! Each thread has a connection that cannot write, with its own statement cache. A read is
//! one short transaction inside the read gate, so that a checkpoint can wait for it. Which read runs
//! next, and for how long, is decided in `read_queue`.
//!
//! The answer's position covers everything that was read. The head of the log is not asked for with
//! each read: while nothing is written the state of the database is the one for which it is known.

use std::cell::Cell;
use std::future::poll_fn;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Poll, Waker};
use std::thread;
use std::time::{Duration, Instant};

use crate::adapter::{Connection, Description, Watermark};
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::gate::Pass;
use crate::log::view::read_head;
use crate::memory::Reservation;
use crate::pool::Running;
use crate::result::ResultSet;
use crate::statement_gate::Verb;
use crate::streaming::NO_RESULT_MEMORY;
use crate::supervision;
use crate::threads::inline_reads;
use crate::threads::jobs::ReadJob;
use crate::threads::known::Class;
use crate::threads::read_queue::{Next, Waiting};
use crate::threads::shared::{STACK_BYTES, Shared};
use crate::threads::statement::{self, RunLimits, Statement};

/// How often a read starts over because the schema changed under it, before its client gets
/// the error. Nothing was answered until then.
const SCHEMA_RETRIES_MAX: u32 = 20;

/// How often a read that stood in the way of a checkpoint starts over before its client gets
/// the error. The checkpoint emptied the log, so the next one is as many writes away.
const CHECKPOINT_RETRIES_MAX: u32 = 3;

/// Starts a reader's loop.
pub(crate) fn spawn(shared: &Arc<Shared>, slot: usize) -> Result<Running> {
    let mut reader = Reader::open(shared, slot)?;
    let thread = thread::Builder::new().name(format!("reader-{slot}"));
    let work = Box::pin(poll_fn(move |context| reader.work(context.waker())));
    let spawned = Running::start(shared.tenant.as_ref(), thread.stack_size(STACK_BYTES), work);
    spawned.map_err(|error| Error::Overloaded(format!("cannot start a thread for reads: {error}")))
}

/// How far the read on this thread has come.
#[derive(Clone, Copy)]
struct Progress {
    /// The class of its slot.
    slot: Class,
    /// The class that it has turned out to be. When that is beyond its slot, it is stopped.
    class: Class,
}

/// Has the reads of this thread move to a longer class when they have used up their time slice.
fn slice_time(shared: Arc<Shared>, progress: Rc<Cell<Progress>>) {
    supervision::set_time_slice(Some(Box::new(move |cpu, elapsed| {
        let Progress { mut slot, class } = progress.get();
        let class = class.max(Class::of(cpu, elapsed));
        if class > slot {
            slot = shared.reads.promote(slot, class).unwrap_or(slot);
        }
        progress.set(Progress { slot, class });
        class <= slot
    })));
}

/// A connection that reads, and how reads are run on it.
pub(crate) struct Reader {
    shared: Arc<Shared>,
    slot: usize,
    connection: Option<Connection>,
    describing: Option<Connection>,
    /// The head of the log in one state of the database.
    known: Option<(Watermark, Seq)>,
}

impl Reader {
    /// Opens the connection; that of a named database at its first read. What it runs is noted under `slot`.
    pub(crate) fn open(shared: &Arc<Shared>, slot: usize) -> Result<Self> {
        Ok(Self {
            connection: shared
                .tenant
                .is_none()
                .then(|| shared.store.reader())
                .transpose()?,
            describing: None,
            known: None,
            shared: shared.clone(),
            slot,
        })
    }

    /// Opens the connection if there is none. `None` when that is not possible at once.
    pub(crate) fn connect(&mut self) -> Option<()> {
        if self.connection.is_none() {
            let _pass = self.shared.store.gate().try_enter()?;
            self.connection = Some(self.shared.store.reader().ok()?);
        }
        Some(())
    }

    fn work(&mut self, waker: &Waker) -> Poll<()> {
        let waker = self.shared.pool().is_some().then_some(waker);
        let _span = self.shared.adopt_thread();
        let (slot, class) = (Class::Short, Class::Short);
        let progress = Rc::new(Cell::new(Progress { slot, class }));
        slice_time(self.shared.clone(), progress.clone());
        loop {
            match self.shared.reads.next(waker) {
                Next::Run(read, slot, memory) => {
                    let class = read.class;
                    progress.set(Progress { slot, class });
                    let unfinished = self.answer(read, memory, &progress);
                    let Progress { slot, class } = progress.get();
                    self.shared.reads.release(slot, class <= slot);
                    if let Some(read) = unfinished {
                        self.shared.push_read(read);
                    }
                }
                Next::Expired(reads) => reads.into_iter().for_each(|read| self.refuse(read)),
                Next::Rest => return Poll::Pending,
                Next::Closed => break,
            }
        }
        supervision::set_time_slice(None);
        self.close();
        Poll::Ready(())
    }

    /// Gives up its connections.
    pub(crate) fn close(&mut self) {
        let connections = [self.connection.take(), self.describing.take()];
        for connection in connections.into_iter().flatten() {
            self.shared.retire(connection);
        }
    }

    /// Runs a read and answers it, or gives it back when it has to wait again.
    fn answer(
        &mut self,
        read: Waiting,
        memory: Reservation,
        progress: &Cell<Progress>,
    ) -> Option<Waiting> {
        let (statement, respond) = match read.job {
            ReadJob::Query { statement, .. } if statement.cancel.is_cancelled() => return None,
            ReadJob::Query { statement, respond } => (statement, respond),
            ReadJob::Describe { sql, respond } => {
                respond.send(self.describe(&sql)).ok();
                return None;
            }
        };
        statement.cancel.hold_memory(memory);
        let started = Instant::now();
        let outcome = self.query(&statement);
        let Progress { slot, class } = progress.get();
        statement.inspected.note_class(class);
        let result_bytes = match outcome {
            Err(Error::Interrupted) if class > slot => Some(0),
            Err(Error::Overloaded(_)) => statement.cancel.take_lacking(),
            _ => None,
        };
        let Some(result_bytes) = result_bytes else {
            respond.send(outcome).ok();
            return None;
        };
        Some(Waiting {
            job: ReadJob::Query { statement, respond },
            bytes: read.bytes,
            // Only waiting counts.
            deadline: read.deadline + started.elapsed(),
            class,
            result_bytes,
        })
    }

    /// Answers a read that has waited too long.
    fn refuse(&self, read: Waiting) {
        let (reason, message) = match read.result_bytes {
            0 => (
                "read_wait",
                "the read waited too long for a reader thread (sql.readers); try again in a moment",
            ),
            _ => ("result_memory", NO_RESULT_MEMORY),
        };
        read.job.refuse(self.shared.overloaded(reason, message));
    }

    /// The engine prepares no write on a connection that only reads, so a describing
    /// connection is an ordinary one that never runs anything.
    fn describe(&mut self, sql: &str) -> Result<Description> {
        let mut connection = match self.describing.take() {
            Some(connection) => connection,
            None => self.shared.store.internal()?,
        };
        let described = connection.describe(sql);
        if connection.is_broken() {
            self.shared.retire(connection);
        } else {
            self.describing = Some(connection);
        }
        described
    }

    fn query(&mut self, statement: &Statement) -> Result<ResultSet> {
        let time_max = self.shared.options.statement_time_max;
        let gate = self.shared.store.gate().clone();
        for _ in 0..CHECKPOINT_RETRIES_MAX {
            match self.query_inside_gate(statement, time_max, gate.enter_for_client()) {
                Err(_) if statement.cancel.pardon() => {}
                outcome => return outcome,
            }
        }
        self.query_inside_gate(statement, time_max, gate.enter_for_client())
    }

    /// Runs a read that waits for nothing and takes a moment at most. `None` when it cannot: nothing was changed, so it
    /// may be run again.
    pub(crate) fn read_briefly(&mut self, statement: &Statement) -> Option<ResultSet> {
        let pass = self.shared.store.gate().try_enter()?;
        let time_max = self
            .shared
            .options
            .statement_time_max
            .min(inline_reads::TIME_MAX);
        let started = Instant::now();
        let outcome = self.query_inside_gate(statement, time_max, pass);
        if outcome.is_err() {
            // A checkpoint that stopped it has nothing against its running elsewhere.
            statement.cancel.pardon();
        }
        let was_slow = outcome.is_err() || started.elapsed() > inline_reads::TIME_MAX;
        statement.inspected.note_run(was_slow);
        if outcome.is_ok() {
            let short_reads = &self.shared.counters.short_reads;
            short_reads.fetch_add(1, Ordering::Relaxed);
        }
        outcome.ok()
    }

    /// Runs the read inside the read gate, where the next checkpoint waits for it.
    fn query_inside_gate(
        &mut self,
        statement: &Statement,
        time_max: Duration,
        pass: Pass,
    ) -> Result<ResultSet> {
        let limits = RunLimits {
            time_max,
            result_bytes_max: self.shared.options.result_bytes_max,
        };
        self.shared
            .set_reading(self.slot, Some(statement.cancel.clone()));
        let newest = self.shared.head.borrow().seq;
        let mut known = self.known;
        let mut read =
            || self.with_connection(|c| read_once(c, statement, limits, newest, &mut known));
        let mut outcome = read();
        for _ in 0..SCHEMA_RETRIES_MAX {
            if !outcome.as_ref().is_err_and(Error::is_schema_change) {
                break;
            }
            outcome = read();
        }
        self.known = known;
        self.shared.set_reading(self.slot, None);
        drop(pass);
        outcome
    }

    /// Runs with the connection; one that panicked, or that will not leave its transaction,
    /// is replaced.
    fn with_connection<T>(&mut self, run: impl FnOnce(&mut Connection) -> Result<T>) -> Result<T> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.shared.store.reader()?,
        };
        let outcome = run(&mut connection);
        if connection.is_broken() || !leave_transaction(&mut connection) {
            self.shared.retire(connection);
        } else {
            self.connection = Some(connection);
        }
        outcome
    }
}

fn read_once(
    connection: &mut Connection,
    statement: &Statement,
    limits: RunLimits,
    newest: Seq,
    known: &mut Option<(Watermark, Seq)>,
) -> Result<ResultSet> {
    // Not every read looks at the file (`PRAGMA table_info` does not), and this connection may not have
    // heard of what was committed since.
    if known.is_none_or(|(_, head)| head < newest) {
        learn(connection, known)?;
    }
    let mut result = if statement.inspected.outline.verb == Verb::Explain {
        explain(connection, |c| statement::run(c, statement, limits))?
    } else {
        statement::run(connection, statement, limits)?
    };
    result.position = Some(position(connection, known)?);
    Ok(result)
}

/// A position that covers what the connection has just read.
fn position(connection: &mut Connection, known: &mut Option<(Watermark, Seq)>) -> Result<Seq> {
    let seen = connection.watermark()?;
    match *known {
        Some((state, head)) if state == seen => Ok(head),
        _ => learn(connection, known),
    }
}

/// Asks for the head of the log.
fn learn(connection: &mut Connection, known: &mut Option<(Watermark, Seq)>) -> Result<Seq> {
    let head = read_head(connection)?;
    *known = Some((connection.watermark()?, head));
    Ok(head)
}

/// Lets a reader compile the write that it is to explain. Nothing that changes rows is ever
/// run here: the gate lets EXPLAIN through, not the statement.
fn explain<T>(
    connection: &mut Connection,
    run: impl FnOnce(&mut Connection) -> Result<T>,
) -> Result<T> {
    connection.execute("PRAGMA query_only = 0", &[])?;
    let outcome = run(connection);
    connection.execute("PRAGMA query_only = 1", &[])?;
    outcome
}

fn leave_transaction(connection: &mut Connection) -> bool {
    connection.is_autocommit() || connection.execute("ROLLBACK", &[]).is_ok()
}
