//! What a primary does when the archive holds commits that its database has lost (ADR 378).
//!
//! All releases restore the highest position of an epoch. So the primary moves past those commits with empty records
//! before it takes a base backup, and they stay restorable by position or time.

use tidegate_engine::exits::Purpose;
use tidegate_engine::{Engine, ReadView, Seq};
use tidegate_node::mounted::EngineSlot;
use tidegate_replica::archive::line::Mark;
use tidegate_replica::archive::reading::Reading;

use super::Archive;
use crate::Error;
use crate::folder::BASES;

/// Clients' writes wait for at most so many empty records at a time.
const TICKS_MAX: u64 = 1_000;

impl Archive {
    /// Begins anew behind the archive's end, if that is ahead of the primary. An error leaves the archive as it is.
    pub(super) fn review_position(&mut self, slot: &EngineSlot) -> Result<(), Error> {
        let lost = self.lookout.lost;
        let end = self
            .end_of_epoch(newest(slot)?.mark)?
            .max(lost)
            .unwrap_or(0);
        // The head is read last, because a replica may have uploaded meanwhile.
        if lost.is_none() && end <= newest(slot)?.mark.at.get() {
            return Ok(());
        }
        let why = format!(
            "archive_ahead: the archive has commits up to position {end} that this database lacks"
        );
        let refuse = |advice: &str| {
            Err(Error::Failed(format!(
                "{why}, so nothing is archived: {advice}"
            )))
        };
        if with_engine(slot, |engine| Ok(engine.rolled_back().is_some()))? {
            return refuse(
                "restore the archive, or give those commits up with `tidegate scrub --accept`",
            );
        }
        // Two copies of one data directory would otherwise overtake each other for ever.
        if self.has_overtaken {
            return refuse("stop the other node that writes there, and restart this one");
        }
        move_past(slot, end)?;
        self.has_overtaken = true;
        (self.course, self.looked) = (self.begin_anew(&why), None);
        self.note_at(
            format!("{why}, which `tidegate restore --at {end}` gives back"),
            None,
        );
        Ok(())
    }

    /// Returns the highest archived position of this state's epoch, unless a later epoch has begun.
    pub(super) fn end_of_epoch(&self, own: Mark) -> Result<Option<u64>, Error> {
        let (bases, segments) = (
            self.folder.list_bases(BASES)?,
            self.folder.list_segments(Seq::ZERO)?,
        );
        if bases.iter().chain(&segments).any(|it| it.epoch > own.epoch) {
            return Ok(None);
        }
        let [base, last] =
            [bases, segments].map(|all| all.into_iter().rfind(|it| it.epoch == own.epoch));
        let begun = base.max(last).map(|mark| mark.at.get());
        match last.map_or(Ok(None), |mark| self.folder.segment(mark)) {
            Ok(Some(stored)) => Ok(begun.max(stored.link.end().map(|it| it.position))),
            Err(error @ Error::Unavailable(_)) => Err(error),
            Ok(None) | Err(_) => Ok(begun),
        }
    }
}

/// Commits empty records until the head is beyond this position.
pub(super) fn move_past(slot: &EngineSlot, position: u64) -> Result<(), Error> {
    while let Some(behind) = position.checked_sub(newest(slot)?.mark.at.get()) {
        with_engine(slot, |engine| engine.tick_by(behind.clamp(1, TICKS_MAX)))?;
    }
    Ok(())
}

/// Reads the name and the time of the database's newest state.
pub(super) fn newest(slot: &EngineSlot) -> Result<Reading, Error> {
    with_engine(slot, |engine| {
        let (store, mut connection) = (engine.store(), engine.store().reader_for(Purpose::Local)?);
        Reading::of_view(&mut ReadView::begin(&mut connection, store.gate())?, store)
    })
}

/// The database is not held while the destination is asked.
pub(super) fn with_engine<T>(
    slot: &EngineSlot,
    work: impl FnOnce(&Engine) -> tidegate_engine::Result<T>,
) -> Result<T, Error> {
    let engine = slot.get().ok_or(tidegate_engine::Error::Closed);
    engine.and_then(|it| work(&it)).map_err(Error::failed)
}
