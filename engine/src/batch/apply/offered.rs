//! Applies a batch that the primary may still fail to commit.

use super::{Applied, Applier};
use crate::adapter::commit_sync::{Hook, hooked};
use crate::batch::spool::Spool;
use crate::engine::Engine;
use crate::error::{Error, Result};

impl Applier {
    /// Works like [`Self::apply_run`] on batches of which the last is an [offer](crate::overlap). `is_confirmed` is called when they are durable
    /// and not yet visible. If it returns false, they are undone, and none is applied.
    pub fn apply_offered(
        &mut self,
        engine: &Engine,
        batches: &[&Spool],
        is_confirmed: impl FnOnce() -> bool + 'static,
    ) -> Result<Vec<Applied>> {
        let erased = self.database.erased_commits();
        let (applied, has_synced) = hooked(Hook::After(Box::new(is_confirmed)), || {
            self.apply_run(batches)
        });
        if self.database.erased_commits() != erased {
            // The connection's cache and its state of the commit are not trusted after a failed sync.
            self.connection = engine.store().applying()?;
            return Ok(Vec::new());
        }
        if applied.is_ok() == has_synced {
            return applied;
        }
        engine.shared().overlap.marker.begin_doubt();
        applied.and(Err(Error::Fatal(
            "an offered batch was committed without a sync".into(),
        )))
    }
}
