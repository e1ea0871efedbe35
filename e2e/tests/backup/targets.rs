//! A restore gives what was asked for, or says that it did not.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tempfile::TempDir;
use tidegate_backup::Error;
use tidegate_backup::destination::{Access, connect};
use tidegate_backup::folder::Folder;
use tidegate_backup::plan::{Plan, Target};
use tidegate_e2e::listed::run;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, NodeOptions};

use super::repairs::{insert, piece, restored_rows};
use super::{add_base, answer, archiving, now, text};

/// An archive with one row that nothing writes any more, and a copy of its last state.
async fn archive() -> Result<(TempDir, PathBuf, String)> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    insert(&mut nodes[0], 1).await?;
    let copy = answer(&["backup", &nodes[0].client().url()]).await?;
    Ok((
        dir,
        folder,
        copy["place"].as_str().context("a place")?.to_owned(),
    ))
}

async fn plan(place: &str, at: &str) -> Result<(i32, String)> {
    tidegate(&["restore", place, "--dry-run", "--at", at], DEADLINE).await
}

#[tokio::test]
async fn a_number_past_the_end_that_looks_like_a_time_is_refused() -> Result<()> {
    let (_dir, folder, _) = archive().await?;
    for number in [now()?, now()? * 1000, 20_261_217, 20_261_217_180_005] {
        let (code, said) = plan(text(&folder)?, &number.to_string()).await?;
        ensure!(
            code == 3 && said.contains("looks like a time"),
            "{number}: {code}: {said}"
        );
    }
    let (code, said) = plan(text(&folder)?, "999999").await?;
    ensure!(
        code == 0 && said.contains("before the requested position"),
        "{said}"
    );
    Ok(())
}

#[tokio::test]
async fn a_time_past_the_end_is_a_warning_in_text_and_in_json() -> Result<()> {
    let (dir, folder, _) = archive().await?;
    let (place, late) = (text(&folder)?, "2099-01-01T00:00:00Z");
    let (code, said) = plan(place, late).await?;
    ensure!(
        code == 0 && said.contains("warning: the archive ends at"),
        "{said}"
    );
    let file = dir.path().join("x.db");
    let words = ["restore", place, "--at", late, "--prove", "--output=json"];
    let (code, said) =
        tidegate(&[&words[..], &["--file", text(&file)?]].concat(), DEADLINE).await?;
    ensure!(code == 2, "{said}");
    let told: Value = serde_json::from_str(&said)?;
    ensure!(
        told["warnings"][0]
            .to_string()
            .contains("before the requested time"),
        "{told}"
    );
    let told = answer(&["restore", place, "--dry-run"]).await?;
    ensure!(told["warnings"] == serde_json::json!([]), "{told}");
    Ok(())
}

#[tokio::test]
async fn the_times_that_commands_print_are_accepted() -> Result<()> {
    let (_dir, folder, _) = archive().await?;
    let place = text(&folder)?;
    let (_, listed) = tidegate(&["backup", "list", place], DEADLINE).await?;
    let end = listed
        .split(" to ")
        .nth(1)
        .and_then(|rest| rest.split(',').next());
    let end = end.context("a time")?;
    let (code, said) = plan(place, end).await?;
    ensure!(
        code == 0
            && said.contains(end)
            && !said.contains("is taken as")
            && said.contains("before the end of"),
        "{end}: {said}"
    );
    let (code, said) = plan(place, end.trim_end_matches(" UTC")).await?;
    ensure!(
        code == 0 && said.contains(&format!("is taken as {end}")),
        "{said}"
    );
    let (code, said) = plan(place, "2020-01-01 00:00+00").await?;
    ensure!(code == 1 && said.contains("committed at"), "{said}");
    Ok(())
}

#[tokio::test]
async fn one_backup_that_is_later_than_asked_or_of_another_cluster_is_refused() -> Result<()> {
    let (_dir, _, copy) = archive().await?;
    let (code, said) = plan(&copy, "2020-01-01T00:00:00Z").await?;
    ensure!(code == 1 && said.contains("later than --at"), "{said}");
    let words = ["restore", &copy, "--dry-run", "--cluster", &"0".repeat(32)];
    ensure!(tidegate(&words, DEADLINE).await?.0 == 3);
    Ok(())
}

#[tokio::test]
async fn several_clusters_are_listed_by_time_and_a_time_chooses_among_them() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let folder = dir.path().join("backups");
    let (place, mut made) = (text(&folder)?, Vec::<Value>::new());
    for name in ["a", "b", "c"] {
        let mut node = Node::start(NodeOptions::primary(name, &dir.path().join(name))?)?;
        node.wait_ready(READY_LIMIT).await?;
        // Each in a second of its own.
        let second = |told: &Value| told["committed_ms"].as_i64().map(|ms| ms / 1000);
        while now().ok() <= made.last().and_then(second) {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        run(&node, "CREATE TABLE t (a)").await?;
        made.push(answer(&["backup", &node.client().url(), "--to", place]).await?);
    }
    let listed = answer(&["backup", "list", place]).await?;
    ensure!(
        (0..3).all(|at| listed[at]["cluster"] == made[at]["cluster"]),
        "{listed}"
    );
    let at = format!(
        "@{}",
        made[1]["committed_ms"].as_u64().context("a time")? / 1000
    );
    let chosen = answer(&["restore", place, "--dry-run", "--at", &at]).await?;
    ensure!(chosen["cluster"] == made[1]["cluster"], "{chosen}");
    let (code, said) = plan(place, "2020-01-01T00:00:00Z").await?;
    let places = made.iter().map(|told| said.find(told["cluster"].as_str()?));
    ensure!(
        code == 3 && said.contains("--cluster") && places.is_sorted(),
        "{said}"
    );
    Ok(())
}

#[tokio::test]
async fn a_file_is_not_restored_beside_the_journal_of_another_database() -> Result<()> {
    let (dir, _, copy) = archive().await?;
    let file = dir.path().join("y.db");
    let words = ["restore", &copy, "--file", text(&file)?];
    for name in ["y.db-wal", "y.db-journal"] {
        std::fs::write(dir.path().join(name), "left by a crash")?;
        let (code, said) = tidegate(&words, DEADLINE).await?;
        ensure!(code == 3 && said.contains(name) && !file.exists(), "{said}");
        // An empty one holds nothing to apply.
        std::fs::write(dir.path().join(name), "")?;
    }
    answer(&words).await.map(drop)
}

#[tokio::test]
async fn a_restore_goes_round_a_damaged_backup_if_another_leads_to_the_same_state() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) =
        archiving(dir.path(), &["n1"], &["--backup-base-every", "1s"]).await?;
    insert(&mut nodes[0], 0).await?;
    add_base(&mut nodes[0], &folder).await?;
    let copy = answer(&["backup", &nodes[0].client().url()]).await?;
    nodes[0].stop_in_order()?;
    let (place, at) = (text(&folder)?, copy["position"].to_string());
    let rows = restored_rows(place, &["--at", &at]).await?;
    let head = PathBuf::from(copy["place"].as_str().context("a place")?).join("base.json");
    std::fs::remove_file(piece(&folder, "/base/")?)?;
    ensure!(
        restored_rows(place, &["--at", &at]).await? == rows,
        "from the copy"
    );
    std::fs::write(head, "damaged")?;
    ensure!(
        restored_rows(place, &["--at", &at]).await? == rows,
        "from the base backup before"
    );
    // The way round does not depend on what the error says.
    let archive = Folder::find_all(&connect(place, &Access::default())?)?.remove(0);
    let plan = Plan::to(&archive, Target::Position(at.parse()?))?;
    let detour = plan.detour(&archive, &Error::Damaged("other words".to_owned()));
    ensure!(detour.context("a detour")?.base.dir() != plan.base.dir());
    Ok(())
}
