//! `tidegate recover`: brings a managed cluster back after a majority of its members is lost for good.

use std::time::{Duration, Instant};

use clap::Args;
use serde_json::json;
use tidegate_node::bodies::admin::{Epoch, History, Recovery, RecoveryPlan};
use tidegate_node::bodies::status::Status;

use super::address::{Address, CLIENT_DEFAULT};
use super::answers::read;
use super::{Exit, Failure, Output, roles};

/// A survivor that catches up from the archive restores the whole database.
const WAIT_MAX: Duration = Duration::from_secs(600);
/// A node that is starting takes connections before it answers.
const ANSWER_MAX: Duration = Duration::from_secs(2);
/// The other survivors have stopped and started again by then, unless one catches up.
const RESTART_MAX: Duration = Duration::from_secs(30);
const PERIOD: Duration = Duration::from_millis(200);

/// Which survivor, and what may be lost.
#[derive(Args)]
pub struct RecoverArgs {
    #[command(flatten)]
    address: Address,
    /// Gives up the commits that only the lost members had. Without it the command only reports
    #[arg(long, value_name = "any", num_args = 0..=1, default_missing_value = "any", value_parser = ["any"])]
    accept_loss: Option<String>,
    /// Shows the survivors, the archive and the loss, and changes nothing
    #[arg(long)]
    dry_run: bool,
}

/// Exit code 1 when it is refused or needs a decision, and 2 when it is still under way after ten minutes.
pub async fn run(args: RecoverArgs, output: Output) -> Result<Exit, Failure> {
    let node = args.address.node(CLIENT_DEFAULT)?;
    let order = Recovery {
        accept_loss: args.accept_loss.is_some(),
        dry_run: args.dry_run,
    };
    let (status, mut answer) = node.order("recover", &json!(order)).await?;
    if status != 200 || args.dry_run {
        return Ok(roles::tell(status, &answer, output));
    }
    let plan: RecoveryPlan = read(&answer)?;
    if output == Output::Text {
        eprintln!("{}", plan.message);
    }
    let get = async |path: &str| {
        let got = tokio::time::timeout(ANSWER_MAX, node.get_json(path)).await;
        got.ok().and_then(Result::ok).unwrap_or_default()
    };
    let (began, mut has_told) = (Instant::now(), false);
    let (exit, result) = loop {
        tokio::time::sleep(PERIOD).await;
        let history = read::<History>(&get("/admin/v1/history").await);
        let epochs = history.map(|it| it.epochs).unwrap_or_default();
        if let Some(first) = epochs.iter().find(|it| Some(it.epoch) >= plan.epoch) {
            break (Exit::Success, recovered(first, &plan));
        }
        let status: Status = read(&get("/status").await).unwrap_or_default();
        let control = status.probed().cloned().unwrap_or_default();
        let waits = control.joining.as_deref();
        // What an earlier attempt has left is shown until the node has started again.
        let is_new = status.uptime_seconds < began.elapsed().as_secs_f64();
        match waits {
            Some(why) if is_new && control.awaits_decision => {
                break (Exit::Failure, why.to_owned());
            }
            _ if began.elapsed() > WAIT_MAX => {
                let why = waits.unwrap_or("a survivor may still be catching up");
                break (
                    Exit::Inconclusive,
                    format!("the recovery is not finished: {why}. See `tidegate status`"),
                );
            }
            Some(why)
                if began.elapsed() > RESTART_MAX && !std::mem::replace(&mut has_told, true) =>
            {
                eprintln!("{why}")
            }
            _ => {}
        }
    };
    answer["result"] = json!(result);
    match output {
        Output::Json => println!("{answer}"),
        Output::Text => eprintln!("{result}"),
    }
    Ok(exit)
}

/// What has come of it, and what is left to do.
fn recovered(first: &Epoch, plan: &RecoveryPlan) -> String {
    let primary = &first.node;
    let mut text = format!(
        "recovered: {primary} is the primary in epoch {}",
        first.epoch
    );
    let members = plan.survivors.as_ref().map_or(0, Vec::len);
    if members < 3 {
        text += "\nThe cluster tolerates no failure, and rejects writes while it has fewer replicas than a number in cluster.ack requires. \
                 Start empty nodes that list the survivors and each other in cluster.peers, and run `tidegate members add` and `tidegate members promote` for each";
    }
    text
}
