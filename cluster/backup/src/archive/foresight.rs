//! While the destination is down, a damaged copy finds out by itself whether it could continue the archive.
//!
//! Otherwise it would acknowledge writes for the whole outage, and only then learn that none can be archived. A node
//! that has not seen the archive since its start must assume that the whole change log is still to be archived.

use tidegate_engine::{Error, Seq, Store};
use tidegate_replica::archive::reading;

use super::{Archive, Course};

impl Archive {
    /// Notes that the changes up to a position are archived, or wait for their upload.
    pub fn recall_end(&mut self, position: u64) {
        self.foreseen = self.foreseen.max(Seq::new(position));
    }

    /// Takes the place of [`Self::read`] in a turn that could not reach the destination.
    pub(crate) fn foresee(&mut self, store: &Store) {
        if !store.is_damaged() {
            return;
        }
        if matches!(self.course, Course::Begin(None)) {
            return store.note_archive_stall();
        }
        let archived = self.tip().map_or(Seq::ZERO, |tip| tip.mark.at);
        match reading::try_changes(store, archived.max(self.foreseen)) {
            Ok(head) => {
                self.foreseen = head;
                store.note_archive_progress();
            }
            Err(Error::Corrupt(_) | Error::Io(_)) => store.note_archive_stall(),
            // The next turn tries again.
            Err(_) => {}
        }
    }
}
