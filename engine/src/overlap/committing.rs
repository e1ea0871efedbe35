//! The primary's COMMIT, with its offer.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::{HAS_FAILED, IS_PAUSED, Offer};
use crate::adapter::Connection;
use crate::adapter::commit_sync::{Hook, hooked};
use crate::batch::batch_reader::{self, BatchLimits};
use crate::change::Seq;
use crate::clock;
use crate::error::{Error, Result};
use crate::log::logged::{self, Sealed};
use crate::schema::objects::Objects;
use crate::threads::shared::Shared;

/// The writer reads the batch itself, so it must be small: in positions of the log, and in bytes.
const POSITIONS_MAX: u64 = 1024;
const BYTES_MAX: u64 = 256 << 10;

/// Runs the COMMIT of a sealed transaction, and offers it if it may. Returns the new head if it was offered, and has
/// published it then.
pub(crate) fn commit(
    connection: &mut Connection,
    sealed: Sealed,
    shared: &Shared,
) -> Result<Option<Seq>> {
    let commit = |connection: &mut Connection| connection.execute("COMMIT", &[]).map(|_| None);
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
    let why = match committed.and_then(|_| logged::head(connection)) {
        Ok(head) if head == to => {
            shared.publish(head);
            // The schema is kept for the next batch only if it is read outside a transaction.
            if !connection.remembers_schema() {
                Objects::of(connection).ok();
            }
            return Ok(Some(head));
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
