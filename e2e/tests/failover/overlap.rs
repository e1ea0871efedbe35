//! What clients and replicas see while the primary is held in a sync.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use tidegate_e2e::client::integer;
use tidegate_e2e::lab::Tracer;
use tidegate_e2e::listed::{LIMIT, count, run, run_soon, status, stop_and_compare, wait_count};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{signal, tidegate};
use tidegate_e2e::paths::contains;
use tidegate_e2e::skipped::skip;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions, Outcome};
use tokio::task::JoinHandle;

const MARK: &str = "the-row-of-the-held-commit";
const COPY: &str = "/admin/v1/copy";
const UNREADY_COPY: &str = "/admin/v1/copy?unready";
const IN_DOUBT: &str = "a last commit that its primary lacks";
const LOG: &str = "tidegate.db-wal";
const HOLD: &str = "delay_enter=600s";

/// Two members and a witness, with an empty table `t`.
struct Cluster {
    primary: Node,
    replica: Node,
    witness: Node,
    _dir: TempDir,
}

impl Cluster {
    async fn start() -> Result<Self> {
        let dir = tidegate_e2e::scratch()?;
        let mut all = Managed::start(dir.path(), &["n1", "n2", "w"], &[]).await?;
        all.wait_ready().await?;
        let at = all.primary().await?;
        all.wait_in_sync(at, 2).await?;
        let mut this = Self {
            primary: all.nodes.remove(at),
            replica: all.nodes.remove(0),
            witness: all.nodes.remove(0),
            _dir: dir,
        };
        run_soon(&this.primary, "CREATE TABLE probe (a)").await?;
        run_soon(&this.primary, "CREATE TABLE t (v)").await?;
        wait_count(&mut this.replica, 0).await?;
        this.wait_offering(true).await?;
        Ok(this)
    }

    /// Commits until ten commits in a row are not offered early, or until one is.
    async fn wait_offering(&self, is_wanted: bool) -> Result<()> {
        until("the offers to change", async || {
            let before = offers(&self.primary).await?;
            for _ in 0..10 {
                run_soon(&self.primary, "INSERT INTO probe VALUES (1)").await?;
            }
            Ok((offers(&self.primary).await? > before) == is_wanted)
        })
        .await
    }

    /// Returns once the replica's log has a commit in whose sync the primary is held.
    async fn hold(&self) -> Result<Option<(Tracer, JoinHandle<Outcome>)>> {
        let Some(tracer) = trace_syncs(&self.primary, LOG, HOLD) else {
            return Ok(None);
        };
        let (write, log) = (
            insert(&self.primary),
            self.replica.database().with_file_name(LOG),
        );
        until("the replica to write the row", async || {
            Ok(contains(&log, MARK))
        })
        .await?;
        Ok(Some((tracer, write)))
    }

    /// The cluster must take a write, and end with equal copies.
    async fn finish(mut self) -> Result<()> {
        let sql = "REPLACE INTO t (rowid, v) VALUES (9, 'last')";
        until("a write", async || {
            Ok(run(&self.primary, sql).await.is_ok())
        })
        .await?;
        for node in [&mut self.primary, &mut self.replica] {
            node.wait_ready(LIMIT).await?;
        }
        stop_and_compare(&mut [&mut self.replica, &mut self.primary])
    }
}

async fn until(what: &str, mut is_so: impl AsyncFnMut() -> Result<bool>) -> Result<()> {
    let wait = Wait::for_rows(what);
    while !is_so().await? {
        wait.pause().await?;
    }
    Ok(())
}

fn trace_syncs(node: &Node, file: &str, effect: &str) -> Option<Tracer> {
    let file = node.database().with_file_name(file);
    let tracer = Tracer::attach(
        node.pid().expect("it runs"),
        &file,
        "fsync,fdatasync",
        effect,
    );
    if tracer.is_none() {
        skip("it takes strace, and the right to attach it");
    }
    tracer
}

fn insert(node: &Node) -> JoinHandle<Outcome> {
    let (client, sql) = (node.client(), format!("INSERT INTO t VALUES ('{MARK}')"));
    tokio::spawn(async move { client.execute(&sql, &[]).await })
}

async fn offers(node: &Node) -> Result<u64> {
    let (_, metrics) = node.client().health("/metrics").await?;
    let found = metrics
        .lines()
        .find_map(|it| it.split_once("\"overlap\"} "));
    Ok(found.map_or("0", |it| it.1).parse()?)
}

/// The node may refuse or stay silent, but must not show the row, except in a file that warns of it.
async fn require_hidden(node: &Node) -> Result<()> {
    let client = node.client().with_patience(Duration::from_secs(1));
    let shown = tokio::join!(
        client.execute("SELECT v FROM t", &[]),
        client.get(COPY),
        client.get(UNREADY_COPY)
    );
    let file = shown.2.unwrap_or_default().1;
    ensure!(!file.contains(MARK) || file.contains(IN_DOUBT));
    let shown = format!("{:?} {:?}", shown.0, shown.1);
    ensure!(!shown.contains(MARK), "{shown}");
    Ok(())
}

/// Runs `backup --file`. Returns the number of rows in the file's `t`, and what the command said.
async fn export(node: &Node) -> Result<(i64, String)> {
    let dir = tidegate_e2e::scratch()?;
    let (file, url) = (dir.path().join("saved.db"), node.client().url());
    let (code, said) =
        tidegate(&["backup", &url, "--file", &file.to_string_lossy()], LIMIT).await?;
    ensure!(code == 0, "{said}");
    let saved = rusqlite::Connection::open(file)?;
    let rows = saved.query_row("SELECT count(*) FROM t", [], |row| row.get(0))?;
    Ok((rows, said))
}

#[tokio::test]
async fn a_lone_survivor_serves_if_its_last_commit_was_confirmed() -> Result<()> {
    let mut cluster = Cluster::start().await?;
    insert(&cluster.primary).await?.rows()?;
    for node in [
        &mut cluster.witness,
        &mut cluster.replica,
        &mut cluster.primary,
    ] {
        node.kill()?;
    }
    for node in [&mut cluster.replica, &mut cluster.primary] {
        // The first start must leave the record as good as it was.
        for _ in 0..2 {
            node.spawn()?;
            wait_count(node, 1).await?;
            let (rows, said) = export(node).await?;
            ensure!(rows == 1 && !said.contains(IN_DOUBT), "{said}");
            node.kill()?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_commit_is_shown_to_nobody_until_the_primary_has_synced() -> Result<()> {
    let mut cluster = Cluster::start().await?;
    let Some((tracer, write)) = cluster.hold().await? else {
        return Ok(());
    };
    ensure!(count(&cluster.primary).await? == 0);
    ensure!(count(&cluster.replica).await? == 0);
    require_hidden(&cluster.replica).await?;
    ensure!(!write.is_finished());
    drop(tracer);
    write.await?.rows()?;
    wait_count(&mut cluster.replica, 1).await?;
    ensure!(cluster.replica.client().get(COPY).await?.1.contains(MARK));
    cluster.finish().await
}

#[tokio::test]
async fn a_replica_undoes_the_commit_when_its_stream_ends() -> Result<()> {
    for restarts in [false, true] {
        let mut cluster = Cluster::start().await?;
        let Some((tracer, write)) = cluster.hold().await? else {
            return Ok(());
        };
        // Without the witness, no new epoch overwrites the undone commit.
        cluster.witness.kill()?;
        signal(cluster.primary.pid().context("it runs")?, "KILL")?;
        drop(tracer);
        cluster.primary.kill()?;
        ensure!(!write.await?.is_acknowledged());
        require_hidden(&cluster.replica).await?;
        if restarts {
            cluster.replica.stop()?;
            cluster.replica.spawn()?;
        }
        cluster.witness.spawn()?;
        let client = cluster.replica.client();
        until("the replica to lead", async || {
            Ok(status(&client, "role").await == "primary")
        })
        .await?;
        cluster.primary.spawn()?;
        run_soon(&cluster.replica, "INSERT INTO probe VALUES (2)").await?;
        ensure!(count(&cluster.replica).await? == 0);
        std::mem::swap(&mut cluster.primary, &mut cluster.replica);
        cluster.finish().await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_killed_replica_neither_shows_the_commit_nor_fences_the_primary() -> Result<()> {
    let mut cluster = Cluster::start().await?;
    let before = cluster.primary.client().health_json("/status").await?;
    let Some((tracer, _write)) = cluster.hold().await? else {
        return Ok(());
    };
    cluster.replica.kill()?;
    cluster.replica.spawn()?;
    let client = cluster.replica.client();
    until("the replica to open its database", async || {
        let said = client.health_json("/status").await.unwrap_or_default();
        Ok(said["applied_seq"].as_u64() > Some(0))
    })
    .await?;
    require_hidden(&cluster.replica).await?;
    let (rows, said) = export(&cluster.replica).await?;
    ensure!(rows == 1 && said.contains(IN_DOUBT), "{said}");
    drop(tracer);
    wait_count(&mut cluster.replica, 1).await?;
    until("the replica to give a copy", async || {
        Ok(client.get(COPY).await?.1.contains(MARK))
    })
    .await?;
    run_soon(&cluster.primary, "INSERT INTO probe VALUES (2)").await?;
    let after = cluster.primary.client().health_json("/status").await?;
    ensure!(
        after["role"] == "primary" && after["epoch"] == before["epoch"],
        "{after}"
    );
    cluster.finish().await
}

#[tokio::test]
async fn a_failed_sync_ends_the_primary() -> Result<()> {
    let mut cluster = Cluster::start().await?;
    let Some(tracer) = trace_syncs(&cluster.primary, LOG, "error=EIO") else {
        return Ok(());
    };
    ensure!(!insert(&cluster.primary).await?.is_acknowledged());
    until("the primary to end", async || {
        Ok(!cluster.primary.is_running())
    })
    .await?;
    drop(tracer);
    require_hidden(&cluster.replica).await?;
    cluster.primary.kill()?;
    cluster.primary.spawn()?;
    cluster.finish().await
}

#[tokio::test]
async fn nothing_is_offered_while_failover_is_paused() -> Result<()> {
    let cluster = Cluster::start().await?;
    let url = cluster.primary.client().url();
    for (order, is_offering) in [("pause", false), ("resume", true)] {
        let (code, said) = tidegate(&["members", order, "--url", &url], LIMIT).await?;
        ensure!(code == 0, "{said}");
        cluster.wait_offering(is_offering).await?;
    }
    Ok(())
}

#[tokio::test]
async fn reads_are_answered_while_a_checkpoint_syncs() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    options.extra.push("--checkpoint-bytes=160KiB".to_owned());
    let mut node = Node::start(options)?;
    node.wait_ready(LIMIT).await?;
    run_soon(&node, "CREATE TABLE t (v)").await?;
    let Some(_tracer) = trace_syncs(&node, "tidegate.db", HOLD) else {
        return Ok(());
    };
    let (client, file) = (node.client(), node.database());
    let fill = "INSERT INTO t SELECT zeroblob(3000) FROM generate_series(1, ?)";
    tokio::spawn(async move { client.execute(fill, &[integer(100)]).await });
    until("the checkpoint to write", async || {
        Ok(file.metadata()?.len() > 100 * 4096)
    })
    .await?;
    for _ in 0..20 {
        ensure!(count(&node).await? == 100);
    }
    Ok(())
}
