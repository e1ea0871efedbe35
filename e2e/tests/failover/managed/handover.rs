//! What clients see while the primary changes on purpose.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Result, ensure};
use tidegate_e2e::client::{Client, as_integer};
use tidegate_e2e::listed::{LIMIT, run, run_soon, wait_count};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::tidegate;
use tokio::task::JoinSet;

const NAMES: [&str; 3] = ["n1", "n2", "n3"];
const SWITCHOVERS: usize = 6;
/// No key would tell if it ran twice.
const COUNT: &str = "UPDATE t SET n = n + 1";

/// Counts and reads, on new streams or on one that it keeps. Gives how often.
async fn count_on(client: Client, keeps_stream: bool, stop: Arc<AtomicBool>) -> Result<i64> {
    let (mut stream, mut counted) = (client.stream(), 0);
    while !stop.load(Ordering::Acquire) {
        for sql in [COUNT, "SELECT n FROM t"] {
            match keeps_stream {
                true => stream.execute(sql, &[]).await.rows()?,
                false => client.execute(sql, &[]).await.rows()?,
            };
        }
        counted += 1;
    }
    Ok(counted)
}

/// Sends whole transactions without conditions. They may fail, but not by halves.
async fn move_on(client: Client, stop: Arc<AtomicBool>) -> Result<i64> {
    let steps = [
        "BEGIN IMMEDIATE",
        "UPDATE t SET a = a + 1",
        "UPDATE t SET b = b + 1",
        "COMMIT",
    ];
    while !stop.load(Ordering::Acquire) {
        client.pipeline(&steps.map(|sql| (sql, &[][..]))).await;
    }
    Ok(0)
}

/// One of them has kept its role and its proof, and has never followed this primary before.
async fn counts_its_replicas_as_ready(cluster: &mut Managed) -> Result<()> {
    let primary = cluster.primary().await?;
    let client = cluster.nodes[primary].client();
    let are_ready = async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        (0..2).all(|at| status["replicas"][at]["state"] == "ready")
    };
    cluster.nodes[primary]
        .wait_for("to count both replicas as ready", LIMIT, are_ready)
        .await
}

#[tokio::test]
async fn no_statement_fails_or_runs_twice_in_a_switchover_and_no_transaction_is_split() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &NAMES, &["--ack", "1"]).await?;
    cluster.wait_ready().await?;
    run_soon(&cluster.nodes[0], "CREATE TABLE t (n, a, b)").await?;
    run_soon(&cluster.nodes[0], "INSERT INTO t VALUES (0, 0, 0)").await?;
    let (stop, mut clients) = (Arc::new(AtomicBool::new(false)), JoinSet::new());
    for node in &mut cluster.nodes {
        wait_count(node, 1).await?;
        clients.spawn(count_on(node.client(), false, stop.clone()));
        clients.spawn(count_on(node.client(), true, stop.clone()));
        clients.spawn(move_on(node.client(), stop.clone()));
    }
    for round in 0..SWITCHOVERS {
        let primary = cluster.primary().await?;
        cluster.wait_in_sync(primary, NAMES.len()).await?;
        let url = cluster.nodes[primary].client().url();
        let words = [
            "switchover",
            "--to",
            NAMES[(primary + 1) % NAMES.len()],
            &url,
        ];
        let (code, said) = tidegate(&words, Duration::from_secs(60)).await?;
        ensure!(code == 0, "{said}");
        cluster.wait_ready().await?;
        if round == 0 {
            counts_its_replicas_as_ready(&mut cluster).await?;
        }
    }
    stop.store(true, Ordering::Release);
    let counted: i64 = clients.join_all().await.into_iter().sum::<Result<_>>()?;
    let primary = &cluster.nodes[cluster.primary().await?];
    let row = run(primary, "SELECT n, a, b FROM t").await?.remove(0);
    ensure!(as_integer(&row[0]) == Some(counted), "{counted}: {row:?}");
    ensure!(row[1] == row[2] && as_integer(&row[1]) > Some(0), "{row:?}");
    println!("{counted} writes in {SWITCHOVERS} switchovers");
    Ok(())
}
