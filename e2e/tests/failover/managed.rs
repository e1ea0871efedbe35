//! Clusters that decide by majority who leads: real processes, killed and frozen under load.

mod handover;
mod outside;

use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use tidegate_e2e::listed::{LIMIT, count, run, run_soon, started, status, wait_count};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::managed::drill::{Drill, Fault};
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions};
use tidegate_proto::peer::v1::ControlMessage;
use tidegate_proto::peer::v1::control_client::ControlClient;

/// These tests know which epoch comes next. With such a lease nobody is replaced for being held up a
/// second by whatever else runs here.
const CALM: [&str; 2] = ["--lease", "4s"];
/// The same, with writes that wait for a replica.
const CALM_ACK_1: [&str; 4] = ["--lease", "4s", "--ack", "1"];
/// Writes wait for the other copy, but not when it is lost.
const GOES_ON: [&str; 4] = ["--ack", "1", "--ack-when-alone", "go_on"];

async fn order(node: &Node, arguments: &[&str]) -> Result<(i32, String)> {
    let url = node.client().url();
    let mut all = arguments.to_vec();
    all.extend(["--url", &url]);
    tidegate(&all, LIMIT).await
}

#[tokio::test]
async fn members_and_status_say_who_is_down_and_that_the_quorum_is_lost() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &CALM).await?;
    cluster.wait_ready().await?;
    cluster.nodes[1].kill()?;
    cluster.nodes[2].kill()?;
    let url = cluster.nodes[0].client().url();
    for (command, exit) in [("members", 0), ("status", 1)] {
        let says = async || {
            let (code, said) = tidegate(&[command, "--url", &url], LIMIT)
                .await
                .unwrap_or_default();
            let is_told = said.contains("from n1: n2, n3") && said.contains("no quorum: 1 of 3");
            is_told && code == exit
        };
        cluster.nodes[0].wait_for(command, LIMIT, says).await?;
    }
    Ok(())
}

#[tokio::test]
async fn members_replace_a_dead_primary_and_hand_over_without_loss() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &CALM_ACK_1).await?;
    cluster.wait_ready().await?;
    let first = cluster.primary().await?;
    run(&cluster.nodes[first], "CREATE TABLE t (a)").await?;
    run(&cluster.nodes[(first + 1) % 3], "INSERT INTO t VALUES (1)").await?;
    let (code, said) = order(&cluster.nodes[(first + 1) % 3], &["members"]).await?;
    ensure!(
        code == 0 && said.contains("primary") && said.contains("n3"),
        "{said}"
    );

    cluster.nodes[first].kill()?;
    let second = cluster.primary().await?;
    ensure!(second != first);
    let third = 3 - first - second;
    run_soon(&cluster.nodes[third], "INSERT INTO t VALUES (2)").await?;
    cluster.nodes[first].spawn()?;
    cluster.wait_ready().await?;
    ensure!(status(&cluster.nodes[first].client(), "role").await == "replica");
    wait_count(&mut cluster.nodes[first], 2).await?;

    let name = cluster.nodes[first].options().id.clone();
    let (code, said) = order(&cluster.nodes[third], &["switchover", "--to", &name]).await?;
    ensure!(
        code == 0 && said.contains(&format!("{name} is the primary in epoch")),
        "{said}"
    );
    println!("{said}");
    ensure!(cluster.primary().await? == first);
    run_soon(&cluster.nodes[second], "INSERT INTO t VALUES (3)").await?;
    ensure!(count(&cluster.nodes[first]).await? == 3);
    let (code, said) = order(&cluster.nodes[first], &["history", "--output", "json"]).await?;
    let history: Value = serde_json::from_str(said.trim())?;
    let epochs = history["epochs"].as_array().into_iter().flatten();
    let mut primaries: Vec<_> = epochs.map(|epoch| epoch["node"].as_str()).collect();
    // On a busy machine the same node can be elected again.
    primaries.dedup();
    let expected = [first, second, first].map(|at| Some(cluster.nodes[at].options().id.as_str()));
    ensure!(code == 0 && primaries == expected, "{said}");
    cluster.wait_ready().await?;
    let (code, said) = converge(&cluster.nodes[first], &[]).await?;
    ensure!(code == 0, "{said}");
    cluster.check_history().await?;
    Ok(())
}

#[tokio::test]
async fn a_member_whose_disk_was_lost_is_let_in_again_and_has_a_vote() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "w"], &CALM).await?;
    cluster.wait_ready().await?;
    let leader = cluster.primary().await?;
    run(&cluster.nodes[leader], "CREATE TABLE t (a)").await?;
    run(&cluster.nodes[leader], "INSERT INTO t VALUES (1)").await?;
    for lost in [2, 1 - leader] {
        let node = &mut cluster.nodes[lost];
        node.kill()?;
        std::fs::remove_dir_all(&node.options().data_dir)?;
        node.spawn()?;
        node.wait_ready(LIMIT).await?;
    }
    wait_count(&mut cluster.nodes[1 - leader], 1).await?;
    cluster.wait_in_sync(leader, 2).await?;
    // Both votes are of new members now.
    cluster.nodes[leader].kill()?;
    ensure!(cluster.primary().await? == 1 - leader);
    run(&cluster.nodes[1 - leader], "INSERT INTO t VALUES (2)").await?;
    let (code, said) = order(&cluster.nodes[2], &["members", "--output", "json"]).await?;
    let members: Value = serde_json::from_str(said.trim())?;
    ensure!(
        code == 0 && members["members"].as_array().map(Vec::len) == Some(3),
        "{said}"
    );
    Ok(())
}

#[tokio::test]
async fn a_new_member_takes_the_vote_of_one_that_left() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &CALM_ACK_1).await?;
    cluster.wait_ready().await?;
    run(&cluster.nodes[0], "CREATE TABLE t (a)").await?;
    let (code, said) = order(&cluster.nodes[0], &["forget", "n3"]).await?;
    ensure!(code == 1 && said.contains("stop it first"), "{said}");

    let mut fourth = NodeOptions::primary("n4", &dir.path().join("n4"))?;
    fourth.role = "data".to_owned();
    fourth.extra = ["--mode", "managed"].map(String::from).into();
    fourth.extra.extend(CALM_ACK_1.map(String::from));
    let (stays, leaves) = cluster.nodes.split_at_mut(2);
    for node in stays {
        fourth.know(&[node.options()]);
        node.stop()?;
        ensure!(!node.log().contains("ERROR"), "{}", node.log());
        node.options_mut().know(&[&fourth]);
        node.spawn()?;
        node.wait_well(LIMIT).await?;
    }
    leaves[0].kill()?;
    cluster.nodes[2] = Node::start(fourth)?;
    cluster.nodes[2].wait_well(LIMIT).await?;
    let asked = cluster.nodes[0].client();
    let forget = async || {
        let order = ["forget", "n3", "--url", &asked.url()];
        let told = tidegate(&order, LIMIT).await;
        told.is_ok_and(|(code, said)| code == 0 && said.contains("n4 has its vote"))
    };
    // Not before the primary has left it out of those that may hold answered writes.
    cluster.nodes[0]
        .wait_for("to forget n3", LIMIT, forget)
        .await?;

    let leader = cluster.primary().await?;
    cluster.wait_in_sync(leader, 3).await?;
    cluster.nodes[leader].kill()?;
    ensure!(cluster.primary().await? != leader);
    cluster.nodes[leader].spawn()?;
    cluster.wait_ready().await?;
    run(&cluster.nodes[2], "INSERT INTO t VALUES (1)").await?;
    Ok(())
}

#[tokio::test]
async fn a_replica_whose_promise_came_to_nothing_follows_again() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "w"], &CALM_ACK_1).await?;
    cluster.wait_ready().await?;
    let leader = cluster.primary().await?;
    run(&cluster.nodes[leader], "CREATE TABLE probe (a)").await?;
    // The member that asks for this promise is lost before anybody else hears of it.
    let replica = cluster.nodes[1 - leader].options().peer_url();
    let mut replica = ControlClient::connect(replica).await?;
    let message = |question: Value| ControlMessage {
        body: question.to_string().into_bytes(),
        ..ControlMessage::default()
    };
    let who = replica
        .ask(message(json!({"Meet": {"name": "n9"}})))
        .await?;
    let who: Value = serde_json::from_slice(&who.into_inner().body)?;
    let seal = json!({"to": who["id"], "call": {"Seal": {"epoch": 50}}});
    let word = replica.lease(message(seal)).await?;
    let word: Value = serde_json::from_slice(&word.into_inner().body)?;
    ensure!(word["promised"] == 50, "{word}");
    cluster.first_write(&[leader], Instant::now()).await?;
    cluster.wait_ready().await?;
    ensure!(status(&cluster.nodes[leader].client(), "epoch").await == "50");
    Ok(())
}

#[tokio::test]
async fn a_leader_of_the_consensus_whose_disk_hangs_does_not_keep_others_from_choosing()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &CALM).await?;
    cluster.wait_ready().await?;
    let primary = cluster.primary().await?;
    run(&cluster.nodes[primary], "CREATE TABLE probe (a)").await?;
    // Or nobody else may lead, because only the primary is known to hold what was answered.
    cluster.wait_in_sync(primary, 3).await?;
    let members = status(&cluster.nodes[primary].client(), "control").await;
    let members: Value = serde_json::from_str(&members)?;
    let members = members["members"].as_array().cloned().unwrap_or_default();
    let leads = |member: &Value| member["coordinates"] == true;
    let hangs = members.iter().position(leads).context("a leader")?;
    // Opening a pipe waits for its other end, as a disk does that hangs.
    let promise = cluster.nodes[hangs].options().data_dir.join("control");
    let made = Command::new("mkfifo")
        .arg(promise.join("promise.new"))
        .status()?;
    ensure!(made.success());
    // It has the others promise, and then cannot do so itself.
    let to = cluster.nodes[(primary + 1) % 3].options().id.clone();
    let url = cluster.nodes[hangs].client().url();
    tokio::spawn(async move {
        let order = ["switchover", "--to", &to, "--url", &url];
        tidegate(&order, LIMIT).await
    });
    let other = &mut cluster.nodes[(hangs + 1) % 3];
    let client = other.client();
    let before = status(&client, "epoch").await;
    let begins = async || status(&client, "epoch").await != before;
    other.wait_for("a new epoch", LIMIT, begins).await?;
    cluster.first_write(&[0, 1, 2], Instant::now()).await?;
    Ok(())
}

#[tokio::test]
async fn a_cluster_that_lost_its_majority_begins_anew_with_what_is_left() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(
        dir.path(),
        &["n1", "n2", "n3"],
        &["--ack", "2", "--lease", "4s"],
    )
    .await?;
    cluster.wait_ready().await?;
    let primary = cluster.primary().await?;
    run(&cluster.nodes[primary], "CREATE TABLE t (a)").await?;
    run(&cluster.nodes[primary], "INSERT INTO t VALUES (1)").await?;
    // The last by name, so that an empty one would lead if data did not count.
    for (node, lost) in cluster.nodes.iter_mut().zip(["", "", "control"]) {
        node.kill()?;
        std::fs::remove_dir_all(node.options().data_dir.join(lost))?;
    }
    for node in &mut cluster.nodes {
        node.spawn()?;
    }
    ensure!(cluster.primary().await? == 2);
    for node in &mut cluster.nodes {
        wait_count(node, 1).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_static_pair_and_a_witness_become_a_managed_cluster_that_keeps_its_rows() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    run(&nodes[0], "INSERT INTO t VALUES (1), (2)").await?;
    wait_count(&mut nodes[1], 2).await?;
    let mut witness = NodeOptions::primary("w", &dir.path().join("w"))?;
    witness.know(&[nodes[0].options(), nodes[1].options()]);
    for node in &mut nodes {
        node.stop()?;
        node.options_mut().know(&[&witness]);
        node.options_mut().role = "data".to_owned();
    }
    witness.role = "witness".to_owned();
    witness
        .extra
        .extend(["--mode", "managed"].map(String::from));
    for node in &mut nodes {
        let extra = &mut node.options_mut().extra;
        extra.extend(["--mode", "managed"].map(String::from));
        node.spawn()?;
    }
    nodes.push(Node::start(witness)?);
    let mut cluster = Managed {
        nodes,
        with_rows: 2,
    };
    let leader = cluster.primary().await?;
    ensure!(count(&cluster.nodes[leader]).await? == 2);
    cluster.wait_ready().await?;
    run(&cluster.nodes[1 - leader], "INSERT INTO t VALUES (3)").await?;
    // Not by accident a static one again.
    let node = &mut cluster.nodes[leader];
    node.stop()?;
    let extra = &mut node.options_mut().extra;
    extra.truncate(extra.len() - 2);
    node.options_mut().role = "primary".to_owned();
    node.spawn()?;
    let wait = Wait::new("the node to end");
    while node.is_running() {
        wait.pause().await?;
    }
    ensure!(node.log_tail().contains("belongs to a managed cluster"));
    Ok(())
}

#[tokio::test]
async fn an_imported_database_begins_the_cluster_whatever_its_node_is_called() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("old.db");
    let old = rusqlite::Connection::open(&file)?;
    old.execute_batch("CREATE TABLE t (a); INSERT INTO t VALUES (1), (2)")?;
    drop(old);
    let (from, to) = (file.display(), dir.path().join("n2"));
    let (from, to) = (from.to_string(), to.display().to_string());
    let (code, said) = tidegate(&["import", &from, "--data-dir", &to], LIMIT).await?;
    ensure!(code == 0, "{said}");
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &CALM).await?;
    ensure!(cluster.primary().await? == 1, "an empty node leads");
    for node in &mut cluster.nodes {
        wait_count(node, 2).await?;
    }
    Ok(())
}

#[tokio::test]
async fn three_nodes_lose_nothing_answered_whatever_becomes_of_their_primary() -> Result<()> {
    let drill = Drill {
        name: "three nodes, killed and frozen",
        members: &["n1", "n2", "n3"],
        ack: "1",
        goes_on: false,
        faults: Fault::OF_PROCESSES,
        seed: 1,
    };
    drill.on_loopback(tidegate_e2e::scratch()?.path()).await
}

#[tokio::test]
async fn two_nodes_and_a_witness_lose_nothing_answered_either() -> Result<()> {
    let drill = Drill {
        name: "two nodes and a witness, killed and frozen",
        members: &["n1", "n2", "w"],
        ack: "1",
        goes_on: false,
        faults: Fault::OF_PROCESSES,
        seed: 2,
    };
    drill.on_loopback(tidegate_e2e::scratch()?.path()).await
}

#[tokio::test]
async fn two_nodes_and_a_witness_that_go_on_alone_lose_nothing_answered_either() -> Result<()> {
    let drill = Drill {
        name: "two nodes and a witness, going on alone",
        members: &["n1", "n2", "w"],
        ack: "1",
        goes_on: true,
        faults: Fault::OF_PROCESSES,
        seed: 4,
    };
    drill.on_loopback(tidegate_e2e::scratch()?.path()).await
}

#[tokio::test]
async fn what_one_copy_answered_alone_no_other_leads_without() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "w"], &GOES_ON).await?;
    cluster.wait_ready().await?;
    let first = cluster.primary().await?;
    let other = 1 - first;
    let client = cluster.nodes[first].client();
    let has_copies = async || {
        client
            .health("/readyz/copies")
            .await
            .is_ok_and(|it| it.0 == 200)
    };
    cluster.nodes[first]
        .wait_for_rows("to have a copy", READY_LIMIT, has_copies)
        .await?;
    run(&cluster.nodes[first], "CREATE TABLE t (a)").await?;
    run(&cluster.nodes[first], "CREATE TABLE probe (a)").await?;
    run(&cluster.nodes[first], "INSERT INTO t VALUES (1)").await?;
    ensure!(client.health("/readyz/copies").await?.0 == 200);

    cluster.nodes[other].kill()?;
    let paused = cluster.first_write(&[first], Instant::now()).await?;
    println!("alone after {paused:?}");
    run(&cluster.nodes[first], "INSERT INTO t VALUES (2)").await?;
    let (code, told) = client.health("/readyz/copies").await?;
    ensure!(
        code == 503 && told.contains("this disk alone holds the last"),
        "{told}"
    );
    ensure!(client.health("/readyz").await?.0 == 200, "only an alarm");
    let (_, metrics) = client.health("/metrics").await?;
    let counted = metrics.contains("\ntidegate_answered_alone_total 2\n");
    ensure!(counted, "{metrics}");

    // The one that is back lacks what was answered.
    cluster.nodes[first].kill()?;
    cluster.nodes[other].spawn()?;
    let objects = async || {
        let logs = [other, 2].map(|node| cluster.nodes[node].log_tail());
        let name = &cluster.nodes[first].options().id;
        let objection = format!("{name} may hold acknowledged writes");
        logs.iter().any(|log| log.contains(&objection))
    };
    let wait = Wait::new("an objection");
    while !objects().await {
        if let Err(expired) = wait.pause().await {
            bail!("{expired}\n{}", cluster.account().await);
        }
    }
    ensure!(cluster.nodes[other].client().health("/primary").await?.0 != 200);
    cluster.nodes[first].spawn()?;
    ensure!(cluster.primary().await? == first);
    cluster.wait_ready().await?;
    cluster.wait_in_sync(first, 2).await?;
    ensure!(client.health("/readyz/copies").await?.0 == 200);

    // Level again, it may be chosen.
    cluster.nodes[first].kill()?;
    ensure!(cluster.primary().await? == other);
    run_soon(&cluster.nodes[other], "INSERT INTO t VALUES (3)").await?;
    ensure!(count(&cluster.nodes[other]).await? == 3);
    Ok(())
}

#[tokio::test]
async fn primaries_that_hand_over_under_load_lose_nothing() -> Result<()> {
    let drill = Drill {
        name: "three nodes, handed over",
        members: &["n1", "n2", "n3"],
        ack: "1",
        goes_on: false,
        faults: &[Fault::HandedOver; 3],
        seed: 3,
    };
    drill.on_loopback(tidegate_e2e::scratch()?.path()).await
}
