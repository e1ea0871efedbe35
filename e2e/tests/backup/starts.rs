//! A single node that starts without its data, beside its archive.

use anyhow::{Result, ensure};
use tempfile::TempDir;
use tidegate_e2e::Node;
use tidegate_e2e::listed::{LIMIT, count, run};
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;

use super::{COMMAND_LIMIT, archiving, text, wait_archived};

const OPTION: &str = "--backup-restore-if-empty";
const WARNING: &str = "started a new, empty database";

async fn lose_data(node: &mut Node) -> Result<()> {
    wait_archived(node).await?;
    node.stop()?;
    Ok(std::fs::remove_dir_all(&node.options().data_dir)?)
}

#[tokio::test]
async fn a_node_that_lost_its_data_restores_it_or_warns() -> Result<()> {
    let dir = TempDir::new()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[OPTION]).await?;
    let node = &mut nodes[0];
    // The second time, the destination holds two clusters.
    for rows in 1..=2 {
        run(node, "INSERT INTO t VALUES (1)").await?;
        lose_data(node).await?;
        node.spawn()?;
        node.wait_ready(READY_LIMIT).await?;
        ensure!(count(node).await? == rows && !node.log().contains(WARNING));
    }

    lose_data(node).await?;
    node.options_mut().extra.retain(|flag| flag != OPTION);
    node.spawn()?;
    node.wait_ready(READY_LIMIT).await?;
    let log = dir.path().join("n1.log");
    let warns = async || std::fs::read_to_string(&log).is_ok_and(|log| log.contains(WARNING));
    node.wait_for("to warn", LIMIT, warns).await?;

    // Neither the empty database nor the old one is obviously the right one now.
    // Commits within one second may have the same time.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    run(node, "CREATE TABLE other (a)").await?;
    lose_data(node).await?;
    let data = node.options().data_dir.clone();
    let mut words = vec![
        "serve",
        OPTION,
        "--backup-to",
        text(&folder)?,
        "--data-dir",
        text(&data)?,
    ];
    for flag in ["--client-addr", "--peer-addr", "--health-addr"] {
        words.extend([flag, "127.0.0.1:0"]);
    }
    let (code, said) = tidegate(&words, COMMAND_LIMIT).await?;
    ensure!(
        code == 1 && said.contains("restore --cluster"),
        "{code}: {said}"
    );

    words.extend(["--peer", "n2=http://127.0.0.1:1"]);
    let (code, said) = tidegate(&words, COMMAND_LIMIT).await?;
    ensure!(
        code == 3 && said.contains("without peers"),
        "{code}: {said}"
    );
    Ok(())
}
