//! What the metrics tell of the MySQL server.

use std::sync::atomic::{AtomicU64, Ordering};

use tidegate_mysql_functions::errors;

/// Commands by their [names](tidegate_mysql_wire::command::Command::name).
pub const COMMANDS: [&str; 7] = [
    "query", "prepare", "execute", "ping", "reset", "other", "unknown",
];

/// One for the process: it has one such server.
pub static COUNTS: Counts = Counts::new();

/// All count up, but for `connections`.
#[derive(Debug)]
pub struct Counts {
    /// Open now.
    pub connections: AtomicU64,
    /// Plans that were found again,
    pub plans_found: AtomicU64,
    /// and those that were made.
    pub plans_made: AtomicU64,
    /// Statements of which a part is not done here (error 1235).
    pub refused: AtomicU64,
    /// Other errors.
    pub failed: AtomicU64,
    commands: [AtomicU64; COMMANDS.len()],
    // For SHOW STATUS only.
    pub(crate) accepted: AtomicU64,
    pub(crate) connections_most: AtomicU64,
    pub(crate) bytes_received: AtomicU64,
    pub(crate) bytes_sent: AtomicU64,
}

impl Counts {
    const fn new() -> Self {
        Self {
            connections: AtomicU64::new(0),
            plans_found: AtomicU64::new(0),
            plans_made: AtomicU64::new(0),
            refused: AtomicU64::new(0),
            failed: AtomicU64::new(0),
            accepted: AtomicU64::new(0),
            connections_most: AtomicU64::new(0),
            bytes_received: AtomicU64::new(0),
            bytes_sent: AtomicU64::new(0),
            commands: [const { AtomicU64::new(0) }; COMMANDS.len()],
        }
    }

    /// A command of this name came.
    pub fn command(&self, name: &str) {
        if let Some(at) = COMMANDS.iter().position(|known| *known == name) {
            self.commands[at].fetch_add(1, Ordering::Relaxed);
        }
    }

    /// A statement failed with this number.
    pub fn error(&self, number: u16) {
        let counter = if number == errors::NOT_SUPPORTED_YET.number() {
            &self.refused
        } else {
            &self.failed
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    /// How many commands of each name came.
    pub fn commands(&self) -> [(&'static str, u64); COMMANDS.len()] {
        std::array::from_fn(|at| (COMMANDS[at], self.commands[at].load(Ordering::Relaxed)))
    }
}
