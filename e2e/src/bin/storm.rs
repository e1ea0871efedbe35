//! The long storm: `cargo run --release -p tidegate-e2e --bin storm -- --statements 200000`. With `drill`, seed after
//! seed of the drill.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Parser, Subcommand};
use tidegate_e2e::lab::{self, Entered};
use tidegate_e2e::released::{self, Release};
use tidegate_e2e::sizes::{count, given_seed};
use tidegate_e2e::storm::drill::{self, Course, Dense, Plan, Share, Tally, without_lateness};
use tidegate_e2e::storm::{self, Options};

/// A dense run goes on with the next seed, and so with another cluster, after so many faults.
const FAULTS_PER_SEED: u64 = 25;
/// This exit code says that the machine cannot run the drill.
const UNABLE: u8 = 77;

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
    /// The first seed, which is otherwise TIDEGATE_SEED.
    #[arg(long, default_value_t = given_seed().unwrap_or(1))]
    seed: u64,
    /// Begins further seeds for so long. With --damages, --crashes or --outages, it begins none after that.
    #[arg(long, default_value_t = 0)]
    minutes: u64,
    /// Keeps the steps of each seed, and the logs, data and archive of failed ones, here instead of in TIDEGATE_TEST_OUTPUT.
    #[arg(long)]
    keep_in: Option<PathBuf>,
    /// Also creates, writes, drops, forks and restores named databases.
    #[arg(long)]
    databases: bool,
    /// The same on two shards, between which the databases move.
    #[arg(long)]
    shards: bool,
    /// Begins with the previous release, given as its daemon or its commit, and updates the nodes one by one.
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
    /// Plays every fault and procedure, or this share of them, and fails unless each has happened. With --damages,
    /// --crashes or --outages, it goes on until every kind of those has.
    #[arg(long, value_name = "SHARE", num_args = 0..=1, default_missing_value = "1/1", conflicts_with = "minutes")]
    tour: Option<Share>,
    /// Plays only this leg of the tour.
    #[arg(long, requires = "tour", conflicts_with_all = ["damages", "crashes", "outages"])]
    leg: Option<usize>,
    /// Plays three fixed episodes, which an unoptimized daemon can bear.
    #[arg(long, conflicts_with_all = ["tour", "minutes", "shards", "from", "damages", "crashes", "outages", "jobs"])]
    short: bool,
    /// Runs three secured members for as long as TIDEGATE_SIZE says, and samples their use of resources.
    #[arg(long, conflicts_with_all = ["short", "tour", "minutes", "databases", "shards", "from", "damages", "crashes", "outages", "jobs"])]
    soak: bool,
    /// Runs three members in cgroups behind a proxy, with large requests, as one random trio in four does anyway.
    #[arg(long, conflicts_with_all = ["soak", "tour", "shards", "from", "damages", "crashes", "outages"])]
    containers: bool,
    /// Plays so many seeds or legs at once.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    jobs: u64,
    /// Inside a lab, this file gets the outcomes.
    #[arg(long, hide = true)]
    tally: Option<PathBuf>,
}

fn main() -> Result<ExitCode> {
    let mut arguments = Arguments::parse();
    match arguments.command.take() {
        Some(Command::Drill(arguments)) => drill(arguments),
        None => storm(arguments),
    }
}

impl DrillArguments {
    fn faults(&self) -> Option<u64> {
        self.damages.or(self.crashes).or(self.outages)
    }

    fn plan(&self) -> Plan {
        let output = std::env::var_os("TIDEGATE_TEST_OUTPUT").map(PathBuf::from);
        Plan {
            seed: self.seed,
            has_databases: self.databases,
            has_shards: self.shards,
            is_contained: self.containers,
            from: self.from.clone(),
            dense: (self.damages.map(Dense::Damages))
                .or(self.crashes.map(Dense::Crashes))
                .or(self.outages.map(Dense::Outages)),
            keep_in: self.keep_in.clone().or(output),
            course: match self.tour {
                Some(share) => Course::Tour(share),
                None if self.short => Course::Short,
                None if self.soak => Course::Soak,
                None => Course::Random,
            },
            leg: self.leg.unwrap_or(0),
        }
    }
}

/// What the jobs of a drill share.
#[derive(Default)]
struct Progress {
    /// The legs that have not begun, if this is a tour of episodes.
    legs: Option<Range<usize>>,
    clusters: u64,
    /// The faults that have struck, and those that running seeds still owe.
    assigned: u64,
    failed: Vec<String>,
    /// Why this machine has no labs.
    unable: Option<String>,
    tally: Tally,
}

impl Progress {
    /// Gives the flag that selects the next seed or leg, and its number of faults in a dense mode.
    fn assign(&mut self, arguments: &DrillArguments, elapsed: Duration) -> Option<(String, u64)> {
        if let Some(legs) = &mut self.legs {
            let leg = legs.next()?;
            self.clusters += 1;
            return Some((format!("--leg={leg}"), 0));
        }
        let is_late = elapsed.as_secs() >= arguments.minutes * 60;
        let share = (arguments.faults().unwrap_or(0) - self.assigned).min(FAULTS_PER_SEED);
        let is_done = match arguments.faults() {
            Some(_) if arguments.tour.is_some() && !self.failed.is_empty() => true,
            Some(_) => share == 0 || (is_late && arguments.minutes > 0),
            None => is_late && self.clusters >= arguments.jobs,
        };
        (!is_done).then(|| {
            self.assigned += share;
            self.clusters += 1;
            (
                format!("--seed={}", arguments.seed + self.clusters - 1),
                share,
            )
        })
    }

    /// Gives the exit code, and prints why it is not zero.
    fn verdict(&self) -> u8 {
        let (lacking, failed) = (self.tally.lacking(), self.failed.join(", "));
        let need = |it: &&str| Some(format!("{it} needs {}", self.tally.need(it)?));
        let needs: Option<Vec<_>> = lacking.iter().map(need).collect();
        let (code, why) = match (self.failed.len(), &self.unable, needs) {
            (0, Some(why), _) => (UNABLE, format!("the drill needs namespaces: {why}")),
            (0, ..) if lacking.is_empty() => return 0,
            (0, _, Some(needs)) => (UNABLE, needs.join("; ").replace('\n', " ")),
            (0, ..) => (
                1,
                format!("FAILED, because these did not happen: {lacking:?}"),
            ),
            (all, ..) if all == self.tally.late => {
                (1, format!("FAILED by a missed deadline: {failed}"))
            }
            _ => (1, format!("FAILED: {failed}")),
        };
        println!("{why}");
        code
    }
}

fn drill(mut arguments: DrillArguments) -> Result<ExitCode> {
    let commit = released::PREVIOUS;
    if arguments.from.as_deref() == Some(Path::new(commit)) {
        if !drill::has_release(commit) {
            println!("the daemon of {commit} is not in TIDEGATE_TEST_RELEASED");
            return Ok(ExitCode::from(UNABLE));
        }
        arguments.from = Some(Release::previous()?.context("the release")?.program);
    }
    let (plan, began) = (arguments.plan(), Instant::now());
    if let Some(file) = &arguments.tally {
        lab::enter_with(&[], |dir| play(&plan, dir, file))?;
        return Ok(ExitCode::SUCCESS);
    }
    ensure!(arguments.faults() != Some(0), "ask for at least one fault");
    let is_whole = arguments.tour.is_none() || arguments.tour == "1/1".parse().ok();
    ensure!(
        is_whole || plan.dense.is_none(),
        "only a tour of episodes has shares; pass --tour without one"
    );
    let legs = plan.legs()?;
    ensure!(plan.leg < legs, "this tour has the legs 0 to {}", legs - 1);
    let legs = arguments.leg.map_or(0..legs, |leg| leg..leg + 1);
    let progress = Mutex::new(Progress {
        legs: (arguments.tour.is_some() && plan.dense.is_none()).then_some(legs),
        ..Progress::default()
    });
    std::thread::scope(|scope| {
        let job = || play_seeds(&arguments, &progress, began);
        let jobs = Vec::from_iter((0..arguments.jobs).map(|_| scope.spawn(job)));
        jobs.into_iter()
            .try_for_each(|job| job.join().expect("no job panics"))
    })?;
    let progress = progress.into_inner().expect("no job panics");
    count("compared", progress.tally.compared);
    count("excused", progress.tally.excused());
    let (clusters, seconds) = (progress.clusters, began.elapsed().as_secs());
    let tally = without_lateness(&progress.tally.to_string());
    println!(
        "{tally}{clusters} clusters from seed {} in {seconds} s",
        plan.seed
    );
    Ok(ExitCode::from(progress.verdict()))
}

/// Each seed or leg has a lab of its own, in which this program runs again.
fn play_seeds(
    arguments: &DrillArguments,
    progress: &Mutex<Progress>,
    began: Instant,
) -> Result<()> {
    let lock = || progress.lock().expect("no job panics");
    let next = || lock().assign(arguments, began.elapsed());
    while let Some((selection, share)) = next() {
        let file = tempfile::NamedTempFile::new()?;
        let mut again = Vec::from_iter(std::env::args().skip(1));
        again.push(selection.clone());
        again.push(format!("--tally={}", file.path().display()));
        again.extend(arguments.damages.map(|_| format!("--damages={share}")));
        again.extend(arguments.crashes.map(|_| format!("--crashes={share}")));
        again.extend(arguments.outages.map(|_| format!("--outages={share}")));
        let again = Vec::from_iter(again.iter().map(String::as_str));
        match lab::enter_with(&again, |_| bail!("the drill cannot begin inside a lab")) {
            Ok(Entered::Done) => {}
            Ok(Entered::Skipped(why)) => {
                lock().unable = Some(why);
                break;
            }
            Err(_) => lock().failed.push(selection),
        }
        let tally: Tally = serde_json::from_slice(&std::fs::read(&file)?).unwrap_or_default();
        // Seeds that fail before their first fault must not go on for ever.
        lock().assigned -= share.saturating_sub(tally.injected.max(1));
        lock().tally.add(tally);
    }
    Ok(())
}

/// Plays one seed inside its lab. A failure ends the process.
fn play(plan: &Plan, dir: &Path, file: &Path) -> Result<()> {
    let mut tally = Tally::default();
    let played = drill::play(dir, plan, &mut tally);
    std::fs::write(file, serde_json::to_vec(&tally)?)?;
    if let Err(error) = played {
        let said = match tally.failures.first() {
            Some(cause) if plan.dense.is_some() => cause.clone(),
            _ => format!("{error:#}"),
        };
        // Another seed may lose a row, so only the last line can say that nothing but waits have failed.
        println!("{}", without_lateness(&said));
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
