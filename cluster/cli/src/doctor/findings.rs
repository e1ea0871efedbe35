//! What a rule can find.

use std::collections::BTreeSet;

use clap::ValueEnum;
use serde::Serialize;

/// The worst level comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Level {
    /// Data can be lost or read by strangers, or something has already failed.
    Critical,
    Warning,
    /// A fact could not be learnt.
    Unknown,
    /// Notes are listed apart from the findings, and do not change the exit code.
    Note,
}

/// Findings of one level are shown in this order, which is also that of docs/production.md.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum Check {
    Nodes,
    Backup,
    Copies,
    Tokens,
    Tls,
    Encryption,
    Expiry,
    Failover,
    Lease,
    Restore,
    Scrub,
    Disk,
    Limits,
    Settings,
    Versions,
    Shards,
}

#[derive(Serialize)]
pub(super) struct Finding {
    pub level: Level,
    pub check: Check,
    /// The set is empty if the finding concerns the cluster as a whole.
    pub nodes: BTreeSet<String>,
    pub problem: String,
    pub remedy: String,
}

/// The findings of one check.
pub(super) struct Findings {
    pub check: Check,
    pub all: Vec<Finding>,
}

impl Findings {
    /// Nodes that have the same problem share one finding.
    pub fn add(&mut self, level: Level, node: Option<&str>, problem: &str, remedy: &str) {
        let nodes = node.map(str::to_owned);
        match self
            .all
            .iter_mut()
            .find(|it| it.level == level && it.problem == problem)
        {
            Some(same) => same.nodes.extend(nodes),
            None => self.all.push(Finding {
                level,
                check: self.check,
                nodes: nodes.into_iter().collect(),
                problem: problem.to_owned(),
                remedy: remedy.to_owned(),
            }),
        }
    }
}

/// Rounds a time for people.
pub(super) fn span(seconds: f64) -> String {
    match seconds {
        ..2.0 => format!("{:.0} ms", (seconds.max(0.0) * 1e3).ceil()),
        2.0..120.0 => format!("{seconds:.0} s"),
        120.0..7_200.0 => format!("{:.0} min", seconds / 60.0),
        7_200.0..172_800.0 => format!("{:.0} h", seconds / 3_600.0),
        _ => format!("{:.0} days", seconds / 86_400.0),
    }
}
