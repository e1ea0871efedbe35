//! The role changes that the control plane assigns to a node. See [`crate::control`].

use tokio::sync::oneshot;

use super::ballot::Holding;

/// One of the things that they can decide about it.
pub enum Assignment {
    /// Open this epoch and take writes.
    Lead {
        /// The epoch.
        epoch: u64,
        /// How far this node was when it was chosen: epoch and position.
        reach: (u64, u64),
        /// Replicas that a write waits for in it.
        ack: u64,
        /// Told when it is open.
        done: oneshot::Sender<Result<(), String>>,
    },
    /// Follow the node at this address.
    Follow {
        /// The epoch in which it leads.
        epoch: u64,
        /// Its peer address.
        leader: Option<String>,
    },
    /// Lead and follow no more, apply what was received, and say what there is.
    Rest {
        /// The epoch that may begin.
        epoch: u64,
        /// Told when nothing moves; `None` while no database is open.
        done: oneshot::Sender<Option<Holding>>,
    },
    /// Take no more writes, and say when this node has them all.
    HandOver {
        /// Its name.
        to: String,
        /// Told when it is so.
        done: oneshot::Sender<Result<String, String>>,
    },
}
