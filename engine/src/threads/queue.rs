//! A bounded queue in arrival order.
//!
//! Bounded in entries and in bytes. A full queue refuses at once, so that a client hears of
//! it while its answer is still of use; nothing ever waits for capacity.

use std::collections::VecDeque;
use std::task::{Poll, Waker};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};

use crate::budget::{Account, WRITES};

/// Why an entry was not taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Refused {
    /// The queue is full.
    Full,
    /// The queue is closed for good.
    Closed,
}

/// What a wait for an entry ended with.
pub(crate) enum Popped<T> {
    /// The oldest entry.
    Entry(T),
    /// None came in time.
    TimedOut,
    /// The queue is closed and empty.
    Closed,
}

/// See the module's head.
pub(crate) struct Queue<T> {
    state: Mutex<State<T>>,
    arrived: Condvar,
    entries_max: usize,
    bytes_max: usize,
}

struct State<T> {
    entries: VecDeque<(T, usize)>,
    bytes: Account,
    closed: bool,
    /// Threads that wait for an entry: without one nobody need be woken, which is a system call.
    waiting: usize,
    /// This wakes a loop that waits without a thread.
    resting: Option<Waker>,
}

impl<T> Queue<T> {
    /// An empty queue with its bounds.
    pub(crate) fn new(entries_max: usize, bytes_max: usize) -> Self {
        Self::of_database(entries_max, bytes_max, false)
    }

    /// The same for any database. The bound in bytes is that of the whole node.
    pub(crate) fn of_database(entries_max: usize, bytes_max: usize, is_named: bool) -> Self {
        Self {
            state: Mutex::new(State {
                entries: VecDeque::new(),
                bytes: WRITES.account(is_named),
                closed: false,
                waiting: 0,
                resting: None,
            }),
            arrived: Condvar::new(),
            entries_max,
            bytes_max,
        }
    }

    /// Adds an entry. A single entry larger than the bound in bytes passes when the queue is
    /// empty, so that it can be refused, or run, by a caller that knows what it is.
    pub(crate) fn push(&self, entry: T, bytes: usize) -> Result<(), (T, Refused)> {
        self.add(entry, bytes, true)
    }

    /// Adds an entry of a kind whose number is bounded elsewhere.
    pub(crate) fn push_admitted(&self, entry: T) -> Result<(), (T, Refused)> {
        self.add(entry, 0, false)
    }

    fn add(&self, entry: T, bytes: usize, is_bounded: bool) -> Result<(), (T, Refused)> {
        let mut state = self.state.lock();
        if state.closed {
            return Err((entry, Refused::Closed));
        }
        let too_many = state.entries.len() >= self.entries_max;
        let too_large = !state.entries.is_empty()
            && state.bytes.bytes() + bytes > state.bytes.allowance(self.bytes_max);
        if is_bounded && (too_many || too_large) {
            return Err((entry, Refused::Full));
        }
        state.bytes.add(bytes);
        state.entries.push_back((entry, bytes));
        let (is_awaited, resting) = (state.waiting > 0, state.resting.take());
        drop(state);
        if is_awaited {
            self.arrived.notify_one();
        }
        if let Some(waker) = resting {
            waker.wake();
        }
        Ok(())
    }

    /// Takes the oldest entry, or has the waker called when there is news. Only one loop may wait in this way.
    pub(crate) fn poll_pop(&self, waker: &Waker) -> Poll<Popped<T>> {
        let mut state = self.state.lock();
        match state.take_front() {
            Some(entry) => Poll::Ready(Popped::Entry(entry)),
            None if state.closed => Poll::Ready(Popped::Closed),
            None => {
                state.resting = Some(waker.clone());
                Poll::Pending
            }
        }
    }

    /// Takes the oldest entry; waits for one at most `limit`.
    pub(crate) fn pop(&self, limit: Duration) -> Popped<T> {
        let deadline = Instant::now() + limit;
        let mut state = self.state.lock();
        loop {
            if let Some(entry) = state.take_front() {
                return Popped::Entry(entry);
            }
            if state.closed {
                return Popped::Closed;
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Popped::TimedOut;
            }
            state.waiting += 1;
            self.arrived.wait_for(&mut state, left);
            state.waiting -= 1;
        }
    }

    /// Takes entries from the front for as long as `wanted` says so, without waiting.
    /// `wanted` sees each entry and its bytes.
    pub(crate) fn take_while(&self, mut wanted: impl FnMut(&T, usize) -> bool) -> Vec<T> {
        let mut state = self.state.lock();
        let mut taken = Vec::new();
        while let Some((entry, bytes)) = state.entries.front() {
            if !wanted(entry, *bytes) {
                break;
            }
            taken.extend(state.take_front());
        }
        taken
    }

    /// Takes the wanted entries wherever they stand, in their order, without waiting.
    pub(crate) fn take_all(&self, mut wanted: impl FnMut(&T) -> bool) -> Vec<T> {
        let mut state = self.state.lock();
        let (mut taken, mut at) = (Vec::new(), 0);
        while let Some((entry, _)) = state.entries.get(at) {
            if !wanted(entry) {
                at += 1;
            } else if let Some((entry, bytes)) = state.entries.remove(at) {
                state.bytes.subtract(bytes);
                taken.push(entry);
            }
        }
        taken
    }

    /// Takes the first wanted entry. Without one it waits for the next arrival, at most `limit`.
    pub(crate) fn take_first(&self, limit: Duration, wanted: impl Fn(&T) -> bool) -> Option<T> {
        let find = |state: &State<T>| state.entries.iter().position(|(entry, _)| wanted(entry));
        let mut state = self.state.lock();
        if !limit.is_zero() && find(&state).is_none() {
            state.waiting += 1;
            self.arrived.wait_for(&mut state, limit);
            state.waiting -= 1;
        }
        let at = find(&state)?;
        let (entry, bytes) = state.entries.remove(at)?;
        state.bytes.subtract(bytes);
        Some(entry)
    }

    /// Returns an entry of [`Self::push_admitted`] to the front.
    pub(crate) fn put_back(&self, entry: T) {
        self.state.lock().entries.push_front((entry, 0));
    }

    /// Counts such entries.
    pub(crate) fn count(&self, wanted: impl Fn(&T) -> bool) -> usize {
        self.state
            .lock()
            .entries
            .iter()
            .filter(|(entry, _)| wanted(entry))
            .count()
    }

    /// True when such an entry waits.
    pub(crate) fn has(&self, wanted: impl Fn(&T) -> bool) -> bool {
        self.state
            .lock()
            .entries
            .iter()
            .any(|(entry, _)| wanted(entry))
    }

    /// Refuses new entries from now on; those that wait are still taken.
    pub(crate) fn finish(&self) {
        self.state.lock().closed = true;
        self.arrived.notify_all();
        let resting = self.state.lock().resting.take();
        if let Some(waker) = resting {
            waker.wake();
        }
    }

    /// Entries waiting.
    pub(crate) fn len(&self) -> usize {
        self.state.lock().entries.len()
    }
}

impl<T> State<T> {
    fn take_front(&mut self) -> Option<T> {
        let (entry, bytes) = self.entries.pop_front()?;
        self.bytes.subtract(bytes);
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_queue_refuses_at_once() {
        let queue = Queue::new(2, 100);
        queue.push(1, 60).unwrap();
        assert_eq!(queue.push(2, 60).unwrap_err().1, Refused::Full);
        queue.push(2, 40).unwrap();
        assert_eq!(queue.push(3, 0).unwrap_err().1, Refused::Full);
        assert!(matches!(queue.pop(Duration::ZERO), Popped::Entry(1)));
        assert_eq!(queue.push(4, 500).unwrap_err().1, Refused::Full);
    }

    #[test]
    fn a_finished_queue_is_emptied_first() {
        let queue = Queue::new(8, 100);
        queue.push('a', 1).unwrap();
        queue.finish();
        assert_eq!(queue.push('b', 1).unwrap_err().1, Refused::Closed);
        assert!(matches!(queue.pop(Duration::ZERO), Popped::Entry('a')));
        assert!(matches!(queue.pop(Duration::ZERO), Popped::Closed));
    }

    #[test]
    fn entries_are_taken_in_order_until_one_is_not_wanted() {
        let queue = Queue::new(8, 100);
        for n in 1..6 {
            queue.push(n, n).unwrap();
        }
        assert_eq!(queue.take_while(|n, _| *n < 4), vec![1, 2, 3]);
        assert_eq!(queue.len(), 2);
    }
}
