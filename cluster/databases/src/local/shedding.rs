//! Closes idle databases while the node is short of memory (ADR 452).

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::memory::pressure;

use super::LocalCopies;
use crate::model::name::Id;

const PERIOD: Duration = Duration::from_millis(100);
/// A closing is expected to free so much. The next measurement corrects that.
const DATABASE_BYTES: usize = 2 << 20;
/// A database that was used within this time stays open, so that small clients go on beside large requests.
const KEPT_TIME: Duration = Duration::from_secs(2);
/// Only so many of them stay once the node is nearly full.
const KEPT_MIN: usize = 4;

impl LocalCopies {
    /// Runs until the databases stop.
    pub(crate) async fn keep_shedding(self: Arc<Self>) {
        loop {
            tokio::time::sleep(PERIOD).await;
            match pressure::excess_bytes() {
                0 => {}
                excess => self.shed(excess.div_ceil(DATABASE_BYTES)),
            }
        }
    }

    /// Sees to it that so many databases are closing, the least recently used first.
    fn shed(&self, mut count: usize) {
        let mut open = Vec::new();
        for database in self.resident() {
            let wants = database.demand.lock();
            if wants.parting.is_some() || wants.is_running && !wants.is_wanted() {
                count = count.saturating_sub(1);
            } else if wants.is_running && database.id != Id::CATALOG {
                open.push((wants.used.max(wants.fed), database.clone()));
            }
        }
        open.sort_unstable_by_key(|(used, _)| *used);
        let kept_max = if pressure::holds_quarters(3) {
            KEPT_MIN
        } else {
            usize::MAX
        };
        let newest = open.iter().rev().take(kept_max);
        let kept = newest
            .filter(|(used, _)| used.elapsed() < KEPT_TIME)
            .count();
        open.truncate(open.len() - kept);
        let shed = open.iter().filter(|(_, database)| database.shed());
        shed.take(count).for_each(drop);
    }
}
