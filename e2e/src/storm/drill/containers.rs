//! What a seed does and checks if its nodes run in cgroups, behind a proxy.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::task::JoinSet;

use super::Drill;
use super::bulk::{self, Bulk, Kind, Write};
use super::clock::{PERIOD, eventually};
use super::site::{CPU_PERCENT, MEMORY_MIB};
use crate::checker::guarantees::{CAST_OUT, Epoch, Rule};
use crate::history::{Fate, Record};
use crate::lab::{Cgroup, Disk};
use crate::rng::Rng;
use crate::sizes::sized;

/// The tally counts the surges under this name.
pub(super) const SURGE: &str = "Surge";
const SURGE_CLIENTS: u64 = 8;
const SURGE_CPU_PERCENT: u64 = 25;
/// Outside a surge, one client pauses for so long between its writes.
const PAUSE: Duration = Duration::from_secs(2);

/// The error names what this machine lacks.
pub(super) fn try_out(dir: &Path, proxy: &'static str) -> Result<()> {
    Command::new(proxy).arg("-v").output().context(proxy)?;
    Cgroup::new(MEMORY_MIB, CPU_PERCENT).context("cgroups")?;
    Disk::mount_on_file(&dir.join("trial"), 32).context("a loop device")?;
    Ok(())
}

impl Drill {
    /// Fills the databases, and starts the client that writes throughout the episodes.
    pub(super) async fn start_bulk(&mut self, seed: u64) -> Result<()> {
        let filled = usize::from(self.tenants.is_some()) * sized(8_usize, 32, 32);
        let bulk = Bulk::new(filled, self.site.targets(), self.began);
        let (url, _held) = (bulk.client.url(), self.load.hold().await);
        for name in &bulk.databases[1..] {
            self.insist_calmly(&["db", "create", name, "--url", &url], &["already"])
                .await?;
            let client = bulk.client_of(name);
            for sql in bulk::SETUP {
                eventually(async || client.execute(sql, &[]).await.rows()).await?;
            }
        }
        // A node that refused all of these would otherwise pass.
        for kind in [Kind::LargeStatement, Kind::Blob] {
            eventually(async || bulk.write(kind, "default").await.rows()).await?;
        }
        self.bulk = Some(bulk.clone());
        let (turn, mut rng) = (self.load.turn.clone(), Rng::new(seed));
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(PAUSE).await;
                let _turn = turn.read().await;
                bulk.write_any(&mut rng).await;
            }
        });
        Ok(())
    }

    /// Overloads a calm cluster. No fault is planted, so only a switch back to the preferred member may begin an epoch.
    pub(super) async fn surge(&mut self, seed: u64) -> Result<()> {
        let Some(bulk) = self.bulk.clone().filter(|_| self.checker.is_content()) else {
            return Ok(());
        };
        let switches_before = self.switches_back();
        let before = self.read_cluster().await?.1;
        self.latest = SURGE.to_owned();
        self.step("a surge begins");
        self.site.limit_cpus(SURGE_CPU_PERCENT)?;
        let end = Instant::now() + Duration::from_secs(sized(8, 15, 60));
        let mut clients = JoinSet::new();
        for number in 0..SURGE_CLIENTS {
            let (bulk, mut rng) = (bulk.clone(), Rng::new(seed ^ number));
            clients.spawn(async move {
                while Instant::now() < end {
                    bulk.write_any(&mut rng).await;
                    tokio::time::sleep(PERIOD).await;
                }
            });
        }
        clients.join_all().await;
        self.site.limit_cpus(CPU_PERCENT)?;
        self.disturbed = self.now();
        let mut new = self.read_cluster().await?.1;
        new.retain(|epoch| !before.contains(epoch));
        let url = bulk.client.url();
        for name in bulk.databases.iter().take(2) {
            self.insist_calmly(&["converge", &url, "--database", name], &[])
                .await?;
        }
        if new.len() + switches_before > self.switches_back() {
            let what = format!("no fault was planted, and the history has {new:?}");
            self.checker.violated(Rule::BearsLoad, what);
        }
        self.count(SURGE.to_owned());
        self.settle().await
    }

    /// The history calls these elections too, so only the logs tell them apart.
    fn switches_back(&self) -> usize {
        let logs = self.site.members.iter().map(|name| self.site.log(name));
        logs.map(|log| log.matches("switched back to").count())
            .sum()
    }

    /// Call it while the load is held, and before the checker forgets what was destroyed.
    pub(super) async fn check_bulk(&mut self, history: &[Epoch]) -> Result<()> {
        let Some(bulk) = self.bulk.clone() else {
            return Ok(());
        };
        let kind = Kind::InteractiveTransaction;
        let served = eventually(async || bulk.write(kind, "default").await.rows()).await;
        served.context("no transaction gets through the proxy")?;
        let writes = bulk.writes.records();
        for name in &bulk.databases {
            let live = eventually(async || bulk.read(name).await).await?;
            for write in writes.iter().filter(|it| it.op.database == *name) {
                let what = match (write.fate, live.contains(&write.op.key)) {
                    (Fate::Failed, true) => "a failed write is there",
                    (Fate::Acknowledged, false) => match self.cause_of_loss(write, history) {
                        Some(cause) => {
                            bulk.writes.doubt(|it| it.key == write.op.key);
                            self.tally.note_losses(std::iter::once(&cause));
                            continue;
                        }
                        None => "an acknowledged write is lost",
                    },
                    _ => continue,
                };
                self.checker
                    .violated(Rule::EveryWrite, format!("{what}: {write:?}"));
            }
        }
        Ok(())
    }

    fn cause_of_loss(&self, write: &Record<Write>, history: &[Epoch]) -> Option<String> {
        let mut machines = write.op.machines.iter();
        match machines.any(|it| self.checker.was_cast_out(it, write.started)) {
            true => Some(CAST_OUT.to_owned()),
            false => self
                .checker
                .excuse(write.started..write.ended, None, history),
        }
    }

    /// A cgroup keeps its count of kills over restarts, so no fault hides one.
    pub(super) fn close_containers(&mut self) -> Result<()> {
        for (name, cgroup) in self.site.cgroups() {
            if cgroup.oom_kills()? > 0 {
                self.checker
                    .violated(Rule::BearsLoad, format!("{name} was killed for memory"));
            }
        }
        let writes = self.bulk.iter().flat_map(|it| it.writes.records());
        self.tally
            .note_runs(writes.map(|it| (format!("{:?}: {:?}", it.op.kind, it.fate), 1)));
        Ok(())
    }
}
