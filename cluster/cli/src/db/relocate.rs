//! `tidegate db move`.

use clap::{ArgGroup, Args};
use serde_json::json;
use tidegate_databases::Name;
use tidegate_databases::bodies::MoveDatabase;

use super::{Target, name, order, tell};
use crate::{Exit, Failure, Output, moving};

/// Which database, and where to.
#[derive(Args)]
#[command(group = ArgGroup::new("way").required(true))]
pub struct MoveArgs {
    #[command(flatten)]
    target: Target,
    /// Shard to move it to
    #[arg(long, value_name = "SHARD", value_parser = name, group = "way")]
    to: Option<Name>,
    /// Returns when the move has begun
    #[arg(long, conflicts_with_all = ["cancel", "reclaim"])]
    no_wait: bool,
    /// Cancels a move whose database has not been handed over
    #[arg(long, group = "way")]
    cancel: bool,
    /// Takes a moved database back from a shard that is lost for good
    #[arg(long, group = "way", requires = "accept_loss")]
    reclaim: bool,
    /// With --reclaim: gives up what was written to it since the move
    #[arg(long, conflicts_with_all = ["to", "cancel"])]
    accept_loss: bool,
}

pub(super) async fn run(args: MoveArgs, output: Output) -> Result<Exit, Failure> {
    let (node, name) = (args.target.via.node()?, &args.target.name);
    let body = json!(MoveDatabase {
        name: name.clone(),
        to: args.to.clone(),
        cancel: args.cancel,
        reclaim: args.reclaim && args.accept_loss
    });
    let mut done = order(&node, "move", &body).await?;
    if let Some(to) = args.to.filter(|_| !args.no_wait) {
        done = moving::await_move(&node, name, &to, output).await?;
    }
    Ok(tell(
        &done,
        args.no_wait.then(|| moving::SEE_LIST.to_owned()),
        output,
    ))
}
