//! Reports the progress of a new database or of a backup, on whichever node does the work.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use tidegate_node::underway;

use super::Reports;
use crate::model::name::Name;
use crate::peers::messages::Question;

/// A node that has not answered in this time counts as idle.
const ASKING_MAX: Duration = Duration::from_secs(2);

impl Reports {
    /// Describes the new database `name` on any shard, or else a backup of this shard.
    pub(crate) async fn progress(&self, name: Option<Name>) -> Option<String> {
        if let Some(line) = own(name.as_ref()) {
            return Some(line);
        }
        let nodes = self.nodes_to_ask(name.is_some());
        let (peers, mut calls) = (self.host.peers(), Vec::new());
        for (url, cluster) in &nodes {
            let question = Question::Progress(name.clone());
            calls.push(peers.call_in::<Option<String>>(cluster.clone(), url, question, ASKING_MAX));
        }
        let answers = join_all(calls).await;
        answers.into_iter().find_map(|it| it.ok()?.ok()?)
    }

    /// Returns peer addresses, each with the id of its cluster.
    fn nodes_to_ask(&self, of_all_shards: bool) -> BTreeMap<String, String> {
        let others = self.host.other_nodes().into_iter().map(|(_, url)| url);
        let mut nodes: BTreeMap<_, _> = others
            .chain(self.host.primary_url().ok())
            .map(|url| (url, self.host.cluster_id()))
            .collect();
        let view = self.host.view();
        for shard in view.map.members().filter(|_| of_all_shards) {
            for (_, url) in &shard.nodes.value {
                nodes.insert(url.clone(), shard.cluster.value.clone());
            }
        }
        nodes
    }
}

/// Describes the work of this node alone.
pub(crate) fn own(name: Option<&Name>) -> Option<String> {
    underway::now(name.map(Name::as_str)).map(|it| it.to_string())
}
