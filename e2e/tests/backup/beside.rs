//! Restored copies beside the cluster they came from, and beside each other: everybody knows whom to follow.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use tidegate_e2e::listed::{
    LIMIT, count, listed, refused, run, started, status, wait_count, wait_state,
};
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, Pair};

use crate::{answer, text};

#[tokio::test]
async fn a_restored_copy_in_the_place_of_a_peer_neither_stops_its_original_nor_feeds_it()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2", "n3"]).await?;
    run(&nodes[0], "INSERT INTO t VALUES (1)").await?;
    wait_count(&mut nodes[1], 1).await?;
    let (folder, restored) = (dir.path().join("backups"), dir.path().join("restored"));
    let url = nodes[1].client().url();
    answer(&["backup", &url, "--to", text(&folder)?]).await?;
    nodes[1].stop()?;
    let mut options = nodes[1].options().clone();
    let peers = std::mem::take(&mut options.extra);
    options.data_dir = restored.clone();
    options.role = "primary".to_owned();

    // With its configuration it is known what runs there.
    let file = dir.path().join("node.toml");
    let known = nodes[0].options().peer_url();
    let data = restored.display();
    std::fs::write(
        &file,
        format!(
            "[node]\nid = \"n2\"\ndata_dir = \"{data}\"\n[cluster]\npeers = [\"n1={known}\"]\n"
        ),
    )?;
    let words = ["restore", text(&folder)?, "--config", text(&file)?];
    let (code, said) = tidegate(&words, DEADLINE).await?;
    ensure!(
        code == 1 && said.contains("n1 at") && !restored.exists(),
        "{code}: {said}"
    );

    answer(&["restore", text(&folder)?, "--data-dir", text(&restored)?]).await?;
    let mut copy = Node::start(options)?;
    copy.wait_ready(READY_LIMIT).await?;
    run(&copy, "INSERT INTO t VALUES ('in the copy')").await?;
    // A replica that finds both has one that it belongs to.
    nodes[2].stop()?;
    nodes[2].spawn()?;
    nodes[2].wait_ready(READY_LIMIT).await?;
    let client = nodes[0].client();
    nodes[0]
        .wait_for("to know it", LIMIT, async || {
            status(&client, "peers")
                .await
                .contains("restored as a separate cluster")
        })
        .await?;
    run(&nodes[0], "INSERT INTO t VALUES (2)").await?;
    wait_count(&mut nodes[2], 2).await?;
    ensure!(nodes[0].client().is_ready().await && count(&copy).await? == 2);
    let rows = run(&nodes[2], "SELECT count(*) FROM t WHERE a = 'in the copy'").await?;
    ensure!(rows[0][0]["value"] == "0", "{rows:?}");

    // Told of its original it does not lead beside it.
    copy.stop()?;
    copy.options_mut().extra = peers;
    copy.spawn()?;
    wait_state(&mut copy, "config_conflict").await?;
    refused(&copy, &["was restored"]).await?;
    run(&nodes[0], "INSERT INTO t VALUES (3)").await?;
    wait_count(&mut nodes[2], 3).await
}

/// A backup of three rows, and so many databases that were restored from it.
async fn restored(dir: &Path, ids: &[&str]) -> Result<Vec<PathBuf>> {
    let setup = ["CREATE TABLE t (a)", "INSERT INTO t VALUES (1), (2), (3)"];
    let pair = Pair::start(&setup.map(str::to_owned), &[]).await?;
    let folder = dir.join("backups");
    let url = pair.primary.client().url();
    answer(&["backup", &url, "--to", text(&folder)?]).await?;
    let mut all = Vec::new();
    for id in ids {
        let data = dir.join(id);
        answer(&["restore", text(&folder)?, "--data-dir", text(&data)?]).await?;
        all.push(data);
    }
    Ok(all)
}

#[tokio::test]
async fn of_copies_restored_on_all_nodes_one_leads_and_the_others_follow_once_they_are_empty()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let ids = ["n1", "n2", "n3"];
    let data = restored(dir.path(), &ids).await?;
    let mut nodes = Vec::new();
    for options in listed(dir.path(), &ids)? {
        nodes.push(Node::start(options)?);
    }
    nodes[0].wait_ready(READY_LIMIT).await?;
    for node in &mut nodes[1..] {
        wait_state(node, "config_conflict").await?;
        let detail = status(&node.client(), "detail").await;
        ensure!(detail.contains("an empty one"), "{detail}");
    }
    run(&nodes[0], "INSERT INTO t VALUES (4)").await?;
    for (node, data) in nodes.iter_mut().zip(data).skip(1) {
        ensure!(count(node).await? == 3, "fed with what is not its own");
        node.stop()?;
        std::fs::remove_dir_all(data)?;
        node.spawn()?;
        node.wait_ready(READY_LIMIT).await?;
        wait_count(node, 4).await?;
    }
    let (code, said) = converge(&nodes[0], &[]).await?;
    ensure!(code == 0, "{said}");
    Ok(())
}

#[tokio::test]
async fn two_copies_of_one_backup_are_two_clusters() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let ids = ["n1", "n2"];
    restored(dir.path(), &ids).await?;
    let mut nodes = Vec::new();
    for mut options in listed(dir.path(), &ids)? {
        // Neither is told of the other.
        options.extra.clear();
        options.role = "primary".to_owned();
        nodes.push(Node::start(options)?);
    }
    for (node, rows) in nodes.iter_mut().zip([1, 2]) {
        node.wait_ready(READY_LIMIT).await?;
        for _ in 0..rows {
            run(node, "INSERT INTO t VALUES (4)").await?;
        }
    }
    let (first, second) = (nodes[0].client(), nodes[1].client());
    let (ours, theirs) = (
        status(&first, "cluster_id").await,
        status(&second, "cluster_id").await,
    );
    ensure!(ours != theirs, "both are {ours}");
    // The second one hears of the first: it does not lead beside it, and keeps its rows.
    nodes[1].stop()?;
    let known = nodes[0].options().clone();
    nodes[1].options_mut().know(&[&known]);
    nodes[1].spawn()?;
    wait_state(&mut nodes[1], "config_conflict").await?;
    refused(&nodes[1], &[]).await?;
    run(&nodes[0], "INSERT INTO t VALUES (4)").await?;
    ensure!(count(&nodes[0]).await? == 5 && count(&nodes[1]).await? == 5);
    Ok(())
}
