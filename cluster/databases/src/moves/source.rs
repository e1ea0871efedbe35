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

use super::Moves;
use crate::local::database::Database;
use crate::model::account::Seal;
use crate::model::error::{Result, not_ready, refused, unknown};
use crate::model::ledger::Mark;
use crate::model::map::FIRST;
use crate::model::name::{Id, Name};
use crate::model::records::State;
use crate::model::rules::{self, sender};
use crate::model::term::Term;
use crate::peers::messages::{ANSWER_MAX, Question};
use crate::peers::retry::WAIT_MAX;
use crate::peers::shard_messages::{Call, Intake, Offer, Progress};
use crate::routing::pauses::REQUESTS_MAX;
use crate::routing::primaries::COMMIT_MAX;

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
    moves: Arc<Moves>,
    id: Id,
    engine: Weak<Engine>,
}

impl Moves {
    pub(crate) async fn begin_move(&self, term: &Term, name: Name, to: Name) -> Result<String> {
        self.catalog.check_named(&name)?;
        let id = self.catalog.find(&name).await?.id;
        let stays = self.catalog.shard().as_ref() == Some(&to);
        if !stays {
            self.host.check_may_pass_on(term)?;
            self.membership.greet(term, &FIRST).await?;
            let (free, bytes) = (
                self.routing.check_takes(&to).await?.free_bytes,
                self.host.bytes_of(id),
            );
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
        self.catalog.record(term, move |view| {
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

    pub(crate) async fn cancel_move(&self, term: &Term, name: Name) -> Result<String> {
        self.catalog.check_named(&name)?;
        let to = self.catalog.row(&name).and_then(|row| row.travel.to);
        let row = self
            .catalog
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
        let target = to.and_then(|to| self.host.view().map.shards.get(&to).cloned());
        if let Some(target) = target {
            let discard = |url| {
                self.host.peers().call_in::<()>(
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
        self.host.check_may_pass_on(term)?;
        if rules::check_open(&self.host.view(), to).is_err() {
            return Box::pin(self.membership.replan(term, id, to)).await;
        }
        let database = self.local.get(id);
        let _open = Box::pin(database.stream()).await?;
        let offer = Box::pin(self.copy_to(id, to)).await?;
        self.note_step(id, "handing over".to_owned());
        let began = Instant::now();
        let outcome = Box::pin(self.hand_over(term, &database, to, offer)).await;
        drop(turn);
        if let Err(error) = &outcome {
            let progress = Progress {
                step: "waiting to try again".to_owned(),
                problem: Some(error.message.clone()),
            };
            self.progress.lock().insert(id, progress);
            sleep(began.elapsed().min(WAIT_MAX) * REST).await;
        }
        outcome
    }

    /// Returns when every in-sync node of the target has a copy that is proven equal, and near, and no compaction runs.
    async fn copy_to(&self, id: Id, to: &Name) -> Result<Offer> {
        let own = self
            .host
            .own_nodes()
            .into_iter()
            .find(|(node, _)| node == self.host.parts().node.as_str());
        let (_, url) = own.ok_or_else(|| not_ready("this node is no member"))?;
        let (mut goal, mut is_archived) = (u64::MAX, self.host.parts().config.backup.is_none());
        loop {
            let (dir, retention) = (
                self.host.files().dir(id),
                self.host.parts().config.changes.retention,
            );
            let has_feed = blocking(move || Ok(Retention::is_used(&dir, retention))).await?;
            let offer = Offer {
                id,
                url: url.clone(),
                end: None,
                has_feed,
            };
            let intake: Intake = self
                .routing
                .call(to, Call::Receive(offer.clone()), COMMIT_MAX)
                .await?;
            // A hand-over that fails again and again stays a problem between its attempts.
            if !intake.is_proven {
                self.progress.lock().remove(&id);
            }
            // Meanwhile each attempt at a hand-over would hold up the clients, and fail.
            let engine = self.local.get(id).slot().get();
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
                self.archives.flush_archive(id, WAIT_MAX).await;
            }
            goal = self.host.mark(id).map_or(u64::MAX, |mark| mark.seq);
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
            .slot()
            .get()
            .filter(|_| database.serves())
            .map(|it| Arc::downgrade(&it));
        let (id, engine) = (
            database.id,
            engine.ok_or_else(|| not_ready("the database is not open"))?,
        );
        let pause = Pause {
            moves: self.clone(),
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
                    .routing
                    .call::<Intake>(to, Call::Receive(offer.clone()), ANSWER_MAX)
                    .await?
                    .is_complete
                {
                    sleep(OFFER_EVERY / 10).await;
                }
                Ok(())
            };
            let archived = async {
                Ok(self.host.parts().config.backup.is_some()
                    && self.archives.flush_archive(id, ARCHIVE_MAX).await)
            };
            tokio::try_join!(database.wait_acknowledged(end), copied, archived).map(|_| end)
        };
        let end = timeout(WAIT_MAX, level)
            .await
            .map_err(|_| not_ready(format!("shard {to} did not catch up in time")))??;
        let (to, now) = (to.clone(), term.now());
        self.catalog
            .record(term, move |view| rules::hand_over(view, id, &to, end, now))
            .await
            .map(drop)
    }

    /// Tells the home of a name, then the directory.
    pub(super) async fn deliver(&self, term: &Term, name: &Name) -> Result<()> {
        let (own, home) = self
            .catalog
            .read_settled(term, |view| (view.map.name().clone(), view.map.home(name)))?;
        let mut readers = vec![&home.shard, &*FIRST];
        readers.dedup();
        readers.retain(|it| **it != own && rules::member(&self.host.view(), it).is_ok());
        for reader in readers {
            let (sender, deed) = self.catalog.read_settled(term, |view| {
                (sender(view), rules::deed(view, name, reader, term.now()))
            })?;
            if deed.home.rank() == home.rank() {
                let account = self.host.view().accounts.get(name).cloned();
                let call = match account.filter(|_| *reader == home.shard) {
                    Some(mut account) => {
                        let seal = Seal::new(term, home.number.saturating_sub(1));
                        account.reseal(|token| token.is_enabled(seal).then_some(seal));
                        Call::DeliverAccount(sender, Box::new(deed), account)
                    }
                    None => Call::Deliver(sender, Box::new(deed)),
                };
                let receiver = self.routing.call(reader, call, COMMIT_MAX).await?;
                self.membership.note_heard(&receiver);
            }
        }
        let name = name.clone();
        self.catalog
            .record(term, move |view| Ok(rules::delivered(view, &name, &home)))
            .await
            .map(drop)
    }

    /// Passes an unused name on, and waits until its new home and the directory know.
    pub(crate) async fn cede(&self, term: &Term, name: Name, to: Name) -> Result<()> {
        self.host.check_may_pass_on(term)?;
        self.membership.greet(term, &FIRST).await?;
        let ceded = name.clone();
        self.catalog
            .record(term, move |view| rules::cede(view, &ceded, &to))
            .await?;
        let mut view = self.host.watch_view();
        let told = view.wait_for(|view| !view.map.pending.contains(&name));
        match tokio::time::timeout(2 * WAIT_MAX, told).await {
            Ok(_) => Ok(()),
            Err(_) => Err(not_ready(format!("the new shard of `{name}` does not answer")).into()),
        }
    }
}

impl Pause {
    /// Gives the mark at which they have ended.
    async fn end_writes(&self) -> Result<Mark> {
        let (moves, id, began) = (&self.moves, self.id, Instant::now());
        tokio::join!(
            moves.routing.pause_requests(id, true),
            moves
                .replication
                .tell_replicas(Call::Pause(id, true), REQUESTS_MAX + OFFER_EVERY)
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
        Ok(moves.host.await_mark(id, |mark| mark.seq >= seq).await)
    }
}

impl Drop for Pause {
    fn drop(&mut self) {
        let (moves, id) = (self.moves.clone(), self.id);
        if moves.host.view().state(id) == Some(State::Moved) {
            return;
        }
        if let Some(engine) = self
            .engine
            .upgrade()
            .filter(|_| moves.local.get(id).is_open())
        {
            engine.lift_fence();
        }
        moves.routing.resume_requests(id);
        self.moves
            .host
            .spawn_until_stop("end of a pause", async move {
                moves
                    .replication
                    .tell_replicas(Call::Pause(id, false), ANSWER_MAX)
                    .await;
            });
    }
}
