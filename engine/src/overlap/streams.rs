//! What both ends of a replication stream ask of their engines.

use std::sync::atomic::Ordering;

use super::{IS_ON, Offers};
use crate::change::Seq;
use crate::disk;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::store::Synchronous;

const IN_DOUBT: &str = "after a crash, this node may hold a commit that its primary lacks, and shows no rows until it \
    follows a primary or is elected; use another node, or run `tidegate recover` if most members are lost for good";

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

    /// Fails while this copy is in doubt. Whatever hands out rows, pages or batches asks this before it reads them.
    pub fn require_confirmed(&self) -> Result<()> {
        if self.is_in_doubt() {
            return Err(Error::Fenced(IN_DOUBT.to_owned()));
        }
        Ok(())
    }

    /// A primary durably holds all of this copy.
    pub fn end_doubt(&self) {
        self.shared().overlap.set_doubt(false);
    }
}
