//! Starts the follower of a database, whether that is `default` or a named one.

use std::convert::Infallible;

use tidegate_replica::follower::Follower;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::tasks::Tasks;

/// Follows until `stop`. The database must be closed, because the follower opens it, and it is closed again when the
/// returned task has ended.
pub fn start(follower: Follower, tasks: &Tasks, stop: CancellationToken) -> JoinHandle<()> {
    tasks.spawn_until("follower", stop.clone(), async move {
        follower.run(stop).await;
        Ok::<(), Infallible>(())
    })
}
