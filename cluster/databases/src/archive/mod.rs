//! [`Archives`] owns the connection to the backup destination, and knows how far each archive reaches. It may call
//! `host`, `local` and `catalog`. Its rule is that only the shard that has a database writes and expires its archive.
//! `offline` reads the archives without a running node.

mod base_backups;
mod job;
pub mod offline;
mod on_demand;
pub(crate) mod progress;
mod queue;
mod retention;
mod take_back;

use std::sync::{Arc, OnceLock};

use tidegate_backup::copy::off_thread;
use tidegate_backup::destination::{self, Destination};
use tidegate_backup::folder::Folder;
use tidegate_backup::{Error, named};
use tidegate_node::config::BackupConfig;
use tokio::sync::watch;

use self::progress::ArchiveProgress;
use crate::catalog::Catalog;
use crate::host::Host;
use crate::local::LocalCopies;
use crate::model::name::Id;
use crate::model::term::Term;

pub(crate) struct Archives {
    host: Arc<Host>,
    local: Arc<LocalCopies>,
    catalog: Arc<Catalog>,
    /// One client for all.
    destination: OnceLock<Destination>,
    progress: Arc<ArchiveProgress>,
}

impl Archives {
    pub(crate) fn new(
        host: &Arc<Host>,
        local: &Arc<LocalCopies>,
        catalog: &Arc<Catalog>,
        progress: Arc<ArchiveProgress>,
    ) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            local: local.clone(),
            catalog: catalog.clone(),
            destination: OnceLock::new(),
            progress,
        })
    }

    /// Blocks.
    pub(crate) fn destination(&self, config: &BackupConfig) -> Result<Destination, Error> {
        if let Some(known) = self.destination.get() {
            return Ok(known.clone());
        }
        let new = destination::connect(&named::place(&config.to), &config.access)?;
        Ok(self.destination.get_or_init(|| new).clone())
    }

    /// What is wrong with the archives, for the alarm `backup`.
    pub(crate) fn archive_problem(&self) -> watch::Receiver<Option<String>> {
        self.progress.alarm.subscribe()
    }

    /// True once every live database and the catalog are known to have an archive.
    pub(crate) fn are_all_archived(&self) -> bool {
        let mut ids: Vec<Id> = self.host.view().live.values().copied().collect();
        ids.push(Id::CATALOG);
        ids.iter().all(|id| self.progress.reach(*id).is_some())
    }

    /// Returns true if this node writes the archives in that term.
    fn writes(&self, config: &BackupConfig, term: &Term) -> bool {
        let uploader = config.uploader.as_deref();
        uploader.map_or(term.leading.is_some(), |only| {
            only == self.host.parts().node.as_str()
        })
    }

    /// The archive of a database.
    pub(crate) async fn folder(
        self: &Arc<Self>,
        config: &BackupConfig,
        id: Id,
    ) -> Result<Folder, Error> {
        let cluster = id
            .cluster_id(&self.host.parts().frontend.status.borrow().cluster_id)
            .to_string();
        let (this, config) = (self.clone(), config.clone());
        off_thread(move || Ok(Folder::new(&this.destination(&config)?, &cluster))).await
    }

    /// Returns whether the store keeps old versions of one of these archives.
    pub(crate) async fn is_any_versioned(
        self: &Arc<Self>,
        config: &BackupConfig,
        ids: Vec<Id>,
    ) -> Result<bool, Error> {
        for id in ids {
            let folder = self.folder(config, id).await?;
            if off_thread(move || folder.is_versioned()).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Forgets where the archive of a database ends, because another shard may have continued it.
    pub(crate) fn forget_archive(&self, id: Id) {
        let mut book = self.progress.book();
        book.reach.remove(&id);
        book.ends.remove(&id);
        book.unpark(id);
    }
}
