//! Commits that a replica syncs while its primary does (ADR 384).
//!
//! The primary reads a small commit's batch before its COMMIT, and **offers** it when the frames are written. From then on
//! the position is spent: a failure ends the process, and with it the epoch. A replica syncs the batch, and completes its own
//! COMMIT only when the primary has **confirmed** the position. After a crash it cannot tell whether its last commit was
//! confirmed, and is **in doubt** until a primary has accepted its position, or it leads itself.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::adapter::Connection;
use crate::adapter::commit_sync::{Hook, hooked};
use crate::batch::batch_reader::{self, BatchLimits};
use crate::batch::{Batch, finals::FinalsKnown};
use crate::change::Seq;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::log::logged::{self, Sealed};
use crate::schema::objects::Objects;
use crate::store::Synchronous;
use crate::threads::shared::Shared;
use crate::{clock, disk};

/// This file lies beside a database that may hold an unconfirmed commit.
const MARKER_FILE: &str = "unconfirmed";
/// The writer reads the batch itself, so it must be small: in positions of the log, and in bytes.
const POSITIONS_MAX: u64 = 1024;
const BYTES_MAX: u64 = 256 << 10;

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

#[doc(hidden)]
impl Engine {
    /// True if this node offers the commits of this database, and takes such offers.
    pub fn overlaps_syncs(&self) -> bool {
        IS_ON.load(Ordering::Relaxed)
            && self.options().synchronous == Synchronous::Full
            && self.tenant().is_none_or(|tenant| tenant.may_overlap)
    }

    /// Commits are offered while one of these exists.
    pub fn offers(&self) -> Offers {
        self.shared().overlap.offers.subscribe()
    }

    /// Returns the last position that was offered, or zero. A restarted replica that holds it is not ahead.
    pub fn offered(&self) -> Seq {
        let last = self.shared().overlap.offers.borrow();
        last.as_ref().map_or(Seq::ZERO, |offer| offer.batch.to)
    }

    /// Durably notes that this copy takes offers. Blocks.
    pub fn expect_offers(&self) -> Result<()> {
        let overlap = &self.shared().overlap;
        let mut is_marked = overlap.is_marked.lock();
        if !*is_marked {
            std::fs::File::create(&overlap.marker)?;
            disk::sync_dir(self.store().dir())?;
            *is_marked = true;
        }
        Ok(())
    }

    /// True while this copy may hold a commit that its primary lacks. Nobody may be shown its rows.
    pub fn is_in_doubt(&self) -> bool {
        self.shared().overlap.is_in_doubt()
    }

    /// A primary durably holds all of this copy.
    pub fn end_doubt(&self) {
        self.shared().overlap.set_doubt(false);
    }
}

/// Runs the COMMIT of a sealed transaction, and offers it if it may.
pub(crate) fn commit(connection: &mut Connection, sealed: Sealed, shared: &Shared) -> Result<()> {
    let commit = |connection: &mut Connection| connection.execute("COMMIT", &[]).map(drop);
    let offers = &shared.overlap.offers;
    if offers.is_closed() || IS_PAUSED.load(Ordering::Relaxed) {
        return commit(connection);
    }
    let Some(offer) = read_offer(connection, sealed, shared) else {
        return commit(connection);
    };
    let (offers, to) = (offers.clone(), offer.batch.to);
    let release = move || drop(offers.send_replace(Some(Arc::new(offer))));
    let (committed, is_offered) = hooked(Hook::Before(Box::new(release)), || commit(connection));
    if !is_offered {
        return committed;
    }
    shared.locks.count("overlap");
    let why = match committed.and_then(|()| logged::head(connection)) {
        Ok(head) if head == to => {
            shared.publish(head);
            // The schema is kept for the next batch only if it is read outside a transaction.
            if !connection.remembers_schema() {
                Objects::of(connection).ok();
            }
            return Ok(());
        }
        Ok(head) => format!("it has ended at {head}"),
        Err(error) => error.to_string(),
    };
    HAS_FAILED.store(true, Ordering::Release);
    Err(Error::Io(format!(
        "position {to} was offered to the replicas, but {why}"
    )))
}

fn read_offer(connection: &mut Connection, sealed: Sealed, shared: &Shared) -> Option<Offer> {
    let is_small = (1..=POSITIONS_MAX).contains(&(sealed.head.get() - sealed.before.get()));
    if !is_small || connection.schema_version().ok()? != shared.facts.get().version() {
        return None;
    }
    let limits = BatchLimits {
        bytes_max: BYTES_MAX,
        committed_ms: clock::now_ms(),
        ..BatchLimits::default()
    };
    let needs = shared
        .overlap
        .offers
        .borrow()
        .as_ref()
        .map(|last| last.leaves.clone());
    let needs = needs.unwrap_or_default();
    let (batch, leaves) =
        batch_reader::read_uncommitted(connection, sealed, &needs, shared.store.dir(), &limits)
            .ok()??;
    Some(Offer {
        batch,
        needs,
        leaves,
    })
}
