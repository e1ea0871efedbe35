//! Whatever a generator's statements commit, a replica must apply, a scrub must find sound and a restore must give back.

use std::path::{Path, PathBuf};

use super::{Replica, differences};
use crate::batch::apply::Applier;
use crate::batch::batch_reader::BatchLimits;
use crate::batch::finals::FinalsKnown;
use crate::checks::fingerprint::Fingerprint;
use crate::error::{Error, Result};
use crate::log::view::ReadView;
use crate::snapshot::{Installer, Snapshot, check_pages};
use crate::store::Store;

/// A replica and a base backup of a primary.
pub struct Copies {
    replica: Replica,
    base: Snapshot,
    restored: PathBuf,
}

impl Copies {
    /// Makes both under `dir`. The primary must have its whole log.
    pub fn of(primary: &Store, dir: &Path) -> Result<Self> {
        Ok(Self {
            replica: Replica::open(&dir.join("checked-replica"))?,
            base: Snapshot::take(primary)?,
            restored: dir.join("checked-restore"),
        })
    }

    /// Has the replica apply what the primary has committed.
    pub fn feed(&mut self, primary: &Store) -> Result<()> {
        while self.replica.follow(primary)?.is_some() {}
        Ok(())
    }

    /// Fails unless the replica then equals the primary.
    pub fn compare(&mut self, primary: &Store) -> Result<()> {
        self.feed(primary)?;
        match &differences(primary, &self.replica.store)?[..] {
            [] => Ok(()),
            found => Err(Error::Diverging(found.join("\n"))),
        }
    }

    /// Also requires that both pass the scrub's check of indexes, and that a restore succeeds.
    pub fn check(&mut self, primary: &Store) -> Result<()> {
        self.compare(primary)?;
        for store in [primary, &self.replica.store] {
            let mut reader = store.reader()?;
            let mut view = ReadView::begin_long(&mut reader, store.gate())?;
            check_pages(&mut view, store, || false)?;
        }
        self.restore(primary)
    }

    /// Rolls the base forward, proves its rows and checks its file, as `tidegate restore` does. It then takes a new base.
    fn restore(&mut self, primary: &Store) -> Result<()> {
        let content = self.base.content();
        let mut installer = Installer::begin(&self.restored, content.bytes)?;
        let mut chunk = vec![0; 1 << 16];
        while installer.bytes() < content.bytes {
            let read = self.base.read_at(installer.bytes(), &mut chunk)?;
            installer.write(&chunk[..read])?;
        }
        let restoring = installer.finish_restored(content)?.hurried();
        let mut reader = primary.reader()?;
        let mut view = ReadView::begin_long(&mut reader, primary.gate())?;
        let (from, limits) = (self.base.position(), BatchLimits::default());
        if let Some(mut batch) =
            view.read_batch(from, &mut FinalsKnown::default(), primary.dir(), &limits)?
        {
            Applier::open(restoring.store())?.apply(&mut batch.spool)?;
        }
        let holds = Fingerprint::read(&mut view, &|| false)?;
        restoring.prove(&holds)?;
        restoring.into_cluster(holds.position)?;
        self.base = Snapshot::take_in(&mut view, primary, &|| false)?;
        Ok(())
    }
}
