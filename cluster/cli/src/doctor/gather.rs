//! Asks one node for its status, and the others through the relay of its dashboard.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use tidegate_databases::bodies::StatusWithShards;
use tidegate_engine::clock;
use tidegate_node::bodies::status::Status;

use super::facts::{Cluster, Report, Silence};
use crate::Failure;
use crate::address::{Node, WRONG_PORT};
use crate::answers::{get, read};

/// A node that has not reported after this time counts as silent. The relay itself gives up sooner.
const REPORT_MAX: Duration = Duration::from_secs(10);

pub(super) async fn cluster(entry: &Node) -> Result<Cluster, Failure> {
    let StatusWithShards { status, shards } = status(entry).await?;
    let mut cluster = Cluster {
        nodes: vec![Report::new(status, clock::now_ms())],
        shards: shards
            .iter()
            .flatten()
            .map(|it| it.name.to_string())
            .collect(),
        silent: BTreeMap::new(),
    };
    // A static replica may know only its primary, whose report names the other replicas. The rounds end, because only
    // the addressed node's peers can report.
    loop {
        let mut names = cluster.names();
        names.retain(|name| {
            !cluster.silent.contains_key(name) && cluster.nodes.iter().all(|it| it.name != *name)
        });
        if names.is_empty() {
            return Ok(cluster);
        }
        let answers = join_all(names.iter().map(|name| report(entry, name))).await;
        for (name, answer) in names.into_iter().zip(answers) {
            match answer {
                Ok(report) => cluster.nodes.push(report),
                Err(why) => {
                    cluster.silent.insert(name, why);
                }
            }
        }
    }
}

async fn status(entry: &Node) -> Result<StatusWithShards, Failure> {
    let answer = entry.get_json("/status?setup").await?;
    let (status, base) = (read::<Status>(&answer).unwrap_or_default(), entry.base());
    if status.node.is_empty() {
        return Err(Failure::usage(format!(
            "{base} is not a Tidegate node{WRONG_PORT}"
        )));
    }
    if status.selected().is_some() {
        return Err(Failure::usage(format!(
            "{base} selects a named database: give the address of the node itself"
        )));
    }
    if status.shard().is_some()
        && let Ok(whole) = get(entry, "/status?setup&shards").await
    {
        return Ok(whole);
    }
    Ok(StatusWithShards {
        status,
        shards: None,
    })
}

async fn report(entry: &Node, name: &str) -> Result<Report, Silence> {
    let path = format!(
        "/ui/api/nodes/{}/report?setup",
        utf8_percent_encode(name, NON_ALPHANUMERIC)
    );
    let (code, text) = tokio::time::timeout(REPORT_MAX, entry.post(&path, String::new()))
        .await
        .map_err(|_| Silence::Failed("it did not answer in time".to_owned()))?
        .map_err(|failure| Silence::Failed(failure.message))?;
    let answer: Value = serde_json::from_str(&text).unwrap_or_default();
    if let Some(now_ms) = answer["now_ms"].as_i64()
        && let Ok(status) = read::<Status>(&answer["status"])
        && status.node == name
    {
        return Ok(Report::new(status, now_ms));
    }
    Err(
        match (code, answer["code"].as_str(), answer["message"].as_str()) {
            (_, Some("unreachable"), _) => Silence::Down,
            (_, Some("unknown_node"), _) => Silence::Unlisted,
            (_, Some("unsupported"), _) | (404 | 405, ..) => Silence::NoRelay,
            (.., Some(why)) => Silence::Failed(why.to_owned()),
            _ => Silence::Failed(format!("the answer (status {code}) is not its report")),
        },
    )
}
