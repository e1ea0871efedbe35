//! Something goes wrong with a cluster under load: what came of it?
//!
//! [`run`] starts nodes on machines of their own ([`crate::lab`]), lets clients write through
//! every node, and samples `/readyz` of each all the time. The test does the damage and repairs
//! it. Then everybody must be ready again without help, equal by `tidegate converge`, equal by
//! a comparison of the stopped files with C SQLite, and hold what the clients know. What was
//! seen is one row of the [`matrix`].

mod availability;
mod controller;
pub(crate) mod freshness;
mod load;
pub mod matrix;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

pub use freshness::AGE_MAX;
pub use load::Load;

use crate::checker::Condition;
use crate::client::Client;
use crate::lab::{self, Disk, Entered, Family, Lab};
use crate::node::{self, Node, NodeOptions};
use crate::readiness::Sampler;
use crate::sizes::sized;
pub use crate::waiting::DEADLINE as LIMIT;
use crate::waiting::Wait;
use crate::workload::{self, Mix};
use availability::Availability;
use freshness::Freshness;
use matrix::Row;

/// What a scenario begins with.
#[derive(Debug, Clone)]
pub struct Setup {
    /// Its row in the matrix, in a few words.
    pub name: &'static str,
    /// How many nodes there are; the first is the primary.
    pub nodes: usize,
    /// Addresses of the machines.
    pub family: Family,
    /// More arguments for all nodes.
    pub arguments: &'static [&'static str],
    /// Size of each node's own disk, in MiB; `None` for a directory of this machine.
    pub disk: Option<u32>,
    /// Clients of each node.
    pub clients: usize,
    /// Whether the nodes are the pods of a StatefulSet: `tidegate-0` and so on, all started
    /// with the same words.
    pub pods: bool,
}

/// A running cluster, and what was seen of it so far.
pub struct Scene {
    /// The network.
    pub lab: Lab,
    /// The nodes, the primary first.
    pub nodes: Vec<Node>,
    /// Their disks, if they have disks of their own.
    pub disks: Vec<Disk>,
    /// Where files may be kept.
    pub dir: PathBuf,
    /// The clients.
    pub load: Load,
    samplers: Vec<Sampler>,
    freshness: Option<Freshness>,
    availability: Option<Availability>,
    fault_began: Option<Instant>,
    row: Row,
}

impl Default for Setup {
    fn default() -> Self {
        Self {
            name: "",
            nodes: 2,
            family: Family::V4,
            arguments: &[],
            disk: None,
            clients: 3,
            pods: false,
        }
    }
}

/// Plays a scenario in a lab of its own, where that is possible.
pub fn run(setup: Setup, play: impl AsyncFnOnce(&mut Scene) -> Result<()>) -> Result<()> {
    inside(setup.name, async |dir| {
        let mut scene = Scene::open(setup, dir).await?;
        let played = play(&mut scene).await;
        scene.end(played).await
    })
}

/// Plays in a lab of its own what has this name in the matrix, where that is possible.
pub(crate) fn inside(name: &str, play: impl AsyncFnOnce(&Path) -> Result<()>) -> Result<()> {
    let entered = lab::enter(|dir| {
        // The test itself may wait for a process; clients and samplers go on meanwhile.
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .build()?;
        runtime.block_on(play(dir))
    })?;
    match entered {
        Entered::Done => Ok(()),
        Entered::Skipped(why) => matrix::skip(name, &why),
    }
}

impl Scene {
    async fn open(setup: Setup, dir: &Path) -> Result<Self> {
        let mut lab = Lab::new(dir, setup.family)?;
        let mut disks = Vec::new();
        let mut options = Vec::new();
        for number in 0..setup.nodes {
            let name = match setup.pods {
                true => format!("tidegate-{number}"),
                false => format!("n{}", number + 1),
            };
            let data_dir = dir.join(&name);
            if let Some(size) = setup.disk {
                disks.push(Disk::mount(&data_dir, size)?);
            }
            let mut node = NodeOptions::on(lab.machine(&name)?, &data_dir);
            node.extra = setup.arguments.iter().map(|&a| a.to_owned()).collect();
            if setup.pods {
                // Pods also run the releases, which refuse an unknown flag but accept an unknown variable.
                node.env
                    .push(("TIDEGATE_TRANSACTIONS".into(), "concurrent".into()));
            }
            node.role = match (setup.pods, number) {
                (true, _) => "ordinal",
                (_, 0) => "primary",
                _ => "replica",
            }
            .to_owned();
            options.push(node);
        }
        let nodes = start(&options, setup.pods).await?;
        let load = Load::new(nodes.iter().map(Node::client).collect(), Mix::default());
        let named = |node: &Node| (node.options().id.clone(), node.client());
        let mut scene = Self {
            samplers: nodes.iter().map(|n| Sampler::start(n.client())).collect(),
            freshness: Some(Freshness::watch(nodes.iter().map(named).collect())),
            availability: None,
            lab,
            nodes,
            disks,
            dir: dir.to_owned(),
            load,
            fault_began: None,
            row: Row::of(setup.name),
        };
        scene.load.start(setup.clients);
        Ok(scene)
    }

    /// Something is wrong from now on.
    pub fn fault_begins(&mut self) {
        self.fault_began = Some(Instant::now());
    }

    /// Nothing is wrong any more: all nodes become ready without help.
    pub async fn fault_ends(&mut self) -> Result<()> {
        let began = self.fault_began.take().context("a fault that began")?;
        let ended = Instant::now();
        self.row.fault_seconds += (ended - began).as_secs_f64();
        for node in 0..self.nodes.len() {
            self.wait_well(node).await?;
        }
        let took = ended.elapsed().as_secs_f64();
        self.row.ready_again = self.row.ready_again.max(took);
        Ok(())
    }

    /// Lets time pass while things are as they are.
    pub async fn hold(&self) -> Result<()> {
        tokio::time::sleep(Duration::from_secs(sized(2, 2, 30))).await;
        Ok(())
    }

    /// From now on some node must be ready in every sample, and no read of a ready node may fail.
    pub async fn always_one_node_ready(&mut self) {
        while !self.samplers.iter().all(|s| s.sight().is_ready()) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        self.availability = Some(Availability::watch(&self.samplers));
    }

    /// Nobody writes any more, and all nodes hold the same.
    pub async fn quiet(&mut self) -> Result<()> {
        if let Some(freshness) = self.freshness.take() {
            self.row.add_stale(freshness.stop());
        }
        self.load.stop().await?;
        for node in 0..self.nodes.len() {
            self.wait_well(node).await?;
        }
        all_equal(&self.nodes[0]).await
    }

    /// See [`Node::wait_well`].
    async fn wait_well(&mut self, node: usize) -> Result<()> {
        self.nodes[node].wait_well(LIMIT).await
    }

    /// Waits until a node says that it is not ready.
    pub async fn wait_unready(&mut self, node: usize) -> Result<()> {
        self.nodes[node].wait_unready(LIMIT).await
    }

    /// Waits until a node's `/status` has this in a field.
    pub async fn wait_status(&mut self, node: usize, field: &str, wanted: &str) -> Result<()> {
        let client = self.nodes[node].client();
        let what = format!("to have {wanted:?} as its {field}");
        self.nodes[node]
            .wait_for(&what, LIMIT, async || {
                crate::listed::status(&client, field).await.contains(wanted)
            })
            .await
    }

    /// Waits until the primary says that a replica is in this state.
    pub async fn wait_replica(&mut self, replica: usize, state: &str) -> Result<()> {
        let (client, name) = (self.client(0), self.nodes[replica].options().id.clone());
        let path = format!("/lag?node={name}");
        let what = format!("to see {name} {state}");
        self.nodes[0]
            .wait_for(&what, LIMIT, async || {
                let lag = client.health_json(&path).await.unwrap_or_default();
                lag["replicas"][0]["state"] == state
            })
            .await
    }

    /// A client of a node.
    pub fn client(&self, node: usize) -> Client {
        self.nodes[node].client()
    }

    /// The verdict.
    async fn end(mut self, played: Result<()>) -> Result<()> {
        let mut outcome = played;
        if outcome.is_ok() {
            outcome = self.quiet().await;
        }
        if let Err(error) = outcome {
            bail!("{error:#}\n{}", self.accounts().await);
        }
        self.row.operations = self.load.tally();
        self.hear_samplers().await;
        for node in self.nodes.iter_mut().rev() {
            node.stop_in_order()?;
        }
        self.row.judge(&self.nodes, self.load.ledgers())?;
        matrix::add(&self.row)?;
        let objections = &self.row.objections;
        ensure!(
            objections.is_empty(),
            "{}\n{}",
            objections.join("\n"),
            self.accounts().await
        );
        Ok(())
    }

    async fn hear_samplers(&mut self) {
        let availability = self.availability.take().map(Availability::stop);
        let samplers = std::mem::take(&mut self.samplers);
        for (node, sampler) in self.nodes.iter().zip(samplers) {
            let (id, seen) = (&node.options().id, sampler.stop().await);
            self.row.add_samples(id, &seen);
            if availability.is_some() && seen.unanswered > 0 {
                let unanswered = format!("{id} was ready and did not answer: {}", seen.unanswered);
                self.row.objections.push(unanswered);
            }
        }
        if let Some(nobody @ 1..) = availability {
            let nobody = format!("nobody was ready in {nobody} samples");
            self.row.objections.push(nobody);
        }
    }

    /// What every node says of itself, for a failure.
    async fn accounts(&self) -> String {
        let mut text = String::new();
        for node in &self.nodes {
            let client = node.client();
            let asked = tokio::time::timeout(Duration::from_secs(2), client.health("/status"));
            let said = match asked.await {
                Ok(Ok((_, status))) => status,
                Ok(Err(error)) => format!("{error:#}"),
                Err(_) => "no answer".to_owned(),
            };
            text += &format!("\n== {}: {said}\n{}\n", node.options().id, node.log_tail());
        }
        text
    }
}

/// `tidegate converge` finds all equal, as this node sees them.
pub(crate) async fn all_equal(node: &Node) -> Result<()> {
    let wait = Wait::new("a comparison");
    loop {
        match node::converge(node, &[]).await? {
            (0, _) => return Ok(()),
            // A stream that is just being replaced has nothing to compare.
            (2, said) => wait.pause().await.context(said)?,
            (code, said) => bail!("converge exits with {code}: {said}"),
        }
    }
}

/// Starts nodes that know each other, makes the tables, and waits until all are ready.
async fn start(options: &[NodeOptions], pods: bool) -> Result<Vec<Node>> {
    let mut nodes = Vec::new();
    for own in options {
        // All pods have the same template, so each finds itself in the list.
        let known = options.iter().filter(|other| pods || other.id != own.id);
        let mut own = own.clone();
        own.know(&known.collect::<Vec<_>>());
        nodes.push(Node::start(own)?);
    }
    nodes[0].wait_ready(LIMIT).await?;
    let clock = freshness::SETUP.map(str::to_owned);
    for statement in workload::setup().into_iter().chain(clock) {
        let outcome = nodes[0].client().execute(&statement, &[]).await;
        outcome.rows().with_context(|| statement)?;
    }
    for node in &mut nodes {
        // A replica that was ready before may be a few statements behind, which the samplers would hold against it.
        let client = node.client();
        node.wait_for("to hold the workload's tables", LIMIT, async || {
            let rows = client.execute(Condition::SQL, &[]).await.rows();
            rows.is_ok_and(|rows| Condition::check(&rows).is_ok())
        })
        .await?;
        node.wait_ready(LIMIT).await?;
    }
    Ok(nodes)
}
