//! A start without a database, which may be the first one or follow the loss of a volume. The archive tells which.

use tidegate_engine::disk::DATABASE_FILE;
use tokio::task::spawn_blocking;

use super::{Error, Node};
use crate::backup::clock::utc;
use crate::backup::latest;
use crate::config::BackupConfig;
use crate::status::{NodeStatus, Role, State};

impl Node {
    /// If there is no database: restores it when `restores`, and otherwise warns later if that would have been possible.
    pub(super) async fn consult_archive(&self, restores: bool) -> Result<(), Error> {
        let is_empty = !self.config.node.data_dir.join(DATABASE_FILE).exists();
        match self.config.backup.clone().filter(|_| is_empty) {
            Some(backup) if restores => return self.restore(backup).await,
            Some(backup) => self.warn_if_founding(backup),
            None => {}
        }
        Ok(())
    }

    async fn restore(&self, backup: BackupConfig) -> Result<(), Error> {
        let (dir, from) = (self.config.node.data_dir.clone(), backup.to.clone());
        self.status.send_modify(|status| {
            status.state = State::Recovering;
            status.detail = format!("restoring from {from}");
        });
        tracing::info!(from, "no database: looking for a backup to restore");
        let restored =
            spawn_blocking(move || latest::restore(&backup.to, &backup.access, &dir)).await;
        let restored = restored.map_err(|error| Error::Task("restore", error.to_string()))?;
        match restored.map_err(|error| Error::Task("backup.restore_if_empty", error.to_string()))? {
            Some(restored) => tracing::warn!(
                cluster = restored.cluster,
                position = restored.reached.position,
                proven_position = restored.proven.position,
                "restored the state of {} UTC from the archive: later commits, if any, are lost",
                utc(restored.reached.committed_ms)
            ),
            None => tracing::info!(from, "no backup exists: starting with an empty database"),
        }
        Ok(())
    }

    /// An empty node that joins a cluster gets its data from there, so only the founder of a new one warns.
    fn warn_if_founding(&self, backup: BackupConfig) {
        let (mut status, stopping) = (self.status.subscribe(), self.tasks.stopping());
        let warn = async move {
            let leads =
                |status: &NodeStatus| status.role == Role::Primary && !status.cluster_id.is_empty();
            let own = {
                let status = status.wait_for(leads).await.ok()?;
                (status.epoch <= 1).then(|| status.cluster_id.clone())?
            };
            let to = backup.to.clone();
            // The archiver reports a destination that cannot be read.
            let all = spawn_blocking(move || latest::clusters(&backup.to, &backup.access))
                .await
                .ok()?
                .ok()?;
            let others: Vec<&str> = all
                .iter()
                .map(|folder| folder.cluster())
                .filter(|id| *id != own)
                .collect();
            if others.is_empty() {
                return None;
            }
            tracing::warn!(
                clusters = others.join(", "),
                "started a new, empty database, although {to} holds backups. If the data directory was lost, stop the \
                 node, empty the directory, and run `tidegate restore --cluster` with an id from `tidegate backup list`. \
                 backup.restore_if_empty restores a single node at startup"
            );
            Some(())
        };
        self.tasks.spawn_short(async move {
            stopping.run_until_cancelled(warn).await;
        });
    }
}
