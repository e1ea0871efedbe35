//! How cost grows: the same load on clusters of other sizes.
//!
//! Each row of the table is a cluster of its own, or the one before it with more in it. What is
//! asked never changes, so a figure that falls is a cost that grows.

use std::fmt::Write;
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use hyper::body::Bytes;
use serde::{Deserialize, Serialize};

use crate::http::Connection;
use crate::lag;
use crate::lane::{Lane, LaneKind, Placement};
use crate::load::{self, Plan};
use crate::shape::{self, Shape};
use crate::suite::{PROBE_PAUSE, converge};

const TABLES: [u64; 4] = [1, 10, 100, 1_000];
const REPLICAS: [u64; 4] = [1, 2, 3, 4];
const CLIENTS: [u64; 4] = [1, 10, 100, 1_000];
const STREAMS: [u64; 2] = [0, 10_000];
/// Clients where their number is not what grows.
const USUAL_CLIENTS: u64 = 16;

/// What grows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum What {
    /// Rows of one table.
    Rows,
    /// Tables of 100 rows.
    Tables,
    /// Replicas of one primary.
    Replicas,
    /// Clients that ask at once.
    Clients,
    /// Hrana streams that wait for their client.
    Streams,
}

/// One size.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Point {
    /// What grows.
    pub what: What,
    /// How far.
    pub count: u64,
    /// Durable INSERTs per second.
    pub writes: f64,
    /// SELECTs by key per second.
    pub reads: f64,
    /// From the answer of a lone write until the replica shows it, median.
    pub applied_us: Option<u64>,
    /// Memory of the primary, in MiB.
    pub memory_mib: f64,
    /// From the start of a new replica until it is ready.
    pub joined_seconds: Option<f64>,
    /// One convergence pass.
    pub pass_seconds: Option<f64>,
}

/// Measures all sizes, tables of up to so many rows.
pub async fn run(data_dir: &Path, seconds: f64, rows_max: u64) -> Result<Vec<Point>> {
    let mut points = Vec::new();
    let sizes = (4..).map(|power| 10_u64.pow(power));
    for rows in sizes.take_while(|rows| *rows <= rows_max) {
        let mut lane = single(data_dir).await?;
        let mut connection = Connection::open(lane.door).await?;
        shape::fill_narrow(&mut connection, rows).await?;
        points.push(joined(&mut lane, data_dir, (What::Rows, rows), seconds).await?);
        lane.stop()?;
    }
    for tables in TABLES {
        let mut lane = single(data_dir).await?;
        make_tables(&mut Connection::open(lane.door).await?, tables).await?;
        points.push(joined(&mut lane, data_dir, (What::Tables, tables), seconds).await?);
        lane.stop()?;
    }
    let mut lane = single(data_dir).await?;
    for replicas in REPLICAS {
        points.push(joined(&mut lane, data_dir, (What::Replicas, replicas), seconds).await?);
    }
    lane.stop()?;
    let lane = Lane::prepared(LaneKind::Pair, data_dir, &Placement::default()).await?;
    for clients in CLIENTS {
        points.push(point(&lane, (What::Clients, clients), clients, seconds).await?);
    }
    for streams in STREAMS {
        open_streams(&lane, streams).await?;
        points.push(point(&lane, (What::Streams, streams), USUAL_CLIENTS, seconds).await?);
    }
    lane.stop()?;
    Ok(points)
}

async fn single(data_dir: &Path) -> Result<Lane> {
    Lane::prepared(LaneKind::Single, data_dir, &Placement::default()).await
}

/// With one replica more, which is timed, and a pass over all of them.
async fn joined(
    lane: &mut Lane,
    data_dir: &Path,
    size: (What, u64),
    seconds: f64,
) -> Result<Point> {
    let started = Instant::now();
    lane.add_replica(data_dir, &Placement::default()).await?;
    let joined = started.elapsed();
    let started = Instant::now();
    converge(lane.door.port).await?;
    let passed = started.elapsed();
    let mut point = point(lane, size, USUAL_CLIENTS, seconds).await?;
    point.joined_seconds = Some(joined.as_secs_f64());
    point.pass_seconds = Some(passed.as_secs_f64());
    Ok(point)
}

async fn point(
    lane: &Lane,
    (what, count): (What, u64),
    clients: u64,
    seconds: f64,
) -> Result<Point> {
    let rate = async |shape| {
        let plan = Plan {
            warmup_seconds: seconds / 4.0,
            ..Plan::closed(lane.door, shape, clients, seconds)
        };
        load::run_well(plan).await.map(|load| load.rate)
    };
    let (writes, reads) = (rate(Shape::Insert).await?, rate(Shape::Read).await?);
    let replica = lane.replica_port.context("a replica")?;
    lag::prepare(lane.door.port).await?;
    let lag = lag::probe(lane.door.port, replica, seconds, PROBE_PAUSE).await?;
    let primary = lane.usage()?.into_iter().next();
    let point = Point {
        what,
        count,
        writes,
        reads,
        applied_us: Some(lag.acknowledged_to_applied.p50_us),
        memory_mib: primary.context("a primary")?.memory_mib,
        joined_seconds: None,
        pass_seconds: None,
    };
    eprintln!("  {point:?}");
    Ok(point)
}

async fn make_tables(connection: &mut Connection, tables: u64) -> Result<()> {
    for table in 0..tables {
        let create = format!("CREATE TABLE grown_{table} (id INTEGER PRIMARY KEY, a TEXT)");
        connection.scalar(&create).await?;
        let fill = format!(
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100) \
             INSERT INTO grown_{table} SELECT i, 'row ' || i FROM n"
        );
        connection.scalar(&fill).await?;
    }
    Ok(())
}

/// Opens streams and leaves them: their clients have their batons and say nothing.
async fn open_streams(lane: &Lane, streams: u64) -> Result<()> {
    let mut connection = Connection::open(lane.door).await?;
    let body = r#"{"requests":[{"type":"execute","stmt":{"sql":"SELECT 1"}}]}"#;
    for _ in 0..streams {
        let (status, reply) = connection
            .post("/v3/pipeline", Bytes::from_static(body.as_bytes()))
            .await?;
        ensure!(status == 200, "{}", String::from_utf8_lossy(&reply));
    }
    Ok(())
}

/// Puts them into a table.
pub(crate) fn table(out: &mut String, points: &[Point], build: &str) -> Result<()> {
    if points.is_empty() {
        return Ok(());
    }
    write!(
        out,
        "\n## How cost grows\n\nBuild: {build}. A primary with a replica; 16 clients, unless their number grows. A new replica is timed \
         until it is ready, including its consistency check.\n\n| | INSERTs/s | SELECTs/s | shown on the replica after, ms | memory of the \
         primary, MB | a new replica, s | a consistency check, s |\n|---|--:|--:|--:|--:|--:|--:|\n",
    )?;
    for point in points {
        let name = match point.what {
            What::Rows => "rows of 30 bytes",
            What::Tables => "tables",
            What::Replicas => "replicas",
            What::Clients => "clients",
            What::Streams => "idle streams",
        };
        let seconds = |time: Option<f64>| time.map_or("".to_owned(), |time| format!("{time:.1}"));
        writeln!(
            out,
            "| {name}: {} | {:.0} | {:.0} | {} | {:.0} | {} | {} |",
            point.count,
            point.writes,
            point.reads,
            point
                .applied_us
                .map_or(String::new(), |us| format!("{:.1}", us as f64 / 1e3)),
            point.memory_mib,
            seconds(point.joined_seconds),
            seconds(point.pass_seconds),
        )?;
    }
    Ok(())
}
