//! A fork must not copy its original in the middle of a migration, because no migrator could finish the copy's file.

use std::time::Duration;

use tidegate_engine::{Error, ReadView, Result, Value};
use tidegate_node::mounted::EngineSlot;

/// A fork that waits for a migration looks again after this time.
pub(super) const PAUSE: Duration = Duration::from_millis(100);

pub(super) const IS_MIGRATING: &str = "the original is in the middle of a migration. If that was interrupted, \
    `tidegate db migrate` says how to finish it";

/// Tells whether a statement is running, or has just ended and will be followed by another.
pub(super) fn is_migrating(view: &mut ReadView<'_>) -> Result<bool> {
    let sql = "SELECT 1 FROM tidegate_migrations WHERE state = 'running' \
        OR state = 'paused' AND abs(unixepoch() - unixepoch(at)) < 3 LIMIT 1";
    Ok(!ask_history(view, sql)?.is_empty())
}

/// Returns a value that changes whenever a migration advances.
pub(super) fn progress(slot: &EngineSlot) -> Result<Vec<Vec<Value>>> {
    let engine = slot.get().ok_or(Error::Closed)?;
    let mut connection = engine.store().reader()?;
    let mut view = ReadView::begin(&mut connection, engine.store().gate())?;
    let sql = "SELECT count(*), total(statements) FROM tidegate_migrations";
    ask_history(&mut view, sql)
}

fn ask_history(view: &mut ReadView<'_>, sql: &str) -> Result<Vec<Vec<Value>>> {
    let exists = "SELECT 1 FROM sqlite_schema WHERE name = 'tidegate_migrations' AND sql LIKE '%state%statements%'";
    if view.query_all(exists, &[])?.is_empty() {
        return Ok(Vec::new());
    }
    view.query_all(sql, &[])
}
