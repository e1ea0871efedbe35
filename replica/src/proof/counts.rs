//! What is counted at both ends of a stream, for metrics. Numbers only rise, from the start of the
//! process or of following on.

use std::collections::BTreeMap;

use tidegate_engine::stats::Histogram;

use crate::proof::{PassReport, Verdict};

/// Passes that ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Passes {
    /// Those that proved equality.
    pub equal: u64,
    /// Those that found a difference.
    pub diverged: u64,
    /// Those that proved nothing.
    pub inconclusive: u64,
    /// Rows compared by all of them.
    pub rows: u64,
}

/// What a follower has taken in.
#[derive(Debug, Clone)]
pub struct Taken {
    /// Batches applied.
    pub batches: u64,
    /// Rows of those batches.
    pub rows: u64,
    /// Seconds from the newest commit of a batch, at the source, to its being durable here.
    pub apply_seconds: Histogram,
    /// Failures of the database, by the code of the error.
    pub errors: BTreeMap<&'static str, u64>,
    /// Bytes of snapshots that were installed.
    pub snapshot_bytes: u64,
    /// Seconds from asking for a snapshot until it was installed.
    pub snapshot_seconds: Histogram,
}

impl Passes {
    /// How many there were.
    pub fn ended(&self) -> u64 {
        self.equal + self.diverged + self.inconclusive
    }

    /// One ended without a report. A caller that waits for the next one counts those that end.
    pub(crate) fn note_broken_off(&mut self) {
        self.inconclusive += 1;
    }

    pub(crate) fn note(&mut self, report: &PassReport) {
        let count = match report.verdict {
            Verdict::Equal => &mut self.equal,
            Verdict::Diverged => &mut self.diverged,
            Verdict::Inconclusive => &mut self.inconclusive,
        };
        *count += 1;
        self.rows += report.rows;
    }
}

impl Default for Taken {
    fn default() -> Self {
        Self {
            batches: 0,
            rows: 0,
            apply_seconds: Histogram::of_seconds(),
            errors: BTreeMap::new(),
            snapshot_bytes: 0,
            snapshot_seconds: Histogram::of_seconds(),
        }
    }
}
