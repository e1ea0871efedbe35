//! Positions after a failover, log lines, and commands in a pipe.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tidegate_e2e::listed;
use tidegate_e2e::node::binary;
use tidegate_e2e::proxy::{Conditions, Proxy};

use super::{LIMIT, create, eventually, lone, number, pair, run, wait_closed, wait_rows};

#[tokio::test]
async fn a_rejoining_replica_answers_in_the_epoch_of_its_primary() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = listed::started(dir.path(), &["n1", "n2"]).await?;
    let (old, new) = (nodes[0].client(), nodes[1].client());
    nodes[1].stop_in_order()?;
    // Its head is beyond the new primary's, and it needs a snapshot.
    run(&old, "CREATE TABLE lost (a)").await?;
    run(
        &old,
        "INSERT INTO lost SELECT value FROM generate_series(1, 500)",
    )
    .await?;
    nodes[0].stop_in_order()?;
    nodes[1].spawn()?;
    eventually(async || listed::promote(&nodes[1], &["--accept-loss", "any"]).await).await?;
    nodes[1].wait_ready(LIMIT).await?;
    run(&new, "CREATE TABLE large (a)").await?;
    run(&new, "INSERT INTO large VALUES (randomblob(1000000))").await?;
    let link = Proxy::start(nodes[1].options().ports[1]).await?;
    link.set(Conditions::slow(500_000));
    let direct = nodes[1].options().peer_url();
    for word in &mut nodes[0].options_mut().extra {
        *word = word.replace(&direct, &link.url());
    }
    nodes[0].spawn()?;
    let position = eventually(async || {
        let (outcome, position) = old.execute_at("INSERT INTO t VALUES (1)").await;
        outcome.rows()?;
        position.context("a position")
    })
    .await?;
    let rows = eventually(async || number(&old, "SELECT count(*) FROM t").await).await?;
    ensure!(position.contains(":2:"), "{position}, and then {rows} rows");
    wait_rows(&old, number(&new, "SELECT count(*) FROM t").await?).await
}

#[tokio::test]
async fn openings_are_logged_with_the_name_and_only_for_debugging() -> Result<()> {
    for (level, is_logged) in [("info", false), ("info,tidegate_replica=debug", true)] {
        let level = format!("--log-level={level}");
        let pair = pair(&["--databases-idle=1s", "--log-format=json", &level]).await?;
        create(&pair.primary.client(), "shop").await?;
        wait_closed(&pair.primary.client(), "shop").await?;
        for node in [&pair.primary, &pair.replica] {
            let log = node.log();
            let started = log.lines().filter(|it| it.contains("stream started"));
            let lines: Vec<Value> = started
                .map(serde_json::from_str)
                .collect::<Result<_, _>>()?;
            ensure!(
                lines.iter().any(|it| it["database"] == "shop") == is_logged,
                "{log}"
            );
            ensure!(lines.iter().any(|it| it["database"].is_null()), "{log}");
        }
    }
    Ok(())
}

#[tokio::test]
async fn commands_end_quietly_when_their_reader_has_gone() -> Result<()> {
    let (node, _dir) = lone(&[]).await?;
    let url = node.client().url();
    for words in [
        "status",
        "status --watch",
        "history",
        "db create a --url",
        "db list --url",
    ] {
        let (_, closed) = std::io::pipe()?;
        let mut command = Command::new(binary()?);
        let output = command
            .args(words.split(' '))
            .arg(&url)
            .stdout(closed)
            .output()?;
        ensure!(output.status.success(), "{words}: {output:?}");
    }
    Ok(())
}
