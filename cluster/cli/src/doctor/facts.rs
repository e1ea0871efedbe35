//! What has been learnt of a cluster, and what has not.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;

use crate::figures::{items, word};

pub(super) struct Cluster {
    /// The nodes that have reported. The first is the one that was addressed.
    pub nodes: Vec<Report>,
    /// The other nodes, by name.
    pub silent: BTreeMap<String, Silence>,
}

pub(super) struct Report {
    pub name: String,
    /// The body of `/status`.
    pub status: Value,
    /// A node of release 0.3.0 or earlier has none, and neither has one that is starting.
    pub setup: Option<Setup>,
    /// The time of the report, in milliseconds since 1970, by the node's clock if that is known.
    pub now_ms: i64,
}

/// Why a node has not reported.
pub(super) enum Silence {
    /// The addressed node cannot reach it.
    Down,
    /// The addressed node does not know its address.
    Unlisted,
    /// The address is that of a health listener, or one of the two nodes has no dashboard.
    NoRelay,
    Failed(String),
}

/// The field `setup` of `/status?setup`. An interval is `None` if its schedule is turned off.
#[derive(Deserialize)]
pub(super) struct Setup {
    pub ack: usize,
    pub goes_on_alone: bool,
    pub syncs_commits: bool,
    pub lease_seconds: f64,
    pub insecure_listen: bool,
    pub archives: bool,
    pub encrypts: bool,
    /// This is also `None` if the node cannot read its archive.
    pub archive: Option<Archive>,
    pub exam_every_seconds: Option<f64>,
    pub checksums: bool,
    pub scrub_every_seconds: Option<f64>,
    pub checks_indexes: bool,
    pub scrub_age_seconds: f64,
    pub awaits_first_scrub: bool,
    pub largest_named_bytes: u64,
    /// The node is unready with less free space.
    pub disk_free_min_bytes: u64,
    pub memory_bytes: Option<u64>,
    pub system_memory_bytes: u64,
    pub shortages: Vec<String>,
    pub databases_max: u64,
    /// A node of release 0.4.0 reports neither this field nor the following ones.
    #[serde(default)]
    pub digests: BTreeMap<String, u32>,
    #[serde(default)]
    pub data_in_memory: bool,
    pub system_cpus: Option<f64>,
    pub bucket_is_versioned: Option<bool>,
    pub recent_epochs: Option<RecentEpochs>,
    pub damage_found_ms: Option<i64>,
    /// Counts the long or failed waits for the turn since the node started, if its transactions are serial.
    pub turn_waits: Option<u64>,
}

/// The epochs that began within the last day.
#[derive(Deserialize)]
pub(super) struct RecentEpochs {
    pub count: u64,
    pub last_ms: i64,
}

/// What a node has read from the archive of `default`.
#[derive(Deserialize)]
pub(super) struct Archive {
    /// This is `None` until a restore verification has passed.
    pub verified_ms: Option<i64>,
    /// The archive is on the file system of the data directory.
    pub shares_volume: bool,
}

impl Cluster {
    /// Returns the status of the addressed node.
    pub fn entry(&self) -> &Value {
        &self.nodes[0].status
    }

    pub fn primaries(&self) -> usize {
        let all = self.nodes.iter();
        all.filter(|it| it.status["role"] == "primary").count()
    }

    pub fn is_managed(&self) -> bool {
        self.entry()["control"].is_object()
    }

    pub fn members(&self) -> &[Value] {
        items(&self.entry()["control"]["members"])
    }

    pub fn voters(&self) -> impl Iterator<Item = &Value> {
        self.members().iter().filter(|it| it["votes"] == true)
    }

    /// Returns what the nodes say of their peers and replicas.
    pub fn sightings(&self) -> impl Iterator<Item = &Value> {
        let lists = self
            .nodes
            .iter()
            .flat_map(|it| [&it.status["peers"], &it.status["replicas"]]);
        lists.flat_map(items)
    }

    /// Names all nodes. The address stands for the name of a peer that has never answered.
    pub fn names(&self) -> BTreeSet<String> {
        // The peers of a managed cluster may include removed members.
        let known: Vec<_> = match self.members() {
            [] => self.sightings().collect(),
            members => members.iter().collect(),
        };
        let name = |it: &Value| Some(it["node"].as_str().or(it["url"].as_str())?.to_owned());
        known
            .into_iter()
            .chain([self.entry()])
            .filter_map(name)
            .collect()
    }

    /// Returns the nodes that hold rows.
    pub fn holders(&self) -> impl Iterator<Item = &Report> {
        self.nodes
            .iter()
            .filter(|it| it.status["role"] != "witness")
    }

    /// Returns those of them whose settings are known.
    pub fn setups(&self) -> impl Iterator<Item = (&Report, &Setup)> {
        self.holders()
            .filter_map(|it| Some((it, it.setup.as_ref()?)))
    }

    /// Returns the same with the witnesses.
    pub fn all_setups(&self) -> impl Iterator<Item = (&Report, &Setup)> {
        let all = self.nodes.iter();
        all.filter_map(|it| Some((it, it.setup.as_ref()?)))
    }
}

impl Report {
    pub fn new(status: Value, now_ms: i64) -> Self {
        Self {
            name: word(&status["node"]),
            setup: Setup::deserialize(&status["setup"]).ok(),
            now_ms: status["setup"]["now_ms"].as_i64().unwrap_or(now_ms),
            status,
        }
    }

    /// Returns the readiness checks under `failing`, `alarms` or `warnings`, with their reasons.
    pub fn reasons(&self, list: &str) -> impl Iterator<Item = (&str, String)> {
        let all = self.status[list].as_object().into_iter().flatten();
        all.map(|(check, reason)| (check.as_str(), word(reason)))
    }

    pub fn has_alarm(&self, name: &str) -> bool {
        self.reasons("alarms").any(|(alarm, _)| alarm == name)
    }

    /// Returns whether the node is ready, and none of its copies is faulty.
    pub fn is_sound(&self) -> bool {
        self.status["ready"] == true
            && !self.has_alarm("damage")
            && !self.has_alarm("database_copies")
    }

    pub fn seconds_since(&self, ms: i64) -> f64 {
        self.now_ms.saturating_sub(ms) as f64 / 1e3
    }

    pub fn archives(&self) -> bool {
        self.status["backup"].is_object() || self.setup.as_ref().is_some_and(|it| it.archives)
    }
}
