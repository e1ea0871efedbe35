//! A move at its source.
//!
//! The fence here only lets the target catch up. What makes a move safe is its commit, which closes the database and
//! takes effect only if the history still ends where the target's does.

use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use tidegate_engine::Engine;
use tidegate_feed::Retention;
use tidegate_node::blocking::blocking;
use tidegate_node::seen::IN_A_MOMENT;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use super::calling::COMMIT_MAX;
use super::calls::{Call, Intake, Offer, Progress};
use super::keeping::sender;
use super::locating::REQUESTS_MAX;
use super::map::FIRST;
use super::rules;
use crate::catalog::State;
use crate::database::Database;
use crate::databases::Databases;
use crate::error::{Result, TRY_AGAIN, not_ready, refused, unknown};
use crate::host::{Term, WAIT_MAX, lock};
use crate::ledger::Mark;
use crate::name::{Id, Name};
use crate::wire::{ANSWER_MAX, Question};

/// The target is near when it has what the source had so long ago.
const OFFER_EVERY: Duration = Duration::from_millis(100);
/// Transactions and locks get so long to end.
const TRANSACTIONS_MAX: Duration = Duration::from_secs(2);
/// After an attempt that failed, clients are left alone so many times as long as they have waited.
const REST: u32 = 3;
/// Clients wait so long for the archive. What it lacks then, the target archives as one state.
const ARCHIVE_MAX: Duration = Duration::from_millis(400);

/// Lets clients go on when it is dropped, unless the database has moved.
struct Pause {
    databases: Arc<Databases>,
    id: Id,
    engine: Weak<Engine>,
}

impl Databases {
    pub(super) async fn begin_move(
        self: &Arc<Self>,
        term: &Term,
        name: Name,
        to: Name,
    ) -> Result<String> {
        self.check_named(&name)?;
        let id = self.find(&name).await?.id;
        let stays = self.shard().as_ref() == Some(&to);
        if !stays {
            self.check_may_pass_on(term)?;
            self.greet(term, &FIRST).await?;
            let (free, bytes) = (self.check_takes(&to).await?.free_bytes, self.bytes_of(id));
            if free < bytes {
                return Err(refused(format!(
                    "shard {to} has {free} bytes free, and `{name}` needs {bytes}: choose another"
                )));
            }
        }
        let message = format!(
            "database `{name}` {} shard {to}",
            if stays { "is on" } else { "is moving to" }
        );
        self.record(term, move |view| {
            rules::check_home(view, &name)?;
            let row = view.named(&name).ok_or_else(|| unknown(&name))?;
            match &row.travel.to {
                Some(other) if *other != to => Err(refused(format!("`{name}` is moving to shard {other}: run `tidegate db move {name} --cancel` first"))),
                None if !stays => Ok(vec![row.bound_for(Some(to)).into()]),
                _ => Ok(Vec::new()),
            }
        })
        .await?;
        Ok(message)
    }

    pub(super) async fn cancel_move(self: &Arc<Self>, term: &Term, name: Name) -> Result<String> {
        self.check_named(&name)?;
        let to = self.row(&name).and_then(|row| row.travel.to);
        let row = self
            .change(term, move |view| {
                let own = view.map.name();
                if rules::check_open(view, own).is_err() {
                    return Err(refused(format!(
                        "shard {own} is being drained: run `tidegate shard drain {own} --cancel`"
                    )));
                }
                let row = view.named(&name).or(view.incoming(&name));
                match row.filter(|row| row.travel.to.is_some()) {
                    Some(row) => Ok(vec![row.bound_for(None)]),
                    None if row.is_none() && view.map.holds(&name) => Err(unknown(&name).into()),
                    None => Err(refused(format!(
                        "`{name}` belongs to shard {}, and has no move that could be cancelled",
                        view.map.home(&name).shard
                    ))),
                }
            })
            .await?;
        // A node that does not hear of it deletes its copy when that is no longer offered.
        let target = to.and_then(|to| self.host.view.borrow().map.shards.get(&to).cloned());
        if let Some(target) = target {
            let discard = |url| {
                self.host.peers.call_in::<()>(
                    target.cluster.value.clone(),
                    url,
                    Question::Shards(Call::Discard(row.id)),
                    ANSWER_MAX,
                )
            };
            let urls: Vec<&str> = target
                .nodes
                .value
                .iter()
                .map(|(_, url)| url.as_str())
                .collect();
            futures_util::future::join_all(urls.into_iter().map(discard)).await;
        }
        Ok(format!(
            "the move was cancelled: database `{}` stays on its shard",
            row.name
        ))
    }

    /// One attempt, up to the commit point.
    pub(super) async fn depart(
        self: &Arc<Self>,
        term: &Term,
        id: Id,
        to: &Name,
        turns: &Semaphore,
    ) -> Result<()> {
        self.note_step(id, "waiting for its turn".to_owned());
        let turn = turns.acquire().await;
        self.check_may_pass_on(term)?;
        if rules::check_open(&self.host.view.borrow(), to).is_err() {
            return Box::pin(self.replan(term, id, to)).await;
        }
        let database = self.get(id);
        let _open = Box::pin(database.stream()).await?;
        let offer = Box::pin(self.copy_to(id, to)).await?;
        self.note_step(id, "handing over".to_owned());
        let began = Instant::now();
        let outcome = Box::pin(self.hand_over(term, &database, to, offer)).await;
        drop(turn);
        if let Err(error) = &outcome {
            let progress = Progress {
                step: "waiting to try again".to_owned(),
                problem: Some(error.message.trim_end_matches(TRY_AGAIN).to_owned()),
            };
            lock(&self.host.shards.progress).insert(id, progress);
            sleep(began.elapsed().min(WAIT_MAX) * REST).await;
        }
        outcome
    }

    /// Returns when every in-sync node of the target has a copy that is proven equal, and near, and no compaction runs.
    async fn copy_to(&self, id: Id, to: &Name) -> Result<Offer> {
        let own = self
            .own_nodes()
            .into_iter()
            .find(|(node, _)| node == self.parts().node.as_str());
        let (_, url) = own.ok_or_else(|| not_ready("this node is no member"))?;
        let (mut goal, mut is_archived) = (u64::MAX, self.parts().config.backup.is_none());
        loop {
            let (dir, retention) = (
                self.host.files.dir(id),
                self.parts().extra.changes_retention,
            );
            let has_feed = blocking(move || Ok(Retention::is_used(&dir, retention))).await?;
            let offer = Offer {
                id,
                url: url.clone(),
                end: None,
                has_feed,
            };
            let intake: Intake = self
                .call(to, Call::Receive(offer.clone()), COMMIT_MAX)
                .await?;
            // A hand-over that fails again and again stays a problem between its attempts.
            if !intake.is_proven {
                lock(&self.host.shards.progress).remove(&id);
            }
            // Meanwhile each attempt at a hand-over would hold up the clients, and fail.
            let engine = self.get(id).demand.engine.get();
            let compacts = engine.is_some_and(|it| it.is_compacting());
            let step = match intake.is_proven && compacts {
                true => "waiting for its compaction".to_owned(),
                false => intake.detail,
            };
            self.note_step(id, step);
            if intake.is_proven && intake.position >= goal && !compacts {
                if std::mem::replace(&mut is_archived, true) {
                    return Ok(offer);
                }
                self.flush_archive(id, WAIT_MAX).await;
            }
            goal = self
                .host
                .ledger()
                .own
                .get(id)
                .mark
                .map_or(u64::MAX, |mark| mark.seq);
            sleep(OFFER_EVERY).await;
        }
    }

    async fn hand_over(
        self: &Arc<Self>,
        term: &Term,
        database: &Arc<Database>,
        to: &Name,
        offer: Offer,
    ) -> Result<()> {
        let engine = database
            .demand
            .engine
            .get()
            .filter(|_| database.demand.lock().serves)
            .map(|it| Arc::downgrade(&it));
        let (id, engine) = (
            database.id,
            engine.ok_or_else(|| not_ready("the database is not open"))?,
        );
        let pause = Pause {
            databases: self.clone(),
            id,
            engine,
        };
        let level = async {
            let end = pause.end_writes().await?;
            let offer = Offer {
                end: Some(end),
                ..offer
            };
            let copied = async {
                while !self
                    .call::<Intake>(to, Call::Receive(offer.clone()), ANSWER_MAX)
                    .await?
                    .is_complete
                {
                    sleep(OFFER_EVERY / 10).await;
                }
                Ok(())
            };
            let archived = async {
                Ok(self.parts().config.backup.is_some()
                    && self.flush_archive(id, ARCHIVE_MAX).await)
            };
            tokio::try_join!(database.wait_acknowledged(end), copied, archived).map(|_| end)
        };
        let end = timeout(WAIT_MAX, level)
            .await
            .map_err(|_| not_ready(format!("shard {to} did not catch up in time")))??;
        let (to, now) = (to.clone(), term.now());
        self.record(term, move |view| rules::hand_over(view, id, &to, end, now))
            .await
            .map(drop)
    }

    /// Tells the home of a name, then the directory.
    pub(super) async fn deliver(self: &Arc<Self>, term: &Term, name: &Name) -> Result<()> {
        let (own, home) =
            self.read_settled(term, |view| (view.map.name().clone(), view.map.home(name)))?;
        let mut readers = vec![&home.shard, &*FIRST];
        readers.dedup();
        readers.retain(|it| **it != own && rules::member(&self.host.view.borrow(), it).is_ok());
        for reader in readers {
            let (sender, deed) = self.read_settled(term, |view| {
                (sender(view), rules::deed(view, name, reader, term.now()))
            })?;
            if deed.home.rank() == home.rank() {
                let receiver = self
                    .call(reader, Call::Deliver(sender, Box::new(deed)), COMMIT_MAX)
                    .await?;
                self.note_heard(&receiver);
            }
        }
        let name = name.clone();
        self.record(term, move |view| Ok(rules::delivered(view, &name, &home)))
            .await
            .map(drop)
    }
}

impl Pause {
    /// Gives the mark at which they have ended.
    async fn end_writes(&self) -> Result<Mark> {
        let (all, id, began) = (&self.databases, self.id, Instant::now());
        tokio::join!(
            all.pause_requests(id, true),
            all.tell_replicas(Call::Pause(id, true), REQUESTS_MAX + OFFER_EVERY)
        );
        let engine = || {
            self.engine
                .upgrade()
                .ok_or_else(|| not_ready("the database was closed"))
        };
        engine()?.wind_down(
            &format!("the database is moving to another shard; {IN_A_MOMENT}"),
            COMMIT_MAX,
        );
        while engine()?.is_busy() {
            if began.elapsed() > TRANSACTIONS_MAX {
                return Err(not_ready(
                    "a transaction, a lock or a compaction does not end: see `tidegate top`",
                )
                .into());
            }
            sleep(Duration::from_millis(1)).await;
        }
        let seq = engine()?.head().borrow().seq.get();
        Ok(all
            .host
            .until(|ledger| {
                ledger
                    .own
                    .get(id)
                    .sound_mark()
                    .filter(|mark| mark.seq >= seq)
            })
            .await)
    }
}

impl Drop for Pause {
    fn drop(&mut self) {
        let (all, id) = (self.databases.clone(), self.id);
        if all.host.view.borrow().state(id) == Some(State::Moved) {
            return;
        }
        if let Some(engine) = self
            .engine
            .upgrade()
            .filter(|_| all.get(id).demand.lock().open_in.is_some())
        {
            engine.lift_fence();
        }
        lock(&all.host.shards.paused).remove(&id);
        self.databases
            .host
            .spawn_until_stop("end of a pause", async move {
                all.tell_replicas(Call::Pause(id, false), ANSWER_MAX).await;
            });
    }
}
