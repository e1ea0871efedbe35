//! [`Membership`] owns the changes of the list of shards, and what this primary has heard from the others. It may call
//! `host`, `catalog`, `archive` and `routing`. Its rule is that a shard which may have lost records serves no named
//! database until it has compared its names with all shards.

mod comparison;
mod drain;
mod greetings;
mod joins;
pub(crate) mod rebalance;
mod reclaim;
mod removal;
mod restrictions;

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::archive::Archives;
use crate::catalog::Catalog;
use crate::host::Host;
use crate::model::name::Name;
use crate::routing::Routing;

pub(crate) struct Membership {
    host: Arc<Host>,
    catalog: Arc<Catalog>,
    archives: Arc<Archives>,
    routing: Arc<Routing>,
    /// By shard, its latest incarnation and revision.
    heard: Mutex<HashMap<Name, (u64, i64)>>,
    /// Why the comparison of names is not finished.
    problem: Mutex<Option<String>>,
    /// Written during a reclaim. Meanwhile no shard gets the records that it needs to be trusted again.
    reclaiming: tokio::sync::RwLock<()>,
    /// Held for one change of the list of shards.
    changing: tokio::sync::Mutex<()>,
}

impl Membership {
    pub(crate) fn new(
        host: &Arc<Host>,
        catalog: &Arc<Catalog>,
        archives: &Arc<Archives>,
        routing: &Arc<Routing>,
    ) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            catalog: catalog.clone(),
            archives: archives.clone(),
            routing: routing.clone(),
            heard: Mutex::default(),
            problem: Mutex::default(),
            reclaiming: tokio::sync::RwLock::default(),
            changing: tokio::sync::Mutex::default(),
        })
    }
}
