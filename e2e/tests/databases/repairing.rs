//! Who agrees with whom, whose rows may overwrite the others, and what is kept.

use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_e2e::client::Client;
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{Node, converge, signal, tidegate};
use tidegate_e2e::pair::Pair;
use tokio::task::JoinSet;

use crate::shards::Shards;
use crate::watch::{converges, tamper};
use crate::{LIMIT, create, dir_of, eventually, number, pair, run, trio};

const VALUE: &str = "SELECT v FROM t WHERE id = 1";

/// Gives `default` and `shop` the row (1, 1).
pub(crate) async fn fill(primary: &Node) -> Result<()> {
    let default = primary.client();
    run(&default, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)").await?;
    for client in [create(&default, "shop").await?, default] {
        run(&client, "INSERT INTO t VALUES (1, 1)").await?;
    }
    eventually(async || converges(primary, &[], 0, &[]).await).await
}

/// Returns a filled trio whose first node is the primary. The others are in the order of their names.
pub(crate) async fn filled_trio(extra: &[&str]) -> Result<(Managed, TempDir)> {
    let (mut cluster, dir) = trio(&[&["--ack=1"], extra].concat()).await?;
    let primary = cluster.primary().await?;
    cluster.nodes[..=primary].rotate_right(1);
    fill(&cluster.nodes[0]).await?;
    Ok((cluster, dir))
}

async fn filled_pair() -> Result<Pair> {
    let pair = pair(&[]).await?;
    fill(&pair.primary).await?;
    Ok(pair)
}

pub(crate) async fn dir_for(node: &Node, database: &str) -> Result<PathBuf> {
    match database {
        "default" => Ok(node.options().data_dir.clone()),
        name => dir_of(node, name).await,
    }
}

/// Restarts a node with a difference whose checksums are right.
async fn plant(node: &mut Node, databases: &[&str], sql: &str) -> Result<()> {
    let mut dirs = Vec::new();
    for database in databases {
        dirs.push(dir_for(node, database).await?);
    }
    node.stop_in_order()?;
    for dir in dirs {
        tamper(&dir, sql).await?;
        tidegate_engine::damage::write_sums(&dir)?;
    }
    node.spawn()
}

/// Returns a place in an index of `default`, which no consistency check reads.
async fn unread_byte(pair: &Pair) -> Result<u64> {
    run(&pair.primary.client(), "CREATE INDEX by_v ON t (v)").await?;
    converges(&pair.primary, &[], 0, &[]).await?;
    let root = "SELECT rootpage FROM sqlite_schema WHERE name = 'by_v'";
    Ok(u64::try_from(number(&pair.primary.client(), root).await?)? * 4096 - 100)
}

/// Changes a byte that has a checksum.
fn spoil(node: &Node, at: u64) -> Result<()> {
    let file = std::fs::File::options().write(true).open(node.database())?;
    Ok(file.write_all_at(&[0xff], at)?)
}

async fn succeeds(command: &[&str]) -> Result<()> {
    let (code, said) = tidegate(command, LIMIT).await?;
    ensure!(code == 0, "{command:?}: {said}");
    Ok(())
}

async fn shows_groups(node: &Node, database: &str, groups: Value) -> Result<()> {
    eventually(async || {
        let (code, said) = converge(node, &["--database", database, "--output=json"]).await?;
        let found: Value = serde_json::from_str(&said).context(said)?;
        ensure!(
            code == 1 && found["agreement"][0]["groups"] == groups,
            "{found}"
        );
        Ok(())
    })
    .await
}

/// Returns the folder of the only repair.
fn kept(dir: &Path) -> Result<PathBuf> {
    let mut all = Vec::from_iter(std::fs::read_dir(dir.join("quarantine/repairs"))?);
    ensure!(all.len() == 1, "{all:?}");
    Ok(all.remove(0)?.path())
}

async fn has_kept(node: &Node, database: &str, value: i64) -> Result<()> {
    let folder = kept(&dir_for(node, database).await?)?;
    let former = rusqlite::Connection::open(folder.join("tidegate.db"))?;
    if let Ok(rows) = std::fs::read_to_string(folder.join("rows.sql")) {
        former.execute_batch("CREATE TABLE t (id INTEGER PRIMARY KEY, v)")?;
        ensure!(former.execute_batch(&rows).is_err(), "it runs unedited");
        former.execute_batch(&tidegate_e2e::quarantined::statements(&rows))?;
    }
    assert_eq!(
        former.query_row(VALUE, [], |row| row.get::<_, i64>(0))?,
        value
    );
    Ok(())
}

pub(crate) async fn reads(node: &Node, database: &str, sql: &str, expected: i64) -> Result<()> {
    eventually(async || {
        let found = number(&node.client().in_database(database), sql).await?;
        ensure!(found == expected, "{sql}: {found} instead of {expected}");
        Ok(())
    })
    .await
}

/// Inserts rows until the work is done and one more is acknowledged. Returns the keys of all that were.
async fn writing(client: &Client, work: impl Future<Output = Result<()>>) -> Result<Vec<String>> {
    let is_done = AtomicBool::new(false);
    let write = async {
        let mut keys = Vec::new();
        loop {
            let is_last = is_done.load(Ordering::Relaxed);
            let insert = "INSERT INTO t VALUES (random(), 0) RETURNING id";
            keys.push(
                eventually(async || number(client, insert).await)
                    .await?
                    .to_string(),
            );
            if is_last {
                return anyhow::Ok(keys);
            }
        }
    };
    let work = async { work.await.map(|()| is_done.store(true, Ordering::Relaxed)) };
    Ok(tokio::try_join!(write, work)?.0)
}

async fn has_all(node: &Node, database: &str, keys: &[String]) -> Result<()> {
    let sql = format!("SELECT count(*) FROM t WHERE id IN ({})", keys.join(","));
    reads(node, database, &sql, keys.len().try_into()?).await
}

/// Returns a trio whose replicas hold these values, and its names.
async fn outvoted(database: &str, values: [i64; 2]) -> Result<(Managed, [String; 3], TempDir)> {
    let (mut cluster, dir) = filled_trio(&[]).await?;
    for (node, value) in cluster.nodes[1..].iter_mut().zip(values) {
        plant(node, &[database], &format!("UPDATE t SET v = {value}")).await?;
        eventually(async || converges(node, &[], 1, &["t row 1"]).await).await?;
    }
    let names = [0, 1, 2].map(|at| cluster.nodes[at].options().id.clone());
    Ok((cluster, names, dir))
}

#[tokio::test]
async fn a_majority_is_overwritten_only_from_a_named_source() -> Result<()> {
    for database in ["default", "shop"] {
        let (cluster, [a, b, c], _dir) = outvoted(database, [2, 3]).await?;
        shows_groups(&cluster.nodes[0], database, json!([[a], [b], [c]])).await?;
        for node in &cluster.nodes[..2] {
            converges(node, &["--repair"], 1, &["not repaired", "majority"]).await?;
            let path = format!("/db/{database}/admin/v1/repair");
            let (status, said) = node.client().post(&path, &json!({})).await?;
            ensure!(status == 409, "{status}: {said}");
        }
        let from = ["--repair", "--from", &a];
        let (plan, effect) = (
            [&from[..], &["--dry-run"]].concat(),
            format!("overwrites {b}, {c}"),
        );
        converges(&cluster.nodes[0], &plan, 1, &[&effect]).await?;
        converges(&cluster.nodes[1], &from, 0, &["quarantine/repairs"]).await?;
        for (node, former) in cluster.nodes[1..].iter().zip([2, 3]) {
            reads(node, database, VALUE, 1).await?;
            has_kept(node, database, former).await?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn an_outvoted_primary_is_repaired_from_a_replica_and_no_write_is_lost() -> Result<()> {
    for database in ["default", "shop"] {
        let (mut cluster, [a, b, c], _dir) = outvoted(database, [2, 2]).await?;
        let first = &cluster.nodes[0];
        shows_groups(first, database, json!([[a], [b, c]])).await?;
        let from = ["--repair", "--database", database, "--from", &b];
        let repair = converges(first, &from, 0, &["version 2, on 2 of 3"]);
        let keys = writing(&first.client().in_database(database), repair).await?;
        has_kept(first, database, 1).await?;
        cluster.wait_ready().await?;
        for node in &cluster.nodes {
            reads(node, database, VALUE, 2).await?;
            has_all(node, database, &keys).await?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn the_primary_of_a_pair_is_repaired_from_its_replica() -> Result<()> {
    let (mut pair, both) = (filled_pair().await?, ["default", "shop"]);
    let from = ["--repair", "--from=n2", "--database=shop"];
    plant(&mut pair.primary, &both, "UPDATE t SET v = 2").await?;
    for database in both {
        shows_groups(&pair.primary, database, json!([["n1"], ["n2"]])).await?;
    }
    converges(&pair.replica, &[], 1, &["--repair --from n2"]).await?;
    converges(&pair.replica, &from, 1, &["also differs in `default`"]).await?;
    // The primary does not know the replica's address, so the handover fails, and the verdicts return.
    converges(&pair.replica, &from[..2], 1, &["cluster.peers"]).await?;
    for database in both {
        converges(&pair.primary, &["--database", database], 1, &["t row 1"]).await?;
    }
    pair.primary.options_mut().know(&[pair.replica.options()]);
    plant(&mut pair.primary, &[], "").await?;
    shows_groups(&pair.primary, "shop", json!([["n1"], ["n2"]])).await?;
    let repair = converges(&pair.primary, &from[..2], 0, &["n2 is the primary"]);
    let keys = writing(&pair.primary.client(), repair).await?;
    has_all(&pair.replica, "default", &keys).await?;
    for database in both {
        reads(&pair.primary, database, VALUE, 1).await?;
        has_kept(&pair.primary, database, 2).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_repair_that_copies_everything_keeps_the_former_file() -> Result<()> {
    let (mut pair, both) = (filled_pair().await?, ["default", "shop"]);
    plant(&mut pair.replica, &both, "ALTER TABLE t RENAME TO former").await?;
    for database in both {
        let table = ["--table=t", "--database", database];
        eventually(async || converges(&pair.primary, &table, 1, &["no such table"]).await).await?;
    }
    converges(&pair.primary, &["--repair"], 0, &["quarantine/repairs"]).await?;
    for database in both {
        let file = kept(&dir_for(&pair.replica, database).await?)?.join("tidegate.db");
        let former = rusqlite::Connection::open(file)?;
        assert_eq!(
            former.query_row("SELECT v FROM former", [], |row| row.get::<_, i64>(0))?,
            1
        );
    }
    let history = pair.replica.client().get("/admin/v1/history").await?.1;
    ensure!(history.contains(r#""quarantine":[]"#), "{history}");
    Ok(())
}

#[tokio::test]
async fn a_damaged_source_repairs_nothing() -> Result<()> {
    let mut pair = filled_pair().await?;
    let at = unread_byte(&pair).await?;
    plant(&mut pair.primary, &[], "").await?;
    plant(&mut pair.replica, &["default"], "UPDATE t SET v = 2").await?;
    shows_groups(&pair.primary, "default", json!([["n1"], ["n2"]])).await?;
    spoil(&pair.primary, at)?;
    for (call, body) in [
        ("repair", json!({})),
        ("repair-from", json!({"node": "n1"})),
    ] {
        let (status, said) = pair
            .replica
            .client()
            .post(&format!("/admin/v1/{call}"), &body)
            .await?;
        ensure!(
            status == 409 && said.to_string().contains("is damaged"),
            "{call}: {said}"
        );
    }
    ensure!(kept(&pair.replica.options().data_dir).is_err());
    Ok(())
}

#[tokio::test]
async fn a_diverged_copy_that_is_rebuilt_for_damage_is_kept() -> Result<()> {
    let mut pair = filled_pair().await?;
    let at = unread_byte(&pair).await?;
    plant(&mut pair.replica, &["default"], "UPDATE t SET v = 2").await?;
    shows_groups(&pair.primary, "default", json!([["n1"], ["n2"]])).await?;
    spoil(&pair.replica, at)?;
    tidegate(&["scrub", &pair.replica.client().url()], LIMIT).await?;
    pair.replica.wait_ready(LIMIT).await?;
    has_kept(&pair.replica, "default", 2).await
}

#[tokio::test]
async fn the_rows_of_one_replica_reach_all_nodes_and_the_archive() -> Result<()> {
    let (archive, both) = (tidegate_e2e::scratch()?, ["default", "shop"]);
    let folder = archive.path().display().to_string();
    let (mut cluster, dir) = filled_trio(&["--backup-to", &folder]).await?;
    let (url, source) = (
        cluster.nodes[0].client().url(),
        cluster.nodes[2].options().id.clone(),
    );
    eventually(async || succeeds(&["backup", "base", &url, "--all"]).await).await?;
    plant(&mut cluster.nodes[2], &both, "UPDATE t SET v = 2").await?;
    for database in both {
        eventually(async || converges(&cluster.nodes[2], &["--database", database], 1, &[]).await)
            .await?;
    }
    converges(&cluster.nodes[1], &["--repair", "--from", &source], 0, &[]).await?;
    for database in both {
        for node in &cluster.nodes {
            reads(node, database, VALUE, 2).await?;
        }
        eventually(async || {
            let place = TempDir::new_in(dir.path())?;
            let file = place.path().join("restored.db").display().to_string();
            succeeds(&["restore", &folder, "--database", database, "--file", &file]).await?;
            let value: i64 =
                rusqlite::Connection::open(file)?.query_row(VALUE, [], |row| row.get(0))?;
            ensure!(value == 2, "the archive of {database} has the former row");
            Ok(())
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_database_is_repaired_through_another_shard() -> Result<()> {
    let mut shards = Shards::start(&[]).await?;
    run(
        &shards.create("shop", 1).await?,
        "INSERT INTO t VALUES (1, 1)",
    )
    .await?;
    let primary = shards.all[1].primary().await?;
    let nodes = &mut shards.all[1].nodes;
    nodes.rotate_left(primary);
    eventually(async || converges(&nodes[0], &["--local"], 0, &[]).await).await?;
    for node in &mut nodes[1..] {
        plant(node, &["shop"], "UPDATE t SET v = 2").await?;
        eventually(async || converges(node, &["--local"], 1, &["t row 1"]).await).await?;
    }
    let (entry, nodes) = (&shards.all[0].nodes[0], &shards.all[1].nodes);
    converges(entry, &["--repair"], 1, &["`shop` on shard s2", "majority"]).await?;
    let from = [
        "--repair",
        "--from",
        &nodes[1].options().id,
        "--database=shop",
    ];
    converges(entry, &from, 0, &["is the primary"]).await?;
    reads(entry, "shop", VALUE, 2).await?;
    has_kept(&nodes[0], "shop", 1).await
}

#[tokio::test]
async fn a_dropped_table_is_not_called_equal() -> Result<()> {
    let pair = filled_pair().await?;
    for database in ["default", "shop"] {
        let table = ["--table=t", "--database", database];
        converges(&pair.primary, &table, 0, &[]).await?;
        run(&pair.primary.client().in_database(database), "DROP TABLE t").await?;
        for node in [&pair.replica, &pair.primary] {
            converges(node, &table, 3, &["has no table t"]).await?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_repair_from_a_frozen_node_ends_with_its_timeout() -> Result<()> {
    let pair = filled_pair().await?;
    signal(pair.primary.pid().context("it runs")?, "STOP")?;
    let (client, body) = (
        pair.replica.client(),
        json!({"node": "n1", "timeout_ms": 100}),
    );
    let (status, said) = client.post("/admin/v1/repair-from", &body).await?;
    ensure!(status == 503, "{status}: {said}");
    Ok(())
}

#[tokio::test]
async fn no_check_waits_for_a_primary_that_has_handed_over() -> Result<()> {
    let (cluster, _dir) = filled_trio(&[]).await?;
    for _ in 0..3 {
        let primary = cluster.primary().await?;
        cluster.wait_in_sync(primary, 3).await?;
        let (client, mut checks) = (cluster.nodes[primary].client(), JoinSet::new());
        let switched = tokio::sync::watch::Sender::new(false);
        for scope in ["--database=default", "--database=shop", "--local"].repeat(2) {
            let (url, switched) = (client.url(), switched.subscribe());
            checks.spawn(async move {
                while !*switched.borrow() {
                    // The command's own timeout is ten times as long.
                    let (code, said) = tidegate(&["converge", &url, scope], LIMIT).await?;
                    ensure!(code != 1, "{said}");
                }
                Ok(())
            });
        }
        eventually(async || succeeds(&["switchover", &client.url()]).await).await?;
        switched.send_replace(true);
        checks
            .join_all()
            .await
            .into_iter()
            .collect::<Result<()>>()?;
    }
    Ok(())
}
