//! Counts the costly things that all engines of the process do. Unlike times, these do not depend on the machine's load.

use std::sync::atomic::{AtomicU64, Ordering};

/// A count since the process started.
pub struct Count(AtomicU64);

/// Database files that were opened.
pub static OPENINGS: Count = Count::new();
/// Connections that were made to them.
pub static CONNECTIONS: Count = Count::new();
/// Statements that were compiled, the node's own among them.
pub static COMPILATIONS: Count = Count::new();

impl Count {
    const fn new() -> Self {
        Self(AtomicU64::new(0))
    }

    /// Returns the count.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    pub(crate) fn raise(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}
