//! Disks go back to a snapshot or to a copy, which was taken while the episode's faults lasted.
//!
//! `copies` takes those, and `archive` says what the archive owes afterwards.

mod archive;
mod copies;

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use super::Drill;
use super::plan::Course;
use super::procedures::Procedure;
use super::site::SHARDS;
use super::tenants::Loss;
use crate::checker::losses::Rollback;
use crate::lab::Snapshot;

/// The voters may know nothing of the writes of this last period (G22).
pub(super) const FLOOR_LAG: Duration = Duration::from_secs(3);
/// At least so many writes are acknowledged between a snapshot and that period.
pub(super) const WRITES_MIN: u64 = 4;
const WRITING_MAX: Duration = Duration::from_secs(60);
/// A member that is down leaves the others so long to elect a primary that they must not elect.
const ABSENCE: Duration = Duration::from_secs(12);
const PERIOD: Duration = Duration::from_millis(200);
/// The alarm of a node that starts below its own high-water mark has these words.
pub(super) const ROLLED_BACK: &str = "the database was rolled back";

impl Drill {
    /// Puts back the disk of this node, and as many others as the procedure says. The result is false if no copy was made.
    pub(super) async fn roll_back(&mut self, way: Procedure, node: &str) -> Result<bool> {
        let mut others = self.site.with_rows();
        others.retain(|it| it != node);
        let other = self.rng.choose(&others).cloned();
        let nodes = match way {
            Procedure::RollBackAll => self.site.everyone(),
            Procedure::RollBackTwo => vec![node.to_owned(), other.clone().context("a second")?],
            _ => vec![node.to_owned()],
        };
        let (since, snapshots) = match way {
            Procedure::PutCopyBack => match self.copy_running(node).await? {
                Some((since, copy)) => (since, vec![copy]),
                None => return Ok(false),
            },
            _ => (self.now(), self.snapshot(&nodes).await?),
        };
        self.step(format!("the disks of {nodes:?} are copied"));
        let primary = self.go_on(way).await?;
        let absent = other.clone().filter(|_| way == Procedure::RollBackAlone);
        let at = self.now();
        for node in nodes.iter().chain(&absent) {
            self.kill(node)?;
        }
        self.put_back(&nodes, &snapshots, since, at).await?;
        let is_total = nodes.len() == self.site.everyone().len();
        if is_total {
            self.note_discarded().await?;
        } else if !self.site.shape.is_managed() && primary == node {
            self.promote(&other.context("a replica")?).await?;
        }
        nodes.iter().try_for_each(|node| self.site.start(node))?;
        if let Some(absent) = absent {
            self.go_without(&absent).await;
        } else if way != Procedure::RollBackTwo && self.rng.percent(30) && !self.is_spared {
            self.pause(2_000).await;
            self.strike().await?;
            self.pause(3_000).await;
        }
        self.accept_rollback().await?;
        self.site.turn_to(0);
        self.require_live_archive().await.map(|()| true)
    }

    /// Makes the history that the snapshots lack. Gives the primary.
    async fn go_on(&mut self, way: Procedure) -> Result<String> {
        let was_spared = std::mem::replace(&mut self.is_spared, true);
        let switchovers = match way {
            _ if self.site.shape.nodes == 1 => 0,
            Procedure::RollBackAll if self.site.shape.course != Course::Random => 3,
            Procedure::RollBackAll => self.rng.below(4),
            Procedure::RollBackOne => self.rng.below(2),
            _ => 0,
        };
        for _ in 0..switchovers {
            let (primary, mut replicas) = (self.wait_until_well().await?, self.site.with_rows());
            replicas.retain(|it| *it != primary);
            let next = self.one_of(&replicas);
            self.switch_over(&next).await?;
        }
        self.is_spared = was_spared;
        self.wait_until_well().await?;
        self.await_writes(WRITES_MIN).await?;
        tokio::time::sleep(FLOOR_LAG).await;
        self.wait_until_well().await
    }

    pub(super) async fn await_writes(&self, count: u64) -> Result<()> {
        let (before, began) = (self.load.writes.tally().acknowledged, Instant::now());
        while self.load.writes.tally().acknowledged < before + count {
            ensure!(
                began.elapsed() < WRITING_MAX,
                "missed deadline: a cluster that is well takes no writes"
            );
            tokio::time::sleep(PERIOD / 4).await;
        }
        Ok(())
    }

    /// Puts back the snapshots of `since` on nodes that were killed `at` a time, and tells the checker what that may cost.
    async fn put_back(
        &mut self,
        nodes: &[String],
        snapshots: &[Snapshot],
        since: Duration,
        at: Duration,
    ) -> Result<()> {
        let is_total = nodes.len() == self.site.everyone().len();
        // No write may be under way in both histories.
        let _held = match is_total {
            true => Some(self.load.hold().await),
            false => None,
        };
        let (shape, until) = (self.site.shape, self.now());
        self.step(format!("the disks of {nodes:?} go back to {since:.1?}"));
        for (node, snapshot) in nodes.iter().zip(snapshots) {
            snapshot.put_back(&self.site.machine(node).disk)?;
        }
        self.allow_reset();
        let rollback = if is_total {
            Rollback::Total
        } else if self.site.with_rows().iter().all(|it| nodes.contains(it)) {
            Rollback::OfEveryCopy
        } else if shape.is_managed() {
            Rollback::Unnoticed
        } else {
            return Ok(());
        };
        let mut during = since..until;
        if rollback == Rollback::Unnoticed {
            during.start = at.saturating_sub(FLOOR_LAG);
            if let Some(tenants) = &self.tenants {
                let loss = Loss::Shard(SHARDS[self.site.shard], rollback.cause());
                tenants.accept(loss, during.clone());
            }
            if nodes.len() > 1 && shape.ack < 2 {
                self.note_destroyed("both disks that held it went back", until, false);
            }
        }
        if is_total || self.site.shard == 0 {
            self.checker.causes.rolled_back(rollback, during);
        }
        if is_total && !shape.is_managed() {
            // The epoch goes on, so a position does not tell the two histories apart.
            self.load.consumer.start_anew();
            self.load.staging_consumer.start_anew();
            self.keyed.iter().for_each(|it| it.consumer.start_anew());
        }
        Ok(())
    }

    async fn go_without(&mut self, absent: &str) {
        let began = Instant::now();
        while began.elapsed() < ABSENCE && self.site.primary().await.is_none() {
            tokio::time::sleep(PERIOD).await;
        }
        let primary = self.site.primary().await;
        self.step(format!("without {absent}, the primary is {primary:?}"));
    }

    /// A lone node that knows of its rollback waits for the operator's word. Any other catches up by itself.
    async fn accept_rollback(&mut self) -> Result<()> {
        let primary = self.wait_until_well().await?;
        let alarms = self.site.status(&primary).await["alarms"].to_string();
        if self.site.shape.nodes == 1 && alarms.contains(ROLLED_BACK) {
            let accept = ["scrub", "--accept", "--url", &self.site.url(&primary)];
            self.insist_calmly(&accept, &[]).await?;
            self.terminate(&primary)?;
        }
        Ok(())
    }
}
