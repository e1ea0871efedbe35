//! All lanes, interleaved, several rounds: the figures of `report.md`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::bare::{self, Bare};
use crate::changes::{self, Changes};
use crate::growth::{self, Point};
use crate::http::Connection;
use crate::lag::{self, Lag};
use crate::lane::{Lane, LaneKind, Placement};
use crate::large::{self, Large};
use crate::load::{self, Measurement, Plan};
use crate::process::{self, Usage, tidegate};
use crate::shape::{self, Shape};
use crate::socket::{self, Socket};
use crate::turns::{self, Cost, Costs};

pub use crate::load::fresh_run;

/// Numbers of clients that throughput is measured at.
pub const CLIENTS: [u64; 4] = [1, 16, 64, 256];
/// Shapes that throughput is measured for.
pub(crate) const SHAPES: [Shape; 5] = [
    Shape::Insert,
    Shape::Read,
    Shape::Read10,
    Shape::Mixed,
    Shape::Empty,
];
/// Writes are measured so often without passes and beside them, by turns.
const PASS_ROUNDS: usize = 5;
/// Between two probes of a lone writer.
pub const PROBE_PAUSE: Duration = Duration::from_millis(5);
/// Load before each measurement.
pub const WARMUP_SECONDS: f64 = 0.2;

/// How much to measure.
#[derive(Debug, Clone, clap::Args)]
pub struct Options {
    /// Rounds; figures are medians over them.
    #[arg(long, default_value_t = 3)]
    pub rounds: usize,
    /// Length of each measurement.
    #[arg(long, default_value_t = 1.0)]
    pub seconds: f64,
    /// Measures these parts again and keeps the figures of the others.
    #[arg(long, value_enum, value_delimiter = ',')]
    pub only: Vec<Part>,
    /// Fresh pairs of lanes that take turns, for each cost of a few percent.
    #[arg(long, default_value_t = 8)]
    pub meetings: usize,
    /// Length of the idle part.
    #[arg(long, default_value_t = 60.0)]
    pub idle_seconds: f64,
    /// Rows that the convergence pass compares.
    #[arg(long, default_value_t = 2_000_000)]
    pub pass_rows: u64,
    /// Rows of the largest tables.
    #[arg(long, default_value_t = 10_000_000)]
    pub grown_rows: u64,
    /// Where data goes.
    #[arg(long, default_value = "target/bench-data")]
    pub data_dir: PathBuf,
    /// A directory in memory for the replica of the pinned part.
    #[arg(long, default_value = "/dev/shm")]
    pub memory_dir: PathBuf,
}

/// What can be measured by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Part {
    /// One INSERT, one SELECT or nothing per request, for every lane and number of clients.
    Throughput,
    /// The same for ten SELECTs per request, and for INSERTs among SELECTs.
    Mixed,
    /// Statement by statement on a WebSocket.
    Socket,
    /// Commit to applied.
    Lag,
    /// What TLS costs.
    Tls,
    /// What a replica costs.
    Replica,
    /// What an archive costs.
    Archive,
    /// Beside the bare engine.
    Bare,
    /// A pair without traffic.
    Idle,
    /// The convergence pass.
    Pass,
    /// Import, snapshot and restore of a large table.
    Large,
    /// Large transactions on that table, and their restore.
    Updates,
    /// Clusters of other sizes.
    Growth,
    /// The change feed.
    Changes,
}

impl Part {
    /// The part that measures the throughput of a shape. Shapes that a target compares are in one part, so that they
    /// have one build.
    pub(crate) fn of(shape: Shape) -> Self {
        match shape {
            Shape::Insert | Shape::Append | Shape::Read | Shape::Empty => Self::Throughput,
            Shape::Read10 | Shape::Mixed => Self::Mixed,
        }
    }
}

/// Everything measured.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Results {
    /// Facts of the machine.
    pub machine: Vec<(String, String)>,
    /// The build that was measured, by part.
    #[serde(default)]
    pub builds: BTreeMap<String, String>,
    /// Requests per second over lanes, shapes and clients.
    pub throughput: Vec<Sample>,
    /// What TLS, a replica and an archive cost those who write.
    #[serde(default)]
    pub costs: Costs,
    /// Writing and applying beside the bare engine.
    pub bare: Option<Bare>,
    /// Databases of two sizes, the smaller first.
    #[serde(default)]
    pub large: Vec<Large>,
    /// The same, with large transactions.
    #[serde(default)]
    pub updates: Vec<Large>,
    /// Commit to applied, a lone writer: one entry a round.
    pub lag_lone: Vec<Lag>,
    /// Commit to applied beside 16 writers.
    pub lag_loaded: Vec<Lag>,
    /// The same with the replica's files in memory: two nodes share one disk here.
    #[serde(default)]
    pub lag_apart: Vec<Lag>,
    /// What a small commit costs the disk, microseconds, a round each: 12 KiB appended and fsynced.
    pub fsync_us: Vec<u64>,
    /// The same with a pause before each, as a lone writer makes.
    #[serde(default)]
    pub fsync_rested_us: Vec<u64>,
    /// Statement by statement on one open connection: one entry a round.
    #[serde(default)]
    pub socket: Vec<Socket>,
    /// The idle pair.
    pub idle: Option<Idle>,
    /// The convergence pass.
    pub pass: Option<Pass>,
    /// The same load on clusters of other sizes.
    #[serde(default)]
    pub growth: Vec<Point>,
    /// The change feed.
    pub changes: Option<Changes>,
    /// Parts that failed, and why.
    pub failures: Vec<String>,
}

impl Results {
    /// The build that a part's figures are from.
    pub(crate) fn build(&self, part: Part) -> &str {
        let build = self.builds.get(&format!("{part:?}"));
        build.map_or("not recorded", String::as_str)
    }
}

/// One measurement of one lane.
#[derive(Debug, Serialize, Deserialize)]
pub struct Sample {
    /// Which lane.
    pub lane: LaneKind,
    /// Which round.
    pub round: usize,
    /// What load found.
    pub load: Measurement,
    /// What each process used meanwhile: processor seconds, and memory at the end.
    pub usage: Vec<Usage>,
}

/// A pair without traffic.
#[derive(Debug, Serialize, Deserialize)]
pub struct Idle {
    /// For how long.
    pub seconds: f64,
    /// What primary and replica used.
    pub usage: Vec<Usage>,
    /// Connections the replica made, since it was started.
    pub connects: Option<u64>,
}

/// One convergence pass.
#[derive(Debug, Serialize, Deserialize)]
pub struct Pass {
    /// Rows compared.
    pub rows: u64,
    /// How long it took.
    pub seconds: f64,
    /// Writes per second at 16 clients before and while passes ran.
    pub writes_without: f64,
    /// The same while passes ran.
    pub writes_beside: f64,
}

/// Runs everything. A part that fails is noted and the rest goes on.
pub async fn run(options: &Options) -> Result<Results> {
    let mut results = Results::default();
    for part in Part::value_variants() {
        if let Err(error) = run_part(*part, options, &mut results).await {
            eprintln!("  failed: {error:#}");
            results.failures.push(format!("{part:?}: {error:#}"));
        }
    }
    Ok(results)
}

/// Measures one part, in place of its earlier figures.
pub async fn run_part(part: Part, options: &Options, results: &mut Results) -> Result<()> {
    let name = format!("{part:?}:");
    eprintln!("{name}");
    std::fs::create_dir_all(&options.data_dir)?;
    results.failures.retain(|told| !told.starts_with(&name));
    if results.machine.is_empty() {
        results.machine = machine();
    }
    results.builds.insert(format!("{part:?}"), build()?);
    let (dir, costs) = (&options.data_dir, &mut results.costs);
    let cost = async |cost| turns::run(cost, dir, options.meetings).await.map(Some);
    match part {
        Part::Throughput | Part::Mixed => {
            let samples = &mut results.throughput;
            samples.retain(|sample| Part::of(sample.load.shape) != part);
            for round in 0..options.rounds {
                throughput(part, options, round, results).await?;
            }
        }
        Part::Socket => {
            results.socket.clear();
            for _ in 0..options.rounds {
                results.socket.push(statement_by_statement(options).await?);
            }
        }
        Part::Lag => all_lags(options, results).await?,
        Part::Tls => {
            costs.tls = cost(Cost::Tls).await?;
            costs.tls_pinned = cost(Cost::TlsPinned).await?;
        }
        Part::Replica => {
            costs.replica = cost(Cost::Replica).await?;
            costs.replica_pinned = cost(Cost::ReplicaPinned(&options.memory_dir)).await?;
        }
        Part::Archive => costs.archive = cost(Cost::Archive).await?,
        Part::Bare => results.bare = Some(bare::run(dir).await?),
        Part::Changes => results.changes = Some(changes::run(dir).await?),
        Part::Idle => results.idle = Some(idle(options).await?),
        Part::Pass => results.pass = Some(pass(options).await?),
        Part::Large => results.large = large::both(dir, options.grown_rows, false).await?,
        Part::Updates => results.updates = large::both(dir, options.grown_rows, true).await?,
        Part::Growth => {
            results.growth = growth::run(dir, options.seconds, options.grown_rows).await?
        }
    }
    Ok(())
}

async fn all_lags(options: &Options, results: &mut Results) -> Result<()> {
    let apart = Placement {
        replica_dir: Some(options.memory_dir.clone()),
        ..Placement::default()
    };
    (results.fsync_us, results.fsync_rested_us) = Default::default();
    (results.lag_lone, results.lag_loaded, results.lag_apart) = Default::default();
    for _ in 0..options.rounds {
        let floor = |pause| fsync_floor(&options.data_dir, pause);
        results.fsync_us.push(floor(Duration::ZERO)?);
        results.fsync_rested_us.push(floor(PROBE_PAUSE)?);
        let (lone, loaded) = lags(options, &Placement::default()).await?;
        results.lag_lone.push(lone);
        results.lag_loaded.push(loaded);
        results.lag_apart.push(lags(options, &apart).await?.1);
    }
    Ok(())
}

/// Requests per second of each lane, the lanes taking turns at each point.
async fn throughput(
    part: Part,
    options: &Options,
    round: usize,
    results: &mut Results,
) -> Result<()> {
    let mut lanes = Vec::new();
    for kind in LaneKind::value_variants() {
        lanes.push(Lane::prepared(*kind, &options.data_dir, &Placement::default()).await?);
    }
    for shape in SHAPES.into_iter().filter(|shape| Part::of(*shape) == part) {
        for clients in CLIENTS {
            for lane in &lanes {
                let sample = measure(lane, shape, clients, round, options).await?;
                results.throughput.push(sample);
            }
        }
    }
    lanes.into_iter().try_for_each(Lane::stop)
}

async fn measure(
    lane: &Lane,
    shape: Shape,
    clients: u64,
    round: usize,
    options: &Options,
) -> Result<Sample> {
    let before = lane.usage()?;
    let load = load::run(Plan {
        warmup_seconds: WARMUP_SECONDS,
        ..Plan::closed(lane.door, shape, clients, options.seconds)
    })
    .await
    .with_context(|| format!("{}, {shape:?}, {clients} clients", lane.kind.name()))?;
    let usage = used_since(&before, &lane.usage()?);
    eprintln!(
        "  {:32} {:8} {clients:4} clients {:9.0}/s  p99 {:7.2} ms  slowest {:7.1} ms  {} errors",
        lane.kind.name(),
        format!("{shape:?}"),
        load.rate,
        load.p99_us as f64 / 1e3,
        load.slowest_us as f64 / 1e3,
        load.errors
    );
    Ok(Sample {
        lane: lane.kind,
        round,
        load,
        usage,
    })
}

async fn statement_by_statement(options: &Options) -> Result<Socket> {
    let lane = Lane::prepared(LaneKind::Single, &options.data_dir, &Placement::default()).await?;
    let measured = socket::measure(lane.door.port, options.seconds).await;
    lane.stop()?;
    measured
}

/// Commit to applied: a lone writer, then a probe beside 16 writers.
async fn lags(options: &Options, placement: &Placement) -> Result<(Lag, Lag)> {
    let lane = Lane::prepared(LaneKind::Pair, &options.data_dir, placement).await?;
    let replica = lane.replica_port.context("a pair has a replica")?;
    lag::prepare(lane.door.port).await?;
    let lone = lag::probe(lane.door.port, replica, options.seconds, PROBE_PAUSE).await?;
    let plan = Plan::closed(lane.door, Shape::Insert, 16, options.seconds + 1.0);
    let load = tokio::spawn(load::run(plan));
    let loaded = lag::probe(lane.door.port, replica, options.seconds, PROBE_PAUSE).await;
    load.await??;
    lane.stop()?;
    Ok((lone, loaded?))
}

/// What a pair uses when nobody asks for anything.
async fn idle(options: &Options) -> Result<Idle> {
    let lane = Lane::start(LaneKind::Pair, &options.data_dir, &Placement::default()).await?;
    tokio::time::sleep(Duration::from_secs(3)).await;
    let (before, started) = (lane.usage()?, Instant::now());
    tokio::time::sleep(Duration::from_secs_f64(options.idle_seconds)).await;
    let usage = used_since(&before, &lane.usage()?);
    let seconds = started.elapsed().as_secs_f64();
    let health = *lane.health_ports.last().context("no health port")?;
    let (_, metrics) = Connection::open(health).await?.get("/metrics").await?;
    let connects = sum_of(
        &String::from_utf8_lossy(&metrics),
        "tidegate_stream_connects_total",
    );
    lane.stop()?;
    Ok(Idle {
        seconds,
        usage,
        connects,
    })
}

/// One pass over many narrow rows; then writes beside passes.
async fn pass(options: &Options) -> Result<Pass> {
    let lane = Lane::start(LaneKind::Pair, &options.data_dir, &Placement::default()).await?;
    let mut connection = Connection::open(lane.door).await?;
    shape::prepare(&mut connection).await?;
    shape::fill_narrow(&mut connection, options.pass_rows).await?;
    let started = Instant::now();
    converge(lane.door.port).await?;
    let seconds = started.elapsed().as_secs_f64();
    let (mut without, mut beside) = (Vec::new(), Vec::new());
    for round in 0..PASS_ROUNDS {
        without.push(measure(&lane, Shape::Insert, 16, round, options).await?);
        let passes = tokio::spawn(passes(lane.door.port, options.seconds + WARMUP_SECONDS));
        beside.push(measure(&lane, Shape::Insert, 16, round, options).await?);
        passes.await??;
    }
    lane.stop()?;
    let middle = |samples: &[Sample]| {
        let mut rates: Vec<f64> = samples.iter().map(|sample| sample.load.rate).collect();
        rates.sort_by(f64::total_cmp);
        rates[rates.len() / 2]
    };
    Ok(Pass {
        rows: options.pass_rows,
        seconds,
        writes_without: middle(&without),
        writes_beside: middle(&beside),
    })
}

/// One pass after the other, for so many seconds.
async fn passes(port: u16, seconds: f64) -> Result<()> {
    let until = Instant::now() + Duration::from_secs_f64(seconds);
    while Instant::now() < until {
        converge(port).await?;
    }
    Ok(())
}

/// One convergence pass over all replicas.
pub async fn converge(port: u16) -> Result<()> {
    let url = format!("http://127.0.0.1:{port}");
    tidegate(&["converge", "--url", &url], &[0]).await.map(drop)
}

/// Adds up the samples of one metric.
fn sum_of(metrics: &str, name: &str) -> Option<u64> {
    let values: Vec<f64> = metrics
        .lines()
        .filter(|line| line.starts_with(name))
        .filter_map(|line| line.rsplit_once(' ')?.1.parse().ok())
        .collect();
    (!values.is_empty()).then(|| values.iter().sum::<f64>() as u64)
}

/// What a commit of three pages asks of the disk, in microseconds: the median of 200.
fn fsync_floor(directory: &Path, pause: Duration) -> Result<u64> {
    use std::io::Write;
    let mut file = tempfile::tempfile_in(directory)?;
    let mut times = Vec::new();
    for _ in 0..200 {
        std::thread::sleep(pause);
        let started = Instant::now();
        file.write_all(&[7; 3 * 4_096])?;
        file.sync_all()?;
        times.push(started.elapsed().as_micros() as u64);
    }
    times.sort_unstable();
    Ok(times[times.len() / 2])
}

fn used_since(before: &[Usage], after: &[Usage]) -> Vec<Usage> {
    let both = before.iter().zip(after);
    both.map(|(before, after)| Usage {
        cpu_seconds: after.cpu_seconds - before.cpu_seconds,
        memory_mib: after.memory_mib,
    })
    .collect()
}

/// The version of the daemon that is measured.
fn build() -> Result<String> {
    let mut daemon = Command::new(process::beside("tidegate")?);
    let version = String::from_utf8(daemon.arg("--version").output()?.stdout)?;
    Ok(version.trim().to_owned())
}

fn machine() -> Vec<(String, String)> {
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    let model = read("/proc/cpuinfo").lines().find_map(|line| {
        Some(
            line.strip_prefix("model name")?
                .split_once(':')?
                .1
                .trim()
                .to_owned(),
        )
    });
    let memory = read("/proc/meminfo")
        .lines()
        .find_map(|line| Some(line.strip_prefix("MemTotal:")?.trim().to_owned()));
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    // Without what its distributor added.
    let release = read("/proc/sys/kernel/osrelease");
    let kernel = release.split('-').next().unwrap_or_default();
    let fact = |name: &str, value: String| (name.to_owned(), value);
    vec![
        fact("processor", model.unwrap_or_default()),
        fact("cores", cores.to_string()),
        fact("memory", memory.unwrap_or_default()),
        fact("kernel", kernel.trim().to_owned()),
    ]
}
