//! A shard records an erasure in its catalog, and each of its nodes deletes its own files.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use tidegate_engine::clock;

use super::Lifecycle;
use crate::model::entry::Entry;
use crate::model::erasure::{Erasure, check_dropped};
use crate::model::error::Result;
use crate::model::name::{Id, Name};
use crate::model::records::{ROWS_MAX, Row, State};
use crate::model::term::Term;
use crate::model::view::View;
use crate::peers::messages::Question;
use crate::peers::retry::WAIT_MAX;

const POLL: Duration = Duration::from_millis(200);
/// An erasure goes on without knowing of old versions after this time.
const VERSIONING_MAX: Duration = Duration::from_secs(3);

impl Lifecycle {
    /// Returns whether the bucket is known to keep old versions of these archives.
    pub(crate) async fn keeps_versions(&self, mut ids: Vec<Id>) -> bool {
        let Some(config) = &self.host.parts().config.backup else {
            return false;
        };
        // The catalog's archive still tells after the others were removed.
        ids.insert(0, Id::CATALOG);
        let asked = self.archives.is_any_versioned(config, ids);
        let answer = tokio::time::timeout(VERSIONING_MAX, asked).await;
        matches!(answer, Ok(Ok(true)))
    }

    pub(crate) async fn record_erasure(&self, term: &Term, name: &Name, ids: &[Id]) -> Result<()> {
        for part in ids.chunks(ROWS_MAX / 2) {
            let (name, part) = (name.clone(), part.to_vec());
            self.catalog
                .enter(term, move |view| entries(view, &name, &part))
                .await?;
        }
        Ok(())
    }

    /// Waits a while for the nodes, and then removes the archives. Returns what remains.
    pub(crate) async fn finish_erasure(&self, ids: &[Id]) -> Vec<String> {
        let began = Instant::now();
        let mut nodes = self.nodes_with_remains(ids).await;
        while !nodes.is_empty() && began.elapsed() < WAIT_MAX {
            tokio::time::sleep(POLL).await;
            nodes = self.nodes_with_remains(ids).await;
        }
        let mut pending: Vec<String> = nodes
            .iter()
            .map(|node| format!("node {node} has not confirmed that its files are deleted"))
            .collect();
        if let Some(config) = &self.host.parts().config.backup {
            for id in ids {
                if let Err(error) = self.archives.remove_erased(config, *id).await {
                    pending.push(format!("the archive of {id} is not removed yet: {error}"));
                }
            }
        }
        pending
    }

    /// A node that does not answer counts as having files.
    pub(super) async fn nodes_with_remains(&self, ids: &[Id]) -> Vec<String> {
        let others = self.host.other_nodes();
        let mut nodes: Vec<String> = self
            .host
            .parts()
            .followers
            .slots()
            .iter()
            .map(|slot| slot.node.to_string())
            .collect();
        nodes.retain(|node| others.iter().all(|(other, _)| other != node));
        let asked: Vec<_> = others
            .into_iter()
            .map(|(node, url)| self.unless_clean(node, url, ids.to_vec()))
            .collect();
        let answers = join_all(asked).await;
        nodes.extend(answers.into_iter().flatten());
        if self.host.has_remains(ids.to_vec()).await.unwrap_or(true) {
            nodes.push(self.host.parts().node.to_string());
        }
        nodes
    }

    async fn unless_clean(&self, node: String, url: String, ids: Vec<Id>) -> Option<String> {
        let answer = self
            .host
            .peers()
            .call::<bool>(&url, Question::HasRemains(ids), WAIT_MAX)
            .await;
        (!matches!(answer, Ok(Ok(false)))).then_some(node)
    }
}

fn entries(view: &View, name: &Name, ids: &[Id]) -> Result<Vec<Entry>> {
    view.check_trusted()?;
    let mut all = Vec::new();
    for &id in ids {
        check_dropped(view.rows_named(name), id)?;
        if !view.erasures.contains_key(&id) {
            all.push(Entry::Erasure(Erasure {
                id,
                name: name.clone(),
            }));
        }
        if let Some(row) = view
            .rows
            .get(&id)
            .filter(|row| row.name == *name && row.state.has_files())
        {
            all.push(Entry::from(Row {
                state: if row.state.is_elsewhere() {
                    State::Left
                } else {
                    State::Gone
                },
                dropped_ms: row
                    .dropped_ms
                    .or(row.travel.left_ms)
                    .or(Some(clock::now_ms())),
                ..row.clone()
            }));
        }
    }
    Ok(all)
}
