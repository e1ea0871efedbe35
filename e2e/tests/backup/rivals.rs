//! A plain restore ends on the live history, or there is an alarm until the archive is taken back.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tidegate_backup::destination::{Access, connect};
use tidegate_backup::folder::Folder;
use tidegate_backup::retention;
use tidegate_e2e::listed::{LIMIT, order, promote_offline, run, run_soon};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions};

use super::repairs::{insert, objects, restored_rows, wait_alarm};
use super::{answer, archiving, backup_of, text, wait_archived};

const COMMAND: &str = "tidegate backup take-back";

fn snapshot_of(node: &Node) -> PathBuf {
    node.options().data_dir.with_extension("snapshot")
}

async fn start(nodes: &mut [Node]) -> Result<()> {
    nodes.iter_mut().try_for_each(Node::spawn)?;
    for node in nodes {
        node.wait_ready(LIMIT).await?;
    }
    Ok(())
}

/// Leaves the nodes stopped.
fn snapshot(nodes: &mut [Node]) -> Result<()> {
    nodes.iter_mut().try_for_each(Node::kill)?;
    copy_disks(nodes)
}

/// Lets the nodes go on in their epoch.
fn snapshot_frozen(cluster: &Managed) -> Result<()> {
    let freeze = |on| (0..cluster.nodes.len()).try_for_each(|node| cluster.freeze(node, on));
    freeze(true)?;
    copy_disks(&cluster.nodes)?;
    freeze(false)
}

fn copy_disks(nodes: &[Node]) -> Result<()> {
    for node in nodes {
        let paths = [node.options().data_dir.clone(), snapshot_of(node)];
        ensure!(Command::new("cp").arg("-a").args(paths).status()?.success());
    }
    Ok(())
}

async fn roll_back(nodes: &mut [Node]) -> Result<()> {
    nodes.iter_mut().try_for_each(Node::kill)?;
    for node in &*nodes {
        std::fs::remove_dir_all(&node.options().data_dir)?;
        std::fs::rename(snapshot_of(node), &node.options().data_dir)?;
    }
    start(nodes).await
}

/// Returns the destination of the discarded history.
async fn take_back(node: &Node) -> Result<String> {
    let taken = answer(&["backup", "take-back", &node.client().url()]).await?;
    Ok(taken["discarded"].as_str().context("a place")?.to_owned())
}

async fn wait_green(nodes: &mut [Node]) -> Result<()> {
    for node in nodes {
        let client = node.client();
        let is_green = async || {
            let status = client.health_json("/status").await.unwrap_or_default();
            status["backup"].is_object() && status["backup"]["problem"].is_null()
        };
        node.wait_for("to end the alarm", LIMIT, is_green).await?;
        wait_archived(node).await?;
    }
    Ok(())
}

async fn holds(place: &str, rows: i64, more: &[&str]) -> Result<()> {
    let found = restored_rows(place, more).await?;
    ensure!(found == rows, "{place} gives {found} rows, not {rows}");
    answer(&[&["backup", "verify", "--deep", place], more].concat())
        .await
        .map(drop)
}

async fn switch_over(cluster: &mut Managed) -> Result<usize> {
    let primary = cluster.primary().await?;
    cluster.wait_in_sync(primary, 3).await?;
    let (code, said) = order(&cluster.nodes[primary], "switchover", &[]).await?;
    ensure!(code == 0, "{said}");
    cluster.successor(Some(primary)).await
}

async fn epoch(node: &Node) -> Result<u64> {
    node.client().health_json("/status").await?["epoch"]
        .as_u64()
        .context("an epoch")
}

#[tokio::test]
async fn the_alarm_of_a_rolled_back_trio_outlasts_later_epochs_until_the_archive_is_taken_back()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let folder = dir.path().join("archive");
    let to = text(&folder)?;
    let flags = ["--backup-to", to, "--backup-every=1s", "--lease=3s"];
    let mut cluster = Managed::start(dir.path(), &["a", "b", "c"], &flags).await?;
    let mut primary = cluster.primary().await?;
    cluster.wait_in_sync(primary, 3).await?;
    run_soon(&cluster.nodes[primary], "CREATE TABLE t (a)").await?;
    wait_archived(&mut cluster.nodes[primary]).await?;
    snapshot(&mut cluster.nodes)?;
    start(&mut cluster.nodes).await?;
    for _ in 0..3 {
        primary = switch_over(&mut cluster).await?;
    }
    run_soon(
        &cluster.nodes[primary],
        "INSERT INTO t VALUES (1), (2), (3)",
    )
    .await?;
    wait_archived(&mut cluster.nodes[primary]).await?;
    let archived = epoch(&cluster.nodes[primary]).await?;

    roll_back(&mut cluster.nodes).await?;
    let before = objects(&folder, "/log/")?;
    primary = cluster.primary().await?;
    run_soon(&cluster.nodes[primary], "INSERT INTO t VALUES (4)").await?;
    while epoch(&cluster.nodes[primary]).await? <= archived {
        for node in &mut cluster.nodes {
            wait_alarm(node, COMMAND).await?;
            ensure!(backup_of(node).await?["recoverable_ms"] == 0);
        }
        primary = switch_over(&mut cluster).await?;
    }
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    start(&mut cluster.nodes).await?;
    primary = cluster.primary().await?;
    wait_alarm(&mut cluster.nodes[primary], COMMAND).await?;
    ensure!(objects(&folder, "/log/")? == before);
    refused(
        &cluster.nodes[(primary + 1) % 3],
        "take-back",
        "only a primary",
    )
    .await?;
    let discarded = take_back(&cluster.nodes[primary]).await?;
    wait_green(&mut cluster.nodes).await?;
    holds(to, 1, &[]).await?;
    holds(&discarded, 3, &[]).await
}

#[tokio::test]
async fn a_trio_that_went_back_within_its_epoch_names_the_restore_of_its_lost_commits() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let folder = dir.path().join("archive");
    let to = text(&folder)?;
    let flags = ["--backup-to", to, "--backup-every=1s", "--lease=3s"];
    let mut cluster = Managed::start(dir.path(), &["a", "b", "c"], &flags).await?;
    let primary = cluster.primary().await?;
    cluster.wait_in_sync(primary, 3).await?;
    run_soon(&cluster.nodes[primary], "CREATE TABLE t (a)").await?;
    wait_archived(&mut cluster.nodes[primary]).await?;
    snapshot_frozen(&cluster)?;
    run_soon(
        &cluster.nodes[primary],
        "INSERT INTO t VALUES (1), (2), (3)",
    )
    .await?;
    wait_archived(&mut cluster.nodes[primary]).await?;
    let archived = epoch(&cluster.nodes[primary]).await?.to_string();

    roll_back(&mut cluster.nodes).await?;
    let advice = format!("`tidegate restore --epoch {archived}` gives back");
    let wait = Wait::new("an alarm that names the lost commits");
    'found: loop {
        for node in &cluster.nodes {
            if backup_of(node).await?["problem"]
                .to_string()
                .contains(&advice)
            {
                break 'found;
            }
        }
        wait.pause().await?;
    }
    wait_green(&mut cluster.nodes).await?;

    holds(to, 0, &[]).await?;
    let id = std::fs::read_dir(&folder)?
        .flatten()
        .map(|it| it.file_name())
        .find(|it| it.len() == 32);
    let id = id.context("the cluster's folder")?.to_string_lossy()[..8].to_owned();
    ensure!(restored_rows(to, &["--epoch", &archived, "--cluster", &id]).await? == 3);
    Ok(())
}

async fn refused(node: &Node, command: &str, words: &str) -> Result<()> {
    let (code, said) = tidegate(&["backup", command, &node.client().url()], LIMIT).await?;
    ensure!(code == 1 && said.contains(words), "{code}: {said}");
    Ok(())
}

#[tokio::test]
async fn a_static_pair_that_went_back_an_epoch_raises_the_alarm_and_takes_its_archive_back()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let key = dir.path().join("key");
    std::fs::write(&key, "ab".repeat(32))?;
    let key = ["--backup-key-file", text(&key)?];
    let (mut nodes, folder) = archiving(dir.path(), &["n1", "n2"], &key).await?;
    wait_archived(&mut nodes[0]).await?;
    snapshot(&mut nodes)?;
    promote_offline(nodes[0].options()).await?;
    start(&mut nodes).await?;
    run(&nodes[0], "INSERT INTO t VALUES (1), (2)").await?;
    wait_archived(&mut nodes[0]).await?;
    roll_back(&mut nodes).await?;
    run(&nodes[0], "INSERT INTO t VALUES (3)").await?;
    for node in &mut nodes {
        wait_alarm(node, COMMAND).await?;
    }
    refused(&nodes[0], "base", COMMAND).await?;
    let (_, review) = tidegate(&["doctor", &nodes[0].client().url()], LIMIT).await?;
    ensure!(review.contains("archive_ahead"), "{review}");
    ensure!(!review.contains("seen a base backup"), "{review}");
    let file = dir.path().join("stale.db");
    let words = [
        "restore",
        text(&folder)?,
        "--file",
        text(&file)?,
        key[0],
        key[1],
    ];
    let (code, said) = tidegate(&words, LIMIT).await?;
    ensure!(
        code == 2 && said.contains("warning: archive_ahead"),
        "{said}"
    );

    let discarded = take_back(&nodes[0]).await?;
    wait_green(&mut nodes).await?;
    holds(text(&folder)?, 1, &key).await?;
    holds(&discarded, 2, &key).await?;
    let again = answer(&["backup", "take-back", &nodes[0].client().url()]).await?;
    ensure!(again["archives"] == 0, "{again}");
    Ok(())
}

#[tokio::test]
async fn an_archive_is_not_taken_from_an_idle_clone_until_that_has_stopped() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    wait_archived(&mut nodes[0]).await?;
    snapshot(&mut nodes)?;
    start(&mut nodes).await?;
    insert(&mut nodes[0], 2).await?;
    // The clone goes on from before the base backup that the original watches.
    answer(&["backup", "base", &nodes[0].client().url()]).await?;
    // It would obey that request too, and its own base backup would show it to the original at once.
    for request in objects(&folder, "/renew/")? {
        std::fs::remove_file(request)?;
    }
    let mut options = NodeOptions::primary("n1", &snapshot_of(&nodes[0]))?;
    options.extra.clone_from(&nodes[0].options().extra);
    promote_offline(&options).await?;
    let mut clone = Node::start(options)?;
    clone.wait_ready(LIMIT).await?;
    insert(&mut clone, 1).await?;

    wait_alarm(&mut nodes[0], COMMAND).await?;
    insert(&mut nodes[0], 1).await?;
    ensure!(restored_rows(text(&folder)?, &["--epoch", "1"]).await? == 3);
    refused(&nodes[0], "take-back", "archive_in_use").await?;
    ensure!(restored_rows(text(&folder)?, &[]).await? == 1);
    ensure!(backup_of(&clone).await?["problem"].is_null());
    clone.kill()?;
    let discarded = take_back(&nodes[0]).await?;
    wait_green(&mut nodes).await?;
    holds(text(&folder)?, 3, &[]).await?;
    holds(&discarded, 1, &[]).await
}

fn expire_old(folder: &Path) -> Result<()> {
    let archive = Folder::find_all(&connect(text(folder)?, &Access::default())?)?.remove(0);
    let later = tidegate_engine::clock::now_ms() + 60_000;
    retention::expire(&archive, Duration::from_secs(1), later)?;
    ensure!(!archive.kept().map_err(anyhow::Error::msg)?.is_empty());
    Ok(())
}

#[tokio::test]
async fn a_take_back_is_repeated_after_a_failure_and_undoes_the_retention_of_the_other_history()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    wait_archived(&mut nodes[0]).await?;
    snapshot(&mut nodes)?;
    promote_offline(nodes[0].options()).await?;
    start(&mut nodes).await?;
    let url = nodes[0].client().url();
    for _ in 0..2 {
        run(
            &nodes[0],
            "INSERT INTO t SELECT value FROM generate_series(1, 50)",
        )
        .await?;
        answer(&["backup", "base", &url]).await?;
    }
    answer(&["backup", &url]).await?;
    expire_old(&folder)?;
    roll_back(&mut nodes).await?;
    run(&nodes[0], "INSERT INTO t VALUES (1)").await?;
    wait_alarm(&mut nodes[0], COMMAND).await?;

    let obstacle = folder.join("discarded");
    std::fs::write(&obstacle, "")?;
    refused(&nodes[0], "take-back", "run the command again").await?;
    ensure!(restored_rows(text(&folder)?, &[]).await? == 100);
    std::fs::remove_file(obstacle)?;
    let discarded = take_back(&nodes[0]).await?;
    wait_green(&mut nodes).await?;
    holds(text(&folder)?, 1, &[]).await?;
    holds(&discarded, 100, &[]).await
}

#[tokio::test]
async fn a_primary_supersedes_the_base_backup_of_a_clone_that_stayed_behind_it() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    wait_archived(&mut nodes[0]).await?;
    snapshot(&mut nodes)?;
    start(&mut nodes).await?;
    insert(&mut nodes[0], 2).await?;
    nodes[0].kill()?;
    let flags = std::mem::take(&mut nodes[0].options_mut().extra);
    start(&mut nodes).await?;
    for _ in 0..40 {
        run(&nodes[0], "INSERT INTO t VALUES (1)").await?;
    }
    nodes[0].options_mut().extra = flags;
    for data in [snapshot_of(&nodes[0]), nodes[0].options().data_dir.clone()] {
        nodes[0].kill()?;
        nodes[0].options_mut().data_dir = data;
        start(&mut nodes).await?;
        answer(&["backup", "base", &nodes[0].client().url()]).await?;
        wait_archived(&mut nodes[0]).await?;
    }
    holds(text(&folder)?, 42, &[]).await
}
