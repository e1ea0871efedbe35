//! `tidegate forget`: stops keeping the log for a node that will not come back. In a managed cluster
//! it is a member no more.
//!
//! Asks the node that it followed. A node that comes back nevertheless is fed from the log if
//! that still reaches, and takes a snapshot by itself otherwise.

use clap::Args;
use serde_json::json;
use tidegate_node::bodies::admin::Forget;

use super::address::{Access, CLIENT_DEFAULT};
use super::{Exit, Failure, Output, roles};

/// Whom to forget, and which node to ask.
#[derive(Args)]
pub struct ForgetArgs {
    /// Name of the node to remove
    node: String,
    /// Client address of the node that it replicated from
    #[arg(long, value_name = "URL", env = "TIDEGATE_URL")]
    url: Option<String>,
    #[command(flatten)]
    access: Access,
}

/// Asks. Exit code 1 when the node is unknown, or connected.
pub async fn run(args: ForgetArgs, output: Output) -> Result<Exit, Failure> {
    let node = args.access.node(args.url.as_deref(), CLIENT_DEFAULT)?;
    let body = Forget { node: args.node };
    let (status, answer) = node.order("forget", &json!(body)).await?;
    Ok(roles::tell(status, &answer, output))
}
