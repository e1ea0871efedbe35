//! One damage or crash after another under a light load, without procedures.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use tokio::sync::oneshot;

use super::canaries::Database;
use super::damage::{LOG_FILE, SUMS_FILE};
use super::rollbacks::ROLLED_BACK;
use super::site::Targets;
use super::tally::FAILED;
use super::tenants::LASTING;
use super::{Dense, Drill};
use crate::checker::canary;
use crate::checker::guarantees::Rule;
use crate::checker::stored::DATABASE_FILE;
use crate::lab::Tracer;
use crate::rng::Rng;

const WRITES: &str = "pwrite64,pwritev";
const SYNCS: &str = "fsync,fdatasync";
/// A crash is aimed at one of these: a name, a file, its calls, and how many of them may come first.
const STEPS: [(&str, &str, &str, u64); 6] = [
    ("a page write", DATABASE_FILE, WRITES, 3),
    ("a database sync", DATABASE_FILE, SYNCS, 0),
    ("a sums write", SUMS_FILE, WRITES, 5),
    ("a sums sync", SUMS_FILE, SYNCS, 1),
    ("a log write", LOG_FILE, WRITES, 5),
    ("a log sync", LOG_FILE, SYNCS, 5),
];
/// A node that has not reached its step by then is killed where it is.
const AIM_MAX: Duration = Duration::from_secs(3);
const PERIOD: Duration = Duration::from_millis(40);
/// A tour takes at most so many further rounds for the kinds of fault that it still lacks.
const EXTRA_ROUNDS: u64 = 25;

impl Drill {
    /// Goes on until so many faults have struck and none is lacking, or a rule is violated.
    pub(super) async fn run_densely(&mut self, dense: Dense, seeds: &mut Rng) -> Result<()> {
        if self.site.shape.has_databases {
            let url = self.site.url(&self.site.members[0]);
            self.insist_calmly(&["db", "enable", "--url", &url], &[])
                .await?;
            self.insist_calmly(&["db", "create", LASTING, "--url", &url], &["exists"])
                .await?;
        }
        let (Dense::Damages(count) | Dense::Crashes(count) | Dense::Outages(count)) = dense;
        let mut extra = 0..EXTRA_ROUNDS;
        while self.tally.injected < count
            || (!self.tally.lacking().is_empty() && extra.next().is_some())
        {
            self.rng = Rng::new(seeds.next_u64());
            match dense {
                Dense::Damages(_) => self.damage().await?,
                Dense::Outages(_) => self.outage().await?,
                Dense::Crashes(_) => {
                    self.crash(count.saturating_sub(self.tally.injected).max(1))
                        .await?
                }
            }
            if !self.checker.is_content() {
                return Ok(());
            }
        }
        self.settle().await?;
        for node in self.site.with_rows() {
            let has_ended = self.scrub(&node, self.site.shape.has_databases).await;
            ensure!(has_ended, "{node} cannot be scrubbed");
        }
        if self.site.shape.has_databases && self.site.shape.has_archive {
            self.restore_named_canary().await?;
        }
        Ok(())
    }

    /// Ends up to so many members at once while they write, and starts them again.
    async fn crash(&mut self, count_max: u64) -> Result<()> {
        let named = u64::from(self.site.shape.has_databases);
        let database = self.weighted(&[(Database::Default, 1), (Database::Named, named)]);
        let mut nodes = self.site.members.clone();
        let count = self.weighted(&[(1, 1), (2, 1), (3, 2)]).min(count_max);
        while nodes.len() as u64 > count {
            nodes.remove(self.rng.below(nodes.len() as u64) as usize);
        }
        let before = self.agreed_canary(database).await?;
        let folder = self.folder_of(&nodes[0], database).await?;
        let (stop, stopped) = oneshot::channel();
        let writer = tokio::spawn(keep_updating(self.site.targets(), database, stopped));
        let steps = self.kill_at_steps(&nodes, &folder).await?;
        drop(stop);
        let mut crashes = Vec::new();
        for (node, step) in nodes.iter().zip(steps) {
            let kind = self.start_after_crash(node, &folder)?;
            crashes.push([format!("kind: {kind}"), format!("at: {step}")]);
        }
        if self.rng.percent(20) {
            // The recovery is interrupted too.
            self.pause(300).await;
            self.kill(&nodes[0])?;
            self.start_after_crash(&nodes[0], &folder)?;
        }
        self.latest = format!("{nodes:?} writing {database:?}: {crashes:?}");
        self.step(format!("crash: {}", self.latest));
        if self.site.shape.has_spare_copy() && self.rng.percent(25) {
            // A needless refusal to elect would otherwise end as soon as every member answers.
            self.step(format!("{} stays down", nodes[0]));
            self.kill(&nodes[0])?;
            self.wait_for_successor().await?;
            self.count("elections without one".to_owned());
        }
        let recovered = self.recover_canary(database, before + writer.await?).await;
        self.check_alarms();
        for node in &nodes {
            let alarms = self.site.status(node).await["alarms"].to_string();
            if alarms.contains(ROLLED_BACK) {
                let what = format!("{node} has only crashed, and says {alarms}");
                self.checker.violated(Rule::NoFalseDamage, what);
            }
        }
        let outcome = match recovered.is_ok() && self.checker.is_content() {
            true => "recovered",
            false => FAILED,
        };
        crashes.iter().for_each(|it| self.tally.note(it, outcome));
        recovered
    }

    /// Gives the step before which each node has ended.
    async fn kill_at_steps(&mut self, nodes: &[String], dir: &Path) -> Result<Vec<&'static str>> {
        let mut aims = Vec::new();
        for node in nodes {
            self.require_alive(node)?;
            let step = self.owed("at", &STEPS.map(|it| (it.0, 1)));
            let (_, file, calls, before) = *STEPS.iter().find(|it| it.0 == step).expect("a step");
            let effect = format!("signal=KILL:when={}", 1 + self.rng.below(before + 1));
            let file = self.site.dir.join(node).join(dir).join(file);
            let tracer = (self.site.pid(node)).map(|it| Tracer::attach(it, &file, calls, &effect));
            aims.extend(self.site.take(node).map(|process| (process, step, tracer)));
        }
        let mut deadline = Instant::now() + AIM_MAX;
        while Instant::now() < deadline {
            let running = aims.iter_mut().map(|it| usize::from(it.0.is_running()));
            match running.sum::<usize>() {
                0 => break,
                // The writes may have stopped with the first node.
                count if count < nodes.len() => {
                    deadline = deadline.min(Instant::now() + AIM_MAX / 6);
                }
                _ => {}
            }
            tokio::time::sleep(PERIOD).await;
        }
        let ends = aims
            .iter_mut()
            .map(|it| [it.1, "any moment"][usize::from(it.0.is_running())]);
        Ok(ends.collect())
    }

    /// Cuts the power first in two cases of three. Gives the kind of the crash.
    fn start_after_crash(&mut self, node: &str, folder: &Path) -> Result<&'static str> {
        let files = [DATABASE_FILE, LOG_FILE, SUMS_FILE].map(|file| folder.join(file));
        let written = Vec::from_iter(files.into_iter().filter(|_| self.rng.percent(30)));
        let is_cut = self.owed("kind", &[("power cut", 67), ("kill", 33)]) == "power cut"
            && self.cut_power(node, &written)?;
        self.site.start(node)?;
        Ok(if is_cut { "power cut" } else { "kill" })
    }

    pub(super) async fn recover_canary(&mut self, database: Database, due: i64) -> Result<()> {
        let kept = self.agreed_canary(database).await?;
        if kept < due {
            let what = format!("the canary has {kept} of {due} acknowledged updates");
            self.checker.violated(Rule::EveryWrite, what);
        }
        for node in self.site.with_rows() {
            let read = self.query_canary(&node, database).await;
            ensure!(!format!("{read:?}").contains("CORRUPT"), "{node}: {read:?}");
        }
        Ok(())
    }
}

/// Gives the number of updates that were acknowledged.
pub(super) async fn keep_updating(
    nodes: Targets,
    database: Database,
    stop: oneshot::Receiver<()>,
) -> i64 {
    let clients = Vec::from_iter(nodes.borrow().values().map(|it| database.select(it)));
    let mut count = 0;
    let updating = async {
        for client in clients.iter().cycle() {
            count += i64::from(client.execute(canary::UPDATE, &[]).await.is_acknowledged());
            tokio::time::sleep(PERIOD).await;
        }
    };
    tokio::select! {
        () = updating => {}
        _ = stop => {}
    }
    count
}
