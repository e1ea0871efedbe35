//! What may be ordered of a node, by an operator or by another node, and how that ended.
//!
//! Who asks needs this page only. The keeper of the node's role carries orders out, one after the other.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_node::status::{NodeStatus, State};
use tokio::sync::{mpsc, oneshot};

use crate::roles::promotion::{Accept, Loss};

/// An order, and where its outcome goes.
pub struct Asked {
    /// What to do.
    pub order: AdminCommand,
    /// Told when it is done.
    pub answer: oneshot::Sender<Told>,
}

/// Has the keeper of this node's role carry out an order, and waits. An error: why it is not told
/// how that ended.
pub async fn ask(keeper: &mpsc::Sender<Asked>, order: AdminCommand) -> Result<Told, &'static str> {
    let (answer, answered) = oneshot::channel();
    keeper
        .try_send(Asked { order, answer })
        .map_err(|_| "other admin commands are waiting, or this node is stopping; try again")?;
    answered.await.map_err(|_| "this node is stopping")
}

/// The target of a static primary's switchover that names none: the farthest replica that is ready and not drained.
pub fn successor(status: &NodeStatus) -> Result<String, String> {
    let says_ready = |name: &String| {
        status.peers.iter().any(|peer| {
            peer.node.as_ref() == Some(name) && peer.state.as_deref() == Some(State::Ready.as_str())
        })
    };
    let ready = status
        .replicas
        .iter()
        .filter(|it| it.ready && says_ready(&it.node));
    let farthest = ready.max_by_key(|it| it.applied_seq);
    farthest.map(|it| it.node.clone()).ok_or_else(|| {
        let hint = "send the command to the primary, or name a node with --to";
        format!(
            "{} has no ready replica among its peers: {hint}",
            status.node
        )
    })
}

/// What may be ordered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AdminCommand {
    /// Become the primary of a new epoch.
    Promote {
        /// The loss that the operator takes.
        accept: Option<Accept>,
        /// Only say what would be lost.
        dry_run: bool,
    },
    /// Stop being the primary and follow.
    Demote,
    /// Hand over to another node, without loss.
    SwitchOver {
        /// Its name.
        to: String,
    },
    /// Lead in the place of a primary that has stepped down for this node.
    TakeOver {
        /// Its name.
        from: String,
        /// Where it ended.
        seq: u64,
    },
    /// Be unready, or ready again, and go on serving.
    Drain {
        /// Ends it.
        off: bool,
    },
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Promotion {
    #[schemars(with = "Accept")]
    pub accept: Option<Accept>,
    pub dry_run: bool,
}

/// The answer says how an order has ended.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "RoleChange")]
pub struct Told {
    #[serde(skip)]
    pub outcome: Outcome,
    /// The text tells people what has happened, and what to do.
    pub message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<Loss>,
    /// What named databases lose.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub databases: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<u64>,
    /// The position at which the primary stepped down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seq: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub writes_stopped_ms: Option<u64>,
    /// After a failure, this tells whether the node is the primary.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leads: Option<bool>,
}

/// The kinds of endings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// Done.
    Done,
    /// Not done, and nothing was changed.
    Refused,
    /// It failed in the middle.
    Failed,
}

impl Told {
    /// An outcome with its explanation.
    pub fn new(outcome: Outcome, message: impl Into<String>) -> Self {
        Self {
            outcome,
            message: message.into(),
            loss: None,
            databases: Vec::new(),
            epoch: None,
            seq: None,
            writes_stopped_ms: None,
            leads: None,
        }
    }

    /// Adds what the command loses.
    pub fn with_loss(mut self, loss: &Loss) -> Self {
        self.loss = Some(loss.clone());
        self
    }
}
