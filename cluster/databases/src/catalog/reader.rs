//! The reader follows the catalog's table, and publishes its rows as the view.

use std::sync::{Arc, Weak};
use std::time::Duration;

use tidegate_engine::exits;
use tidegate_engine::{ReadView, Store};
use tidegate_node::blocking::blocking;

use super::{Catalog, table};
use crate::local::demand::Purpose;
use crate::model::entry::Entry;
use crate::model::ledger::Fault;
use crate::model::map::FIRST;
use crate::model::name::Id;
use crate::model::records::{Record, Row};
use crate::model::term::Term;
use crate::model::view::View;

/// Rows with their revisions, and the position at which they were read.
type Rows = (Vec<(i64, Entry)>, u64);

impl Catalog {
    /// At startup, so that the first election knows what this node lacks.
    pub(crate) async fn read_closed_catalog(&self) {
        let Some(mark) = self.host.sound_mark(Id::CATALOG) else {
            return;
        };
        let files = self.host.files().clone();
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
                (entry.mark, entry.fault) = (None, Some(Fault::Stalled(error.to_string())))
            }),
        }
        self.host.enter_findings(Id::CATALOG);
    }

    /// Runs until the databases stop.
    pub(crate) async fn keep_catalog(self: Arc<Self>) {
        let _open = self.local.get(Id::CATALOG).hold(Purpose::Stream);
        self.host.require_checks(Id::CATALOG);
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
        let catalog = self.local.get(Id::CATALOG);
        let (mut changed, mut slot, mut known) = (
            catalog.watch_opening(),
            catalog.frontend.engine.clone(),
            Weak::new(),
        );
        loop {
            if !catalog.serves_in(term) {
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
                    self.host.view().revision
                },
            );
            let rows = blocking(move || read(engine.store(), after)).await?;
            let position = rows.1;
            let anew = is_first.then(|| View {
                term: Some(term.number),
                ..View::default()
            });
            if self.host.view().term == Some(term.number) {
                self.host.await_catalog_held(term, position).await;
                self.publish(rows, anew);
            } else {
                self.publish(rows, anew);
                self.host.await_catalog_held(term, position).await;
            }
            if term.leading.is_some()
                && self
                    .view
                    .send_if_modified(|view| !std::mem::replace(&mut view.is_settled, true))
            {
                self.host.stir().raise();
            }
            // It ends with its engine, too.
            head.wait_for(|head| head.seq.get() > position).await.ok();
        }
    }

    /// Adds rows to the view, or to a new one that replaces it.
    fn publish(&self, (rows, position): Rows, anew: Option<View>) {
        let databases = || rows.iter().filter_map(|(_, it)| it.row());
        let mut ids: Vec<Id> = rows.iter().filter_map(|(_, it)| it.database()).collect();
        let concerns_all = rows
            .iter()
            .any(|(_, it)| matches!(it.record(), Some(Record::Own(_) | Record::Shard(_))));
        let (term, cluster) = (self.host.term(), self.host.cluster_id());
        let forgets = rows.iter().any(|(_, it)| matches!(it, Entry::Forgotten(_)));
        if anew.is_some() || forgets || databases().any(|row| !row.state.has_files()) {
            self.local.suspect_leftovers();
        }
        self.view.send_modify(|view| {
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
                let name = match row.record() {
                    Some(Record::Database(Row { name, .. }) | Record::Home(name, _)) => Some(name),
                    _ => None,
                };
                view.has_alias |= name.is_some_and(|it| {
                    it.as_str()
                        .eq_ignore_ascii_case(&self.host.parts().config.mysql.database)
                });
                view.enter(revision, row);
            }
            if let Some(old) = &old {
                view.is_new = view.map.own.is_some()
                    && term.leading.is_some()
                    && (old.is_new || old.term != view.term);
            }
            // A join that its term has left undecided keeps `default` closed until here.
            let is_later = *view.map.name() != *FIRST;
            if is_later || old.as_ref().is_some_and(|old| old.term != view.term) {
                self.host.exclude_default(is_later);
            }
            view.position = position;
            ids.extend(
                old.iter()
                    .flat_map(|old| old.rows.keys())
                    .filter(|id| !view.rows.contains_key(id)),
            );
            self.host.enter_states(view, &ids);
        });
        self.host.apply_access();
        self.local.wake(&ids);
        if concerns_all {
            self.host.stir().raise();
        }
        self.host.chores().notify_waiters();
    }
}

fn read(store: &Store, after: i64) -> tidegate_engine::Result<Rows> {
    let mut connection = store.kept_reader_for(exits::Purpose::Local)?;
    let mut view = ReadView::begin(&mut connection, store.gate())?;
    Ok((table::read_entries(&mut view, after)?, view.head().get()))
}
