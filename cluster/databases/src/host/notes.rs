//! These methods keep the notes of abstaining copies. A note is on the disk for at least as long as in the ledger.

use std::sync::Arc;
use std::time::Instant;

use tidegate_engine::Result;

use super::Host;
use crate::model::name::Id;

impl Host {
    /// Writes or renews the notes of these copies. This blocks.
    pub(crate) fn abstain(&self, ids: &[Id]) -> Result<()> {
        let _noting = self.noting.lock();
        self.files.write_abstentions(ids)?;
        for &id in ids {
            self.ledger().abstain(id, Instant::now());
            let database = self.view().label(id);
            tracing::warn!(database, "this node's copy abstains");
        }
        self.news.raise();
        Ok(())
    }

    /// Deletes the files of notes that the ledger no longer has. One that is left over only causes another readmission.
    pub(crate) fn erase_notes(self: &Arc<Self>, ids: Vec<Id>) {
        if ids.is_empty() {
            return;
        }
        self.news.raise();
        self.progress.raise();
        let this = self.clone();
        tokio::task::spawn_blocking(move || {
            for id in ids {
                this.erase_note(id);
                let database = this.view().label(id);
                tracing::info!(database, "this node's copy counts again");
            }
        });
    }

    pub(super) fn erase_note(&self, id: Id) {
        let _noting = self.noting.lock();
        if !self.ledger().own.abstains(id) {
            std::fs::remove_file(self.files.abstention(id)).ok();
        }
    }
}
