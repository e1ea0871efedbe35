//! Figures for `status` and the metrics.

use tidegate_node::bodies::status::{Mirror, MirrorTotals, Mirrors};

/// Mirrors that `/status` names.
const LISTED_MAX: usize = 10;

/// Of a node, since it started.
#[derive(Debug, Clone, Default)]
pub struct Report {
    /// Those that have sent the most come first.
    pub mirrors: Vec<Mirror>,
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
    pub fn status(mut self, may_know: impl Fn(&str) -> bool) -> Option<Mirrors> {
        let (count, bytes) = (self.mirrors.len(), self.bytes());
        self.mirrors.retain(|it| may_know(&it.database));
        self.mirrors.truncate(LISTED_MAX);
        let totals = MirrorTotals {
            count,
            bytes,
            builds: self.builds,
            differences: self.differences,
            downloads: self.downloads,
            sent_bytes: self.sent_bytes,
        };
        (self.builds > 0).then_some(Mirrors {
            mirrors: self.mirrors,
            totals: Some(totals),
        })
    }

    /// For the `/status` of one database, if it has a mirror.
    pub fn status_of(&self, database: &str) -> Option<Mirrors> {
        let own = self
            .mirrors
            .iter()
            .filter(|it| it.database == database)
            .min_by_key(|it| it.idle_seconds)?;
        Some(Mirrors {
            mirrors: vec![own.clone()],
            totals: None,
        })
    }
}
