//! The interactive transactions that are open, and those on their way to a thread.
//!
//! Through this register a checkpoint, a session that waits for a lock, or the shutdown of the node
//! can ask a transaction to go. The threads themselves are in `transaction_pool`.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex, MutexGuard};

use crate::error::{Error, Result};
use crate::threads::cancel::{Cancel, Reason};
use crate::threads::queue::{Popped, Queue};
use crate::threads::step::Step;
use crate::threads::transaction_link::{Link, Start};

/// Concurrent transactions that may be open at once. They have neither a thread nor a connection of their own.
const CONCURRENT_MAX: usize = 10_000;

/// All transactions that are open, and the count of threads that serve them.
pub(crate) struct Transactions {
    starting: Queue<Box<Start>>,
    register: Mutex<Register>,
    /// See [`Self::note_writing`].
    writing: Mutex<Option<Arc<Link>>>,
    /// Threads without a transaction that none is on its way to.
    idle_threads: AtomicU64,
    next_id: AtomicU64,
    threads: Mutex<usize>,
    thread_ended: Condvar,
    max: usize,
}

/// What others must know of an open transaction to end it.
struct Open {
    link: Arc<Link>,
    /// The statement that is running.
    running: Option<Arc<Cancel>>,
    /// True while it holds a snapshot without the write lock.
    holds_snapshot: bool,
    is_concurrent: bool,
}

#[derive(Default)]
struct Register {
    open: HashMap<u64, Open>,
    concurrent: usize,
}

impl Transactions {
    pub(crate) fn new(max: usize) -> Self {
        Self {
            starting: Queue::new(max.max(1), usize::MAX),
            register: Mutex::default(),
            writing: Mutex::new(None),
            idle_threads: AtomicU64::new(0),
            next_id: AtomicU64::new(1),
            threads: Mutex::new(0),
            thread_ended: Condvar::new(),
            max: max.max(1),
        }
    }

    /// Transactions that are open.
    pub(crate) fn len(&self) -> usize {
        self.lock().open.len()
    }

    /// Rolls back every transaction that holds a snapshot without the write lock.
    pub(crate) fn evict_snapshots(&self) {
        for open in self.lock().open.values().filter(|open| open.holds_snapshot) {
            open.link.tell(Step::Evict);
            if let Some(running) = &open.running {
                running.cancel(Reason::Checkpoint);
            }
        }
    }

    /// Rolls back all and starts no more.
    pub(crate) fn close(&self) {
        self.starting.finish();
        let each = |open: &Open| (open.link.clone(), open.running.clone());
        // A suspended one ends here, and takes itself off the register.
        let all: Vec<_> = self.lock().open.values().map(each).collect();
        for (link, running) in all {
            link.end(Step::Close, Error::Closed);
            if let Some(running) = running {
                running.cancel(Reason::Closing);
            }
        }
    }

    /// Waits until every thread has ended, after [`Self::close`].
    pub(crate) fn wait_for_threads(&self) {
        (self.thread_ended).wait_while(&mut self.threads.lock(), |threads| *threads > 0);
    }

    /// A thread of the pool began.
    pub(crate) fn thread_began(&self) {
        *self.threads.lock() += 1;
    }

    /// How many threads the pool has.
    pub(crate) fn threads(&self) -> usize {
        *self.threads.lock()
    }

    /// A thread of the pool ended.
    pub(crate) fn thread_ended(&self) {
        *self.threads.lock() -= 1;
        self.thread_ended.notify_all();
    }

    /// The number for a new one.
    pub(crate) fn new_id(&self) -> u64 {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    /// Enters a new one. False when too many of its kind are open.
    pub(crate) fn register(&self, start: &Start) -> bool {
        let is_concurrent = start.journal.is_suspended;
        let mut register = self.lock();
        let is_full = match is_concurrent {
            true => register.concurrent >= CONCURRENT_MAX,
            false => register.open.len() - register.concurrent >= self.max,
        };
        if is_full {
            return false;
        }
        let entry = Open {
            link: start.inbox.link.clone(),
            running: None,
            holds_snapshot: false,
            is_concurrent,
        };
        register.concurrent += usize::from(is_concurrent);
        register.open.insert(start.inbox.holder.id, entry);
        true
    }

    /// Has a transaction rolled back for this reason.
    pub(crate) fn kill(&self, id: u64, why: String) {
        let link = self.lock().open.get(&id).map(|open| open.link.clone());
        if let Some(link) = link {
            link.kill(why);
        }
    }

    /// This transaction holds the write lock, and is told of the next writer that comes.
    pub(crate) fn note_writing(&self, link: &Arc<Link>) {
        *self.writing.lock() = Some(link.clone());
    }

    /// A writer has been queued.
    pub(crate) fn want_write_lock(&self) {
        let writing = self.writing.lock().take();
        if let Some(link) = writing {
            link.tell(Step::Wanted);
        }
    }

    /// Sends one to a thread that was taken or started for it.
    pub(crate) fn send_to_thread(&self, start: Box<Start>) -> Result<()> {
        let pushed = self.starting.push(start, 0);
        pushed.map_err(|_| {
            self.note_idle_thread();
            Error::Closed
        })
    }

    /// For a thread: its next transaction.
    pub(crate) fn next(&self, wait_max: Duration) -> Popped<Box<Start>> {
        self.starting.pop(wait_max)
    }

    /// A thread has nothing to do.
    pub(crate) fn note_idle_thread(&self) {
        self.idle_threads.fetch_add(1, Ordering::AcqRel);
    }

    /// Takes an idle thread out of the count, if there is one.
    pub(crate) fn take_idle_thread(&self) -> bool {
        let take = |n: u64| n.checked_sub(1);
        self.idle_threads
            .try_update(Ordering::AcqRel, Ordering::Acquire, take)
            .is_ok()
    }

    /// Notes what a transaction is running.
    pub(crate) fn set_running(&self, id: u64, running: Option<Arc<Cancel>>) {
        if let Some(open) = self.lock().open.get_mut(&id) {
            open.running = running;
        }
    }

    /// Notes whether a transaction holds a snapshot without the write lock.
    pub(crate) fn set_holds_snapshot(&self, id: u64, holds: bool) {
        if let Some(open) = self.lock().open.get_mut(&id) {
            open.holds_snapshot = holds;
        }
    }

    /// Strikes a transaction that has ended off the register.
    pub(crate) fn forget(&self, id: u64) {
        let mut register = self.lock();
        let open = register.open.remove(&id);
        register.concurrent -= usize::from(open.as_ref().is_some_and(|open| open.is_concurrent));
    }

    fn lock(&self) -> MutexGuard<'_, Register> {
        self.register.lock()
    }
}
