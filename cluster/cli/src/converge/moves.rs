//! The databases that `tidegate converge` may have missed, because each shard checks only those that are live on it.

use std::collections::{BTreeMap, HashSet};

use tidegate_databases::Name;
use tidegate_databases::bodies::DatabaseList;
use tidegate_databases::catalog::State;
use tidegate_databases::report::Listed;
use tidegate_node::bodies::checks::Finding;

use crate::address::Node;
use crate::answers;

/// The databases of all shards, or of the node's own. Without an answer, the list is empty and not current.
pub(super) async fn list(node: &Node, is_local: bool) -> DatabaseList {
    let query = if is_local { "?local" } else { "" };
    answers::databases(node, query).await.unwrap_or_default()
}

/// An inconclusive verdict for each database that did not stay on one shard between two lists.
pub(super) fn missed(before: &DatabaseList, after: &DatabaseList) -> Vec<Finding> {
    let is_whole = before.current && after.current;
    let (before, after) = (&before.databases, &after.databases);
    let is_live = |it: &&Listed| it.row.state == State::Live;
    // Every arrival sets a new anchor.
    let stay = |it: &Listed| {
        let anchor = it.row.travel.anchor.map(|at| (at.shard, at.database));
        (it.row.id, it.shard.clone(), anchor)
    };
    let stays: HashSet<_> = before.iter().filter(is_live).map(stay).collect();
    let stayed = after
        .iter()
        .filter(|it| is_live(it) && stays.contains(&stay(it)));
    let stayed: HashSet<_> = stayed.map(|it| it.row.id).collect();
    let is_between = |it: &&Listed| it.row.state == State::Incoming || it.in_transit;
    let has_moved = |it: &&Listed| {
        is_live(it) && it.row.travel.anchor.is_some()
            || it.row.state == State::Moved && stays.contains(&stay(it))
    };
    let moving = before
        .iter()
        .chain(after)
        .filter(is_between)
        .chain(after.iter().filter(has_moved));
    let names: BTreeMap<_, _> = moving
        .filter(|it| !stayed.contains(&it.row.id))
        .map(|it| (it.row.name.as_str(), &it.shard))
        .collect();
    let verdict = |name: &str, shard: &Option<Name>, why: &str| Finding {
        shard: Some(shard.as_ref().map(Name::to_string)),
        database: Some(name.to_owned()),
        ..Finding::inconclusive("", why)
    };
    let moved = "not checked: it was changing its shard; try again";
    let unknown = "the list of databases is incomplete, so a move may have hidden one";
    names
        .iter()
        .map(|(name, shard)| verdict(name, shard, moved))
        .chain((!is_whole).then(|| verdict("*", &None, unknown)))
        .collect()
}
