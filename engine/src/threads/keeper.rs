//! Looks after the files of an open engine: that they are still there, the reserve, and the high-water mark.
//!
//! A thread of its own writes the mark, at most once a second, so that no commit ever waits
//! for it; the last position is written when the engine closes. Where another database stands in the
//! place of this one the mark is not written, because it would be taken for that one's.
//!
//! Named databases share one thread that looks. Each has a thread of its own only while its mark is written, so that no
//! mark waits for the syncs of another.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::error::Result;
use crate::threads::shared::Shared;

/// How often it looks.
const INTERVAL: Duration = Duration::from_millis(250);
/// The files of an idle named database are examined once in so many rounds at most. Every commit examines them too.
const IDLE_ROUNDS: usize = 4;
/// About so many are examined in one round, however many are open.
const EXAMINED_MAX: usize = 16;

/// The lock is held during all work on the engine's files, and the engine is taken out when it closes.
type Watched = Mutex<Option<Arc<Shared>>>;

/// The shared thread runs for as long as this list has entries, and only that thread removes them.
static NAMED: Mutex<Vec<Weak<Watched>>> = Mutex::new(Vec::new());

/// Dropping the keeper waits for its work, and writes the last mark.
pub(crate) struct Keeper {
    watched: Arc<Watched>,
    own: Option<(mpsc::Sender<()>, JoinHandle<()>)>,
}

impl Keeper {
    /// Begins to look after an engine.
    pub(crate) fn spawn(shared: &Arc<Shared>) -> Result<Self> {
        let watched = Arc::new(Mutex::new(Some(shared.clone())));
        if shared.tenant.is_some() {
            let mut named = NAMED.lock();
            if named.is_empty() {
                start(watch_named)?;
            }
            named.push(Arc::downgrade(&watched));
            return Ok(Self { watched, own: None });
        }
        let (stop, stopped) = mpsc::channel::<()>();
        let of_thread = watched.clone();
        let thread = start(move || {
            // Nothing is ever sent: the channel closes when the engine does.
            while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                keep_if_open(&of_thread);
            }
        })?;
        Ok(Self {
            watched,
            own: Some((stop, thread)),
        })
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.own.take() {
            drop(stop);
            thread.join().ok();
        }
        let shared = self.watched.lock().take();
        if let Some(shared) = shared {
            keep(&shared, true);
        }
    }
}

fn start(work: impl FnOnce() + Send + 'static) -> std::io::Result<JoinHandle<()>> {
    thread::Builder::new().name("keeper".into()).spawn(work)
}

fn watch_named() {
    for round in 0_usize.. {
        thread::sleep(INTERVAL);
        let all = {
            let mut named = NAMED.lock();
            named.retain(|it| it.strong_count() > 0);
            named.clone()
        };
        if all.is_empty() {
            return;
        }
        let rounds = all.len().div_ceil(EXAMINED_MAX).max(IDLE_ROUNDS);
        for (at, watched) in all.iter().filter_map(Weak::upgrade).enumerate() {
            // A panic in one database must not end the care of the others.
            let visit = || visit(&watched, at % rounds == round % rounds);
            std::panic::catch_unwind(std::panic::AssertUnwindSafe(visit)).ok();
        }
    }
}

fn visit(watched: &Arc<Watched>, examines_files: bool) {
    let Some(guard) = watched.try_lock() else {
        return;
    };
    let Some(shared) = guard.as_ref() else {
        return;
    };
    shared.store.kept.expire();
    let head = shared.head.borrow().seq;
    let is_due = shared.high_water.lock().is_due(head, Instant::now());
    if is_due {
        let of_thread = watched.clone();
        let work = move || keep_if_open(&of_thread);
        if let Some(pool) = shared.pool() {
            pool.spawn_blocking(work);
        } else if start(work).is_err() {
            keep(shared, false);
        }
    } else if examines_files && shared.files.look().is_none() {
        shared.store.database().reserve().keep();
    }
}

fn keep_if_open(watched: &Watched) {
    if let Some(shared) = watched.lock().as_ref() {
        keep(shared, false);
    }
}

fn keep(shared: &Shared, last: bool) {
    if shared.files.look().is_some() {
        return;
    }
    shared.store.database().reserve().keep();
    let head = shared.head.borrow().seq;
    let mut mark = shared.high_water.lock();
    let kept = mark.reach(head, Instant::now());
    let kept = if last { kept.and(mark.flush()) } else { kept };
    if let Err(error) = kept {
        tracing::warn!(%error, "the high-water mark could not be written");
    }
}
