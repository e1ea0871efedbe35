//! A replica stays in service while it replays a long schema statement.

use anyhow::{Result, ensure};
use tidegate_e2e::Pair;
use tidegate_e2e::client::{Client, as_integer};
use tidegate_e2e::lab::Tracer;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::skipped::skip;

const COUNT: &str = "SELECT count(*) FROM small";

async fn count(client: &Client) -> Result<Option<i64>> {
    Ok(as_integer(&client.execute(COUNT, &[]).await.rows()?[0][0]))
}

/// Runs a statement that reads all of `large`, and waits until the replica's slow disk has made it 8 s late.
async fn behind_after(sql: &str) -> Result<Option<(Pair, Tracer)>> {
    let setup = [
        "CREATE TABLE small (v)",
        "CREATE TABLE large (k, v)",
        "INSERT INTO large SELECT value, zeroblob(3000) FROM generate_series(1, 1000)",
    ];
    let mut pair = Pair::start(&setup.map(String::from), &[]).await?;
    pair.wait_same("SELECT count(*) FROM large", READY_LIMIT)
        .await?;
    // The restart empties its caches and its write-ahead log.
    pair.replica.stop_in_order()?;
    pair.replica.spawn()?;
    pair.replica.wait_ready(READY_LIMIT).await?;
    let (pid, file) = (
        pair.replica.pid().unwrap_or_default(),
        pair.replica.database(),
    );
    let Some(slow) = Tracer::attach(pid, &file, "pread64", "delay_enter=100000") else {
        skip("strace cannot attach");
        return Ok(None);
    };
    pair.execute(&[sql, "INSERT INTO small VALUES (1)"].map(String::from))
        .await?;
    let client = pair.replica.client();
    let is_late = async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        status["lag"]["seconds"].as_f64() > Some(8.0)
    };
    pair.replica
        .wait_for("to lag", READY_LIMIT, is_late)
        .await?;
    Ok(Some((pair, slow)))
}

#[tokio::test]
async fn a_replica_that_builds_an_index_stays_ready_and_fresh_reads_stay_true() -> Result<()> {
    let Some((mut pair, slow)) = behind_after("CREATE INDEX by_k ON large (k)").await? else {
        return Ok(());
    };
    let client = pair.replica.client();
    ensure!(client.is_ready().await, "{}", client.readyz_verbose().await);
    for bounded in ["/readyz?maxlag=5s", "/replica?lag=5s"] {
        ensure!(client.health(bounded).await?.0 == 503, "{bounded}");
    }
    for level in ["1s", "0ms"] {
        ensure!(
            count(&client.with_freshness(level)).await? == Some(1),
            "{level}"
        );
    }
    ensure!(count(&client).await? == Some(0));
    drop(slow);
    pair.wait_same(COUNT, READY_LIMIT).await?;
    pair.stop_and_compare()
}

#[tokio::test]
async fn a_replica_that_is_as_late_with_rows_leaves_service() -> Result<()> {
    if let Some((pair, _slow)) = behind_after("UPDATE large SET k = -k").await? {
        ensure!(!pair.replica.client().is_ready().await);
    }
    Ok(())
}
