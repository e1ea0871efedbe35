//! Our way of writing and of catching up, beside the bare engine with the same rows. No network takes part.

use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use tidegate_engine::adapter::Connection;
use tidegate_engine::testing::{Pair, Replica, differences};
use tidegate_engine::{Engine, Options, Params, Store, Value};

const TABLE: &str = "CREATE TABLE t (id INTEGER PRIMARY KEY, k INTEGER NOT NULL, v TEXT)";
/// Rows of a transaction.
const ROWS: i64 = 1_000;
const TRANSACTIONS: i64 = 200;
/// Rows that are written again and again.
const HOT_ROWS: i64 = 100;

/// Each figure is rows per second, unless it says otherwise.
#[derive(Debug, Serialize, Deserialize)]
pub struct Bare {
    /// Through a session: gate, writer, log and checkpoints.
    pub written: f64,
    /// On a connection that captures, with as many checkpoints.
    pub written_bare: f64,
    /// Bytes that a session's rows make the process write, for each that they do without capture.
    pub bytes_share: f64,
    /// A backlog of all those rows, applied.
    pub applied: f64,
    /// The same rows put by plain INSERTs in one transaction.
    pub applied_bare: f64,
    /// How many times faster a backlog of repeating keys is read and applied than it was written.
    pub repeated_times: f64,
}

/// Seconds and bytes written, added up.
#[derive(Default)]
struct Meter(f64, f64);

/// The lanes take turns at each transaction.
pub async fn run(data_dir: &Path) -> Result<Bare> {
    let dir = tempfile::tempdir_in(data_dir)?;
    let at = |name: &str| dir.path().join(name);
    let engine = Engine::open(Options::new(at("ours")))?;
    engine.start_primary("bench", "bench")?;
    let mut session = engine.session();
    session.execute(TABLE, Params::default(), false).await?;
    let mut replica = Replica::open(&at("replica"))?;
    replica.applier = replica
        .applier
        .with_bytes_max(engine.options().transaction_bytes_max);
    replica.follow(engine.store())?;
    let stores = [Store::open(&at("captured"))?, Store::open(&at("plain"))?];
    let mut bare = [stores[0].capturing(false)?, stores[1].internal()?];
    for connection in &mut bare {
        connection.execute(TABLE, &[])?;
    }
    let (mut ours, mut theirs) = (Meter::default(), <[Meter; 2]>::default());
    let (sql, log_max) = (insert(ROWS), engine.options().wal_checkpoint_bytes);
    for transaction in 0..TRANSACTIONS {
        let values = rows(transaction * ROWS, ROWS);
        for ((meter, connection), store) in theirs.iter_mut().zip(&mut bare).zip(&stores) {
            meter
                .add(async {
                    connection.in_transaction(|connection| connection.execute(&sql, &values))?;
                    if store.log_bytes() >= log_max {
                        store.checkpoint(connection)?;
                    }
                    Ok(())
                })
                .await?;
        }
        ours.add(async {
            session
                .execute(&sql, Params::positional(values), false)
                .await?;
            // A checkpoint follows the answer, and is not the next lane's.
            if engine.store().log_bytes() >= log_max {
                engine.with_permit(|_| Ok(()))?;
            }
            Ok(())
        })
        .await?;
    }
    let all = (TRANSACTIONS * ROWS) as f64;
    Ok(Bare {
        written: all / ours.0,
        written_bare: all / theirs[0].0,
        bytes_share: ours.1 / theirs[1].1,
        applied: all / apply(&mut replica, engine.store())?,
        applied_bare: all / put(&mut Store::open(&at("put"))?.applying()?)?,
        repeated_times: repeated(&at("repeated"))?,
    })
}

impl Meter {
    async fn add(&mut self, work: impl Future<Output = Result<()>>) -> Result<()> {
        let (bytes, started) = (bytes_written()?, Instant::now());
        work.await?;
        self.0 += started.elapsed().as_secs_f64();
        self.1 += bytes_written()? - bytes;
        Ok(())
    }
}

fn bytes_written() -> Result<f64> {
    let counts = std::fs::read_to_string("/proc/self/io")?;
    let written = counts.lines().find_map(|line| line.strip_prefix("wchar: "));
    Ok(written.context("no count of bytes")?.parse()?)
}

fn apply(replica: &mut Replica, source: &Store) -> Result<f64> {
    let mut batch = replica.fetch(source)?.context("a backlog")?;
    let started = Instant::now();
    replica.applier.apply(&mut batch.spool)?;
    let took = started.elapsed().as_secs_f64();
    ensure!(
        differences(source, &replica.store)?.is_empty(),
        "the copies differ"
    );
    Ok(took)
}

fn put(connection: &mut Connection) -> Result<f64> {
    /// As many as a replica puts at once.
    const TOGETHER: i64 = 16;
    connection.execute(TABLE, &[])?;
    let (sql, values) = (insert(TOGETHER), rows(0, TRANSACTIONS * ROWS));
    let started = Instant::now();
    connection.in_transaction(|connection| {
        let mut each = values.chunks(3 * TOGETHER as usize);
        each.try_for_each(|values| connection.execute(&sql, values).map(drop))
    })?;
    Ok(started.elapsed().as_secs_f64())
}

fn repeated(dir: &Path) -> Result<f64> {
    let mut pair = Pair::new(dir)?;
    pair.run(TABLE)?;
    let fill = format!("INSERT INTO t SELECT value, 0, '' FROM generate_series(1, {HOT_ROWS})");
    pair.run(&fill)?;
    pair.ship()?;
    let started = Instant::now();
    for _ in 0..TRANSACTIONS {
        pair.run("UPDATE t SET k = k + 1")?;
    }
    let written = started.elapsed();
    pair.ship()?;
    let shipped = started.elapsed() - written;
    ensure!(pair.differences()?.is_empty(), "the copies differ");
    Ok(written.as_secs_f64() / shipped.as_secs_f64())
}

fn insert(rows: i64) -> String {
    let more = ", (?, ?, ?)".repeat(rows as usize - 1);
    format!("INSERT INTO t VALUES (?, ?, ?){more}")
}

fn rows(first: i64, count: i64) -> Vec<Value> {
    let row = |id: i64| [id.into(), (id * 7).into(), format!("{id:0150}").into()];
    (first..first + count).flat_map(row).collect()
}
