//! What a node has read for the archive is not thrown away when its turn ends.

use std::time::Duration;

use anyhow::{Result, ensure};
use tidegate_e2e::Node;
use tidegate_e2e::listed::{listed, run};
use tidegate_e2e::pair::READY_LIMIT;

use super::{LIMIT, answer, restore, text, wait_archived, wait_writes};

/// A state is read within a second, and tests share the machine.
const READ_WITHIN: Duration = Duration::from_secs(4);

/// Writes a row; its position.
async fn write(node: &Node) -> Result<String> {
    run(node, "INSERT INTO t VALUES (1)").await?;
    tokio::time::sleep(READ_WITHIN).await;
    Ok(node.client().health_json("/status").await?["applied_seq"].to_string())
}

#[tokio::test]
async fn states_before_a_switchover_and_before_a_stop_come_back_one_by_one() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (folder, mut nodes) = (dir.path().join("archive"), Vec::new());
    for mut options in listed(dir.path(), &["n1", "n2"])? {
        // No link is due while this test runs.
        let flags = ["--backup-to", text(&folder)?, "--backup-every", "10m"];
        options.extra.extend(flags.map(str::to_owned));
        let mut node = Node::found(options)?;
        node.wait_ready(READY_LIMIT).await?;
        wait_archived(&mut node).await?;
        nodes.push(node);
    }
    wait_writes(&mut nodes[0], false).await?;
    run(&nodes[0], "CREATE TABLE t (a)").await?;
    let mut positions = Vec::new();
    for _ in 0..3 {
        positions.push(write(&nodes[0]).await?);
    }
    answer(&["switchover", "--to", "n2", &nodes[0].client().url()]).await?;
    nodes[0].wait_ready(LIMIT).await?;
    for _ in 0..3 {
        positions.push(write(&nodes[1]).await?);
    }
    nodes[1].kill()?;
    nodes[0].stop_in_order()?;
    for (rows, at) in (1..).zip(&positions) {
        let file = dir.path().join(at);
        restore(&[
            "restore",
            text(&folder)?,
            "--at",
            at,
            "--file",
            text(&file)?,
        ])
        .await?;
        let sqlite = rusqlite::Connection::open(file)?;
        let found: i64 = sqlite.query_row("SELECT count(*) FROM t", [], |row| row.get(0))?;
        ensure!(found == rows, "{found} rows at {at}, not {rows}");
    }
    Ok(())
}
