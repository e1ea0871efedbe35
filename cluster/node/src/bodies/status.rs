//! The bodies of `/status`, `/lag` and `/convergence`.
//!
//! States and reasons are text here, so that a command can show those of a later release.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Object;
use super::activity::{Blocker, WriteLock};
use super::admin::Compaction;
use super::setup::Setup;
use super::summary::Summary;
use crate::status::{BackupStatus, Disk, Lag, MemberStatus, Position, Quarantine, Role, Verdict};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Status {
    pub cluster_id: String,
    pub cluster_name: String,
    pub epoch: u64,
    pub primary: Option<String>,
    pub node: String,
    pub role: Role,
    pub state: String,
    pub reason: String,
    pub detail: String,
    pub ready: bool,
    #[schemars(with = "Reasons")]
    pub failing: BTreeMap<String, String>,
    #[schemars(with = "Reasons")]
    pub alarms: BTreeMap<String, String>,
    #[schemars(with = "Reasons")]
    pub warnings: BTreeMap<String, String>,
    pub head: Position,
    pub applied_seq: u64,
    pub log: LogExtent,
    pub lag: Option<Lag>,
    pub link: Option<Link>,
    pub proof: Option<Proof>,
    pub stalled: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub damage: Option<CopyDamage>,
    pub replicas: Vec<Replica>,
    /// The members, the lease and the in-sync set of a managed cluster.
    #[schemars(with = "Option<Object>")]
    pub control: Option<Control>,
    pub peers: Vec<Peer>,
    #[schemars(with = "Option<Object>")]
    pub tls: Option<Value>,
    #[schemars(with = "Option<Object>")]
    pub client_tls: Option<Value>,
    #[schemars(with = "Option<Object>")]
    pub auth: Option<Value>,
    #[schemars(with = "Option<Object>")]
    pub backup: Option<BackupStatus>,
    /// The settings and limits that `tidegate doctor` judges. Only `?setup` adds them.
    #[schemars(with = "Object")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub setup: Option<Setup>,
    #[schemars(with = "Object")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sync: Option<Mirrors>,
    pub write_lock: Option<WriteLock>,
    pub blocker: Option<Blocker>,
    pub database: Option<DatabaseStatus>,
    #[schemars(with = "Object")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub databases: Option<Summary>,
    pub disk: Disk,
    pub quarantine: Quarantine,
    pub draining: bool,
    pub started: bool,
    pub uptime_seconds: f64,
    pub version: String,
    pub keys_fingerprint: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub oldest_release: Option<OldestRelease>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<Protocols>,
    pub time_zones: String,
}

/// A reason for each check, by its name.
#[derive(JsonSchema)]
pub struct Reasons(pub BTreeMap<String, String>);

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OldestRelease {
    pub version: String,
    pub reason: Option<String>,
    pub database: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Protocols {
    pub own: u32,
    pub lowest: u32,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LogExtent {
    pub floor_seq: u64,
    pub records: u64,
}

/// The replication stream of a replica.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Link {
    pub peer: String,
    pub attached: bool,
    pub heartbeat_age_seconds: f64,
    pub connects: u64,
    pub failures: u64,
    pub snapshots: u64,
    pub rejoins: u64,
    #[schemars(with = "Option<Object>")]
    pub transfer: Option<Transfer>,
    pub error: Option<String>,
}

/// This snapshot is on its way to the node.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Transfer {
    pub step: String,
    pub bytes: u64,
    pub total_bytes: u64,
    pub bytes_per_second: Option<f64>,
    pub seconds_left: Option<f64>,
}

/// The last consistency check.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Proof {
    pub verdict: Verdict,
    pub at_seq: u64,
    pub age_seconds: f64,
    pub detail: String,
    pub rows: u64,
    pub differing: Vec<String>,
    pub repair: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Replica {
    pub node: String,
    pub state: String,
    pub reason: String,
    pub ready: bool,
    pub received_seq: u64,
    pub applied_seq: u64,
    pub lag: Lag,
    pub heartbeat_age_seconds: f64,
    pub proof: Option<Proof>,
    pub passes: u64,
    pub pass_rows: Option<u64>,
    pub slot: Option<Slot>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub databases: Option<WorstDatabases>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Slot {
    pub state: String,
    pub from_seq: u64,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WorstDatabases {
    pub slowest: Option<String>,
    pub stalled: bool,
    pub verdict: Verdict,
    pub faulty: Option<String>,
    pub detail: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Peer {
    pub node: Option<String>,
    pub url: String,
    pub reachable: bool,
    pub role: Option<String>,
    pub state: Option<String>,
    pub epoch: u64,
    pub head_seq: Option<u64>,
    pub problem: Option<String>,
    pub also_leads: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub damaged: bool,
    pub asks_clients: Option<bool>,
    /// The version is null if the peer has never answered.
    #[schemars(extend("x-nullable" = true))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<Option<String>>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Control {
    pub epoch: u64,
    pub members: Vec<MemberStatus>,
    pub lease_remaining_seconds: Option<f64>,
    /// The writes of this epoch wait for so many replicas.
    pub ack: u64,
    pub waits_for_only: Option<u64>,
    #[serde(flatten)]
    pub probed: Option<ProbedControl>,
}

/// The control plane adds these fields once it has started.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ProbedControl {
    pub no_primary: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stand_off: bool,
    pub failover_paused: bool,
    pub joining: Option<String>,
    pub awaits_decision: bool,
    pub outranked: Option<String>,
    pub unreachable: Option<String>,
    pub removed: bool,
}

/// The control plane adds these fields to each member once it has started.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProbedMember {
    pub reachable: Option<bool>,
    pub sync_seconds: Option<f64>,
    pub round_trip_seconds: Option<f64>,
    pub never_primary: bool,
    pub priority: Option<u16>,
    pub damaged: Option<bool>,
}

/// What is wrong with this node's copy. It is absent while the copy is sound.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CopyDamage {
    pub kind: String,
    pub detail: String,
    pub found_ms: i64,
    pub advice: String,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DatabaseStatus {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub open: Option<bool>,
    pub bytes: u64,
    pub free_bytes: Option<u64>,
    pub compaction: Option<Compaction>,
}

/// These mirrors serve embedded replicas.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Mirrors {
    pub mirrors: Vec<Mirror>,
    /// The status of a named database has no totals.
    #[serde(flatten)]
    pub totals: Option<MirrorTotals>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct MirrorTotals {
    pub count: usize,
    pub bytes: u64,
    pub builds: u64,
    pub differences: u64,
    pub downloads: usize,
    pub sent_bytes: u64,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Mirror {
    pub database: String,
    /// `GET /info` names the same generation.
    pub generation: u32,
    /// The size on disk includes the write-ahead log.
    pub bytes: u64,
    pub sent_bytes: u64,
    pub idle_seconds: u64,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Lags {
    pub cluster_id: String,
    pub epoch: u64,
    pub primary: Option<String>,
    pub head: Position,
    pub replicas: Vec<Replica>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Convergence {
    pub cluster_id: String,
    pub epoch: u64,
    pub verdict: Verdict,
    pub replicas: Vec<ReplicaProof>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReplicaProof {
    pub node: String,
    pub proof: Option<Proof>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub databases: Option<WorstDatabases>,
}

impl Status {
    /// Returns the name of the node's shard, if there are shards.
    pub fn shard(&self) -> Option<&str> {
        Some(&self.databases.as_ref()?.shard.as_ref()?.name)
    }

    /// Returns the named database that the request has selected.
    pub fn selected(&self) -> Option<&str> {
        self.database.as_ref()?.name.as_deref()
    }

    /// Returns no members in a static cluster.
    pub fn members(&self) -> &[MemberStatus] {
        self.control.as_ref().map_or(&[], |it| &it.members)
    }

    pub fn probed(&self) -> Option<&ProbedControl> {
        self.control.as_ref()?.probed.as_ref()
    }
}

impl Peer {
    /// Returns the version that the peer has last reported.
    pub fn release(&self) -> Option<&str> {
        self.version.as_ref()?.as_deref()
    }
}

impl Replica {
    pub fn is_disconnected(&self) -> bool {
        self.state == "disconnected"
    }

    /// Tells whether it cannot apply a batch. Its primary sees it as disconnected then.
    pub fn is_stalled(&self) -> bool {
        self.reason == "apply"
    }
}
