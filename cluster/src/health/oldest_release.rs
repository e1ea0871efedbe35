//! Tells which release a node's data needs, in its status and in its log (ADR 433).

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tidegate_databases::{DEFAULT, Databases, Id};
use tidegate_engine::oldest_release::Need;
use tokio_util::sync::CancellationToken;

use super::databases::name_within;
use crate::auth::Scope;

const PERIOD: Duration = Duration::from_secs(1);

/// Returns the highest need, with the named database that has it. It is unknown while `default` is closed.
fn highest(node: &Databases) -> Option<(Need, Option<Id>)> {
    let own = node.parts().frontend.engine.get()?.need();
    let named = node.need().filter(|(need, _)| *need > own);
    Some(named.map_or((own, None), |(need, id)| (need, Some(id))))
}

/// Returns the field `oldest_release` of a status.
pub(super) fn json(node: &Databases, scope: &Scope) -> Option<Value> {
    let (need, id) = highest(node)?;
    Some(json!({
        "version": need.release(),
        "reason": need.reason(),
        "database": id.and_then(|id| name_within(node, scope, id)),
    }))
}

/// Logs the release at startup and whenever it rises, be it by a statement, by replication or by an import.
pub(crate) async fn log(
    node: Arc<Databases>,
    stopping: CancellationToken,
) -> Result<(), Infallible> {
    let mut known: Option<Need> = None;
    while !stopping.is_cancelled() {
        if let Some((need, id)) = highest(&node) {
            let is_raised = |it: Need| need > it && need.release() != it.release();
            if known.replace(need.clone()).is_none_or(is_raised) {
                tell(&need, &id.map_or(DEFAULT.to_owned(), |id| node.label(id)));
            }
        }
        tokio::time::timeout(PERIOD, stopping.cancelled())
            .await
            .ok();
    }
    Ok(())
}

fn tell(need: &Need, database: &str) {
    let reason = match need {
        Need::Duty(Some(subject)) => Some(subject.as_str()),
        _ => need.reason(),
    };
    if let Some(reason) = reason {
        let release = need.release();
        tracing::info!(
            database,
            "the oldest release that can open the data is {release}, because of {reason}"
        );
    }
}
