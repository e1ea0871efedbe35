//! What the feed needs of its node.

use std::sync::Arc;

use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::StatusReceiver;
use tidegate_node::tasks::Tasks;
use tidegate_replica::settings::Settings;
use tidegate_replica::source::followers::Followers;

/// What the feed needs of its node.
#[derive(Clone)]
pub struct Parts {
    /// The node's name.
    pub node: String,
    /// Its database.
    pub engine: EngineSlot,
    /// Its state.
    pub status: StatusReceiver,
    /// Decides how much of the log is kept.
    pub followers: Arc<Followers>,
    /// How other nodes are reached.
    pub settings: Settings,
    /// A write needs at least so many replicas.
    pub ack: usize,
    /// `changes.subscribers_max`.
    pub subscribers_max: usize,
    /// The owner of the feed's tasks.
    pub tasks: Tasks,
}
