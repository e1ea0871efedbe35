//! The part of `tidegate converge` that shows who agrees with whom.

use std::time::Instant;

use serde_json::{Value, json};

use super::{list_of, order};
use crate::address::Node;

/// Returns an entry for each database that differs. The verdicts stand without them, and earlier releases give none.
pub(super) async fn fetch(node: &Node, all: bool, deadline: Instant) -> Vec<Value> {
    let answer = order(node, "agreement", &json!({"all": all}), deadline).await;
    answer.map_or_else(|_| Vec::new(), |(_, it)| list_of(&it["databases"]))
}

/// Describes one database, with a line for each group.
pub(super) fn text(entry: &Value) -> String {
    let groups = list_of(&entry["groups"]);
    let mut lines = Vec::new();
    for (at, group) in groups.iter().enumerate() {
        let what = match (at, list_of(group).len(), groups.len()) {
            (0, ..) => "the primary's rows",
            (_, 1, 2) => "other rows",
            (_, 1, _) => "other rows, unlike those of any other line",
            _ => "other rows, the same on each",
        };
        lines.push((names(group, entry), what));
    }
    lines.push((
        names(&entry["ungrouped"], entry),
        "other rows, not compared with the other replicas'",
    ));
    lines.push((names(&entry["unknown"], entry), "not compared"));
    lines.retain(|(names, _)| !names.is_empty());
    let width = lines
        .iter()
        .map(|(names, _)| names.len())
        .max()
        .unwrap_or(0);
    let shard = entry["shard"].as_str().map(|it| format!(" on shard {it}"));
    let mut text = format!(
        "Who agrees in `{}`{}:",
        entry["database"].as_str().unwrap_or_default(),
        shard.unwrap_or_default()
    );
    for (names, what) in lines {
        text += &format!("\n  {names:width$}   {what}");
    }
    text
}

/// Says how to go on.
pub(super) fn advice(entries: &[Value]) -> &'static str {
    match needs_from(entries) {
        true => {
            "The primary has no majority. Find out whose rows are right, and name that node with --repair --from NODE."
        }
        false => {
            "Find out whose rows are right. --repair takes the primary's, and --repair --from NODE those of another node."
        }
    }
}

pub(super) fn needs_from(entries: &[Value]) -> bool {
    entries.iter().any(|it| it["needs_from"] == true)
}

fn names(nodes: &Value, entry: &Value) -> String {
    let name = |node: &Value| {
        let mark = if *node == entry["primary"] {
            " (primary)"
        } else {
            ""
        };
        format!("{}{mark}", node.as_str().unwrap_or_default())
    };
    Vec::from_iter(list_of(nodes).iter().map(name)).join(", ")
}
