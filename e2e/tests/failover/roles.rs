//! Roles by hand: promotion, its opposite, draining, and what a kill in the middle leaves.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use tidegate_e2e::Node;
use tidegate_e2e::client::as_integer;
use tidegate_e2e::listed::{
    LIMIT, count, order, promote, promote_offline, run, started, status, stop_and_compare,
    wait_count, wait_state,
};
use tidegate_e2e::node::converge;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::rng::Rng;
use tidegate_engine::snapshot::quarantine;
use tidegate_proto::peer::v1::ControlMessage;
use tidegate_proto::peer::v1::control_client::ControlClient;

/// A trigger, so that a promotion has something to wake.
const TRIGGER: [&str; 2] = [
    "CREATE TABLE fired (a)",
    "CREATE TRIGGER fire AFTER INSERT ON t BEGIN INSERT INTO fired VALUES (new.a); END",
];

async fn fired(node: &Node) -> Result<i64> {
    let rows = run(node, "SELECT count(*) FROM fired").await?;
    as_integer(&rows[0][0]).context("an integer")
}

#[tokio::test]
async fn a_replica_is_promoted_when_its_primary_is_dead_and_everybody_follows_it() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2", "n3"]).await?;
    let [first, second, third] = &mut nodes[..] else {
        unreachable!("three were started");
    };
    for statement in TRIGGER {
        run(first, statement).await?;
    }
    run(first, "INSERT INTO t VALUES (1)").await?;
    for node in [&mut *second, &mut *third] {
        wait_count(node, 1).await?;
    }
    let (code, said) = order(second, "promote", &["--accept-loss", "any"]).await?;
    ensure!(
        code == 1 && said.contains("is the primary in epoch 1 and is reachable"),
        "{said}"
    );
    let (code, said) = order(first, "promote", &[]).await?;
    ensure!(
        code == 1 && said.contains("is already the primary"),
        "{said}"
    );

    first.kill()?;
    let pid = second.pid();
    let said = promote(second, &["--accept-loss", "any"]).await?;
    ensure!(
        said.contains("n2 is the primary in epoch 2. The loss is unknown"),
        "{said}"
    );
    ensure!(
        second.pid() == pid && second.is_running(),
        "in the same process"
    );
    second.wait_ready(READY_LIMIT).await?;
    run(second, "INSERT INTO t VALUES (2)").await?;
    ensure!(fired(second).await? == 2, "triggers woke once");
    // The other replica follows, and forwards to the new one.
    third.wait_ready(READY_LIMIT).await?;
    wait_count(third, 2).await?;
    run(third, "INSERT INTO t VALUES (3)").await?;
    ensure!(count(second).await? == 3 && fired(third).await? == 3);

    // What everybody has needs no snapshot.
    first.spawn()?;
    first.wait_ready(READY_LIMIT).await?;
    ensure!(status(&first.client(), "role").await == "replica");
    ensure!(!first.log().contains("a snapshot was installed"));
    run(first, "INSERT INTO t VALUES (4)").await?;
    for node in [&mut *first, &mut *second, &mut *third] {
        wait_count(node, 4).await?;
    }
    let (code, said) = converge(second, &[]).await?;
    ensure!(code == 0, "{said}");
    let (code, said) = order(third, "history", &["--output", "json"]).await?;
    let history: Value = serde_json::from_str(said.trim())?;
    ensure!(
        code == 0 && history["epochs"].as_array().map(Vec::len) == Some(2),
        "{said}"
    );
    let last = &history["epochs"][1];
    ensure!(last["node"] == "n2" && last["epoch"] == 2, "{said}");
    let why = last["why"].as_str().unwrap_or_default();
    ensure!(why.contains("promotion; the loss is unknown"), "{why}");
    let (code, said) = order(third, "history", &[]).await?;
    ensure!(
        code == 0 && said.contains("promotion; the loss is unknown"),
        "{said}"
    );
    stop_and_compare(&mut [second, first, third])
}

#[tokio::test]
async fn a_promotion_that_may_lose_something_is_refused_until_it_is_accepted() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2", "n3"]).await?;
    let [first, second, third] = &mut nodes[..] else {
        unreachable!("three were started");
    };
    second.kill()?;
    run(first, "INSERT INTO t VALUES (1)").await?;
    wait_count(third, 1).await?;
    first.kill()?;
    second.spawn()?;
    let client = second.client();
    second
        .wait_for("to hear of n3", LIMIT, async || {
            let peers = status(&client, "peers").await;
            let is_open = count_of(&client, "t").await == Some(0);
            is_open && peers.contains(r#""role":"replica""#)
        })
        .await?;
    for refused in [&[][..], &["--accept-loss", "5"], &["--dry-run"]] {
        let (code, said) = order(second, "promote", refused).await?;
        let expected = i32::from(refused != ["--dry-run"]);
        ensure!(code == expected, "{code}: {said}");
        ensure!(said.contains("the loss is unknown"), "{said}");
        ensure!(
            said.contains("n3, at") && said.contains("more changes"),
            "{said}"
        );
        ensure!(status(&client, "role").await == "replica");
        ensure!(status(&client, "epoch").await == "1");
    }
    // The one that holds more knows of no change that it lacks.
    let said = promote(third, &["--accept-loss", "any"]).await?;
    ensure!(
        said.contains("n3 is the primary in epoch 2") && !said.contains("more changes"),
        "{said}"
    );
    second.wait_ready(READY_LIMIT).await?;
    wait_count(second, 1).await?;
    // Taking any loss is taken at its word.
    run(third, "INSERT INTO t VALUES (2)").await?;
    second.stop()?;
    third.kill()?;
    second.spawn()?;
    second
        .wait_for("to be up", LIMIT, async || {
            count_of(&client, "t").await.is_some()
        })
        .await?;
    let said = promote(second, &["--accept-loss", "any"]).await?;
    ensure!(said.contains("n2 is the primary in epoch 3"), "{said}");
    Ok(())
}

#[tokio::test]
async fn a_primary_steps_down_and_another_is_promoted_without_loss() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    let (code, said) = order(second, "demote", &[]).await?;
    ensure!(
        code == 1 && said.contains("n2 is already a replica"),
        "{said}"
    );
    for row in 0..50 {
        run(first, &format!("INSERT INTO t VALUES ({row})")).await?;
    }
    let (code, said) = order(first, "demote", &[]).await?;
    ensure!(code == 0 && said.contains("n1 stepped down"), "{said}");
    ensure!(status(&first.client(), "role").await == "replica");
    let refused = first
        .client()
        .execute("INSERT INTO t VALUES (99)", &[])
        .await;
    ensure!(!refused.is_acknowledged(), "{refused:?}");
    // It does not lead again by itself.
    first.kill()?;
    first.spawn()?;
    let client = first.client();
    first
        .wait_for("to be a replica again", LIMIT, async || {
            status(&client, "role").await == "replica"
        })
        .await?;
    ensure!(first.log().contains("and stepped down"));
    // What n2 lacks yet it still gets from the one that stepped down.
    wait_count(second, 50).await?;
    let said = promote(second, &[]).await?;
    ensure!(
        said.contains("n2 is the primary in epoch 2. No known loss"),
        "{said}"
    );
    first.wait_ready(READY_LIMIT).await?;
    second.wait_ready(READY_LIMIT).await?;
    run(first, "INSERT INTO t VALUES (50)").await?;
    ensure!(count(second).await? == 51);
    ensure!(!first.log().contains("a snapshot was installed"));
    // And back again.
    let (code, said) = order(second, "demote", &[]).await?;
    ensure!(code == 0, "{said}");
    let said = promote(first, &[]).await?;
    ensure!(said.contains("n1 is the primary in epoch 3"), "{said}");
    run(first, "INSERT INTO t VALUES (51)").await?;
    second.wait_ready(READY_LIMIT).await?;
    wait_count(second, 52).await?;
    stop_and_compare(&mut [first, second])
}

#[tokio::test]
async fn a_primary_hands_over_to_a_replica_under_load_and_nothing_is_lost() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    let client = nodes[0].client();
    let writing = tokio::spawn(async move {
        let mut written = 0;
        // Until writes end, whatever they are answered then.
        while client
            .execute("INSERT INTO t VALUES (1)", &[])
            .await
            .is_acknowledged()
        {
            written += 1;
        }
        written
    });
    let replica = nodes[1].client();
    nodes[1]
        .wait_for_rows("to have rows", LIMIT, async || {
            count_of(&replica, "t").await.is_some_and(|rows| rows > 100)
        })
        .await?;
    let (code, said) = order(&nodes[0], "switchover", &["--to", "n3"]).await?;
    ensure!(code == 1 && said.contains("n3 is not among"), "{said}");
    let (code, said) = order(&nodes[0], "switchover", &["--to", "n2"]).await?;
    ensure!(
        code == 0 && said.contains("n2 is the primary in epoch 2. Nothing is lost"),
        "{said}"
    );
    println!("{said}");
    let written = writing.await?;
    let held = count(&nodes[1]).await?;
    ensure!(held >= written, "{written} were answered, {held} are there");
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    first.wait_ready(READY_LIMIT).await?;
    run(first, "INSERT INTO t VALUES (2)").await?;
    ensure!(!first.log().contains("a snapshot was installed"));
    stop_and_compare(&mut [second, first])
}

#[tokio::test]
async fn a_replica_takes_over_from_nobody_but_its_primary() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let nodes = started(dir.path(), &["n1", "n2", "n3"]).await?;
    let seq = nodes[1].client().health_json("/status").await?["applied_seq"].clone();
    let question = json!({"TakeOver": {"from": "n3", "seq": seq}});
    let message = ControlMessage {
        body: question.to_string().into_bytes(),
        ..ControlMessage::default()
    };
    let mut replica = ControlClient::connect(nodes[1].options().peer_url()).await?;
    let answer = replica.ask(message).await?.into_inner();
    let answer: Value = serde_json::from_slice(&answer.body)?;
    let why = answer["Err"]
        .as_str()
        .with_context(|| format!("{answer}"))?;
    ensure!(why.contains("does not know n3 as the primary"), "{why}");
    ensure!(status(&nodes[1].client(), "role").await == "replica");
    ensure!(status(&nodes[0].client(), "role").await == "primary");
    Ok(())
}

#[tokio::test]
async fn a_drained_node_is_not_ready_and_serves_on() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    for (row, node) in [&mut *first, &mut *second].into_iter().enumerate() {
        node.wait_ready(READY_LIMIT).await?;
        let (code, said) = order(node, "drain", &[]).await?;
        ensure!(code == 0, "{said}");
        ensure!(!node.client().is_ready().await);
        let readiness = node.client().readyz_verbose().await;
        ensure!(readiness.contains("[-]draining failed"), "{readiness}");
        ensure!(status(&node.client(), "state").await == "draining");
        run(node, &format!("INSERT INTO t VALUES ({row})")).await?;
        let (code, said) = order(node, "drain", &["--off"]).await?;
        ensure!(code == 0, "{said}");
        wait_state(node, "ready").await?;
        node.wait_ready(READY_LIMIT).await?;
    }
    ensure!(count(first).await? == 2);
    Ok(())
}

/// What a node says that it has quarantined; checks that the one file is whole.
async fn set_aside(node: &mut Node) -> Result<(u64, String)> {
    let files = quarantine::list(&node.options().data_dir)?;
    let [file] = &files[..] else {
        bail!("{files:?}\n{}", node.log_tail());
    };
    ensure!(quarantine::is_whole(&file.path)?);
    let client = node.client();
    let transactions = file.counts.transactions;
    let (code, said) = order(node, "history", &["--output", "json"]).await?;
    let history: Value = serde_json::from_str(said.trim())?;
    ensure!(
        code == 0 && history["quarantine"][0]["transactions"] == transactions,
        "{said}"
    );
    let metric = format!("tidegate_quarantined_transactions_total {transactions}");
    node.wait_for("to count it", LIMIT, async || {
        let metrics = client.health("/metrics").await;
        metrics.is_ok_and(|(_, text)| text.contains(&metric))
    })
    .await?;
    Ok((transactions, std::fs::read_to_string(&file.path)?))
}

#[tokio::test]
async fn the_tail_of_a_former_primary_is_quarantined_and_it_rejoins() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    run(first, "INSERT INTO t VALUES ('shared'), ('gone')").await?;
    wait_count(second, 2).await?;
    second.kill()?;
    for statement in [
        "INSERT INTO t VALUES ('only on n1')",
        "UPDATE t SET a = 'changed on n1' WHERE a = 'shared'",
        "DELETE FROM t WHERE a = 'gone'",
    ] {
        run(first, statement).await?;
    }
    first.kill()?;
    second.spawn()?;
    wait_count(second, 2).await?;
    promote(second, &["--accept-loss", "any"]).await?;
    run(second, "INSERT INTO t VALUES ('on n2')").await?;

    first.spawn()?;
    first.wait_ready(READY_LIMIT).await?;
    ensure!(status(&first.client(), "role").await == "replica");
    wait_count(first, 3).await?;
    ensure!(!first.log().contains("a snapshot was installed"));
    let (_, metrics) = first.client().health("/metrics").await?;
    ensure!(
        metrics.contains(r#"tidegate_resyncs_total{by="rows"} 1"#),
        "{metrics}"
    );
    let (transactions, text) = set_aside(first).await?;
    ensure!(transactions == 3, "{text}");
    for words in ["'only on n1'", "'changed on n1'", "DELETE FROM \"t\""] {
        ensure!(text.contains(words), "{text}");
    }
    // What is quarantined stays, and is counted once.
    first.stop()?;
    first.spawn()?;
    first.wait_ready(READY_LIMIT).await?;
    ensure!(set_aside(first).await?.0 == 3);
    let (code, said) = converge(second, &[]).await?;
    ensure!(code == 0, "{said}");
    run(first, "INSERT INTO t VALUES ('through n1')").await?;
    ensure!(count(second).await? == 4);
    stop_and_compare(&mut [second, first])
}

/// Two nodes that have each opened epoch 2 and written a row, and have met.
async fn in_conflict(dir: &Path) -> Result<Vec<Node>> {
    let mut nodes = started(dir, &["n1", "n2"]).await?;
    for node in &mut nodes {
        ensure!(node.stop()? == Some(0));
        promote_offline(node.options()).await?;
    }
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    // Each writes while it does not see the other.
    first.spawn()?;
    first.wait_ready(READY_LIMIT).await?;
    run(first, "INSERT INTO t VALUES (1)").await?;
    first.kill()?;
    second.spawn()?;
    second.wait_ready(READY_LIMIT).await?;
    run(second, "INSERT INTO t VALUES (2)").await?;
    first.spawn()?;
    wait_state(first, "config_conflict").await?;
    wait_state(second, "config_conflict").await?;
    Ok(nodes)
}

#[tokio::test]
async fn a_node_that_steps_down_names_the_primary_that_was_promoted_a_moment_ago() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let nodes = in_conflict(dir.path()).await?;
    promote(&nodes[1], &["--accept-loss", "1"]).await?;
    let (code, said) = order(&nodes[0], "demote", &[]).await?;
    ensure!(code == 0 && said.contains("it follows n2"), "{said}");
    Ok(())
}

#[tokio::test]
async fn two_primaries_in_conflict_heal_when_an_operator_decides() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = in_conflict(dir.path()).await?;
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    let refused = second
        .client()
        .execute("INSERT INTO t VALUES (3)", &[])
        .await;
    ensure!(!refused.is_acknowledged(), "{refused:?}");

    let (code, said) = order(second, "promote", &[]).await?;
    ensure!(
        code == 1 && said.contains("lost from n1: 1 or more transactions"),
        "{said}"
    );
    let said = promote(second, &["--accept-loss", "1"]).await?;
    ensure!(said.contains("n2 is the primary in epoch 3"), "{said}");
    run(second, "INSERT INTO t VALUES (4)").await?;
    wait_state(first, "fenced").await?;
    let (code, said) = order(first, "demote", &[]).await?;
    ensure!(code == 0 && said.contains("it follows n2"), "{said}");
    first.wait_ready(READY_LIMIT).await?;
    wait_count(first, 2).await?;
    let (transactions, text) = set_aside(first).await?;
    ensure!(
        transactions == 1 && text.contains("VALUES (1, 1)"),
        "{text}"
    );
    let (code, said) = converge(second, &[]).await?;
    ensure!(code == 0, "{said}");
    stop_and_compare(&mut [second, first])
}

/// Copies the files of a data directory.
fn copy_dir(from: &Path, to: &Path) -> Result<()> {
    std::fs::remove_dir_all(to).ok();
    std::fs::create_dir(to)?;
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if entry.file_type()?.is_dir() {
            copy_dir(&from, &to)?;
        } else {
            std::fs::copy(from, to)?;
        }
    }
    Ok(())
}

/// Rounds of a kill in the middle of a promotion.
const KILLS: u64 = 16;

#[tokio::test]
async fn a_node_killed_while_it_is_promoted_is_a_replica_or_the_primary() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    for statement in TRIGGER {
        run(&nodes[0], statement).await?;
    }
    run(&nodes[0], "INSERT INTO t VALUES (1)").await?;
    let mut node = nodes.pop().context("n2")?;
    wait_count(&mut node, 1).await?;
    nodes[0].kill()?;
    node.stop()?;
    let data = node.options().data_dir.clone();
    let template = dir.path().join("template");
    copy_dir(&data, &template)?;

    let mut rng = Rng::new(7);
    let (mut took, mut roles) = (Duration::ZERO, [0_u64; 2]);
    for round in 0..=KILLS {
        copy_dir(&template, &data)?;
        node.spawn()?;
        let client = node.client();
        node.wait_for("to be up", LIMIT, async || {
            status(&client, "started").await == "true" && count_of(&client, "t").await.is_some()
        })
        .await?;
        let begun = Instant::now();
        let body = json!({"accept": "any"});
        let promoting = tokio::spawn({
            let client = client.clone();
            async move { client.post("/admin/v1/promote", &body).await }
        });
        if round == 0 {
            // How long it takes undisturbed.
            let (code, said) = promoting.await??;
            ensure!(code == 200, "{said}");
            took = begun.elapsed();
            node.kill()?;
            continue;
        }
        let within = u64::try_from(took.as_micros())? * 5 / 4;
        tokio::time::sleep(Duration::from_micros(rng.below(within.max(1)))).await;
        node.kill()?;
        promoting.await?.ok();
        node.spawn()?;
        node.wait_for("to be up again", LIMIT, async || {
            status(&client, "started").await == "true" && count_of(&client, "t").await == Some(1)
        })
        .await?;
        let (role, epoch) = (
            status(&client, "role").await,
            status(&client, "epoch").await,
        );
        match (role.as_str(), epoch.as_str()) {
            ("primary", "2") => roles[1] += 1,
            ("replica", _) => {
                roles[0] += 1;
                let said = promote(&node, &["--accept-loss", "any"]).await?;
                ensure!(
                    said.contains("n2 is the primary in epoch 2"),
                    "round {round}: {said}"
                );
            }
            other => bail!("round {round}: {other:?}\n{}", node.log_tail()),
        }
        run(&node, "INSERT INTO t VALUES (2)").await?;
        ensure!(count_of(&client, "fired").await == Some(2), "round {round}");
        node.kill()?;
    }
    println!(
        "promotion took {took:?}; killed in it: replica {}, primary {}",
        roles[0], roles[1]
    );
    ensure!(roles[0] + roles[1] == KILLS);
    Ok(())
}

async fn count_of(client: &tidegate_e2e::Client, table: &str) -> Option<i64> {
    let query = format!("SELECT count(*) FROM {table}");
    let rows = client.inspecting().execute(&query, &[]).await.rows().ok()?;
    as_integer(&rows[0][0])
}
