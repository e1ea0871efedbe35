//! A Turso embedded replica that pushes, with each request through any node (G63).

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use anyhow::Result;

use super::Drill;
use crate::checker::guarantees::Rule;
use crate::client::as_integer;
use crate::pushing;
use crate::rng::Rng;

const PAUSE_MS_MAX: u64 = 600;
/// No row before the first push. A loss takes the rows back together with their marker.
const TALLY: &str = "SELECT change_id, (SELECT count(*) FROM pushed), (SELECT count(DISTINCT n) FROM pushed) \
                     FROM turso_sync_last_change_id";

/// Counts the pushes that succeeded. Clones are the same.
#[derive(Clone, Default)]
pub(super) struct Pusher(Arc<AtomicI64>);

impl Drill {
    /// Pushes until the runtime ends.
    pub(super) async fn start_pusher(&mut self, seed: u64) -> Result<()> {
        for sql in [pushing::TABLE, pushing::CREATE_MARKERS] {
            self.execute(sql).await?;
        }
        let (targets, turn) = (self.site.targets(), self.load.turn.clone());
        let pushes = self.pusher.0.clone();
        tokio::spawn(async move {
            let (mut rng, mut last) = (Rng::new(seed), 1);
            loop {
                tokio::time::sleep(Duration::from_millis(rng.below(PAUSE_MS_MAX))).await;
                let _turn = turn.read().await;
                let all: Vec<_> = targets.borrow().values().cloned().collect();
                let (Some(first), Some(second)) = (rng.choose(&all), rng.choose(&all)) else {
                    continue;
                };
                if let Ok(marker) = pushing::read_marker(first).await
                    && pushing::send(second, marker, last).await.is_ok()
                {
                    pushes.fetch_add(1, Ordering::Relaxed);
                    last += 1 + rng.below(3).cast_signed();
                }
            }
        });
        Ok(())
    }

    /// Each change up to the marker must have been applied once.
    pub(super) async fn check_pusher(&mut self) -> Result<()> {
        let pushes = self.pusher.0.load(Ordering::Relaxed);
        if pushes == 0 {
            return Ok(());
        }
        for row in self.execute(TALLY).await? {
            let [marker, rows, distinct] = [0, 1, 2].map(|at| as_integer(&row[at]).unwrap_or(-1));
            let what = format!(
                "{pushes} pushes of {marker} changes left {rows} rows, {distinct} distinct"
            );
            // A loss between the two requests of a push leaves a gap.
            let is_whole = distinct == marker || self.checker.lost() > 0;
            match rows == distinct && is_whole {
                true => self.step(what),
                false => self.checker.violated(Rule::CommittedState, what),
            }
        }
        Ok(())
    }
}
