//! `backup.restore_if_empty`: a node that starts without a database restores it from the archive.

use std::path::Path;
use std::time::Duration;

use tidegate_backup::clock::utc;
use tidegate_backup::latest;
use tidegate_backup::{destination, named};
use tidegate_databases::Databases;
use tidegate_databases::archived::{Archived, Provisional};
use tidegate_engine::disk::DATABASE_FILE;
use tidegate_node::config::BackupConfig;
use tidegate_node::status::{BackupStatus, State, StatusSender};
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::{Error, Node};

impl Node {
    /// Restores the latest archived state if there is no database, and the configuration asks for that.
    pub(super) async fn restore_if_empty(&self) -> Result<(), Error> {
        let is_empty = !self.config.node.data_dir.join(DATABASE_FILE).exists();
        match self.config.backup.clone() {
            Some(backup) if is_empty && self.config.restore_if_empty => self.restore(backup).await,
            _ => Ok(()),
        }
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
