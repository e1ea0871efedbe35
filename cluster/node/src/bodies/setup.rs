//! The field `setup` of `/status?setup`, which holds the settings and limits that `tidegate doctor` judges.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// An interval is `None` if its schedule is turned off.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Setup {
    pub ack: u64,
    pub goes_on_alone: bool,
    pub syncs_commits: bool,
    pub lease_seconds: f64,
    pub insecure_listen: bool,
    pub archives: bool,
    pub encrypts: bool,
    /// This field and the next are left out without an archive, and are null if the node cannot read it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub archive: Option<Option<Archive>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bucket_is_versioned: Option<Option<bool>>,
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
    pub system_cpus: f64,
    pub shortages: Vec<String>,
    pub databases_max: usize,
    pub digests: BTreeMap<String, u32>,
    pub data_in_memory: bool,
    pub recent_epochs: Option<RecentEpochs>,
    pub damage_found_ms: Option<i64>,
    pub now_ms: i64,
}

/// These epochs began within the last day.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct RecentEpochs {
    pub count: usize,
    pub last_ms: i64,
}

/// A node has read these facts from the archive of `default`.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Archive {
    /// This is `None` until a restore verification has passed.
    pub verified_ms: Option<i64>,
    /// The archive is on the file system of the data directory.
    pub shares_volume: bool,
}
