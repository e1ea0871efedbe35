//! Keeps the catalog's copy in memory, and commits changes to it.
//!
//! A primary acts only on acknowledged rows, because a failover may take others back. The rows that it begins with serve
//! reads at once, but no write is acknowledged and nothing is deleted before they are.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tidegate_engine::{Engine, ReadView, Store};
use tidegate_front::error::WireError;
use tidegate_node::blocking::blocking;
use tokio::time::timeout;

use crate::catalog::{self, Record, Row, State, View};
use crate::databases::Databases;
use crate::demand::Purpose;
use crate::error::{Result, in_doubt, not_ready};
use crate::host::{Term, WAIT_MAX, absent};
use crate::ledger::{Fault, Ledger};
use crate::name::Id;
use crate::shards::map::FIRST;

/// Rows with their revisions, and the position at which they were read.
type Rows = (Vec<(i64, Record)>, u64);

impl Databases {
    /// At startup, so that the first election knows what this node lacks.
    pub(crate) async fn read_closed_catalog(&self) {
        let Some(mark) = self.host.ledger().own.get(Id::CATALOG).sound_mark() else {
            return;
        };
        let files = self.host.files.clone();
        let read = move || {
            let store = Store::open(&files.dir(Id::CATALOG))?;
            let rows = read(&store, 0)?;
            if store.close().is_ok() {
                files.note(Id::CATALOG, mark);
            }
            Ok(rows)
        };
        match blocking(read).await {
            Ok(rows) => self.publish(rows, Some(View::default())),
            Err(error) => self.host.update(Id::CATALOG, |entry| {
                entry.fault = Some(Fault::Stalled(error.to_string()))
            }),
        }
    }

    /// Runs until the databases stop.
    pub(crate) async fn keep_catalog(self: Arc<Self>) {
        let _open = self.get(Id::CATALOG).hold(Purpose::Stream);
        self.host.ledger().checks.set_live(Id::CATALOG, true);
        loop {
            let term = self.host.term();
            tokio::select! {
                () = self.host.ended(&term) => tokio::task::yield_now().await,
                Err(error) = self.read_on(&term) => {
                    tracing::debug!(%error, "the catalog cannot be read");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            }
        }
    }

    async fn read_on(&self, term: &Term) -> tidegate_engine::Result<()> {
        let catalog = self.get(Id::CATALOG);
        let (mut changed, mut slot, mut known) = (
            catalog.demand.changed.subscribe(),
            catalog.frontend.engine.clone(),
            Weak::new(),
        );
        loop {
            let is_open = {
                let wants = catalog.demand.lock();
                wants.serves && wants.open_in == Some(term.number)
            };
            if !is_open {
                changed.changed().await.ok();
                continue;
            }
            let engine = slot.opened().await;
            // A snapshot or a rejoin may have taken rows back.
            let is_first = !std::mem::replace(&mut known, Arc::downgrade(&engine)).ptr_eq(&known);
            let (mut head, after) = (
                engine.head(),
                if is_first {
                    0
                } else {
                    self.host.view.borrow().revision
                },
            );
            let rows = blocking(move || read(engine.store(), after)).await?;
            let position = rows.1;
            let anew = is_first.then(|| View {
                term: Some(term.number),
                ..View::default()
            });
            if self.host.view.borrow().term == Some(term.number) {
                self.acknowledged(term, position).await;
                self.publish(rows, anew);
            } else {
                self.publish(rows, anew);
                self.acknowledged(term, position).await;
            }
            if term.leading.is_some()
                && self
                    .host
                    .view
                    .send_if_modified(|view| !std::mem::replace(&mut view.is_settled, true))
            {
                self.host.stir.send_replace(());
            }
            // It ends with its engine, too.
            head.wait_for(|head| head.seq.get() > position).await.ok();
        }
    }

    /// On the primary: waits for the in-sync set, also with `ack = 0`.
    async fn acknowledged(&self, term: &Term, position: u64) {
        let Some(leading) = &term.leading else {
            return;
        };
        let is_held = |ledger: &Ledger| {
            let held = ledger.replicas.held(
                Id::CATALOG,
                ledger.own.get(Id::CATALOG).mark?,
                leading.ack,
            )?;
            (ledger.replicas.epoch == leading.epoch && held >= position).then_some(())
        };
        self.host.until(is_held).await;
    }

    /// Adds rows to the view, or to a new one that replaces it.
    fn publish(&self, (rows, position): Rows, anew: Option<View>) {
        let databases = || rows.iter().filter_map(|(_, it)| it.row());
        let mut ids: Vec<Id> = databases().map(|row| row.id).collect();
        let concerns_all = rows
            .iter()
            .any(|(_, it)| matches!(it, Record::Own(_) | Record::Shard(_)));
        let (term, cluster) = (
            self.host.term(),
            self.parts().frontend.status.borrow().cluster_id.clone(),
        );
        if anew.is_some() || databases().any(|row| !row.state.has_files()) {
            self.has_leftovers.store(true, Ordering::Release);
        }
        self.host.view.send_modify(|view| {
            let old = anew.map(|anew| {
                std::mem::replace(
                    view,
                    View {
                        barred: view.barred,
                        cluster,
                        ..anew
                    },
                )
            });
            for (revision, row) in rows {
                let name = match &row {
                    Record::Database(Row { name, .. }) | Record::Home(name, _) => Some(name),
                    _ => None,
                };
                view.has_alias |= name.is_some_and(|it| {
                    it.as_str()
                        .eq_ignore_ascii_case(&self.parts().config.mysql.database)
                });
                view.put(revision, row);
            }
            if let Some(old) = &old {
                view.is_new = view.map.own.is_some()
                    && term.leading.is_some()
                    && (old.is_new || old.term != view.term);
            }
            // A join that its term has left undecided keeps `default` closed until here.
            let is_later = *view.map.name() != *FIRST;
            if is_later || old.as_ref().is_some_and(|old| old.term != view.term) {
                self.exclude_default(is_later);
            }
            view.position = position;
            ids.extend(
                old.iter()
                    .flat_map(|old| old.rows.keys())
                    .filter(|id| !view.rows.contains_key(id)),
            );
            let (mut ledger, now) = (self.host.ledger(), std::time::Instant::now());
            for &id in &ids {
                let is_live = view.state(id) == Some(State::Live);
                ledger.checks.set_live(id, is_live);
                ledger.update(id, now, |entry| {
                    entry.is_dropped = entry.mark.is_some()
                        && !matches!(
                            view.state(id),
                            None | Some(State::Live | State::Creating | State::Incoming)
                        );
                    entry.is_incoming =
                        entry.mark.is_some() && view.state(id) == Some(State::Incoming);
                    if is_live && entry.mark.is_none() {
                        entry.fault.get_or_insert_with(absent);
                    } else {
                        entry.fault.take_if(|it| !is_live && *it == absent());
                    }
                });
            }
        });
        self.wake(&ids);
        if concerns_all {
            self.host.stir.send_replace(());
        }
        self.chores.notify_waiters();
    }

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
                    if this.host.view.send_if_modified(|view| view.barred.take().is_some()) { this.host.stir.send_replace(()); }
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
        decide: impl FnOnce(&View) -> Result<Vec<Record>>,
    ) -> Result<Vec<Record>> {
        let few = |_| {
            WireError::new(
                "TIDEGATE_NOT_ENOUGH_REPLICAS",
                "too few replicas hold the catalog (cluster.ack); nothing was changed. Try again when they are back",
            )
        };
        let _open = self.get(Id::CATALOG).open().await?;
        let head = self.catalog_engine()?.head();
        let settled = async || {
            let (position, mut view) = (head.borrow().seq.get(), self.host.view.subscribe());
            view.wait_for(|view| {
                view.term == Some(term.number) && view.is_settled && view.position >= position
            })
            .await
            .ok();
        };
        timeout(WAIT_MAX, settled()).await.map_err(few)?;
        let (rows, revision, ending) = {
            let view = self.host.view.borrow();
            let rows = decide(&view)?;
            let ending = rows
                .iter()
                .filter_map(Record::row)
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
            if end.is_some() && self.host.ledger().own.get(id).sound_mark() != end {
                return Err(not_ready("the database was written after its fence").into());
            }
        }
        let is_later = |it: &Record| matches!(it, Record::Own(own) if own.name != *FIRST);
        let joins = self.shard().is_none() && rows.iter().any(is_later);
        if joins {
            let given_up = self.give_up_default().await;
            given_up.inspect_err(|_| self.exclude_default(false))?;
        }
        let written = catalog::write(&self.catalog_engine()?, revision, &rows).await;
        settled().await;
        if self.host.view.borrow().revision == revision {
            if joins {
                self.exclude_default(false);
            }
            written?;
        }
        Ok(rows)
    }

    /// Ends the sessions of a database, and lets no new one begin.
    async fn bar(&self, id: Id) {
        let database = self.get(id);
        let mut changed = database.demand.changed.subscribe();
        self.host.view.send_modify(|view| view.barred = Some(id));
        database.wake();
        while database.demand.lock().serves {
            changed.changed().await.ok();
        }
    }

    fn catalog_engine(&self) -> Result<Arc<Engine>> {
        Ok(self
            .get(Id::CATALOG)
            .frontend
            .engine
            .get()
            .ok_or_else(|| not_ready("the catalog is not open"))?)
    }
}

fn read(store: &Store, after: i64) -> tidegate_engine::Result<Rows> {
    let mut connection = store.kept_reader()?;
    let mut view = ReadView::begin(&mut connection, store.gate())?;
    Ok((catalog::read(&mut view, after)?, view.head().get()))
}
