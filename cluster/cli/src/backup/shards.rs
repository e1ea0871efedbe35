//! On-demand backups with shards: each shard backs up what it has.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tidegate_databases::bodies::ShardList;
use tidegate_databases::catalog::State;
use tidegate_databases::report::Listed;
use tidegate_databases::shards::map::FIRST;
use tidegate_databases::{DEFAULT, Name};
use tidegate_shell::Failure;

use crate::Output;
use crate::address::Node;
use crate::answers::{self, read};

/// A node of each shard, by name: the given one for its own. Empty without shards.
pub(super) async fn all(node: &Node) -> Result<BTreeMap<String, Node>, Failure> {
    let (status, body) = node.of_node(node.get("/admin/v1/shards").await?)?;
    // Earlier releases lack the route, and a witness refuses the backup too.
    if matches!(status, 400 | 404) {
        return Ok(BTreeMap::new());
    }
    if status != 200 {
        return Err(Failure::failed(format!(
            "the node does not say whether it has shards: {status} {body:.300}"
        )));
    }
    let list: ShardList = read(&serde_json::from_str(&body).map_err(Failure::failed)?)?;
    let reach = |name: &Name| {
        if list.shard.as_ref() == Some(name) {
            node.clone()
        } else {
            node.in_shard(name.as_str())
        }
    };
    Ok(list
        .shards
        .iter()
        .map(|it| (it.name.to_string(), reach(&it.name)))
        .collect())
}

/// The shard of each database; none for one that is between two.
/// Notes the shards that do not answer.
async fn homes(
    node: &Node,
    problems: &mut Vec<String>,
) -> Result<BTreeMap<String, Option<String>>, Failure> {
    let list = answers::databases(node, "").await?;
    let silent = list.silent().iter();
    problems.extend(silent.map(|shard| format!("shard {shard} did not list its databases")));
    let home = |Listed { row, shard, .. }| match row.state {
        State::Live => Some((row.name.to_string(), shard.map(|it| it.to_string()))),
        State::Incoming => Some((row.name.to_string(), None)),
        _ => None,
    };
    Ok(list.databases.into_iter().filter_map(home).collect())
}

/// A node of the shard that has a database, or `default`.
pub(super) async fn owner(node: Node, name: Option<&Name>) -> Result<Node, Failure> {
    let mut all = all(&node).await?;
    let shard = match name.filter(|it| it.as_str() != DEFAULT && !all.is_empty()) {
        Some(name) => homes(&node, &mut Vec::new())
            .await?
            .remove(name.as_str())
            .flatten()
            .ok_or_else(|| {
                Failure::failed(format!(
                    "no shard that answers serves a database `{name}`: see `tidegate db list`"
                ))
            })?,
        None => FIRST.to_string(),
    };
    Ok(all.remove(&shard).unwrap_or(node))
}

/// Backs up every shard, also after one has failed. Gives the first one's report, with all under `shards`.
pub(super) async fn each(
    node: &Node,
    output: Output,
    back_up: impl AsyncFn(&Node) -> Result<Value, Failure>,
) -> Result<Value, Failure> {
    let all = all(node).await?;
    if all.is_empty() {
        return back_up(node).await;
    }
    let (mut reports, mut problems) = (json!({}), Vec::new());
    let before = homes(node, &mut problems).await?;
    for (name, shard) in all {
        if output == Output::Text {
            println!("shard {name}:");
        }
        match back_up(&shard).await {
            Ok(report) => reports[name] = report,
            Err(failure) => problems.push(format!("shard {name}: {}", failure.message)),
        }
    }
    // Its target may have had its turn before the move, and its source after.
    for (name, home) in homes(node, &mut problems).await? {
        if home.is_none() || before.get(&name).is_some_and(|it| *it != home) {
            problems.push(format!("database `{name}` was changing its shard"));
        }
    }
    if !problems.is_empty() {
        return Err(Failure::failed(format!(
            "the backup is incomplete; run it again: {}",
            problems.join("; ")
        )));
    }
    let mut report = reports[FIRST.as_str()].clone();
    report["shards"] = reports;
    Ok(report)
}
