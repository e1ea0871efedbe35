//! The bodies of the commands for a node, for its files and for its archive.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::status::Role;

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Message {
    pub message: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Forget {
    pub node: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Switchover {
    /// The default is the best replica.
    pub to: Option<String>,
    #[serde(default)]
    pub accept_loss: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Drain {
    /// Ends the drain.
    pub off: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Recovery {
    pub accept_loss: bool,
    pub dry_run: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RecoveryPlan {
    pub message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub survivors: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<u64>,
}

/// Unless `archives` is 0, the destination `discarded` holds the other history, which ends at `discarded_ms`.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TakenBack {
    pub message: String,
    pub archives: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub discarded: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub discarded_ms: Option<i64>,
}

/// `progress` is a line for people. It is null when no node reports such work.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CopyProgress {
    pub progress: Option<String>,
}

/// A backup that is still running has only `message`.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Backup {
    pub message: String,
    #[serde(flatten)]
    pub base: Option<BaseBackup>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub database: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub databases: Option<usize>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct BaseBackup {
    pub cluster: String,
    pub position: u64,
    pub epoch: u64,
    pub committed_ms: i64,
    pub bytes: u64,
    pub rows: u64,
    pub place: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ScrubOrder {
    pub database: Option<String>,
    pub all: bool,
    pub pages_only: bool,
    pub accept: bool,
    pub bytes_per_second: Option<u64>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Scrub {
    pub id: i64,
    /// The last step is `done`.
    pub step: String,
    pub database: Option<String>,
    pub seconds_left: Option<u64>,
    pub bytes: u64,
    pub expected_bytes: u64,
    pub took_ms: u64,
    pub databases: usize,
    pub sound: usize,
    pub damaged: usize,
    pub unfinished: usize,
    pub accepted: usize,
    pub read_bytes: u64,
    pub new_checksums: u64,
    pub edits: Vec<ScrubEdit>,
    pub findings: Vec<ScrubFinding>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ScrubEdit {
    pub database: String,
    pub detail: String,
    pub restore_at: String,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ScrubFinding {
    pub database: String,
    pub kind: Option<String>,
    pub detail: Option<String>,
    pub pages: Vec<u64>,
    pub damaged_pages: u64,
    pub error: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct CompactionLimits {
    pub max_pause_ms: Option<u64>,
    pub wait_ms: Option<u64>,
    pub max_wal_bytes: Option<u64>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Compaction {
    pub id: u64,
    /// The last step is `done` or `failed`.
    pub step: String,
    pub bytes: u64,
    pub expected_bytes: u64,
    pub passes: u32,
    pub bytes_before: u64,
    pub bytes_after: Option<u64>,
    pub longest_pause_ms: u64,
    pub took_ms: u64,
    pub message: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct History {
    pub cluster_id: String,
    pub node: String,
    pub role: Role,
    pub epochs: Vec<Epoch>,
    pub openings: Vec<EpochRecord>,
    pub quarantine: Vec<QuarantineFile>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Epoch {
    pub epoch: u64,
    /// This node is the primary of the epoch.
    pub node: String,
    pub first_seq: u64,
    /// The time is in milliseconds since 1970, by the clock of that node.
    pub opened_ms: i64,
    /// The text says why the epoch was opened, and what was lost.
    pub why: String,
    /// The primary was started so often in the epoch, the first time included.
    pub starts: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct EpochRecord {
    pub epoch: u64,
    pub node: String,
    pub first_seq: u64,
    pub opened_ms: i64,
    pub why: String,
    pub nonce: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct QuarantineFile {
    pub file: String,
    pub transactions: u64,
    pub statements: u64,
    pub rows: u64,
    pub deleted: u64,
}

impl Backup {
    pub fn new(message: String, base: Option<BaseBackup>) -> Self {
        Self {
            message,
            base,
            ..Self::default()
        }
    }
}

impl Compaction {
    pub fn has_ended(&self) -> bool {
        matches!(self.step.as_str(), "done" | "failed")
    }
}
