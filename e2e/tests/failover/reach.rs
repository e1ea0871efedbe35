//! Members that have moved, have lost their disk, or were removed while they were down.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use tempfile::TempDir;
use tidegate_e2e::listed::{LIMIT, order, run_soon, started, wait_count};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{free_port, tidegate};
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions};

async fn trio(dir: &TempDir) -> Result<Managed> {
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &["--ack=1"]).await?;
    cluster.wait_ready().await?;
    run_soon(&cluster.nodes[0], "CREATE TABLE t AS SELECT 1 AS a").await?;
    Ok(cluster)
}

async fn members(via: &Node, words: &[&str]) -> Result<(i32, String)> {
    tidegate(
        &[&["members"], words, &["--url", &via.client().url()]].concat(),
        LIMIT,
    )
    .await
}

async fn change(via: &Node, words: &[&str]) -> Result<()> {
    let (code, said) = members(via, words).await?;
    ensure!(code == 0, "members {words:?}: {said}");
    Ok(())
}

/// Starts a voter that lists these nodes, and that no node lists.
async fn add(dir: &TempDir, name: &str, listed: &[&Node]) -> Result<Node> {
    let mut options = NodeOptions::primary(name, &dir.path().join(name))?;
    options.role = "data".to_owned();
    options.extra = vec!["--mode=managed".to_owned(), "--ack=1".to_owned()];
    options.know(&listed.iter().map(|node| node.options()).collect::<Vec<_>>());
    let mut node = Node::start(options)?;
    let client = node.client();
    node.wait_for("to listen", LIMIT, async || {
        client.get("/version").await.is_ok()
    })
    .await?;
    change(listed[0], &["add", name, &node.options().peer_url()]).await?;
    change(listed[0], &["promote", name]).await?;
    Ok(node)
}

/// What a node says of a member.
async fn seen(by: &Node, name: &str) -> Result<Value> {
    let status = by.client().health_json("/status").await?;
    let members = status["control"]["members"].as_array().context("members")?;
    Ok(members
        .iter()
        .find(|member| member["node"] == name)
        .cloned()
        .unwrap_or_default())
}

fn move_peer_port(node: &mut Node) -> Result<()> {
    node.stop_in_order()?;
    node.options_mut().ports[1] = free_port()?;
    node.spawn()
}

#[tokio::test]
async fn a_member_that_no_majority_can_dial_neither_coordinates_nor_leads() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster =
        Managed::start(dir.path(), &["n1", "n2", "n3", "n4", "n5"], &["--ack=1"]).await?;
    cluster.wait_ready().await?;
    run_soon(&cluster.nodes[0], "CREATE TABLE probe (a)").await?;
    ensure!(cluster.primary().await? == 0);
    cluster.wait_in_sync(0, 5).await?;
    move_peer_port(&mut cluster.nodes[1])?;
    // No election could ask it what it holds, so none may depend on it.
    let has_left = async {
        while !members(&cluster.nodes[1], &[])
            .await?
            .1
            .contains("no majority can dial n2")
        {
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        // It may have joined again before it knew, and needs a probe to say so.
        tokio::time::sleep(Duration::from_secs(3)).await;
        cluster.wait_in_sync(0, 4).await
    };
    let left = tokio::time::timeout(Duration::from_secs(30), has_left).await;
    ensure!(
        seen(&cluster.nodes[2], "n2").await?["coordinates"] == false,
        "n2 coordinates"
    );
    left??;
    cluster.nodes[0].kill()?;
    cluster.first_write(&[2], Instant::now()).await.map(drop)
}

#[tokio::test]
async fn a_moved_member_gets_its_new_address_although_the_others_list_the_old_one() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = trio(&dir).await?;
    move_peer_port(&mut cluster.nodes[2])?;
    let (client, url) = (
        cluster.nodes[2].client(),
        cluster.nodes[2].options().peer_url(),
    );
    cluster.nodes[2]
        .wait_for("to listen", LIMIT, async || {
            client.get("/version").await.is_ok()
        })
        .await?;
    change(&cluster.nodes[0], &["add", "n3", &url]).await?;
    let wait = Wait::new("n3 to lead at its new address");
    while order(&cluster.nodes[0], "switchover", &["--to", "n3"])
        .await?
        .0
        != 0
    {
        if let Err(expired) = wait.pause().await {
            bail!("{expired}\n{}", cluster.account().await);
        }
    }
    run_soon(&cluster.nodes[1], "INSERT INTO t VALUES (2)").await?;
    while seen(&cluster.nodes[1], "n3").await?["url"] != url {
        if let Err(expired) = wait.pause().await {
            bail!("{expired}\n{}", cluster.account().await);
        }
    }
    let client = cluster.nodes[1].client();
    let is_listed_once = async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        let peers = status["peers"].as_array().into_iter().flatten();
        peers
            .filter(|it| it["node"] == "n3")
            .map(|it| it["url"].as_str())
            .eq([Some(url.as_str())])
    };
    cluster.nodes[1]
        .wait_for("to list n3 once", LIMIT, is_listed_once)
        .await
}

#[tokio::test]
async fn a_member_with_an_empty_disk_rejoins_through_peers_that_do_not_coordinate() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let cluster = trio(&dir).await?;
    let mut others = Vec::new();
    for node in &cluster.nodes {
        if seen(node, &node.options().id).await?["coordinates"] == false {
            others.push(node);
        }
    }
    let mut n4 = add(&dir, "n4", &others).await?;
    n4.kill()?;
    std::fs::remove_dir_all(&n4.options().data_dir)?;
    n4.spawn()?;
    n4.wait_well(Duration::from_secs(20)).await?;

    // Nobody that it lists runs any more, and it has moved.
    n4.kill()?;
    std::fs::remove_dir_all(&n4.options().data_dir)?;
    n4.options_mut().extra.truncate(2);
    n4.options_mut()
        .extra
        .extend(["--peer=a=http://127.0.0.1:1", "--peer=b=http://127.0.0.1:2"].map(str::to_owned));
    n4.options_mut().ports[1] = free_port()?;
    n4.spawn()?;
    let client = n4.client();
    n4.wait_for("to listen", LIMIT, async || {
        client.get("/version").await.is_ok()
    })
    .await?;
    change(others[0], &["add", "n4", &n4.options().peer_url()]).await?;
    wait_count(&mut n4, 1).await
}

#[tokio::test]
async fn a_member_that_was_removed_while_it_was_down_holds_no_log_and_does_not_campaign()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = trio(&dir).await?;
    let mut n4 = add(&dir, "n4", &[&cluster.nodes[0], &cluster.nodes[1]]).await?;
    n4.stop_in_order()?;
    change(&cluster.nodes[0], &["demote", "n4"]).await?;
    cluster.nodes[0].stop_in_order()?;
    cluster.successor(Some(0)).await?;
    change(&cluster.nodes[1], &["remove", "n4"]).await?;
    cluster.nodes[0].spawn()?;
    cluster.wait_ready().await?;
    cluster.wait_in_sync(1, 3).await?;
    let (code, said) = order(&cluster.nodes[1], "switchover", &["--to", "n1"]).await?;
    ensure!(code == 0, "{said}");
    let client = cluster.nodes[0].client();
    let has_two = async || {
        let lag = client.health_json("/lag").await.unwrap_or_default();
        lag["replicas"]
            .as_array()
            .is_some_and(|all| all.len() == 2 && all.iter().all(|r| r["node"] != "n4"))
    };
    cluster.nodes[0]
        .wait_for("to drop the slot of n4", Duration::from_secs(10), has_two)
        .await?;

    n4.spawn()?;
    let client = n4.client();
    let knows = async || {
        client.health_json("/status").await.unwrap_or_default()["control"]["removed"] == true
    };
    n4.wait_for("to learn of its removal", LIMIT, knows).await?;
    let vote = async || {
        tokio::time::sleep(Duration::from_secs(2)).await;
        std::fs::read(n4.options().data_dir.join("control/vote"))
    };
    ensure!(vote().await? == vote().await?, "its term keeps rising");
    Ok(())
}

#[tokio::test]
async fn a_node_with_the_data_of_another_cluster_is_not_added() -> Result<()> {
    let (dir, other) = (tidegate_e2e::scratch()?, tidegate_e2e::scratch()?);
    let cluster = trio(&dir).await?;
    let mut n5 = started(other.path(), &["n5"]).await?.remove(0);
    n5.stop_in_order()?;
    n5.options_mut().role = "data".to_owned();
    n5.options_mut().extra.push("--mode=managed".to_owned());
    n5.options_mut()
        .know(&[cluster.nodes[0].options(), cluster.nodes[1].options()]);
    n5.spawn()?;
    wait_count(&mut n5, 0).await?;
    let (code, said) = members(&cluster.nodes[0], &["add", "n5", &n5.options().peer_url()]).await?;
    ensure!(
        code == 1 && said.contains("holds the data of cluster"),
        "{said}"
    );
    Ok(())
}
