//! Tells which release a node's data needs, in its status and in its log (ADR 433).

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tidegate_access::auth::Scope;
use tidegate_databases::{DEFAULT, Databases, Id};
use tidegate_engine::protocol::Protocol;
use tidegate_node::bodies::status::OldestRelease;
use tokio_util::sync::CancellationToken;

use super::databases::name_within;

const PERIOD: Duration = Duration::from_secs(1);
const REASON: &str = "stored forms that earlier releases would misread";

/// Returns the highest needed protocol, with the named database that needs it. It is unknown while `default` is closed.
fn highest(node: &Databases) -> Option<(Protocol, Option<Id>)> {
    let own = node.parts().frontend.engine.get()?.needed_protocol();
    let named = node.needed_protocol().filter(|(needed, _)| *needed > own);
    Some(named.map_or((own, None), |(needed, id)| (needed, Some(id))))
}

/// Returns the field `oldest_release` of a status.
pub(super) fn body(node: &Databases, scope: &Scope) -> Option<OldestRelease> {
    let (needed, id) = highest(node)?;
    Some(OldestRelease {
        version: needed.release(),
        reason: (needed > Protocol::FLOOR).then(|| REASON.to_owned()),
        database: id.and_then(|id| name_within(node, scope, id)),
    })
}

/// Logs a release above the floor at startup and whenever it rises, be it by a statement, by replication or by an import.
pub(crate) async fn log(
    node: Arc<Databases>,
    stopping: CancellationToken,
) -> Result<(), Infallible> {
    let mut known = Protocol::FLOOR;
    while !stopping.is_cancelled() {
        if let Some((needed, id)) = highest(&node)
            && std::mem::replace(&mut known, needed) < needed
        {
            let release = needed.release();
            tracing::info!(
                database = id.map_or(DEFAULT.to_owned(), |id| node.label(id)),
                "the oldest release that can open the data is {release}, because of {REASON}"
            );
        }
        tokio::time::timeout(PERIOD, stopping.cancelled())
            .await
            .ok();
    }
    Ok(())
}
