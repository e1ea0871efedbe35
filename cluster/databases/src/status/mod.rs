//! [`Reports`] tells operators and probes how the databases stand. It owns no state. It may call `host`, `local`,
//! `catalog`, `replication`, `routing`, `membership` and `moves`. Its rule is that a report opens no database, and that
//! one which needs no token names none.

pub mod bodies;
mod outages;
pub(crate) mod progress;
pub mod replica_status;
pub mod report;
pub(crate) mod shards;
mod usage;

use std::sync::Arc;

use crate::catalog::Catalog;
use crate::host::Host;
use crate::local::LocalCopies;
use crate::membership::Membership;
use crate::moves::Moves;
use crate::replication::Replication;
use crate::routing::Routing;

pub(crate) struct Reports {
    host: Arc<Host>,
    local: Arc<LocalCopies>,
    catalog: Arc<Catalog>,
    replication: Arc<Replication>,
    routing: Arc<Routing>,
    membership: Arc<Membership>,
    moves: Arc<Moves>,
}

impl Reports {
    pub(crate) fn new(
        host: &Arc<Host>,
        local: &Arc<LocalCopies>,
        catalog: &Arc<Catalog>,
        replication: &Arc<Replication>,
        routing: &Arc<Routing>,
        membership: &Arc<Membership>,
        moves: &Arc<Moves>,
    ) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            local: local.clone(),
            catalog: catalog.clone(),
            replication: replication.clone(),
            routing: routing.clone(),
            membership: membership.clone(),
            moves: moves.clone(),
        })
    }
}
