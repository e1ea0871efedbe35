//! The writer, which *is* the write lock.
//!
//! One thread takes jobs from one bounded queue, in the order they came. A client that writes
//! either is run by this thread or holds what this thread has lent it, so two writers never
//! meet in the engine's lock, nobody sees BUSY, and nobody is starved:
//!
//! - **writes** outside transactions are run in groups, see `group`;
//! - an interactive transaction asks for the write lock with a **loan**: the writer hands it
//!   over and waits until it comes back;
//! - a transaction that was suspended is **resumed** on this thread, on its `private` copy or on the database itself, see
//!   `suspendable`, and its COMMIT is shared with others, see `commit_group`;
//! - **tasks** are the node's own: trimming, the floor, slots, openings;
//! - between two jobs the writer checkpoints the write-ahead log when it is due.
//!
//! A write that arrives while a group runs still joins it, until none is left and it commits. The writer waits
//! for company only at the COMMIT of a concurrent transaction: see `gathering`.
//!
//! To wake that thread and then its client again takes as long as a small write itself. So while writes come one at a time,
//! the caller runs its own, as the writer: see [`Writer::run_here`]. Since only one can be the writer, a disk that hangs
//! holds up one thread of the runtime at most, and the others take over what waits for it. A runtime that has no other is
//! told to begin one, which costs a small write as much again.
//!
//! A job that waited too long is answered as overloaded, unexecuted, also while the write lock
//! is lent. After a failed fsync the writer answers everything with the fatal error.

use std::future::poll_fn;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::runtime::{Handle, RuntimeFlavor};

use crate::activity::describe_write_lock_holder;
use crate::adapter::{Connection, at_disk, hand_over_sockets};
use crate::error::{Error, Result};
use crate::pool::Running;
use crate::statement_gate::Kind;
use crate::threads::checkpoint::{self, Checkpointer};
use crate::threads::commit_group;
use crate::threads::gathering;
use crate::threads::group::Groups;
use crate::threads::jobs::{Asker, LendJob, Task, WriteJob, WriteLock, WriterJob};
use crate::threads::known::Known;
use crate::threads::private::running;
use crate::threads::queue::Popped;
use crate::threads::shared::{STACK_BYTES, Shared};
use crate::threads::transaction_link::Start;
use crate::threads::transaction_thread;

/// While the write lock is lent, the queue is looked through this often for jobs that have
/// waited too long.
pub(crate) const EXPIRE_EVERY: Duration = Duration::from_millis(100);

/// After so many commits of a single write each, writes come one at a time.
const LONE_COMMITS: u32 = 16;
/// A write that took longer the last time is left to the thread: its client may hang up.
const QUICK_MAX: Duration = Duration::from_millis(20);

/// Starts the writer and its loop.
pub(crate) fn spawn(
    shared: &Arc<Shared>,
    unused: Option<Connection>,
) -> Result<(Arc<Writer>, Running)> {
    let turn = Turn {
        groups: Groups::open(shared, unused)?,
        internal: None,
        checkpointer: Checkpointer::new(),
        shared: shared.clone(),
        lone_commits: 0,
        is_asleep: false,
        is_closed: false,
        copies_closed: Instant::now(),
    };
    let writer = Arc::new(Writer {
        shared: shared.clone(),
        turn: Mutex::new(turn),
    });
    let thread = thread::Builder::new()
        .name("writer".into())
        .stack_size(STACK_BYTES);
    let running = Running::start(
        shared.tenant.as_ref(),
        thread,
        Box::pin(writer.clone().work()),
    )?;
    Ok((writer, running))
}

/// Whose turn it is to write.
pub(crate) struct Writer {
    shared: Arc<Shared>,
    turn: Mutex<Turn>,
}

/// The state of the node that writes the archive.
struct Turn {
    shared: Arc<Shared>,
    groups: Groups,
    internal: Option<Connection>,
    checkpointer: Checkpointer,
    lone_commits: u32,
    /// The log is empty, and the loop of a named database waits without a timer. So the next write must wake it.
    is_asleep: bool,
    is_closed: bool,
    /// The writer has then last looked for private copies that nobody uses.
    copies_closed: Instant,
}

impl Writer {
    /// Runs a write on the thread that asks, if nobody else writes or waits, and the same text was quick before. Gives it
    /// back otherwise. The runtime goes on with its other tasks meanwhile, however long the disk takes.
    pub(crate) fn run_here(&self, job: WriteJob) -> Option<WriteJob> {
        let Ok(runtime) = Handle::try_current() else {
            return Some(job);
        };
        let may_block = runtime.runtime_flavor() == RuntimeFlavor::MultiThread;
        let may_block = may_block && !job.statement.cancel.has_deadline() && job.whole.is_none();
        if !may_block || !job.statement.inspected.was_quick() || self.shared.writes.len() > 0 {
            return Some(job);
        }
        let Some(mut turn) = self.turn.try_lock() else {
            return Some(job);
        };
        if turn.is_closed
            || turn.is_asleep
            || turn.lone_commits < LONE_COMMITS
            || gathering::slow_sync(&self.shared).is_some()
        {
            return Some(job);
        }
        let write = || self.contained(|_| turn.take(WriterJob::Write(job), false));
        hand_over_sockets(&runtime);
        at_disk(runtime.metrics().num_workers() - 1, write);
        drop(turn);
        if self.shared.wal_bytes() >= checkpoint::due_bytes(&self.shared) {
            // The thread looks after the log behind each job, this one too.
            let nothing = WriterJob::Task(Box::new(|_| ()), Asker::Node);
            self.shared.writes.push(nothing, 0).ok();
        }
        None
    }

    async fn work(self: Arc<Self>) {
        let (writes, idle) = (&self.shared.writes, self.shared.options.checkpoint_idle);
        let is_pooled = self.shared.pool().is_some();
        let mut is_asleep = false;
        loop {
            let next = poll_fn(|context| writes.poll_pop(context.waker()));
            let popped = match (is_pooled, is_asleep) {
                (true, true) => next.await,
                (true, false) => {
                    (tokio::time::timeout(idle, next).await).unwrap_or(Popped::TimedOut)
                }
                (false, _) => writes.pop(idle),
            };
            is_asleep = match self.contained(|writer| writer.serve(popped)) {
                Some(ControlFlow::Break(())) => return,
                Some(ControlFlow::Continue(is_asleep)) => is_asleep,
                None => false,
            };
        }
    }

    /// Breaks when the writer has closed. Otherwise returns whether it is asleep.
    fn serve(&self, popped: Popped<WriterJob>) -> ControlFlow<(), bool> {
        let _span = self.shared.adopt_thread();
        let mut turn = self.turn.lock();
        turn.is_asleep = false;
        match popped {
            Popped::Entry(job) => gathering::serve(&self.shared, job, |job| turn.take(job, true)),
            Popped::TimedOut => {
                turn.checkpointer.when_idle(&self.shared);
                self.shared.copies.close(false);
                turn.is_asleep = self.shared.pool().is_some()
                    && self.shared.wal_bytes() == 0
                    && !self.shared.copies.are_open();
            }
            Popped::Closed => {
                turn.close();
                return ControlFlow::Break(());
            }
        }
        turn.checkpointer.when_due(&self.shared);
        if turn.copies_closed.elapsed() >= EXPIRE_EVERY {
            turn.copies_closed = Instant::now();
            self.shared.copies.close(false);
        }
        ControlFlow::Continue(turn.is_asleep)
    }

    /// The engine contains its panics; this one is ours, and nobody else holds the write lock.
    /// A client that waits for it is still answered: that this node must stop.
    fn contained<T>(&self, work: impl FnOnce(&Self) -> T) -> Option<T> {
        let done = catch_unwind(AssertUnwindSafe(|| work(self))).ok();
        if done.is_none() {
            self.shared.fail("the writer panicked".to_owned());
        }
        done
    }
}

impl Turn {
    fn close(&mut self) {
        self.is_closed = true;
        let stage = self.shared.stage.close();
        self.shared.copies.close(true);
        drop(stage);
        self.groups.close();
        if let Some(connection) = self.internal.take() {
            self.shared.retire(connection);
        }
        self.checkpointer.close(&self.shared);
    }

    /// `is_open`: others may share its commit. Not on a thread of the runtime, where only what is known to be quick runs.
    fn take(&mut self, job: WriterJob, is_open: bool) {
        if let Err(error) = self.may_run(&job) {
            return job.refuse(error);
        }
        let shared = self.shared.clone();
        let job = match job {
            WriterJob::Resume(start) => match running::on_writer(&shared, start) {
                Some(start) => WriterJob::Resume(start),
                None => return,
            },
            job => job,
        };
        let _stage = shared.stage.close();
        match job {
            WriterJob::Write(job) => self.run(job, is_open),
            WriterJob::Lend(job) => self.lend(job),
            WriterJob::Resume(start) => self.resume(start),
            WriterJob::Task(task, _) => self.run_task(task),
        }
    }

    fn run(&mut self, first: WriteJob, is_open: bool) {
        let (known, started) = (first.statement.inspected.clone(), Instant::now());
        let mut commit_group = CommitGroup {
            foreign_keys: (is_open && may_join(&first)).then_some(first.foreign_keys),
            count: 1,
            bytes: first.size_bytes(),
        };
        let mut more = || commit_group.more(&self.shared);
        let jobs = std::iter::once(first).chain(more()).collect();
        self.groups.run_open(jobs, Some(&mut more));
        if commit_group.count == 1 {
            known.note_quick(started.elapsed() < QUICK_MAX);
            self.lone_commits = self.lone_commits.saturating_add(1);
        } else {
            self.lone_commits = 0;
        }
    }

    fn may_run(&self, job: &WriterJob) -> Result<()> {
        if let Some(why) = self.shared.fatal.borrow().as_ref() {
            return Err(Error::Fatal(why.clone()));
        }
        self.shared.check_fence()?;
        if job.is_of_client() {
            self.shared.check_replicas()?;
        }
        match job.queued() {
            Some(queued) if queued.elapsed() > self.shared.options.permit_wait_max => {
                Err(waited_too_long(&self.shared, None))
            }
            _ => Ok(()),
        }
    }

    /// Hands the write lock over and waits until it is dropped.
    fn lend(&self, job: LendJob) {
        self.note_wait(job.queued);
        let (back, returned) = mpsc::sync_channel(0);
        if job.respond.send(Ok(WriteLock { _back: back })).is_err() {
            return;
        }
        // Nothing is ever sent: the channel closes when the write lock is dropped.
        while let Err(mpsc::RecvTimeoutError::Timeout) = returned.recv_timeout(EXPIRE_EVERY) {
            expire(&self.shared);
        }
    }

    /// Serves a suspended transaction until it ends or is suspended again.
    fn resume(&mut self, start: Box<Start>) {
        let foreign_keys = start.inbox.foreign_keys;
        match self.groups.take_connection(foreign_keys) {
            Ok(connection) => {
                let connection = match commit_group::may_join(&self.shared, &start) {
                    true => commit_group::run(&self.shared, connection, *start),
                    false => transaction_thread::serve(&self.shared, connection, start),
                };
                self.groups.put_back(foreign_keys, connection);
            }
            Err(error) => start.refuse(error),
        }
    }

    fn run_task(&mut self, task: Task) {
        self.shared.on_internal(&mut self.internal, task);
    }

    fn note_wait(&self, queued: Instant) {
        self.shared
            .counters
            .permit_wait_seconds
            .observe_time(queued.elapsed());
    }
}

/// Those who share a commit.
struct CommitGroup {
    /// Whether they enforce foreign keys; none for one who must be alone.
    foreign_keys: Option<bool>,
    count: usize,
    bytes: usize,
}

impl CommitGroup {
    /// Those at the front of the queue who may join.
    fn more(&mut self, shared: &Shared) -> Vec<WriteJob> {
        let options = &shared.options;
        let taken = shared.writes.take_while(|job, bytes| {
            let WriterJob::Write(job) = job else {
                return false;
            };
            let joins = self.count < options.group_statements_max
                && self.bytes + bytes <= options.group_bytes_max
                && self.foreign_keys == Some(job.foreign_keys)
                && may_join(job);
            if joins {
                (self.count, self.bytes) = (self.count + 1, self.bytes + bytes);
            }
            joins
        });
        let writes = taken.into_iter().filter_map(|job| match job {
            WriterJob::Write(job) => Some(job),
            _ => None,
        });
        writes.collect()
    }
}

/// Statements that must be alone: schema changes and header pragmas (the next statement is
/// inspected under the new schema), those whose triggers ask for the session's values, and
/// all while a deferred foreign key exists, because one client's orphan would be excused by
/// another's parent.
fn may_join(job: &WriteJob) -> bool {
    job.whole.is_some() || may_share(&job.statement.inspected, job.foreign_keys)
}

/// Tells the same of one write.
pub(crate) fn may_share(inspected: &Known, foreign_keys: bool) -> bool {
    match &inspected.kind {
        Kind::Write(info) => {
            let checked_late = foreign_keys && info.deferred_keys;
            !inspected.touches_session_triggers && !checked_late
        }
        _ => false,
    }
}

/// Answers the jobs at the front of the queue that have waited too long.
pub(crate) fn expire(shared: &Shared) {
    let limit = shared.options.permit_wait_max;
    let expired = shared.writes.take_all(|job| {
        let queued = job.queued();
        queued.is_some_and(|queued| queued.elapsed() > limit)
    });
    for job in expired {
        job.refuse(waited_too_long(shared, None));
    }
}

/// Called by a transaction that has the write lock, between two statements: the storage works, and is busy.
pub(crate) fn answer_probes(shared: &Shared) {
    for job in (shared.writes).take_all(|job| matches!(job, WriterJob::Task(_, Asker::Probe))) {
        job.refuse(Error::Overloaded("a transaction has the write lock".into()));
    }
}

/// The error of a write that has waited too long: for the lock that is described, or else in the writer's queue.
pub(crate) fn waited_too_long(shared: &Shared, lock: Option<String>) -> Error {
    let message =
        "the write waited too long for the write lock and was not executed; try again in a moment";
    let database = shared.tenant.as_ref().map(|tenant| tenant.id());
    let holder = describe_write_lock_holder(database, shared.options.permit_wait_max);
    match holder.or(lock.map(|lock| format!("it needs {lock}"))) {
        Some(holder) => shared.overloaded("permit_wait", &format!("{message}: {holder}")),
        None => shared.overloaded("permit_wait", message),
    }
}
