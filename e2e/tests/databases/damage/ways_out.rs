//! A primary that cannot hand over by itself names the ways out, and they work.

use super::*;

/// Fills `shop`, adds a row, and restarts the primary without that commit. Returns the database's directory.
async fn lose_last_row(node: &mut Node) -> Result<PathBuf> {
    fill(&node.client()).await?;
    let dir = dir_of(node, "shop").await?;
    restart(node, None)?;
    eventually(async || scan(node).await).await?;
    // An older snapshot keeps the idle checkpoint from moving the row out of the log.
    let client = node.client().in_database("shop");
    let mut reader = client.stream();
    for sql in ["BEGIN TRANSACTION READONLY", SCAN] {
        reader.execute(sql, &[]).await.rows()?;
    }
    write(node, "shop", 0).await?;
    node.kill()?;
    std::fs::write(dir.join("tidegate.db-wal"), [])?;
    node.spawn()?;
    write(node, "blog", 1).await?;
    assert!(scan(node).await.is_err());
    Ok(dir)
}

#[tokio::test]
async fn a_static_primary_serves_what_is_intact_until_a_switchover() -> Result<()> {
    let mut pair = pair(&["--ack=1", IDLE]).await?;
    let client = pair.primary.client();
    fill(&client).await?;
    pair.primary.options_mut().know(&[pair.replica.options()]);
    restart(&mut pair.primary, None)?;
    write(&pair.primary, "shop", 890).await?;
    zero_pages(&dir_of(&pair.primary, "shop").await?, "user900@").await?;
    assert!(scan(&pair.primary).await.is_err());
    shows(
        &client,
        "/status",
        200,
        "shop is damaged. Run `tidegate switchover`",
    )
    .await?;
    let (_, list) = tidegate(&["db", "list", "--url", &client.url()], LIMIT).await?;
    assert!(list.contains("shop is damaged"), "{list}");
    restart(&mut pair.replica, None)?;
    pair.replica.wait_ready(LIMIT).await?;
    write(&pair.primary, "shop", 0).await?;
    let (code, told) = tidegate(&["switchover", &client.url(), "--to=n2"], LIMIT).await?;
    assert_eq!(code, 0, "{told}");
    wait_healed(&pair.primary, ROWS + 1).await
}

#[tokio::test]
async fn lost_commits_are_not_accepted_while_a_replica_has_them() -> Result<()> {
    let mut pair = pair(&["--ack=1"]).await?;
    pair.primary.options_mut().know(&[pair.replica.options()]);
    lose_last_row(&mut pair.primary).await?;
    scrubs(&pair.primary, &["--accept"], 1).await?;
    let url = pair.primary.client().url();
    let (code, told) = tidegate(&["switchover", &url, "--to=n2"], LIMIT).await?;
    assert_eq!(code, 0, "{told}");
    wait_healed(&pair.primary, ROWS + 1).await
}

#[tokio::test]
async fn a_lone_node_tells_of_lost_commits_and_of_an_edit_until_they_are_accepted() -> Result<()> {
    let (mut node, _dir) = lone(&[]).await?;
    let dir = lose_last_row(&mut node).await?;
    shows(
        &node.client(),
        "/status",
        200,
        "scrub --database shop --accept",
    )
    .await?;
    scrubs(&node, &["--accept"], 0).await?;
    assert_eq!(scan(&node).await?, ROWS);

    node.stop_in_order()?;
    tamper(&dir, "DELETE FROM t WHERE id = 900").await?;
    node.spawn()?;
    wait_healed(&node, ROWS - 1).await?;
    shows(&node.client(), "/status", 200, "shop is edited").await?;
    scrubs(&node, &["--accept"], 0).await?;
    shows(&node.client(), "/readyz?verbose", 200, "[+]database_copies").await
}
