//! The engine of this node, as everybody but its owner sees it.
//!
//! A replica's engine is closed and opened again when a snapshot takes the file's place, so
//! nobody keeps it: it is fetched for each use, and its absence is an ordinary state.

use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;

use tidegate_engine::Engine;
use tidegate_engine::ErrorCode;
use tidegate_engine::damage::{self, Damage};
use tidegate_engine::tenant::Tenant;
use tokio::sync::watch;

/// Opens a named database when a client needs it.
pub trait OnDemand: Send + Sync {
    /// See [`EngineSlot::acquire`].
    fn acquire(&self) -> Pin<Box<dyn Future<Output = Result<InUse, Unavailable>> + Send + '_>>;

    /// See [`EngineSlot::is_behind`].
    fn is_behind(&self) -> bool;
    /// See [`EngineSlot::is_outside_lease`].
    fn is_outside_lease(&self) -> bool;
    /// See [`EngineSlot::tenant`].
    fn tenant(&self) -> &Arc<Tenant>;

    /// See [`EngineSlot::serving_term`].
    fn serving_term(&self) -> Option<u64> {
        None
    }

    /// See [`EngineSlot::forwards_to`].
    fn forwards_to(&self) -> Option<String> {
        None
    }
}

/// While this is kept, the database is closed only for a change of role or a snapshot.
pub type InUse = Box<dyn Send + Sync>;

/// Why a named database cannot be used.
#[derive(Debug, Clone)]
pub struct Unavailable {
    /// The error code for clients.
    pub code: ErrorCode,
    /// What happened, and what to do.
    pub message: String,
}

/// Where the open engine is found.
#[derive(Clone)]
pub struct EngineSlot {
    current: watch::Receiver<Option<Arc<Engine>>>,
    on_demand: Option<Arc<dyn OnDemand>>,
    dir: Option<Arc<Path>>,
}

impl EngineSlot {
    /// Reads what the owner shows.
    pub fn new(current: watch::Receiver<Option<Arc<Engine>>>) -> Self {
        Self {
            current,
            on_demand: None,
            dir: None,
        }
    }

    /// The same for a named database, which is closed while nobody uses it.
    pub fn on_demand(
        current: watch::Receiver<Option<Arc<Engine>>>,
        opener: Arc<dyn OnDemand>,
    ) -> Self {
        Self {
            current,
            on_demand: Some(opener),
            dir: None,
        }
    }

    /// Lets [`Self::damage`] answer while no engine is open.
    #[must_use]
    pub fn in_dir(self, dir: &Path) -> Self {
        let dir = Some(dir.into());
        Self { dir, ..self }
    }

    /// What is known to be wrong with the copy. This reads a file only while no engine is open.
    pub fn damage(&self) -> Option<Damage> {
        match self.get() {
            Some(engine) => engine.damage(),
            None => damage::recorded(self.dir.as_ref()?),
        }
    }

    /// Which named database it is, also while that is closed.
    pub fn tenant(&self) -> Option<&Arc<Tenant>> {
        self.on_demand.as_ref().map(|opener| opener.tenant())
    }

    /// Returns a number that changes with the node's role, while it serves this named database as the primary.
    pub fn serving_term(&self) -> Option<u64> {
        self.on_demand.as_ref()?.serving_term()
    }

    /// Returns this named database's address at the primary, while this node serves it as a replica.
    pub fn forwards_to(&self) -> Option<String> {
        self.on_demand.as_ref()?.forwards_to()
    }

    /// True for a named database.
    pub fn is_on_demand(&self) -> bool {
        self.on_demand.is_some()
    }

    /// Opens a named database for one request of a client. Does nothing for `default`.
    pub async fn acquire(&self) -> Result<Option<InUse>, Unavailable> {
        match &self.on_demand {
            Some(opener) => opener.acquire().await.map(Some),
            None => Ok(None),
        }
    }

    /// Reads belong on the primary: this copy is [in doubt](Engine::is_in_doubt), or it is one of a named database that is
    /// unverified or lags, although the node may be ready.
    pub fn is_behind(&self) -> bool {
        let is_in_doubt = self
            .current
            .borrow()
            .as_ref()
            .is_some_and(|it| it.is_in_doubt());
        is_in_doubt
            || self
                .on_demand
                .as_ref()
                .is_some_and(|opener| opener.is_behind())
    }

    /// Returns whether the node's read lease says nothing of this copy of a named database. The copy abstains (ADR 377),
    /// or its name may belong to another database by now.
    pub fn is_outside_lease(&self) -> bool {
        (self.on_demand.as_ref()).is_some_and(|it| it.is_outside_lease())
    }

    /// The open engine. Do not keep it.
    pub fn get(&self) -> Option<Arc<Engine>> {
        self.current.borrow().clone()
    }

    /// Why nothing that this node writes would last: see [`Engine::lost_files`].
    pub fn lost_files(&self) -> Option<String> {
        self.current.borrow().as_ref()?.lost_files()
    }

    /// Waits until the engine is taken away. Does not hold it.
    pub async fn closed(&mut self) {
        // Not an error of its own: the owner is gone at the end of the process only.
        let ended = self.current.wait_for(Option::is_none).await.is_err();
        if ended {
            std::future::pending::<()>().await;
        }
    }

    /// Waits until an engine is open. Do not keep it.
    pub async fn opened(&mut self) -> Arc<Engine> {
        let found = match self.current.wait_for(Option::is_some).await {
            Ok(engine) => engine.clone(),
            Err(_) => None,
        };
        match found {
            Some(engine) => engine,
            None => std::future::pending().await,
        }
    }

    /// Waits until an engine is open, and gives its watch for fatal faults.
    pub async fn fatal(&mut self) -> watch::Receiver<Option<String>> {
        self.opened().await.fatal()
    }
}
