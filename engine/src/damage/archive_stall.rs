//! Damage that keeps the archive from going on also ends the writes of a primary without replicas (ADR 475).
//!
//! The way out of such damage is a restore, which would lack every further write. The archiver reports the stall, and a
//! record keeps it across a closing. The refusal ends with the damage, or when the archiver can read again.

use std::path::Path;
use std::sync::atomic::Ordering;

use super::recorded;
use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::log::logged::Ledger;
use crate::store::Store;
use crate::sums::findings::Record;
use crate::threads::shared::Shared;

const REFUSAL: &str = "the database is damaged so that its archive cannot go on, and no replica would hold this write; \
                       nothing was changed. `tidegate status` names the way out";

/// Returns true if the damage that is recorded in a data directory, open or closed, has stalled its archive.
pub fn stalls_archive(dir: &Path) -> bool {
    let noted = || Record::Unarchivable.read(dir).map(|it| it.found_ms);
    recorded(dir).is_some_and(|damage| noted() == Some(damage.found_ms))
}

impl Store {
    /// Returns true while damage is recorded for this copy.
    pub fn is_damaged(&self) -> bool {
        self.guard().damage_kind().is_some()
    }

    /// Notes that the recorded damage keeps the archiver from reading this copy. Blocks.
    pub fn note_archive_stall(&self) {
        let Some(damage) = self.guard().damage().borrow().clone() else {
            return;
        };
        if !self.stalls_archive.swap(true, Ordering::AcqRel) {
            tracing::error!(dir = %self.dir().display(), "damage has stalled the archive: without a replica, writes are refused");
        }
        if !stalls_archive(self.dir())
            && let Err(error) = Record::Unarchivable.write(self.dir(), &damage)
        {
            tracing::warn!(%error, "the stall of the archive cannot be recorded on this disk");
        }
    }

    /// Notes that the archiver has read this copy's latest changes. Blocks.
    pub fn note_archive_progress(&self) {
        if self.stalls_archive.swap(false, Ordering::AcqRel)
            && let Err(error) = Record::Unarchivable.remove(self.dir())
        {
            tracing::warn!(%error, "the record of the archive's stall cannot be removed");
        }
    }

    pub(crate) fn recall_archive_stall(&self) {
        let stalls = self.is_damaged() && stalls_archive(self.dir());
        self.stalls_archive.store(stalls, Ordering::Release);
    }
}

impl Shared {
    /// Fails if neither the archive nor a replica could take a client's transaction. REINDEX passes, because it is a cure.
    pub(crate) fn check_archivable(
        &self,
        connection: &mut Connection,
        ledger: &Ledger,
    ) -> Result<()> {
        match self.has_no_second_copy() && ledger.has_changes(connection)? {
            true => Err(Error::Fenced(REFUSAL.to_owned())),
            false => Ok(()),
        }
    }

    /// Returns true while damage stalls the archive, and no replica is attached.
    pub(crate) fn has_no_second_copy(&self) -> bool {
        self.store.stalls_archive.load(Ordering::Acquire)
            && self.options.is_archived
            && self.store.is_damaged()
            && self.acks.attached() == 0
    }
}
