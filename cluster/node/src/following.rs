//! Starts the follower of a database, whether that is `default` or a named one.

use std::convert::Infallible;
use std::sync::Arc;

use tidegate_replica::follower::mount::Mount;
use tidegate_replica::follower::{Follower, FollowerConfig, FollowerHandle};
use tidegate_replica::proof::Proof;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::tasks::Tasks;

/// Follows until `stop`. The database must be closed, because the follower opens it, and it is closed again when the
/// returned task has ended. `proof` is what this process has found out about the same files before.
pub fn start(
    config: FollowerConfig,
    mount: Arc<Mount>,
    proof: Option<Proof>,
    tasks: &Tasks,
    stop: CancellationToken,
) -> (FollowerHandle, JoinHandle<()>) {
    let (mut follower, handle) = Follower::new(config, mount);
    if let Some(proof) = proof {
        follower = follower.with_proof(proof);
    }
    let task = tasks.spawn_until("follower", stop.clone(), async move {
        follower.run(stop).await;
        Ok::<(), Infallible>(())
    });
    (handle, task)
}
