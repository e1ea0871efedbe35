//! Nodes that list each other find out who leads, and stop when two of them do.

use anyhow::{Context, Result, ensure};
use tidegate_e2e::client::Outcome;
use tidegate_e2e::listed::{
    LIMIT, count, listed, promote_offline, refused, run, status, wait_count, wait_state,
};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions};

#[tokio::test]
async fn a_replica_finds_the_primary_among_its_peers() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let options = listed(dir.path(), &["n1", "n2", "n3"])?;
    // The replicas come first: nobody leads, and nobody minds.
    let mut third = Node::start(options[2].clone())?;
    let mut second = Node::start(options[1].clone())?;
    wait_state(&mut third, "catching_up").await?;
    let mut first = Node::start(options[0].clone())?;
    first.wait_ready(READY_LIMIT).await?;
    run(&first, "CREATE TABLE t (a)").await?;
    for replica in [&mut second, &mut third] {
        replica.wait_ready(READY_LIMIT).await?;
        run(replica, "INSERT INTO t VALUES (1)").await?;
    }
    ensure!(count(&third).await? == 2);
    let client = first.client();
    let sees_both = async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        status["peers"].as_array().is_some_and(|peers| {
            peers.len() == 2
                && peers.iter().all(|it| {
                    it["reachable"] == true && it["role"] == "replica" && it["problem"].is_null()
                })
        })
    };
    first
        .wait_for("to see both replicas", READY_LIMIT, sees_both)
        .await?;
    Ok(())
}

#[tokio::test]
async fn an_empty_node_told_to_lead_follows_where_the_data_is() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut options = listed(dir.path(), &["n1", "n2"])?;
    options[1].role = "primary".to_owned();
    let mut first = Node::found(options[0].clone())?;
    first.wait_ready(READY_LIMIT).await?;
    run(&first, "CREATE TABLE t (a)").await?;
    let mut second = Node::start(options[1].clone())?;
    second.wait_ready(READY_LIMIT).await?;
    ensure!(status(&second.client(), "role").await == "replica");
    ensure!(
        second
            .log()
            .contains("configured as the primary, but n1 at")
    );
    run(&second, "INSERT INTO t VALUES (1)").await?;
    ensure!(count(&first).await? == 1);
    Ok(())
}

#[tokio::test]
async fn of_two_empty_nodes_told_to_lead_one_follows() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut options = listed(dir.path(), &["n1", "n2"])?;
    options[1].role = "primary".to_owned();
    let mut second = Node::start(options[1].clone())?;
    let mut first = Node::start(options[0].clone())?;
    first.wait_ready(READY_LIMIT).await?;
    second.wait_ready(READY_LIMIT).await?;
    ensure!(status(&first.client(), "role").await == "primary");
    ensure!(status(&second.client(), "role").await == "replica");
    Ok(())
}

#[tokio::test]
async fn two_primaries_that_meet_both_refuse_writes_and_can_be_inspected() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let options = listed(dir.path(), &["n1", "n2", "n3"])?;
    let mut nodes = Vec::new();
    for options in &options {
        nodes.push(Node::found(options.clone())?);
        let node = nodes.last_mut().context("just started")?;
        node.wait_ready(READY_LIMIT).await?;
    }
    run(&nodes[0], "CREATE TABLE t (a)").await?;
    for node in &mut nodes {
        wait_count(node, 0).await?;
        ensure!(node.stop()? == Some(0));
    }
    // Each is promoted while it sees nobody.
    promote_offline(&options[1]).await?;
    promote_offline(&options[2]).await?;
    let [_, second, third] = &mut nodes[..] else {
        unreachable!("three were started");
    };
    second.spawn()?;
    second.wait_ready(READY_LIMIT).await?;
    let mut open = second.client().stream();
    open.execute("BEGIN IMMEDIATE", &[]).await.rows()?;
    open.execute("INSERT INTO t VALUES (1)", &[]).await.rows()?;

    third.spawn()?;
    wait_state(second, "config_conflict").await?;
    wait_state(third, "config_conflict").await?;
    let late = open.execute("COMMIT", &[]).await;
    ensure!(
        matches!(&late, Outcome::Failed(code, _) if code == "TIDEGATE_FENCED"),
        "{late:?}"
    );
    for node in [&mut *second, &mut *third] {
        refused(node, &["n2 (at", "n3 (at", "both opened epoch 2", "Decide"]).await?;
        ensure!(count(node).await? == 0, "something was written");
        ensure!(!node.client().is_ready().await);
        let readiness = node.client().readyz_verbose().await;
        ensure!(
            readiness.contains("[-]role failed: config_conflict:"),
            "{readiness}"
        );
    }
    // Out of sight is not settled.
    third.kill()?;
    let client = second.client();
    second
        .wait_for("to miss the other", LIMIT, async || {
            let status = client.health_json("/status").await.unwrap_or_default();
            let peers = status["peers"].as_array().cloned().unwrap_or_default();
            peers.iter().all(|peer| peer["reachable"] == false)
        })
        .await?;
    refused(second, &["both opened epoch 2"]).await?;
    Ok(())
}

#[tokio::test]
async fn two_nodes_that_each_began_a_cluster_stop_when_they_meet() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut options = listed(dir.path(), &["n1", "n2"])?;
    options[1].role = "primary".to_owned();
    let mut first = Node::found(options[0].clone())?;
    first.wait_ready(READY_LIMIT).await?;
    run(&first, "CREATE TABLE t (a)").await?;
    let with_peers = options[1].extra.clone();
    options[1].extra.clear();
    let mut second = Node::start(options[1].clone())?;
    second.wait_ready(READY_LIMIT).await?;
    run(&second, "CREATE TABLE t (a)").await?;
    // The first one sees the other and stops; the other is told when it looks.
    wait_state(&mut first, "config_conflict").await?;
    refused(
        &first,
        &[
            "are the primaries of two clusters",
            "n1 cluster",
            "correct cluster.peers",
        ],
    )
    .await?;
    second.stop()?;
    second.options_mut().extra = with_peers;
    second.spawn()?;
    // Started again it sees that the first one leads no more, and may lead.
    second.wait_ready(READY_LIMIT).await?;
    ensure!(status(&second.client(), "role").await == "primary");
    let client = second.client();
    second
        .wait_for("to tell of the other cluster", LIMIT, async || {
            let peers = status(&client, "peers").await;
            peers.contains("belongs to another cluster")
        })
        .await
}

#[tokio::test]
async fn a_primary_that_was_replaced_refuses_writes_and_follows_when_it_starts_again() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let options = listed(dir.path(), &["n1", "n2", "n3"])?;
    let mut nodes = Vec::new();
    for options in &options {
        nodes.push(Node::found(options.clone())?);
        let node = nodes.last_mut().context("just started")?;
        node.wait_ready(READY_LIMIT).await?;
    }
    let [first, second, third] = &mut nodes[..] else {
        unreachable!("three were started");
    };
    run(first, "CREATE TABLE t (a)").await?;
    wait_count(second, 0).await?;
    second.stop()?;
    promote_offline(&options[1]).await?;
    second.spawn()?;
    second.wait_ready(READY_LIMIT).await?;
    wait_state(first, "fenced").await?;
    refused(first, &["n1 was replaced", "n2 is the primary in epoch 2"]).await?;
    let old = first.client().execute("SELECT * FROM t", &[]).await;
    ensure!(
        matches!(&old, Outcome::Failed(code, text) if code == "TIDEGATE_FENCED" && text.contains("`any`")),
        "{old:?}"
    );
    let asks_for_any = first.client().with_freshness("any");
    asks_for_any.execute("SELECT * FROM t", &[]).await.rows()?;
    // The third one moves by itself, and what is written there reaches the new primary.
    third.wait_ready(READY_LIMIT).await?;
    run(second, "INSERT INTO t VALUES (1)").await?;
    wait_count(third, 1).await?;
    run(third, "INSERT INTO t VALUES (2)").await?;
    ensure!(count(second).await? == 2);

    first.stop()?;
    first.spawn()?;
    first.wait_ready(READY_LIMIT).await?;
    ensure!(status(&first.client(), "role").await == "replica");
    ensure!(count(first).await? == 2);
    ensure!(!first.log().contains("a snapshot was installed"));
    run(first, "INSERT INTO t VALUES (3)").await?;
    ensure!(count(second).await? == 3);
    Ok(())
}

#[tokio::test]
async fn a_restored_backup_is_not_written_over_what_others_hold() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let options = listed(dir.path(), &["n1", "n2"])?;
    let mut first = Node::found(options[0].clone())?;
    first.wait_ready(READY_LIMIT).await?;
    let mut second = Node::start(options[1].clone())?;
    run(&first, "CREATE TABLE t (a)").await?;
    second.wait_ready(READY_LIMIT).await?;
    first.stop()?;
    let backup = dir.path().join("backup.db");
    std::fs::copy(first.database(), &backup)?;
    first.spawn()?;
    first.wait_ready(READY_LIMIT).await?;
    run(&first, "INSERT INTO t VALUES (1)").await?;
    wait_count(&mut second, 1).await?;
    first.stop()?;
    std::fs::copy(&backup, first.database())?;
    first.spawn()?;
    wait_state(&mut first, "config_conflict").await?;
    refused(&first, &["n2 holds position", "rolled back"]).await?;
    ensure!(count(&second).await? == 1);
    Ok(())
}

#[tokio::test]
async fn a_list_of_peers_that_is_wrong_is_told() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut alone = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    // Its own address under another name, and a name that nobody can resolve.
    let itself = format!("n2={}", alone.peer_url());
    let nowhere = "n3=http://no-such-host.invalid:9070".to_owned();
    alone.extra = ["--peer", &itself, "--peer", &nowhere]
        .map(str::to_owned)
        .to_vec();
    let mut first = Node::found(alone.clone())?;
    first.wait_ready(READY_LIMIT).await?;
    let client = first.client();
    first
        .wait_for("to know itself", LIMIT, async || {
            status(&client, "peers")
                .await
                .contains("is this node itself")
        })
        .await?;

    let mut twin = NodeOptions::primary("n1", &dir.path().join("twin"))?;
    twin.extra = vec!["--peer".to_owned(), format!("n2={}", alone.peer_url())];
    let mut twin = Node::start(twin)?;
    let wait = Wait::new("the twin to end");
    while twin.is_running() {
        wait.pause().await.with_context(|| twin.log_tail())?;
    }
    let said = twin.log();
    ensure!(said.contains("is another node named n1"), "{said}");
    Ok(())
}
