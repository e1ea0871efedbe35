//! [`Replication`] owns the term, the link between a replica and its primary, and the queue of databases to copy and
//! verify. It may call `host`, `local` and `catalog`. Its rule is that a replica counts for readiness and for elections
//! only by what it holds of every live database.

mod bulletins;
mod elections;
mod feeds;
mod inspection;
mod link;
mod readiness;
mod replicas;
mod roles;
mod static_set;
mod verifier;

use std::sync::Arc;

use tokio::sync::{Notify, watch};

use crate::catalog::Catalog;
use crate::host::Host;
use crate::local::LocalCopies;
use crate::model::term::Term;

pub(crate) struct Replication {
    host: Arc<Host>,
    local: Arc<LocalCopies>,
    catalog: Arc<Catalog>,
    term: watch::Sender<Term>,
    /// A replica has reported.
    reported: Notify,
}

impl Replication {
    pub(crate) fn new(
        host: &Arc<Host>,
        local: &Arc<LocalCopies>,
        catalog: &Arc<Catalog>,
        term: watch::Sender<Term>,
    ) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            local: local.clone(),
            catalog: catalog.clone(),
            term,
            reported: Notify::new(),
        })
    }
}
