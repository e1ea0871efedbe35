//! The part of `tidegate converge` that shows who agrees with whom.

use std::time::Instant;

use serde_json::{Value, json};
use tidegate_databases::DEFAULT;
use tidegate_databases::shards::map::FIRST;

use super::{list_of, order};
use crate::address::Node;

/// Returns an entry for each database with a diverged copy. The verdicts stand without them, and earlier releases give none.
pub(super) async fn fetch(
    node: &Node,
    verdicts: &[Value],
    all: bool,
    deadline: Instant,
) -> Vec<Value> {
    let answer = order(node, "agreement", &json!({"all": all}), deadline).await;
    let mut entries = answer.map_or_else(|_| Vec::new(), |(_, it)| list_of(&it["databases"]));
    entries.retain(|entry| {
        let mut diverged = verdicts.iter().filter(|it| it["verdict"] == "diverged");
        diverged.any(|it| database(it) == database(entry))
    });
    entries
}

/// Describes one database, with a line for each version of its rows.
pub(super) fn text(entry: &Value) -> String {
    let copies = compared(entry).len() + names(&entry["unknown"]).len();
    let mut lines = Vec::new();
    for (at, group) in groups(entry).iter().enumerate() {
        let mut shown = Vec::from_iter(group.iter().map(ToString::to_string));
        if let Some(primary) = shown.first_mut().filter(|_| at == 0) {
            *primary += " (primary)";
        }
        let what = format!("version {}, on {} of {copies} nodes", at + 1, group.len());
        lines.push((shown.join(", "), what));
    }
    for (field, what) in [
        (
            "ungrouped",
            "not version 1; not compared with the other replicas",
        ),
        ("unknown", "not compared"),
    ] {
        lines.push((names(&entry[field]).join(", "), what.to_owned()));
    }
    lines.retain(|(nodes, _)| !nodes.is_empty());
    let shard = entry["shard"].as_str().map(|it| format!(" on shard {it}"));
    format!(
        "Who agrees in `{}`{}:{}",
        database(entry),
        shard.unwrap_or_default(),
        columns(&lines)
    )
}

/// Lists the repairs between which the operator has to choose.
pub(super) fn advice(entries: &[Value]) -> String {
    let mut lines = Vec::new();
    for entry in entries {
        let name = database(entry);
        // The catalog cannot be selected, and neither can `default` on any shard but the first.
        let is_hidden = name.starts_with('(')
            || name == DEFAULT
                && entry["shard"]
                    .as_str()
                    .is_some_and(|it| it != FIRST.as_str());
        let scope = match is_hidden {
            true => "--local".to_owned(),
            false => format!("--database {name}"),
        };
        let firsts = groups(entry)
            .into_iter()
            .filter_map(|it| it.first().copied());
        for source in firsts.chain(names(&entry["ungrouped"])) {
            let differs = |it: &&Value| {
                it["shard"] == entry["shard"]
                    && compared(it).contains(&source)
                    && !names(&it["groups"][0]).contains(&source)
            };
            // A node becomes the primary of all databases at once.
            let line = match differs(&entry) && entries.iter().filter(differs).count() > 1 {
                true => (
                    format!(
                        "--repair{} --from {source}",
                        if entry["shard"].is_string() {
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
pub(super) fn effect(entry: &Value, source: &str) -> String {
    let mut others = compared(entry);
    if !others.contains(&source) {
        return format!("is refused, because no node {source} was compared");
    }
    let alike = groups(entry).into_iter().find(|it| it.contains(&source));
    let alike = alike.unwrap_or_else(|| vec![source]);
    others.retain(|it| !alike.contains(it));
    match others.iter().any(|it| entry["primary"] == *it) {
        true => format!(
            "makes {source} the primary, and overwrites {}",
            others.join(", ")
        ),
        false => format!("overwrites {}", others.join(", ")),
    }
}

/// Returns why a repair must name its source, if it must.
pub(super) fn objection(entries: &[Value]) -> Option<String> {
    let entry = entries.iter().find(|it| it["needs_from"] == true)?;
    Some(format!(
        "the primary's version of `{}` has no majority, so the source must be named with --from",
        database(entry)
    ))
}

pub(super) fn database(entry: &Value) -> &str {
    entry["database"].as_str().unwrap_or(DEFAULT)
}

fn groups(entry: &Value) -> Vec<Vec<&str>> {
    entry["groups"]
        .as_array()
        .into_iter()
        .flatten()
        .map(names)
        .collect()
}

fn compared(entry: &Value) -> Vec<&str> {
    [groups(entry).concat(), names(&entry["ungrouped"])].concat()
}

fn names(nodes: &Value) -> Vec<&str> {
    nodes
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .collect()
}

/// Each line begins with a line break.
pub(super) fn columns(lines: &[(String, String)]) -> String {
    let width = lines.iter().map(|(left, _)| left.len()).max().unwrap_or(0);
    let line = |(left, right): &(String, String)| format!("\n  {left:width$}   {right}");
    Vec::from_iter(lines.iter().map(line)).concat()
}
