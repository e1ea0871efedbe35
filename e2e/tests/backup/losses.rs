//! The archive has every acknowledged write, or the node says so.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use tidegate_e2e::lab::{self, Disk, Family, Lab};
use tidegate_e2e::listed::{LIMIT, count, order, run, status};
use tidegate_e2e::node::tidegate;
use tidegate_e2e::{Node, NodeOptions};

use super::{answer, archiving, text, wait_archived};

const RESTORES: &str = "--backup-restore-if-empty";

/// The rows of `t` in the archive's latest state.
async fn archived_rows(folder: &Path, dir: &Path) -> Result<i64> {
    let file = dir.join("latest.db");
    std::fs::remove_file(&file).ok();
    let (code, said) = tidegate(&["restore", text(folder)?, "--file", text(&file)?], LIMIT).await?;
    ensure!(matches!(code, 0 | 2), "{said}");
    Ok(rusqlite::Connection::open(file)?
        .query_row("SELECT count(*) FROM t", [], |row| row.get(0))?)
}

#[test]
fn log_segments_and_base_backups_go_on_without_room_for_a_copy() -> Result<()> {
    lab::run(async |dir| {
        let _loopback = Lab::new(dir, Family::V4)?;
        let disk = Disk::mount(&dir.join("n1"), 200)?;
        let (mut nodes, folder) = archiving(dir, &["n1"], &["--backup-base-every=1s"]).await?;
        let node = &mut nodes[0];
        run(
            node,
            "CREATE TABLE large AS SELECT zeroblob(100000) AS v FROM generate_series(1, 80)",
        )
        .await?;
        wait_archived(node).await?;
        disk.fill_but(60 << 20)?;
        let bases = |node: &Node| node.log().matches("a base backup was archived").count();
        let (before, mut rows) = (bases(node), 0);
        while bases(node) < before + 2 {
            run(node, "INSERT INTO t VALUES (1)").await?;
            rows += 1;
            ensure!(rows < 30, "no base backup is taken\n{}", node.log_tail());
            tokio::time::timeout(Duration::from_secs(15), wait_archived(node)).await??;
        }
        node.kill()?;
        ensure!(archived_rows(&folder, dir).await? == rows);
        answer(&["backup", "verify", "--deep", text(&folder)?])
            .await
            .map(drop)
    })
}

#[tokio::test]
async fn a_primary_whose_replica_is_away_archives_while_it_is_drained_and_when_it_stops()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1", "n2"], &[]).await?;
    wait_archived(&mut nodes[1]).await?;
    nodes[1].stop_in_order()?;
    order(&nodes[0], "drain", &[]).await?;
    // Longer than the turns of two uploaders overlap.
    tokio::time::sleep(std::time::Duration::from_secs(6)).await;
    run(&nodes[0], "INSERT INTO t VALUES (1)").await?;
    tokio::time::timeout(Duration::from_secs(15), wait_archived(&mut nodes[0])).await??;
    run(&nodes[0], "INSERT INTO t VALUES (2)").await?;
    nodes[0].stop_in_order()?;
    ensure!(
        archived_rows(&folder, dir.path()).await? == 2,
        "{}",
        nodes[0].log_tail()
    );
    Ok(())
}

#[tokio::test]
async fn overlapping_starts_are_reported_and_earlier_clusters_expire_on_request() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[RESTORES]).await?;
    let old = &mut nodes[0];
    wait_archived(old).await?;
    let first = status(&old.client(), "cluster_id").await;
    let start = async |name: &str, extra: Vec<String>| {
        let mut node = Node::start(NodeOptions {
            extra,
            ..NodeOptions::primary(name, &dir.path().join(name))?
        })?;
        node.wait_ready(LIMIT).await?;
        wait_archived(&mut node).await.map(|()| node)
    };
    let mut new = start("n2", old.options().extra.clone()).await?;
    run(old, "INSERT INTO t VALUES ('old'), ('old')").await?;
    let client = old.client();
    let has_alarm = async || {
        client
            .health("/readyz/backup?verbose")
            .await
            .is_ok_and(|(_, text)| text.contains("superseded"))
    };
    old.wait_for(
        "to say that its commits are not carried over",
        Duration::from_secs(10),
        has_alarm,
    )
    .await?;
    old.stop_in_order()?;
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    run(&new, "INSERT INTO t VALUES ('new')").await?;
    new.stop_in_order()?;
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    let mut next = start("n3", new.options().extra.clone()).await?;
    ensure!(
        next.log().contains(&format!("restore --cluster {first}")),
        "{}",
        next.log_tail()
    );

    let (archive, present) = (text(&folder)?, status(&next.client(), "cluster_id").await);
    let (_, said) = tidegate(&["backup", "list", archive], LIMIT).await?;
    ensure!(said.contains("2 earlier clusters"), "{said}");
    let (code, said) = tidegate(
        &[
            "backup",
            "expire",
            archive,
            "--cluster",
            &first,
            "--cluster",
            &present,
        ],
        LIMIT,
    )
    .await?;
    ensure!(code == 1 && folder.join(&first).exists(), "{said}");
    let expire = [
        "backup",
        "expire",
        archive,
        "--older-than",
        "0s",
        "--dry-run",
    ];
    ensure!(
        answer(&expire).await?.as_array().map(Vec::len) == Some(2) && folder.join(&first).exists()
    );
    answer(&expire[..5]).await?;
    ensure!(
        std::fs::read_dir(&folder)?.count() == 1,
        "something is left of the earlier clusters"
    );
    next.stop_in_order()?;
    ensure!(count(&start("n4", next.options().extra.clone()).await?).await? == 1);
    Ok(())
}
