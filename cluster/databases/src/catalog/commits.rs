//! The primary commits one change of the catalog at a time.

use std::sync::Arc;

use tidegate_engine::Engine;
use tidegate_engine::ErrorCode;
use tidegate_engine::log::openings;
use tidegate_front::error::WireError;
use tidegate_node::blocking::blocking;
use tokio::time::timeout;

use super::{Catalog, table};
use crate::model::entry::Entry;
use crate::model::error::{Result, in_doubt, not_empty, not_ready};
use crate::model::map::FIRST;
use crate::model::name::Id;
use crate::model::records::{Record, Row, State};
use crate::model::term::Term;
use crate::model::view::View;
use crate::peers::retry::WAIT_MAX;

impl Catalog {
    /// On the primary: commits the rows that `decide` gives, and returns the first when all are acknowledged. A database
    /// that ceases to be live is closed before.
    pub(crate) async fn change(
        self: &Arc<Self>,
        term: &Term,
        decide: impl FnOnce(&View) -> Result<Vec<Row>> + Send + 'static,
    ) -> Result<Row> {
        let records = self
            .record(term, |view| {
                Ok(decide(view)?.into_iter().map(Record::from).collect())
            })
            .await?;
        Ok(records
            .first()
            .and_then(Record::row)
            .cloned()
            .ok_or_else(|| not_ready("the catalog has changed meanwhile"))?)
    }

    /// The same for any records, or none.
    pub(crate) async fn record(
        self: &Arc<Self>,
        term: &Term,
        decide: impl FnOnce(&View) -> Result<Vec<Record>> + Send + 'static,
    ) -> Result<Vec<Record>> {
        let entries = self
            .enter(term, |view| {
                Ok(decide(view)?.into_iter().map(Entry::from).collect())
            })
            .await?;
        Ok(entries.into_iter().filter_map(Entry::into_record).collect())
    }

    /// Commits any entries in one transaction. The caller has checked that every member can read them.
    pub(crate) async fn enter(
        self: &Arc<Self>,
        term: &Term,
        decide: impl FnOnce(&View) -> Result<Vec<Entry>> + Send + 'static,
    ) -> Result<Vec<Entry>> {
        let (answer, answered) = tokio::sync::oneshot::channel();
        let (this, term) = (self.clone(), term.clone());
        // A task of its own: a database stays barred until its drop is decided, whenever the caller gives up.
        self.host.spawn("catalog change", async move {
            let outcome = match timeout(2 * WAIT_MAX, this.changing.lock()).await {
                Err(_) => Err(not_ready("an earlier change of the catalog still waits for the replicas").into()),
                Ok(_turn) => {
                    let outcome = tokio::select! {
                        outcome = this.commit(&term, decide) => outcome,
                        () = this.host.ended(&term) => Err(in_doubt("this node is no longer the primary")),
                    };
                    let barred = this.host.view().barred;
                    this.view.send_if_modified(|view| view.barred.take().is_some());
                    this.local.wake(barred.as_slice());
                    outcome
                }
            };
            answer.send(outcome).ok();
        });
        let outcome = timeout(3 * WAIT_MAX, answered)
            .await
            .ok()
            .and_then(Result::ok);
        outcome.unwrap_or_else(|| Err(in_doubt("the replicas have not confirmed it yet")))
    }

    async fn commit(
        &self,
        term: &Term,
        decide: impl FnOnce(&View) -> Result<Vec<Entry>>,
    ) -> Result<Vec<Entry>> {
        let few = |_| {
            WireError::new(
                ErrorCode::NotEnoughReplicas,
                "too few replicas hold the catalog (cluster.ack); nothing was changed. Try again when they are back",
            )
        };
        let _open = self.local.get(Id::CATALOG).open().await?;
        let head = self.catalog_engine()?.head();
        let settled = async || {
            let (position, mut view) = (head.borrow().seq.get(), self.host.watch_view());
            view.wait_for(|view| {
                view.term == Some(term.number) && view.is_settled && view.position >= position
            })
            .await
            .ok();
        };
        timeout(WAIT_MAX, settled()).await.map_err(few)?;
        let (rows, revision, ending) = {
            let view = self.host.view();
            let rows = decide(&view)?;
            let ending = rows
                .iter()
                .filter_map(Entry::row)
                .find(|row| row.state != State::Live && view.admits(row.id));
            let ending =
                ending.map(|row| (row.id, row.travel.end.filter(|_| row.state == State::Moved)));
            (rows, view.revision, ending)
        };
        if rows.is_empty() {
            return Ok(rows);
        }
        if let Some((id, end)) = ending {
            self.bar(id).await;
            if end.is_some() && self.host.sound_mark(id) != end {
                return Err(not_ready("the database was written after its fence").into());
            }
        }
        let is_later = |it: &Record| matches!(it, Record::Own(own) if own.name != *FIRST);
        let joins = self.shard().is_none() && rows.iter().filter_map(Entry::record).any(is_later);
        if joins {
            let given_up = self.give_up_default().await;
            given_up.inspect_err(|_| self.host.exclude_default(false))?;
        }
        let written = table::write(&self.catalog_engine()?, revision, &rows).await;
        settled().await;
        if self.host.view().revision == revision {
            if joins {
                self.host.exclude_default(false);
            }
            written?;
        }
        Ok(rows)
    }

    /// Ends the sessions of a database, and lets no new one begin.
    async fn bar(&self, id: Id) {
        let database = self.local.get(id);
        let mut changed = database.watch_opening();
        self.view.send_modify(|view| view.barred = Some(id));
        database.wake();
        while database.serves() {
            changed.changed().await.ok();
        }
    }

    fn catalog_engine(&self) -> Result<Arc<Engine>> {
        Ok(self
            .local
            .get(Id::CATALOG)
            .frontend
            .engine
            .get()
            .ok_or_else(|| not_ready("the catalog is not open"))?)
    }

    /// The last step before a join commits. A write to this cluster's `default` is either found here, or refused.
    async fn give_up_default(&self) -> Result<()> {
        let engine = self.host.parts().frontend.engine.get();
        let engine = engine.ok_or_else(|| not_ready("this node is no longer the primary"))?;
        self.host.exclude_default(true);
        // The write lock waits for a commit that has begun.
        match blocking(move || engine.with_permit(openings::has_user_objects)).await? {
            true => Err(not_empty()),
            false => Ok(()),
        }
    }

    /// Waits until the changes that have begun are decided.
    pub(crate) async fn await_changes(&self) {
        drop(self.changing.lock().await);
    }

    /// Lets a shard's new primary serve, once what it heard from the other shards is committed.
    pub(crate) async fn end_greetings(&self, term: &Term) {
        self.await_changes().await;
        self.view
            .send_modify(|view| view.is_new &= view.term != Some(term.number));
        self.host.stir().raise();
    }
}
