//! [`LocalCopies`] owns the databases that are open or referred to on this node, and the limits on opening them. It may
//! call `host`. Its rule is that an id has at most one [`Database`], and that only the holder of that one's file lock
//! opens, replaces or deletes its files.

pub(crate) mod building;
mod clock;
pub(crate) mod database;
pub(crate) mod demand;
mod leftovers;
mod places;
mod scheduler;
mod shedding;
mod threads;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Notify;

use self::database::{ArchivedPosition, Database};
use self::scheduler::Scheduler;
use crate::host::Host;
use crate::model::name::Id;

/// A database that joins so many others in memory checkpoints only after a longer time without writes.
const CROWD: usize = 64;
const CROWDED_CHECKPOINT_IDLE: Duration = Duration::from_secs(15);

pub(crate) struct LocalCopies {
    host: Arc<Host>,
    scheduler: Arc<Scheduler>,
    archived: ArchivedPosition,
    /// Those that are open, or that a connection refers to.
    resident: Mutex<HashMap<Id, Arc<Database>>>,
    /// The first of them starts the clock.
    has_resident: Notify,
    building: Mutex<Vec<Id>>,
    has_leftovers: AtomicBool,
}

impl LocalCopies {
    pub(crate) fn new(host: &Arc<Host>, archived: ArchivedPosition) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            scheduler: Arc::new(Scheduler::new(host.parts().config.databases.open_max)),
            archived,
            resident: Mutex::default(),
            has_resident: Notify::new(),
            building: Mutex::default(),
            has_leftovers: true.into(),
        })
    }

    /// Those that are open, or that a connection refers to. The catalog is among them.
    pub(crate) fn resident(&self) -> Vec<Arc<Database>> {
        self.resident.lock().values().cloned().collect()
    }

    /// The database of this id, whether or not it exists.
    pub(crate) fn get(&self, id: Id) -> Arc<Database> {
        let mut resident = self.resident.lock();
        let mut checkpoint_idle = self.host.parts().mount.options().checkpoint_idle;
        if id != Id::CATALOG && resident.len() >= CROWD {
            checkpoint_idle = checkpoint_idle.max(CROWDED_CHECKPOINT_IDLE);
        }
        resident
            .entry(id)
            .or_insert_with(|| {
                self.has_resident.notify_one();
                Database::new(
                    self.host.clone(),
                    self.scheduler.clone(),
                    self.archived.clone(),
                    id,
                    checkpoint_idle,
                )
            })
            .clone()
    }

    /// Something has changed for these.
    pub(crate) fn wake(&self, ids: &[Id]) {
        let resident = self.resident.lock();
        for database in ids.iter().filter_map(|id| resident.get(id)) {
            database.demand.wake.notify_one();
        }
    }

    pub(crate) fn if_resident(&self, id: Id) -> Option<Arc<Database>> {
        self.resident.lock().get(&id).cloned()
    }

    /// Expires idle streams, and forgets the databases that nothing refers to.
    pub(crate) async fn sweep(&self) {
        for database in self.resident() {
            database.frontend.streams.expire(Instant::now());
        }
        let forgotten: Vec<_> = self
            .resident
            .lock()
            .extract_if(|_, database| database.is_forgotten())
            .collect();
        drop(forgotten);

        let host = self.host.clone();
        let sweep = move || {
            let is_alarming = |id| id != Id::CATALOG || host.may_have_lost_commits();
            host.tally().sweep(host.files(), is_alarming);
        };
        tokio::task::spawn_blocking(sweep).await.ok();
    }
}
