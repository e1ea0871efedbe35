//! What both ends of a replication stream ask of their engines.

use super::Offers;
use crate::change::Seq;
use crate::engine::Engine;
use crate::error::Result;
use crate::store::Synchronous;

impl Engine {
    /// True if this node offers the commits of this database, and takes such offers.
    pub fn overlaps_syncs(&self) -> bool {
        self.options().overlaps_syncs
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
        self.shared().overlap.marker.expect_offers()
    }

    /// True while this copy may hold a commit that its primary lacks.
    pub fn is_in_doubt(&self) -> bool {
        self.shared().overlap.marker.is_in_doubt()
    }

    /// A primary durably holds all of this copy.
    pub fn end_doubt(&self) {
        self.shared().overlap.marker.end_doubt();
    }
}
