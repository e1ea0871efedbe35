//! A single node that starts without its data, beside its archive.

use std::ffi::OsString;
use std::fs::DirEntry;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::Node;
use tidegate_e2e::listed::{count, order, run, status};
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::{DEADLINE, Wait};

use super::{archiving, text, wait_archived};

const OPTION: &str = "--backup-restore-if-empty";

pub async fn lose_data(node: &mut Node) -> Result<()> {
    wait_archived(node).await?;
    node.stop()?;
    Ok(std::fs::remove_dir_all(&node.options().data_dir)?)
}

#[tokio::test]
async fn a_node_that_lost_its_data_restores_it_unless_the_archive_is_ambiguous() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[OPTION]).await?;
    let node = &mut nodes[0];
    // The second time, the destination holds two clusters.
    for rows in 1..=2 {
        run(node, "INSERT INTO t VALUES (1)").await?;
        lose_data(node).await?;
        node.spawn()?;
        node.wait_ready(READY_LIMIT).await?;
        ensure!(count(node).await? == rows);
    }

    lose_data(node).await?;
    node.options_mut().extra.retain(|flag| flag != OPTION);
    node.spawn()?;
    ensure!(node.wait_exit().await? == Some(3), "{}", node.log_tail());
    *node = Node::found(node.options().clone())?;
    node.wait_ready(READY_LIMIT).await?;

    // Neither the empty database nor the old one is obviously the right one now.
    // Commits within one second may have the same time.
    tokio::time::sleep(Duration::from_secs(1)).await;
    run(node, "CREATE TABLE other (a)").await?;
    lose_data(node).await?;
    let data = node.options().data_dir.clone();
    let mut words = vec![
        "serve",
        OPTION,
        "--backup-to",
        text(&folder)?,
        "--data-dir",
        text(&data)?,
    ];
    for flag in ["--client-addr", "--peer-addr", "--health-addr"] {
        words.extend([flag, "127.0.0.1:0"]);
    }
    let (code, said) = tidegate(&words, DEADLINE).await?;
    ensure!(
        code == 1 && said.contains("restore --cluster"),
        "{code}: {said}"
    );

    words.extend(["--peer", "n2=http://127.0.0.1:1"]);
    let (code, said) = tidegate(&words, DEADLINE).await?;
    ensure!(
        code == 3 && said.contains("without peers"),
        "{code}: {said}"
    );
    Ok(())
}

#[tokio::test]
async fn a_first_base_backup_that_broke_off_does_not_hide_the_archive_before_it() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[OPTION]).await?;
    let node = &mut nodes[0];
    run(node, "INSERT INTO t VALUES (1)").await?;
    lose_data(node).await?;
    let first = folder.join(only_name(&folder)?);

    // The head of a base backup is written last.
    node.spawn()?;
    node.wait_ready(READY_LIMIT).await?;
    lose_data(node).await?;
    let mut clusters = names(&folder)?.into_iter().map(|name| folder.join(name));
    let second = clusters.find(|cluster| *cluster != first);
    let second = second.context("a second cluster")?;
    remove_head(&second)?;
    node.spawn()?;
    node.wait_ready(READY_LIMIT).await?;
    ensure!(count(node).await? == 1 && node.log().contains("was not finished"));

    // Log segments show that there was a base backup: that is damage.
    run(node, "INSERT INTO t VALUES (2)").await?;
    wait_archived(node).await?;
    run(node, "INSERT INTO t VALUES (3)").await?;
    let third = folder.join(status(&node.client(), "cluster_id").await);
    lose_data(node).await?;
    remove_head(&third)?;
    node.spawn()?;
    let log = dir.path().join("n1.log");
    let refuses = async || {
        std::fs::read_to_string(&log).is_ok_and(|log| log.contains("with `tidegate restore`"))
    };
    let wait = Wait::new("a refusal");
    while !refuses().await {
        wait.pause().await.with_context(|| node.log_tail())?;
    }
    Ok(())
}

/// The directories in a directory.
fn names(dir: &Path) -> Result<Vec<OsString>> {
    let entries = std::fs::read_dir(dir)?.collect::<Result<Vec<_>, _>>()?;
    let dirs = entries.iter().filter(|entry| entry.path().is_dir());
    Ok(dirs.map(DirEntry::file_name).collect())
}

fn only_name(dir: &Path) -> Result<OsString> {
    let mut names = names(dir)?;
    ensure!(names.len() == 1, "{names:?}");
    Ok(names.remove(0))
}

fn remove_head(cluster: &Path) -> Result<()> {
    let bases = cluster.join("base");
    Ok(std::fs::remove_file(
        bases.join(only_name(&bases)?).join("base.json"),
    )?)
}

/// Starts on an empty directory, writes a row after `prepare`, and stops. True when the node has not warned that the
/// archive may lack it; the next start must then have it.
async fn short_life(
    node: &mut Node,
    least: &mut i64,
    prepare: impl AsyncFnOnce(&Node) -> Result<()>,
) -> Result<bool> {
    const DOUBT: &str = "may lack this node's last commits";
    node.spawn()?;
    node.wait_ready(READY_LIMIT).await?;
    let rows = count(node).await?;
    ensure!(
        rows >= *least,
        "{rows} of {least} rows\n{}",
        node.log_tail()
    );
    prepare(node).await?;
    run(node, "INSERT INTO t VALUES (1)").await?;
    let doubts = node.log().matches(DOUBT).count();
    node.stop_in_order()?;
    let is_whole = node.log().matches(DOUBT).count() == doubts;
    *least = rows + i64::from(is_whole);
    std::fs::remove_dir_all(&node.options().data_dir)?;
    Ok(is_whole)
}

#[tokio::test]
async fn a_single_node_that_stops_archives_every_write_or_says_so() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, _) = archiving(dir.path(), &["n1"], &[OPTION]).await?;
    let (node, mut least) = (&mut nodes[0], 0);
    lose_data(node).await?;
    // No upload is due by itself.
    let flags = node.options_mut().extra.iter_mut();
    flags
        .filter(|flag| *flag == "1s")
        .for_each(|every| *every = "60s".to_owned());

    // Before, during and after the first base backup; and drained for longer than a handover of the archive takes.
    for (pause_ms, drains) in [(0, false), (500, false), (1_100, false), (7_000, true)] {
        let prepare = async |node: &Node| {
            ensure!(!drains || order(node, "drain", &[]).await?.0 == 0);
            tokio::time::sleep(Duration::from_millis(pause_ms)).await;
            Ok(())
        };
        // A busy machine may need more than the time that a stop has. Saying so is right, but not each time.
        let mut warnings = 0;
        while !short_life(node, &mut least, prepare).await? {
            warnings += 1;
            ensure!(warnings < 3, "after {pause_ms} ms\n{}", node.log_tail());
        }
    }
    short_life(node, &mut least, async |_| Ok(())).await?;
    Ok(())
}
