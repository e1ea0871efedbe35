//! Commits that a replica syncs while its primary does (ADR 384).
//!
//! The primary reads a small commit's batch before its COMMIT, and **offers** it when the frames are written. From then on
//! the position is spent: a failure ends the process, and with it the epoch. A replica syncs the batch, and completes its own
//! COMMIT only when the primary has **confirmed** the position. If a crash leaves it no record of that for its last
//! commit, it is **in doubt** until a primary has accepted its position, or it leads itself.

pub(crate) mod committing;
mod marker;
mod streams;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::watch;

use self::marker::Marker;
use crate::batch::Batch;
use crate::batch::finals::FinalsKnown;
use crate::change::Seq;
use crate::store::Store;

/// Offers are paused until the control plane has seen that failover is automatic.
static IS_PAUSED: AtomicBool = AtomicBool::new(true);
static HAS_FAILED: AtomicBool = AtomicBool::new(false);

/// A commit that is written, and may not be durable yet.
pub struct Offer {
    /// Its changes.
    pub batch: Batch,
    /// The final values that a replica must have before it.
    pub needs: FinalsKnown,
    /// Those that it has afterwards.
    pub leaves: FinalsKnown,
}

/// The latest offer of a database.
pub type Offers = watch::Receiver<Option<Arc<Offer>>>;

/// The state of one database.
pub(crate) struct Overlap {
    offers: watch::Sender<Option<Arc<Offer>>>,
    pub(crate) marker: Marker,
}

/// Stops or resumes all offers. Without automatic failover, a replica that is ahead would need an operator.
pub fn pause(is_paused: bool) {
    IS_PAUSED.store(is_paused, Ordering::Relaxed);
}

/// True once an offered commit of any database has failed. That must not take writes again in this process.
pub(crate) fn has_failed() -> bool {
    HAS_FAILED.load(Ordering::Acquire)
}

impl Overlap {
    pub(crate) fn of(store: &Store, head: Seq) -> Self {
        Self {
            offers: watch::Sender::new(None),
            marker: Marker::open(store, head),
        }
    }
}
