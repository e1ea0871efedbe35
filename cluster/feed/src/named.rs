//! What the feed needs of a named database, which is open only on demand.

use futures_util::future::BoxFuture;
use tidegate_engine::Seq;
use tidegate_front::Frontend;
use tidegate_front::error::WireError;
use tidegate_node::mounted::InUse;

/// A named database.
pub trait Named: Send + Sync {
    /// That of `default`, with the node's status.
    fn node(&self) -> &Frontend;

    /// Opens it for a subscriber.
    fn acquire(&self) -> BoxFuture<'_, Result<InUse, WireError>>;

    /// An error once it was dropped or replaced.
    fn check(&self) -> Result<(), WireError>;

    /// Keeps nothing open until its history no longer ends here, or its copy has a fault. Then opens it.
    fn open_when_moved(&self, epoch: u64, seq: Seq) -> BoxFuture<'_, Result<InUse, WireError>>;

    /// Waits until no failover can take this position back.
    fn wait_held(&self, seq: Seq) -> BoxFuture<'_, Result<(), WireError>>;
}
