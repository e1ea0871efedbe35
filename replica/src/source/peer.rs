//! What the server of a node knows of its own node.

use std::sync::Arc;

use tidegate_engine::Engine;
use tidegate_engine::protocol::Members;
use tokio::sync::watch;

use crate::history::Standing;
use crate::ids::{BootId, NodeId};
use crate::settings::Settings;
use crate::source::followers::Followers;
use crate::wire::ProofDescription;

/// What a node says of itself beside what its database says.
#[derive(Debug, Clone, Default)]
pub struct NodeFacts {
    /// Version of the daemon.
    pub version: String,
    /// primary, replica, witness.
    pub role: String,
    /// One word of the list of states.
    pub state: String,
    /// One word of the list of reasons.
    pub reason: String,
    /// For people.
    pub detail: String,
    /// The node it follows.
    pub source: Option<NodeId>,
    /// Its own proof.
    pub proof: Option<ProofDescription>,
    /// It holds a valid proof, or needs none because it may write.
    pub is_proven: bool,
    /// It is a replica without a valid proof.
    pub is_in_doubt: bool,
    /// It serves no client without a token.
    pub asks_clients: bool,
}

/// A peer whose history says something about this node's: a follower that was turned away, or one who
/// asked and has seen a later epoch.
#[derive(Debug, Clone)]
pub struct Met {
    /// Its name.
    pub node: NodeId,
    /// Where it stands, or as much of it as it said.
    pub standing: Standing,
    /// Where it is dialled, if it leads and has said so.
    pub url: Option<String>,
}

/// What the server needs.
#[derive(Clone)]
pub struct Peer {
    /// This node's name.
    pub node: NodeId,
    /// Tells this run of the process from others.
    pub boot: BootId,
    /// The open database, if it is open. Streams end when it is closed.
    pub engine: watch::Receiver<Option<Arc<Engine>>>,
    /// What this node says of itself.
    pub facts: watch::Receiver<NodeFacts>,
    /// Who follows.
    pub followers: Arc<Followers>,
    /// These are the other members of the cluster.
    pub members: Members,
    /// The last one whose history contradicts this node's; the task that decides about roles reads it.
    pub met: watch::Sender<Option<Met>>,
    /// Bounds.
    pub settings: Settings,
}
