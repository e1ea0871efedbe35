//! [`Routing`] owns what this node remembers of the shards' primaries and of the homes of names, and the pauses of
//! moving databases. It may call `host`, `local` and `catalog`. Its rule is that everything it remembers is a hint,
//! which a restart may lose: only the home of a name decides about it.

pub(crate) mod keyrings;
mod lists;
pub(crate) mod locations;
pub(crate) mod pauses;
pub(crate) mod placement;
pub(crate) mod primaries;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;

use crate::catalog::Catalog;
use crate::host::Host;
use crate::local::LocalCopies;
use crate::model::name::{Id, Name};

pub(crate) struct Routing {
    host: Arc<Host>,
    local: Arc<LocalCopies>,
    catalog: Arc<Catalog>,
    /// By cluster id, the peer address that last led.
    primaries: Mutex<HashMap<String, String>>,
    /// The shards of databases. False for one that has since refused its database, and is only asked first.
    routes: Mutex<HashMap<Name, (Name, bool)>>,
    /// New requests for these wait, at most until then.
    paused: Mutex<HashMap<Id, Instant>>,
}

impl Routing {
    pub(crate) fn new(
        host: &Arc<Host>,
        local: &Arc<LocalCopies>,
        catalog: &Arc<Catalog>,
    ) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            local: local.clone(),
            catalog: catalog.clone(),
            primaries: Mutex::default(),
            routes: Mutex::default(),
            paused: Mutex::default(),
        })
    }
}
