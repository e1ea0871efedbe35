//! [`Host`] owns this node's directories, their counters, and the ledger, which says where each copy stands. It also
//! lends out the view and the term, which it cannot change. It may call `peers`. Its rule is the order of locks: a
//! database's demand, then the view, then the ledger. Outside this folder only `local`, `replication` and `status` lock
//! the ledger; the others use the methods of `inventory`.

mod archiving;
pub mod files;
mod inventory;
pub(crate) mod meters;
mod nodes;
mod notes;
pub(crate) mod parcels;
pub(crate) mod parts;
mod remains;
mod role;
mod signal;
pub mod tally;
mod usage_file;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tidegate_engine::protocol::Protocol;
use tidegate_replica::follower::trunk::Trunk;
use tokio::sync::{Notify, watch};

use self::files::Files;
use self::parts::Parts;
use self::signal::Signal;
use self::tally::Tally;
use crate::model::ledger::Ledger;
use crate::model::name::Id;
use crate::model::term::Term;
use crate::model::view::View;
use crate::peers::Peers;

pub(crate) struct Host {
    parts: Parts,
    files: Files,
    peers: Peers,
    trunk: Arc<Trunk>,
    tally: Tally,
    meters: meters::Meters,
    view: watch::Receiver<View>,
    term: watch::Receiver<Term>,
    ledger: Mutex<Ledger>,
    /// Held while the file of a note is written or deleted.
    noting: Mutex<()>,
    edited: Mutex<BTreeMap<Id, i64>>,
    /// These copies need a protocol above the floor.
    needs: Mutex<BTreeMap<Id, Protocol>>,
    news: Signal,
    progress: Signal,
    stir: Signal,
    chores: Notify,
    is_enabled: AtomicBool,
    is_leaving: AtomicBool,
}

impl Host {
    pub(crate) fn new(
        parts: Parts,
        view: watch::Receiver<View>,
        term: watch::Receiver<Term>,
    ) -> Arc<Self> {
        Arc::new(Self {
            files: Files::of(&parts.config.node.data_dir),
            peers: Peers::new(parts.frontend.status.clone(), parts.settings),
            trunk: Arc::default(),
            parts,
            tally: Tally::default(),
            meters: meters::Meters::default(),
            view,
            term,
            ledger: Mutex::default(),
            noting: Mutex::default(),
            edited: Mutex::default(),
            needs: Mutex::default(),
            news: Signal::default(),
            progress: Signal::default(),
            stir: Signal::default(),
            chores: Notify::new(),
            is_enabled: false.into(),
            is_leaving: false.into(),
        })
    }

    /// What they have of their node.
    pub(crate) fn parts(&self) -> &Parts {
        &self.parts
    }

    /// False until `tidegate db enable` has reached this node.
    pub(crate) fn is_enabled(&self) -> bool {
        if self.is_enabled.load(Ordering::Acquire) {
            return true;
        }
        let is_enabled = self
            .parts()
            .frontend
            .engine
            .get()
            .is_some_and(|engine| *engine.has_databases().borrow());
        if is_enabled {
            self.is_enabled.store(true, Ordering::Release);
        }
        is_enabled
    }

    /// A task that may end by itself. If it panics, the node stops.
    pub(crate) fn spawn(
        &self,
        name: &'static str,
        task: impl Future<Output = ()> + Send + 'static,
    ) {
        let may_end = tokio_util::sync::CancellationToken::new();
        may_end.cancel();
        self.parts.tasks.spawn_until(name, may_end, async {
            task.await;
            Ok::<(), std::convert::Infallible>(())
        });
    }

    /// The same for one that is dropped when the databases stop.
    pub(crate) fn spawn_until_stop(
        &self,
        name: &'static str,
        task: impl Future<Output = ()> + Send + 'static,
    ) {
        let stopping = self.parts.tasks.stopping();
        self.spawn(name, async move {
            stopping.run_until_cancelled(task).await;
        });
    }

    /// What their engines and streams have counted.
    pub(crate) fn tally(&self) -> &Tally {
        &self.tally
    }

    /// Returns the id of this node's cluster, which is empty until the node has joined.
    pub(crate) fn cluster_id(&self) -> String {
        self.parts.frontend.status.borrow().cluster_id.clone()
    }

    pub(crate) fn files(&self) -> &Files {
        &self.files
    }

    pub(crate) fn peers(&self) -> &Peers {
        &self.peers
    }

    /// Returns the connections that the streams of a replica share.
    pub(crate) fn trunk(&self) -> &Arc<Trunk> {
        &self.trunk
    }

    /// Returns the rows that this node acts on. The catalog cannot publish while the result is kept.
    pub(crate) fn view(&self) -> watch::Ref<'_, View> {
        self.view.borrow()
    }

    pub(crate) fn watch_view(&self) -> watch::Receiver<View> {
        let mut view = self.view.clone();
        view.mark_unchanged();
        view
    }

    /// This signal says that the inventory has changed in a way that other nodes wait for.
    pub(crate) fn news(&self) -> &Signal {
        &self.news
    }

    /// This signal says that anything in the ledger may have changed.
    pub(crate) fn progress(&self) -> &Signal {
        &self.progress
    }

    /// This signal says that something has changed for every open database.
    pub(crate) fn stir(&self) -> &Signal {
        &self.stir
    }

    /// This signal says that there may be a database to copy or to verify.
    pub(crate) fn chores(&self) -> &Notify {
        &self.chores
    }

    /// Returns whether this node is shutting down.
    pub(crate) fn is_leaving(&self) -> bool {
        self.is_leaving.load(Ordering::Acquire)
    }

    pub(crate) fn note_leaving(&self) {
        self.is_leaving.store(true, Ordering::Release);
    }
}
