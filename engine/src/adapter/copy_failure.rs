//! The failures of a private copy's files, which the engine reports as any other error of a disk.

use std::sync::Arc;

use parking_lot::Mutex;

/// The reason why a copy has failed where the real database might not have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CopyFailure {
    /// Its changed pages do not fit into its cache.
    Outgrown,
    /// One of its pages could not be read, or the engine has panicked.
    Unusable,
}

/// A copy's connection learns here what has happened in its files.
pub(super) type FailureSlot = Arc<Mutex<Option<CopyFailure>>>;
