//! Results that are sent as their client takes them, and snapshots that outlast writers (ADR 380).
//!
//! A read that asks for its first [`Piece`](crate::statement_options::Piece) stays on the thread of its transaction, and is
//! answered with the columns and some of its rows. Each request for the next piece returns more. A piece without rows is
//! the end, and carries what is known only then. Any other statement abandons the result. The requests are options of
//! a statement, so a replica forwards them like any statement.

use std::time::Duration;

use crate::error::Error;

/// How the error of a result above its limit begins.
const TOO_LARGE: &str = "the result is larger than";
/// Why a statement is refused whose result finds no memory.
pub(crate) const NO_RESULT_MEMORY: &str = "results that other clients have not read yet take the \
    memory for this one (node.memory); the statement changed nothing. Try again in a moment, or ask \
    for fewer rows at a time";

/// The limits of streamed results and lasting snapshots.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The size of a streamed result.
    pub bytes_max: Option<u64>,
    /// The time from its beginning to its end.
    pub time_max: Duration,
    /// The time in which its client takes no rows.
    pub idle_max: Duration,
    /// After this time a lasting snapshot becomes an ordinary one.
    pub snapshot_time_max: Duration,
    /// A lasting snapshot has the idle limit of other transactions.
    pub limits_idle_snapshots: bool,
    /// The size to which the write-ahead log may grow for either. Without one it depends on the memory.
    pub wal_bytes_max: Option<u64>,
}

impl Limits {
    /// These limits hold by default.
    pub const DEFAULT: Self = Self {
        bytes_max: None,
        time_max: Duration::from_secs(6 * 3600),
        idle_max: Duration::from_secs(600),
        snapshot_time_max: Duration::from_secs(6 * 3600),
        limits_idle_snapshots: false,
        wal_bytes_max: None,
    };
}

pub(crate) fn too_large(bytes_max: usize) -> Error {
    Error::TooLarge(format!(
        "{TOO_LARGE} {bytes_max} bytes: ask for fewer rows at a time"
    ))
}

/// Nothing has run, and the transaction is as it was.
pub(crate) fn impossible() -> Error {
    Error::refused("streaming", "this result cannot be streamed")
}
