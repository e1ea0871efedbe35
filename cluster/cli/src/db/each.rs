//! `tidegate db each` runs a program once for each database.

use std::process::Stdio;

use clap::Args;
use serde_json::json;
use tokio::process::Command;

use super::Via;
use super::sweep::Sweep;
use crate::{Exit, Failure, Output};

/// The arguments of `db each`.
#[derive(Args)]
pub struct EachArgs {
    #[command(flatten)]
    sweep: Sweep,
    /// Names suspended databases instead of running the program for them
    #[arg(long)]
    skip_suspended: bool,
    #[command(flatten)]
    via: Via,
    /// Program and arguments; {name} and {url} stand for the database, as do $DATABASE_NAME and $DATABASE_URL
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<String>,
}

pub(super) async fn run(mut args: EachArgs, output: Output) -> Result<Exit, Failure> {
    args.sweep.skips_suspended = args.skip_suspended;
    let node = args.via.node()?;
    if !node.base().starts_with("http") {
        return Err(Failure::usage(
            "programs need an HTTP address: give one with --url",
        ));
    }
    let visit = async |name: String| run_one(&args.command, node.base(), &name, output).await;
    let report = args.sweep.run(&node, output, &visit).await?;
    let (succeeded, remaining) = (report.done.len(), report.remaining);
    if output == Output::Json {
        println!("{}", report.added_to(json!({"succeeded": succeeded})));
    } else {
        report.print_skipped("run the program for it");
        println!(
            "{succeeded} succeeded, {} failed, {remaining} not tried",
            report.failed.len()
        );
    }
    Ok(report.exit())
}

async fn run_one(
    command: &[String],
    base: &str,
    name: &str,
    output: Output,
) -> Result<(), Failure> {
    let url = format!("{base}/db/{name}/");
    let mut words = command
        .iter()
        .map(|it| it.replace("{name}", name).replace("{url}", &url));
    let program = words.next().unwrap_or_default();
    let ran = Command::new(&program)
        .args(words)
        .env("DATABASE_NAME", name)
        .env("DATABASE_URL", &url)
        .stdin(Stdio::null())
        .output()
        .await;
    let ran = ran.map_err(|error| Failure::failed(format!("{program}: {error}")))?;
    for (bytes, is_result) in [(&ran.stdout, output == Output::Text), (&ran.stderr, false)] {
        for line in String::from_utf8_lossy(bytes).lines() {
            if is_result {
                println!("{name}: {line}");
            } else {
                eprintln!("{name}: {line}");
            }
        }
    }
    if !ran.status.success() {
        return Err(Failure::failed(format!(
            "{program} ended with {}",
            ran.status
        )));
    }
    Ok(())
}
