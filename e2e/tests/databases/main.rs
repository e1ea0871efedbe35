//! Named databases.

mod archives;
mod backlogs;
mod backup;
mod capacity;
mod catalog;
mod converging;
mod copies;
mod damage;
mod failover;
mod fairness;
mod freshness;
mod http;
mod limits;
mod mysql;
mod operating;
mod pushes;
mod repairing;
mod shards;
mod socket;
mod stalls;
mod sync;
mod sync_damage;
mod sync_routes;
mod threads;
mod watch;

use std::path::PathBuf;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_e2e::client::{Client, as_integer};
use tidegate_e2e::listed::LIMIT;
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{Node, NodeOptions};
use tidegate_e2e::pair::Pair;
use tidegate_e2e::waiting::Wait;

/// A node with named databases.
async fn lone(extra: &[&str]) -> Result<(Node, TempDir)> {
    let dir = tidegate_e2e::scratch()?;
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    options.extra = extra.iter().map(|&word| word.to_owned()).collect();
    let mut node = Node::start(options)?;
    node.wait_ready(LIMIT).await?;
    order(&node.client(), "enable", json!({})).await?;
    Ok((node, dir))
}

/// A static pair with named databases.
async fn pair(extra: &[&str]) -> Result<Pair> {
    let mut pair = Pair::start(&[], extra).await?;
    order(&pair.primary.client(), "enable", json!({})).await?;
    pair.replica.wait_ready(LIMIT).await?;
    Ok(pair)
}

/// A managed cluster of three with named databases, all in sync.
async fn trio(extra: &[&str]) -> Result<(Managed, TempDir)> {
    let dir = tidegate_e2e::scratch()?;
    // The tests choose their failovers, also on a busy machine.
    let extra = [&["--lease=3s"], extra].concat();
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &extra).await?;
    cluster.wait_ready().await?;
    order(&cluster.nodes[0].client(), "enable", json!({})).await?;
    cluster.wait_ready().await?;
    cluster.wait_in_sync(cluster.primary().await?, 3).await?;
    Ok((cluster, dir))
}

async fn order(client: &Client, action: &str, body: Value) -> Result<Value> {
    let (status, answer) = client
        .post(&format!("/admin/v1/databases/{action}"), &body)
        .await?;
    ensure!(status == 200, "{action} {body}: {status} {answer}");
    Ok(answer)
}

/// Creates a database with an empty table `t (id INTEGER PRIMARY KEY, v)`, and gives a client of it.
async fn create(client: &Client, name: &str) -> Result<Client> {
    order(client, "create", json!({"name": name})).await?;
    let client = client.in_database(name);
    run(&client, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)").await?;
    Ok(client)
}

async fn run(client: &Client, sql: &str) -> Result<Vec<Vec<Value>>> {
    client
        .execute(sql, &[])
        .await
        .rows()
        .with_context(|| format!("{sql} at {}", client.url()))
}

async fn number(client: &Client, sql: &str) -> Result<i64> {
    as_integer(&run(client, sql).await?[0][0]).context("an integer")
}

/// The entry of a live database in the list.
async fn listed(client: &Client, name: &str) -> Result<Value> {
    let list: Value = serde_json::from_str(&client.get("/admin/v1/databases").await?.1)?;
    let mut all = list["databases"].as_array().into_iter().flatten();
    all.find(|it| it["name"] == name && it["state"] == "live")
        .cloned()
        .with_context(|| format!("{name} in {list}"))
}

async fn dir_of(node: &Node, name: &str) -> Result<PathBuf> {
    let entry = eventually(async || listed(&node.client(), name).await).await?;
    Ok(node
        .options()
        .data_dir
        .join("databases")
        .join(entry["id"].as_str().context("an id")?))
}

async fn wait_closed(client: &Client, name: &str) -> Result<()> {
    eventually(async || {
        ensure!(
            listed(client, name).await?["open"] == false,
            "{name} is open"
        );
        Ok(())
    })
    .await
}

/// The first success, or the last failure.
async fn eventually<T>(attempt: impl AsyncFn() -> Result<T>) -> Result<T> {
    let wait = Wait::for_rows("a check to pass");
    loop {
        match attempt().await {
            Err(error) => wait
                .pause()
                .await
                .map_err(|expired| error.context(expired))?,
            outcome => return outcome,
        }
    }
}

async fn wait_rows(client: &Client, rows: i64) -> Result<()> {
    eventually(async || {
        let found = number(client, "SELECT count(*) FROM t").await?;
        ensure!(
            found == rows,
            "{found} rows at {}, not {rows}",
            client.url()
        );
        Ok(())
    })
    .await
}
