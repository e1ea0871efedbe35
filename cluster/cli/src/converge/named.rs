//! The part of `tidegate converge` that concerns named databases.

use std::time::{Duration, Instant};

use tidegate_node::bodies::checks::{CheckStarted, Finding, Findings};

use crate::address::Node;
use crate::answers::get;
use crate::{Exit, Failure};

const PERIOD: Duration = Duration::from_millis(100);

/// Follows a check or a repair below `/admin/v1/{path}`. What has not ended at the deadline is inconclusive.
pub(super) async fn follow(
    node: &Node,
    path: &str,
    started: &CheckStarted,
    deadline: Instant,
) -> Result<Vec<Finding>, Failure> {
    let unknown = |message| Failure {
        exit: Exit::Inconclusive,
        message,
    };
    let why = started
        .message
        .as_deref()
        .unwrap_or("the check was not started");
    let id = started.id.ok_or_else(|| unknown(why.to_owned()))?;
    loop {
        let found: Findings = get(node, &format!("/admin/v1/{path}converge?id={id}"))
            .await
            .map_err(|failure| unknown(failure.message))?;
        if found.ended || Instant::now() > deadline {
            let verdicts = Some(found.nodes).filter(|all| !all.is_empty());
            return verdicts.ok_or_else(|| {
                unknown("no replica is attached, so nothing was compared".to_owned())
            });
        }
        tokio::time::sleep(PERIOD).await;
    }
}
