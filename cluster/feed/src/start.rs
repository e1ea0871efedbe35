//! Where a stream begins on this node's history.
//!
//! While a database is open its history only grows. So it is decided once, and for a named database after each rest.

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::ErrorCode;
use tidegate_engine::log::openings::openings;
use tidegate_engine::statement_gate::search::{SearchTable, Shadow};
use tidegate_engine::{Error, ReadView, Result, Role};
use tidegate_front::error::WireError;
use tidegate_node::status::StatusReceiver;
use tokio::time::{Instant, sleep};

use crate::cursor::{Cursor, lacks_keys};
use crate::events::Reset;
use crate::filter::Filter;
use crate::health;
use crate::position::{Place, Position};
use crate::reader::Reader;
use crate::request::Since;

/// For so long a replica is given time to reach a position, and so often it is asked.
const REACH_MAX: Duration = Duration::from_secs(5);
const REACH_POLL: Duration = Duration::from_millis(50);

/// The cursor of a new subscriber.
pub(crate) async fn cursor(
    reader: &Arc<Reader>,
    status: &StatusReceiver,
    filter: &Arc<Filter>,
    since: Since,
) -> Result<Cursor, WireError> {
    let deadline = Instant::now() + REACH_MAX;
    loop {
        let is_primary = reader.engine.role() == Role::Primary;
        let filter = filter.clone();
        let read = reader.read_in_turn(move |view, head| {
            let cursor = locate(view, head, &filter, since)?;
            if cursor.is_some() {
                // So that a refusal is the response's status.
                lacks_keys(view, &filter, head.seq)?;
            }
            Ok(cursor)
        });
        if let (Some(cursor), _) = read.await? {
            return Ok(cursor);
        }
        let is_late = Instant::now() >= deadline;
        // What neither the primary nor a replica that keeps up with it has, is lost.
        if is_primary || (is_late && health::is_caught_up(&status.borrow())) {
            return Ok(Cursor::reset(Reset::Failover));
        }
        if is_late {
            let message = format!(
                "this node did not reach the position within {REACH_MAX:?}; try again, or use another node"
            );
            return Err(WireError::new(ErrorCode::Stale, message));
        }
        sleep(REACH_POLL).await;
    }
}

/// `None` while the position lies ahead of this node.
fn locate(
    view: &mut ReadView<'_>,
    head: Position,
    filter: &Filter,
    since: Since,
) -> Result<Option<Cursor>> {
    let Since::Position { at, seen } = since else {
        return anew(view, filter, since).map(Some);
    };
    let openings = openings(view)?;
    let places = [at, seen].map(|position| position.place(&head, &openings));
    Ok(if places.contains(&Place::Foreign) {
        Some(Cursor::reset(Reset::Cluster))
    } else if places.contains(&Place::Lost) {
        Some(Cursor::reset(Reset::Failover))
    } else if places.contains(&Place::Ahead) {
        None
    } else {
        Some(Cursor::after(at.seq))
    })
}

/// A name that is no table's would never get an event, so the subscriber is told.
fn anew(view: &mut ReadView<'_>, filter: &Filter, since: Since) -> Result<Cursor> {
    let mut cursor = match since {
        Since::Start => Cursor::reset(Reset::Start),
        _ => Cursor::after(view.head()),
    };
    for table in filter.named() {
        let text = view.declared_text(table)?.unwrap_or_default();
        if let Some(search) = SearchTable::of_text(&text) {
            let instead = search.content().map(|(content, _)| content);
            let instead = instead.unwrap_or_else(|| search.shadow(Shadow::Data));
            let message = format!("`{table}` is an FTS5 table: name `{instead}` instead");
            return Err(Error::refused("view", message));
        }
        if view.declared_shape(table)?.is_some() {
            continue;
        }
        let sql = "SELECT 1 FROM sqlite_schema WHERE type = 'view' AND name = ? COLLATE NOCASE";
        if !view.query_all(sql, &[table.as_str().into()])?.is_empty() {
            let message = format!("`{table}` is a view: name the tables that it reads instead");
            return Err(Error::refused("view", message));
        }
        cursor.copy(table);
    }
    Ok(cursor)
}
