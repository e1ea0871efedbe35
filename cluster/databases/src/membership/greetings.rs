//! The primaries of the shards greet each other to spread what they know of the shards.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use super::Membership;
use crate::model::error::{Result, refused};
use crate::model::map::{FIRST, Shard, Standing};
use crate::model::name::Name;
use crate::model::records::{ROWS_MAX, Record, Row};
use crate::model::rules::{Sender, sender};
use crate::model::term::Term;
use crate::model::view::View;
use crate::peers::messages::ANSWER_MAX;
use crate::peers::retry::WAIT_MAX;
use crate::peers::shard_messages::{Call, Greeting};

const GREET_EVERY: Duration = Duration::from_secs(1);
/// A new primary waits so long to hear whether its shard was given up, or has lost records.
const FIRST_GREETINGS_MAX: Duration = Duration::from_secs(2);
const RETRY_MIN: Duration = Duration::from_millis(50);

impl Membership {
    pub(crate) async fn keep_greeting(&self, term: &Term) {
        let loss = term.leading.as_ref().map_or(0, |it| it.loss_epoch);
        let has_lost = self
            .host
            .view()
            .map
            .own
            .as_ref()
            .is_some_and(|own| own.epoch < loss);
        while has_lost && self.doubt_self(term).await.is_err() {
            sleep(GREET_EVERY).await;
        }
        while self.catalog.settled().await.is_err() || self.renew_anchors(term).await.is_err() {
            sleep(RETRY_MIN).await;
        }
        drop(timeout(FIRST_GREETINGS_MAX, self.greet_all(term, None)).await);
        self.catalog.end_greetings(term).await;
        for round in 0..=usize::MAX {
            sleep(GREET_EVERY).await;
            let nodes = self.host.own_nodes();
            let (own, others) = {
                let view = self.host.view();
                (
                    view.map
                        .shards
                        .get(view.map.name())
                        .filter(|_| view.check_included().is_ok())
                        .cloned(),
                    view.map.others(),
                )
            };
            let Some(mut own) = own.filter(|_| !nodes.is_empty()) else {
                continue;
            };
            own.nodes.set(nodes);
            self.merge_shards(term, vec![own]).await.ok();
            self.continue_drain(term).await.ok();
            // The directory has all news, and the others are asked in turn in case it is lost.
            let due = others
                .iter()
                .enumerate()
                .filter(|(at, it)| **it == *FIRST || *at == round % others.len());
            let due: Vec<&Name> = due.map(|(_, it)| it).collect();
            join_all(due.into_iter().map(|it| self.greet(term, it))).await;
        }
    }

    /// Keeps the epochs of moved databases rising through the next recovery.
    async fn renew_anchors(&self, term: &Term) -> Result<()> {
        let epoch = term.now().epoch;
        let due = move |view: &View| {
            let renewed = |row: &Row| {
                Some(Record::from(Row {
                    travel: row.travel.renewed(epoch)?,
                    ..row.clone()
                }))
            };
            Vec::from_iter(view.rows.values().filter_map(renewed).take(ROWS_MAX))
        };
        while !self.catalog.read_settled(term, due)?.is_empty() {
            self.catalog.record(term, move |view| Ok(due(view))).await?;
        }
        Ok(())
    }

    /// Afterwards both shards have committed what either knew of the shards.
    pub(crate) async fn greet(&self, term: &Term, shard: &Name) -> Result<()> {
        if self.catalog.shard().as_ref() == Some(shard) {
            return Ok(());
        }
        let theirs = self
            .routing
            .call(shard, Call::Greet(self.greeting(term, shard)?), ANSWER_MAX)
            .await?;
        self.hear_greeting(term, theirs).await
    }

    /// Greets all others but one, also those that it hears of meanwhile. Gives their names.
    pub(super) async fn greet_all(&self, term: &Term, but: Option<&Name>) -> Result<Vec<Name>> {
        let others = || {
            let mut all = self.host.view().map.others();
            all.retain(|it| Some(it) != but);
            all
        };
        loop {
            let all = others();
            let answers = join_all(all.iter().map(|it| self.greet(term, it))).await;
            if all == others() {
                return answers.into_iter().collect::<Result<()>>().map(|()| all);
            }
        }
    }

    pub(crate) fn greeting(&self, term: &Term, to: &Name) -> Result<Greeting> {
        let heard = self.heard.lock().get(to).copied();
        self.catalog.read_settled(term, |view| Greeting {
            sender: sender(view),
            shards: view.map.shards.values().cloned().collect(),
            heard,
        })
    }

    pub(crate) async fn hear_greeting(&self, term: &Term, theirs: Greeting) -> Result<()> {
        if self.catalog.shard().is_none() {
            let cluster = self.host.cluster_id();
            // The first shard has lost all records of the others.
            return match theirs
                .shards
                .iter()
                .any(|it| it.name == *FIRST && it.cluster.value == cluster)
            {
                true => self.join(term, FIRST.clone(), theirs.shards, true).await,
                false => Err(refused(format!(
                    "the cluster of {} has not joined: run `tidegate shard add` again",
                    self.host.parts().node
                ))),
            };
        }
        self.note_heard(&theirs.sender);
        let is_rolled_back = self.catalog.read_settled(term, |view| {
            let own = sender(view);
            view.map.is_compared()
                && theirs.heard.is_some_and(|(incarnation, revision)| {
                    incarnation == own.incarnation && revision > own.revision
                })
        })?;
        if is_rolled_back {
            self.doubt_self(term).await?;
        }
        self.merge_shards(term, theirs.shards).await
    }

    pub(crate) fn note_heard(&self, sender: &Sender) {
        let mut heard = self.heard.lock();
        let latest = heard.entry(sender.shard.clone()).or_default();
        *latest = (sender.incarnation, sender.revision).max(*latest);
    }

    pub(super) async fn merge_shards(&self, term: &Term, shards: Vec<Shard>) -> Result<()> {
        if self
            .catalog
            .read_settled(term, |view| !view.map.news(&shards).is_empty())?
        {
            self.catalog
                .record(term, move |view| {
                    Ok(view
                        .map
                        .news(&shards)
                        .into_iter()
                        .map(Record::Shard)
                        .collect())
                })
                .await?;
        }
        Ok(())
    }

    async fn doubt_self(&self, term: &Term) -> Result<()> {
        let now = term.now();
        self.catalog
            .record(term, move |view| {
                let own = view
                    .map
                    .shards
                    .get(view.map.name())
                    .filter(|_| view.check_included().is_ok());
                Ok(own
                    .map(|it| Record::Shard(it.doubted(now.ms)))
                    .into_iter()
                    .collect())
            })
            .await?;
        tracing::warn!(
            "this shard may have lost records of moves: it serves no named database until it has compared its names with all shards"
        );
        Ok(())
    }

    pub(super) async fn set_standing(
        &self,
        term: &Term,
        name: &Name,
        standing: Standing,
    ) -> Result<()> {
        let changed = self
            .host
            .view()
            .map
            .shards
            .get(name)
            .map(|it| it.with_standing(standing));
        self.merge_shards(term, changed.into_iter().collect()).await
    }

    /// Shards that do not answer now hear of it later.
    pub(super) async fn spread(&self, term: &Term) {
        drop(tokio::time::timeout(WAIT_MAX, self.greet_all(term, None)).await);
    }
}
