//! A node without data founds a cluster only if nothing shows an earlier one.

use std::time::Duration;

use anyhow::{Result, ensure};
use tidegate_e2e::listed::{LIMIT, count, listed, promote, run, status, wait_count, wait_state};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions};

use super::starts::lose_data;
use super::{archiving, restore, text, wait_archived};

const FLAG: &str = "--new-cluster";

/// Requires that the node has exited, and has named its evidence and both ways out.
fn has_refused(node: &Node, evidence: &str) -> Result<()> {
    let said = node.log_tail();
    let last = said.rsplit_once("this node has no data").map(|it| it.1);
    let has_all = |it: &str| {
        [evidence, "tidegate restore", FLAG]
            .iter()
            .all(|words| it.contains(words))
    };
    ensure!(last.is_some_and(has_all), "{said}");
    Ok(())
}

async fn is_refused(node: &mut Node, evidence: &str) -> Result<()> {
    node.spawn()?;
    ensure!(node.wait_exit().await? == Some(3), "{}", node.log_tail());
    has_refused(node, evidence)
}

/// Waits until the node says what it waits for, and requires that it serves nothing.
async fn is_waiting(node: &mut Node, words: &str) -> Result<()> {
    let client = node.client();
    let waits = async || status(&client, "detail").await.contains(words);
    node.wait_for(words, LIMIT, waits).await?;
    ensure!(!client.is_ready().await, "{}", node.log_tail());
    Ok(())
}

#[tokio::test]
async fn a_lone_node_whose_database_file_is_lost_starts_only_when_it_is_told_to() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut node = Node::start(NodeOptions::primary("n1", &dir.path().join("n1"))?)?;
    node.wait_ready(LIMIT).await?;
    run(&node, "CREATE TABLE t AS SELECT 1 AS a").await?;
    node.stop_in_order()?;
    let aside = dir.path().join("aside");
    std::fs::rename(node.database(), &aside)?;
    is_refused(&mut node, "had reached position").await?;
    std::fs::write(node.database(), "")?;
    is_refused(&mut node, "had reached position").await?;

    // The refusals have changed nothing.
    std::fs::rename(&aside, node.database())?;
    node.spawn()?;
    node.wait_ready(LIMIT).await?;
    ensure!(count(&node).await? == 1);

    node.stop_in_order()?;
    std::fs::remove_file(node.database())?;
    node.options_mut().extra.push(FLAG.to_owned());
    node.spawn()?;
    node.wait_ready(LIMIT).await?;
    run(&node, "CREATE TABLE t (a)").await.map(drop)
}

#[tokio::test]
async fn a_lone_node_that_has_lost_its_volume_does_not_start_beside_its_archive() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    let (node, away) = (&mut nodes[0], dir.path().join("away"));
    run(node, "INSERT INTO t VALUES (1)").await?;
    let cluster = status(&node.client(), "cluster_id").await;
    lose_data(node).await?;
    is_refused(node, &cluster).await?;

    // An archive that cannot be read proves nothing.
    std::fs::rename(&folder, &away)?;
    std::fs::write(&folder, "no folder")?;
    node.spawn()?;
    is_waiting(node, "waits until it can read backup.to").await?;
    node.stop_in_order()?;
    std::fs::remove_file(&folder)?;
    std::fs::rename(&away, &folder)?;

    let data = node.options().data_dir.clone();
    restore(&["restore", text(&folder)?, "--data-dir", text(&data)?]).await?;
    node.spawn()?;
    node.wait_ready(LIMIT).await?;
    ensure!(count(node).await? == 1);
    Ok(())
}

#[tokio::test]
async fn an_emptied_primary_waits_for_the_replica_that_has_the_data() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let options = listed(dir.path(), &["n1", "n2"])?;
    // A first start needs only that both nodes run.
    let mut first = Node::start(options[0].clone())?;
    let mut second = Node::start(options[1].clone())?;
    second.wait_ready(LIMIT).await?;
    first.wait_ready(LIMIT).await?;
    run(&first, "CREATE TABLE t AS SELECT 1 AS a").await?;
    wait_count(&mut second, 1).await?;
    second.stop_in_order()?;
    first.stop_in_order()?;
    std::fs::remove_dir_all(&first.options().data_dir)?;
    first.spawn()?;
    is_waiting(&mut first, "waiting for every node").await?;

    second.spawn()?;
    let client = first.client();
    let follows = async || status(&client, "role").await == "replica";
    first.wait_for("to follow", LIMIT, follows).await?;
    wait_state(&mut second, "catching_up").await?;
    // With a copy of the replica's rows, the emptied node would vouch for them as the old primary.
    let is_refused = async || client.readyz_verbose().await.contains("has lost commits");
    first.wait_for("a refusal", LIMIT, is_refused).await?;
    let (code, said) = tidegate_e2e::listed::order(&second, "promote", &[]).await?;
    ensure!(code == 1 && said.contains("the loss is unknown"), "{said}");
    promote(&second, &["--accept-loss", "any"]).await?;
    wait_count(&mut first, 1).await
}

#[tokio::test]
async fn a_managed_cluster_that_has_lost_every_volume_elects_no_empty_primary() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let to = format!("--backup-to={}", text(&dir.path().join("archive"))?);
    let flags = [&to, "--backup-every=1s", "--lease=3s"];
    let mut cluster = Managed::start(dir.path(), &["a1", "a2", "a3"], &flags).await?;
    cluster.wait_ready().await?;
    let primary = cluster.primary().await?;
    let primary = &mut cluster.nodes[primary];
    run(primary, "CREATE TABLE t AS SELECT 1 AS a").await?;
    wait_archived(primary).await?;
    let lost = status(&primary.client(), "cluster_id").await;
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;

    // Nodes of other names may become a shard, although named databases are not enabled yet.
    let mut shard = Managed::start(dir.path(), &["b1", "b2", "b3"], &flags).await?;
    shard.nodes.iter_mut().try_for_each(Node::kill)?;

    for node in &mut cluster.nodes {
        std::fs::remove_dir_all(&node.options().data_dir)?;
        node.spawn()?;
    }
    let wait = Wait::new("the elected member to exit");
    let ended = loop {
        for node in &cluster.nodes {
            let client = node.client().with_patience(Duration::from_secs(1));
            ensure!(!client.is_ready().await, "{}", node.log_tail());
        }
        match cluster.nodes.iter_mut().position(|it| !it.is_running()) {
            Some(ended) => break ended,
            None => wait.pause().await?,
        }
    };
    has_refused(&cluster.nodes[ended], &lost)?;

    for node in &mut cluster.nodes {
        node.kill()?;
        node.options_mut().extra.push(FLAG.to_owned());
        node.spawn()?;
    }
    cluster.wait_ready().await?;
    let primary = &cluster.nodes[cluster.primary().await?];
    run(primary, "CREATE TABLE t (a)").await.map(drop)
}
