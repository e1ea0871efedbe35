//! A large database with an index: brought in, copied to a new replica, changed in bulk, and restored.

use std::fmt::Write;
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};

use crate::http::Connection;
use crate::lane::{Lane, LaneKind, Placement};
use crate::load::{self, Plan};
use crate::process::tidegate;
use crate::shape::Shape;
use crate::suite::converge;
use crate::targets::median;

/// Which hundredth of the rows an UPDATE changes, and how; `N` is their number.
const UPDATES: [(&str, &str); 3] = [
    ("neighbours, no index", "SET n = n + 1 WHERE id <= N"),
    ("neighbours, indexed", "SET k = k + 999983 WHERE id <= N"),
    (
        "scattered, indexed",
        "SET k = k + 999983 WHERE id % 100 = 0",
    ),
];

/// Of each state. Two restores of a gigabyte differ by a second or two.
const RESTORES: usize = 5;

/// Of one size. Times are seconds.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Large {
    /// Rows.
    pub rows: u64,
    /// Size of the file.
    pub megabytes: f64,
    /// To copy and sync it.
    pub copied: f64,
    /// `tidegate import`
    pub imported: f64,
    /// From the start of a new replica until it is ready.
    pub joined: f64,
    /// The most memory that either node had meanwhile, over that of an idle one, in MiB.
    pub joined_mib: f64,
    /// One convergence pass, of which a new replica needs one.
    pub passed: f64,
    /// The same for one transaction that inserts a tenth as many rows.
    pub transaction_mib: f64,
    /// Of each of the UPDATEs: until its answer, and until the replica has it.
    pub updates: Vec<[f64; 2]>,
    /// `tidegate restore` of the base alone.
    pub restored: f64,
    /// Changed rows, and what they add to a restore: single INSERTs, then the UPDATEs.
    pub replayed: Vec<(u64, f64)>,
}

/// Measures a tenth of the rows, and then all.
pub(crate) async fn both(data_dir: &Path, rows: u64, with_changes: bool) -> Result<Vec<Large>> {
    let smaller = run(data_dir, rows / 10, with_changes).await?;
    Ok(vec![smaller, run(data_dir, rows, with_changes).await?])
}

/// Measures with so many rows. The changes and their restores take most of the time.
async fn run(data_dir: &Path, rows: u64, with_changes: bool) -> Result<Large> {
    let dir = tempfile::tempdir_in(data_dir)?;
    let (dir, file) = (dir.path(), dir.path().join("large.db"));
    make(&file, rows)?;
    let mut large = Large {
        rows,
        megabytes: std::fs::metadata(&file)?.len() as f64 / 1e6,
        copied: copy(&file, &dir.join("copy"))?,
        imported: into("import", &file, &dir.join("pair")).await?,
        ..Large::default()
    };
    replicate(&mut large, dir, with_changes).await?;
    into("import", &file, &dir.join("archived")).await?;
    restore(&mut large, dir, with_changes).await?;
    eprintln!("  {large:?}");
    Ok(large)
}

fn make(file: &Path, rows: u64) -> Result<()> {
    rusqlite::Connection::open(file)?.execute_batch(&format!(
        "PRAGMA cache_size = -500000;
         CREATE TABLE large (id INTEGER PRIMARY KEY, k INTEGER, n INTEGER, v TEXT);
         WITH RECURSIVE i(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM i WHERE i < {rows})
         INSERT INTO large SELECT i, i * 2654435761 % 1000000007, i, hex(randomblob(35)) FROM i;
         CREATE INDEX large_k ON large (k)"
    ))?;
    Ok(())
}

fn copy(from: &Path, to: &Path) -> Result<f64> {
    let started = Instant::now();
    std::fs::copy(from, to)?;
    std::fs::File::open(to)?.sync_all()?;
    Ok(started.elapsed().as_secs_f64())
}

/// A restore ends with 2 where its last proof lies before its end.
async fn into(command: &str, from: &Path, data_dir: &Path) -> Result<f64> {
    let (from, to) = (from.display().to_string(), data_dir.display().to_string());
    let codes: &[i32] = if command == "restore" { &[0, 2] } else { &[0] };
    tidegate(&[command, &from, "--data-dir", &to], codes).await
}

async fn replicate(large: &mut Large, dir: &Path, with_changes: bool) -> Result<()> {
    let placement = Placement {
        primary_data: Some(dir.join("pair")),
        ..Placement::default()
    };
    let mut lane = Lane::start(LaneKind::Single, dir, &placement).await?;
    let idle = lane.usage()?[0].memory_mib;
    let over_idle = |peaks: Vec<f64>| peaks.into_iter().fold(idle, f64::max) - idle;
    let started = Instant::now();
    lane.add_replica(dir, &placement).await?;
    large.joined = started.elapsed().as_secs_f64();
    large.joined_mib = over_idle(lane.take_peaks()?);
    let started = Instant::now();
    converge(lane.door.port).await?;
    large.passed = started.elapsed().as_secs_f64();
    if !with_changes {
        return Ok(());
    }
    let mut connection = Connection::open(lane.door).await?;
    connection
        .scalar("CREATE TABLE bulk (id INTEGER PRIMARY KEY, a INTEGER, b TEXT)")
        .await?;
    let rows = large.rows / 10;
    let bulk = format!("INSERT INTO bulk SELECT id, k, 'row ' || id FROM large WHERE id <= {rows}");
    connection.scalar(&bulk).await?;
    lane.wait_applied().await?;
    large.transaction_mib = over_idle(lane.take_peaks()?);
    for sql in updates(large.rows) {
        // Both nodes have their checkpoints behind them when a further write has arrived.
        connection.scalar("INSERT INTO bulk (a) VALUES (0)").await?;
        lane.wait_applied().await?;
        let started = Instant::now();
        connection.scalar(&sql).await?;
        let answered = started.elapsed();
        lane.wait_applied().await?;
        large
            .updates
            .push([answered, started.elapsed()].map(|took| took.as_secs_f64()));
    }
    converge(lane.door.port).await
}

fn updates(rows: u64) -> [String; 3] {
    let count = (rows / 100).to_string();
    UPDATES.map(|(_, how)| format!("UPDATE large {}", how.replace('N', &count)))
}

async fn restore(large: &mut Large, dir: &Path, with_changes: bool) -> Result<()> {
    let archive = dir.join("archive");
    std::fs::create_dir(&archive)?;
    let placement = Placement {
        primary_data: Some(dir.join("archived")),
        archive: Some(archive.clone()),
        ..Placement::default()
    };
    let lane = Lane::prepared(LaneKind::Single, dir, &placement).await?;
    let restored = async |name: &str| {
        lane.wait_archived().await?;
        lane.set_frozen(true)?;
        let mut took = Vec::new();
        for _ in 0..RESTORES {
            std::fs::remove_dir_all(dir.join(name)).ok();
            took.push(into("restore", &archive, &dir.join(name)).await?);
        }
        lane.set_frozen(false)?;
        eprintln!("  restored, {name}: {took:.2?}");
        median(took.into_iter()).context("no restore")
    };
    large.restored = restored("base").await?;
    if !with_changes {
        return Ok(());
    }
    let seconds = large.rows as f64 / 500_000.0;
    let load = load::run_well(Plan::closed(lane.door, Shape::Insert, 64, seconds)).await?;
    let inserted = restored("inserted").await?;
    let mut connection = Connection::open(lane.door).await?;
    for sql in updates(large.rows) {
        connection.scalar(&sql).await?;
    }
    let updated = restored("updated").await?;
    let sum = "SELECT sum(k + n) + (SELECT count(*) FROM bench_rows) FROM large";
    let back = rusqlite::Connection::open(dir.join("updated/tidegate.db"))?;
    let back = back.query_row(sum, [], |row| row.get(0))?;
    ensure!(
        connection.scalar(sum).await? == Some(back),
        "other rows came back"
    );
    large.replayed = vec![
        (load.rows_stored, inserted - large.restored),
        (large.rows / 100 * UPDATES.len() as u64, updated - inserted),
    ];
    Ok(())
}

/// Writes a row with a cell for each size.
fn row(
    out: &mut String,
    sizes: &[Large],
    name: &str,
    cell: impl Fn(&Large) -> String,
) -> Result<()> {
    let cells: Vec<_> = sizes.iter().map(cell).collect();
    Ok(writeln!(out, "| {name} | {} |", cells.join(" | "))?)
}

fn header(out: &mut String, sizes: &[Large]) -> Result<()> {
    row(out, sizes, "Seconds", |of| {
        format!("{} rows, {:.0} MB", of.rows, of.megabytes)
    })?;
    row(out, sizes, "---", |_| "--:".to_owned())
}

/// Import, a new replica and restore, with the sizes beside each other.
pub(crate) fn table(out: &mut String, sizes: &[Large], build: &str) -> Result<()> {
    if sizes.is_empty() {
        return Ok(());
    }
    writeln!(
        out,
        "\n## A large table with an index\n\nBuild: {build}. One run each, and the median of five restores.\n"
    )?;
    header(out, sizes)?;
    let mut seconds = |name: &str, pick: fn(&Large) -> f64| {
        row(out, sizes, name, |of| format!("{:.2}", pick(of)))
    };
    seconds("A file copy with its sync", |of| of.copied)?;
    seconds("`import`", |of| of.imported)?;
    seconds("A new replica, until it is ready", |of| of.joined)?;
    seconds("A consistency check, included in that", |of| of.passed)?;
    seconds("`restore` of the base backup", |of| of.restored)
}

/// The UPDATEs, and what changes add to a restore.
pub(crate) fn updates_table(out: &mut String, sizes: &[Large], build: &str) -> Result<()> {
    if sizes.is_empty() {
        return Ok(());
    }
    writeln!(
        out,
        "\n## Large UPDATEs\n\nBuild: {build}. Each changes a hundredth of that table, and is timed until it is \
         acknowledged and until the replica has it. What changes add to a restore is the difference of two medians.\n"
    )?;
    header(out, sizes)?;
    for (at, (name, _)) in UPDATES.iter().enumerate() {
        row(out, sizes, &format!("UPDATE, {name}"), |of| {
            format!("{:.2}, {:.2}", of.updates[at][0], of.updates[at][1])
        })?;
    }
    for (at, name) in ["single INSERTs", "those UPDATEs"].iter().enumerate() {
        row(out, sizes, &format!("Added to a restore by {name}"), |of| {
            let (rows, took) = of.replayed[at];
            if took > 0.0 {
                format!("{took:.2} for {rows} rows")
            } else {
                format!("within the noise for {rows} rows")
            }
        })?;
    }
    Ok(())
}
