//! What the primary of a shard does by itself. All of it follows from the catalog, so its successor goes on.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::{AbortHandle, abortable};
use futures_util::stream::FuturesUnordered;
use tidegate_replica::backoff::Backoff;
use tokio::sync::Semaphore;
use tokio::time::sleep;

use super::Moves;
use crate::model::name::{Id, Name};
use crate::model::term::Term;
use crate::model::view::View;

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

impl Moves {
    /// Runs until the databases stop.
    pub(crate) async fn keep_shard(self: Arc<Self>) {
        let mut view = self.host.watch_view();
        drop(view.wait_for(|view| view.map.own.is_some()).await);
        self.host
            .spawn_until_stop("incoming copies", self.clone().keep_expiring_copies());
        self.host
            .spawn_until_stop("moved quarantines", self.clone().keep_passing_quarantines());
        loop {
            let term = self.host.term();
            let lead = async {
                drop(
                    view.wait_for(|view| view.term == Some(term.number) && view.map.own.is_some())
                        .await,
                );
                tokio::join!(
                    self.membership.keep_greeting(&term),
                    self.keep_working(&term)
                );
            };
            tokio::select! {
                () = lead, if term.leading.is_some() => {}
                () = self.host.ended(&term) => tokio::task::yield_now().await,
            }
            self.progress.lock().clear();
        }
    }

    async fn keep_working(self: &Arc<Self>, term: &Term) {
        let (mut view, turns) = (self.host.watch_view(), Semaphore::new(MOVES_MAX));
        let (mut running, mut handles) =
            (FuturesUnordered::new(), HashMap::<Job, AbortHandle>::new());
        loop {
            let due = jobs(&view.borrow_and_update());
            for (job, handle) in handles.extract_if(|job, _| !due.contains(job)) {
                handle.abort();
                if let Job::Leave(id, _) | Job::Arrive(id) | Job::Deliver(_, _, Some(id)) = job {
                    self.progress.lock().remove(&id);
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
        let (mut backoff, mut told) = (Backoff::between(RETRY_MIN, RETRY_MAX), String::new());
        loop {
            let (outcome, id) = match &job {
                Job::Leave(id, to) => (self.depart(term, *id, to, turns).await, Some(*id)),
                Job::Arrive(id) => (Box::pin(self.arrive(term, *id)).await, Some(*id)),
                Job::Deliver(name, _, id) => (Box::pin(self.deliver(term, name)).await, *id),
                Job::Compare(incarnation) => (
                    Box::pin(self.membership.regain_trust(term, *incarnation)).await,
                    None,
                ),
            };
            if let Err(error) = outcome {
                let why = error.message;
                if std::mem::replace(&mut told, why.clone()) != why {
                    let database = id.map(|id| self.catalog.label(id));
                    tracing::warn!(
                        database,
                        "work between shards is held up, and will be repeated: {why}"
                    );
                }
                match (id, &job) {
                    (Some(id), _) => {
                        self.progress.lock().entry(id).or_default().problem = Some(why)
                    }
                    (_, Job::Compare(_)) => self.membership.note_comparison_problem(why),
                    _ => {}
                }
            }
            sleep(backoff.pause()).await;
        }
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
