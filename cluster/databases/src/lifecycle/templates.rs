//! A fork must not copy its original in the middle of a migration, because no migrator could finish the copy's file.

use std::time::Duration;

use tidegate_engine::{ReadView, Result};

/// A fork that waits for a migration looks again after this time.
pub(super) const PAUSE: Duration = Duration::from_millis(100);

pub(super) const IS_MIGRATING: &str = "the original is in the middle of a migration. If that was interrupted, \
    `tidegate db migrate` says how to finish it";

/// Tells whether a statement is running, or has just ended and will be followed by another.
pub(super) fn is_migrating(view: &mut ReadView<'_>) -> Result<bool> {
    let exists = "SELECT 1 FROM sqlite_schema WHERE name = 'tidegate_migrations' AND sql LIKE '%state%statements%'";
    let running = "SELECT 1 FROM tidegate_migrations WHERE state = 'running' \
        OR state = 'paused' AND abs(unixepoch() - unixepoch(at)) < 3 LIMIT 1";
    Ok(!view.query_all(exists, &[])?.is_empty() && !view.query_all(running, &[])?.is_empty())
}
