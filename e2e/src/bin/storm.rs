//! The long storm: `cargo run --release -p tidegate-e2e --bin storm -- --statements 200000`. With `drill`, seed after
//! seed of the drill.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use clap::{Args, Parser, Subcommand};
use tidegate_e2e::lab::{self, Entered};
use tidegate_e2e::storm::{self, Options, drill};

/// Two nodes, many clients, kill -9 in the middle of it all, and a verdict.
#[derive(Parser)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
    /// Statements in all.
    #[arg(long, default_value_t = 200_000)]
    statements: u64,
    /// Clients at the same time.
    #[arg(long, default_value_t = 16)]
    clients: usize,
    /// Kills of each node.
    #[arg(long, default_value_t = 5)]
    kills: usize,
    /// Fewest requests unanswered when a node is killed.
    #[arg(long, default_value_t = 8)]
    unanswered: usize,
    /// What all choices are made from.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// One node or two.
    #[arg(long, default_value_t = 2)]
    nodes: usize,
    /// Write through the primary only.
    #[arg(long)]
    primary_only: bool,
    /// Keep data and logs in this directory.
    #[arg(long)]
    keep_in: Option<PathBuf>,
    /// Limit for the load, in seconds.
    #[arg(long, default_value_t = 1_800)]
    load_seconds_max: u64,
    /// Limit for a node to become ready, in seconds.
    #[arg(long, default_value_t = 60)]
    ready_seconds_max: u64,
}

#[derive(Subcommand)]
enum Command {
    /// Clusters of every shape, with every fault and every procedure of the manual.
    Drill(DrillArguments),
}

#[derive(Args)]
struct DrillArguments {
    /// The first seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Begins further seeds for so long.
    #[arg(long, default_value_t = 0)]
    minutes: u64,
    /// Keeps the steps of each seed, and the logs and the archive of failed ones, in this directory.
    #[arg(long)]
    keep_in: Option<String>,
    /// Also creates, writes, drops, forks and restores named databases.
    #[arg(long)]
    databases: bool,
    /// The same on two shards, between which the databases move.
    #[arg(long)]
    shards: bool,
}

fn main() -> Result<ExitCode> {
    let mut arguments = Arguments::parse();
    match arguments.command.take() {
        Some(Command::Drill(arguments)) => drill(&arguments),
        None => storm(arguments),
    }
}

/// Each seed has a lab of its own, in which this program runs again.
fn drill(arguments: &DrillArguments) -> Result<ExitCode> {
    let (began, mut seed, mut failed) = (Instant::now(), arguments.seed, Vec::new());
    let keep_in = arguments.keep_in.as_deref();
    loop {
        let number = seed.to_string();
        let mut again = vec!["drill", "--seed", &number];
        again.extend(keep_in.into_iter().flat_map(|dir| ["--keep-in", dir]));
        again.extend(arguments.databases.then_some("--databases"));
        again.extend(arguments.shards.then_some("--shards"));
        let play = match arguments.databases {
            _ if arguments.shards => drill::play_with_shards,
            true => drill::play_with_databases,
            false => drill::play,
        };
        let inside = |dir: &std::path::Path| {
            let played = play(dir, seed, keep_in.map(AsRef::as_ref));
            if let Err(error) = &played {
                println!("{error:#}");
            }
            std::process::exit(i32::from(played.is_err()))
        };
        match lab::enter_with(&again, inside) {
            Ok(Entered::Done) => {}
            Ok(Entered::Skipped(why)) => bail!("the drill needs namespaces: {why}"),
            Err(_) => failed.push(seed),
        }
        if began.elapsed().as_secs() >= arguments.minutes * 60 {
            break;
        }
        seed += 1;
    }
    let seconds = began.elapsed().as_secs();
    println!(
        "seeds {} to {seed} in {seconds} s; failed: {failed:?}",
        arguments.seed
    );
    Ok(ExitCode::from(u8::from(!failed.is_empty())))
}

#[tokio::main]
async fn storm(arguments: Arguments) -> Result<ExitCode> {
    let report = storm::run(Options {
        statements: arguments.statements,
        clients: arguments.clients,
        kills: arguments.kills,
        unanswered: arguments.unanswered,
        seed: arguments.seed,
        nodes: arguments.nodes,
        writes_everywhere: !arguments.primary_only,
        load_limit: Duration::from_secs(arguments.load_seconds_max),
        ready_limit: Duration::from_secs(arguments.ready_seconds_max),
        keep_in: arguments.keep_in,
        ..Options::default()
    })
    .await?;
    println!("{report}");
    Ok(if report.passed() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}
