//! The part of `tidegate converge` that concerns named databases.

use std::time::{Duration, Instant};

use serde_json::Value;

use crate::address::Node;
use crate::{Exit, Failure};

const PERIOD: Duration = Duration::from_millis(100);

/// Follows a check or a repair below `/admin/v1/{path}`. What has not ended at the deadline is inconclusive.
pub(super) async fn follow(
    node: &Node,
    path: &str,
    started: &Value,
    deadline: Instant,
) -> Result<Vec<Value>, Failure> {
    let unknown = |message| Failure {
        exit: Exit::Inconclusive,
        message,
    };
    let why = started["message"]
        .as_str()
        .unwrap_or("the check was not started");
    let id = started["id"]
        .as_u64()
        .ok_or_else(|| unknown(why.to_owned()))?;
    loop {
        let found = node
            .get_json(&format!("/admin/v1/{path}converge?id={id}"))
            .await
            .map_err(|failure| unknown(failure.message))?;
        if found["ended"] == true || Instant::now() > deadline {
            let verdicts = found["nodes"].as_array().filter(|all| !all.is_empty());
            return verdicts.cloned().ok_or_else(|| {
                unknown("no replica is attached, so nothing was compared".to_owned())
            });
        }
        tokio::time::sleep(PERIOD).await;
    }
}
