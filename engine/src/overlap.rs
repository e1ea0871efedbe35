//! Commits that a replica syncs while its primary does (ADR 384).
//!
//! The primary reads a small commit's batch before its COMMIT, and **offers** it when the frames are written. From then on
//! the position is spent: a failure ends the process, and with it the epoch. A replica syncs the batch, and completes its own
//! COMMIT only when the primary has **confirmed** the position. After a crash it cannot tell whether its last commit was
//! confirmed, and is **in doubt** until a primary has accepted its position, or it leads itself.

pub(crate) mod committing;
mod streams;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::batch::Batch;
use crate::batch::finals::FinalsKnown;

/// This file lies beside a database that may hold an unconfirmed commit.
const MARKER_FILE: &str = "unconfirmed";

static IS_ON: AtomicBool = AtomicBool::new(false);
static IS_PAUSED: AtomicBool = AtomicBool::new(false);
static HAS_FAILED: AtomicBool = AtomicBool::new(false);

/// A commit that is written, and may not be durable yet.
#[non_exhaustive]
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
    marker: PathBuf,
    is_marked: Mutex<bool>,
    is_in_doubt: AtomicBool,
}

/// Turns overlapping syncs on or off for the streams that begin from now on. Offers are paused at first.
pub fn set(is_on: bool) {
    pause(true);
    IS_ON.store(is_on, Ordering::Relaxed);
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
    pub(crate) fn of(dir: &Path) -> Self {
        let marker = dir.join(MARKER_FILE);
        Self {
            offers: watch::Sender::new(None),
            is_in_doubt: marker.try_exists().unwrap_or(true).into(),
            is_marked: false.into(),
            marker,
        }
    }

    pub(crate) fn is_in_doubt(&self) -> bool {
        self.is_in_doubt.load(Ordering::Acquire)
    }

    pub(crate) fn set_doubt(&self, is_in_doubt: bool) {
        self.is_in_doubt.store(is_in_doubt, Ordering::Release);
    }
}

/// Nothing is applied any more. A marker that a crash brings back only makes the next start careful.
impl Drop for Overlap {
    fn drop(&mut self) {
        if !self.is_in_doubt() {
            std::fs::remove_file(&self.marker).ok();
        }
    }
}
