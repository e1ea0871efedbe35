//! The kind of cluster that a seed chooses.

use std::fmt;

use anyhow::{Result, ensure};

use super::plan::{Course, Dense, Offer, Plan, can_overlap};
use crate::checker::guarantees::Promise;
use crate::node::binary;
use crate::rng::Rng;
use crate::sizes::number;

/// A node that has lost its client unawares must not hold up a compaction for the default ten minutes.
const STREAMING_FLAGS: &str =
    "--result-bytes-max=1MiB --streaming-bytes-max=1GiB --streaming-idle=10s";
/// In a soak, the nodes' periodic work runs every few minutes.
const SOAK_FLAGS: &str = "--proof-renewal=2m --checkpoint-bytes=1MiB --backup-base-every=2m \
    --backup-exam-every=4m --backup-keep=5m";

/// A leg of a tour asks this of its cluster.
#[derive(Debug, Clone, Copy)]
pub(super) struct Needs {
    pub nodes: usize,
    pub has_witness: bool,
    pub has_damage: bool,
    pub has_outage: bool,
}

/// What kind of cluster it is.
#[derive(Debug, Clone, Copy)]
pub(super) struct Shape {
    /// One, a static pair, or the members of a managed cluster.
    pub nodes: usize,
    pub has_witness: bool,
    pub ack: u64,
    pub has_archive: bool,
    pub is_store_slow: bool,
    pub is_concurrent: bool,
    pub has_databases: bool,
    /// There are two such clusters.
    pub has_shards: bool,
    /// Members have priorities, and switch back.
    pub has_priorities: bool,
    /// Nodes compact by themselves.
    pub compacts: bool,
    /// Embedded replicas sync.
    pub syncs: bool,
    /// Nodes have certificates and a token.
    pub is_secure: bool,
    /// Disks damage files.
    pub has_damage: bool,
    /// No node has an option of safety. The defaults of the release under test give at least `ack`.
    pub has_defaults: bool,
    /// Nodes of the release under test have `--overlap-syncs`, and their disks may lose power.
    pub overlaps: bool,
    /// Nodes run in cgroups, behind this program.
    pub proxy: Option<&'static str>,
    pub dense: Option<Dense>,
    pub course: Course,
    /// What the release offers with which the nodes begin.
    pub offer: Offer,
}

impl Shape {
    pub fn of(plan: &Plan, leg: Option<Needs>, rng: &mut Rng) -> Result<Self> {
        let (offer, seed) = (plan.offer()?, plan.own_seed());
        ensure!(
            offer >= Offer::Db || !plan.has_shards,
            "this release has no shards"
        );
        let shape = match plan.dense {
            Some(dense) => Self::of_dense(rng, dense, plan),
            None if plan.course != Course::Random || plan.is_contained => {
                Self::planned(plan, leg.map_or(3, |it| it.nodes), rng)
            }
            None if plan.has_shards => Self::of_shards(rng),
            None => Self::choose(rng, plan.has_databases),
        };
        let is_needed =
            matches!(plan.dense, Some(Dense::Outages(_))) || leg.is_some_and(|it| it.has_outage);
        // A generator of its own leaves the seed's other choices as they are.
        let is_chosen = is_needed || Rng::new(seed.rotate_left(32)).percent(50);
        let is_full = std::env::var("TIDEGATE_SYNCHRONOUS")
            .ok()
            .is_none_or(|it| it == "full");
        let overlaps =
            is_chosen && is_full && shape.is_managed() && shape.ack > 0 && can_overlap(&binary()?)?;
        ensure!(overlaps || !is_needed, "outages need --overlap-syncs");
        let shape = shape.with_options(seed, offer);
        // A static pair may go on alone, so no write is certain to have a second copy.
        let by_default = if shape.is_managed() {
            shape.nodes as u64 / 2
        } else {
            0
        };
        // The checks of shards allow no loss in a failover, which the defaults of an earlier release do not promise.
        let needs_options = shape.has_shards && plan.from.is_some();
        Ok(Self {
            overlaps,
            has_defaults: shape.ack == by_default
                && !needs_options
                && Rng::new(seed.rotate_left(48)).percent(85),
            proxy: shape.choose_proxy(plan),
            has_witness: shape.has_witness || leg.is_some_and(|it| it.has_witness),
            has_damage: shape.has_damage || leg.is_some_and(|it| it.has_damage),
            ..shape
        })
    }

    /// A generator of its own leaves the seed's other choices as they are.
    fn choose_proxy(self, plan: &Plan) -> Option<&'static str> {
        let is_trio = self.nodes == 3 && self.has_spare_copy() && !self.has_shards;
        let is_random = self.course == Course::Random && self.dense.is_none();
        let is_current = plan.from.is_none() && self.offer >= Offer::Compare;
        let is_drawn = Rng::new(plan.seed.rotate_left(16)).percent(25);
        let is_contained = plan.is_contained || (is_trio && is_random && is_current && is_drawn);
        is_contained.then_some(["nginx", "haproxy"][(plan.seed % 2) as usize])
    }

    /// The kinds of cluster among which a tour is dealt.
    pub fn of_tour(plan: &Plan, offer: Offer, overlaps: bool) -> Vec<Self> {
        let sizes: &[usize] = if plan.has_shards { &[3] } else { &[3, 1, 2] };
        let shape = |nodes: &usize| Self {
            overlaps: overlaps && *nodes == 3,
            ..Self::planned(plan, *nodes, &mut Rng::new(0)).with_options(0, offer)
        };
        sizes.iter().map(shape).collect()
    }

    /// A cluster that can have every fault and procedure that is possible with so many nodes.
    fn planned(plan: &Plan, nodes: usize, rng: &mut Rng) -> Self {
        Self {
            nodes,
            ack: u64::from(nodes > 1),
            has_witness: false,
            has_archive: true,
            is_store_slow: false,
            has_shards: plan.has_shards,
            course: plan.course,
            ..Self::choose(rng, plan.has_databases || plan.has_shards)
        }
    }

    fn choose(rng: &mut Rng, has_databases: bool) -> Self {
        let nodes = [1, 1, 1, 2, 2, 3, 3, 3, 3, 3, 3, 5][rng.below(12) as usize];
        let ack = match nodes {
            1 => 0,
            5 => 1 + u64::from(rng.percent(75)),
            2 => u64::from(rng.percent(25)),
            _ => u64::from(rng.percent(80)),
        };
        Self {
            nodes,
            ack,
            has_witness: nodes == 3 && rng.percent(20),
            has_archive: nodes == 1 || rng.percent(85),
            is_store_slow: rng.percent(30),
            is_concurrent: rng.percent(50),
            has_databases,
            has_shards: false,
            has_priorities: false,
            compacts: false,
            syncs: false,
            is_secure: false,
            has_damage: false,
            has_defaults: false,
            overlaps: false,
            proxy: None,
            dense: None,
            course: Course::Random,
            offer: Offer::Serve,
        }
    }

    fn of_shards(rng: &mut Rng) -> Self {
        Self {
            nodes: 3,
            ack: 1,
            has_witness: false,
            has_archive: true,
            has_shards: true,
            ..Self::choose(rng, true)
        }
    }

    fn of_dense(rng: &mut Rng, dense: Dense, plan: &Plan) -> Self {
        let any = Self::choose(rng, plan.has_databases);
        let nodes = match dense {
            Dense::Damages(_) | Dense::Outages(_) => 3,
            Dense::Crashes(_) => any.nodes.min(3),
        };
        Self {
            nodes,
            ack: u64::from(nodes > 1),
            has_witness: any.has_witness && matches!(dense, Dense::Outages(_)),
            has_archive: rng.percent(40) || plan.course != Course::Random,
            course: plan.course,
            is_store_slow: false,
            dense: Some(dense),
            ..any
        }
    }

    /// Turns options on, and leaves out what the release lacks. The seed's other choices stay as they are.
    fn with_options(self, seed: u64, offer: Offer) -> Self {
        let is_soak = self.course == Course::Soak;
        let is_drawn = self.course == Course::Random && self.dense.is_none();
        let acts_alone = offer >= Offer::Db && self.dense.is_none() && !is_soak;
        let has_archive = self.has_archive && offer >= Offer::Backup;
        Self {
            has_archive,
            has_witness: self.has_witness && offer >= Offer::Backup,
            is_concurrent: self.is_concurrent && offer >= Offer::Changes,
            has_databases: self.has_databases && offer >= Offer::Db,
            has_priorities: acts_alone && self.is_managed() && seed % 2 == 1,
            syncs: offer >= Offer::Db,
            compacts: acts_alone && seed % 4 >= 2,
            is_secure: offer >= Offer::Backup && (seed % 5 == 4 || is_soak),
            has_damage: is_drawn && seed % 10 >= 6 && (has_archive || self.nodes > 1),
            offer,
            ..self
        }
    }

    /// The flags that all nodes have, apart from those that name files and addresses.
    pub fn flags(self) -> Vec<&'static str> {
        let (is_dense, is_soak) = (self.dense.is_some(), self.course == Course::Soak);
        let restores = self.nodes == 1 && self.has_archive && self.offer >= Offer::Changes;
        let all = [
            (self.is_concurrent, "--transactions=concurrent"),
            (self.has_priorities, "--priority=n2=2 --priority=n3=1"),
            (self.has_priorities, "--priority=n5=3"),
            (self.has_priorities, "--switch-back-after=3s"),
            (self.syncs, "--sync-enabled"),
            (self.has_long_jobs(), STREAMING_FLAGS),
            (self.compacts, "--compaction-free-percent=1"),
            (self.compacts, "--compaction-free-min=4KiB"),
            (self.is_managed(), "--mode=managed"),
            (is_dense || self.has_damage, "--checkpoint-bytes=160KiB"),
            (restores, "--backup-restore-if-empty"),
            (self.has_archive, "--backup-every=1s"),
            (
                self.has_archive && !is_dense && !is_soak,
                "--backup-base-every=8s",
            ),
            (is_soak, SOAK_FLAGS),
        ];
        let chosen = all.into_iter().filter(|(is_on, _)| *is_on);
        chosen.flat_map(|(_, flags)| flags.split(' ')).collect()
    }

    /// Returns the flags that say what a write waits for.
    pub fn safety_flags(self, is_earlier_release: bool) -> Vec<String> {
        if self.has_defaults {
            return Vec::new();
        }
        let overlaps = self.overlaps && !is_earlier_release;
        let mut flags = vec![
            format!("--ack={}", self.ack),
            format!("--overlap-syncs={overlaps}"),
        ];
        flags.extend(
            self.has_witness
                .then(|| "--ack-when-alone=go_on".to_owned()),
        );
        flags
    }

    /// Returns what the settings promise. An earlier release has `ack = 0` by default.
    pub fn promise(self, has_earlier_release: bool) -> Promise {
        match self.has_defaults {
            _ if self.nodes == 1 => Promise::Synchronous,
            true if has_earlier_release => Promise::Asynchronous,
            _ if self.ack > 0 => Promise::Synchronous,
            true => Promise::WhileAttached,
            false => Promise::Asynchronous,
        }
    }

    /// The lease in seconds, or zero for the daemon's own. A busy machine needs a longer one.
    pub fn lease(self) -> u64 {
        let is_busy = self.has_shards || self.dense.is_some();
        number("TIDEGATE_TEST_DRILL_LEASE", 3 * u64::from(is_busy))
    }

    /// The writers pause longer.
    pub fn has_light_load(self) -> bool {
        self.has_shards || self.dense.is_some() || self.course != Course::Random
    }

    /// Transfers over MySQL write receipts.
    pub fn has_receipts(self) -> bool {
        self.offer >= Offer::Db && self.dense.is_none()
    }

    /// Triggers stamp the receipts. No member ever runs a release that would skip them.
    pub fn has_stamps(self) -> bool {
        self.has_receipts() && self.offer >= Offer::Compare
    }

    /// Streamed results and backfills run beside the episodes.
    pub fn has_long_jobs(self) -> bool {
        self.offer >= Offer::Backfill && self.dense.is_none() && self.course != Course::Short
    }

    /// The cluster must survive one damaged copy by itself.
    pub fn has_spare_copy(self) -> bool {
        self.is_managed() && !self.has_witness && self.ack > 0
    }

    /// Any majority of the members can elect a primary without the others, and so begin a second history.
    pub fn can_have_rivals(self) -> bool {
        self.has_spare_copy() && self.ack >= self.nodes as u64 / 2 && !self.has_shards
    }

    /// The disks need a cache that a power cut can lose.
    pub fn loses_power(self) -> bool {
        match self.dense {
            Some(dense) => !matches!(dense, Dense::Damages(_)),
            None if matches!(self.course, Course::Short | Course::Soak) => false,
            None => self.overlaps && !self.has_shards,
        }
    }

    pub fn is_managed(self) -> bool {
        self.nodes > 2
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.has_shards {
            write!(f, "two shards of ")?;
        }
        match (self.nodes, self.has_witness) {
            (1, _) => write!(f, "one node")?,
            (2, _) => write!(f, "static pair, ack {}", self.ack)?,
            (_, true) => write!(f, "two nodes and a witness, ack {}", self.ack)?,
            (nodes, false) => write!(f, "{nodes} members, ack {}", self.ack)?,
        }
        if self.has_defaults {
            write!(f, ", default settings")?;
        }
        if self.is_concurrent {
            write!(f, ", concurrent")?;
        }
        if self.has_priorities {
            write!(f, ", priorities")?;
        }
        if self.overlaps {
            write!(f, ", overlapping syncs")?;
        }
        if let Some(proxy) = self.proxy {
            write!(f, ", in cgroups behind {proxy}")?;
        }
        if self.is_secure {
            write!(f, ", TLS and tokens")?;
        }
        if self.has_damage {
            write!(f, ", damage")?;
        }
        if self.compacts {
            write!(f, ", automatic compaction")?;
        }
        match (self.has_archive, self.is_store_slow) {
            (false, _) => write!(f, ", no archive"),
            (true, true) => write!(f, ", slow store"),
            (true, false) => Ok(()),
        }
    }
}
