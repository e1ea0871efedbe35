//! Reads that wait for a reader thread, in three classes, so that short ones pass long ones.
//!
//! Nobody knows how long a read takes before it has run. So each begins as short. When it has used
//! up its time slice it goes on in a slot of a longer class. Those slots are fewer than the threads,
//! which leaves threads for new reads however many long ones there are. A read that finds no slot
//! is stopped, waits in its new class, and begins again: it has changed nothing.
//!
//! A class is served in arrival order. But after a read that outgrew the class, those that arrived
//! with it are likely to do the same, and there may be thousands. Then the next is one whose text
//! fitted the class last time, or else the newest.
//!
//! A read whose result found no memory waits here as well. Threads between two reads refuse those
//! that have waited too long; one of them is idle, or will be within a short time slice.

use std::collections::VecDeque;
use std::task::Waker;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};

use crate::budget::{Account, READS};
use crate::memory::Reservation;
use crate::options::Options;
use crate::threads::jobs::ReadJob;
use crate::threads::known::Class;
use crate::threads::queue::Refused;
use crate::threads::statement::MEMORY_POLL;

/// A read in the queue.
pub(crate) struct Waiting {
    pub(crate) job: ReadJob,
    /// Of its text and parameters.
    pub(crate) bytes: usize,
    /// It is refused unless it runs by then.
    pub(crate) deadline: Instant,
    /// It takes this long at least.
    pub(crate) class: Class,
    /// Memory that its result needs and did not find, or zero.
    pub(crate) result_bytes: usize,
}

/// What a reader thread does next.
pub(crate) enum Next {
    /// Runs this read, in a slot of this class, with the memory that it waited for.
    Run(Waiting, Class, Reservation),
    /// Refuses these.
    Expired(Vec<Waiting>),
    /// Gives its thread back until it is woken.
    Rest,
    /// Ends.
    Closed,
}

/// See the module's head.
pub(crate) struct ReadQueue {
    state: Mutex<State>,
    changed: Condvar,
    /// Of each line: long reads that wait keep no short one out.
    entries_max: usize,
    bytes_max: usize,
    account: Account,
}

#[derive(Default)]
struct State {
    /// One for each class, and last the one for memory.
    lines: [Line; 4],
    /// Free slots of each class.
    free: [usize; 3],
    /// No read expires before this.
    first_deadline: Option<Instant>,
    /// Threads that wait for a read: without one nobody need be woken, which is a system call.
    idle: usize,
    /// These readers found the queue empty, and wait without a thread.
    resting: Vec<Waker>,
    closed: bool,
}

const FOR_MEMORY: usize = 3;

#[derive(Default)]
struct Line {
    reads: VecDeque<Waiting>,
    bytes: usize,
    /// The last read that left this class did so by outgrowing it.
    was_outgrown: bool,
}

/// Reader threads: `readers` for long reads, and half as many each for medium and short ones.
pub(crate) fn threads(options: &Options) -> usize {
    let readers = options.readers.max(1);
    readers + 2 * readers.div_ceil(2)
}

impl ReadQueue {
    /// An empty queue.
    pub(crate) fn new(options: &Options, is_named: bool) -> Self {
        let readers = options.readers.max(1);
        Self {
            state: Mutex::new(State {
                free: [threads(options), readers.div_ceil(2), readers],
                ..State::default()
            }),
            changed: Condvar::new(),
            entries_max: options.read_queue_max,
            bytes_max: options.queue_bytes_max,
            account: READS.account(is_named),
        }
    }

    /// Adds a read, or gives its job back. A single one larger than the bound in bytes passes when
    /// its line is empty.
    pub(crate) fn push(&self, read: Waiting) -> Result<(), (Box<ReadJob>, Refused)> {
        let mut state = self.state.lock();
        if state.closed {
            return Err((Box::new(read.job), Refused::Closed));
        }
        let deadline = read.deadline;
        let index = match read.result_bytes {
            0 => read.class as usize,
            _ => FOR_MEMORY,
        };
        // A named database's share is for all its lines together.
        let others = if self.account.is_named {
            state.bytes() - state.lines[index].bytes
        } else {
            0
        };
        let line = &mut state.lines[index];
        let is_full = |line: &Line| {
            let too_large = !line.reads.is_empty()
                && others + line.bytes + read.bytes > self.account.allowance(self.bytes_max);
            too_large || line.reads.len() >= self.entries_max
        };
        if is_full(line) {
            line.remove_all(|read| read.job.is_abandoned());
        }
        if is_full(line) {
            return Err((Box::new(read.job), Refused::Full));
        }
        line.bytes += read.bytes;
        line.reads.push_back(read);
        self.account.set(state.bytes());
        state.first_deadline = Some(state.first_deadline.map_or(deadline, |d| d.min(deadline)));
        let is_awaited = state.idle > 0;
        let staying = match index {
            0 => state.resting.len().saturating_sub(1),
            _ => 0,
        };
        let woken = state.resting.split_off(staying);
        drop(state);
        woken.into_iter().for_each(Waker::wake);
        match (is_awaited, index) {
            (false, _) => {}
            (true, 0) => _ = self.changed.notify_one(),
            // It may stay, and whichever thread remains idle has to know its deadline.
            (true, _) => _ = self.changed.notify_all(),
        }
        Ok(())
    }

    /// Waits until there is something to do. A reader with a waker rests instead while the queue is empty.
    pub(crate) fn next(&self, waker: Option<&Waker>) -> Next {
        let mut state = self.state.lock();
        loop {
            let now = Instant::now();
            let expired = state.expire(now);
            if !expired.is_empty() {
                self.account.set(state.bytes());
                return Next::Expired(expired);
            }
            if let Some(next) = state.take() {
                self.account.set(state.bytes());
                return next;
            }
            if state.closed {
                return Next::Closed;
            }
            if let Some(waker) = waker
                && state.len() == 0
            {
                state.resting.push(waker.clone());
                return Next::Rest;
            }
            let limit = match state.first_deadline {
                _ if !state.lines[FOR_MEMORY].reads.is_empty() => MEMORY_POLL,
                Some(deadline) if state.len() > 0 => deadline.saturating_duration_since(now),
                _ => Duration::from_secs(60),
            };
            state.idle += 1;
            self.changed.wait_for(&mut state, limit);
            state.idle -= 1;
        }
    }

    /// Exchanges the slot of a running read for one of this class or a longer one, if one is free.
    pub(crate) fn promote(&self, slot: Class, class: Class) -> Option<Class> {
        let mut state = self.state.lock();
        state.lines[slot as usize].was_outgrown = true;
        let longer = state.free_slot(class).filter(|_| !state.closed)?;
        state.free[longer as usize] -= 1;
        state.free[slot as usize] += 1;
        if slot != Class::Short {
            self.changed.notify_one();
        }
        Some(longer)
    }

    /// Frees the slot of a read that has stopped. Its thread asks for the [next](Self::next) one.
    pub(crate) fn release(&self, slot: Class, has_ended: bool) {
        let mut state = self.state.lock();
        state.free[slot as usize] += 1;
        state.lines[slot as usize].was_outgrown = !has_ended;
    }

    /// Refuses new reads from now on. Of those that wait, only the new ones are still run.
    pub(crate) fn finish(&self) {
        let mut state = self.state.lock();
        state.closed = true;
        state.lines[1..].fill_with(Line::default);
        state.resting.drain(..).for_each(Waker::wake);
        self.changed.notify_all();
    }

    /// True when a thread would take one more read at once.
    pub(crate) fn has_spare_thread(&self) -> bool {
        let state = self.state.lock();
        state.idle + state.resting.len() > state.len()
    }

    /// Reads waiting.
    pub(crate) fn len(&self) -> usize {
        self.state.lock().len()
    }
}

impl State {
    fn bytes(&self) -> usize {
        self.lines.iter().map(|line| line.bytes).sum()
    }

    fn len(&self) -> usize {
        self.lines.iter().map(|line| line.reads.len()).sum()
    }

    fn free_slot(&self, class: Class) -> Option<Class> {
        let slots = [Class::Short, Class::Medium, Class::Long].into_iter();
        let mut fitting = slots.filter(|slot| *slot >= class);
        fitting.find(|slot| self.free[*slot as usize] > 0)
    }

    fn expire(&mut self, now: Instant) -> Vec<Waiting> {
        if self.first_deadline.is_none_or(|deadline| now < deadline) {
            return Vec::new();
        }
        let lines = self.lines.iter_mut();
        let expired = lines.flat_map(|line| line.remove_all(|read| read.deadline <= now));
        let expired = expired.collect();
        let left = self.lines.iter().flat_map(|line| &line.reads);
        self.first_deadline = left.map(|read| read.deadline).min();
        expired
    }

    /// Longer classes first: their slots are few, so they cannot take every thread.
    fn take(&mut self) -> Option<Next> {
        let mut memory = Reservation::default();
        let mut for_memory = self.lines[FOR_MEMORY].reads.iter().enumerate();
        let found = for_memory.find_map(|(at, read)| {
            let slot = self.free_slot(read.class)?;
            let fits = memory.try_resize(read.result_bytes);
            fits.then_some((FOR_MEMORY, at, slot))
        });
        let in_class = |class: Class| {
            let slot = self.free_slot(class)?;
            let at = self.lines[class as usize].choose(class)?;
            Some((class as usize, at, slot))
        };
        let classes = [Class::Long, Class::Medium, Class::Short];
        let (line, at, slot) = found.or_else(|| classes.into_iter().find_map(in_class))?;
        let read = self.lines[line].reads.remove(at)?;
        self.lines[line].bytes -= read.bytes;
        self.free[slot as usize] -= 1;
        Some(Next::Run(read, slot, memory))
    }
}

impl Line {
    fn choose(&self, class: Class) -> Option<usize> {
        let newest = self.reads.len().checked_sub(1)?;
        if !self.was_outgrown {
            return Some(0);
        }
        let fitted = |read: &Waiting| match &read.job {
            ReadJob::Query { statement, .. } => statement.inspected.has_fitted(class),
            ReadJob::Describe { .. } => true,
        };
        Some(self.reads.iter().position(fitted).unwrap_or(newest))
    }

    fn remove_all(&mut self, is_removed: impl Fn(&Waiting) -> bool) -> Vec<Waiting> {
        let (removed, kept): (Vec<_>, Vec<_>) = self.reads.drain(..).partition(is_removed);
        self.bytes = kept.iter().map(|read| read.bytes).sum();
        self.reads = kept.into();
        removed
    }
}
