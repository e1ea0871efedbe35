//! All shards and their databases, for operators.

use std::ops::Bound;

use schemars::JsonSchema;
use serde::Serialize;
use tidegate_node::blocking::blocking;
use tidegate_node::bodies::summary::ShardSummary;
use tidegate_node::status::State;

use super::Reports;
use crate::model::error::Result;
use crate::model::map::Standing;
use crate::model::name::{Id, Name};
use crate::peers::listed::{Listed, PAGE_ROWS};
use crate::peers::shard_messages::{Call, Capacity};

/// A line of `tidegate shard list`.
#[derive(Debug, Clone, Serialize, serde::Deserialize, JsonSchema)]
#[schemars(rename = "Shard")]
pub struct ShardReport {
    /// Its name.
    pub name: Name,
    /// The id of its cluster, under which its archive lies.
    pub cluster_id: String,
    /// Whether it takes databases.
    pub standing: Standing,
    /// The name and the peer address of each node.
    #[schemars(with = "Vec<Vec<String>>")]
    pub nodes: Vec<(String, String)>,
    /// Null if the shard does not answer.
    pub capacity: Option<Capacity>,
    /// Why it does not answer, or serves no named database.
    pub problem: Option<String>,
}

impl Reports {
    pub(super) fn shard_summary(&self) -> Option<ShardSummary> {
        let name = self.catalog.shard()?;
        let held_up = self.moves.held_up();
        let view = self.host.view();
        let is_excluded = !view.cluster.is_empty() && view.check_included().is_err();
        Some(ShardSummary {
            name: name.to_string(),
            in_doubt: is_excluded || !view.map.is_compared(),
            moving: view.leaving.len() + view.arriving.len() + view.map.pending.len(),
            held_up,
        })
    }

    /// Asks every shard. Empty in a cluster without shards.
    pub(crate) async fn shards(&self) -> Vec<ShardReport> {
        let all: Vec<_> = self.host.view().map.members().cloned().collect();
        let answers = self
            .routing
            .call_each::<Capacity>(
                all.iter().map(|it| it.name.clone()).collect(),
                Call::Capacity,
            )
            .await;
        let reports = all
            .into_iter()
            .zip(answers)
            .map(|(shard, (_, answer))| ShardReport {
                name: shard.name,
                cluster_id: shard.cluster.value,
                standing: shard.standing.value,
                nodes: shard.nodes.value,
                problem: answer
                    .as_ref()
                    .map_or_else(|error| Some(error.message.clone()), |it| it.problem.clone()),
                capacity: answer.ok(),
            });
        reports.collect()
    }

    pub(crate) fn list_page(&self, after: Option<Id>) -> Vec<Listed> {
        self.listed(|view| {
            let rows = view.rows.range((
                after.map_or(Bound::Unbounded, Bound::Excluded),
                Bound::Unbounded,
            ));
            rows.map(|(_, row)| row)
                .filter(|row| row.state.has_files())
                .take(PAGE_ROWS)
                .collect()
        })
    }

    /// The newest, also those without files.
    pub(crate) fn list_named(&self, name: &Name) -> Vec<Listed> {
        self.listed(|view| {
            let mut rows: Vec<_> = view.rows_named(name).collect();
            rows.sort_by_key(|row| std::cmp::Reverse(row.dropped_ms.unwrap_or(i64::MAX)));
            rows.truncate(PAGE_ROWS);
            rows
        })
    }

    pub(crate) async fn capacity(&self) -> Result<Capacity> {
        self.catalog.refresh().await?;
        let dir = self.host.parts().config.node.data_dir.clone();
        let free_bytes = blocking(move || tidegate_engine::disk::space(&dir))
            .await?
            .free_bytes;
        let mut status = self.host.parts().frontend.status.borrow().clone();
        self.cover(&mut status);
        let ready = status.replicas.iter().filter(|it| it.state == State::Ready);
        let load = self.host.tally().load(None);
        let (bytes, problem) = (self.host.bytes(), self.membership.shard_problem());
        let view = self.host.view();
        let unjoined = || {
            view.map
                .own
                .is_none()
                .then(|| "it has not joined: run `tidegate shard add` again".to_owned())
        };
        Ok(Capacity {
            primary: self.host.parts().node.to_string(),
            databases: view.live.len() + view.creating.len() + view.arriving.len(),
            databases_max: self.host.parts().config.databases.max,
            leaving: view.leaving.len() + view.map.pending.len(),
            bytes,
            load,
            ready_nodes: 1 + ready.count(),
            free_bytes,
            problem: problem.or_else(unjoined),
        })
    }
}
