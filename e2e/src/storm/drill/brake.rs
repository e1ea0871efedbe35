//! What slows one machine. It also applies to a node that starts there later.

use std::time::Duration;

use crate::lab::{Starver, Tracer};

#[derive(Default)]
pub(super) struct Brake {
    pub sync: Option<Duration>,
    pub stop: Option<Duration>,
    tracer: Option<Tracer>,
    starver: Option<Starver>,
}

impl Brake {
    /// Tells whether this process is slowed now.
    pub fn apply(&mut self, pid: Option<u32>) -> bool {
        self.tracer = pid
            .zip(self.sync)
            .and_then(|(pid, delay)| Tracer::delay_syncs(pid, delay));
        self.starver = pid
            .zip(self.stop)
            .map(|(pid, delay)| Starver::start(pid, delay));
        self.tracer.is_some() || self.starver.is_some()
    }

    /// Lets the present process go.
    pub fn release(&mut self) {
        (self.tracer, self.starver) = (None, None);
    }
}
