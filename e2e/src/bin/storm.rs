//! The long storm: `cargo run --release -p tidegate-e2e --bin storm -- --statements 200000`. With `drill`, seed after
//! seed of the drill.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Mutex;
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
    /// Begins further seeds for so long. With --damages, --crashes or --outages, it begins none after that.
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
    /// Does the same with power cuts of all members together, which have --overlap-syncs.
    #[arg(long, value_name = "N", conflicts_with_all = ["shards", "from", "damages", "crashes"])]
    outages: Option<u64>,
    /// Plays so many seeds at once.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    jobs: u64,
    /// Inside a lab, this file gets the outcomes.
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

/// What the jobs of a drill share.
#[derive(Default)]
struct Progress {
    seeds: u64,
    /// The faults that have struck, and those that running seeds still owe.
    assigned: u64,
    failed: Vec<u64>,
    tally: Tally,
}

impl Progress {
    /// Gives the next seed, and its number of faults in a dense mode.
    fn assign(&mut self, arguments: &DrillArguments, elapsed: Duration) -> Option<(u64, u64)> {
        let is_late = elapsed.as_secs() >= arguments.minutes * 60;
        let faults = arguments
            .damages
            .or(arguments.crashes)
            .or(arguments.outages);
        let share = (faults.unwrap_or(0) - self.assigned).min(FAULTS_PER_SEED);
        let is_done = match faults {
            Some(_) => share == 0 || (is_late && arguments.minutes > 0),
            None => is_late && self.seeds >= arguments.jobs,
        };
        (!is_done).then(|| {
            self.assigned += share;
            self.seeds += 1;
            (arguments.seed + self.seeds - 1, share)
        })
    }
}

fn drill(arguments: &DrillArguments) -> Result<ExitCode> {
    if let Some(file) = &arguments.tally {
        lab::enter_with(&[], |dir| play(arguments, dir, file))?;
        return Ok(ExitCode::SUCCESS);
    }
    let (began, progress) = (Instant::now(), Mutex::new(Progress::default()));
    std::thread::scope(|scope| {
        let job = || play_seeds(arguments, &progress, began);
        let jobs = Vec::from_iter((0..arguments.jobs).map(|_| scope.spawn(job)));
        jobs.into_iter()
            .try_for_each(|job| job.join().expect("no job panics"))
    })?;
    let Progress {
        seeds,
        failed,
        tally,
        ..
    } = progress.into_inner().expect("no job panics");
    let (first, seconds) = (arguments.seed, began.elapsed().as_secs());
    println!("{tally}{seeds} seeds from {first} in {seconds} s; failed: {failed:?}");
    Ok(ExitCode::from(u8::from(!failed.is_empty())))
}

/// Each seed has a lab of its own, in which this program runs again.
fn play_seeds(
    arguments: &DrillArguments,
    progress: &Mutex<Progress>,
    began: Instant,
) -> Result<()> {
    let lock = || progress.lock().expect("no job panics");
    let next = || lock().assign(arguments, began.elapsed());
    while let Some((seed, share)) = next() {
        let file = tempfile::NamedTempFile::new()?;
        let mut again = Vec::from_iter(std::env::args().skip(1));
        again.push(format!("--seed={seed}"));
        again.push(format!("--tally={}", file.path().display()));
        again.extend(arguments.damages.map(|_| format!("--damages={share}")));
        again.extend(arguments.crashes.map(|_| format!("--crashes={share}")));
        again.extend(arguments.outages.map(|_| format!("--outages={share}")));
        let again = Vec::from_iter(again.iter().map(String::as_str));
        match lab::enter_with(&again, |_| bail!("the drill cannot begin inside a lab")) {
            Ok(Entered::Done) => {}
            Ok(Entered::Skipped(why)) => bail!("the drill needs namespaces: {why}"),
            Err(_) => lock().failed.push(seed),
        }
        let tally: Tally = serde_json::from_slice(&std::fs::read(&file)?).unwrap_or_default();
        // Seeds that fail before their first fault must not go on for ever.
        lock().assigned -= share.saturating_sub(tally.injected.max(1));
        lock().tally.add(tally);
    }
    Ok(())
}

/// Plays one seed inside its lab. A failure ends the process.
fn play(arguments: &DrillArguments, dir: &Path, file: &Path) -> Result<()> {
    let damages = arguments.damages.map(Dense::Damages);
    let plan = Plan {
        seed: arguments.seed,
        has_databases: arguments.databases,
        has_shards: arguments.shards,
        from: arguments.from.clone(),
        dense: damages
            .or(arguments.crashes.map(Dense::Crashes))
            .or(arguments.outages.map(Dense::Outages)),
        keep_in: arguments.keep_in.clone(),
    };
    let mut tally = Tally::default();
    let played = drill::play(dir, &plan, &mut tally);
    std::fs::write(file, serde_json::to_vec(&tally)?)?;
    if let Err(error) = played {
        match tally.failures.first() {
            Some(cause) if plan.dense.is_some() => println!("{cause}"),
            _ => println!("{error:#}"),
        }
        std::process::exit(1);
    }
    Ok(())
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
