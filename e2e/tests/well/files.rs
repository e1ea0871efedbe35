//! Nodes whose files were removed, moved or replaced while they ran.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use tidegate_e2e::client::Outcome;
use tidegate_e2e::listed::{
    LIMIT, count, order, promote, run, started, status, wait_count, wait_state,
};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::{Node, NodeOptions};

use super::copy_dir;

/// No write that is sent later than this is acknowledged.
const NOTICED_WITHIN: Duration = Duration::from_secs(1);

/// What happens to the data directory of a running node.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Taken {
    Database,
    Log,
    Directory,
    /// The same files are there, but others: a volume that was put back.
    Volume,
}

impl Taken {
    fn take(self, data: &Path) -> Result<()> {
        let aside = data.with_extension("aside");
        match self {
            Self::Database => std::fs::remove_file(data.join("tidegate.db"))?,
            Self::Log => std::fs::remove_file(data.join("tidegate.db-wal"))?,
            Self::Directory => std::fs::rename(data, aside)?,
            Self::Volume => {
                std::fs::rename(data, &aside)?;
                copy_dir(&aside, data)?;
            }
        }
        Ok(())
    }
}

/// Writes until a write is refused; gives how long after `taken` the last acknowledged one was sent.
async fn write_until_refused(node: &Node, taken: Instant) -> Result<(Duration, String)> {
    let client = node.client();
    let mut last = Duration::ZERO;
    loop {
        let sent = taken.elapsed();
        match client.execute("INSERT INTO t VALUES (1)", &[]).await {
            Outcome::Acknowledged(_) => last = sent,
            Outcome::Indeterminate(_) => {}
            Outcome::Failed(code, text) if code == "TIDEGATE_FENCED" => return Ok((last, text)),
            other => bail!("{other:?}"),
        }
        ensure!(sent < LIMIT, "it goes on acknowledging writes");
    }
}

#[tokio::test]
async fn a_node_whose_files_are_taken_refuses_writes_within_a_second_and_says_why() -> Result<()> {
    for taken in [Taken::Database, Taken::Log, Taken::Directory, Taken::Volume] {
        let dir = tidegate_e2e::scratch()?;
        let mut node = Node::start(NodeOptions::primary("n1", &dir.path().join("n1"))?)?;
        node.wait_ready(READY_LIMIT).await?;
        run(&node, "CREATE TABLE t (a)").await?;
        run(&node, "INSERT INTO t VALUES (1)").await?;
        let data = node.options().data_dir.clone();
        let file = data.join("tidegate.db").display().to_string();
        taken.take(&data)?;
        let at = Instant::now();
        let (last, text) = write_until_refused(&node, at).await?;
        println!("{taken:?}: the last write was acknowledged after {last:?}");
        ensure!(last <= NOTICED_WITHIN, "{taken:?}: {last:?}");
        ensure!(text.contains(&file), "{text}");
        node.wait_unready(LIMIT).await?;
        let readiness = node.client().readyz_verbose().await;
        ensure!(
            readiness.contains("[-]role failed: io_error:"),
            "{readiness}"
        );
        ensure!(readiness.contains(&file), "{readiness}");
        let (_, metrics) = node.client().health("/metrics").await?;
        ensure!(
            metrics.contains(r#"tidegate_ready{check="role"} 0"#),
            "{metrics}"
        );
        ensure!(
            node.log().contains("writes are refused"),
            "{}",
            node.log_tail()
        );
        let (code, said) = tidegate(&["status", &node.client().health_url()], LIMIT).await?;
        ensure!(code == 1 && said.contains("io_error"), "{code}: {said}");
        let longest = said.lines().map(|line| line.chars().count()).max();
        ensure!(longest <= Some(80.max(file.len() + 2)), "{said}");
        // What it holds can still be saved.
        ensure!(count(&node).await? >= 1);
        if taken == Taken::Directory {
            std::fs::rename(data.with_extension("aside"), &data)?;
            node.wait_ready(LIMIT).await?;
            run(&node, "INSERT INTO t VALUES (2)").await?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_replica_whose_files_are_gone_is_neither_equal_nor_handed_over_to() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    run(first, "INSERT INTO t VALUES (1)").await?;
    wait_count(second, 1).await?;
    // Nothing is written: it notices by itself.
    remove_in_use(&second.options().data_dir)?;
    second.wait_unready(LIMIT).await?;
    wait_state(second, "io_error").await?;
    for node in [&*first, &*second] {
        let client = node.client();
        let (code, said) = tidegate(&["converge", "--url", &client.url()], LIMIT).await?;
        ensure!(code == 2 && !said.contains("equal at"), "{code}: {said}");
    }
    let (code, said) = order(first, "switchover", &["--to", "n2"]).await?;
    ensure!(code == 1 && !said.contains("Nothing is lost"), "{said}");
    let (code, said) = order(second, "promote", &["--accept-loss", "any"]).await?;
    ensure!(code == 1, "{said}");
    run(first, "INSERT INTO t VALUES (2)").await?;
    ensure!(count(first).await? == 2);

    // Started again it begins again.
    second.stop()?;
    second.spawn()?;
    second.wait_ready(READY_LIMIT).await?;
    wait_count(second, 2).await
}

#[tokio::test]
async fn a_primary_whose_files_are_gone_is_replaced_without_loss() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    run(first, "INSERT INTO t VALUES (1)").await?;
    remove_in_use(&first.options().data_dir)?;
    wait_state(first, "io_error").await?;
    let held = count(first).await?;
    let url = first.client().url();
    let (code, said) = tidegate(&["converge", "--url", &url], LIMIT).await?;
    ensure!(code == 2 && said.contains("tidegate.db"), "{code}: {said}");
    let (code, said) = order(first, "switchover", &["--to", "n2"]).await?;
    ensure!(code == 1 && said.contains("Promote another node"), "{said}");
    wait_count(second, held).await?;
    let said = promote(second, &[]).await?;
    ensure!(said.contains("No known loss"), "{said}");
    run(second, "INSERT INTO t VALUES (2)").await?;

    first.stop()?;
    first.spawn()?;
    first.wait_ready(READY_LIMIT).await?;
    ensure!(status(&first.client(), "role").await == "replica");
    wait_count(first, held + 1).await
}

#[tokio::test]
async fn members_replace_a_primary_whose_files_are_gone() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "w"], &["--ack", "1"]).await?;
    cluster.wait_ready().await?;
    let lost = cluster.primary().await?;
    run(&cluster.nodes[lost], "CREATE TABLE t (a)").await?;
    run(&cluster.nodes[lost], "INSERT INTO t VALUES (1)").await?;
    remove_in_use(&cluster.nodes[lost].options().data_dir)?;
    let next = cluster.successor(Some(lost)).await?;
    let next = cluster.nodes.get_mut(next).context("a member with rows")?;
    ensure!(count(next).await? == 1);
    Ok(())
}

/// A running node may write its high-water mark in between.
fn remove_in_use(dir: impl AsRef<std::path::Path>) -> std::io::Result<()> {
    loop {
        match std::fs::remove_dir_all(&dir) {
            Err(error) if error.kind() == std::io::ErrorKind::DirectoryNotEmpty => {}
            removed => return removed,
        }
    }
}
