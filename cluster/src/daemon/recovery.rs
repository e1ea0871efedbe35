//! Where a recovery from a lost quorum meets the archive: a survivor catches up from it, the new members leave a note in
//! it, and old members that return find that note.

use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;

use tidegate_engine::disk::DATABASE_FILE;
use tokio::task::spawn_blocking;

use super::{Error, Node};
use crate::backup::clock::utc;
use crate::backup::folder::Folder;
use crate::backup::{self, catch_up, destination, notes};
use crate::config::{BackupConfig, Mode};
use crate::control::Control;
use crate::control::recovery::Outset;
use crate::status::{State, StatusSender};

impl Node {
    /// Before the control plane starts and the database opens.
    pub(super) async fn prepare_recovery(&self) -> Result<Outset, Error> {
        if self.config.cluster.mode != Mode::Managed {
            return Ok(Outset::default());
        }
        let (dir, backup) = (
            self.config.node.data_dir.clone(),
            self.config.backup.clone(),
        );
        let (node, status) = (self.config.node.id.clone(), self.status.clone());
        let prepared = spawn_blocking(move || prepare(&node, &dir, backup.as_ref(), &status)).await;
        prepared.map_err(|error| Error::Task("recovery", error.to_string()))?
    }

    /// Looks for a later recovery than this member's, among the peers and in the archive.
    pub(super) fn watch_recoveries(&self, control: &Arc<Control>) {
        let stopping = self.tasks.stopping();
        let peers = control
            .clone()
            .watch_generations(self.sightings.subscribe(), stopping.clone());
        self.tasks.spawn("recoveries of peers", peers);
        if let Some(backup) = self.config.backup.clone() {
            let archive = exchange_notes(control.clone(), backup, self.status.clone());
            self.tasks.spawn("recoveries in the archive", async move {
                stopping.run_until_cancelled(archive).await;
                Ok::<(), Infallible>(())
            });
        }
    }
}

fn prepare(
    node: &str,
    dir: &Path,
    backup: Option<&BackupConfig>,
    status: &StatusSender,
) -> Result<Outset, Error> {
    let Some(mut outset) = Outset::prepare(dir)? else {
        return Ok(Outset::default());
    };
    // A database that does not open is reported by the role that opens it next.
    let own = dir
        .join(DATABASE_FILE)
        .exists()
        .then(|| catch_up::standing(dir).ok())
        .flatten();
    let Some((cluster, last)) = own
        .as_ref()
        .and_then(|own| Some((own.cluster?, own.history.last()?)))
    else {
        return Ok(outset);
    };
    if !outset.catches_up(node, &last.why) {
        return Ok(outset);
    }
    outset.outrank(last.epoch.get());
    let Some(backup) = backup else {
        return Ok(outset);
    };
    status.send_modify(|status| {
        status.state = State::Recovering;
        status.detail = format!(
            "comparing the database with {}, and catching up from it",
            backup.to
        );
    });
    let caught_up = folder(backup, &cluster.to_string()).and_then(|folder| {
        outset.outrank(catch_up::latest_epoch(&folder)?);
        catch_up::catch_up(&folder, dir)
    });
    match caught_up {
        Ok(None) => tracing::info!("the archive has nothing that this node lacks"),
        Ok(Some(reached)) => {
            let (position, time) = (reached.position, utc(reached.committed_ms));
            tracing::warn!(
                position,
                "caught up from the archive, to the state of {time} UTC"
            );
        }
        Err(why) => outset.fell_short(node, &why.to_string()),
    }
    Ok(outset)
}

/// Once in each interval of the archive, and at once when this member's generation changes.
async fn exchange_notes(control: Arc<Control>, backup: BackupConfig, status: StatusSender) {
    let mut status = status.subscribe();
    loop {
        let (cluster, own) = (
            status.borrow_and_update().cluster_id.clone(),
            control.generation(),
        );
        if let Some(own) = own.filter(|_| !cluster.is_empty()) {
            let (backup, cluster, node) = (
                backup.clone(),
                cluster.clone(),
                status.borrow().node.clone(),
            );
            let exchange = move || {
                let folder = folder(&backup, &cluster)?;
                let noted = notes::recovered_in(&folder)?.unwrap_or(0);
                if noted < own && backup.uploader.is_none_or(|only| only == node) {
                    notes::note_recovery(&folder, own)?;
                }
                Ok::<u64, backup::Error>(noted)
            };
            // The archiver reports a destination that cannot be used.
            if let Ok(Ok(noted)) = spawn_blocking(exchange).await {
                control.meet(noted, "the archive");
            }
        }
        let changed =
            status.wait_for(|now| now.cluster_id != cluster || control.generation() != own);
        drop(tokio::time::timeout(backup.pace.every, changed).await);
    }
}

fn folder(backup: &BackupConfig, cluster: &str) -> Result<Folder, backup::Error> {
    Ok(Folder::new(
        &destination::connect(&backup.to, &backup.access)?,
        cluster,
    ))
}
