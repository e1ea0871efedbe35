//! Quarantined files follow their database. Each node of the source passes its own to the primary of the new home, so a
//! node that is away holds up no move. A file is deleted only when its copy is durable.

use std::collections::HashMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::disk::{create_dir, sync_dir};
use tidegate_engine::snapshot::quarantine::QUARANTINE_DIR;
use tidegate_node::blocking::blocking;

use super::Moves;
use crate::host::files::names_below;
use crate::host::parcels::describe;
use crate::model::error::{Result, not_ready};
use crate::model::name::{Id, Name};
use crate::model::records::State;
use crate::peers::messages::ORDER_MAX;
use crate::peers::parcels::{FileCall, Parcel, Shelf};
use crate::peers::shard_messages::Call;

const PERIOD: Duration = Duration::from_secs(1);
/// An empty quarantine is looked at again after this time. It is also the longest pause after a failure.
const PAUSE_MAX: Duration = Duration::from_secs(60);

impl Moves {
    /// Runs on every node until the databases stop.
    pub(super) async fn keep_passing_quarantines(self: Arc<Self>) {
        let mut pauses = HashMap::<Id, (Instant, Duration)>::new();
        loop {
            tokio::time::sleep(PERIOD).await;
            let moved: HashMap<Id, Name> = {
                let view = self.host.view();
                let rows = view.rows.values().filter(|it| it.state == State::Moved);
                rows.map(|it| (it.id, it.name.clone())).collect()
            };
            pauses.retain(|id, _| moved.contains_key(id));
            for (id, name) in moved {
                let last = pauses.get(&id).copied();
                if last.is_some_and(|(since, pause)| since.elapsed() < pause) {
                    continue;
                }
                let pause = match self.pass_quarantine(id, &name).await {
                    Ok(()) => PAUSE_MAX,
                    Err(error) => {
                        tracing::info!(database = %name, "quarantined files have yet to follow their database: {}", error.message);
                        last.map_or(PERIOD, |(_, pause)| (pause * 2).min(PAUSE_MAX))
                    }
                };
                pauses.insert(id, (Instant::now(), pause));
            }
        }
    }

    pub(crate) fn quarantine_dir(&self, id: Id) -> PathBuf {
        self.host.files().dir(id).join(QUARANTINE_DIR)
    }

    async fn pass_quarantine(&self, id: Id, name: &Name) -> Result<()> {
        let dir = self.quarantine_dir(id);
        if !blocking(move || Ok(dir.try_exists()?)).await? {
            return Ok(());
        }
        let parcel = self.host.pack(self.quarantine_dir(id)).await?;
        if parcel.files.is_empty() {
            return Ok(());
        }
        let home = self.routing.home_of(name).await?.home.shard;
        let collect = Call::Files(FileCall::Collect(id, parcel.clone()));
        self.routing.call::<()>(&home, collect, ORDER_MAX).await?;
        tracing::info!(database = %name, "quarantined files were passed to the primary of shard {home}");
        let (host, dir) = (self.host.clone(), self.quarantine_dir(id));
        Ok(blocking(move || {
            // If the database has come back meanwhile, these files may be the only copies.
            if host.view().state(id) == Some(State::Moved) {
                for file in parcel.files {
                    std::fs::remove_file(dir.join(file.name))?;
                }
            }
            Ok(())
        })
        .await?)
    }

    /// Answers [`FileCall::Collect`].
    pub(crate) async fn collect_quarantine(&self, id: Id, parcel: Parcel) -> Result<()> {
        let state = self.host.view().state(id);
        if !matches!(state, Some(State::Live | State::Dropped)) {
            return Err(not_ready("the database is not on this shard").into());
        }
        let files = self.host.files().clone();
        let staged = blocking(move || files.stage(Id::random()?)).await?;
        self.host
            .fetch_parcel(Shelf::Quarantine(id), &parcel, staged.dir())
            .await?;
        let dir = self.host.files().dir(id);
        blocking(move || merge(staged.dir(), &dir)).await?;
        self.host.tally().note_found(id);
        Ok(())
    }
}

/// Keeps the quarantine of an earlier stay, whose directory the `incoming` copy is about to replace. It blocks.
pub(super) fn inherit(earlier: &Path, incoming: &Path) -> tidegate_engine::Result<()> {
    let from = earlier.join(QUARANTINE_DIR);
    match from.try_exists()? {
        true => merge(&from, incoming),
        false => Ok(()),
    }
}

/// Adds files to the quarantine of a data directory. Different files of the same name are both kept.
fn merge(from: &Path, data_dir: &Path) -> tidegate_engine::Result<()> {
    static MERGING: parking_lot::Mutex<()> = parking_lot::Mutex::new(());
    let _alone = MERGING.lock();
    let to = data_dir.join(QUARANTINE_DIR);
    // The data directory itself is not created, because its database may have been deleted meanwhile.
    match std::fs::create_dir(&to) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error.into()),
        _ => {}
    }
    for mut name in names_below(from)? {
        let original = from.join(&name);
        if to.join(&name).try_exists()? {
            let new = describe(from, &name)?;
            if new != describe(&to, &name)? {
                name = format!("{}-{name}", new.digest);
            }
        }
        let path = to.join(name);
        let folder = path.with_file_name("");
        create_dir(&folder)?;
        // The original stays where possible, because an incoming copy is deleted if its move is cancelled.
        std::fs::hard_link(&original, &path).or_else(|_| std::fs::rename(&original, &path))?;
        sync_dir(&folder)?;
    }
    sync_dir(&to)?;
    sync_dir(data_dir)
}
