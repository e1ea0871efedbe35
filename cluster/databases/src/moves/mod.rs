//! [`Moves`] owns the progress of moves, and this node's copies of databases that other shards offer. It may call
//! `host`, `local`, `catalog`, `replication`, `archive`, `routing` and `membership`. Its rule is that a move takes
//! effect in one commit at its source, and only if the target's in-sync nodes hold proven copies that end where the
//! source's does.

mod intake;
mod jobs;
mod quarantines;
mod source;
mod target;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;
use tidegate_node::tasks::Tasks;
use tidegate_replica::follower::FollowerHandle;
use tidegate_replica::follower::mount::Mount;
use tokio::sync::watch;

use crate::archive::Archives;
use crate::catalog::Catalog;
use crate::host::Host;
use crate::local::LocalCopies;
use crate::membership::Membership;
use crate::model::name::Id;
use crate::peers::shard_messages::Progress;
use crate::replication::Replication;
use crate::routing::Routing;

pub(crate) struct Moves {
    host: Arc<Host>,
    local: Arc<LocalCopies>,
    catalog: Arc<Catalog>,
    replication: Arc<Replication>,
    archives: Arc<Archives>,
    routing: Arc<Routing>,
    membership: Arc<Membership>,
    progress: Mutex<HashMap<Id, Progress>>,
    /// Held while their directories change.
    copies: Arc<tokio::sync::Mutex<HashMap<Id, Copying>>>,
}

/// A follower of another shard's database.
struct Copying {
    source: watch::Sender<Option<String>>,
    follower: FollowerHandle,
    mount: Arc<Mount>,
    tasks: Tasks,
    offered: Instant,
    /// When it was last seen to have a stream or a snapshot.
    fed: Instant,
}

impl Moves {
    pub(crate) fn new(
        host: &Arc<Host>,
        local: &Arc<LocalCopies>,
        catalog: &Arc<Catalog>,
        replication: &Arc<Replication>,
        archives: &Arc<Archives>,
        routing: &Arc<Routing>,
        membership: &Arc<Membership>,
    ) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            local: local.clone(),
            catalog: catalog.clone(),
            replication: replication.clone(),
            archives: archives.clone(),
            routing: routing.clone(),
            membership: membership.clone(),
            progress: Mutex::default(),
            copies: Arc::default(),
        })
    }

    fn note_step(&self, id: Id, step: String) {
        self.progress.lock().entry(id).or_default().step = step;
    }

    /// Returns how far each move is that this primary works on.
    pub(crate) fn progress(&self) -> HashMap<Id, Progress> {
        self.progress.lock().clone()
    }

    /// Returns the number of moves whose last attempt has failed.
    pub(crate) fn held_up(&self) -> usize {
        self.progress
            .lock()
            .values()
            .filter(|it| it.problem.is_some())
            .count()
    }
}
