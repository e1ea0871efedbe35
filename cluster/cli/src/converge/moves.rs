//! The databases that `tidegate converge` may have missed, because each shard checks only those that are live on it.

use std::collections::{BTreeMap, HashSet};

use serde_json::{Value, json};

use crate::address::Node;
use crate::figures::{items, word};

/// The databases of all shards, or of the node's own. Null without an answer.
pub(super) async fn list(node: &Node, is_local: bool) -> Value {
    let path = format!(
        "/admin/v1/databases{}",
        if is_local { "?local" } else { "" }
    );
    node.get_json(&path).await.unwrap_or_default()
}

/// An inconclusive verdict for each database that did not stay on one shard between two lists.
pub(super) fn missed(before: &Value, after: &Value) -> Vec<Value> {
    let is_whole = before["current"] == true && after["current"] == true;
    let (before, after) = (items(&before["databases"]), items(&after["databases"]));
    let is_live = |row: &&Value| row["state"] == "live";
    // Every arrival sets a new anchor.
    let stay = |row: &Value| json!([row["id"], row["shard"], row["travel"]["anchor"]]).to_string();
    let stays: HashSet<_> = before.iter().filter(is_live).map(stay).collect();
    let stayed = after
        .iter()
        .filter(|row| is_live(row) && stays.contains(&stay(row)));
    let stayed: HashSet<_> = stayed.map(|row| word(&row["id"])).collect();
    let is_between = |row: &&Value| row["state"] == "incoming" || row["in_transit"] == true;
    let has_moved = |row: &&Value| {
        is_live(row) && row["travel"]["anchor"].is_object()
            || row["state"] == "moved" && stays.contains(&stay(row))
    };
    let moving = before
        .iter()
        .chain(after)
        .filter(is_between)
        .chain(after.iter().filter(has_moved));
    let names: BTreeMap<_, _> = moving
        .filter(|row| !stayed.contains(&word(&row["id"])))
        .map(|row| (word(&row["name"]), &row["shard"]))
        .collect();
    let verdict = |name: &str, shard: &Value, why: &str| json!({"shard": shard, "node": null, "database": name, "verdict": "inconclusive", "detail": why});
    let moved = "not checked: it was changing its shard; try again";
    let unknown = "the list of databases is incomplete, so a move may have hidden one";
    names
        .iter()
        .map(|(name, shard)| verdict(name, shard, moved))
        .chain((!is_whole).then(|| verdict("*", &Value::Null, unknown)))
        .collect()
}
