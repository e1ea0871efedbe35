//! The daemon hands these parts of its node to the named databases.

use std::sync::Arc;

use tidegate_control::control::quorum::MemberId;
use tidegate_front::Frontend;
use tidegate_node::config::Config;
use tidegate_node::seen::Sightings;
use tidegate_node::tasks::Tasks;
use tidegate_replica::follower::SourceAddress;
use tidegate_replica::follower::mount::Mount;
use tidegate_replica::ids::{BootId, NodeId};
use tidegate_replica::promise::Promise;
use tidegate_replica::settings::Settings;
use tidegate_replica::source::followers::Followers;
use tokio::sync::watch;

/// What they need of their node.
pub struct Parts {
    /// Its configuration.
    pub config: Config,
    /// Its name.
    pub node: NodeId,
    /// This run of its process.
    pub boot: BootId,
    /// Its number in a managed cluster; zero in a static one.
    pub member: MemberId,
    /// What it has promised there.
    pub promise: Promise,
    /// Bounds of replication.
    pub settings: Settings,
    /// What was seen of other nodes.
    pub sightings: watch::Receiver<Sightings>,
    /// The peer address of the primary.
    pub primary: SourceAddress,
    /// Of `default`. The role of its engine is that of all databases.
    pub mount: Arc<Mount>,
    /// Of `default`.
    pub followers: Arc<Followers>,
    /// Of `default`, with the node's status.
    pub frontend: Arc<Frontend>,
    /// The owner of their tasks.
    pub tasks: Tasks,
}
