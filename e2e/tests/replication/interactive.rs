//! Interactive transactions through the replica while their primary is killed and comes back.
//!
//! Each ends as committed, rolled back or indeterminate; none hangs; and in the end the rows agree
//! with what each client was told.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tidegate_e2e::client::{Client, Outcome, as_integer, integer};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::sizes::sized;
use tidegate_e2e::{Node, Pair};

const CLIENTS: i64 = 16;
/// Transactions that must commit before each kill, and after the last.
const COMMITS: u64 = 100;
/// Rows of one transaction, each a request of its own.
const ROWS: i64 = 3;
/// No answer takes longer, whatever happens to the primary.
const HANG_LIMIT: Duration = Duration::from_secs(30);
/// Pause of a client that was turned away; without it thousands a second would be.
const TURNED_AWAY: Duration = Duration::from_millis(20);

/// How a transaction ended, as its client knows it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    Committed,
    /// With the code of the error that did it.
    RolledBack(String),
    Indeterminate,
}

#[derive(Default)]
struct Shared {
    stopping: AtomicBool,
    committed: AtomicU64,
    longest_ms: AtomicU64,
}

fn kills() -> u64 {
    sized(2, 2, 20)
}

/// One transaction, a request for each statement. Every fifth is rolled back on purpose.
async fn transaction(client: &Client, id: i64, shared: &Shared) -> End {
    let mut stream = client.stream();
    let begin = if id % 2 == 0 {
        "BEGIN"
    } else {
        "BEGIN IMMEDIATE"
    };
    let insert = "INSERT INTO part VALUES (?, ?)";
    let last = if id % 5 == 0 { "ROLLBACK" } else { "COMMIT" };
    let inserts = (0..ROWS).map(|row| (insert, vec![integer(id), integer(row)]));
    let begin = std::iter::once((begin, vec![]));
    for (sql, args) in begin.chain(inserts).chain([(last, vec![])]) {
        let asked = Instant::now();
        let outcome = stream.execute(sql, &args).await;
        let took = u64::try_from(asked.elapsed().as_millis()).unwrap_or(u64::MAX);
        shared.longest_ms.fetch_max(took, Ordering::Relaxed);
        match outcome {
            Outcome::Acknowledged(_) => {}
            Outcome::Indeterminate(_) if sql == "COMMIT" => return End::Indeterminate,
            // Before its COMMIT was sent a transaction has certainly not happened.
            Outcome::Indeterminate(text) => return End::RolledBack(text),
            Outcome::Failed(code, _) => {
                stream.close().await;
                return End::RolledBack(code);
            }
        }
    }
    stream.close().await;
    if last == "ROLLBACK" {
        return End::RolledBack("on purpose".to_owned());
    }
    shared.committed.fetch_add(1, Ordering::Relaxed);
    End::Committed
}

async fn run_client(client: Client, first: i64, shared: Arc<Shared>) -> Vec<(i64, End)> {
    let mut ends = Vec::new();
    for id in first.. {
        if shared.stopping.load(Ordering::Relaxed) {
            break;
        }
        let end = transaction(&client, id, &shared).await;
        if !matches!(&end, End::Committed) {
            tokio::time::sleep(TURNED_AWAY).await;
        }
        ends.push((id, end));
    }
    ends
}

async fn wait_for_commits(replica: &mut Node, shared: &Shared) -> Result<()> {
    let wanted = shared.committed.load(Ordering::Relaxed) + COMMITS;
    let enough = async || shared.committed.load(Ordering::Relaxed) >= wanted;
    replica.wait_for("to commit", READY_LIMIT, enough).await
}

/// Rows of each transaction that left any.
async fn stored(client: &Client) -> Result<BTreeMap<i64, i64>> {
    let sql = "SELECT id, count(*) FROM part GROUP BY id";
    let rows = client.execute(sql, &[]).await.rows()?;
    let pair = |row: &Vec<_>| Some((as_integer(&row[0])?, as_integer(&row[1])?));
    rows.iter()
        .map(|row| pair(row).context("integers"))
        .collect()
}

#[tokio::test]
async fn each_transaction_through_the_replica_ends_as_its_client_was_told() -> Result<()> {
    let table = "CREATE TABLE part (id INTEGER, row INTEGER, PRIMARY KEY (id, row))".to_owned();
    let mut pair = Pair::start(&[table], &[]).await?;
    let shared = Arc::new(Shared::default());
    let clients: Vec<_> = (0..CLIENTS)
        .map(|client| {
            let first = client * 10_000_000;
            tokio::spawn(run_client(pair.replica.client(), first, shared.clone()))
        })
        .collect();
    for _ in 0..kills() {
        wait_for_commits(&mut pair.replica, &shared).await?;
        pair.primary.kill()?;
        pair.primary.spawn()?;
        pair.primary.wait_ready(READY_LIMIT).await?;
    }
    wait_for_commits(&mut pair.replica, &shared).await?;
    shared.stopping.store(true, Ordering::Relaxed);
    let mut counts: BTreeMap<End, u64> = BTreeMap::new();
    let mut ends = Vec::new();
    for client in clients {
        ends.extend(
            tokio::time::timeout(HANG_LIMIT, client)
                .await
                .context("a client hangs")??,
        );
    }
    let stored = stored(&pair.primary.client()).await?;
    let mut took_effect = 0;
    for (id, end) in ends {
        let rows = stored.get(&id).copied().unwrap_or(0);
        let possible: &[i64] = match &end {
            End::Committed => &[ROWS],
            End::RolledBack(_) => &[0],
            End::Indeterminate => &[0, ROWS],
        };
        ensure!(
            possible.contains(&rows),
            "{id} ended as {end:?} with {rows} rows"
        );
        took_effect += u64::from(end == End::Indeterminate && rows == ROWS);
        *counts.entry(end).or_default() += 1;
    }
    let longest = Duration::from_millis(shared.longest_ms.load(Ordering::Relaxed));
    println!("{CLIENTS} clients, {} kills: {counts:#?}", kills());
    println!("{took_effect} indeterminate ones took effect; the longest answer took {longest:?}");
    ensure!(longest < HANG_LIMIT, "an answer took {longest:?}");
    pair.wait_same("SELECT count(*) FROM part", READY_LIMIT)
        .await?;
    pair.stop_and_compare()
}
