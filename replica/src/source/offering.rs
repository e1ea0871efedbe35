//! Sends a commit while its sync is running: see [`tidegate_engine::overlap`].
//!
//! An offer is a batch without a time of commit, and a heartbeat whose head has reached it confirms it. Nothing else is
//! sent in between, because the follower stops reading when its applying thread has enough work, and that thread waits.

use tidegate_engine::Seq;
use tidegate_engine::overlap::Offers;

use super::Source;
use super::beating::Beating;
use crate::error::Result;
use crate::wire::NOT_COMMITTED;

/// The offers to one follower.
pub(super) struct Offering {
    offers: Offers,
    beating: Beating,
    /// The last batch that was sent has yet to be confirmed.
    pub is_unconfirmed: bool,
}

impl Offering {
    pub fn new(offers: Offers, beating: Beating) -> Self {
        Self {
            offers,
            beating,
            is_unconfirmed: false,
        }
    }

    /// Waits for the next offer. Returns `None` if there will be none.
    pub async fn next(offering: &mut Option<Self>) -> Option<()> {
        offering.as_mut()?.offers.changed().await.ok()
    }
}

impl Source<'_> {
    /// Confirms the last offer if this durable head includes it. Returns false while nothing may be sent.
    pub(super) fn confirm(&mut self, head: Seq) -> Result<bool> {
        let Some(offering) = self.offering.as_mut().filter(|it| it.is_unconfirmed) else {
            return Ok(true);
        };
        if head < self.account.lock().feeding.progress().sent() {
            return Ok(false);
        }
        offering.is_unconfirmed = false;
        let heartbeat = offering.beating.clock().encode();
        self.send(heartbeat).map(|()| true)
    }

    /// Sends the latest offer, if it is the next batch of a follower that writes wait for.
    pub(super) fn offer(&mut self) -> Result<()> {
        let Some(offering) = self.offering.as_mut().filter(|it| !it.is_unconfirmed) else {
            return Ok(());
        };
        let offer = offering.offers.borrow_and_update().clone();
        let offer = offer.filter(|offer| {
            let feeding = &self.account.lock().feeding;
            feeding.has_room()
                && feeding.progress().sent() == offer.batch.from
                && self.known.includes(&offer.needs)
        });
        let Some(offer) = offer.filter(|_| self.attached.counts()) else {
            return Ok(());
        };
        offering.is_unconfirmed = true;
        self.known.clone_from(&offer.leaves);
        self.send_batch(&offer.batch, 0, NOT_COMMITTED)
    }
}
