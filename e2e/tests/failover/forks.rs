//! Two disks of three go back to before some elections, and take their Raft logs along.

use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use tempfile::TempDir;
use tidegate_e2e::Node;
use tidegate_e2e::listed::{count, order, run, status, wait_count};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::waiting::Wait;

async fn write(node: &Node, sql: &str) -> Result<()> {
    let is_done = async || run(node, sql).await.is_ok();
    Ok(Wait::new(sql).until(is_done).await?)
}

async fn lead(cluster: &Managed, at: usize) -> Result<()> {
    let (node, wait) = (&cluster.nodes[at], Wait::new("a switchover"));
    while status(&node.client(), "role").await != "primary" {
        order(node, "switchover", &["--to", &node.options().id]).await?;
        ensure!(wait.pause().await.is_ok(), "{}", cluster.account().await);
    }
    write(node, "UPDATE t SET a = a").await
}

/// Each data member must be able to lead, and to commit with the others.
async fn lead_in_turn(cluster: &Managed) -> Result<()> {
    for at in 0..cluster.with_rows {
        lead(cluster, at).await?;
    }
    Ok(())
}

/// Leaves two members stopped, with snapshots that lack row 1. Returns the third, which did not coordinate unless it is a witness.
async fn rolled_back(dir: &TempDir, last: &str, rounds: usize) -> Result<(Managed, usize)> {
    let names = ["n1", "n2", last];
    let mut cluster = Managed::start(dir.path(), &names, &["--ack=1", "--lease=3s"]).await?;
    cluster.wait_ready().await?;
    let table = "CREATE TABLE IF NOT EXISTS t (a INTEGER PRIMARY KEY)";
    write(&cluster.nodes[0], table).await?;
    lead(&cluster, 1).await?;
    let status = cluster.nodes[0].client().health_json("/status").await?;
    let members = status["control"]["members"].as_array().context("members")?;
    let coordinates = members
        .iter()
        .any(|it| it["node"] == "n3" && it["coordinates"] == true);
    let kept = if coordinates { 0 } else { 2 };
    let old = [1, 2 - kept].map(|at| (at, cluster.nodes[at].options().data_dir.clone()));
    for (at, data) in &old {
        wait_count(&mut cluster.nodes[*at], 0).await?;
        cluster.freeze(*at, true)?;
        let paths = [data, &data.with_extension("snapshot")];
        ensure!(Command::new("cp").arg("-a").args(paths).status()?.success());
        cluster.freeze(*at, false)?;
    }
    for _ in 0..rounds {
        lead_in_turn(&cluster).await?;
    }
    lead(&cluster, kept % cluster.with_rows).await?;
    write(&cluster.nodes[0], "REPLACE INTO t VALUES (1)").await?;
    all_hold(&mut cluster, 1).await?;
    for (at, data) in &old {
        cluster.nodes[*at].kill()?;
        std::fs::remove_dir_all(data)?;
        std::fs::rename(data.with_extension("snapshot"), data)?;
    }
    Ok((cluster, kept))
}

async fn all_hold(cluster: &mut Managed, rows: i64) -> Result<()> {
    for node in &mut cluster.nodes[..cluster.with_rows] {
        wait_count(node, rows).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_rolled_back_majority_elects_again_beside_the_member_that_remembers() -> Result<()> {
    for (last, rows) in [("n3", 1), ("w", 0)] {
        let dir = tidegate_e2e::scratch()?;
        let (mut cluster, kept) = rolled_back(&dir, last, 2).await?;
        for at in [1, 2 - kept] {
            cluster.nodes[at].spawn()?;
        }
        lead_in_turn(&cluster).await?;
        all_hold(&mut cluster, rows).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_member_that_returns_to_a_rolled_back_majority_adopts_its_state() -> Result<()> {
    // Without further rounds, both histories reach the same epoch.
    for (last, rounds) in [("n3", 0), ("n3", 1), ("w", 2)] {
        let dir = tidegate_e2e::scratch()?;
        let (mut cluster, kept) = rolled_back(&dir, last, rounds).await?;
        cluster.nodes[kept].kill()?;
        for at in [1, 2 - kept] {
            cluster.nodes[at].spawn()?;
        }
        write(&cluster.nodes[1], "REPLACE INTO t VALUES (2), (3), (4)").await?;
        cluster.nodes[kept].spawn()?;
        let has_adopted = async || {
            cluster.nodes[kept]
                .log()
                .contains("adopts their Raft state")
        };
        Wait::new("the adoption").until(has_adopted).await?;
        lead_in_turn(&cluster).await?;
        // The last data member leads, so its rows are current.
        if count(&cluster.nodes[cluster.with_rows - 1]).await? == 1 {
            all_hold(&mut cluster, 1).await?;
            let kept = quarantined(&cluster.nodes[1])?;
            let has_row = |a| kept.contains(&format!("VALUES ({a}, {a})"));
            ensure!((2..=4).all(has_row), "the majority's rows are lost");
            bail!("the majority's rows were quarantined");
        }
        all_hold(&mut cluster, 3).await?;
    }
    Ok(())
}

fn quarantined(node: &Node) -> Result<String> {
    let files = std::fs::read_dir(node.options().data_dir.join("quarantine"))?;
    files
        .map(|file| Ok(std::fs::read_to_string(file?.path())?))
        .collect()
}
