//! Copies of a data directory that are started where a listed peer is expected.

use std::path::Path;

use anyhow::{Result, ensure};
use tidegate_e2e::listed::{LIMIT, count, refused, run, started, status, wait_count, wait_state};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::{Node, NodeOptions};
use tidegate_engine::snapshot::restored;

use super::copy_dir;

/// A pair whose second node is gone, and options for a copy of the first one's data in its place.
async fn with_copy(dir: &Path) -> Result<(Node, NodeOptions)> {
    let mut nodes = started(dir, &["n1", "n2"]).await?;
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    run(first, "INSERT INTO t VALUES (1)").await?;
    wait_count(second, 1).await?;
    second.stop_in_order()?;
    first.stop_in_order()?;
    let data = dir.join("copy");
    copy_dir(&first.options().data_dir, &data)?;
    let mut copy = second.options().clone();
    copy.data_dir = data;
    copy.role = "primary".to_owned();
    Ok((nodes.swap_remove(0), copy))
}

/// Waits until the node has something to say of its peer that has these words.
async fn wait_told(node: &mut Node, words: &str) -> Result<()> {
    let client = node.client();
    let what = format!("to say {words}");
    node.wait_for(&what, LIMIT, async || {
        status(&client, "peers").await.contains(words)
    })
    .await
}

#[tokio::test]
async fn a_copy_under_the_same_name_does_not_stop_its_original() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut original, mut options) = with_copy(dir.path()).await?;
    options.id = "n1".to_owned();
    options.extra.clear();
    // The copy is there first, and knows of nobody.
    let mut copy = Node::start(options.clone())?;
    copy.wait_ready(READY_LIMIT).await?;
    run(&copy, "INSERT INTO t VALUES ('in the copy')").await?;
    original.spawn()?;
    original.wait_ready(READY_LIMIT).await?;
    wait_told(&mut original, "also named n1").await?;
    run(&original, "INSERT INTO t VALUES (2)").await?;
    ensure!(original.client().is_ready().await);
    ensure!(count(&original).await? == 2);

    // One that is told of its original does not lead beside it.
    copy.stop()?;
    copy.options_mut().primary = Some(original.options().peer_url());
    copy.spawn()?;
    wait_state(&mut copy, "config_conflict").await?;
    refused(
        &copy,
        &["another node named n1", "give it a node.id of its own"],
    )
    .await?;
    run(&original, "INSERT INTO t VALUES (3)").await?;
    Ok(())
}

#[tokio::test]
async fn a_restored_copy_neither_stops_its_original_nor_leads_beside_it() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut original, mut options) = with_copy(dir.path()).await?;
    let data = options.data_dir.clone();
    tokio::task::spawn_blocking(move || restored::begin_anew(&data)).await??;
    let peers = std::mem::take(&mut options.extra);
    let mut copy = Node::start(options)?;
    copy.wait_ready(READY_LIMIT).await?;
    run(&copy, "INSERT INTO t VALUES ('in the copy')").await?;
    original.spawn()?;
    original.wait_ready(READY_LIMIT).await?;
    wait_told(&mut original, "restored as a separate cluster").await?;
    run(&original, "INSERT INTO t VALUES (2)").await?;
    ensure!(original.client().is_ready().await);

    copy.stop()?;
    copy.options_mut().extra = peers;
    copy.spawn()?;
    wait_state(&mut copy, "config_conflict").await?;
    refused(&copy, &["n1 at", "was restored"]).await?;
    run(&original, "INSERT INTO t VALUES (3)").await?;
    ensure!(count(&original).await? == 3 && count(&copy).await? == 2);
    Ok(())
}
