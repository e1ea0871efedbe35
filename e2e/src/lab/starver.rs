//! Takes the processor from a process for most of the time, as a CPU quota does, without using it.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use crate::node::signal;

/// The process runs for so long between two stops.
const SLICE: Duration = Duration::from_millis(80);

/// The process runs freely again once this is dropped.
pub(crate) struct Starver {
    end: Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Starver {
    /// Keeps stopping a process that the test has started, each time for `stop`.
    pub(crate) fn start(pid: u32, stop: Duration) -> Self {
        let (end, ended) = mpsc::channel::<()>();
        let thread = Some(thread::spawn(move || {
            let lasts = |time| ended.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
            while lasts(SLICE) && signal(pid, "STOP").is_ok() {
                let goes_on = lasts(stop);
                if signal(pid, "CONT").is_err() || !goes_on {
                    break;
                }
            }
        }));
        Self { end, thread }
    }
}

impl Drop for Starver {
    fn drop(&mut self) {
        self.end.send(()).ok();
        if let Some(thread) = self.thread.take() {
            thread.join().ok();
        }
    }
}
