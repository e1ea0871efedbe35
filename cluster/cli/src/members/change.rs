//! The subcommands of `tidegate members`. Each waits until the change is committed, and can be repeated.

use clap::{Args, Subcommand};
use serde_json::json;
use tidegate_shell::scale;

use crate::address::{Access, CLIENT_DEFAULT};
use crate::{Exit, Failure, Output, roles};
use tidegate_control::control::membership::Change;

#[derive(Subcommand)]
pub(super) enum ChangeCommand {
    /// Adds a running node as a read replica, which neither votes nor blocks a failover; or gives a member a new address
    Add {
        /// The new node's node.id
        node: String,
        /// The new node's peer address, such as http://10.0.0.4:9070
        peer_url: String,
        #[command(flatten)]
        via: Via,
    },
    /// Makes a member a voter that can become the primary, once it has caught up
    Promote(Named),
    /// Makes a member a read replica
    Demote(Named),
    /// Removes a member, running or not, unless the quorum or an acknowledged write depends on it
    Remove(Named),
    /// Makes the first nodes of a numbered set the voters, such as pods in Kubernetes, and removes the set's other nodes
    Scale(Box<scale::ScaleArgs>),
    /// Keeps a member from becoming the primary; it keeps its vote
    NeverPrimary {
        #[command(flatten)]
        named: Named,
        /// Lets it become the primary again
        #[arg(long)]
        off: bool,
    },
    /// Pauses automatic failover; switchovers still work
    Pause(Via),
    /// Resumes automatic failover
    Resume(Via),
}

#[derive(Args)]
pub(super) struct Named {
    /// Name of the member
    node: String,
    #[command(flatten)]
    via: Via,
}

#[derive(Args)]
pub(super) struct Via {
    /// Client address of any member
    #[arg(long, value_name = "URL", env = "TIDEGATE_URL")]
    url: Option<String>,
    #[command(flatten)]
    access: Access,
}

/// Exit code 1 when the change is refused or not finished.
pub(super) async fn run(command: ChangeCommand, output: Output) -> Result<Exit, Failure> {
    let (change, via) = match command {
        ChangeCommand::Add {
            node,
            peer_url: url,
            via,
        } => (Change::Add { node, url }, via),
        ChangeCommand::Promote(Named { node, via }) => (Change::Promote { node }, via),
        ChangeCommand::Demote(Named { node, via }) => (Change::Demote { node }, via),
        ChangeCommand::Remove(Named { node, via }) => (Change::Remove { node }, via),
        ChangeCommand::NeverPrimary {
            named: Named { node, via },
            off,
        } => (Change::NeverPrimary { node, off }, via),
        ChangeCommand::Scale(args) => return scale::run(*args, output).await,
        ChangeCommand::Pause(via) => (Change::Pause {}, via),
        ChangeCommand::Resume(via) => (Change::Resume {}, via),
    };
    let node = via.access.node(via.url.as_deref(), CLIENT_DEFAULT)?;
    let (status, answer) = node.order("members", &json!(change)).await?;
    Ok(roles::tell(status, &answer, output))
}
