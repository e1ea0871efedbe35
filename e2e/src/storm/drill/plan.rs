//! What is to be played, and what the daemon offers for it.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::str::FromStr;

use anyhow::{Context, Result};

use crate::node::binary;

/// What is to be played.
#[derive(Debug, Clone, Default)]
pub struct Plan {
    /// All choices are made from this number.
    pub seed: u64,
    /// There are named databases beside `default`.
    pub has_databases: bool,
    /// There are two shards, between which named databases move.
    pub has_shards: bool,
    /// The nodes begin with this daemon, and are updated.
    pub from: Option<PathBuf>,
    /// These faults take the place of the episodes.
    pub dense: Option<Dense>,
    /// This directory gets the steps of any seed, and the logs, the data and the archive of a failed one.
    pub keep_in: Option<PathBuf>,
    /// How the faults and procedures are chosen.
    pub course: Course,
    /// This leg of a tour is played. The first is 0.
    pub leg: usize,
    /// Three members run in cgroups behind a proxy, whatever the seed.
    pub is_contained: bool,
}

/// How the faults and procedures are chosen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Course {
    /// The seed draws them.
    #[default]
    Random,
    /// Each one of this share must happen.
    Tour(Share),
    /// A few fixed ones must happen, under a load that an unoptimized daemon can bear.
    Short,
    /// Switchovers, compactions and failovers take turns for a long time.
    Soak,
}

/// One of several shares that together make a tour, written as in `2/3`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Share {
    pub(super) number: usize,
    pub(super) of: usize,
}

impl FromStr for Share {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.split_once('/').map(|it| (it.0.parse(), it.1.parse())) {
            Some((Ok(number @ 1..), Ok(of @ 1..=8))) if number <= of => Ok(Self { number, of }),
            _ => Err("write 2/3 for the second of three shares; there are at most 8"),
        }
    }
}

impl Plan {
    /// The seed, and the leg if there may be several.
    pub fn name(&self) -> String {
        match (self.course, self.dense) {
            (Course::Tour(_), None) => format!("{} leg {}", self.seed, self.leg),
            _ => self.seed.to_string(),
        }
    }

    /// Each leg makes choices of its own.
    pub(super) fn own_seed(&self) -> u64 {
        self.seed + self.leg as u64
    }

    /// What the release offers with which the nodes begin.
    pub(super) fn offer(&self) -> Result<Offer> {
        Offer::of(&self.from.clone().map_or_else(binary, Ok)?)
    }
}

/// So many faults of one kind in a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dense {
    /// Files are damaged.
    Damages(u64),
    /// Nodes are killed, or lose power.
    Crashes(u64),
    /// All members lose power together.
    Outages(u64),
}

/// A release, named after a command that it added. The drill leaves out what came later.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Offer {
    Serve,
    /// This release also added TLS, tokens and the MySQL listener.
    Backup,
    /// This release also added compaction, changes of members and concurrent transactions.
    Changes,
    /// This release also added freshness, embedded replicas, priorities, `recover` and MySQL's exact constraints.
    Db,
    Scrub,
    /// This release also added streamed results, and elections on slow disks and links.
    Backfill,
    /// This release also added MySQL's stored programs.
    Compare,
}

/// Tells whether a daemon has `--overlap-syncs`.
pub(super) fn can_overlap(program: &Path) -> Result<bool> {
    let help = Command::new(program).args(["serve", "--help"]).output()?;
    Ok(String::from_utf8_lossy(&help.stdout).contains("--overlap-syncs"))
}

/// Tells whether a daemon has `db signup`, and the operations that came with it.
pub(super) fn can_sign_up(program: &Path) -> Result<bool> {
    let help = Command::new(program).args(["db", "--help"]).output()?;
    Ok(String::from_utf8_lossy(&help.stdout).contains("\n  signup"))
}

impl Offer {
    pub fn of(program: &Path) -> Result<Self> {
        let help = Command::new(program).arg("--help").output();
        let help = help.with_context(|| format!("running {}", program.display()))?;
        let help = String::from_utf8_lossy(&help.stdout);
        let is_listed = |it: &Self| help.contains(&format!("\n  {it:?} ").to_lowercase());
        let later = [
            Self::Compare,
            Self::Backfill,
            Self::Scrub,
            Self::Db,
            Self::Changes,
            Self::Backup,
        ];
        Ok(later.into_iter().find(is_listed).unwrap_or(Self::Serve))
    }
}
