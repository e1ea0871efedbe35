//! The catalog is a hidden database with a row for each named one.
//!
//! `Catalog` owns its copy in memory, the [`View`], and is the only writer of both. It may call `host` and `local`. Its
//! rule is that a primary acts only on acknowledged rows, because a failover may take others back. The rows that a
//! primary begins with serve reads at once, but no write is acknowledged and nothing is deleted before they are.

mod commits;
mod freshness;
mod groups;
mod lookup;
mod reader;
pub(crate) mod table;

use std::sync::Arc;

use tokio::sync::watch;

use crate::host::Host;
use crate::local::LocalCopies;

pub use crate::model::records::{Record, Row, State};
pub use crate::model::view::View;
pub use table::found;

pub(crate) struct Catalog {
    host: Arc<Host>,
    local: Arc<LocalCopies>,
    view: watch::Sender<View>,
    /// Held for one change of the catalog, until that is acknowledged.
    changing: tokio::sync::Mutex<()>,
    queued: parking_lot::Mutex<Vec<groups::Queued>>,
}

impl Catalog {
    pub(crate) fn new(
        host: &Arc<Host>,
        local: &Arc<LocalCopies>,
        view: watch::Sender<View>,
    ) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            local: local.clone(),
            view,
            queued: parking_lot::Mutex::default(),
            changing: tokio::sync::Mutex::default(),
        })
    }
}
