//! An index is wrong although its checksums are right, as after a fault of the engine.

use super::*;

const DUPLICATE: &str = "INSERT INTO users VALUES ('login700')";

async fn fill_users(node: &Node) -> Result<PathBuf> {
    fill(&node.client()).await?;
    for sql in ["CREATE TABLE users (login UNIQUE)", DUPLICATE] {
        run(&node.client().in_database("shop"), sql).await?;
    }
    dir_of(node, "shop").await
}

/// Changes the entry of a stopped node's index, which lies behind its table.
fn spoil_index(dir: &Path) -> Result<()> {
    let mut bytes = std::fs::read(dir.join(DATABASE_FILE))?;
    let entry = bytes.windows(8).rposition(|it| it == b"login700");
    bytes[entry.context("the entry")?] = b'm';
    std::fs::write(dir.join(DATABASE_FILE), bytes)?;
    Ok(damage::write_sums(dir)?)
}

#[tokio::test]
async fn a_primary_whose_index_stalls_every_replica_gives_way() -> Result<()> {
    let (mut cluster, _dir) = trio(&["--ack=1"]).await?;
    let bad = (cluster.primary().await? + 1) % 3;
    let node = &mut cluster.nodes[bad];
    let dir = fill_users(node).await?;
    node.stop_in_order()?;
    spoil_index(&dir)?;
    node.spawn()?;
    node.wait_ready(LIMIT).await?;
    let node = &cluster.nodes[bad];
    eventually(async || {
        let to = json!({"to": node.options().id});
        let (status, told) = node.client().post("/admin/v1/switchover", &to).await?;
        ensure!(status == 200, "{told}");
        Ok(())
    })
    .await?;
    cluster.wait_in_sync(bad, 3).await?;
    write(node, "shop", 0).await?;
    let shop = node.client().in_database("shop");
    assert!(run(&shop, DUPLICATE).await.is_err());
    cluster.successor(Some(bad)).await?;
    wait_healed(node, ROWS + 1).await?;
    assert_eq!(number(&shop, "SELECT count(*) FROM users").await?, 1);
    Ok(())
}

#[tokio::test]
async fn the_same_wrong_index_in_every_copy_stops_no_write() -> Result<()> {
    let mut pair = pair(&["--ack=1"]).await?;
    fill_users(&pair.primary).await?;
    for node in [&mut pair.primary, &mut pair.replica] {
        let dir = dir_of(node, "shop").await?;
        node.stop_in_order()?;
        spoil_index(&dir)?;
        node.spawn()?;
        node.wait_ready(LIMIT).await?;
        scrubs(node, &[], 1).await?;
    }
    wait_abstaining(&dir_of(&pair.replica, "shop").await?).await?;
    write(&pair.primary, "shop", 0).await?;
    run(&pair.primary.client().in_database("shop"), "REINDEX").await?;
    scrubs(&pair.primary, &[], 0).await?;
    wait_healed(&pair.replica, ROWS + 1).await
}
