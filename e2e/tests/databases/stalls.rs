//! One command ends a stall, also when writes wait for the stalled replicas.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tidegate_e2e::client::Outcome;
use tidegate_e2e::node::{Node, signal, tidegate};
use tidegate_e2e::pair::Pair;
use tidegate_engine::store::high_water::HIGH_WATER_FILE;

use crate::repairing::{dir_for, fill, filled_trio, reads};
use crate::watch::{converges, tamper};
use crate::{LIMIT, eventually, order, run};

const CLASH: &str = "CREATE TABLE clash (v)";

async fn waiting_pair() -> Result<Pair> {
    let mut pair = Pair::start(&[], &["--ack=1"]).await?;
    order(&pair.primary.client(), "enable", json!({})).await?;
    pair.replica.wait_ready(LIMIT).await?;
    fill(&pair.primary).await?;
    Ok(pair)
}

/// The primary creates a table that these replicas have already. Before that, `t` gets a second acknowledged row.
async fn stall(primary: &Node, replicas: &mut [Node], database: &str) -> Result<()> {
    let (client, mut dirs) = (primary.client().in_database(database), Vec::new());
    run(&client, "INSERT INTO t VALUES (2, 2)").await?;
    for replica in &*replicas {
        reads(replica, database, "SELECT count(*) FROM t", 2).await?;
        dirs.push(dir_for(replica, database).await?);
    }
    for replica in &*replicas {
        signal(replica.pid().context("it runs")?, "STOP")?;
    }
    // The answer may wait for the frozen replicas.
    tokio::spawn(async move { client.execute(CLASH, &[]).await });
    reads(primary, database, "SELECT count(*) FROM clash", 0).await?;
    for (replica, dir) in replicas.iter_mut().zip(dirs) {
        replica.kill()?;
        tamper(&dir, CLASH).await?;
        tidegate_engine::damage::write_sums(&dir)?;
        // After three repairs, a named copy is not replaced unasked.
        for earlier in ["1", "2", "3"] {
            std::fs::create_dir_all(dir.join("quarantine/repairs").join(earlier))?;
        }
        replica.spawn()?;
    }
    Ok(())
}

async fn status_says(node: &Node, text: &str) -> Result<()> {
    eventually(async || {
        let (_, said) = tidegate(&["status", &node.client().url()], LIMIT).await?;
        let unwrapped = Vec::from_iter(said.split_whitespace()).join(" ");
        ensure!(unwrapped.contains(text), "{text:?} is not in {said}");
        Ok(())
    })
    .await
}

/// Requires that the nodes name the command, and that it brings the writes back.
async fn way_out(primary: &Node, replicas: &[Node], entry: &Node, database: &str) -> Result<()> {
    const COMMAND: &str = "`tidegate converge --repair --from";
    let (client, source) = (
        primary.client().in_database(database),
        &primary.options().id,
    );
    for replica in replicas {
        status_says(primary, &format!("{} has stalled", replica.options().id)).await?;
        status_says(replica, COMMAND).await?;
    }
    status_says(primary, &format!("{COMMAND} {source}`")).await?;
    let insert = "INSERT INTO t VALUES (4, 4)";
    let refused = client.execute(insert, &[]).await;
    ensure!(
        matches!(&refused, Outcome::Failed(_, why) if why.contains(COMMAND)),
        "{refused:?}"
    );
    converges(
        entry,
        &["--repair", "--from", source],
        0,
        &["quarantine/repairs"],
    )
    .await?;
    eventually(async || run(&client, insert).await).await?;
    for node in replicas.iter().chain([primary]) {
        reads(node, database, "SELECT sum(v) FROM t", 7).await?;
    }
    Ok(())
}

async fn stall_and_repair_pair(database: &str) -> Result<()> {
    let mut pair = waiting_pair().await?;
    let replicas = std::slice::from_mut(&mut pair.replica);
    stall(&pair.primary, replicas, database).await?;
    way_out(&pair.primary, replicas, &pair.primary, database).await
}

#[tokio::test]
async fn one_command_at_the_primary_ends_the_stall_of_a_pair() -> Result<()> {
    stall_and_repair_pair("default").await
}

#[tokio::test]
async fn the_same_command_ends_the_stall_of_a_named_database() -> Result<()> {
    stall_and_repair_pair("shop").await
}

#[tokio::test]
async fn one_command_at_a_replica_ends_the_stall_of_all_replicas() -> Result<()> {
    for database in ["default", "shop"] {
        let (mut cluster, _dir) = filled_trio(&[]).await?;
        let (primary, replicas) = cluster.nodes.split_first_mut().context("a trio")?;
        stall(primary, replicas, database).await?;
        way_out(primary, replicas, &replicas[0], database).await?;
        cluster.wait_in_sync(0, 3).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_stalled_minority_is_not_found_equal_and_needs_no_named_source() -> Result<()> {
    let (mut cluster, _dir) = filled_trio(&[]).await?;
    let (primary, replicas) = cluster.nodes.split_first_mut().context("a trio")?;
    stall(primary, &mut replicas[..1], "default").await?;
    status_says(primary, "has stalled").await?;
    converges(primary, &["--database=default"], 2, &["cannot apply"]).await?;
    converges(primary, &["--repair"], 0, &["quarantine/repairs"]).await?;
    cluster.wait_in_sync(0, 3).await
}

#[tokio::test]
async fn a_replica_that_stalls_before_it_opens_its_database_has_the_same_way_out() -> Result<()> {
    let mut pair = waiting_pair().await?;
    run(&pair.primary.client(), "INSERT INTO t VALUES (2, 2)").await?;
    pair.replica.stop_in_order()?;
    std::fs::write(pair.replica.options().data_dir.join(HIGH_WATER_FILE), "?")?;
    pair.replica.spawn()?;
    let replicas = std::slice::from_ref(&pair.replica);
    way_out(&pair.primary, replicas, &pair.primary, "default").await
}
