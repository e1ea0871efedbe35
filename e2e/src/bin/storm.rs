//! The long storm: `cargo run --release -p tidegate-e2e --bin storm -- --statements 200000`. With `drill`, seed after
//! seed of the drill.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use clap::{Args, Parser, Subcommand};
use tidegate_e2e::lab::{self, Entered};
use tidegate_e2e::storm::drill::{self, Dense, Plan, Tally};
use tidegate_e2e::storm::{self, Options};

/// A dense run goes on with the next seed, and so with another cluster, after so many faults.
const FAULTS_PER_SEED: u64 = 25;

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
#[command(args_override_self = true)]
struct DrillArguments {
    /// The first seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Begins further seeds for so long. With --damages or --crashes, it begins none after that.
    #[arg(long, default_value_t = 0)]
    minutes: u64,
    /// Keeps the steps of each seed, and the logs and the archive of failed ones, in this directory.
    #[arg(long)]
    keep_in: Option<PathBuf>,
    /// Also creates, writes, drops, forks and restores named databases.
    #[arg(long)]
    databases: bool,
    /// The same on two shards, between which the databases move.
    #[arg(long)]
    shards: bool,
    /// Begins with this daemon of an earlier release, and updates the nodes one by one.
    #[arg(long, value_name = "DAEMON")]
    from: Option<PathBuf>,
    /// Damages so many files of three members, one after another under a light load.
    #[arg(long, value_name = "N", conflicts_with_all = ["shards", "from", "crashes"])]
    damages: Option<u64>,
    /// Does the same with kills and power cuts.
    #[arg(long, value_name = "N", conflicts_with_all = ["shards", "from"])]
    crashes: Option<u64>,
    /// Inside a lab, this file has the outcomes of the earlier seeds.
    #[arg(long, hide = true)]
    tally: Option<PathBuf>,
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
    if let Some(file) = &arguments.tally {
        lab::enter_with(&[], |dir| play(arguments, dir, file))?;
        return Ok(ExitCode::SUCCESS);
    }
    let (began, mut seed, mut failed) = (Instant::now(), arguments.seed, Vec::new());
    let file = tempfile::NamedTempFile::new()?;
    loop {
        let mut again = Vec::from_iter(std::env::args().skip(1));
        again.push(format!("--seed={seed}"));
        again.push(format!("--tally={}", file.path().display()));
        let again = Vec::from_iter(again.iter().map(String::as_str));
        match lab::enter_with(&again, |_| bail!("the drill cannot begin inside a lab")) {
            Ok(Entered::Done) => {}
            Ok(Entered::Skipped(why)) => bail!("the drill needs namespaces: {why}"),
            Err(_) => failed.push(seed),
        }
        let is_late = began.elapsed().as_secs() >= arguments.minutes * 60;
        // Seeds that fail before their first fault must not go on for ever.
        let done = read_tally(file.path()).injected.max(failed.len() as u64);
        let is_done = |count| done >= count || (is_late && arguments.minutes > 0);
        if (arguments.damages.or(arguments.crashes)).map_or(is_late, is_done) {
            break;
        }
        seed += 1;
    }
    print!("{}", read_tally(file.path()));
    let seconds = began.elapsed().as_secs();
    println!(
        "seeds {} to {seed} in {seconds} s; failed: {failed:?}",
        arguments.seed
    );
    Ok(ExitCode::from(u8::from(!failed.is_empty())))
}

/// Plays one seed inside its lab. A failure ends the process.
fn play(arguments: &DrillArguments, dir: &Path, file: &Path) -> Result<()> {
    let mut tally = read_tally(file);
    let share = |all: u64| all.saturating_sub(tally.injected).min(FAULTS_PER_SEED);
    let damages = arguments.damages.map(share).map(Dense::Damages);
    let plan = Plan {
        seed: arguments.seed,
        has_databases: arguments.databases,
        has_shards: arguments.shards,
        from: arguments.from.clone(),
        dense: damages.or(arguments.crashes.map(share).map(Dense::Crashes)),
        keep_in: arguments.keep_in.clone(),
    };
    let earlier = tally.failures.len();
    let played = drill::play(dir, &plan, &mut tally);
    std::fs::write(file, serde_json::to_vec(&tally)?)?;
    if let Err(error) = played {
        match tally.failures.get(earlier) {
            Some(cause) if plan.dense.is_some() => println!("{cause}"),
            _ => println!("{error:#}"),
        }
        std::process::exit(1);
    }
    Ok(())
}

/// The file is empty before the first seed.
fn read_tally(file: &Path) -> Tally {
    serde_json::from_slice(&std::fs::read(file).unwrap_or_default()).unwrap_or_default()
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
