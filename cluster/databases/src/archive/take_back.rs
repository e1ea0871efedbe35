//! Takes the archives of a cluster back from a rival history: those of `default`, the catalog and each named database.

use std::sync::Arc;

use tidegate_backup::Error;
use tidegate_backup::copy::off_thread;
use tidegate_backup::folder::Folder;
use tidegate_backup::take_back::{self, Claim, Taken};
use tidegate_node::config::BackupConfig;

use super::Archives;
use super::offline::Archived;
use crate::model::name::Id;
use crate::model::records::State;

impl Archives {
    /// Runs on the primary. Returns `None` if no archive holds another history.
    pub(crate) async fn take_back(
        self: &Arc<Self>,
        config: &BackupConfig,
        default: Claim,
    ) -> Result<Option<Taken>, Error> {
        let mut all: Vec<Id> = self.host.view().rows.keys().copied().collect();
        all.push(Id::CATALOG);
        let (mut ids, mut claims) = (Vec::new(), Vec::new());
        for id in all {
            let label = format!("database `{}`", self.host.view().label(id));
            if let Some(claim) = self
                .claim(config, id)
                .await
                .map_err(|it| it.within(&label))?
            {
                ids.push(id);
                claims.push(claim);
            }
        }
        let (this, config) = (self.clone(), config.clone());
        off_thread(move || {
            let taken = take_back::run(&config, (&default, &claims), || this.listed(&config));
            ids.into_iter().for_each(|id| this.look_again(id));
            taken
        })
        .await
    }

    /// Has a job find out anew where an archive ends.
    pub(super) fn look_again(&self, id: Id) {
        self.forget_archive(id);
        self.progress.book().enter(id, true);
    }

    async fn claim(
        self: &Arc<Self>,
        config: &BackupConfig,
        id: Id,
    ) -> Result<Option<Claim>, Error> {
        let has_rows = matches!(
            self.host.view().state(id),
            Some(State::Live | State::Dropped)
        );
        let folder = self.folder(config, id).await?;
        if !has_rows || !self.host.has_archive(id) || self.is_archived(&folder, id).await? {
            return Ok(None);
        }
        let database = self.local.get(id);
        let _open = database
            .open()
            .await
            .map_err(|it| Error::Failed(it.message))?;
        let slot = database.slot().clone();
        let claim = off_thread(move || Claim::of(folder, &slot)).await?;
        Ok(claim.is_contested().then_some(claim))
    }

    /// Lists the archives that the archived catalog names, and its own. Blocks.
    fn listed(&self, config: &BackupConfig) -> Result<Vec<Folder>, Error> {
        let cluster = self
            .host
            .parts()
            .frontend
            .status
            .borrow()
            .cluster_id
            .clone();
        let archived = match Archived::read(&self.destination(config)?, &cluster) {
            Ok(Some(archived)) => archived,
            // Damage in the discarded history must not keep the live one from being archived.
            Ok(None) | Err(Error::Damaged(_) | Error::NotRecoverable(_)) => return Ok(Vec::new()),
            Err(error) => return Err(error),
        };
        let rows = archived
            .rows
            .iter()
            .filter(|row| !row.state.is_elsewhere() && !self.host.view().is_erased(row.id));
        Ok(rows
            .map(|row| archived.folder(row))
            .chain([archived.catalog.clone()])
            .collect())
    }
}
