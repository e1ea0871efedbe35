//! [`Replication`] owns the term, the link between a replica and its primary, and the queue of databases to copy and
//! verify. It may call `host`, `local` and `catalog`. Its rule is that a replica counts for readiness and for elections
//! only if each of its copies of a live database is current, or abstains.

mod abstention;
mod bulk;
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

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::catalog::Catalog;
use crate::host::Host;
use crate::local::LocalCopies;
use crate::model::name::Id;
use crate::model::term::Term;

pub(crate) struct Replication {
    host: Arc<Host>,
    local: Arc<LocalCopies>,
    catalog: Arc<Catalog>,
    term: watch::Sender<Term>,
    /// A replica has reported.
    reported: Notify,
    /// A bulletin of a primary has arrived since this node started.
    has_bulletin: AtomicBool,
    /// These did not arrive as files, so their next attempt is a stream. This is locked after the ledger.
    unfetched: Mutex<HashSet<Id>>,
    /// By the primary's last ruling, these stalled copies may be replaced.
    replaceable: Mutex<Vec<Id>>,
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
            has_bulletin: false.into(),
            unfetched: Mutex::default(),
            replaceable: Mutex::default(),
        })
    }
}
