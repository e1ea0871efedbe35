//! `tidegate backup take-back`: has the primary of each shard take its archives back from another history.

use serde_json::{Value, json};
use tidegate_node::bodies::admin::TakenBack;
use tidegate_shell::Failure;

use super::shards;
use crate::Output;
use crate::address::Node;
use crate::answers::read;

/// Returns the report. With shards, it has each one's under `shards`.
pub(super) async fn run(node: &Node, output: Output) -> Result<Value, Failure> {
    let all = shards::all(node).await?;
    if all.is_empty() {
        return ask(node, output).await;
    }
    let (mut reports, mut archives, mut problems) = (json!({}), 0, Vec::new());
    for name in all.into_keys() {
        if output == Output::Text {
            println!("shard {name}:");
        }
        match ask(&node.in_shard(&name), output).await {
            Ok(report) => {
                archives += read::<TakenBack>(&report)?.archives;
                reports[name] = report;
            }
            Err(failure) => problems.push(format!("shard {name}: {}", failure.message)),
        }
    }
    match problems.is_empty() {
        true => Ok(json!({"archives": archives, "shards": reports})),
        false => Err(Failure::failed(problems.join("; "))),
    }
}

async fn ask(node: &Node, output: Output) -> Result<Value, Failure> {
    let answer = node
        .post("/admin/v1/take-back-archive", "{}".to_owned())
        .await?;
    let (status, text) = node.of_node(answer)?;
    let report: Value = serde_json::from_str(&text).unwrap_or_default();
    let message = match status {
        404 => "it runs a version without this command, or this is not its client port",
        _ => report["message"].as_str().unwrap_or(&text),
    };
    if status != 200 || !report.is_object() {
        return Err(Failure::failed(format!("{}: {message}", node.base())));
    }
    if output == Output::Text {
        println!("{message}");
    }
    Ok(report)
}
