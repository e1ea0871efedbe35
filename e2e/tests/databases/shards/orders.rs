//! Orders that meet a write, an election or a failure.

use anyhow::{Result, ensure};
use serde_json::json;

use super::failures::refused;
use super::{Shards, shard_order};
use crate::{eventually, order, run};

#[tokio::test]
async fn either_a_write_to_the_new_shard_or_its_join_fails() -> Result<()> {
    let shards = Shards::of(&["s1"], &[]).await?;
    let second = shards
        .cluster("s2".to_owned(), &["--transaction-permit-idle=30s"])
        .await?;
    let (first, new) = (
        shards.primary(0).await?,
        second.nodes[second.primary().await?].client(),
    );
    order(&new, "enable", json!({})).await?;
    let (mut open, mut late) = (new.stream(), new.stream());
    late.execute("BEGIN", &[]).await.rows()?;
    open.execute("BEGIN IMMEDIATE", &[]).await.rows()?;
    open.execute("CREATE TABLE t (v)", &[]).await.rows()?;
    let body = json!({"name": "s2", "url": second.nodes[0].options().peer_url()});
    let commit = async {
        eventually(async || {
            ensure!(first.get("/admin/v1/shards").await?.1.contains("s2a"));
            Ok(())
        })
        .await?;
        tokio::time::sleep(std::time::Duration::from_millis(500)).await;
        open.execute("COMMIT", &[]).await.rows()
    };
    let (joined, written) = tokio::join!(shard_order(&first, "add", body.clone()), commit);
    println!("{joined:?} {written:?}");
    ensure!(joined.is_ok() != written.is_ok());
    if written.is_ok() {
        run(&new, "DROP TABLE t").await?;
        shard_order(&first, "add", body).await?;
    }
    let created = late.execute("CREATE TABLE t (v)", &[]).await.rows();
    ensure!(
        created
            .and(late.execute("COMMIT", &[]).await.rows())
            .is_err()
    );
    run(&new, "CREATE TABLE t (v)").await?;
    run(&first, "SELECT * FROM t").await.map(drop)
}

#[tokio::test]
async fn an_order_waits_for_an_election_and_is_logged_once() -> Result<()> {
    let mut shards = Shards::start(&[]).await?;
    let entry = shards.all[0].nodes[(shards.all[0].primary().await? + 1) % 3].client();
    for (shard, name) in [(1, "shop"), (0, "blog")] {
        let primary = shards.all[shard].primary().await?;
        shards.all[shard].nodes[primary].kill()?;
        order(&entry, "create", json!({"name": name, "shard": "s2"})).await?;
        eventually(async || {
            let logs: String = shards
                .all
                .iter()
                .flat_map(|it| &it.nodes)
                .map(|it| it.log())
                .collect();
            ensure!(logs.matches(&format!("`{name}` was created")).count() == 1);
            Ok(())
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_failed_enabling_takes_its_announcement_back() -> Result<()> {
    let shards = Shards {
        all: Vec::new(),
        dir: tidegate_e2e::scratch()?,
    };
    let cluster = shards.cluster("n".to_owned(), &[]).await?;
    let primary = &cluster.nodes[cluster.primary().await?];
    let is_announced = || {
        cluster
            .nodes
            .iter()
            .any(|it| it.options().data_dir.join("databases.announced").exists())
    };
    let obstacle = primary.options().data_dir.join("databases");
    std::fs::write(&obstacle, "")?;
    refused(
        order(&primary.client(), "enable", json!({})).await,
        "os error",
    )?;
    ensure!(!is_announced());
    std::fs::remove_file(obstacle)?;
    order(&primary.client(), "enable", json!({})).await?;
    ensure!(is_announced());
    Ok(())
}
