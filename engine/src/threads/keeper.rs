//! Looks after the files of an open engine: that they are still there, the reserve, and the high-water mark.
//!
//! A thread of its own writes the mark, at most once a second, so that no commit ever waits
//! for it; the last position is written when the engine closes. Where another database stands in the
//! place of this one the mark is not written, because it would be taken for that one's.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crate::error::Result;
use crate::threads::shared::Shared;

/// How often it looks.
const INTERVAL: Duration = Duration::from_millis(250);

/// The thread; dropping it stops and joins it.
pub(crate) struct Keeper {
    stop: Option<mpsc::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Keeper {
    /// Starts the thread.
    pub(crate) fn spawn(shared: &Arc<Shared>) -> Result<Self> {
        let (stop, stopped) = mpsc::channel();
        let shared = shared.clone();
        let thread = thread::Builder::new()
            .name("keeper".into())
            .spawn(move || {
                // Nothing is ever sent: the channel closes when the engine does.
                while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    keep(&shared, false);
                    // That of `default` serves the node's probes, every second.
                    if shared.tenant.is_some() {
                        shared.store.kept.expire();
                    }
                }
                keep(&shared, true);
            })?;
        Ok(Self {
            stop: Some(stop),
            thread: Some(thread),
        })
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.stop = None;
        if let Some(thread) = self.thread.take() {
            thread.join().ok();
        }
    }
}

fn keep(shared: &Shared, last: bool) {
    if shared.files.look().is_some() {
        return;
    }
    shared.store.database().reserve().keep();
    let head = shared.head.borrow().seq;
    let mut mark = shared
        .high_water
        .lock()
        .unwrap_or_else(PoisonError::into_inner);
    let kept = mark.reach(head, Instant::now());
    let kept = if last { kept.and(mark.flush()) } else { kept };
    if let Err(error) = kept {
        tracing::warn!(%error, "the high-water mark could not be written");
    }
}
