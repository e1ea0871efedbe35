//! A bad network between the nodes costs the primary nothing but log.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tidegate_e2e::Pair;
use tidegate_e2e::listed::status;
use tidegate_e2e::node::signal;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::proxy::{Conditions, Proxy};
use tidegate_e2e::waiting::DEADLINE;

/// Memory a primary may take while its replica cannot keep up.
const MEMORY_GROWTH_KIB_MAX: u64 = 64 * 1_024;

/// How long a replica may go on being ready when nothing, or too little, arrives.
const UNREADY_LIMIT: Duration = Duration::from_secs(30);

/// A pair whose replica dials through a proxy.
async fn pair_behind_proxy() -> Result<(Pair, Proxy)> {
    let table = "CREATE TABLE t (id INTEGER PRIMARY KEY, body BLOB)".to_owned();
    let mut proxy = None;
    let pair = Pair::start_by_way_of(&[table], &[], async |options| {
        let started = Proxy::start(options.ports[1]).await?;
        let url = started.url();
        proxy = Some(started);
        Ok(url)
    })
    .await?;
    Ok((pair, proxy.expect("started with the pair")))
}

/// Inserts rows of 10 kB, which no compression makes small.
fn inserts(from: u32, count: u32) -> Vec<String> {
    (from..from + count)
        .map(|id| format!("INSERT INTO t VALUES ({id}, randomblob(10000))"))
        .collect()
}

#[tokio::test]
async fn a_slow_replica_leaves_the_primary_flat_and_prompt() -> Result<()> {
    let (mut pair, proxy) = pair_behind_proxy().await?;
    proxy.set(Conditions::slow(10_000));
    let before = pair.primary.memory_kib().expect("it runs");
    let started = Instant::now();
    pair.execute(&inserts(1, 3_000)).await?;
    let written = started.elapsed();
    let grown = pair
        .primary
        .memory_kib()
        .expect("it runs")
        .saturating_sub(before);
    println!("30 MB in {written:?}; the primary grew by {grown} KiB");
    ensure!(grown < MEMORY_GROWTH_KIB_MAX, "grown by {grown} KiB");
    pair.replica.wait_unready(UNREADY_LIMIT).await?;
    let stopping = Instant::now();
    pair.primary.stop_in_order()?;
    ensure!(
        stopping.elapsed() < Duration::from_secs(10),
        "{:?}",
        stopping.elapsed()
    );
    pair.primary.spawn()?;
    proxy.heal();
    // Not the replica alone: it may be near enough still.
    pair.primary.wait_ready(READY_LIMIT).await?;
    pair.replica.wait_ready(READY_LIMIT).await?;
    pair.wait_same("SELECT count(*) FROM t", READY_LIMIT)
        .await?;
    pair.stop_and_compare()
}

#[tokio::test]
async fn what_arrives_late_is_no_fresh_word() -> Result<()> {
    let (mut pair, proxy) = pair_behind_proxy().await?;
    // Often enough for a stream to live on, and always old.
    proxy.set(Conditions {
        delay: Duration::from_secs(4),
        ..Conditions::default()
    });
    pair.replica.wait_unready(UNREADY_LIMIT).await?;
    proxy.heal();
    pair.replica.wait_ready(READY_LIMIT).await?;
    pair.stop_and_compare()
}

#[tokio::test]
async fn heartbeats_read_after_a_pause_do_not_shorten_the_next_streams_lag() -> Result<()> {
    let (mut pair, proxy) = pair_behind_proxy().await?;
    let pid = pair.replica.pid().context("it runs")?;
    signal(pid, "STOP")?;
    // Heartbeats and batches take turns in its socket.
    for id in 1..=6 {
        let insert = format!("INSERT INTO t VALUES ({id}, NULL)");
        pair.execute(&[insert]).await?;
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    proxy.set(Conditions::silent());
    let large = "INSERT INTO t VALUES (7, randomblob(1000000))".to_owned();
    pair.execute(&[large]).await?;
    let lacking_since = Instant::now();
    tokio::time::sleep(Duration::from_secs(2)).await;
    signal(pid, "CONT")?;
    let client = pair.replica.client();
    let is_attached = async || {
        let link = status(&client, "link").await;
        link.contains(r#""attached":true"#)
    };
    let is_lost = async || !is_attached().await;
    // After a pause that a busy machine has lengthened, the stream may end unread.
    let has_read = async || {
        let third = client.execute("SELECT 1 FROM t WHERE id = 3", &[]).await;
        third.rows().is_ok_and(|rows| !rows.is_empty()) || is_lost().await
    };
    let replica = &mut pair.replica;
    replica
        .wait_for("to read its socket", READY_LIMIT, has_read)
        .await?;
    proxy.set(Conditions::loud());
    replica
        .wait_for("to lose the stream", READY_LIMIT, is_lost)
        .await?;

    // The next stream is alive, and too slow to bring the large row.
    let least = lacking_since.elapsed().as_secs_f64();
    proxy.set(Conditions::slow(10_000));
    replica
        .wait_for("to attach", READY_LIMIT, is_attached)
        .await?;
    let lag = &client.health_json("/status").await?["lag"];
    let told = lag["seconds"].as_f64().context("a lag")?;
    ensure!(told >= least, "{told} s behind, not {least} s");
    proxy.heal();
    pair.wait_same("SELECT count(*) FROM t", READY_LIMIT)
        .await?;
    pair.stop_and_compare()
}

#[tokio::test]
async fn a_silent_network_makes_the_replica_unready_and_heals_by_itself() -> Result<()> {
    let (mut pair, proxy) = pair_behind_proxy().await?;
    for conditions in [
        Conditions::silent(),
        Conditions {
            swallow_replies: true,
            ..Conditions::default()
        },
        Conditions {
            swallow_requests: true,
            ..Conditions::default()
        },
        Conditions::loud(),
    ] {
        proxy.set(conditions);
        pair.execute(&inserts(1, 5)).await?;
        pair.replica.wait_unready(UNREADY_LIMIT).await?;
        // No cable gives back what it swallowed, so the stream has to be a new one.
        let client = pair.replica.client();
        let lost = async || {
            status(&client, "link")
                .await
                .contains(r#""attached":false"#)
        };
        pair.replica
            .wait_for("to give up the stream", UNREADY_LIMIT, lost)
            .await?;
        proxy.heal();
        pair.replica.wait_ready(DEADLINE).await?;
        pair.execute(&["DELETE FROM t".to_owned()]).await?;
        pair.wait_same("SELECT count(*) FROM t", READY_LIMIT)
            .await?;
    }
    pair.stop_and_compare()
}
