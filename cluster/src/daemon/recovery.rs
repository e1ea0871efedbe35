//! Where a recovery from a lost quorum meets the archive: a survivor catches up from it, the new members leave a note in
//! it, and old members that return find that note.

use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;

use tidegate_backup as backup;
use tidegate_backup::clock::utc;
use tidegate_backup::folder::Folder;
use tidegate_backup::named;
use tidegate_backup::{catch_up, destination, notes};
use tidegate_control::control::Control;
use tidegate_control::control::recovery::Outset;
use tidegate_databases::archived::Archived;
use tidegate_databases::files::DATABASES_DIR;
use tidegate_engine::disk::DATABASE_FILE;
use tidegate_node::config::{BackupConfig, Mode};
use tidegate_node::status::{State, StatusSender};
use tidegate_replica::history::Standing;
use tokio::task::spawn_blocking;

use super::{Error, Node};

impl Node {
    /// Before the control plane starts and the database opens.
    pub(super) async fn prepare_recovery(&self) -> Result<Outset, Error> {
        if self.config.cluster.mode != Mode::Managed {
            return Ok(Outset::default());
        }
        let (dir, node) = (
            self.config.node.data_dir.clone(),
            self.config.node.id.clone(),
        );
        let Some((mut outset, own)) = off_thread(move || read(&dir)).await?? else {
            return Ok(Outset::default());
        };
        let last = own
            .as_ref()
            .map(|own| own.as_ref().and_then(|own| own.history.last()));
        let reason = last.ok().flatten().map_or("", |last| &last.why);
        if !outset.catches_up(&node, reason) {
            return Ok(outset);
        }
        let own = match own {
            Ok(Some(own)) => own,
            missing => {
                outset.caught_up(
                    &node,
                    Err(missing.err().unwrap_or("it has no database".to_owned())),
                );
                return Ok(outset);
            }
        };
        let reach = (own.history.epoch().get(), own.seq.get());
        outset.outrank(reach.0);
        let (Some(backup), Some(cluster)) = (self.config.backup.clone(), own.cluster) else {
            outset.caught_up(&node, Ok(reach));
            return Ok(outset);
        };
        outset
            .look_for_group(&self.links, &node, &self.config.cluster.peers)
            .await;
        if outset.expects_group() {
            return Ok(outset);
        }
        self.status.send_modify(|status| {
            status.state = State::Recovering;
            status.detail = format!(
                "comparing the database with {}, and catching up from it",
                backup.to
            );
        });
        let dir = self.config.node.data_dir.clone();
        off_thread(move || {
            let caught_up = folder(&backup, &cluster.to_string()).and_then(|folder| {
                outset.outrank(catch_up::latest_epoch(&folder)?);
                let place = destination::connect(&named::place(&backup.to), &backup.access)?;
                match Archived::read(&place, folder.cluster())? {
                    Some(archived) => outset.outrank(archived.catch_up(&dir)?),
                    None if dir.join(DATABASES_DIR).exists() => {
                        tracing::warn!("the archive has no named databases to catch up from")
                    }
                    None => {}
                }
                catch_up::catch_up(&folder, &dir)
            });
            match &caught_up {
                Ok(None) => tracing::info!("the archive has nothing that this node lacks"),
                Ok(Some((_, end))) => {
                    let (position, time) = (end.position, utc(end.committed_ms));
                    tracing::warn!(
                        position,
                        "caught up from the archive, to the state of {time} UTC"
                    );
                }
                Err(_) => {}
            }
            let reached =
                caught_up.map(|end| end.map_or(reach, |(epoch, end)| (epoch, end.position)));
            outset.caught_up(&node, reached.map_err(String::from));
            outset
        })
        .await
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

/// Where the database stands, if there is one. One that does not open is reported by the role that opens it next.
type Own = Result<Option<Standing>, String>;

/// `None` for a member that has seen an election.
fn read(dir: &Path) -> Result<Option<(Outset, Own)>, Error> {
    let own = || {
        dir.join(DATABASE_FILE)
            .exists()
            .then(|| catch_up::standing(dir))
            .transpose()
    };
    Ok(Outset::prepare(dir)?.map(|outset| (outset, own().map_err(String::from))))
}

async fn off_thread<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Error> {
    spawn_blocking(work)
        .await
        .map_err(|error| Error::Task("recovery", error.to_string()))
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
            let (backup, cluster) = (backup.clone(), cluster.clone());
            let exchange = move || {
                let folder = folder(&backup, &cluster)?;
                let noted = notes::recovered_in(&folder)?.unwrap_or(0);
                // Every node does, also where only one uploads: that one may be lost.
                if noted < own {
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
