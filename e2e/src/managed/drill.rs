//! Takes the primary of a managed cluster away, again and again, while clients write.
//!
//! Each round does one thing to the node that leads, waits until another member does, and repairs it.
//! Clients reach all nodes all the time, a primary that is cut off included: what it tells them
//! then is part of the test. In the end everything answered must be there, all must be equal,
//! each epoch must have had one primary, and nobody may have answered as the primary with
//! something older than was answered before. It is one row of the scenarios' matrix.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};

use super::Managed;
use super::clock::Clock;
pub use super::fault::Fault;
use super::fault::Machines;
use super::gaps::{Gap, Gaps};
use super::losses::Losses;
use crate::listed::run;
use crate::node::Node;
use crate::rng::Rng;
use crate::scenario::matrix::{self, Row};
use crate::scenario::{self, Load, freshness};
use crate::sizes::{first_seed, sized};
use crate::workload::{self, Mix};

/// Clients of each node.
const CLIENTS: usize = 3;
/// Writes of the clock before something happens, at least, and less than twice as many.
const WRITES_BEFORE: u64 = 50;
/// Longest time for a former primary to go on as it was after another one leads. A lease is 1.5 s.
const LEFT_ALONE_MAX_MS: u64 = 2_000;

/// What a drill is made of.
#[derive(Debug, Clone, Copy)]
pub struct Drill {
    /// Its row in the matrix.
    pub name: &'static str,
    /// The members; `w` is a witness.
    pub members: &'static [&'static str],
    /// Replicas that hold a write before it is answered: `0` or `1`. Without any only inserts are
    /// made, and those that are lost must be found in a quarantine.
    pub ack: &'static str,
    /// With one copy left, writes go on.
    pub goes_on: bool,
    /// What may happen to the primary. Everything once, then once more.
    pub faults: &'static [Fault],
    /// What the order is made from.
    pub seed: u64,
}

/// Transfers, sets and registers: what is written says which write was lost.
const MIX: Mix = Mix {
    bank: 4,
    set: 4,
    register: 2,
    churn: 0,
    schema: 0,
    blobs: 0,
    wide: 0,
    reads: 1,
};
/// Only sets.
const INSERTS: Mix = Mix {
    bank: 0,
    register: 0,
    ..MIX
};

/// A drill under way.
struct Stage {
    cluster: Managed,
    machines: Option<Machines>,
    load: Load,
    clock: Clock,
    rng: Rng,
    gaps: Gaps,
    goes_on: bool,
    /// Of clusters that may lose what was answered.
    losses: Option<Losses>,
    row: Row,
}

impl Drill {
    /// On loopback.
    pub async fn on_loopback(self, dir: &Path) -> Result<()> {
        let cluster = Managed::start(dir, self.members, &self.settings()).await?;
        self.play(cluster, None).await
    }

    /// On machines of their own, where that is possible.
    pub fn in_a_lab(self) -> Result<()> {
        scenario::inside(self.name, async |dir| {
            let (machines, options) = Machines::new(dir, self.members)?;
            let cluster = Managed::of(options, &self.settings()).await?;
            self.play(cluster, Some(machines)).await
        })
    }

    fn settings(&self) -> [&'static str; 4] {
        let alone = if self.goes_on { "go_on" } else { "wait" };
        ["--ack", self.ack, "--ack-when-alone", alone]
    }

    async fn play(self, cluster: Managed, machines: Option<Machines>) -> Result<()> {
        let rounds = sized(
            self.faults.len(),
            self.faults.len(),
            self.faults.len().max(20),
        );
        let mut stage = Stage::open(self, cluster, machines).await?;
        let mut faults = Vec::new();
        for _ in 0..rounds {
            if faults.is_empty() {
                faults.extend(self.faults);
            }
            let next = stage.rng.below(faults.len() as u64);
            let fault = faults.swap_remove(usize::try_from(next)?);
            if let Err(error) = stage.lose_primary(fault).await {
                let account = stage.cluster.account().await;
                bail!("{}: {error:#}\n{account}", fault.name());
            }
        }
        stage.end().await
    }
}

impl Stage {
    async fn open(drill: Drill, mut cluster: Managed, machines: Option<Machines>) -> Result<Self> {
        cluster.wait_ready().await?;
        let leader = cluster.primary().await?;
        let clock = freshness::SETUP.map(str::to_owned);
        for statement in workload::setup().iter().chain(&clock) {
            run(&cluster.nodes[leader], statement).await?;
        }
        let with_rows = &cluster.nodes[..cluster.with_rows];
        let (mix, losses) = match drill.ack {
            "0" => (INSERTS, Some(Losses::default())),
            _ => (MIX, None),
        };
        let mut load = Load::new(with_rows.iter().map(Node::client).collect(), mix);
        load.start(CLIENTS);
        let named = |node: &Node| (node.options().id.clone(), node.client());
        Ok(Self {
            clock: Clock::start(with_rows.iter().map(named).collect(), losses.is_none()),
            goes_on: drill.goes_on,
            losses,
            load,
            rng: Rng::new(first_seed(drill.seed)),
            gaps: Gaps::default(),
            row: Row::of(drill.name),
            cluster,
            machines,
        })
    }

    /// Takes the primary away, brings it back, and waits for everybody.
    async fn lose_primary(&mut self, fault: Fault) -> Result<()> {
        let before = WRITES_BEFORE + self.rng.below(WRITES_BEFORE);
        self.clock.wait_for(usize::try_from(before)?).await?;
        let lost = self.cluster.primary().await?;
        // A switchover promises to lose nothing.
        let mut losses = self.losses.as_mut().filter(|_| fault != Fault::HandedOver);
        if let Some(losses) = &mut losses {
            losses.expect(&self.cluster.nodes[lost].client()).await?;
        }
        let began = Instant::now();
        let machines = self.machines.as_mut();
        self.cluster.strike(machines, fault, lost).await?;
        if let Some(losses) = losses {
            losses.struck();
        }
        self.cluster.successor(Some(lost)).await?;
        let leading = began.elapsed();
        // A lone successor that waits for the other answers nothing until then.
        let may_last = self.cluster.with_rows > 2 || self.losses.is_some() || self.goes_on;
        if may_last && fault != Fault::HandedOver {
            let left_alone = Duration::from_millis(self.rng.below(LEFT_ALONE_MAX_MS));
            tokio::time::sleep(left_alone).await;
        }
        self.cluster.heal(self.machines.as_mut(), fault, lost)?;
        let healed = Instant::now();
        self.cluster.wait_ready().await?;
        if self.goes_on {
            // Or the one that is lost next holds what nobody else does.
            let leader = self.cluster.primary().await?;
            let all = self.cluster.with_rows;
            self.cluster.wait_in_sync(leader, all).await?;
        }
        self.clock.wait_for(1).await?;
        let writing = self.clock.longest_pause(began);
        self.row.fault_seconds += (healed - began).as_secs_f64();
        self.row.ready_again = self.row.ready_again.max(healed.elapsed().as_secs_f64());
        self.gaps.add(fault, Gap { leading, writing });
        Ok(())
    }

    /// The verdict.
    async fn end(mut self) -> Result<()> {
        self.load.stop().await?;
        let (judged, stale) = self.clock.stop();
        self.row.samples = judged;
        self.row.add_stale(stale);
        self.row.operations = self.load.tally();
        self.cluster.wait_ready().await?;
        let leader = self.cluster.primary().await?;
        scenario::all_equal(&self.cluster.nodes[leader]).await?;
        let epochs = self.cluster.check_history().await?;
        // The primary is last, or it would hand over and begin another epoch.
        let others = (0..self.cluster.nodes.len()).filter(|node| *node != leader);
        for node in others.chain([leader]) {
            self.cluster.nodes[node].stop_in_order()?;
        }
        let with_rows = &self.cluster.nodes[..self.cluster.with_rows];
        if let Some(losses) = &self.losses {
            let lost = losses.excuse(with_rows, self.load.ledgers())?;
            println!("{lost} answered inserts were lost, and are all quarantined");
            ensure!(lost > 0, "nothing was lost, so nothing was shown");
        }
        self.row.judge(with_rows, self.load.ledgers())?;
        println!("{}\n{epochs} epochs", self.gaps);
        matrix::add(&self.row)?;
        let objections = &self.row.objections;
        ensure!(objections.is_empty(), "{}", objections.join("\n"));
        ensure!(judged > 0 || self.losses.is_some(), "no read was judged");
        Ok(())
    }
}
