//! `tidegate doctor`: reviews a running cluster for production.
//!
//! `gather` reads what the nodes report into `facts`, and does all the I/O. `review` applies the rules of
//! `availability`, `storage`, `settings` and `access` to those facts, and `show` lays out the `findings` and `notes`.
//! A check passes only if every node has told what the check needs.

mod access;
mod availability;
mod facts;
mod findings;
mod gather;
mod notes;
mod review;
mod settings;
mod show;
mod storage;

use clap::Args;
use serde_json::json;

use crate::address::{Address, CLIENT_DEFAULT};
use crate::{Exit, Failure, Output};
use findings::{Check, Level};

/// Which cluster to review.
#[derive(Args)]
#[command(after_help = "\
The address is the client address of any node. A token of the role `read` is enough, and nothing is changed.

Exit codes: 0 nothing was found; 1 something needs a remedy; 2 nothing was found, but something could not be
checked; 3 the node is unreachable or refuses the token.")]
pub struct DoctorArgs {
    #[command(flatten)]
    address: Address,
    /// Checks to leave out, separated by commas
    #[arg(long, value_name = "CHECKS", value_enum, value_delimiter = ',')]
    skip: Vec<Check>,
}

/// Prints the review.
pub async fn run(args: DoctorArgs, output: Output) -> Result<Exit, Failure> {
    let cluster = gather::cluster(&args.address.node(CLIENT_DEFAULT)?).await?;
    let review = review::of(&cluster, &args.skip);
    match output {
        Output::Text => println!("{}", show::text(&review)),
        Output::Json => println!("{}", json!(review)),
    }
    Ok(match review.findings.first().map(|worst| worst.level) {
        Some(Level::Critical | Level::Warning) => Exit::Failure,
        None if review.incomplete.is_empty() => Exit::Success,
        _ => Exit::Inconclusive,
    })
}
