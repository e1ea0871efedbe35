//! The commands, alarms and metrics of shards.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tidegate_e2e::client::Client;
use tidegate_e2e::node::tidegate;

use super::Shards;
use crate::{LIMIT, create, eventually, listed, lone, run, wait_closed};

/// Runs a command, and checks its exit code and that it prints these parts, however they are spaced.
pub(super) async fn says(url: &str, command: &str, exit: i32, parts: &[&str]) -> Result<String> {
    let words: Vec<&str> = command.split(' ').chain(["--url", url]).collect();
    let (code, text) = tidegate(&words, LIMIT).await?;
    let flat = Vec::from_iter(text.split_whitespace()).join(" ");
    ensure!(
        code == exit && parts.iter().all(|it| flat.contains(it)),
        "`{command}` gave {code}, not {exit} with {parts:?}:\n{text}"
    );
    Ok(text)
}

async fn shows(client: &Client, path: &str, part: &str) -> Result<()> {
    eventually(async || {
        let (status, text) = client.health(path).await?;
        ensure!(status == 200 && text.contains(part), "no {part} in {text}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn load_outlasts_a_closing_and_a_plain_cluster_shows_no_shard() -> Result<()> {
    let (node, _dir) = lone(&["--databases-open-max=1"]).await?;
    let (client, url) = (node.client(), node.client().url());
    let busy = create(&client, "shop").await?;
    for _ in 0..20 {
        run(&busy, "INSERT INTO t (v) VALUES (1), (2), (3), (4)").await?;
    }
    create(&client, "blog").await?;
    wait_closed(&client, "shop").await?;
    eventually(async || {
        let load = &listed(&client, "shop").await?["load"];
        ensure!(
            load["statements"].as_f64() > Some(0.0)
                && load["changes"].as_f64() > load["statements"].as_f64(),
            "{load}"
        );
        Ok(())
    })
    .await?;
    let list = says(&url, "db list --sort load", 0, &["shop", "blog"]).await?;
    ensure!(list.find("shop") < list.find("blog"), "{list}");
    for path in ["/metrics", "/readyz?verbose", "/status?shards"] {
        ensure!(!client.health(path).await?.1.contains("shard"), "{path}");
    }
    says(&url, "shard list", 0, &["no shards"]).await?;
    for wrong in [
        "",
        " --reclaim",
        " --accept-loss",
        " --to s2 --accept-loss",
        " --to s2 --cancel",
        " --cancel --no-wait",
    ] {
        says(&url, &format!("db move shop{wrong}"), 3, &["Usage"]).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_shard_is_added_used_drained_and_removed_by_commands() -> Result<()> {
    let shards = Shards::of(&["s1"], &[]).await?;
    let second = shards.cluster("s2".to_owned(), &[]).await?;
    let (first, other) = (shards.primary(0).await?, second.nodes[1].client());
    let (one, two) = (&first.url(), &other.url());
    run(&first, "CREATE TABLE note (a)").await?;
    let add = format!("shard add s2 {}", second.nodes[0].options().peer_url());
    says(one, &add, 0, &["was added"]).await?;
    shards.create("shop", 0).await?;
    says(one, "db create blog --shard s2", 0, &[]).await?;
    says(one, "db move shop --to s9", 1, &["s9"]).await?;
    says(
        two,
        "db move shop --to s2",
        0,
        &["goes on", "is on shard s2"],
    )
    .await?;
    let again = says(one, "db move shop --to s2 --output json", 0, &[]).await?;
    ensure!(serde_json::from_str::<Value>(&again)?["database"]["shard"] == "s2");
    let list = says(one, "db list", 0, &["blog s2", "shop s2"]).await?;
    ensure!(!list.contains("moved"), "{list}");
    says(one, "db list --local", 0, &["shop s1 moved"]).await?;
    says(&first.health_url(), "status", 0, &["s1 open", "s2 open"]).await?;
    says(one, "status", 0, &["s2 open", "shop s2"]).await?;
    eventually(async || says(two, "converge", 0, &["s1 s1", "s2 s2"]).await).await?;
    for command in ["converge --table note", "converge --database default"] {
        says(two, command, 0, &["s1"]).await?;
    }
    for command in [
        "status",
        "converge",
        "top --once",
        "history",
        "compact",
        "sql -c .tables",
    ] {
        says(one, &format!("{command} --database shop"), 0, &[]).await?;
    }
    says(one, "shard remove s2", 1, &["drain"]).await?;
    says(one, "shard drain s2", 0, &["is drained"]).await?;
    says(two, "shard list", 0, &["s2 drained"]).await?;
    says(one, "shard drain s2 --cancel", 0, &["takes new"]).await?;
    shows(&other, "/metrics", "tidegate_shard_in_doubt 0").await?;
    says(one, "shard remove s2", 0, &["was removed"]).await?;
    shows(&other, "/metrics", "tidegate_shard_in_doubt 1").await
}

#[tokio::test]
async fn a_held_up_move_and_a_silent_shard_are_reported() -> Result<()> {
    let mut shards = Shards::start(&[
        "--transaction-idle=5m",
        "--transaction-permit-idle=5m",
        "--transaction-total=5m",
        "--stream-idle=5m",
    ])
    .await?;
    let url = &shards.primary(0).await?.url();
    let (shop, source) = (shards.create("shop", 1).await?, shards.primary(1).await?);
    let begin = json!({"requests": [{"type": "execute", "stmt": {"sql": "BEGIN IMMEDIATE"}}]});
    shop.post("/v2/pipeline", &begin).await?.1["baton"]
        .as_str()
        .context("a baton")?;
    let cancel = async {
        eventually(async || says(url, "db list", 0, &["moving to s1"]).await).await?;
        says(url, "db move shop --cancel", 0, &[]).await
    };
    tokio::try_join!(
        says(url, "db move shop --to s1", 1, &["no longer moving"]),
        cancel
    )?;

    let fail_over = async {
        shows(&source, "/readyz?verbose", "[-]shard").await?;
        shows(&source, "/metrics", "tidegate_shard_moves_held_up 1").await?;
        eventually(async || says(url, "db list", 0, &["held up: shop: a transaction"]).await)
            .await?;
        let primary = shards.all[1].primary().await?;
        shards.all[1].nodes[primary].kill()
    };
    tokio::try_join!(
        says(
            url,
            "db move shop --to s1",
            0,
            &["held up", "is on shard s1"]
        ),
        fail_over
    )?;

    for node in &mut shards.all[1].nodes {
        node.kill()?;
    }
    says(url, "converge", 2, &["s1 s1", "s2 – * inconclusive"]).await?;
    says(url, "converge --local", 0, &[]).await?;
    says(url, "status", 1, &["s2 silent"]).await?;
    says(url, "db list", 2, &["shop s1", "s2 does not answer"]).await?;
    Ok(())
}
