//! Leases and probes do not wait for the runtime workers, but notice when those hang.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::Node;
use tidegate_e2e::listed::{LIMIT, run_soon};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::waiting::{Wait, in_time};
use tokio::io::AsyncReadExt;
use tokio::process::{Child, Command};

/// This outlasts a lease and the silence that ends a stream, but is no hang.
const BUSY_FOR: Duration = Duration::from_secs(6);

#[tokio::test]
async fn busy_workers_start_no_epoch_and_fail_no_liveness_probe() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary, before) = trio(dir.path()).await?;
    for busy in [vec![primary], vec![(primary + 1) % 3, (primary + 2) % 3]] {
        let mut pauses = Vec::new();
        for &node in &busy {
            pauses.push(pause_workers(&cluster.nodes[node]).await?);
        }
        tokio::time::sleep(BUSY_FOR).await;
        for &node in &busy {
            ensure!(probe(&cluster.nodes[node], "/livez").await? == 200);
        }
        drop(pauses);
        require_epoch(&mut cluster, primary, before).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_primary_whose_workers_hang_gives_up_its_role_and_fails_its_probes() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary, before) = trio(dir.path()).await?;
    let pause = pause_workers(&cluster.nodes[primary]).await?;
    let wait = Wait::new("a failed liveness probe");
    while probe(&cluster.nodes[primary], "/livez").await? == 200 {
        wait.pause().await?;
    }
    ensure!(probe(&cluster.nodes[primary], "/readyz").await? == 503);
    let successor = cluster.successor(Some(primary)).await?;
    run_soon(&cluster.nodes[successor], "INSERT INTO t VALUES (1)").await?;
    ensure!(epoch(&cluster.nodes[successor]).await? > before);
    drop(pause);
    cluster.wait_ready().await
}

#[tokio::test]
async fn enabling_named_databases_starts_no_epoch() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary, before) = trio(dir.path()).await?;
    let url = cluster.nodes[primary].client().url();
    let (code, said) = tidegate(&["db", "enable", "--url", &url], LIMIT).await?;
    ensure!(code == 0, "{said}");
    require_epoch(&mut cluster, primary, before).await
}

/// Returns a trio that would go on with one copy, its primary and its epoch.
async fn trio(dir: &Path) -> Result<(Managed, usize, u64)> {
    let flags = ["--ack", "1", "--ack-when-alone", "go_on"];
    let mut cluster = Managed::start(dir, &["n1", "n2", "n3"], &flags).await?;
    cluster.wait_ready().await?;
    let primary = cluster.primary().await?;
    cluster.wait_in_sync(primary, 3).await?;
    run_soon(&cluster.nodes[primary], "CREATE TABLE t (v)").await?;
    // A new primary waits for absent replicas in any case.
    tokio::time::sleep(Duration::from_secs(2)).await;
    let first = epoch(&cluster.nodes[primary]).await?;
    Ok((cluster, primary, first))
}

async fn require_epoch(cluster: &mut Managed, primary: usize, before: u64) -> Result<()> {
    run_soon(&cluster.nodes[primary], "INSERT INTO t VALUES (1)").await?;
    cluster.wait_ready().await?;
    cluster.wait_in_sync(primary, 3).await?;
    let after = epoch(&cluster.nodes[primary]).await?;
    let account = cluster.account().await;
    ensure!(after == before, "epoch {before} became {after}\n{account}");
    Ok(())
}

/// The workers go on when the result is dropped.
async fn pause_workers(node: &Node) -> Result<Child> {
    let mut child = Command::new("python3")
        .args(["-c", include_str!("pause_workers.py")])
        .arg(node.pid().context("a process")?.to_string())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    let said = child.stdout.as_mut().context("a pipe")?.read_u8();
    in_time("the pause", said)
        .await?
        .context("this test needs the right to trace its nodes")?;
    Ok(child)
}

async fn probe(node: &Node, path: &str) -> Result<u16> {
    Ok(node.client().health(path).await?.0)
}

async fn epoch(node: &Node) -> Result<u64> {
    let status = node.client().health_json("/status").await?;
    status["epoch"].as_u64().context("an epoch")
}
