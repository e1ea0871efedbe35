//! Whole databases travel over links that break.

use anyhow::{Result, ensure};
use serde_json::json;
use tempfile::TempDir;
use tidegate_e2e::node::{Node, NodeOptions};
use tidegate_e2e::proxy::{Conditions, Proxy};

use crate::backup::{command, fails};
use crate::{LIMIT, create, eventually, lone, order, pair, run, wait_rows};

pub(crate) const BYTES: u64 = 3_200_000;
pub(crate) const INTERRUPTED: &str = "a snapshot was interrupted";

/// Imported rows are in no change log, so a replica needs a snapshot of them.
pub(crate) fn file(dir: &TempDir) -> Result<String> {
    let path = dir.path().join("in.db");
    let rows = ["(randomblob(400000))"; 8].join(",");
    let sql = format!("CREATE TABLE t (v); INSERT INTO t VALUES {rows}");
    rusqlite::Connection::open(&path)?.execute_batch(&sql)?;
    Ok(path.display().to_string())
}

async fn imported(dir: &TempDir) -> Result<Node> {
    let data = dir.path().join("n1");
    command(&format!(
        "import {} --data-dir {}",
        file(dir)?,
        data.display()
    ))
    .await?;
    let mut node = Node::start(NodeOptions::primary("n1", &data)?)?;
    node.wait_ready(LIMIT).await?;
    Ok(node)
}

/// Starts a replica whose connections all end after a sixth of the database.
async fn replica(primary: &Node, dir: &TempDir, link: Conditions) -> Result<(Node, Proxy)> {
    let proxy = Proxy::start(primary.options().ports[1]).await?;
    proxy.set(Conditions {
        reply_bytes_max: Some(BYTES / 6),
        ..link
    });
    let mut options = NodeOptions::replica_of(primary.options(), "n2", &dir.path().join("n2"))?;
    options.primary = Some(proxy.url());
    Ok((Node::start(options)?, proxy))
}

/// Starts a replica, and cuts its whole link after the first of these connections.
async fn cut_off(primary: &Node, dir: &TempDir) -> Result<(Node, Proxy)> {
    let (node, proxy) = replica(primary, dir, Conditions::slow(BYTES / 4)).await?;
    eventually(async || {
        ensure!(node.log().contains(INTERRUPTED), "{}", node.log_tail());
        Ok(())
    })
    .await?;
    proxy.set(Conditions::loud());
    Ok((node, proxy))
}

async fn wait_released(source: &Node) -> Result<()> {
    eventually(async || {
        let pid = source.pid().unwrap_or_default();
        for entry in std::fs::read_dir(format!("/proc/{pid}/fd"))? {
            let file = std::fs::read_link(entry?.path())?.display().to_string();
            ensure!(!file.contains("outgoing"), "{file} is kept");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_snapshot_goes_on_where_its_connection_broke() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let primary = imported(&dir).await?;
    let (mut node, proxy) = replica(&primary, &dir, Conditions::default()).await?;
    crate::backup::insert(&primary.client()).await?;
    node.wait_ready(LIMIT).await?;
    wait_rows(&node.client(), 9).await?;
    ensure!(node.log().matches(INTERRUPTED).count() >= 5);
    ensure!(proxy.bytes().1 < 2 * BYTES, "{:?}", proxy.bytes());
    wait_released(&primary).await
}

#[tokio::test]
async fn a_snapshot_begins_again_after_a_restart_of_either_side() -> Result<()> {
    for restarts_source in [true, false] {
        let dir = tidegate_e2e::scratch()?;
        let mut primary = imported(&dir).await?;
        let (mut node, proxy) = cut_off(&primary, &dir).await?;
        crate::backup::insert(&primary.client()).await?;
        let restarted = if restarts_source {
            &mut primary
        } else {
            &mut node
        };
        restarted.stop_in_order()?;
        restarted.spawn()?;
        proxy.heal();
        node.wait_ready(LIMIT).await?;
        wait_rows(&node.client(), 9).await?;
        wait_released(&primary).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_kept_snapshot_gives_way_to_another_replica() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let primary = imported(&dir).await?;
    let (mut first, proxy) = cut_off(&primary, &dir).await?;
    let options = NodeOptions::replica_of(primary.options(), "n3", &dir.path().join("n3"))?;
    Node::start(options)?.wait_ready(LIMIT).await?;
    proxy.heal();
    first.wait_ready(LIMIT).await?;
    wait_rows(&first.client(), 8).await
}

#[tokio::test]
async fn the_snapshot_of_an_idle_named_database_outlasts_an_outage() -> Result<()> {
    let (primary, dir) = lone(&["--databases-idle=1s"]).await?;
    let client = primary.client();
    command(&format!(
        "db import a {} --url {}",
        file(&dir)?,
        client.url()
    ))
    .await?;
    let (mut node, proxy) = cut_off(&primary, &dir).await?;
    // A database that is used later has closed by the end of the outage.
    order(&client, "create", json!({"name": "b"})).await?;
    crate::wait_closed(&client, "b").await?;
    proxy.heal();
    node.wait_ready(LIMIT).await?;
    wait_rows(&node.client().in_database("a"), 8).await?;
    ensure!(
        !primary.log().contains("a snapshot was not sent"),
        "{}",
        primary.log()
    );
    ensure!(!node.log().contains("no snapshot"), "{}", node.log());
    crate::wait_closed(&client, "a").await?;
    wait_released(&primary).await
}

#[tokio::test]
async fn an_import_is_limited_by_the_disk_and_ends_when_its_file_changes() -> Result<()> {
    let (node, dir) = lone(&[]).await?;
    let (path, proxy) = (file(&dir)?, Proxy::start(node.options().ports[0]).await?);
    let line = format!("db import a {path} --url {}", proxy.url());
    let sparse = std::fs::File::options().write(true).open(&path)?;
    sparse.set_len(1100 << 20)?;
    let change = eventually(async || {
        ensure!(proxy.bytes().0 > BYTES, "the upload has not begun");
        Ok(sparse.set_modified(std::time::UNIX_EPOCH)?)
    });
    let (outcome, changed) = tokio::join!(command(&line), change);
    fails(outcome, "it is in use").and(changed)?;
    sparse.set_len(15 << 40)?;
    fails(command(&line).await, "MiB free")?;
    ensure!(crate::listed(&node.client(), "a").await.is_err());
    Ok(())
}

#[tokio::test]
async fn a_replica_reports_the_progress_of_a_fork_until_it_ends() -> Result<()> {
    let pair = pair(&[]).await?;
    let (primary, replica) = (pair.primary.client(), pair.replica.client());
    let shop = create(&primary, "shop").await?;
    run(&shop, "INSERT INTO t VALUES (1, zeroblob(900000))").await?;
    let path = "/admin/v1/progress?name=copy";
    // A fork can end between two looks.
    eventually(async || {
        let body = json!({"name": "copy", "from": "shop"});
        let (mut fork, mut seen) = (Box::pin(order(&primary, "fork", body)), String::new());
        let forked = loop {
            tokio::select! {
                forked = &mut fork => break forked,
                answer = replica.get(path) => seen.push_str(&answer?.1),
            }
        };
        forked?;
        order(&primary, "drop", json!({"name": "copy"})).await?;
        ensure!(
            seen.contains(" s left") || seen.contains(", for "),
            "{seen}"
        );
        Ok(())
    })
    .await?;
    ensure!(replica.get(path).await?.1 == r#"{"progress":null}"#);
    Ok(())
}
