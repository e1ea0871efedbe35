//! The drill: a cluster under load while faults and the manual's procedures meet.
//!
//! A seed chooses the cluster's shape, and then a few episodes. In each, faults strike, and the operator carries out a
//! procedure while they last; another fault may interrupt it. After most episodes the faults end, the manual's steps
//! must make every node ready, and the [checker](crate::checker::guarantees) gets the rows. A seed repeats the choices,
//! not the timing. A tour has every fault and every procedure, and leaves only their meetings to the seed.
//!
//! | module | contents |
//! |---|---|
//! | `shape`, `site`, `security` | the kind of cluster, its machines, processes and the store |
//! | `load`, `readers`, `receipts`, `stamps`, `consumer`, `keyed`, `syncers`, `pusher`, `tls` | the clients |
//! | `tenants` | named databases, their clients and their operators |
//! | `containers`, `balancer`, `bulk` | nodes in cgroups, the proxy before them, and its clients |
//! | `shards` | a second shard, moves and reclaims |
//! | `faults`, `slowness`, `outages` | what strikes, and how it ends |
//! | `streams`, `backfills` | long jobs that the faults interrupt |
//! | `damage`, `canaries` | damaged files, and the rows that show whether the damage has spread |
//! | `rollbacks` | disks that go back to a snapshot or to a copy |
//! | `rivals` | two histories that meet |
//! | `dense` | many damages or crashes in a row |
//! | `route`, `tour` | the legs of a tour, and how one is played |
//! | `soak`, `usage` | a long run, and its use of resources |
//! | `tally`, `report` | what has happened, and what was due |
//! | `plan`, `playing`, `update` | what is to be played, its set-up, what an earlier release lacks, and the update from it |
//! | `procedures`, `emergencies`, `stalls` | what the operator does: a new feature adds its operations here |
//! | `inspection`, `restores` | what is read for the checker |

mod backfills;
mod balancer;
mod brake;
mod bulk;
mod canaries;
mod clock;
mod consumer;
mod containers;
mod damage;
mod dense;
mod emergencies;
mod faults;
mod inspection;
mod keyed;
mod load;
mod outages;
mod plan;
mod playing;
mod procedures;
mod pusher;
mod readers;
mod receipts;
mod report;
mod restores;
mod rivals;
mod rollbacks;
mod route;
mod security;
mod shape;
mod shards;
mod site;
mod slowness;
mod soak;
mod stalls;
mod stamps;
mod streams;
mod syncers;
mod tally;
mod tenants;
mod tls;
mod tour;
mod update;
mod usage;

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;

use crate::checker::guarantees::{Checker, Keys, LATE};
use crate::lab::DelayLine;
use crate::rng::Rng;
use crate::sizes::sized;
use faults::Fault;
use load::Load;
use plan::Offer;
pub use plan::{Course, Dense, Plan, Share};
pub use playing::play;
use procedures::Procedure;
use shape::Shape;
use site::Site;
pub use tally::Tally;
use tenants::{Customers, Tenants};

/// A drill under way.
struct Drill {
    site: Site,
    load: Load,
    keyed: Option<keyed::Keyed>,
    pusher: pusher::Pusher,
    tenants: Option<Arc<Tenants>>,
    customers: Option<Customers>,
    bulk: Option<Arc<bulk::Bulk>>,
    checker: Checker,
    /// Of the present episode, so that timing in one does not change the choices of the next.
    rng: Rng,
    /// Slowness and long jobs draw from this, so a seed's other choices are the same on a release that lacks them.
    side_seeds: Rng,
    delay_line: Option<DelayLine>,
    streaming: Option<streams::Streaming>,
    backfill: Option<backfills::Backfill>,
    began: Instant,
    steps: Vec<String>,
    /// This file in the lab has the steps even of a drill that is killed.
    journal: std::fs::File,
    /// No fault interrupts a procedure.
    is_spared: bool,
    had_long_jobs: bool,
    usage: usage::Usage,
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
    /// The cluster, and the rows that its archive held when that history was discarded.
    discarded: Option<(String, Keys)>,
    /// What the daemon under test offers.
    newest: Offer,
    tally: Tally,
    /// The latest damage, crash or procedure.
    latest: String,
    /// So many bytes of each node's log may report damage.
    alarms_read: BTreeMap<String, usize>,
}

/// Tells whether this machine has the daemon of a released commit.
pub fn has_release(commit: &str) -> bool {
    let all = crate::data::outside("TIDEGATE_TEST_RELEASED", "released");
    all.join(commit).join("tidegate.xz").exists()
}

/// Rewords the expired waits in a text, so that the test runner does not take them for the only cause of a failure.
pub fn without_lateness(text: &str) -> String {
    text.replace(LATE, "expired wait")
}

impl Drill {
    async fn new(dir: &Path, shape: Shape, plan: &Plan) -> Result<Self> {
        let began = Instant::now();
        let tenants = match shape.has_databases && shape.dense.is_none() {
            true => Some(Tenants::new(dir, shape.has_shards, began).await?),
            false => None,
        };
        let site = Site::new(dir, shape, plan.from.as_deref()).await?;
        let mut checker = Checker::new(shape.promise(plan.from.is_some()));
        for node in site.outdated() {
            checker.may_lag_until(&node, Duration::MAX);
        }
        Ok(Self {
            load: Load::new(site.targets(), began),
            keyed: keyed::Keyed::choose(plan.own_seed(), shape.offer)
                .filter(|_| shape.dense.is_none()),
            pusher: pusher::Pusher::default(),
            tenants,
            customers: None,
            bulk: None,
            checker,
            rng: Rng::new(0),
            side_seeds: Rng::new(!plan.own_seed()),
            delay_line: None,
            streaming: None,
            backfill: None,
            began,
            steps: Vec::new(),
            journal: std::fs::File::create(dir.join("steps"))?,
            is_spared: false,
            had_long_jobs: false,
            usage: usage::Usage::default(),
            faults: Vec::new(),
            disturbed: Duration::ZERO,
            calm: Duration::ZERO,
            has_lost_disk: false,
            is_damaged: false,
            discarded: None,
            newest: Offer::of(&crate::node::binary()?)?,
            tally: Tally::default(),
            latest: "the start".to_owned(),
            alarms_read: BTreeMap::new(),
            site,
        })
    }

    async fn run_randomly(&mut self, seeds: &mut Rng) -> Result<()> {
        let (shape, episodes) = (self.site.shape, sized(3, 5, 15));
        for episode in 1..=episodes {
            self.rng = Rng::new(seeds.next_u64());
            let is_updated = self.site.outdated().is_empty();
            if shape.has_damage && is_updated {
                self.damage().await?;
                if !self.checker.is_content() {
                    break;
                }
                self.settle().await?;
                self.rng = Rng::new(seeds.next_u64());
            }
            let procedure = match is_updated || episode % 2 == 0 {
                true => self.choose_procedure(),
                false => Procedure::RollingUpdate,
            };
            self.episode(procedure, episode == episodes || shape.has_damage)
                .await?;
        }
        Ok(())
    }

    async fn start_other_clients(&mut self, seed: u64) -> Result<()> {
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
            let is_light = self.site.shape.course != Course::Random;
            tenants.start(&self.site.targets(), &self.load.turn, is_light, seed);
            if plan::can_sign_up(&crate::node::binary()?)? {
                self.customers = Some(Customers::new(tenants, &self.site.dir, seed)?);
            }
        }
        if self.site.shape.proxy.is_some() {
            self.start_bulk(seed).await?;
            self.load.readers.use_proxy();
            self.tenants.iter().for_each(|it| it.readers.use_proxy());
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
        Ok(())
    }

    async fn episode(&mut self, procedure: Procedure, must_settle: bool) -> Result<()> {
        self.latest = format!("{procedure:?}");
        let settles = self.rng.percent(70) || must_settle || procedure.needs_settling();
        // Named databases need some time without faults, for forks and restores to succeed.
        self.pause(if self.tenants.is_some() {
            10_000
        } else {
            2_000
        })
        .await;
        self.maybe_slow_down().await?;
        self.begin_long_jobs().await;
        self.begin_customer_orders();
        for _ in 0..self.rng.below(3) {
            self.strike().await?;
            self.pause(4_000).await;
        }
        self.let_faults_work().await?;
        self.operate(procedure).await?;
        if !settles {
            return Ok(());
        }
        self.settle().await?;
        // These draws are the episode's last, so they change none of its other choices.
        if self.site.shape.loses_power() && self.site.outdated().is_empty() && self.rng.percent(30)
        {
            self.outage().await?;
            self.settle().await?;
        }
        Ok(())
    }

    /// Carries a procedure out on either shard.
    async fn operate(&mut self, procedure: Procedure) -> Result<()> {
        self.inspect_archive().await?;
        let shard = self.any_shard();
        self.site
            .turn_to(if procedure.needs_default() { 0 } else { shard });
        self.carry_out(procedure).await?;
        self.site.turn_to(0);
        self.disturbed = self.now();
        Ok(())
    }

    /// The jobs get a head start, so that the next fault or procedure meets them half-way.
    async fn begin_long_jobs(&mut self) {
        if self.site.shape.has_long_jobs() {
            self.maybe_begin_stream();
            self.maybe_begin_backfill();
            let ms = 100 + self.side_seeds.below(600);
            tokio::time::sleep(Duration::from_millis(ms)).await;
        }
    }

    /// A generator for one decision, so that the number of its draws does not change the next one.
    fn side_choices(&mut self) -> Rng {
        Rng::new(self.side_seeds.next_u64())
    }

    fn now(&self) -> Duration {
        self.began.elapsed()
    }

    fn step(&mut self, what: impl std::fmt::Display) {
        let earlier = self.tenants.iter().flat_map(|it| it.take_steps());
        for (at, what) in earlier.chain([(self.now(), what.to_string())]) {
            let line = format!("{:7.1} s  {what}", at.as_secs_f64());
            writeln!(self.journal, "{}", without_lateness(&line)).ok();
            self.steps.push(line);
        }
    }

    fn count(&mut self, what: String) {
        self.tally.note_runs([(what, 1)]);
    }

    /// A fault or a procedure counts under its name only if it has taken effect.
    fn count_if(&mut self, has_happened: bool, what: impl std::fmt::Debug) {
        self.count(match has_happened {
            true => format!("{what:?}"),
            false => format!("{what:?}: not possible"),
        });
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
