//! The drill: a cluster under load while faults and the manual's procedures meet.
//!
//! A seed chooses the cluster's shape, and then a few episodes. In each, faults strike, and the operator carries out a
//! procedure while they last; another fault may interrupt it. After most episodes the faults end, the manual's steps
//! must make every node ready, and the [checker](crate::checker::guarantees) gets the rows. A seed repeats the choices,
//! not the timing.
//!
//! | module | contents |
//! |---|---|
//! | `site` | machines, processes and the store |
//! | `load`, `readers`, `receipts`, `consumer`, `keyed`, `syncers`, `pusher` | the clients |
//! | `tenants` | named databases, their clients and their operators |
//! | `shards` | a second shard, moves and reclaims |
//! | `faults` | what strikes, and how it ends |
//! | `procedures`, `emergencies` | what the operator does: a new feature adds its operations here |
//! | `inspection` | what is read for the checker |

mod consumer;
mod emergencies;
mod faults;
mod inspection;
mod keyed;
mod load;
mod procedures;
mod pusher;
mod readers;
mod receipts;
mod shards;
mod site;
mod syncers;
mod tenants;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};

use crate::checker::guarantees::{Checker, Rule};
use crate::rng::Rng;
use crate::sizes::number;
use faults::Fault;
use load::Load;
use site::{Shape, Site};
use tenants::Tenants;

const EPISODES: u64 = 5;

/// A drill under way.
struct Drill {
    site: Site,
    load: Load,
    keyed: Option<keyed::Keyed>,
    pusher: pusher::Pusher,
    tenants: Option<Arc<Tenants>>,
    checker: Checker,
    /// Of the present episode, so that timing in one does not change the choices of the next.
    rng: Rng,
    began: Instant,
    steps: Vec<String>,
    /// How often each fault and procedure ran.
    counts: BTreeMap<String, usize>,
    /// The faults that have not ended.
    faults: Vec<Fault>,
    /// When something last stood in the way of archiving.
    disturbed: Duration,
    /// When the cluster was last calm.
    calm: Duration,
    /// Since then a disk was lost.
    has_lost_disk: bool,
    /// An object of the archive was destroyed.
    is_damaged: bool,
}

/// Plays one seed inside a [lab](crate::lab::enter). The error of a failed one has its steps and its violations.
/// `keep_in` gets the steps of any, and the logs and the archive of a failed one.
pub fn play(dir: &Path, seed: u64, keep_in: Option<&Path>) -> Result<()> {
    play_as(dir, seed, keep_in, |rng| Shape::choose(rng, false))
}

/// The same, with named databases beside `default`.
pub fn play_with_databases(dir: &Path, seed: u64, keep_in: Option<&Path>) -> Result<()> {
    play_as(dir, seed, keep_in, |rng| Shape::choose(rng, true))
}

/// The same on two shards, between which the databases move.
pub fn play_with_shards(dir: &Path, seed: u64, keep_in: Option<&Path>) -> Result<()> {
    play_as(dir, seed, keep_in, Shape::of_shards)
}

fn play_as(
    dir: &Path,
    seed: u64,
    keep_in: Option<&Path>,
    choose: fn(&mut Rng) -> Shape,
) -> Result<()> {
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime.worker_threads(2).enable_all().build()?;
    let mut seeds = Rng::new(seed);
    let shape = choose(&mut seeds).with_options(seed)?;
    let mut drill = runtime.block_on(Drill::new(dir, shape))?;
    drill.keyed = keyed::Keyed::choose(seed)?;
    if let Err(error) = runtime.block_on(drill.run(&mut seeds)) {
        let account = runtime.block_on(drill.site.account());
        drill
            .checker
            .violated(Rule::WayOut, format!("{error:#}\n{account}"));
    }
    let (writes, lost) = (drill.load.writes.tally(), drill.checker.lost());
    let mut summary = format!(
        "seed {seed}, {shape}: {} steps in {} s, {} writes acknowledged, {lost} of them lost",
        drill.steps.len(),
        drill.now().as_secs(),
        writes.acknowledged
    );
    summary += &format!(
        "\n  faults and procedures: {}",
        serde_json::json!(drill.counts)
    );
    summary += &format!(
        "\n  {}; {}",
        drill.load.readers.summary(),
        drill.load.syncers.summary()
    );
    summary += &format!("\n  {}", drill.site.summary());
    if let Some(tenants) = &drill.tenants {
        summary += &format!("\n  {}", tenants.summary());
        drill.step("the end");
    }
    if let Some(keep_in) = keep_in {
        std::fs::create_dir_all(keep_in)?;
        std::fs::write(
            keep_in.join(format!("{seed}.steps")),
            drill.steps.join("\n"),
        )?;
    }
    if drill.checker.is_content() {
        println!("{summary}");
        return Ok(());
    }
    if let Some(keep_in) = keep_in {
        drill.site.keep(&keep_in.join(seed.to_string()))?;
    }
    bail!(
        "FAILED {summary}\n{}\n{}",
        drill.steps.join("\n"),
        drill.checker
    )
}

impl Drill {
    async fn new(dir: &Path, shape: Shape) -> Result<Self> {
        let began = Instant::now();
        let tenants = match shape.has_databases {
            true => Some(Tenants::new(dir, shape.has_shards, began).await?),
            false => None,
        };
        let site = Site::new(dir, shape)?;
        Ok(Self {
            load: Load::new(site.targets(), began),
            keyed: None,
            pusher: pusher::Pusher::default(),
            tenants,
            checker: Checker::new(shape.ack > 0 || shape.nodes == 1),
            rng: Rng::new(0),
            began,
            steps: Vec::new(),
            counts: BTreeMap::new(),
            faults: Vec::new(),
            disturbed: Duration::ZERO,
            calm: Duration::ZERO,
            has_lost_disk: false,
            is_damaged: false,
            site,
        })
    }

    async fn run(&mut self, seeds: &mut Rng) -> Result<()> {
        for sql in receipts::SETUP {
            self.over_mysql(None, async |wire| wire.run(sql).await)
                .await?;
        }
        self.start_keyed().await?;
        for sql in load::setup() {
            self.execute(&sql).await?;
        }
        let seed = seeds.next_u64();
        self.load.start(seed, self.site.shape.has_shards);
        if let Some(tenants) = self.tenants.clone() {
            // Until it is added, the second cluster has a `default` of its own.
            let held = match self.site.shape.has_shards {
                true => Some(self.load.hold().await),
                false => None,
            };
            let url = self.site.url(&self.site.members[0]);
            self.insist_calmly(&["db", "enable", "--url", &url], &[])
                .await?;
            if let Some(_held) = held {
                self.wait_for_shards().await?;
                self.add_shard(1, false).await?;
                self.wait_for_shards().await?;
            }
            tenants.start(&self.site.targets(), &self.load.turn, seed);
        }
        if self.site.shape.syncs {
            self.start_pusher(seed).await?;
            self.load
                .syncers
                .start(&self.load.readers, &self.site.targets(), seed)?;
            if let Some(tenants) = &self.tenants {
                tenants
                    .syncers
                    .start(&tenants.readers, &self.site.targets(), seed)?;
            }
        }
        self.settle().await?;
        let episodes = number("TIDEGATE_DRILL_EPISODES", EPISODES);
        for episode in 1..=episodes {
            self.rng = Rng::new(seeds.next_u64());
            self.episode(episode == episodes).await?;
        }
        Ok(())
    }

    async fn episode(&mut self, is_last: bool) -> Result<()> {
        let procedure = self.choose_procedure();
        let settles = self.rng.percent(70) || is_last || procedure.needs_settling();
        // Named databases need some time without faults, for forks and restores to succeed.
        self.pause(if self.tenants.is_some() {
            10_000
        } else {
            2_000
        })
        .await;
        for _ in 0..self.rng.below(3) {
            self.strike().await?;
            self.pause(4_000).await;
        }
        self.let_faults_work().await?;
        self.inspect_archive().await?;
        let shard = self.any_shard();
        self.site
            .turn_to(if procedure.needs_default() { 0 } else { shard });
        self.carry_out(procedure).await?;
        self.site.turn_to(0);
        self.disturbed = self.now();
        match settles {
            true => self.settle().await,
            false => Ok(()),
        }
    }

    fn now(&self) -> Duration {
        self.began.elapsed()
    }

    fn step(&mut self, what: impl std::fmt::Display) {
        let earlier = self.tenants.iter().flat_map(|it| it.take_steps());
        for (at, what) in earlier.chain([(self.now(), what.to_string())]) {
            self.steps
                .push(format!("{:7.1} s  {what}", at.as_secs_f64()));
        }
    }

    fn count(&mut self, what: String) {
        *self.counts.entry(what).or_default() += 1;
    }

    /// Lets the clients work for up to so many milliseconds.
    async fn pause(&mut self, ms_max: u64) {
        tokio::time::sleep(Duration::from_millis(self.rng.below(ms_max))).await;
    }

    /// One of these, by their weights.
    fn weighted<T: Copy>(&mut self, choices: &[(T, u64)]) -> T {
        let mut draw = self
            .rng
            .below(choices.iter().map(|(_, weight)| weight).sum());
        for (choice, weight) in choices {
            match draw.checked_sub(*weight) {
                Some(rest) => draw = rest,
                None => return *choice,
            }
        }
        unreachable!("the draw is below the sum")
    }

    fn one_of(&mut self, names: &[String]) -> String {
        self.rng
            .choose(names)
            .expect("a cluster has members")
            .clone()
    }
}
