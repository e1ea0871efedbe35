//! A primary that stops in order leaves nothing in doubt.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::Pair;
use tidegate_e2e::client::Outcome;
use tidegate_e2e::listed::{LIMIT, count, run, status, wait_count};
use tidegate_e2e::proxy::{Conditions, Proxy};

/// A pair whose link takes a tenth of a second each way, so that something is always on it.
async fn distant_pair(extra: &[&str]) -> Result<(Pair, Proxy)> {
    let mut proxy = None;
    let mut pair = Pair::start_by_way_of(&[], extra, async |options| {
        Ok(proxy.insert(Proxy::start(options.ports[1]).await?).url())
    })
    .await?;
    run(&pair.primary, "CREATE TABLE t (a)").await?;
    wait_count(&mut pair.replica, 0).await?;
    let proxy = proxy.context("started with the pair")?;
    proxy.set(Conditions {
        delay: Duration::from_millis(100),
        ..Conditions::default()
    });
    Ok((pair, proxy))
}

// The proxy runs on while the test waits for a process.
#[tokio::test(flavor = "multi_thread")]
async fn an_asynchronous_replica_has_every_commit_of_a_primary_that_stopped_in_order() -> Result<()>
{
    let (mut pair, _proxy) = distant_pair(&[]).await?;
    pair.execute(&vec!["INSERT INTO t VALUES (1)".to_owned(); 20])
        .await?;
    pair.primary.stop_in_order()?;
    let rows = count(&pair.replica).await?;
    ensure!(rows == 20, "{rows} of 20 rows\n{}", pair.primary.log_tail());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn forwarded_writes_are_answered_when_the_primary_is_stopped() -> Result<()> {
    let (mut pair, _proxy) = distant_pair(&["--ack", "1"]).await?;
    let write = |_| {
        let client = pair.replica.client();
        tokio::spawn(async move {
            let mut acknowledged = 0;
            loop {
                match client.execute("INSERT INTO t VALUES (1)", &[]).await {
                    Outcome::Acknowledged(_) => acknowledged += 1,
                    last => return (acknowledged, last),
                }
            }
        })
    };
    let writers: Vec<_> = (0..8).map(write).collect();
    let client = pair.primary.client();
    let is_busy = async || {
        let row = client
            .execute("SELECT 1 FROM t LIMIT 1 OFFSET 30", &[])
            .await;
        row.rows().is_ok_and(|rows| !rows.is_empty())
    };
    pair.primary
        .wait_for("to be written to", LIMIT, is_busy)
        .await?;
    pair.primary.stop_in_order()?;
    let mut rows = 0;
    for writer in writers {
        let (acknowledged, last) = writer.await?;
        ensure!(matches!(last, Outcome::Failed(..)), "{last:?}");
        rows += acknowledged;
    }
    ensure!(count(&pair.replica).await? == rows);
    Ok(())
}

#[tokio::test]
async fn a_primary_that_stops_names_a_replica_that_is_away_and_lacks_commits() -> Result<()> {
    const LACKS: &str = "a replica lacks this node's last commits";
    let mut pair = Pair::start(&["CREATE TABLE t (a)".to_owned()], &[]).await?;
    pair.primary.stop_in_order()?;
    ensure!(!pair.primary.log().contains(LACKS));
    // After a restart the primary knows the replica only by its slot.
    pair.replica.stop_in_order()?;
    pair.primary.spawn()?;
    pair.primary.wait_ready(LIMIT).await?;
    run(&pair.primary, "INSERT INTO t VALUES (1)").await?;
    let client = pair.primary.client();
    let is_known = async || status(&client, "replicas").await.contains("n2");
    pair.primary
        .wait_for("to list its slots", LIMIT, is_known)
        .await?;
    pair.primary.stop_in_order()?;
    ensure!(
        pair.primary.log().contains(LACKS),
        "{}",
        pair.primary.log_tail()
    );
    Ok(())
}
