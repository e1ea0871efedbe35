//! How many connections each named database has. A connection counts for the one that it used last.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use tidegate_engine::ErrorCode;

use crate::error::WireError;

/// The counts of one listener. There are no more entries than connections.
#[derive(Default)]
pub struct Seats(Mutex<BTreeMap<String, usize>>);

/// Where one connection is counted, until this is dropped.
#[derive(Default)]
pub struct Seat(Mutex<State>);

#[derive(Default)]
enum State {
    #[default]
    Unused,
    Taken(Taken),
    Refused,
}

struct Taken {
    of: &'static Seats,
    name: String,
}

impl Seats {
    /// Without connections.
    pub const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }
}

impl Seat {
    /// Moves to a database. False if that has half of the listener's connections.
    pub fn take(&self, of: &'static Seats, name: &str, connections_max: usize) -> bool {
        let mut state = self.0.lock();
        if matches!(&*state, State::Taken(taken) if taken.name == name) {
            return true;
        }
        *state = State::Refused;
        let mut counts = of.0.lock();
        let count = counts.entry(name.to_owned()).or_default();
        if *count >= (connections_max / 2).max(1) {
            return false;
        }
        *count += 1;
        let name = name.to_owned();
        *state = State::Taken(Taken { of, name });
        true
    }

    /// The same among the connections for HTTP.
    pub fn take_for_http(&self, name: &str, connections_max: usize) -> Result<(), WireError> {
        static SEATS: Seats = Seats::new();
        if self.take(&SEATS, name, connections_max) {
            return Ok(());
        }
        let why = format!(
            "database `{name}` has half of http.connections_max: reuse connections, or close some. Nothing was run"
        );
        Err(WireError::new(ErrorCode::Overloaded, why))
    }

    /// Counts for no named database any more.
    pub fn leave(&self) {
        *self.0.lock() = State::Unused;
    }

    /// True if the connection has asked for no seat, or has left it.
    pub fn is_unused(&self) -> bool {
        matches!(*self.0.lock(), State::Unused)
    }

    /// True if the last move failed. Close the connection then: it is counted nowhere.
    pub fn was_refused(&self) -> bool {
        matches!(*self.0.lock(), State::Refused)
    }
}

impl Drop for Taken {
    fn drop(&mut self) {
        let mut counts = self.of.0.lock();
        match counts.get_mut(&self.name) {
            Some(count) if *count > 1 => *count -= 1,
            _ => _ = counts.remove(&self.name),
        }
    }
}
