//! The limit on databases that are open for clients.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::demand::Demand;

/// While all are busy, a client looks this often for one that no longer is.
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// A database is a visitor until it is used this long after it got its place. A migration leaves many visitors.
const VISIT_MAX: Duration = Duration::from_secs(2);
/// Visitors close first while they have more than a quarter of the places, and more than so many.
const VISITORS_MIN: usize = 16;

/// A database with the time at which it got its place.
type Holder = (Arc<Demand>, Instant);

/// There are a few more places than the limit, for those that are closing. So an opening seldom waits for a closing.
pub(crate) struct Places {
    max: usize,
    free: Arc<Semaphore>,
    holders: Mutex<Vec<Holder>>,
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
                let mut holders = self.holders.lock();
                if demand.lock().place.is_some() {
                    return;
                }
                holders.retain(|(it, _)| it.lock().place.is_some());
                if holders.len() < self.max || self.evict_one(&holders) {
                    demand.lock().place = Some(place);
                    return holders.push((demand.clone(), Instant::now()));
                }
            }
            // It keeps its permit meanwhile, so that only a few look.
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    fn evict_one(&self, holders: &[Holder]) -> bool {
        let times = holders.iter().map(|(it, seated)| (*seated, it.lock().used));
        let order = closing_order(times, VISITORS_MIN.max(self.max / 4));
        order.into_iter().any(|at| holders[at].0.evict())
    }
}

/// Orders the indexes of databases, given when each got its place and when it was last used.
fn closing_order(
    times: impl Iterator<Item = (Instant, Instant)>,
    visitors_max: usize,
) -> Vec<usize> {
    let all: Vec<(bool, Instant)> = times
        .map(|(seated, used)| (used > seated + VISIT_MAX, used))
        .collect();
    let is_crowded = all.iter().filter(|(is_regular, _)| !is_regular).count() > visitors_max;
    let mut order: Vec<usize> = (0..all.len()).collect();
    order.sort_unstable_by_key(|at| {
        let (is_regular, used) = all[*at];
        (is_crowded && is_regular, used)
    });
    order
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crowd_of_visitors_closes_before_an_older_regular() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let times = [(at(0), at(10)), (at(30), at(30)), (at(20), at(21))];
        assert_eq!(closing_order(times.into_iter(), 2), [0, 2, 1]);
        assert_eq!(closing_order(times.into_iter(), 1), [2, 1, 0]);
    }
}
