//! The state of continuous backup, as a node reports it.

use std::time::Instant;

use serde::{Deserialize, Serialize};

use crate::archive_end::ArchiveEnd;

/// What a node says of the archive.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupStatus {
    /// This node writes it.
    pub writes: bool,
    /// Its newest position, as far as this node has it too.
    pub position: u64,
    /// Every second up to here can be restored, in milliseconds since 1970; zero before the first base.
    pub recoverable_ms: i64,
    /// It lacks something, and has not gone on since.
    #[serde(skip)]
    pub still_since: Option<Instant>,
    /// When it was last restored and compared, in milliseconds since 1970; before the first time, when it began.
    pub proven_ms: i64,
    /// Why it does not go on, or what is wrong with it.
    pub problem: Option<String>,
}

impl From<&BackupStatus> for ArchiveEnd {
    fn from(status: &BackupStatus) -> Self {
        Self {
            position: status.position,
            still_since: status.still_since,
        }
    }
}
