//! What a node's copy must pass before a backup of it is published.
//!
//! The digests of a backup are read from the same bytes as its pages, so they cannot show that those are wrong.

use tidegate_engine::exits::Purpose;
use tidegate_engine::snapshot::check_pages;
use tidegate_engine::{Engine, Error, ReadView, Result, Store, damage};
use tidegate_node::mounted::EngineSlot;

/// The word in the alarm `backup` for a node whose own copy is the obstacle.
pub const COPY_DAMAGED: &str = "copy_damaged";
const REASON: &str = "damaged";

/// Works like [`Store::permit`], but tells of damage in the words of the alarm.
pub(crate) fn permit(store: &Store, purpose: Purpose) -> Result<()> {
    let told = |error| damage::recorded(store.dir()).map_or(error, |it| refusal(&it.detail));
    store.permit(purpose).map_err(told)
}

/// Checks the trees and indexes of a view. After a finding, a scrub decides whether the node is damaged.
pub(crate) fn check(view: &mut ReadView<'_>, engine: &Engine, slot: &EngineSlot) -> Result<()> {
    let slot = slot.clone();
    match check_pages(view, engine.store(), move || slot.get().is_none()) {
        Err(Error::Corrupt(why)) => {
            engine.suspect();
            Err(refusal(&why))
        }
        checked => checked,
    }
}

pub(crate) fn refusal(why: &str) -> Error {
    let message = format!(
        "{COPY_DAMAGED}: this node takes no backup of its copy ({why}): run `tidegate scrub` on it, and follow the advice"
    );
    Error::refused(REASON, message)
}

pub(crate) fn is_refusal(error: &Error) -> bool {
    matches!(error, Error::Refused { reason: REASON, .. })
}
