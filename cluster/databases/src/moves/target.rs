//! A move at the primary of its target. The catalog here knows nothing of it before its commit point.

use std::time::Duration;

use futures_util::future::try_join_all;

use super::Moves;
use crate::local::building::Building;
use crate::model::account::{Account, Seal};
use crate::model::entry::Entry;
use crate::model::error::{Result, full, not_ready};
use crate::model::name::{Id, Name};
use crate::model::rules::{self, Deed, Sender, sender};
use crate::model::term::Term;
use crate::peers::messages::{ANSWER_MAX, Question};
use crate::peers::retry::WAIT_MAX;
use crate::peers::shard_messages::{Call, Intake, Offer};

/// A replica that has not put its copy in place by then gets one from its primary.
const INSTALL_MAX: Duration = Duration::from_secs(2);

impl Moves {
    /// An error unless this shard could serve one more database.
    pub(crate) fn check_welcome(&self) -> Result<()> {
        let (view, max) = (self.host.view(), self.host.parts().config.databases.max);
        view.check_trusted()?;
        match view.live.len() + view.arriving.len() < max {
            true => Ok(()),
            false => Err(full(view.map.name(), max)),
        }
    }

    /// Has every node copy a database. Gives the least advanced of those that writes wait for.
    pub(crate) async fn receive_all(&self, term: &Term, offer: Offer) -> Result<Intake> {
        self.host.check_may_pass_on(term)?;
        let mut awaited = Vec::new();
        for (_, url, is_awaited) in self.replication.replica_addresses() {
            let (host, question) = (
                self.host.clone(),
                Question::Shards(Call::TakeIn(offer.clone())),
            );
            let ask = async move { host.peers().ask::<Intake>(&url, question, ANSWER_MAX).await };
            match is_awaited {
                true => awaited.push(ask),
                false => self
                    .host
                    .spawn_until_stop("offer of a database", async { drop(ask.await) }),
            }
        }
        let needed = self.replication.awaited_replicas();
        if awaited.len() < needed.max(term.leading.as_ref().map_or(0, |it| it.ack)) {
            return Err(not_ready(format!(
                "{} has too few in-sync replicas",
                self.host.parts().node
            ))
            .into());
        }
        let (own, others) = tokio::try_join!(self.take_in(offer), try_join_all(awaited))?;
        Ok(others.into_iter().fold(own, Intake::min))
    }

    /// Records a deed, and waits until its database is live.
    pub(crate) async fn accept(
        &self,
        term: &Term,
        from: Sender,
        deed: Deed,
        mut account: Option<Account>,
    ) -> Result<Sender> {
        if let Some(account) = &mut account {
            let seal = Seal::new(term, deed.home.number);
            account.reseal(|token| token.seal.and(Some(seal)));
        }
        self.membership.note_heard(&from);
        let (name, now) = (deed.name.clone(), term.now());
        self.catalog
            .enter(term, move |view| {
                view.check_trusted()?;
                rules::check_sender(view, &from)?;
                let name = deed.name.clone();
                let records = rules::learn(view, deed, now);
                // A repeated deed must not undo what has changed here since.
                let is_news = !records.is_empty() || !view.accounts.contains_key(&name);
                let account = account
                    .filter(|_| is_news)
                    .map(|it| Entry::Account(name, it));
                Ok(records
                    .into_iter()
                    .map(Entry::from)
                    .chain(account)
                    .collect())
            })
            .await?;
        self.await_arrival(&name).await;
        let done = self.catalog.read_settled(term, |view| {
            view.incoming(&name).is_none().then(|| sender(view))
        })?;
        Ok(done.ok_or_else(|| {
            not_ready(format!(
                "database `{name}` is not open on its new shard yet"
            ))
        })?)
    }

    async fn await_arrival(&self, name: &Name) {
        let mut view = self.host.watch_view();
        let arrived = view.wait_for(|view| view.incoming(name).is_none());
        drop(tokio::time::timeout(2 * WAIT_MAX, arrived).await);
    }

    /// Waits for the database that is arriving under a name. Gives it if it does not, and nothing of it has come here.
    pub(crate) async fn stranded(&self, name: &Name) -> Result<Option<Id>> {
        self.await_arrival(name).await;
        self.catalog.await_trust().await?;
        let incoming = self
            .host
            .view()
            .incoming(name)
            .and_then(|row| Some((row.id, row.travel.end?)));
        let Some((id, end)) = incoming else {
            return Ok(None);
        };
        let is_fed = self.copies.lock().await.get(&id).is_some_and(|it| {
            let state = it.follower.state.borrow();
            // The source may have lost the end itself.
            state.is_attached() && state.head.get() >= end.seq || state.transfer.is_some()
        });
        Ok((!is_fed && !self.has_copy(id, end).await?).then_some(id))
    }

    /// Makes an incoming database live.
    pub(super) async fn arrive(&self, term: &Term, id: Id) -> Result<()> {
        let travel = self
            .catalog
            .row_of(id)
            .map(|row| row.travel)
            .unwrap_or_default();
        let Some((from, end)) = travel.from.zip(travel.end) else {
            return Ok(());
        };
        // This node was not in sync at the commit point.
        while !self.has_copy(id, end).await? {
            let offer = Offer {
                id,
                url: self.routing.route_to(&from).await?.url,
                end: Some(end),
                has_feed: true,
            };
            self.routing
                .call::<()>(&from, Call::Leads, ANSWER_MAX)
                .await?;
            self.note_step(id, self.take_in(offer).await?.detail);
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        self.note_step(id, "opening".to_owned());
        // The replicas first: otherwise they would begin to copy it from here.
        let replicas = self
            .replication
            .tell_replicas(Call::Install(id, end), INSTALL_MAX);
        self.install(id, end, replicas).await?;
        let (_building, database) = (Building::begin(&self.local, id)?, self.local.get(id));
        let _open = database.stream().await?;
        self.replication.wait_for_copies(term, id).await?;
        // It stays open for the requests that have waited.
        database.note_write();
        let _client = database.hold_request();
        tokio::time::timeout(Duration::from_millis(50), database.seat())
            .await
            .ok();
        tracing::info!(database = database.label(), %from, position = end.seq, "a database has arrived from another shard");
        self.catalog
            .record(term, move |view| Ok(rules::arrive(view, id, end)))
            .await
            .map(drop)
    }
}
