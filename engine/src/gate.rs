//! The read gate: lets a checkpoint hold new readers and wait for those inside.
//!
//! Passive checkpoints never bound the write-ahead log while anybody reads, so ours hold new
//! read transactions at this gate, wait (with a deadline) for the ones inside, truncate the
//! log and open the gate again. Measured pause: 37–72 ms.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex, MutexGuard};

/// Counts read transactions, and holds new ones while it is closed.
#[derive(Default)]
pub struct ReadGate {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    inside: usize,
    /// Those of them that stay for as long as a whole file takes.
    long: usize,
    /// Those of them that a checkpoint can stop.
    clients: usize,
    closed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Reader {
    Own,
    Long,
    Client,
}

/// A read transaction's stay inside the gate.
pub struct Pass {
    gate: Arc<ReadGate>,
    reader: Reader,
}

/// The gate is closed and empty until this is dropped.
pub struct Drained<'a> {
    gate: &'a ReadGate,
}

impl ReadGate {
    /// An open gate.
    pub fn new() -> Self {
        Self::default()
    }

    /// Enters before a read transaction begins; waits while the gate is closed.
    pub fn enter(self: &Arc<Self>) -> Pass {
        self.enter_for(Reader::Own)
    }

    /// The same, unless it would have to wait.
    pub fn try_enter(self: &Arc<Self>) -> Option<Pass> {
        let state = self.lock();
        (!state.closed).then(|| self.admit(state, Reader::Own))
    }

    /// Enters for a client's read, which [`Self::drain_stopping_clients`] may stop.
    pub(crate) fn enter_for_client(self: &Arc<Self>) -> Pass {
        self.enter_for(Reader::Client)
    }

    /// Enters for a read of the whole file, which lasts seconds or minutes. Checkpoints give
    /// up at once while it is inside, instead of holding everybody for nothing.
    pub fn enter_long(self: &Arc<Self>) -> Pass {
        self.enter_for(Reader::Long)
    }

    /// True while a read of the whole file is inside.
    pub fn has_long(&self) -> bool {
        self.lock().long > 0
    }

    /// Closes the gate and waits until nobody is inside. `None` when that takes longer than
    /// `limit`, or while a long read is inside; the gate is open again then.
    pub fn drain(&self, limit: Duration) -> Option<Drained<'_>> {
        let closed = self.close()?;
        self.wait_until(limit, State::is_empty).then_some(closed)
    }

    /// The same, but calls `stop` if clients are still inside after `limit`, and waits as long again. The gate stays
    /// closed meanwhile, so a stopped read begins again behind the checkpoint. The node's own reads cannot be stopped:
    /// they get `limit` more, and if one outlasts that, no client is stopped for nothing.
    pub(crate) fn drain_stopping_clients(
        &self,
        limit: Duration,
        stop: impl FnOnce(),
    ) -> Option<Drained<'_>> {
        let closed = self.close()?;
        if self.wait_until(limit, State::is_empty) {
            return Some(closed);
        }
        if !self.wait_until(limit, State::has_only_clients) {
            return None;
        }
        stop();
        self.wait_until(limit, State::is_empty).then_some(closed)
    }

    /// Read transactions inside right now.
    pub fn inside(&self) -> usize {
        self.lock().inside
    }

    /// Holds new readers until the result is dropped. Those inside have yet to leave.
    fn close(&self) -> Option<Drained<'_>> {
        let mut state = self.lock();
        if state.closed || state.long > 0 {
            return None;
        }
        state.closed = true;
        Some(Drained { gate: self })
    }

    fn wait_until(&self, limit: Duration, holds: fn(&State) -> bool) -> bool {
        let mut state = self.lock();
        (self.changed).wait_while_for(&mut state, |state| !holds(state), limit);
        holds(&state)
    }

    fn enter_for(self: &Arc<Self>, reader: Reader) -> Pass {
        let mut state = self.lock();
        self.changed.wait_while(&mut state, |state| state.closed);
        self.admit(state, reader)
    }

    fn admit(self: &Arc<Self>, mut state: MutexGuard<'_, State>, reader: Reader) -> Pass {
        state.inside += 1;
        state.long += usize::from(reader == Reader::Long);
        state.clients += usize::from(reader == Reader::Client);
        Pass {
            gate: self.clone(),
            reader,
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}

impl State {
    fn is_empty(&self) -> bool {
        self.inside == 0
    }

    fn has_only_clients(&self) -> bool {
        self.inside == self.clients
    }
}

impl Drop for Pass {
    fn drop(&mut self) {
        let mut state = self.gate.lock();
        state.inside -= 1;
        state.long -= usize::from(self.reader == Reader::Long);
        state.clients -= usize::from(self.reader == Reader::Client);
        // To wake is a system call, also when nobody waits.
        let is_awaited = state.closed && state.has_only_clients();
        drop(state);
        if is_awaited {
            self.gate.changed.notify_all();
        }
    }
}

impl Drop for Drained<'_> {
    fn drop(&mut self) {
        self.gate.lock().closed = false;
        self.gate.changed.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    #[test]
    fn a_reader_inside_keeps_the_gate_from_draining_and_it_opens_again() {
        let gate = Arc::new(ReadGate::new());
        let pass = gate.enter();
        assert!(gate.drain(Duration::from_millis(5)).is_none());
        drop(gate.enter());
        drop(pass);
        assert!(gate.drain(Duration::from_millis(5)).is_some());
        assert_eq!(gate.inside(), 0);
    }

    #[test]
    fn a_long_read_inside_holds_nobody_up() {
        let gate = Arc::new(ReadGate::new());
        let long = gate.enter_long();
        let begun = Instant::now();
        assert!(gate.has_long() && gate.drain(Duration::from_secs(60)).is_none());
        assert!(begun.elapsed() < Duration::from_secs(30));
        drop(gate.enter());
        drop(long);
        assert!(!gate.has_long() && gate.drain(Duration::ZERO).is_some());
    }

    #[test]
    fn clients_are_stopped_behind_a_closed_gate_and_only_when_that_empties_it() {
        let gate = Arc::new(ReadGate::new());
        let (own, client) = (gate.enter(), gate.enter_for_client());
        let in_vain = || panic!("the node's own read is inside");
        assert!(
            gate.drain_stopping_clients(Duration::ZERO, in_vain)
                .is_none()
        );
        drop(own);
        let stop = || {
            assert!(gate.try_enter().is_none());
            drop(client);
        };
        assert!(gate.drain_stopping_clients(Duration::ZERO, stop).is_some());
    }

    #[test]
    fn readers_wait_while_the_gate_is_closed() {
        let gate = Arc::new(ReadGate::new());
        let drained = gate.drain(Duration::ZERO).expect("nobody inside");
        assert!(gate.try_enter().is_none());
        let other = gate.clone();
        let reader = std::thread::spawn(move || drop(other.enter()));
        assert!(!reader.is_finished());
        drop(drained);
        reader.join().expect("the reader goes on");
    }
}
