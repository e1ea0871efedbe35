//! Clients that saturate a cluster cause no election.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::Node;
use tidegate_e2e::client::{Client, Outcome, as_integer};
use tidegate_e2e::listed::{LIMIT, run, run_soon};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::sizes::sized;
use tidegate_e2e::waiting::in_time;
use tokio::sync::watch;
use tokio::task::JoinSet;

const KINDS: [Kind; 5] = [
    Kind::Write,
    Kind::Transaction,
    Kind::HeavyRead,
    Kind::LargeStatement,
    Kind::NewConnection,
];
const HEAVY_READ: &str =
    "SELECT count(DISTINCT value * 7919 % 10007) FROM generate_series(1, 100000)";
/// Without this pause, refused clients would take the processors from the nodes.
const REFUSED_PAUSE: Duration = Duration::from_millis(10);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Write,
    Transaction,
    HeavyRead,
    LargeStatement,
    NewConnection,
}

#[derive(Default)]
struct Seen {
    acknowledged: BTreeSet<i64>,
    outcomes: BTreeMap<(Kind, String), u64>,
}

#[tokio::test]
async fn overload_by_clients_causes_no_election_and_loses_nothing() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &[]).await?;
    cluster.wait_ready().await?;
    let primary = cluster.primary().await?;
    for table in ["t", "large", "probe"] {
        let create = format!("CREATE TABLE {table} (id INTEGER PRIMARY KEY, v)");
        run_soon(&cluster.nodes[primary], &create).await?;
    }
    cluster.wait_in_sync(primary, 3).await?;
    let before = epoch(&cluster.nodes[primary]).await?;

    let seen = saturate(&cluster).await?;
    for ((kind, outcome), count) in &seen.outcomes {
        println!("{kind:?}: {count} {outcome}");
    }

    cluster.wait_ready().await?;
    run_soon(&cluster.nodes[primary], "INSERT INTO probe (id) VALUES (1)").await?;
    let leader = cluster.primary().await?;
    let after = epoch(&cluster.nodes[leader]).await?;
    let account = cluster.account().await;
    ensure!(
        (leader, after) == (primary, before),
        "epoch {before} became {after}\n{account}"
    );
    for node in &mut cluster.nodes {
        let lost = &seen.acknowledged - &stored(node).await?;
        ensure!(lost.is_empty(), "{} lacks {lost:?}", node.options().id);
    }
    println!(
        "the epoch is still {after}, and every member has all {} acknowledged writes",
        seen.acknowledged.len()
    );
    Ok(())
}

/// The clients go on at least until a write has been acknowledged, and each waits for its last answer.
async fn saturate(cluster: &Managed) -> Result<Seen> {
    let (notes, mut seen) = watch::channel(Seen::default());
    let (ids, mut clients) = (Arc::new(AtomicI64::new(1)), JoinSet::new());
    for _ in 0..sized(6, 6, 30) {
        for node in &cluster.nodes {
            for kind in KINDS {
                clients.spawn(keep_asking(node.client(), kind, ids.clone(), notes.clone()));
            }
        }
    }
    tokio::time::sleep(Duration::from_secs(sized(4, 4, 150))).await;
    let written = in_time("a write", seen.wait_for(|it| !it.acknowledged.is_empty()));
    drop(written.await.context("no write was acknowledged")??);
    drop(seen);
    clients.join_all().await;
    Ok(notes.send_replace(Seen::default()))
}

async fn keep_asking(client: Client, kind: Kind, ids: Arc<AtomicI64>, notes: watch::Sender<Seen>) {
    while !notes.is_closed() {
        let id = ids.fetch_add(1, Ordering::Relaxed);
        let outcome = ask(&client, kind, id).await;
        let word = match &outcome {
            Outcome::Acknowledged(_) => "answered".to_owned(),
            Outcome::Failed(code, _) => format!("refused with {code}"),
            Outcome::Indeterminate(_) => "indeterminate".to_owned(),
        };
        notes.send_modify(|seen| {
            *seen.outcomes.entry((kind, word)).or_default() += 1;
            if outcome.is_acknowledged() && !matches!(kind, Kind::HeavyRead | Kind::NewConnection) {
                seen.acknowledged.insert(id);
            }
        });
        if !outcome.is_acknowledged() {
            tokio::time::sleep(REFUSED_PAUSE).await;
        }
    }
}

async fn ask(client: &Client, kind: Kind, id: i64) -> Outcome {
    let insert = format!("INSERT INTO t (id) VALUES ({id})");
    match kind {
        Kind::Write => client.execute(&insert, &[]).await,
        Kind::Transaction => {
            let mut stream = client.stream();
            let mut outcome = stream.execute("BEGIN IMMEDIATE", &[]).await;
            for sql in [insert.as_str(), "COMMIT"] {
                if outcome.is_acknowledged() {
                    outcome = stream.execute(sql, &[]).await;
                }
            }
            stream.close().await;
            outcome
        }
        Kind::HeavyRead => client.execute(HEAVY_READ, &[]).await,
        Kind::LargeStatement => {
            // The same rows are replaced, so that a long run does not fill the disk.
            let rows = Vec::from_iter((0..400).map(|row| format!("({row}, '{id:0250}')")));
            let large = format!("REPLACE INTO large VALUES {}", rows.join(", "));
            client
                .transaction(&[(large, Vec::new()), (insert, Vec::new())])
                .await
        }
        // This copy of the client has no connection yet.
        Kind::NewConnection => client.with_patience(LIMIT).execute("SELECT 1", &[]).await,
    }
}

async fn epoch(node: &Node) -> Result<u64> {
    let status = node.client().health_json("/status").await?;
    status["epoch"].as_u64().context("an epoch")
}

/// The ids that a node has once the row of `probe` has reached it.
async fn stored(node: &mut Node) -> Result<BTreeSet<i64>> {
    let client = node.client();
    node.wait_for_rows("to catch up", LIMIT, async || {
        let found = client.execute("SELECT 1 FROM probe", &[]).await;
        found.rows().is_ok_and(|rows| !rows.is_empty())
    })
    .await?;
    let mut ids = BTreeSet::<i64>::new();
    loop {
        let last = ids.last().copied().unwrap_or(0);
        let page = format!("SELECT id FROM t WHERE id > {last} ORDER BY id LIMIT 50000");
        let rows = run(node, &page).await?;
        if rows.is_empty() {
            return Ok(ids);
        }
        ids.extend(rows.iter().filter_map(|row| as_integer(&row[0])));
    }
}
