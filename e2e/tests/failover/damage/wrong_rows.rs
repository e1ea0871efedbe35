//! A primary that can send wrong rows although its checksums match: its file was edited, or an index is wrong.

use rusqlite::Connection;

use super::*;

const EDIT: &str = "UPDATE t SET a = 'edited' WHERE rowid = 150";

fn edit(node: &Node, sql: &str) -> Result<()> {
    Ok(Connection::open(node.database())?.execute_batch(sql)?)
}

#[tokio::test]
async fn an_edited_primary_serves_only_if_a_replica_confirms_its_rows() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    fill(&mut nodes).await?;
    let node = &mut nodes[0];
    node.stop()?;
    edit(node, "INSERT INTO t VALUES (1); DELETE FROM t WHERE a = 1")?;
    node.spawn()?;
    node.wait_ready(LIMIT).await?;
    ensure!(node.log().contains("the edited database is sound"));
    ensure!(order(node, "scrub", &[]).await?.0 == 0);

    node.stop()?;
    edit(node, EDIT)?;
    node.spawn()?;
    wait_told(&mut nodes[1], "detail", "cannot be trusted").await?;
    ensure!(run(&nodes[0], FIND).await.is_err());
    promote(&nodes[1], &[]).await?;
    wait_rebuilt(&mut nodes[0]).await?;
    check_whole(&mut nodes).await
}

#[tokio::test]
async fn an_edited_managed_primary_is_replaced_and_rebuilt() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary) = trio(dir.path()).await?;
    let node = &mut cluster.nodes[primary];
    node.kill()?;
    edit(node, EDIT)?;
    node.spawn()?;
    wait_rebuilt(node).await?;
    check_whole(&mut cluster.nodes).await
}

#[tokio::test]
async fn replicas_that_stall_on_the_primarys_bad_index_replace_it() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary) = trio(dir.path()).await?;
    let node = &mut cluster.nodes[primary];
    run(node, "CREATE TABLE users (login UNIQUE)").await?;
    run(node, "INSERT INTO users VALUES ('login700')").await?;
    node.stop()?;
    // The index lies behind its table. New checksums make it look as if the engine had written it so.
    let entry = places(&node.database(), "login700")?
        .pop()
        .context("the entry")?;
    let file = std::fs::File::options().write(true).open(node.database())?;
    file.write_all_at(b"m", entry as u64)?;
    tidegate_engine::damage::write_sums(&node.options().data_dir)?;
    node.spawn()?;
    node.wait_well(LIMIT).await?;
    cluster.wait_in_sync(primary, 3).await?;
    let node = &cluster.nodes[primary];
    order(node, "switchover", &["--to", &node.options().id]).await?;
    cluster.wait_in_sync(primary, 3).await?;
    ensure!(
        run_soon(node, "INSERT INTO users VALUES ('login700')")
            .await
            .is_err()
    );
    wait_rebuilt(&mut cluster.nodes[primary]).await?;
    wait_told(
        &mut cluster.nodes[primary],
        "quarantine",
        r#""transactions":1"#,
    )
    .await?;
    check_whole(&mut cluster.nodes).await
}

#[tokio::test]
async fn members_that_were_all_edited_alike_confirm_each_other() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, _) = trio(dir.path()).await?;
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    for node in &mut cluster.nodes {
        edit(node, "UPDATE t SET a = 'edited' WHERE rowid = 1")?;
        node.spawn()?;
    }
    cluster.wait_ready().await?;
    check_whole(&mut cluster.nodes).await
}

#[tokio::test]
async fn a_wrong_row_under_right_checksums_is_named_and_releases_no_kept_file() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    fill(&mut nodes).await?;
    let node = &mut nodes[1];
    node.stop()?;
    // A rebuild has left this, and its result is wrong.
    let kept = node.options().data_dir.join("damaged/1");
    std::fs::create_dir_all(&kept)?;
    std::fs::copy(node.database(), kept.join("tidegate.db"))?;
    edit(node, EDIT)?;
    tidegate_engine::damage::write_sums(&node.options().data_dir)?;
    node.spawn()?;
    wait_state(node, "diverged").await?;
    wait_told(node, "proof", "t row 150").await?;
    ensure!(order(node, "scrub", &[]).await?.0 == 0);
    ensure!(kept.exists() && !node.log().contains("another program"));
    let (code, said) = order(node, "converge", &["--repair"]).await?;
    ensure!(code == 0, "{said}");
    node.wait_for("to release its files", LIMIT, async || !kept.exists())
        .await?;
    check_whole(&mut nodes).await
}

#[tokio::test]
async fn a_sound_replica_is_not_compared_with_an_edited_one() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2", "n3"]).await?;
    fill(&mut nodes).await?;
    for node in &mut nodes {
        node.stop()?;
    }
    edit(&nodes[1], EDIT)?;
    let edited = nodes[1].options().clone();
    nodes[2].options_mut().extra.clear();
    nodes[2].options_mut().know(&[&edited]);
    nodes[1..].iter_mut().try_for_each(Node::spawn)?;
    wait_told(&mut nodes[2], "detail", "its rows are not verified").await
}
