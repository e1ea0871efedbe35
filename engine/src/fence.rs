//! What keeps a primary from writing.
//!
//! A named database obeys its own fence and that of its node's `default`. So one step stops the writes of all, however
//! many are open.

use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;

use crate::error::{Error, Result};
use crate::failure::Cause;

/// The fence of one engine. Clones are the same fence, and do not keep the engine open.
#[derive(Debug, Clone, Default)]
pub struct Fence(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// Why nothing is committed for clients.
    raised: Option<(String, Option<Cause>)>,
    /// Why clients may only end what they have begun, and until when.
    winding_down: Option<(String, Instant)>,
    is_closed: bool,
}

impl Fence {
    /// Its engine has closed, so the node has left the role that it had.
    pub fn is_closed(&self) -> bool {
        self.0.lock().is_closed
    }

    /// An error while nothing may be committed.
    pub fn check(&self) -> Result<()> {
        self.0
            .lock()
            .raised
            .clone()
            .map_or(Ok(()), |(why, _)| Err(Error::Fenced(why)))
    }

    /// The cause of the fence's refusals, or `None` while it refuses nothing. Winding down always ends in a moment.
    pub(crate) fn refuses_for(&self) -> Option<Option<Cause>> {
        let state = self.0.lock();
        match (&state.raised, &state.winding_down) {
            (Some((_, cause)), _) => Some(*cause),
            (None, Some((_, until))) if Instant::now() < *until => Some(Some(Cause::Handover)),
            _ => None,
        }
    }

    /// Runs `begin`, unless nothing new may begin. Winding down waits for it.
    pub(crate) fn admit<T>(&self, begin: impl FnOnce() -> T) -> Result<T> {
        match &self.0.lock().winding_down {
            Some((why, until)) if Instant::now() < *until => Err(Error::Fenced(why.clone())),
            _ => Ok(begin()),
        }
    }

    pub(crate) fn set(&self, why: Option<(String, Option<Cause>)>) {
        self.0.lock().raised = why;
    }

    pub(crate) fn wind_down(&self, why: Option<(String, Instant)>) {
        self.0.lock().winding_down = why;
    }

    pub(crate) fn close(&self) {
        self.0.lock().is_closed = true;
    }
}
