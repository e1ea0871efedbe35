//! The words in which a node speaks of itself: one list each, in lower case wherever they appear.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a node is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline, with = "String")]
pub enum Role {
    /// Not decided yet.
    #[default]
    Unknown,
    /// Takes writes.
    Primary,
    /// Follows.
    Replica,
    /// Votes, and holds no rows.
    Witness,
}

/// The one list of states.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Starting,
    Recovering,
    Snapshotting,
    CatchingUp,
    Verifying,
    Ready,
    Lagging,
    Draining,
    Disconnected,
    Diverged,
    Fenced,
    Stalled,
    NoSpace,
    IoError,
    ConfigConflict,
}

/// Why a node is in its state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    None,
    Network,
    Apply,
    SnapshotRequired,
    Disk,
    Schema,
    History,
    Overload,
}

/// What a pass found.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// Both sides hold the same.
    Equal,
    /// They differ.
    Diverged,
    /// It could not be found out; not ready.
    #[default]
    Inconclusive,
    /// A pass is under way and no earlier verdict holds.
    Running,
}

impl Role {
    /// The word.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Primary => "primary",
            Self::Replica => "replica",
            Self::Witness => "witness",
        }
    }
}

impl State {
    /// All of them, in order.
    pub const ALL: [Self; 15] = [
        Self::Starting,
        Self::Recovering,
        Self::Snapshotting,
        Self::CatchingUp,
        Self::Verifying,
        Self::Ready,
        Self::Lagging,
        Self::Draining,
        Self::Disconnected,
        Self::Diverged,
        Self::Fenced,
        Self::Stalled,
        Self::NoSpace,
        Self::IoError,
        Self::ConfigConflict,
    ];

    /// The word.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Starting => "starting",
            Self::Recovering => "recovering",
            Self::Snapshotting => "snapshotting",
            Self::CatchingUp => "catching_up",
            Self::Verifying => "verifying",
            Self::Ready => "ready",
            Self::Lagging => "lagging",
            Self::Draining => "draining",
            Self::Disconnected => "disconnected",
            Self::Diverged => "diverged",
            Self::Fenced => "fenced",
            Self::Stalled => "stalled",
            Self::NoSpace => "no_space",
            Self::IoError => "io_error",
            Self::ConfigConflict => "config_conflict",
        }
    }
}

impl Reason {
    /// The word.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Network => "network",
            Self::Apply => "apply",
            Self::SnapshotRequired => "snapshot_required",
            Self::Disk => "disk",
            Self::Schema => "schema",
            Self::History => "history",
            Self::Overload => "overload",
        }
    }
}

impl Verdict {
    /// The word.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Equal => "equal",
            Self::Diverged => "diverged",
            Self::Inconclusive => "inconclusive",
            Self::Running => "running",
        }
    }
}
