//! The feed's metrics.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::events::Reset;

/// The numbers of this process.
pub static COUNTS: Counts = Counts {
    subscribers: AtomicU64::new(0),
    of_default: AtomicU64::new(0),
    refused: AtomicU64::new(0),
    sent_bytes: AtomicU64::new(0),
    resets: [const { AtomicU64::new(0) }; Reset::ALL.len()],
};

/// See [`COUNTS`].
pub struct Counts {
    pub(crate) subscribers: AtomicU64,
    of_default: AtomicU64,
    pub(crate) refused: AtomicU64,
    pub(crate) sent_bytes: AtomicU64,
    resets: [AtomicU64; Reset::ALL.len()],
}

/// An open stream, counted until this is dropped.
pub(crate) struct Subscription {
    /// Among those of a named database.
    place: Option<OwnedSemaphorePermit>,
}

impl Counts {
    /// Open streams.
    pub fn subscribers(&self) -> u64 {
        self.subscribers.load(Ordering::Relaxed)
    }

    /// Streams that were refused at `changes.subscribers_max`.
    pub fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }

    /// Bytes of events that were sent.
    pub fn sent_bytes(&self) -> u64 {
        self.sent_bytes.load(Ordering::Relaxed)
    }

    /// `reset` events, by reason.
    pub fn resets(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let count = |reset: Reset| self.resets[reset as usize].load(Ordering::Relaxed);
        Reset::ALL
            .map(|reset| (reset.word(), count(reset)))
            .into_iter()
    }

    pub(crate) fn has_subscribers_of_default(&self) -> bool {
        self.of_default.load(Ordering::Relaxed) > 0
    }

    pub(crate) fn note_reset(&self, reset: Reset) {
        self.resets[reset as usize].fetch_add(1, Ordering::Relaxed);
    }
}

impl Subscription {
    /// An error when `max` streams are open, or a named database has none of its `places` left.
    pub(crate) fn open(max: usize, places: Option<Arc<Semaphore>>) -> Result<Self, WireError> {
        let refuse = |why: String| {
            COUNTS.refused.fetch_add(1, Ordering::Relaxed);
            let message =
                format!("{why} (changes.subscribers_max); try again, or use another node");
            WireError::new(ErrorCode::Overloaded, message)
        };
        let place = places.map(Semaphore::try_acquire_owned).transpose();
        let place = place.map_err(|_| {
            refuse(format!(
                "this database has half of the node's {max} subscribers"
            ))
        })?;
        COUNTS
            .of_default
            .fetch_add(place.is_none().into(), Ordering::Relaxed);
        let subscription = Self { place };
        if COUNTS.subscribers.fetch_add(1, Ordering::Relaxed) >= max as u64 {
            return Err(refuse(format!("this node has {max} subscribers")));
        }
        Ok(subscription)
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        COUNTS.subscribers.fetch_sub(1, Ordering::Relaxed);
        COUNTS
            .of_default
            .fetch_sub(self.place.is_none().into(), Ordering::Relaxed);
    }
}
