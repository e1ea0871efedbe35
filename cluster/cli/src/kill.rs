//! `tidegate kill`: stops a statement, or ends a session with its transaction.

use clap::Args;
use tidegate_node::bodies::activity::{KillOutcome, Killed};

use super::address::CLIENT_DEFAULT;
use super::answers::read;
use super::database::DatabaseAddress;
use super::{Exit, Failure, Output, terminal};

/// Which session, and on which node.
#[derive(Args)]
pub struct KillArgs {
    /// Number of the session, as `tidegate top` shows it for the same node
    id: u32,
    /// Also roll back its transaction, release its locks, and close its connection if it is a MySQL one
    #[arg(long)]
    session: bool,
    #[command(flatten)]
    address: DatabaseAddress,
}

/// Kills. Exit code 1 when nothing was stopped, and 2 when the kill has not taken effect yet.
pub async fn run(args: KillArgs, output: Output) -> Result<Exit, Failure> {
    let node = args.address.node(CLIENT_DEFAULT)?;
    let answer = node.kill(args.id, args.session, None).await?;
    let outcome = read::<Killed>(&answer).ok().map(|it| it.outcome);
    if output == Output::Json {
        println!("{answer}");
    } else {
        let message = answer["message"].as_str().unwrap_or_default();
        let hint = if outcome == Some(KillOutcome::Idle) {
            " (--session)"
        } else {
            ""
        };
        eprintln!("{}{hint}", terminal::inert(message, &std::io::stderr()));
    }
    Ok(match outcome {
        Some(KillOutcome::Stopped | KillOutcome::Ended) => Exit::Success,
        Some(KillOutcome::Pending) => Exit::Inconclusive,
        _ => Exit::Failure,
    })
}
