//! A start without a database, which may be the first one or follow the loss of a volume. The archive tells which.

use std::path::Path;
use std::time::Duration;

use tidegate_backup::clock::utc;
use tidegate_backup::folder::{BASES, Folder};
use tidegate_backup::latest;
use tidegate_backup::{destination, named};
use tidegate_databases::archived::{Archived, Provisional};
use tidegate_databases::{Databases, Id};
use tidegate_engine::disk::DATABASE_FILE;
use tidegate_node::config::{BackupConfig, Mode};
use tidegate_node::status::{BackupStatus, NodeStatus, Role, State, StatusSender};
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::{Error, Node};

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
        let restored = spawn_blocking(move || restore_all(&backup, &dir)).await;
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
        let is_managed = self.config.cluster.mode == Mode::Managed;
        let mut nodes = Vec::from_iter(
            self.config
                .cluster
                .peers
                .iter()
                .map(|(name, _)| name.clone()),
        );
        nodes.push(self.config.node.id.clone());
        let warn = async move {
            let leads =
                |status: &NodeStatus| status.role == Role::Primary && !status.cluster_id.is_empty();
            let own = {
                let status = status.wait_for(leads).await.ok()?;
                (status.epoch <= 1).then(|| status.cluster_id.clone())?
            };
            let to = backup.to.clone();
            // The archiver reports a destination that cannot be read.
            let look = move || {
                let mut all = latest::clusters(&backup.to, &backup.access).ok()?;
                all.retain(|folder| folder.cluster() != own);
                let may_join = is_managed && may_be_new_shard(&backup, &all, &nodes) == Ok(true);
                Some((all, may_join))
            };
            let (all, may_join) = spawn_blocking(look).await.ok()??;
            let others: Vec<&str> = all.iter().map(Folder::cluster).collect();
            if may_join {
                tracing::info!(
                    "started a new, empty cluster beside those in {to}: `tidegate shard add` makes it a shard, and `tidegate restore` brings a lost one back"
                );
                return None;
            }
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

/// Another cluster has named databases, and none has had one of these nodes, as after a loss of volumes. Blocks.
fn may_be_new_shard(
    backup: &BackupConfig,
    others: &[Folder],
    nodes: &[String],
) -> Result<bool, tidegate_backup::Error> {
    let place = destination::connect(&named::place(&backup.to), &backup.access)?;
    let mut has_catalog = false;
    for folder in others {
        if let Some(last) = folder.list_bases(BASES)?.last()
            && nodes.contains(&folder.base_backup(BASES, *last)?.base.node)
        {
            return Ok(false);
        }
        let catalog = Id::CATALOG.cluster_id(folder.cluster()).to_string();
        has_catalog |= !Folder::new(&place, &catalog).is_unfinished()?;
    }
    Ok(has_catalog)
}

/// Blocks.
fn restore_all(
    backup: &BackupConfig,
    dir: &Path,
) -> Result<Option<latest::Restored>, tidegate_backup::Error> {
    let (mut databases, mut warnings) = (None, Vec::new());
    let restored = latest::restore_with(&backup.to, &backup.access, dir, |cluster| {
        let place = destination::connect(&named::place(&backup.to), &backup.access)?;
        if let Some(archived) = Archived::read(&place, cluster)? {
            if !archived.map.others().is_empty() {
                return Err(tidegate_backup::Error::Failed(format!(
                    "cluster {cluster} is shard {}, which a single node cannot be",
                    archived.map.name()
                )));
            }
            let (planned, _) = archived.plan(None, u64::MAX, &mut warnings)?;
            tracing::info!(count = planned.len(), "restoring named databases");
            databases = Some(tokio::runtime::Handle::current().block_on(archived.restore(
                &planned,
                dir,
                &mut warnings,
                &std::sync::Arc::default(),
            ))?);
        }
        Ok(databases.is_some())
    })?;
    for warning in warnings {
        tracing::warn!("{warning}");
    }
    databases.map(Provisional::keep).transpose()?;
    Ok(restored)
}

/// The next start restores this cluster as soon as its `default` has a base backup, so the restored named databases
/// get theirs first. False if the node stops before that.
pub(super) async fn wait_for_named(
    databases: &Databases,
    status: &StatusSender,
    stopping: &CancellationToken,
) -> bool {
    while databases.is_enabled() && !databases.are_all_archived() {
        if stopping.is_cancelled() {
            tracing::warn!(
                "the first base backups are not finished: the next restore will lack all commits since this start"
            );
            return false;
        }
        let problem = databases.archive_problem().borrow().clone();
        let problem = problem.or(Some(
            "the first base backups of the restored databases are not finished".to_owned(),
        ));
        let backup = BackupStatus {
            writes: true,
            position: 0,
            recoverable_ms: 0,
            still_since: None,
            proven_ms: 0,
            problem,
        };
        status.send_modify(|status| status.backup = Some(backup));
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    true
}
