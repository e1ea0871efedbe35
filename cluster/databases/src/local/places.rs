//! The limit on databases that are open for clients.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::Semaphore;

use super::demand::Demand;

/// While all are busy, a client looks this often for one that no longer is.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// There are a few more places than the limit, for those that are closing. So an opening seldom waits for a closing.
pub(crate) struct Places {
    max: usize,
    free: Arc<Semaphore>,
    holders: Mutex<Vec<Arc<Demand>>>,
}

impl Places {
    pub fn new(max: usize) -> Self {
        let max = max.min(Semaphore::MAX_PERMITS / 2);
        Self {
            max,
            free: Arc::new(Semaphore::new(max + max.div_ceil(8))),
            holders: Mutex::default(),
        }
    }

    /// Returns when the database has a place. The caller holds it as a client.
    pub async fn seat(&self, demand: &Arc<Demand>) {
        loop {
            let parting = demand.lock().parting.take();
            let place = match parting {
                Some((place, _)) => place,
                None => self
                    .free
                    .clone()
                    .acquire_owned()
                    .await
                    .expect("nobody closes the semaphore"),
            };
            {
                let mut holders = self.holders.lock().unwrap_or_else(PoisonError::into_inner);
                if demand.lock().place.is_some() {
                    return;
                }
                holders.retain(|it| it.lock().place.is_some());
                holders.sort_by_cached_key(|it| it.lock().used);
                if holders.len() < self.max || holders.iter().any(|it| it.evict()) {
                    demand.lock().place = Some(place);
                    return holders.push(demand.clone());
                }
            }
            // It keeps its permit meanwhile, so that only a few look.
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
}
