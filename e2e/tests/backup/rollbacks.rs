//! A database that has lost commits does not spoil the archive that holds them.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tidegate_e2e::Node;
use tidegate_e2e::listed::{LIMIT, run};

use super::repairs::{insert, objects, restored_rows, wait_alarm};
use super::sources::{accept, restart, restored_iban, verify, wait_iban, with_accounts};
use super::{DATABASE, answer, files, text};

/// Archives a base backup and log segments that the database is to lose. Returns the position of that base backup.
async fn archive_more(node: &mut Node) -> Result<String> {
    run(node, "UPDATE account SET iban = 'lost'").await?;
    let made = answer(&["backup", "base", &node.client().url()]).await?;
    insert(node, 1).await?;
    Ok(made["position"].to_string())
}

async fn follows_and_keeps(node: &mut Node, folder: &Path, lost: &str) -> Result<()> {
    wait_iban(node, folder, &[], "DE700a").await?;
    insert(node, 2).await?;
    ensure!(restored_rows(text(folder)?, &[]).await? == 2);
    ensure!(restored_iban(folder, &["--at", lost]).await?.0 == "lost");
    let (code, said) = verify(folder).await?;
    ensure!(code == 0, "{said}");
    Ok(())
}

/// Copies the files of the database, with their checksums and the high-water mark.
fn copy_database(from: &Path, to: &Path) -> Result<()> {
    for file in files(from)? {
        let name = text(file.strip_prefix(from)?)?;
        if [DATABASE, "incoming-sums", "high-water"]
            .iter()
            .any(|it| name.starts_with(it))
        {
            std::fs::create_dir_all(to.join(name).parent().context("a folder")?)?;
            std::fs::copy(&file, to.join(name))?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn the_archive_keeps_the_commits_of_a_damaged_log_as_its_latest_until_the_loss_is_accepted()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let node = &mut nodes[0];
    restart(node, |_| Ok(())).await?;
    // An open snapshot keeps the commits in the log, which is otherwise checkpointed after one idle second.
    let reads = ["BEGIN READONLY", "SELECT count(*) FROM account"]
        .map(|sql| json!({"type": "execute", "stmt": {"sql": sql}}));
    let body = json!({"requests": reads});
    let (_, held) = node.client().post("/v2/pipeline", &body).await?;
    ensure!(held["results"][1]["type"] == "ok", "{held}");
    let lost = archive_more(node).await?;
    node.kill()?;
    let stored = std::fs::read(node.database())?;
    ensure!(
        !stored.windows(5).any(|it| it == b"alost"),
        "the fault cannot be planted, because a checkpoint has copied the rows"
    );
    let log = node.options().data_dir.join("tidegate.db-wal");
    let mut bytes = std::fs::read(&log)?;
    let at = bytes
        .windows(5)
        .position(|it| it == b"alost")
        .context("a frame")?;
    bytes[at] ^= 1;
    std::fs::write(log, bytes)?;

    let (before, client) = (objects(&folder, "-e1")?, node.client());
    let is_told = async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        status["damage"]["kind"] == "lost_commits" && status["role"] == "primary"
    };
    node.spawn()?;
    node.wait_for_rows("to tell the loss", LIMIT, is_told)
        .await?;
    node.stop_in_order()?;
    ensure!(objects(&folder, "-e1")? == before && restored_iban(&folder, &[]).await?.0 == "lost");
    node.spawn()?;
    node.wait_for_rows("to tell the loss", LIMIT, is_told)
        .await?;
    accept(node, &[]).await?;
    follows_and_keeps(node, &folder, &lost).await
}

#[tokio::test]
async fn a_primary_below_its_high_water_mark_leaves_the_archive_alone_until_it_is_accepted()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let (node, earlier) = (&mut nodes[0], dir.path().join("earlier"));
    restart(node, |dir| copy_database(dir, &earlier)).await?;
    let lost = archive_more(node).await?;
    restart(node, |dir| {
        Ok(std::fs::copy(earlier.join(DATABASE), dir.join(DATABASE)).map(drop)?)
    })
    .await?;
    wait_alarm(node, "nothing is archived").await?;
    ensure!(restored_iban(&folder, &[]).await?.0 == "lost");
    accept(node, &[]).await?;
    follows_and_keeps(node, &folder, &lost).await
}

#[tokio::test]
async fn the_archive_follows_a_volume_that_was_rolled_back_and_says_so() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let (node, earlier) = (&mut nodes[0], dir.path().join("earlier"));
    restart(node, |dir| copy_database(dir, &earlier)).await?;
    let lost = archive_more(node).await?;
    restart(node, |dir| copy_database(&earlier, dir)).await?;
    wait_alarm(node, "archive_ahead").await?;
    follows_and_keeps(node, &folder, &lost).await
}
