//! The change feed: how late its events are, what subscribers cost writers, and a million changed rows.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::http::{ANSWER_LIMIT, Connection};
use crate::lag;
use crate::lane::{Lane, LaneKind, Placement};
use crate::load::{self, Plan};
use crate::shape::Shape;
use crate::spread::Spread;
use crate::targets::median;

const WRITERS: u64 = 16;
const SUBSCRIBERS: usize = 1_000;
const ROUNDS: usize = 5;
const ROUND_SECONDS: f64 = 1.5;
const LATENCY_SECONDS: f64 = 4.0;
const ROWS: u64 = 1_000_000;
/// What the subscribers follow, and their query.
const AUDIENCES: [(&str, &str); 4] = [
    (
        "a table that does not change",
        "tables=bench_items&rows=true",
    ),
    (
        "a row that changes 10 times a second",
        "tables=bench_probe&rows=true",
    ),
    ("every INSERT, rowids", "tables=bench_rows"),
    ("every INSERT, rows", "tables=bench_rows&rows=true"),
];

/// Everything measured.
#[derive(Debug, Serialize, Deserialize)]
pub struct Changes {
    latency: Latency,
    costs: Vec<Cost>,
    million: Million,
}

/// Milliseconds until a write's event: the median, and the 99th percentile.
#[derive(Debug, Serialize, Deserialize)]
struct Latency {
    probes: usize,
    writes_per_second: f64,
    from_acknowledged: [f64; 2],
    from_sent: [f64; 2],
}

/// One entry for each round.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Cost {
    follows: String,
    writes_without: Vec<f64>,
    writes_beside: Vec<f64>,
    received_mb_per_second: Vec<f64>,
}

#[derive(Debug, Serialize, Deserialize)]
struct Million {
    seconds: f64,
    megabytes: f64,
    memory_before_mib: f64,
    memory_peak_mib: f64,
}

/// One stream. HTTP/1.0 spares the reader the chunks.
struct Subscriber {
    socket: BufReader<TcpStream>,
    line: String,
}

/// Measures all three, each on a node of its own.
pub async fn run(dir: &Path) -> Result<Changes> {
    let start = async || {
        let lane = Lane::prepared(LaneKind::Single, dir, &Placement::default()).await?;
        lag::prepare(lane.door.port).await?;
        anyhow::Ok(lane)
    };
    let latency = latency(&start().await?).await?;
    let costs = costs(&start().await?).await?;
    let million = million(&start().await?).await?;
    Ok(Changes {
        latency,
        costs,
        million,
    })
}

/// One subscriber gets every row of the writers, and among them those of a probe.
async fn latency(lane: &Lane) -> Result<Latency> {
    let mut subscriber = Subscriber::open(lane.door.port, "rows=true").await?;
    subscriber.position().await?;
    let (arrive, mut arrivals) = tokio::sync::mpsc::unbounded_channel();
    let mut tasks = JoinSet::new();
    tasks.spawn(async move {
        while let Ok(line) = subscriber.line().await {
            if line.starts_with(r#"data: {"type":"put","table":"bench_probe""#) {
                arrive.send(Instant::now()).ok();
            }
        }
    });
    let plan = Plan::closed(lane.door, Shape::Insert, WRITERS, LATENCY_SECONDS);
    let writers = tokio::spawn(load::run_well(plan));
    let mut probe = Connection::open(lane.door).await?;
    let (mut from_acknowledged, mut from_sent) = (Vec::new(), Vec::new());
    let until = Instant::now() + Duration::from_secs_f64(LATENCY_SECONDS);
    while Instant::now() < until {
        sleep(Duration::from_millis(5)).await;
        let sent = Instant::now();
        probe.scalar(TOUCH_PROBE).await?;
        let acknowledged = Instant::now();
        let arrived = timeout(ANSWER_LIMIT, arrivals.recv()).await?;
        let arrived = arrived.context("the stream ended")?;
        from_acknowledged.push(arrived.saturating_duration_since(acknowledged));
        from_sent.push(arrived - sent);
    }
    Ok(Latency {
        probes: from_sent.len(),
        writes_per_second: writers.await??.rate,
        from_acknowledged: percentiles(from_acknowledged),
        from_sent: percentiles(from_sent),
    })
}

const TOUCH_PROBE: &str = "UPDATE bench_probe SET value = value + 1";

fn percentiles(mut times: Vec<Duration>) -> [f64; 2] {
    times.sort_unstable();
    [50, 99].map(|percent| times[times.len() * percent / 100].as_secs_f64() * 1e3)
}

/// Writers alone and beside each audience, by turns.
async fn costs(lane: &Lane) -> Result<Vec<Cost>> {
    let mut probe = Connection::open(lane.door).await?;
    let mut touching = JoinSet::new();
    touching.spawn(async move {
        while probe.scalar(TOUCH_PROBE).await.is_ok() {
            sleep(Duration::from_millis(100)).await;
        }
    });
    let write = || {
        load::run_well(Plan::closed(
            lane.door,
            Shape::Insert,
            WRITERS,
            ROUND_SECONDS,
        ))
    };
    let mut costs = Vec::new();
    for (follows, query) in AUDIENCES {
        let mut cost = Cost {
            follows: follows.to_owned(),
            ..Cost::default()
        };
        for _ in 0..ROUNDS {
            cost.writes_without.push(write().await?.rate);
            let (received, mut readers) = (Arc::new(AtomicU64::new(0)), JoinSet::new());
            for _ in 0..SUBSCRIBERS {
                let mut subscriber = Subscriber::open(lane.door.port, query).await?;
                subscriber.position().await?;
                readers.spawn(subscriber.discard(received.clone()));
            }
            let began = Instant::now();
            cost.writes_beside.push(write().await?.rate);
            let megabytes = received.load(Ordering::Relaxed) as f64 / 1e6;
            let rate = megabytes / began.elapsed().as_secs_f64();
            cost.received_mb_per_second.push(rate);
            ensure!(readers.try_join_next().is_none(), "a stream ended");
            readers.shutdown().await;
        }
        costs.push(cost);
    }
    Ok(costs)
}

/// The subscriber resumes after the commit, so that the statement's own memory is not counted.
async fn million(lane: &Lane) -> Result<Million> {
    let mut present = Subscriber::open(lane.door.port, "tables=bench_items").await?;
    let since = present.position().await?;
    let insert = format!(
        "INSERT INTO bench_rows SELECT value, 0, 'row ' || value, value / 4.0, hex(randomblob(50)) \
         FROM generate_series(1, {ROWS})"
    );
    Connection::open(lane.door).await?.scalar(&insert).await?;
    lane.take_peaks()?;
    let memory_before_mib = lane.usage()?[0].memory_mib;
    let began = Instant::now();
    let query = format!("rows=true&since={since}");
    let mut subscriber = Subscriber::open(lane.door.port, &query).await?;
    let (mut rows, mut bytes) = (0, 0);
    loop {
        let line = subscriber.line().await?;
        bytes += line.len();
        match line {
            "event: put\n" => rows += 1,
            "event: position\n" => break,
            "event: reset\n" => bail!("the log was not retained"),
            _ => {}
        }
    }
    ensure!(rows == ROWS, "{rows} rows arrived");
    Ok(Million {
        seconds: began.elapsed().as_secs_f64(),
        megabytes: bytes as f64 / 1e6,
        memory_before_mib,
        memory_peak_mib: lane.take_peaks()?[0],
    })
}

impl Subscriber {
    async fn open(port: u16, query: &str) -> Result<Self> {
        let mut socket = TcpStream::connect(("127.0.0.1", port)).await?;
        let request = format!("GET /v1/changes?{query} HTTP/1.0\r\n\r\n");
        socket.write_all(request.as_bytes()).await?;
        let mut subscriber = Self {
            socket: BufReader::with_capacity(128 << 10, socket),
            line: String::new(),
        };
        let status = subscriber.line().await?;
        ensure!(status.contains(" 200 "), "{status}");
        Ok(subscriber)
    }

    async fn line(&mut self) -> Result<&str> {
        self.line.clear();
        let bytes = self.socket.read_line(&mut self.line).await?;
        ensure!(bytes > 0, "the stream ended");
        Ok(&self.line)
    }

    async fn position(&mut self) -> Result<String> {
        loop {
            if let Some(position) = self.line().await?.strip_prefix("id: ") {
                return Ok(position.trim_end().to_owned());
            }
        }
    }

    async fn discard(mut self, received: Arc<AtomicU64>) {
        while let Ok(bytes @ 1..) = self.socket.fill_buf().await.map(<[u8]>::len) {
            self.socket.consume(bytes);
            received.fetch_add(bytes as u64, Ordering::Relaxed);
        }
    }
}

/// The section of `report.md`.
pub(crate) fn section(out: &mut String, changes: &Changes, build: &str) -> Result<()> {
    let Changes {
        latency, million, ..
    } = changes;
    let ([p50, p99], [sent_p50, sent_p99]) = (latency.from_acknowledged, latency.from_sent);
    writeln!(
        out,
        "\n## The change feed\n\nBuild: {build}. One node and {WRITERS} clients that INSERT. Node, writers and subscribers share the \
         machine's cores.\n\n\
         **Commit to event.** One subscriber gets all {:.0} rows a second, and {} further writes are timed. From the \
         acknowledgement to the event: p50 {p50:.2} ms, p99 {p99:.2} ms (one run; the target is a p50 under 5 ms). From sending the \
         write, which includes its commit: p50 {sent_p50:.2} ms, p99 {sent_p99:.2} ms.\n\n\
         **{SUBSCRIBERS} subscribers.** {ROUNDS} pairs of {ROUND_SECONDS} s without and with them. The loss is the \
         median over the pairs, with the least and the most; the target is under 10 %.\n\n\
         | each follows | INSERTs/s without | with | loss, % | received by all, MB/s | |\n|---|--:|--:|--:|--:|---|",
        latency.writes_per_second, latency.probes,
    )?;
    let middle = |values: &[f64]| median(values.iter().copied()).unwrap_or(0.0);
    for cost in &changes.costs {
        let pairs = cost.writes_beside.iter().zip(&cost.writes_without);
        let losses: Vec<f64> = pairs
            .map(|(with, alone)| 100.0 * (1.0 - with / alone))
            .collect();
        let loss = Spread::of(&losses).context("a round")?;
        writeln!(
            out,
            "| {} | {:.0} | {:.0} | {loss:.0} | {:.1} | {} |",
            cost.follows,
            middle(&cost.writes_without),
            middle(&cost.writes_beside),
            middle(&cost.received_mb_per_second),
            loss.at_most(10.0),
        )?;
    }
    writeln!(
        out,
        "\n**A million rows of one transaction** arrive in {:.1} s as {:.0} MB of events, and are counted. The \
         node's resident memory is {:.0} MiB before, and at most {:.0} MiB meanwhile.",
        million.seconds, million.megabytes, million.memory_before_mib, million.memory_peak_mib,
    )?;
    Ok(())
}
