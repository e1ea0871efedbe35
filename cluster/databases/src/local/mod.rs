//! [`LocalCopies`] owns the databases that are open or referred to on this node, and the limits on opening them. It may
//! call `host`. Its rule is that an id has at most one [`Database`], and that only the holder of that one's file lock
//! opens, replaces or deletes its files.

pub(crate) mod building;
pub(crate) mod database;
pub(crate) mod demand;
mod leftovers;
mod pace;
mod places;
mod scheduler;
mod shedding;
mod threads;

use std::collections::HashMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use self::database::{ArchivedPosition, Database};
use self::pace::Pace;
use self::scheduler::Scheduler;
use crate::host::Host;
use crate::model::locks::lock;
use crate::model::name::Id;

pub(crate) struct LocalCopies {
    host: Arc<Host>,
    scheduler: Arc<Scheduler>,
    archived: ArchivedPosition,
    /// Those that are open, or that a connection refers to.
    resident: Mutex<HashMap<Id, Arc<Database>>>,
    building: Mutex<Vec<Id>>,
    has_leftovers: AtomicBool,
}

impl LocalCopies {
    pub(crate) fn new(host: &Arc<Host>, archived: ArchivedPosition) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            scheduler: Arc::new(Scheduler::new(
                host.parts().extra.databases.configured_open_max(),
            )),
            archived,
            resident: Mutex::default(),
            building: Mutex::default(),
            has_leftovers: true.into(),
        })
    }

    /// Those that are open, or that a connection refers to. The catalog is among them.
    pub(crate) fn resident(&self) -> Vec<Arc<Database>> {
        lock(&self.resident).values().cloned().collect()
    }

    /// The database of this id, whether or not it exists.
    pub(crate) fn get(&self, id: Id) -> Arc<Database> {
        let mut resident = lock(&self.resident);
        let pace = Pace::of(id, resident.len());
        resident
            .entry(id)
            .or_insert_with(|| {
                Database::new(
                    self.host.clone(),
                    self.scheduler.clone(),
                    self.archived.clone(),
                    id,
                    pace,
                )
            })
            .clone()
    }

    /// Something has changed for these.
    pub(crate) fn wake(&self, ids: &[Id]) {
        let resident = lock(&self.resident);
        for database in ids.iter().filter_map(|id| resident.get(id)) {
            database.demand.wake.notify_one();
        }
    }

    pub(crate) fn if_resident(&self, id: Id) -> Option<Arc<Database>> {
        lock(&self.resident).get(&id).cloned()
    }

    /// Expires idle streams, and forgets the databases that nothing refers to.
    pub(crate) async fn sweep(&self) {
        for database in self.resident() {
            database.frontend.streams.expire(Instant::now());
        }
        let forgotten: Vec<_> = lock(&self.resident)
            .extract_if(|_, database| database.is_forgotten())
            .collect();
        drop(forgotten);

        let host = self.host.clone();
        let sweep = move || host.tally().sweep(host.files());
        tokio::task::spawn_blocking(sweep).await.ok();
    }
}
