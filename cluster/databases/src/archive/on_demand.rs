//! On-demand backups of named databases.

use axum::response::Response;
use tidegate_backup::copy::{self, Refused};
use tidegate_backup::{COPY_DAMAGED, named};
use tidegate_node::config::BackupConfig;
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::NodeStatus;

use super::Archives;
use crate::local::demand::Hold;
use crate::model::error::{Result, not_enabled, not_ready, refused, unknown};
use crate::model::name::Id;
use crate::model::records::State;
use crate::peers::retry::WAIT_MAX;

impl Archives {
    /// Streams a backup of a database or of the catalog.
    pub(crate) async fn stream_backup(&self, id: Id) -> Result<Response> {
        let (slot, status, _open) = self.open_current(id).await?;
        Ok(copy::stream(&slot, status).await.map_err(not_ready)?)
    }

    /// Puts a backup of every live database and of the catalog into the node's destination. Says how many are live.
    pub(crate) async fn back_up(&self, config: &BackupConfig) -> Result<usize, Refused> {
        self.catalog
            .refresh()
            .await
            .map_err(|error| Refused::Now(error.message))?;
        let ids: Vec<Id> = self.host.view().live.values().copied().collect();
        let mut faulty = Vec::new();
        for id in ids.iter().chain([&Id::CATALOG]) {
            // One faulty copy does not cost the other databases their backups.
            let why = match self.back_up_one(config, *id).await {
                Ok(()) => continue,
                Err(Refused::Damaged(why)) => why,
                Err(Refused::Now(why)) if self.host.has_fault(*id) => why,
                Err(other) => return Err(other),
            };
            faulty.push(format!("database `{}`: {why}", self.host.view().label(*id)));
        }
        match faulty.first() {
            Some(first) => Err(Refused::Now(format!(
                "all but {} of the named databases were backed up; {first}",
                faulty.len()
            ))),
            None => Ok(ids.len()),
        }
    }

    async fn back_up_one(&self, config: &BackupConfig, id: Id) -> Result<(), Refused> {
        self.require_undamaged(id)
            .map_err(|error| Refused::Damaged(error.message))?;
        let opened = self.open_current(id).await;
        let (slot, status, _open) = opened.map_err(|error| Refused::Now(error.message))?;
        let (to, access) = (named::place(&config.to), config.access.clone());
        copy::put(slot, status, to, access).await.map(drop)
    }

    /// Refuses at once a copy that would never become current.
    pub(super) fn require_undamaged(&self, id: Id) -> Result<()> {
        self.host.damage_in(id).map_or(Ok(()), |fault| {
            let (node, detail) = (&self.host.parts().node, fault.detail());
            Err(refused(format!(
                "{COPY_DAMAGED}: {node} takes no backup of its copy ({detail})"
            )))
        })
    }

    /// Its status is the node's, with its own id.
    async fn open_current(&self, id: Id) -> Result<(EngineSlot, NodeStatus, Hold)> {
        if !self.host.is_enabled() {
            return Err(not_enabled());
        }
        if !matches!(
            self.host.view().state(id),
            Some(State::Live | State::Dropped)
        ) {
            return Err(unknown(id).into());
        }
        self.require_undamaged(id)?;
        let database = self.local.get(id);
        let goal = self.host.primary_mark(id);
        let hold = database.open().await?;
        let level = self.host.await_mark(id, |own| Some(*own) >= goal);
        let late = |_| {
            not_ready(format!(
                "this node has no current copy of database `{}`",
                database.label()
            ))
        };
        tokio::time::timeout(WAIT_MAX, level).await.map_err(late)?;
        let mut status = self.host.parts().frontend.status.borrow().clone();
        status.cluster_id = id.cluster_id(&status.cluster_id).to_string();
        Ok((database.slot().clone(), status, hold))
    }
}
