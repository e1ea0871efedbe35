//! Nodes fail during a move. `docs/shards-reference.md` says what must follow.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tidegate_e2e::client::Client;
use tidegate_e2e::node::Node;
use tidegate_e2e::stream::Stream;

use super::operating::says;
use super::{Shards, wait_on};
use crate::{dir_of, eventually, listed, number, order, run, wait_rows};

const PATIENT: &[&str] = &["--transaction-permit-idle=30s"];

impl Shards {
    pub(super) fn kill_shard(&mut self, shard: usize) -> Result<()> {
        self.all[shard].nodes.iter_mut().try_for_each(Node::kill)
    }

    /// Starts the nodes that are down, and gives the primary.
    pub(super) async fn revive(&mut self, shard: usize) -> Result<Client> {
        let nodes = self.all[shard].nodes.iter_mut();
        nodes
            .filter(|it| it.pid().is_none())
            .try_for_each(Node::spawn)?;
        self.primary(shard).await
    }

    async fn kill_primary(&mut self, shard: usize) -> Result<()> {
        let primary = self.all[shard].primary().await?;
        self.all[shard].nodes[primary].kill()
    }

    /// Waits until the database is live on this shard and on no other. It must have so many rows, and gets one more.
    pub(super) async fn expect(&self, name: &str, shard: usize, rows: i64) -> Result<()> {
        let check = async {
            let found = eventually(async || {
                let client = self.primary(shard).await?;
                ensure!(
                    states(&client, name).await?.contains(&json!("live")),
                    "not live"
                );
                number(&client.in_database(name), "SELECT count(*) FROM t").await
            })
            .await?;
            ensure!(found == rows, "{found} rows, not {rows}");
            let client = self.primary(shard).await?;
            put(&client.in_database(name), rows + 1).await?;
            for node in self.all[shard].nodes.iter().filter(|it| it.pid().is_some()) {
                wait_rows(&node.client().in_database(name), rows + 1).await?;
            }
            let all = entries(&client, &format!("name={name}")).await?;
            ensure!(
                all.iter().filter(|it| it["state"] == "live").count() == 1,
                "{all:?}"
            );
            Ok(())
        };
        check.await.with_context(|| {
            format!(
                "{}\n`{name}` with {rows} rows on s{}",
                self.logs(),
                shard + 1
            )
        })
    }

    /// Begins a move of `shop`, which an open transaction holds before its commit point, with proven copies.
    async fn hold_before_commit(&self, from: usize) -> Result<Stream> {
        let client = self.primary(from).await?;
        let mut open = client.in_database("shop").stream();
        open.execute("BEGIN IMMEDIATE", &[]).await.rows()?;
        open.execute("INSERT INTO t (v) VALUES ('held')", &[])
            .await
            .rows()?;
        begin_move(&client, 1 - from).await?;
        eventually(async || {
            let entry = listed(&client, "shop").await?;
            ensure!(entry["progress"]["step"] == "handing over", "{entry}");
            Ok(())
        })
        .await?;
        Ok(open)
    }

    /// Begins one that stops after its commit point: the returned directories are in the way on the target's disks.
    async fn hold_after_commit(&self, to: usize) -> Result<Vec<PathBuf>> {
        let obstacles = self.paths(to, "ID.mark").await?;
        obstacles.iter().try_for_each(std::fs::create_dir)?;
        let client = self.primary(to).await?;
        begin_move(&client, to).await?;
        wait_state(&client, "shop", "incoming").await?;
        Ok(obstacles)
    }

    /// Below `databases/` on each node of a shard. `ID` stands for that of `shop`.
    async fn paths(&self, shard: usize, pattern: &str) -> Result<Vec<PathBuf>> {
        let all = entries(&self.primary(shard).await?, "name=shop").await?;
        let path = pattern.replace("ID", all[0]["id"].as_str().context("an id")?);
        Ok(self.all[shard]
            .nodes
            .iter()
            .map(|it| it.options().data_dir.join("databases").join(&path))
            .collect())
    }
}

/// `shop` is on `s1`, with one row.
async fn with_shop() -> Result<Shards> {
    let shards = Shards::start(PATIENT).await?;
    put(&shards.create("shop", 0).await?, 1).await?;
    Ok(shards)
}

async fn begin_move(client: &Client, to: usize) -> Result<Value> {
    eventually(async || {
        order(
            client,
            "move",
            json!({"name": "shop", "to": format!("s{}", to + 1)}),
        )
        .await
    })
    .await
}

pub(super) async fn put(client: &Client, id: i64) -> Result<()> {
    eventually(async || {
        run(client, &format!("REPLACE INTO t VALUES ({id}, 'right')"))
            .await
            .map(drop)
    })
    .await
}

async fn entries(client: &Client, query: &str) -> Result<Vec<Value>> {
    let list: Value =
        serde_json::from_str(&client.get(&format!("/admin/v1/databases?{query}")).await?.1)?;
    list["databases"]
        .as_array()
        .cloned()
        .with_context(|| list.to_string())
}

/// In this node's own catalog.
async fn states(client: &Client, name: &str) -> Result<Vec<Value>> {
    let all = entries(client, &format!("local&name={name}")).await?;
    Ok(all.iter().map(|it| it["state"].clone()).collect())
}

pub(super) async fn wait_state(client: &Client, name: &str, state: &str) -> Result<()> {
    eventually(async || {
        let found = states(client, name).await?;
        ensure!(found == [state], "`{name}` is {found:?}, not {state}");
        Ok(())
    })
    .await
}

pub(super) fn refused<T>(outcome: Result<T>, part: &str) -> Result<()> {
    let said = format!(
        "{:#}",
        outcome.err().with_context(|| format!("no error: {part}"))?
    );
    ensure!(said.contains(part), "{part}: {said}");
    Ok(())
}

pub(super) async fn unavailable(client: &Client, name: &str) -> Result<()> {
    refused(
        run(
            &client.in_database(name),
            "INSERT INTO t (v) VALUES ('wrong')",
        )
        .await,
        "TIDEGATE_NOT_",
    )
}

#[tokio::test]
async fn the_source_fails_over_before_the_commit() -> Result<()> {
    let mut shards = with_shop().await?;
    let _open = shards.hold_before_commit(0).await?;
    shards.kill_primary(0).await?;
    shards.expect("shop", 1, 1).await?;
    shards.revive(0).await?;
    shards.all[0].wait_ready().await?;
    shards.kill_primary(1).await?;
    shards.expect("shop", 1, 2).await
}

#[tokio::test]
async fn the_source_fails_over_during_the_commit() -> Result<()> {
    let mut shards = with_shop().await?;
    let (source, target) = (&shards.all[0], shards.primary(1).await?);
    let primary = source.primary().await?;
    let node = &source.nodes[primary];
    let log = dir_of(node, "shop")
        .await?
        .with_file_name("0".repeat(32))
        .join("tidegate.db-wal");
    let open = shards.hold_before_commit(0).await?;
    for other in 1..3 {
        source.freeze((primary + other) % 3, true)?;
    }
    open.close().await;
    // On a slow machine the lease ends first.
    let is_written = eventually(async || {
        let is_written =
            String::from_utf8_lossy(&std::fs::read(&log)?).contains(r#""state":"moved""#);
        ensure!(is_written || node.client().health("/primary").await?.0 != 200);
        Ok(is_written)
    })
    .await?;
    println!("only the primary has the commit: {is_written}");
    ensure!(states(&target, "shop").await?.is_empty());
    shards.kill_shard(0)?;
    shards.kill_shard(1)?;
    for other in 1..3 {
        shards.all[0].nodes[(primary + other) % 3].spawn()?;
    }
    shards.expect("shop", 0, 1).await?;
    shards.revive(0).await?;
    shards.revive(1).await?;
    shards.expect("shop", 1, 2).await?;
    shards.all[0].wait_ready().await
}

#[tokio::test]
async fn the_target_fails_over() -> Result<()> {
    let mut shards = with_shop().await?;
    let obstacles = shards.paths(1, "ID.mark").await?;
    obstacles.iter().try_for_each(std::fs::create_dir)?;
    let mut open = shards.hold_before_commit(0).await?;
    shards.kill_primary(1).await?;
    open.execute("COMMIT", &[]).await.rows()?;
    wait_state(&shards.primary(1).await?, "shop", "incoming").await?;

    // After the commit too, to a primary that has no copy.
    let copies = shards.paths(1, "incoming").await?;
    shards.kill_shard(1)?;
    obstacles
        .iter()
        .chain(&copies)
        .try_for_each(std::fs::remove_dir_all)?;
    shards.revive(1).await?;
    shards.expect("shop", 1, 2).await
}

#[tokio::test]
async fn a_move_is_cancelled() -> Result<()> {
    let mut shards = with_shop().await?;
    let (first, copies) = (
        shards.primary(0).await?,
        shards.paths(1, "incoming/ID").await?,
    );
    for (rows, is_down) in [(2, false), (4, true)] {
        let mut open = shards.hold_before_commit(0).await?;
        ensure!(copies.iter().any(|it| it.exists()));
        if is_down {
            shards.kill_shard(1)?;
        }
        order(&first, "move", json!({"name": "shop", "cancel": true})).await?;
        ensure!(is_down || !copies.iter().any(|it| it.exists()));
        open.execute("COMMIT", &[]).await.rows()?;
        shards.expect("shop", 0, rows).await?;
    }
    ensure!(states(&shards.revive(1).await?, "shop").await?.is_empty());
    begin_move(&first, 1).await?;
    shards.expect("shop", 1, 5).await
}

#[tokio::test]
async fn a_shard_is_down_after_the_commit() -> Result<()> {
    let mut shards = with_shop().await?;
    shards.create("blog", 0).await?;
    let (obstacles, first) = (shards.hold_after_commit(1).await?, shards.primary(0).await?);
    refused(
        order(&first, "move", json!({"name": "shop", "cancel": true})).await,
        "belongs to shard s2",
    )?;
    shards.kill_shard(1)?;
    unavailable(&first, "shop").await?;
    shards.expect("blog", 0, 0).await?;
    ensure!(states(&first, "shop").await? == ["moved"]);

    // A target that has heard of the commit needs its source no more.
    shards.kill_shard(0)?;
    obstacles.iter().try_for_each(std::fs::remove_dir)?;
    shards.revive(1).await?;
    shards.expect("shop", 1, 1).await?;
    shards.revive(0).await?;
    shards.expect("shop", 1, 2).await
}

#[tokio::test]
async fn the_first_shard_is_down() -> Result<()> {
    let mut shards = with_shop().await?;
    shards.create("blog", 1).await?;
    shards.kill_shard(0)?;
    shards.kill_primary(1).await?;
    shards.expect("blog", 1, 0).await?;
    let second = shards.primary(1).await?;
    let create = async || order(&second, "create", json!({"name": "new", "shard": "s2"})).await;
    let (created, moved, unknown) = tokio::join!(
        create(),
        order(&second, "move", json!({"name": "blog", "to": "s1"})),
        unavailable(&second, "nobody")
    );
    refused(created, ": 503")
        .and(refused(moved, ": 503"))
        .and(unknown)?;
    let first = shards.revive(0).await?;
    eventually(create).await?;
    wait_on(&first, "blog", "s2").await
}

#[tokio::test]
async fn a_changed_copy_never_becomes_the_database() -> Result<()> {
    let mut shards = with_shop().await?;
    let files = shards.paths(1, "incoming/ID/tidegate.db").await?;
    let open = shards.hold_before_commit(0).await?;
    shards.kill_shard(1)?;
    open.close().await;
    // All alike, so that only the original can tell.
    for file in files {
        ensure!(rusqlite::Connection::open(file)?.execute("UPDATE t SET v = 'wrong'", [])? == 1);
    }
    shards.revive(1).await?;
    shards.expect("shop", 1, 1).await?;
    for node in &shards.all[1].nodes {
        ensure!(
            number(
                &node.client().in_database("shop"),
                "SELECT count(*) FROM t WHERE v = 'right'"
            )
            .await?
                == 2
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_replica_is_away_during_a_move_there_and_back() -> Result<()> {
    let mut shards = with_shop().await?;
    let away = (shards.all[0].primary().await? + 1) % 3;
    shards.all[0].nodes[away].kill()?;
    for (shard, rows) in [(1, 1), (0, 2)] {
        begin_move(&shards.primary(0).await?, shard).await?;
        shards.expect("shop", shard, rows).await?;
    }
    let first = shards.revive(0).await?;
    shards.all[0].wait_ready().await?;
    let to = json!({"to": shards.all[0].nodes[away].options().id});
    eventually(async || {
        let (status, told) = first.post("/admin/v1/switchover", &to).await?;
        ensure!(status == 200, "{told}");
        Ok(())
    })
    .await?;
    shards.expect("shop", 0, 3).await
}

#[tokio::test]
async fn converge_names_a_database_between_two_shards() -> Result<()> {
    let shards = with_shop().await?;
    let obstacles = shards.hold_after_commit(1).await?;
    let url = &shards.primary(1).await?.url();
    for command in ["converge", "converge --local"] {
        says(url, command, 2, &["shop inconclusive", "not checked"]).await?;
    }
    obstacles.iter().try_for_each(std::fs::remove_dir)?;
    shards.expect("shop", 1, 1).await?;
    eventually(async || says(url, "converge", 0, &[]).await.map(drop)).await
}

#[tokio::test]
async fn a_replica_joins_while_a_database_cannot_arrive() -> Result<()> {
    let mut shards = with_shop().await?;
    shards.relocate("shop", 1).await?;
    // So `s1` has files of it, which it must not serve.
    for node in &shards.all[0].nodes {
        eventually(async || {
            let own = entries(&node.client(), "name=shop&local").await?;
            ensure!(own.iter().all(|it| it["open"] != true));
            Ok(())
        })
        .await?;
    }
    shards
        .paths(0, "ID.mark")
        .await?
        .iter()
        .try_for_each(std::fs::remove_file)?;
    let obstacles = shards.hold_after_commit(0).await?;
    let target = &mut shards.all[0];
    let primary = target.primary().await?;
    let new = (primary + 1) % 3;
    target.nodes[new].kill()?;
    target.wait_in_sync(primary, 2).await?;
    std::fs::remove_dir_all(&target.nodes[new].options().data_dir)?;
    target.nodes[new].spawn()?;
    target.wait_in_sync(primary, 3).await?;
    obstacles
        .iter()
        .filter(|it| it.is_dir())
        .try_for_each(std::fs::remove_dir)?;
    shards.expect("shop", 0, 1).await
}

#[tokio::test]
async fn a_move_waits_for_a_compaction_without_pausing_clients() -> Result<()> {
    let shards = with_shop().await?;
    let client = shards.primary(0).await?;
    let shop = client.in_database("shop");
    // A read keeps the compaction from replacing the file.
    let mut reading = shop.stream();
    for sql in ["BEGIN READONLY", "SELECT * FROM t"] {
        reading.execute(sql, &[]).await.rows()?;
    }
    let patient = json!({"wait_ms": 600_000});
    let (status, said) = shop.post("/admin/v1/compact", &patient).await?;
    ensure!(status == 202, "{said}");
    begin_move(&client, 1).await?;
    eventually(async || {
        let entry = listed(&client, "shop").await?;
        let is_waiting = entry["progress"]["step"] == "waiting for its compaction";
        ensure!(is_waiting, "{entry}");
        Ok(())
    })
    .await?;
    run(&shop, "INSERT INTO t VALUES (2, 'right')").await?;
    reading.close().await;
    shards.expect("shop", 1, 2).await
}

#[tokio::test]
async fn a_former_primary_gives_up_its_own_commit_to_a_database_that_has_moved() -> Result<()> {
    const INSERT: &str = "INSERT INTO t (v) VALUES (1)";
    let mut shards = Shards::start(&[]).await?;
    shards.create("shop", 0).await?;
    let client = shards.relocate("shop", 1).await?;
    run(&client, INSERT).await?;
    let cluster = &mut shards.all[1];
    let old = cluster.primary().await?;
    let others = [(old + 1) % 3, (old + 2) % 3];
    others.iter().try_for_each(|it| cluster.freeze(*it, true))?;
    let impatient = client.with_patience(std::time::Duration::from_secs(1));
    ensure!(!impatient.execute(INSERT, &[]).await.is_acknowledged());
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    others
        .iter()
        .try_for_each(|it| cluster.nodes[*it].spawn())?;
    let new = cluster.successor(Some(old)).await?;
    let client = cluster.nodes[new].client().in_database("shop");
    eventually(async || run(&client, "REPLACE INTO t VALUES (7, 7)").await).await?;
    cluster.nodes[old].spawn()?;
    cluster.wait_in_sync(new, 3).await?;
    // Writes now need the former primary's copy.
    cluster.nodes[3 - old - new].kill()?;
    eventually(async || run(&client, "REPLACE INTO t VALUES (8, 8)").await).await?;
    wait_rows(&cluster.nodes[old].client().in_database("shop"), 3).await
}
