//! A list of all databases is gathered from the shards' primaries.

use futures_util::future::join_all;

use super::Routing;
use crate::model::error::Result;
use crate::model::name::Name;
use crate::peers::listed::{Listed, PAGE_ROWS};
use crate::peers::messages::ANSWER_MAX;
use crate::peers::shard_messages::Call;

impl Routing {
    /// The databases of all shards, or the rows of one name, as their primaries have them. Also gives the shards that did
    /// not answer. Empty in a cluster without shards.
    pub(crate) async fn list_everywhere(&self, only: Option<&Name>) -> (Vec<Listed>, Vec<Name>) {
        let shards: Vec<Name> = self
            .host
            .view()
            .map
            .members()
            .map(|it| it.name.clone())
            .collect();
        let answers = join_all(shards.iter().map(|it| self.list_of(it, only))).await;
        let (mut all, mut silent) = (Vec::new(), Vec::new());
        for (shard, answer) in shards.into_iter().zip(answers) {
            match answer {
                Ok(list) => all.extend(list),
                Err(_) => silent.push(shard),
            }
        }
        all.sort_by(Listed::order);
        (all, silent)
    }

    async fn list_of(&self, shard: &Name, only: Option<&Name>) -> Result<Vec<Listed>> {
        if let Some(name) = only {
            return self
                .call(shard, Call::Named(name.clone()), ANSWER_MAX)
                .await;
        }
        let mut all: Vec<Listed> = Vec::new();
        loop {
            let page: Vec<Listed> = self
                .call(
                    shard,
                    Call::List(all.last().map(|it| it.row.id)),
                    ANSWER_MAX,
                )
                .await?;
            let is_last = page.len() < PAGE_ROWS;
            all.extend(page);
            if is_last {
                return Ok(all);
            }
        }
    }
}
