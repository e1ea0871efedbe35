//! Figures for `status` and the metrics.

use serde::Serialize;
use serde_json::{Value, json};

/// Mirrors that `/status` names.
const LISTED_MAX: usize = 10;

/// Of a node, since it started.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Report {
    /// Those that have sent the most come first.
    pub mirrors: Vec<MirrorReport>,
    /// Mirrors that were built.
    pub builds: u64,
    /// Mirrors that were found to differ from their databases.
    pub differences: u64,
    /// Large responses under way.
    pub downloads: usize,
    /// Bytes of pages that were sent.
    pub sent_bytes: u64,
}

impl Report {
    /// Of all mirrors on disk.
    pub fn bytes(&self) -> u64 {
        self.mirrors.iter().map(|it| it.bytes).sum()
    }

    /// For `/status`, once a mirror was built. It names only the databases that the caller `may_know`.
    pub fn status(mut self, may_know: impl Fn(&str) -> bool) -> Option<Value> {
        let (count, bytes) = (self.mirrors.len(), self.bytes());
        self.mirrors.retain(|it| may_know(&it.database));
        self.mirrors.truncate(LISTED_MAX);
        let mut status = json!(self);
        (status["count"], status["bytes"]) = (count.into(), bytes.into());
        (self.builds > 0).then_some(status)
    }

    /// For the `/status` of one database, if it has a mirror.
    pub fn status_of(&self, database: &str) -> Option<Value> {
        let own = self
            .mirrors
            .iter()
            .filter(|it| it.database == database)
            .min_by_key(|it| it.idle_seconds)?;
        Some(json!({"mirrors": [own]}))
    }
}

/// Of one database.
#[derive(Debug, Clone, Serialize)]
pub struct MirrorReport {
    /// Its name.
    pub database: String,
    /// See `GET /info`.
    pub generation: u32,
    /// On disk, with its write-ahead log.
    pub bytes: u64,
    /// Bytes of pages that were sent.
    pub sent_bytes: u64,
    /// Since the last request.
    pub idle_seconds: u64,
}
