//! The part of `tidegate converge` that shows who agrees with whom.

use std::time::Instant;

use serde_json::json;
use tidegate_databases::DEFAULT;
use tidegate_databases::shards::map::FIRST;
use tidegate_node::bodies::checks::{Agreement, Agreements, Comparison, Finding};
use tidegate_node::status::Verdict;

use super::order;
use crate::address::Node;
use crate::answers::read;

/// Returns an entry for each database with a diverged copy. The verdicts stand without them.
pub(super) async fn fetch(
    node: &Node,
    verdicts: &[Finding],
    all: bool,
    deadline: Instant,
) -> Vec<Agreement> {
    let answer = order(node, "agreement", &json!(Comparison { all }), deadline).await;
    let answer = answer.and_then(|(_, it)| read::<Agreements>(&it));
    let mut entries = answer.unwrap_or_default().databases;
    entries.retain(|entry| {
        let mut diverged = verdicts.iter().filter(|it| it.verdict == Verdict::Diverged);
        diverged.any(|it| it.database.as_deref().unwrap_or(DEFAULT) == entry.database)
    });
    entries
}

/// Describes one database, with a line for each version of its rows.
pub(super) fn text(entry: &Agreement) -> String {
    let copies = compared(entry).len() + entry.unknown.len();
    let mut lines = Vec::new();
    for (at, group) in entry.groups.iter().enumerate() {
        let mut shown = group.clone();
        if let Some(primary) = shown.first_mut().filter(|_| at == 0) {
            *primary += " (primary)";
        }
        let what = format!("version {}, on {} of {copies} nodes", at + 1, group.len());
        lines.push((shown.join(", "), what));
    }
    for (nodes, what) in [
        (
            &entry.ungrouped,
            "not version 1; not compared with the other replicas",
        ),
        (&entry.unknown, "not compared"),
    ] {
        lines.push((nodes.join(", "), what.to_owned()));
    }
    lines.retain(|(nodes, _)| !nodes.is_empty());
    let shard = entry.shard.as_ref().map(|it| format!(" on shard {it}"));
    format!(
        "Who agrees in `{}`{}:{}",
        entry.database,
        shard.unwrap_or_default(),
        columns(&lines)
    )
}

/// Lists the repairs between which the operator has to choose.
pub(super) fn advice(entries: &[Agreement]) -> String {
    let mut lines = Vec::new();
    for entry in entries {
        let name = &entry.database;
        // The catalog cannot be selected, and neither can `default` on any shard but the first.
        let is_hidden = name.starts_with('(')
            || name == DEFAULT && entry.shard.as_ref().is_some_and(|it| it != FIRST.as_str());
        let scope = match is_hidden {
            true => "--local".to_owned(),
            false => format!("--database {name}"),
        };
        let firsts = entry.groups.iter().filter_map(|it| it.first());
        for source in firsts.chain(&entry.ungrouped) {
            let differs = |it: &&Agreement| {
                it.shard == entry.shard
                    && compared(it).contains(&source.as_str())
                    && !it.groups.first().is_some_and(|it| it.contains(source))
            };
            // A node becomes the primary of all databases at once.
            let line = match differs(&entry) && entries.iter().filter(differs).count() > 1 {
                true => (
                    format!(
                        "--repair{} --from {source}",
                        if entry.shard.is_some() {
                            " --local"
                        } else {
                            ""
                        }
                    ),
                    format!("makes {source} the primary, and takes its version of every database"),
                ),
                false => (
                    format!("--repair {scope} --from {source}"),
                    effect(entry, source),
                ),
            };
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
    }
    lines.sort();
    format!(
        "Find out which version is right, and run `tidegate converge` with:{}",
        columns(&lines)
    )
}

/// Says what a repair from this node does to one database.
pub(super) fn effect(entry: &Agreement, source: &str) -> String {
    let mut others = compared(entry);
    if !others.contains(&source) {
        return format!("is refused, because no node {source} was compared");
    }
    let has = |group: &[String], node: &str| group.iter().any(|it| it == node);
    let alike = entry.groups.iter().find(|it| has(it, source));
    others.retain(|it| *it != source && !alike.is_some_and(|alike| has(alike, it)));
    match others.contains(&entry.primary.as_str()) {
        true => format!(
            "makes {source} the primary, and overwrites {}",
            others.join(", ")
        ),
        false => format!("overwrites {}", others.join(", ")),
    }
}

/// Returns why a repair must name its source, if it must.
pub(super) fn objection(entries: &[Agreement]) -> Option<String> {
    let entry = entries.iter().find(|it| it.needs_from)?;
    Some(format!(
        "the primary's version of `{}` has no majority, so the source must be named with --from",
        entry.database
    ))
}

fn compared(entry: &Agreement) -> Vec<&str> {
    let all = entry.groups.iter().flatten().chain(&entry.ungrouped);
    all.map(String::as_str).collect()
}

/// Each line begins with a line break.
pub(super) fn columns(lines: &[(String, String)]) -> String {
    let width = lines.iter().map(|(left, _)| left.len()).max().unwrap_or(0);
    let line = |(left, right): &(String, String)| format!("\n  {left:width$}   {right}");
    Vec::from_iter(lines.iter().map(line)).concat()
}
