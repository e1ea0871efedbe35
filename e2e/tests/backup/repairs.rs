//! An archive that loses something raises the alarm, and gets a new base backup.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use tidegate_backup::segment::LogSegment;
use tidegate_e2e::Node;
use tidegate_e2e::listed::{LIMIT, listed, run, wait_count};
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::DEADLINE;

use super::{answer, archiving, backup_of, files, now, restore, text, wait_archived, wait_writes};

/// Waits until the alarm `backup` has these words.
pub async fn wait_alarm(node: &mut Node, words: &str) -> Result<()> {
    let client = node.client();
    node.wait_for(&format!("to say `{words}`"), LIMIT, async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        status["alarms"]["backup"]
            .as_str()
            .is_some_and(|alarm| alarm.contains(words))
    })
    .await
}

/// Rows of table `t` in what a restore gives.
pub async fn restored_rows(from: &str, more: &[&str]) -> Result<i64> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("plain.db");
    restore(&[&["restore", from, "--file", text(&file)?], more].concat()).await?;
    let sqlite = rusqlite::Connection::open(file)?;
    Ok(sqlite.query_row("SELECT count(*) FROM t", [], |row| row.get(0))?)
}

/// So many rows, each in a log segment of its own.
pub async fn insert(node: &mut Node, rows: usize) -> Result<()> {
    wait_archived(node).await?;
    for _ in 0..rows {
        run(node, "INSERT INTO t VALUES (1)").await?;
        wait_archived(node).await?;
    }
    Ok(())
}

/// The objects whose paths have these words, the oldest first.
pub fn objects(folder: &Path, words: &str) -> Result<Vec<PathBuf>> {
    let mut all = files(folder)?;
    all.retain(|path| path.to_str().is_some_and(|path| path.contains(words)));
    all.sort();
    Ok(all)
}

/// A piece of the newest base backup or copy.
pub fn piece(folder: &Path, kind: &str) -> Result<PathBuf> {
    let mut all = objects(folder, kind)?;
    all.retain(|path| !path.ends_with("base.json"));
    all.pop().context("a piece")
}

/// Changes one bit of a file, or changes it back.
pub fn flip(path: &Path) -> Result<()> {
    let mut bytes = std::fs::read(path)?;
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    Ok(std::fs::write(path, bytes)?)
}

/// The last log segment but one.
fn middle_link(folder: &Path) -> Result<PathBuf> {
    objects(folder, "/log/")?
        .into_iter()
        .nth_back(1)
        .context("links")
}

async fn a_lost_piece_raises_the_alarm_until_there_is_a_new_base_backup() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1", "n2"], &[]).await?;
    insert(&mut nodes[0], 1).await?;
    let lost = piece(&folder, "/base/")?;
    std::fs::remove_file(&lost)?;
    let name = text(&lost)?;
    let said = async |node: &Node| backup_of(node).await.unwrap_or_default()["problem"].to_string();
    let (first, second) = nodes.split_at_mut(1);
    let (client, other) = (first[0].client(), &second[0]);
    // The first to notice it has it repaired, which the other may never see.
    let is_repaired = async || {
        let own = client.health_json("/status").await.unwrap_or_default();
        let both = format!("{} {}", own["backup"]["problem"], said(other).await);
        both.contains("archive_repaired") && both.contains(name)
    };
    first[0].wait_for("the repair", LIMIT, is_repaired).await?;
    insert(&mut nodes[0], 1).await?;
    ensure!(restored_rows(text(&folder)?, &[]).await? == 2);
    for node in &mut nodes {
        let client = node.client();
        node.wait_for("to end the alarm", LIMIT, async || {
            let status = client.health_json("/status").await.unwrap_or_default();
            status["backup"].is_object() && status["backup"]["problem"].is_null()
        })
        .await?;
    }
    Ok(())
}

async fn a_changed_piece_of_an_idle_database_is_replaced_without_a_commit() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    insert(&mut nodes[0], 1).await?;
    // A new archive, whose only base backup holds the newest state.
    nodes[0].stop_in_order()?;
    std::fs::remove_dir_all(&folder)?;
    nodes[0].spawn()?;
    nodes[0].wait_ready(READY_LIMIT).await?;
    wait_archived(&mut nodes[0]).await?;
    flip(&piece(&folder, "/base/")?)?;
    wait_alarm(&mut nodes[0], "archive_repaired").await?;
    ensure!(restored_rows(text(&folder)?, &[]).await? == 1);
    insert(&mut nodes[0], 1).await?;
    answer(&["backup", "verify", "--deep", text(&folder)?]).await?;
    Ok(())
}

async fn a_lost_log_segment_is_named_and_the_advice_can_be_followed() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    insert(&mut nodes[0], 3).await?;
    let (lost, place) = (middle_link(&folder)?, text(&folder)?);
    std::fs::remove_file(&lost)?;
    wait_alarm(&mut nodes[0], "archive_repaired").await?;
    ensure!(restored_rows(place, &[]).await? == 3);
    let (code, said) = tidegate(&["backup", "verify", place], DEADLINE).await?;
    ensure!(
        code == 1 && said.matches("is missing").count() == 1 && said.contains(text(&lost)?),
        "{said}"
    );
    ensure!(
        said.matches("point-in-time recovery from").count() == 2,
        "{said}"
    );

    let end = backup_of(&nodes[0]).await?["position"]
        .as_u64()
        .context("a position")?;
    let inside = (end - 1).to_string();
    let (code, said) =
        tidegate(&["restore", place, "--dry-run", "--at", &inside], DEADLINE).await?;
    ensure!(
        code == 1 && said.contains(&format!("from position {end} on")),
        "{said}"
    );
    Ok(())
}

async fn a_log_segment_that_was_lost_while_the_node_was_down_leaves_a_clean_archive() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    insert(&mut nodes[0], 3).await?;
    nodes[0].stop_in_order()?;
    std::fs::remove_file(middle_link(&folder)?)?;
    let (code, said) = tidegate(&["restore", text(&folder)?, "--dry-run"], DEADLINE).await?;
    ensure!(
        code == 1 && !said.contains("a state from position"),
        "{said}"
    );
    nodes[0].spawn()?;
    wait_alarm(&mut nodes[0], "archive_repaired").await?;
    answer(&["backup", "verify", "--deep", text(&folder)?]).await?;
    ensure!(restored_rows(text(&folder)?, &[]).await? == 3);
    Ok(())
}

async fn damage_in_an_encrypted_archive_is_not_taken_for_a_wrong_key() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let key = dir.path().join("key");
    std::fs::write(&key, "0f".repeat(32))?;
    let words = ["--backup-key-file", text(&key)?];
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &words).await?;
    insert(&mut nodes[0], 2).await?;
    for is_link in [true, false] {
        nodes[0].stop_in_order()?;
        flip(&match is_link {
            true => middle_link(&folder)?,
            false => objects(&folder, "base.json")?.pop().context("a base")?,
        })?;
        nodes[0].spawn()?;
        wait_alarm(&mut nodes[0], "archive_repaired").await?;
        ensure!(restored_rows(text(&folder)?, &words).await? == 2);
    }
    // A key that is really wrong changes nothing there.
    nodes[0].stop_in_order()?;
    let before = objects(&folder, "")?;
    std::fs::write(&key, "1e".repeat(32))?;
    nodes[0].spawn()?;
    wait_alarm(&mut nodes[0], "wrong_key").await?;
    nodes[0].stop_in_order()?;
    ensure!(objects(&folder, "")? == before);
    Ok(())
}

async fn a_command_forces_a_base_backup_whichever_node_is_asked() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1", "n2"], &[]).await?;
    wait_writes(&mut nodes[0], false).await?;
    insert(&mut nodes[0], 1).await?;
    let (url, before) = (
        nodes[0].client().url(),
        objects(&folder, "base.json")?.len(),
    );
    let made = answer(&["backup", "base", &url]).await?;
    ensure!(
        made["position"] == backup_of(&nodes[0]).await?["position"],
        "{made}"
    );
    // Without a commit since, it is the same one.
    ensure!(answer(&["backup", "base", &url]).await? == made);
    ensure!(objects(&folder, "base.json")?.len() == before + 1);
    insert(&mut nodes[0], 1).await?;
    let found = answer(&["backup", "verify", "--deep", text(&folder)?]).await?;
    ensure!(
        found[0]["stretches"].as_array().map(Vec::len) == Some(1),
        "{found}"
    );
    Ok(())
}

async fn a_copy_that_lies_there_damaged_is_taken_again() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (nodes, _) = archiving(dir.path(), &["n1"], &[]).await?;
    let (url, folder) = (nodes[0].client().url(), dir.path().join("copies"));
    let words = ["backup", &url, "--to", text(&folder)?];
    answer(&words).await?;
    flip(&piece(&folder, "/copy/")?)?;
    answer(&words).await?;
    ensure!(restored_rows(text(&folder)?, &[]).await? == 0);
    Ok(())
}

async fn a_commit_dated_a_year_ahead_does_not_hide_later_ones() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    insert(&mut nodes[0], 1).await?;
    nodes[0].kill()?;
    let last = objects(&folder, "/log/")?.pop().context("a link")?;
    let stored = std::fs::read(&last)?;
    let (head, rest) = stored.split_at(
        stored
            .iter()
            .position(|byte| *byte == b'\n')
            .context("a line")?,
    );
    let mut link: LogSegment = serde_json::from_slice(head)?;
    link.states.last_mut().context("a state")?.committed_ms += 365 * 86_400_000;
    let (upload, pieces) = (link.upload.clone(), link.pieces.clone());
    std::fs::write(
        last,
        [&serde_json::to_vec(&link.sealed(upload, pieces))?[..], rest].concat(),
    )?;
    nodes[0].spawn()?;
    nodes[0].wait_ready(READY_LIMIT).await?;
    insert(&mut nodes[0], 1).await?;
    wait_alarm(
        &mut nodes[0],
        "archive_repaired: a wrong clock dated commits in the future",
    )
    .await?;
    ensure!(restored_rows(text(&folder)?, &["--at", &format!("@{}", now()?)]).await? == 2);
    Ok(())
}

async fn a_folder_that_the_nodes_do_not_share_raises_the_alarm() -> Result<()> {
    let (dir, mut nodes) = (tidegate_e2e::scratch()?, Vec::new());
    for mut options in listed(dir.path(), &["n1", "n2"])? {
        let folder = options.data_dir.with_extension("archive");
        let flags = ["--backup-to", text(&folder)?, "--backup-every", "1s"];
        options.extra.extend(flags.map(str::to_owned));
        let mut node = Node::found(options)?;
        node.wait_ready(READY_LIMIT).await?;
        wait_archived(&mut node).await?;
        nodes.push(node);
    }
    // Without any commit, and on both.
    for node in &mut nodes {
        wait_alarm(node, "archive_not_shared").await?;
    }
    Ok(())
}

/// Like one of an earlier release, it names no base backup.
async fn a_replica_that_does_not_archive_in_its_turn_raises_the_alarm() -> Result<()> {
    let (dir, mut nodes) = (tidegate_e2e::scratch()?, Vec::new());
    let folder = dir.path().join("archive");
    for mut options in listed(dir.path(), &["n1", "n2"])? {
        if nodes.is_empty() {
            let flags = ["--backup-to", text(&folder)?, "--backup-every", "1s"];
            options.extra.extend(flags.map(str::to_owned));
        }
        let mut node = Node::found(options)?;
        node.wait_ready(READY_LIMIT).await?;
        nodes.push(node);
        wait_archived(&mut nodes[0]).await?;
    }
    run(&nodes[0], "CREATE TABLE t (a)").await?;
    wait_count(&mut nodes[1], 0).await?;
    // For some seconds after its turn the primary still archives what it has.
    let client = nodes[0].client();
    nodes[0]
        .wait_for("the alarm", LIMIT, async || {
            let status = client.health_json("/status").await.unwrap_or_default();
            if status["backup"]["position"] == status["applied_seq"] {
                client
                    .execute("INSERT INTO t VALUES (1)", &[])
                    .await
                    .rows()
                    .ok();
            }
            status["alarms"]["backup"]
                .to_string()
                .contains("archive_stalled")
        })
        .await
}

/// The cases mostly wait for the archive's clock, so they run side by side.
#[tokio::test]
async fn an_archive_that_cannot_be_restored_raises_the_alarm_and_is_repaired() -> Result<()> {
    macro_rules! together {
        ($($case:ident),+) => {{
            let ($($case),+) = tokio::join!($($case()),+);
            [$($case.context(stringify!($case))),+]
        }};
    }
    let outcomes = together!(
        a_lost_piece_raises_the_alarm_until_there_is_a_new_base_backup,
        a_changed_piece_of_an_idle_database_is_replaced_without_a_commit,
        a_lost_log_segment_is_named_and_the_advice_can_be_followed,
        a_log_segment_that_was_lost_while_the_node_was_down_leaves_a_clean_archive,
        damage_in_an_encrypted_archive_is_not_taken_for_a_wrong_key,
        a_command_forces_a_base_backup_whichever_node_is_asked,
        a_copy_that_lies_there_damaged_is_taken_again,
        a_commit_dated_a_year_ahead_does_not_hide_later_ones,
        a_folder_that_the_nodes_do_not_share_raises_the_alarm,
        a_replica_that_does_not_archive_in_its_turn_raises_the_alarm
    );
    let failed = outcomes.into_iter().filter_map(Result::err);
    let failed: Vec<String> = failed.map(|why| format!("{why:#}")).collect();
    ensure!(failed.is_empty(), "{}", failed.join("\n\n"));
    Ok(())
}
