//! A base on its way: pages of one view, and what they hold.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tidegate_replica::backoff::Backoff;

use super::capture::Capture;
use crate::Error;
use crate::base::{Base, Maker};
use crate::folder::Folder;
use crate::renewal::Doubts;

/// After one that failed none is made for so long, and for twice as long after each further one: it costs a copy of
/// everything.
const PAUSE_MIN: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(600);

/// Makes one at a time, while log segments go on.
#[derive(Default)]
pub(super) struct Making {
    thread: Option<JoinHandle<Result<Base, Error>>>,
    /// If the last one has failed, the next may begin at this time.
    failed: Option<(Instant, Backoff)>,
    /// Why it failed.
    problem: Option<String>,
    /// This node was found diverged after the thread had begun.
    is_distrusted: Arc<AtomicBool>,
}

impl Making {
    /// Another one may be begun.
    pub(super) fn is_free(&self, now: Instant) -> bool {
        self.thread.is_none() && self.failed.as_ref().is_none_or(|(until, _)| now >= *until)
    }

    /// One is being written.
    pub(super) fn is_busy(&self) -> bool {
        let thread = self.thread.as_ref();
        thread.is_some_and(|thread| !thread.is_finished())
    }

    /// Begins to write one.
    pub(super) fn begin(
        &mut self,
        folder: &Folder,
        maker: &Maker,
        mut last: Capture,
        way: &str,
        doubts: Doubts,
    ) {
        let (folder, maker, way) = (folder.clone(), maker.clone(), way.to_owned());
        self.is_distrusted = Arc::default();
        let is_distrusted = self.is_distrusted.clone();
        let started = tidegate_node::threads::spawn(move || {
            let base = make(&folder, &maker, &mut last, &way)?;
            if is_distrusted.load(Ordering::Relaxed) {
                let why = format!(
                    "{} was found diverged while it uploaded a base backup",
                    maker.node
                );
                doubts.cast(&folder, &base, &why);
            }
            Ok(base)
        });
        if let Err(error) = &started {
            self.pause(Instant::now());
            self.problem = Some(format!("the base backup could not be written: {error}"));
        }
        self.thread = started.ok();
    }

    /// Puts the one that is being written in doubt. Its upload may outlast the repair of this node.
    pub(super) fn distrust(&self) {
        self.is_distrusted.store(true, Ordering::Relaxed);
    }

    /// One that was finished since.
    pub(super) fn done(&mut self, now: Instant) -> Result<Option<Base>, Error> {
        let Some(thread) = self.thread.take_if(|thread| thread.is_finished()) else {
            return Ok(None);
        };
        let made = thread
            .join()
            .unwrap_or_else(|_| Err(Error::failed("it was interrupted")));
        match made {
            Ok(_) => self.end_pause(),
            Err(_) => self.pause(now),
        }
        let made = made.map_err(|error| error.within("the base backup could not be written"));
        self.problem = made.as_ref().err().map(Error::to_string);
        made.map(Some)
    }

    fn pause(&mut self, now: Instant) {
        let first = || (now, Backoff::between(PAUSE_MIN, PAUSE_MAX));
        let (until, backoff) = self.failed.get_or_insert_with(first);
        *until = now + backoff.pause();
    }

    /// Lets the next one begin at once, although the last one has failed.
    pub(super) fn end_pause(&mut self) {
        self.failed = None;
    }

    /// Another node takes them now.
    pub(super) fn forget_problem(&mut self) {
        self.problem = None;
    }

    /// Why the last one failed, until one is there.
    pub(super) fn problem(&self) -> Option<&str> {
        self.problem.as_deref()
    }
}

/// Writes a base of what was read. `follows`: the way to it, if log segments lead there.
pub(super) fn make(
    folder: &Folder,
    maker: &Maker,
    capture: &mut Capture,
    follows: &str,
) -> Result<Base, Error> {
    let base = capture.write(folder, maker, follows)?.base;
    let (position, bytes) = (base.position, base.bytes);
    tracing::info!(position, bytes, "a base backup was archived");
    Ok(base)
}
