//! `tidegate promote`, `demote`, `switchover` and `drain`: orders about a node's role.
//!
//! Each asks the node itself, by its client address, and waits until it is done. A refusal says
//! what to do instead and has exit code 1.

use std::time::Duration;

use clap::Args;
use serde_json::{Value, json};
use tidegate_control::orders::Promotion;
use tidegate_node::bodies::admin::{Drain, Switchover};

use super::address::{Address, CLIENT_DEFAULT};
use super::{Exit, Failure, Output};
use tidegate_control::roles::promotion::Accept;
use tidegate_node::config::units;

/// Which node.
#[derive(Args)]
pub struct RoleArgs {
    #[command(flatten)]
    address: Address,
}

/// Which replica, and what may be lost.
#[derive(Args)]
pub struct PromoteArgs {
    #[command(flatten)]
    address: Address,
    /// Number of transactions that may be lost, or `any` if the loss is unknown
    #[arg(long, value_name = "N|any", value_parser = parse_accept)]
    accept_loss: Option<Accept>,
    /// Shows what would be lost, and changes nothing
    #[arg(long)]
    dry_run: bool,
}

/// Who shall lead.
#[derive(Args)]
pub struct SwitchoverArgs {
    #[command(flatten)]
    address: Address,
    /// Name of the node that becomes the primary; by default the best replica
    #[arg(long, value_name = "NODE")]
    to: Option<String>,
}

/// Which node, and whether it begins or ends.
#[derive(Args)]
pub struct DrainArgs {
    #[command(flatten)]
    address: Address,
    /// Ends the drain, so that the node can be ready again
    #[arg(long)]
    off: bool,
    /// Time to wait before returning, so that load balancers notice the drain
    #[arg(long, value_name = "DURATION", value_parser = units::duration, conflicts_with = "off")]
    wait: Option<Duration>,
}

/// Asks a replica to lead.
pub async fn promote(args: PromoteArgs, output: Output) -> Result<Exit, Failure> {
    let body = Promotion {
        accept: args.accept_loss,
        dry_run: args.dry_run,
    };
    order(&args.address, "promote", json!(body), output).await
}

/// Asks a primary to follow.
pub async fn demote(args: RoleArgs, output: Output) -> Result<Exit, Failure> {
    order(&args.address, "demote", json!({}), output).await
}

/// Asks the primary, or any member of a managed cluster, to have another node lead.
pub async fn switchover(args: SwitchoverArgs, output: Output) -> Result<Exit, Failure> {
    let body = Switchover {
        to: args.to,
        accept_loss: false,
    };
    order(&args.address, "switchover", json!(body), output).await
}

/// Asks a node to be unready, or ready again.
pub async fn drain(args: DrainArgs, output: Output) -> Result<Exit, Failure> {
    let body = Drain { off: args.off };
    let exit = order(&args.address, "drain", json!(body), output).await?;
    if let (Exit::Success, Some(wait)) = (exit, args.wait) {
        tokio::time::sleep(wait).await;
    }
    Ok(exit)
}

async fn order(
    address: &Address,
    what: &str,
    body: Value,
    output: Output,
) -> Result<Exit, Failure> {
    let node = address.node(CLIENT_DEFAULT)?;
    let (status, answer) = node.order(what, &body).await?;
    Ok(tell(status, &answer, output))
}

/// Shows what became of an order; its status decides the exit code.
pub fn tell(status: u16, answer: &Value, output: Output) -> Exit {
    match output {
        Output::Json => println!("{answer}"),
        Output::Text => eprintln!("{}", answer["message"].as_str().unwrap_or_default()),
    }
    match status {
        200 => Exit::Success,
        400 => Exit::Usage,
        _ => Exit::Failure,
    }
}

fn parse_accept(text: &str) -> Result<Accept, String> {
    match text {
        "any" => Ok(Accept::Any),
        _ => text
            .parse()
            .map(Accept::Transactions)
            .map_err(|_| "a number of transactions, or `any`".to_owned()),
    }
}
