//! `tidegate converge --repair`. The nodes decide whether a repair is allowed.

use std::time::Instant;

use serde_json::{Value, json};
use tidegate_node::bodies::checks::{CheckStarted, Finding, Kept, RepairFrom, Repaired};
use tidegate_node::convergence::{BROKEN_OFF, Passes};
use tidegate_node::status::Verdict;

use super::{Found, GRACE, agreement, compare_default, merge, named, order, wait};
use crate::address::Node;
use crate::answers::read;
use crate::{Exit, Failure, Output};

/// A copy that cannot be opened or cannot follow is repaired too.
pub(super) fn is_due(found: &Finding) -> bool {
    found.verdict == Verdict::Diverged || found.remedy().is_some()
}

/// Overwrites replicas with the primary's rows, and enters the new verdicts. `path` leads to the named databases.
pub(super) async fn from_primary(
    node: &Node,
    found: &mut Found,
    path: &str,
    deadline: Instant,
    output: Output,
) -> Result<(), Failure> {
    // The nodes would refuse too, but perhaps only after they have repaired `default`.
    if let Some(why) = agreement::objection(&found.agreement) {
        return Err(Failure::failed(format!("not repaired: {why}")));
    }
    let all = std::mem::take(&mut found.verdicts).into_iter();
    let (mut others, mut verdicts): (Vec<_>, Vec<_>) = all.partition(|it| it.database.is_some());
    if verdicts.iter().any(is_due) {
        let asked = Instant::now();
        let started = start(node, "repair", found, deadline).await?;
        let newer = wait(node, &Passes::of_repair(&started, asked), deadline, output).await?;
        merge(&mut verdicts, newer);
        if verdicts.iter().any(|it| it.detail == BROKEN_OFF) && Instant::now() < deadline {
            merge(
                &mut verdicts,
                compare_default(node, deadline, output).await?.verdicts,
            );
        }
    }
    if others.iter().any(is_due) {
        let started = start(node, &format!("{path}repair"), found, deadline).await?;
        found.expected -= others.len();
        others = named::follow(node, path, &started, deadline).await?;
        found.expected += others.len();
    }
    found.verdicts = [verdicts, others].concat();
    found.agreement.clear();
    Ok(())
}

async fn start(
    node: &Node,
    call: &str,
    found: &mut Found,
    deadline: Instant,
) -> Result<CheckStarted, Failure> {
    let (status, started) = order(node, call, &json!({}), deadline).await?;
    if status != 202 {
        return Err(refusal(status, &started));
    }
    if found.kept.is_empty() {
        eprintln!("repairing: replicas copy the primary's rows");
    }
    let mut started: CheckStarted = read(&started)?;
    found.kept.extend(started.kept.take().unwrap_or_default());
    Ok(started)
}

/// Overwrites every copy that differs from those of `source`.
pub(super) async fn from_node(
    node: &Node,
    source: &str,
    all: bool,
    deadline: Instant,
) -> Result<Found, Failure> {
    eprintln!("repairing from {source}");
    let left = deadline.saturating_duration_since(Instant::now());
    let body = RepairFrom {
        node: source.to_owned(),
        all,
        timeout_ms: Some(left.as_millis() as u64),
    };
    let (status, done) = order(node, "repair-from", &json!(body), deadline + GRACE / 2).await?;
    if status != 200 {
        return Err(refusal(status, &done));
    }
    let done: Repaired = read(&done)?;
    eprintln!("{} is the primary", done.primary);
    Ok(Found {
        expected: done.nodes.len(),
        verdicts: done.nodes,
        kept: done.kept,
        ..Found::default()
    })
}

fn refusal(status: u16, answer: &Value) -> Failure {
    match answer["message"].as_str() {
        Some(why) if status == 409 => Failure::failed(why),
        why => Failure {
            exit: Exit::Inconclusive,
            message: why
                .unwrap_or("no replica could be repaired: no diverged replica is attached")
                .to_owned(),
        },
    }
}

/// Says what a repair would do.
pub(super) fn preview(found: &Found, source: Option<&str>) -> String {
    let differing = Vec::from_iter(found.verdicts.iter().filter(|it| is_due(it)));
    let line = |it: &&Finding| Some(format!("a repair of {} {}", it.node, it.remedy()?));
    let lines = match (source, agreement::objection(&found.agreement)) {
        _ if differing.is_empty() => vec!["a repair would change nothing".to_owned()],
        (Some(source), _) if found.agreement.is_empty() => {
            vec![format!(
                "a repair overwrites every copy that differs from that of {source}"
            )]
        }
        (Some(source), _) => Vec::from_iter(found.agreement.iter().map(|entry| {
            let (name, effect) = (&entry.database, agreement::effect(entry, source));
            format!("a repair of `{name}` {effect}")
        })),
        (None, Some(why)) => vec![format!("a repair would be refused: {why}")],
        (None, None) => Vec::from_iter(differing.iter().filter_map(line)),
    };
    lines.join("\n")
}

/// Says where the nodes have put what was overwritten.
pub(super) fn kept_text(kept: &[Kept]) -> String {
    let lines = Vec::from_iter(kept.iter().map(|entry| {
        let Kept {
            node,
            database,
            dir,
        } = entry;
        (format!("`{database}` on {node}"), format!("{dir}/"))
    }));
    format!(
        "The former rows are kept in the data directories:{}",
        agreement::columns(&lines)
    )
}
