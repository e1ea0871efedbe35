//! What a node knows of shards beside its catalog. A restart may lose all of it.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use tidegate_node::tasks::Tasks;
use tidegate_replica::follower::FollowerHandle;
use tidegate_replica::follower::mount::Mount;
use tokio::sync::watch;

use super::calls::Progress;
use crate::name::{Id, Name};

#[derive(Default)]
pub(crate) struct Book {
    /// By cluster id, the peer address that last led.
    pub primaries: Mutex<HashMap<String, String>>,
    /// The shards of databases. False for one that has since refused its database, and is only asked first.
    pub routes: Mutex<HashMap<Name, (Name, bool)>>,
    /// By shard, its latest incarnation and revision.
    pub heard: Mutex<HashMap<Name, (u64, i64)>>,
    /// New requests for these wait, at most until then.
    pub paused: Mutex<HashMap<Id, Instant>>,
    pub progress: Mutex<HashMap<Id, Progress>>,
    /// Why the comparison of names is not finished.
    pub problem: Mutex<Option<String>>,
    /// Held while their directories change.
    pub copies: tokio::sync::Mutex<HashMap<Id, Copying>>,
    /// Written during a reclaim. Meanwhile no shard gets the records that it needs to be trusted again.
    pub reclaiming: tokio::sync::RwLock<()>,
    /// Held for one change of the list of shards.
    pub membership: tokio::sync::Mutex<()>,
}

/// A follower of another shard's database.
pub(crate) struct Copying {
    pub source: watch::Sender<Option<String>>,
    pub follower: FollowerHandle,
    pub mount: Arc<Mount>,
    pub tasks: Tasks,
    pub offered: Instant,
    /// When it was last seen to have a stream or a snapshot.
    pub fed: Instant,
}
