//! The scheduler shares places, threads and turns among the databases of a node.

use std::time::Duration;

use tidegate_node::capacity::databases_max;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

use super::places::Places;
use super::threads::Threads;
use crate::model::name::Id;

/// Runs work in its turn. Work that takes long gives its turn to the next.
async fn paced<T>(turns: &Semaphore, work: impl Future<Output = T>) -> T {
    let turn = turns.acquire().await;
    let mut work = std::pin::pin!(work);
    if let Ok(done) = tokio::time::timeout(Duration::from_secs(1), &mut work).await {
        return done;
    }
    drop(turn);
    work.await
}

pub(crate) struct Scheduler {
    places: Places,
    /// A primary has these instead, if its limit differs.
    primary_places: Option<Places>,
    threads: Threads,
    /// A change of role reopens all that are in use. All at once, they would starve the renewal of the lease.
    openings: Semaphore,
    closings: Semaphore,
}

impl Scheduler {
    /// This must be called on the node's runtime.
    pub fn new(open_max: Option<usize>) -> Self {
        let [of_primary, of_replica] = [true, false].map(|it| databases_max(open_max, it));
        let cores = std::thread::available_parallelism().map_or(2, usize::from);
        Self {
            places: Places::new(of_replica),
            primary_places: (of_primary != of_replica).then(|| Places::new(of_primary)),
            threads: Threads::new(),
            openings: Semaphore::new(cores + 1),
            closings: Semaphore::new(cores),
        }
    }

    pub fn places(&self, is_primary: bool) -> &Places {
        match &self.primary_places {
            Some(places) if is_primary => places,
            _ => &self.places,
        }
    }

    pub fn runtime(&self, id: Id) -> &Handle {
        self.threads.of(id)
    }

    pub fn pool(&self, id: Id) -> Option<Handle> {
        self.threads.pool(id).cloned()
    }

    /// Runs an opening, or a closing that a client waits for, in its turn.
    pub async fn opening<T>(&self, work: impl Future<Output = T>) -> T {
        paced(&self.openings, work).await
    }

    /// Runs a closing that nobody waits for in its turn.
    pub async fn closing<T>(&self, work: impl Future<Output = T>) -> T {
        paced(&self.closings, work).await
    }
}
