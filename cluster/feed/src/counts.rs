//! The feed's metrics.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::events::Reset;

/// The numbers of this process.
pub static COUNTS: Counts = Counts {
    subscribers: AtomicU64::new(0),
    refused: AtomicU64::new(0),
    sent_bytes: AtomicU64::new(0),
    resets: [const { AtomicU64::new(0) }; Reset::ALL.len()],
};

/// See [`COUNTS`].
pub struct Counts {
    pub(crate) subscribers: AtomicU64,
    pub(crate) refused: AtomicU64,
    pub(crate) sent_bytes: AtomicU64,
    resets: [AtomicU64; Reset::ALL.len()],
}

/// An open stream, counted until this is dropped.
pub(crate) struct Subscription(());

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

    pub(crate) fn note_reset(&self, reset: Reset) {
        self.resets[reset as usize].fetch_add(1, Ordering::Relaxed);
    }
}

impl Subscription {
    /// `None` when `max` streams are open.
    pub(crate) fn open(max: usize) -> Option<Self> {
        let subscription = Self(());
        let before = COUNTS.subscribers.fetch_add(1, Ordering::Relaxed);
        if before >= max as u64 {
            COUNTS.refused.fetch_add(1, Ordering::Relaxed);
            return None;
        }
        Some(subscription)
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        COUNTS.subscribers.fetch_sub(1, Ordering::Relaxed);
    }
}
