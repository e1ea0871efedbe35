//! Other owners learn and change how a database is used through these methods.

use std::sync::Arc;
use std::time::Instant;

use tidegate_engine::memory::claims::claim;
use tidegate_engine::tenant::Tenant;
use tidegate_node::mounted::{EngineSlot, Unavailable};
use tokio::runtime::Handle;
use tokio::sync::watch;

use super::Database;
use crate::local::demand::{Hold, Purpose};
use crate::model::term::Term;

/// An opening, its page caches and the frames of a commit take about so much.
const WORK_BYTES: usize = 3 << 20;

impl Database {
    /// Returns its engine's slot, which opens nothing.
    pub(crate) fn slot(&self) -> &EngineSlot {
        &self.demand.engine
    }

    pub(crate) fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    /// Returns the lock that is held by whoever has its files open.
    pub(crate) fn file_lock(&self) -> &Arc<tokio::sync::Mutex<()>> {
        &self.files
    }

    /// Returns the runtime on which its work runs.
    pub(crate) fn runtime(&self) -> &Handle {
        self.scheduler.runtime(self.id)
    }

    /// Returns whether its task runs. That begins before an opening, and ends after the closing.
    pub(crate) fn is_running(&self) -> bool {
        self.demand.lock().is_running
    }

    pub(crate) fn is_open(&self) -> bool {
        self.demand.lock().open_in.is_some()
    }

    /// Returns whether clients or replication streams keep it open.
    pub(crate) fn is_in_use(&self) -> bool {
        let wants = self.demand.lock();
        wants.place.is_some() || wants.streams()
    }

    /// Returns whether it is open for clients.
    pub(crate) fn serves(&self) -> bool {
        self.demand.lock().serves
    }

    pub(crate) fn serves_in(&self, term: &Term) -> bool {
        let wants = self.demand.lock();
        wants.serves && wants.open_in == Some(term.number)
    }

    /// The receiver changes when the database opens, closes or fails to open.
    pub(crate) fn watch_opening(&self) -> watch::Receiver<()> {
        self.demand.changed.subscribe()
    }

    /// Counts a client's request, and opens nothing.
    pub(crate) fn hold_request(&self) -> Hold {
        self.demand.hold(Purpose::Client)
    }

    /// Counts a client's request once there is memory for it. The first of concurrent requests claims that for all, and
    /// an open transaction never waits.
    pub(super) async fn admit_request(&self) -> Result<Hold, Unavailable> {
        if self.has_requests() || self.demand.is_busy() || self.forwards_transactions() {
            return Ok(self.hold_request());
        }
        let claim = claim(WORK_BYTES).await.map_err(|error| Unavailable {
            code: error.code(),
            message: error.to_string(),
        })?;
        let hold = self.hold_request();
        self.demand.lock().work = Some((claim, Instant::now()));
        Ok(hold)
    }

    /// On a replica: the primary has reported a change. A copy whose following was paused opens again if it lacks that.
    pub(crate) fn note_fed(self: &Arc<Self>) {
        let is_behind = self.lacks_changes();
        let mut wants = self.demand.lock();
        wants.fed = Instant::now();
        wants.is_paused &= !is_behind && wants.has(Purpose::Following);
        drop(wants);
        self.wake();
    }

    /// Has it close to free its memory, unless a client would notice or it has changes to apply.
    pub(crate) fn shed(self: &Arc<Self>) -> bool {
        if self.forwards_transactions() {
            return false;
        }
        let is_evicted = self.demand.evict();
        let is_paused = !self.lacks_changes() && self.demand.pause_following();
        if is_paused && self.lacks_changes() {
            // The report came between the first look and the pause.
            self.note_fed();
        }
        is_evicted || is_paused
    }

    fn forwards_transactions(&self) -> bool {
        let forwarder = self.frontend.forwarder.as_ref();
        forwarder.is_some_and(|it| it.has_transactions())
    }

    fn lacks_changes(&self) -> bool {
        self.host.ledger().upstream.behind.since(self.id).is_some()
    }

    pub(crate) fn has_requests(&self) -> bool {
        self.demand.lock().has_requests()
    }

    /// Treats it as just written, so that the replicas keep their streams.
    pub(crate) fn note_write(&self) {
        self.demand.lock().written = Some(Instant::now());
    }

    /// Waits until it has a place among the open databases. The caller holds a request.
    pub(crate) async fn seat(&self) {
        let is_primary = self.host.term().leading.is_some();
        self.scheduler.places(is_primary).seat(&self.demand).await;
    }

    /// Gives up its place, unless a client would notice.
    pub(crate) fn evict(&self) {
        self.demand.evict();
    }
}
