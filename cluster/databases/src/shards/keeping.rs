//! What the primary of a shard does by itself. All of it follows from the catalog, so its successor goes on.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::{AbortHandle, abortable, join_all};
use futures_util::stream::FuturesUnordered;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use super::calls::{Call, Greeting};
use super::map::{FIRST, Shard};
use super::rules::Sender;
use crate::catalog::{ROWS_MAX, Record, Row, View};
use crate::databases::Databases;
use crate::error::{Result, TRY_AGAIN, refused};
use crate::host::{Term, lock};
use crate::name::{Id, Name};
use crate::wire::ANSWER_MAX;

const GREET_EVERY: Duration = Duration::from_secs(1);
/// A new primary waits so long to hear whether its shard was given up, or has lost records.
const FIRST_GREETINGS_MAX: Duration = Duration::from_secs(2);
/// Databases that leave a shard at once.
const MOVES_MAX: usize = 2;
const RETRY_MIN: Duration = Duration::from_millis(50);
const RETRY_MAX: Duration = Duration::from_secs(2);

#[derive(Clone, PartialEq, Eq, Hash)]
enum Job {
    Leave(Id, Name),
    Arrive(Id),
    Deliver(Name, u64, Option<Id>),
    /// Under this incarnation.
    Compare(u64),
}

impl Databases {
    /// Runs until the databases stop.
    pub(crate) async fn keep_shard(self: Arc<Self>) {
        let mut view = self.host.view.subscribe();
        drop(view.wait_for(|view| view.map.own.is_some()).await);
        self.host
            .spawn_until_stop("incoming copies", self.clone().keep_expiring_copies());
        loop {
            let term = self.host.term();
            let lead = async {
                drop(
                    view.wait_for(|view| view.term == Some(term.number) && view.map.own.is_some())
                        .await,
                );
                tokio::join!(self.keep_greeting(&term), self.keep_working(&term));
            };
            tokio::select! {
                () = lead, if term.leading.is_some() => {}
                () = self.host.ended(&term) => tokio::task::yield_now().await,
            }
            lock(&self.host.shards.progress).clear();
        }
    }

    async fn keep_greeting(self: &Arc<Self>, term: &Term) {
        let loss = term.leading.as_ref().map_or(0, |it| it.loss_epoch);
        let has_lost = self
            .host
            .view
            .borrow()
            .map
            .own
            .as_ref()
            .is_some_and(|own| own.epoch < loss);
        while has_lost && self.doubt_self(term).await.is_err() {
            sleep(GREET_EVERY).await;
        }
        while self.settled().await.is_err() || self.renew_anchors(term).await.is_err() {
            sleep(RETRY_MIN).await;
        }
        drop(timeout(FIRST_GREETINGS_MAX, self.greet_all(term, None)).await);
        // News that have arrived are committed first.
        drop(self.changing.lock().await);
        self.host
            .view
            .send_modify(|view| view.is_new &= view.term != Some(term.number));
        self.host.stir.send_replace(());
        for round in 0_usize.. {
            sleep(GREET_EVERY).await;
            let nodes = self.own_nodes();
            let (own, others) = {
                let view = self.host.view.borrow();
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
    async fn renew_anchors(self: &Arc<Self>, term: &Term) -> Result<()> {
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
        while !self.read_settled(term, due)?.is_empty() {
            self.record(term, move |view| Ok(due(view))).await?;
        }
        Ok(())
    }

    async fn keep_working(self: &Arc<Self>, term: &Term) {
        let (mut view, turns) = (self.host.view.subscribe(), Semaphore::new(MOVES_MAX));
        let (mut running, mut handles) =
            (FuturesUnordered::new(), HashMap::<Job, AbortHandle>::new());
        loop {
            let due = jobs(&view.borrow_and_update());
            for (job, handle) in handles.extract_if(|job, _| !due.contains(job)) {
                handle.abort();
                if let Job::Leave(id, _) | Job::Arrive(id) | Job::Deliver(_, _, Some(id)) = job {
                    lock(&self.host.shards.progress).remove(&id);
                }
            }
            for job in due {
                handles.entry(job.clone()).or_insert_with(|| {
                    let (work, handle) = abortable(self.insist(term, job, &turns));
                    running.push(work);
                    handle
                });
            }
            tokio::select! {
                _ = view.changed() => {}
                Some(_) = running.next() => {}
            }
        }
    }

    /// Repeats a job until the catalog no longer asks for it.
    async fn insist(self: &Arc<Self>, term: &Term, job: Job, turns: &Semaphore) {
        let (mut pause, mut told) = (RETRY_MIN, String::new());
        loop {
            let (outcome, id) = match &job {
                Job::Leave(id, to) => (self.depart(term, *id, to, turns).await, Some(*id)),
                Job::Arrive(id) => (Box::pin(self.arrive(term, *id)).await, Some(*id)),
                Job::Deliver(name, _, id) => (Box::pin(self.deliver(term, name)).await, *id),
                Job::Compare(incarnation) => {
                    (Box::pin(self.regain_trust(term, *incarnation)).await, None)
                }
            };
            if let Err(error) = outcome {
                let why = error.message.trim_end_matches(TRY_AGAIN).to_owned();
                if std::mem::replace(&mut told, why.clone()) != why {
                    let database = id.map(|id| self.label(id));
                    tracing::warn!(
                        database,
                        "work between shards is held up, and will be repeated: {why}"
                    );
                }
                match (id, &job) {
                    (Some(id), _) => {
                        lock(&self.host.shards.progress)
                            .entry(id)
                            .or_default()
                            .problem = Some(why)
                    }
                    (_, Job::Compare(_)) => *lock(&self.host.shards.problem) = Some(why),
                    _ => {}
                }
            }
            sleep(pause).await;
            pause = (pause * 2).min(RETRY_MAX);
        }
    }

    pub(super) fn note_step(&self, id: Id, step: String) {
        lock(&self.host.shards.progress).entry(id).or_default().step = step;
    }

    /// Afterwards both shards have committed what either knew of the shards.
    pub(super) async fn greet(self: &Arc<Self>, term: &Term, shard: &Name) -> Result<()> {
        if self.shard().as_ref() == Some(shard) {
            return Ok(());
        }
        let theirs = self
            .call(shard, Call::Greet(self.greeting(term, shard)?), ANSWER_MAX)
            .await?;
        self.hear_greeting(term, theirs).await
    }

    /// Greets all others but one, also those that it hears of meanwhile. Gives their names.
    pub(super) async fn greet_all(
        self: &Arc<Self>,
        term: &Term,
        but: Option<&Name>,
    ) -> Result<Vec<Name>> {
        let others = || {
            let mut all = self.host.view.borrow().map.others();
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

    pub(super) fn greeting(&self, term: &Term, to: &Name) -> Result<Greeting> {
        let heard = lock(&self.host.shards.heard).get(to).copied();
        self.read_settled(term, |view| Greeting {
            sender: sender(view),
            shards: view.map.shards.values().cloned().collect(),
            heard,
        })
    }

    pub(super) async fn hear_greeting(
        self: &Arc<Self>,
        term: &Term,
        theirs: Greeting,
    ) -> Result<()> {
        if self.shard().is_none() {
            let cluster = self.parts().frontend.status.borrow().cluster_id.clone();
            // The first shard has lost all records of the others.
            return match theirs
                .shards
                .iter()
                .any(|it| it.name == *FIRST && it.cluster.value == cluster)
            {
                true => self.join(term, FIRST.clone(), theirs.shards, true).await,
                false => Err(refused(format!(
                    "the cluster of {} has not joined: run `tidegate shard add` again",
                    self.parts().node
                ))),
            };
        }
        self.note_heard(&theirs.sender);
        let is_rolled_back = self.read_settled(term, |view| {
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

    pub(super) fn note_heard(&self, sender: &Sender) {
        let mut heard = lock(&self.host.shards.heard);
        let latest = heard.entry(sender.shard.clone()).or_default();
        *latest = (sender.incarnation, sender.revision).max(*latest);
    }

    pub(super) async fn merge_shards(
        self: &Arc<Self>,
        term: &Term,
        shards: Vec<Shard>,
    ) -> Result<()> {
        if self.read_settled(term, |view| !view.map.news(&shards).is_empty())? {
            self.record(term, move |view| {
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

    async fn doubt_self(self: &Arc<Self>, term: &Term) -> Result<()> {
        let now = term.now();
        self.record(term, move |view| {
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
}

pub(super) fn sender(view: &View) -> Sender {
    let incarnation = view.map.own.as_ref().map_or(0, |own| own.incarnation);
    Sender {
        shard: view.map.name().clone(),
        incarnation,
        revision: view.revision,
    }
}

fn jobs(view: &View) -> HashSet<Job> {
    if !view.is_settled || view.is_new || view.check_included().is_err() {
        return HashSet::new();
    }
    if !view.map.is_compared() {
        return view
            .map
            .shards
            .get(view.map.name())
            .map(|it| Job::Compare(it.incarnation))
            .into_iter()
            .collect();
    }
    let leaving = view
        .leaving
        .iter()
        .filter_map(|id| Some(Job::Leave(*id, view.rows[id].travel.to.clone()?)));
    let pending = view.map.pending.iter().map(|name| {
        Job::Deliver(
            name.clone(),
            view.map.homes[name].number,
            view.map.homes[name].id,
        )
    });
    leaving
        .chain(pending)
        .chain(view.arriving.values().copied().map(Job::Arrive))
        .collect()
}
