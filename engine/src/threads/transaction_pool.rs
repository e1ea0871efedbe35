//! The pool of threads for interactive transactions.
//!
//! A transaction has a thread and a connection of its own, because the client decides when
//! its next statement comes. Threads are started when they are needed, reused with their
//! connections, bounded in number, and end when idle. What a thread does with its transaction is in
//! `transaction_thread`, and which ones are open in `transactions`.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::locking::Isolation;
use crate::locking::manager::Holder;
use crate::locking::table::Owner;
use crate::supervision;
use crate::threads::journal::Journal;
use crate::threads::known::Class;
use crate::threads::queue::Popped;
use crate::threads::shared::{Role, STACK_BYTES, Shared};
use crate::threads::transaction_link::{self, OpenTransaction, Start};
use crate::threads::transaction_thread;

/// A thread of the pool without work ends after this time, and its memory with it.
const THREAD_IDLE_MAX: Duration = Duration::from_secs(60);
/// A database that shares its other threads keeps these no longer than this.
const POOLED_IDLE_MAX: Duration = Duration::from_secs(1);
/// A named database gets so many threads, however much the page caches of the others hold.
const THREADS_ASSURED: usize = 2;
/// What an open transaction takes before its first statement.
const OPEN_BYTES: usize = 2 << 10;

/// Opens a transaction of the kind that its BEGIN has named. A concurrent one is suspended until its first statement;
/// the first step of any other must be a BEGIN or a SAVEPOINT.
pub(crate) fn open(
    shared: &Arc<Shared>,
    owner: Owner,
    foreign_keys: bool,
    named: Option<Isolation>,
) -> Result<OpenTransaction> {
    let transactions = &shared.transactions;
    let id = transactions.new_id();
    let (holder, isolation) = (Holder { owner, id }, named.unwrap_or(Isolation::Serial));
    let mut journal = Journal::new(isolation, named.is_some(), shared.locks.charge());
    let has_memory = !journal.is_suspended || journal.charge.grow(OPEN_BYTES);
    let engine = Arc::downgrade(shared);
    let (open, start) = transaction_link::pair(holder, foreign_keys, journal, move || {
        if let Some(shared) = engine.upgrade() {
            shared.locks.end(holder);
            shared.copies.release(id, true);
            shared.transactions.forget(id);
        }
    });
    if !has_memory || !transactions.register(&start) {
        return Err(shared.overloaded(
            "transactions",
            "too many transactions are open; try again in a moment",
        ));
    }
    shared.locks.begin(holder, isolation);
    if start.journal.is_suspended {
        shared.park(start);
        return Ok(open);
    }
    // First the thread: without one a transaction would wait in the queue for ever.
    if !transactions.take_idle_thread() {
        if transactions.threads() >= THREADS_ASSURED && shared.store.are_caches_full() {
            return Err(shared.overloaded("transactions", "there is no memory for the page cache of another transaction; try again in a moment"));
        }
        spawn_thread(shared.clone())?;
    }
    transactions.send_to_thread(start)?;
    Ok(open)
}

fn spawn_thread(shared: Arc<Shared>) -> Result<()> {
    let alive = Alive::new(shared.clone());
    thread::Builder::new()
        .name("transaction".into())
        .stack_size(STACK_BYTES)
        .spawn(move || {
            let _span = shared.adopt_thread();
            supervision::set_time_slice(pace_of_long_statements(&shared));
            Worker::new(shared).work();
            drop(alive);
        })
        .map_err(|error| {
            Error::Overloaded(format!("cannot start a thread for a transaction: {error}"))
        })?;
    Ok(())
}

/// Each transaction has a thread. The long statements of a named database's get as many processors as its long reads.
pub(super) fn pace_of_long_statements(shared: &Shared) -> Option<supervision::TimeSlice> {
    /// Keeps pauses short, so that a kill is noticed.
    const COUNTED_MAX: Duration = Duration::from_millis(10);
    let tenant = shared.tenant.clone()?;
    let processors = u32::try_from(shared.options.readers.max(1)).unwrap_or(u32::MAX);
    let mut before = Duration::ZERO;
    Some(Box::new(move |cpu, _| {
        let used = cpu.saturating_sub(std::mem::replace(&mut before, cpu));
        if Class::of(cpu, Duration::ZERO) > Class::Short {
            thread::sleep(tenant.pause_after(used.min(COUNTED_MAX), processors, Instant::now()));
        }
        true
    }))
}

/// Counts a thread of the pool for as long as it lives, even if it panics.
struct Alive(Arc<Shared>);

impl Alive {
    fn new(shared: Arc<Shared>) -> Self {
        shared.transactions.thread_began();
        Self(shared)
    }
}

impl Drop for Alive {
    fn drop(&mut self) {
        self.0.transactions.thread_ended();
    }
}

/// A thread of the pool with its connections: capturing with foreign keys off and on, and
/// one that only reads, for a node that takes no writes.
struct Worker {
    shared: Arc<Shared>,
    connections: [Option<Connection>; 3],
}

const READ_ONLY_CONNECTION: usize = 2;

impl Worker {
    fn new(shared: Arc<Shared>) -> Self {
        Self {
            shared,
            connections: [None, None, None],
        }
    }

    fn work(&mut self) {
        let shared = self.shared.clone();
        let transactions = &shared.transactions;
        let idle_max = shared.pool().map_or(THREAD_IDLE_MAX, |_| POOLED_IDLE_MAX);
        loop {
            match transactions.next(idle_max) {
                Popped::Entry(start) => self.run(start),
                // Counted idle threads are owed a transaction, so one leaves only if it can
                // take itself out of the count.
                Popped::TimedOut if !transactions.take_idle_thread() => continue,
                Popped::TimedOut | Popped::Closed => break,
            }
            transactions.note_idle_thread();
        }
        for connection in self.connections.iter_mut().filter_map(Option::take) {
            self.shared.retire(connection);
        }
    }

    fn run(&mut self, start: Box<Start>) {
        let kind = match self.shared.role() {
            Role::Primary => usize::from(start.inbox.foreign_keys),
            _ => READ_ONLY_CONNECTION,
        };
        match self.connection(kind) {
            Ok(connection) => {
                let connection = transaction_thread::serve(&self.shared, connection, start);
                self.put_back(kind, connection);
            }
            Err(error) => start.inbox.link.note_end(error),
        }
    }

    fn connection(&mut self, kind: usize) -> Result<Connection> {
        match self.connections[kind].take() {
            Some(connection) => Ok(connection.for_session(kind == 1)),
            None if kind == READ_ONLY_CONNECTION => self.shared.store.reader(),
            None => self.shared.store.capturing(kind == 1),
        }
    }

    fn put_back(&mut self, kind: usize, connection: Connection) {
        let is_done = connection.is_broken() || connection.is_spoiled();
        if is_done || !connection.is_autocommit() {
            self.shared.retire(connection);
        } else {
            self.connections[kind] = Some(connection);
        }
    }
}
