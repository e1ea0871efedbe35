//! What the archives of `default` and of named databases have in common: stalls, verification and base backups.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tidegate_e2e::client::Client;

use crate::backup::{Place, command, fails, insert, past_second, wait_alarm};
use crate::shards::Shards;
use crate::{LIMIT, create, eventually, lone, pair, run, trio, wait_closed};

/// These are more changes than the log keeps in any case.
const BULK: &str = "INSERT INTO t (v) SELECT value FROM generate_series(1, 21000)";

async fn status(root: &Client, name: &str) -> Result<Value> {
    Ok(serde_json::from_str(
        &root.get(&format!("/db/{name}/status")).await?.1,
    )?)
}

async fn head(root: &Client, name: &str) -> Result<u64> {
    status(root, name).await?["applied_seq"]
        .as_u64()
        .context("a position")
}

/// Returns the directory of a database's archive.
async fn folder(place: &Place, root: &Client, name: &str) -> Result<PathBuf> {
    let status = status(root, name).await?;
    let below = if name == "default" { "" } else { "databases" };
    Ok(Path::new(&place.to)
        .join(below)
        .join(status["cluster_id"].as_str().context("an id")?))
}

/// Returns the numbers with which the names in a directory begin: positions or times, the lowest first.
fn numbers(dir: &Path) -> Vec<u64> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let mut all = Vec::from_iter(
        entries.filter_map(|it| it.file_name().to_str()?.split('-').next()?.parse().ok()),
    );
    all.sort_unstable();
    all
}

async fn has_current_base(place: &Place, root: &Client, name: &str) -> Result<bool> {
    let bases = numbers(&folder(place, root, name).await?.join("base"));
    Ok(bases.last() >= Some(&head(root, name).await?))
}

async fn base(root: &Client, flags: &str) -> Result<String> {
    command(format!("backup base {} {flags}", root.url()).trim_end()).await
}

/// Waits until the change log no longer reaches back to a position.
async fn wait_trimmed(root: &Client, name: &str, position: u64) -> Result<()> {
    eventually(async || {
        insert(&root.in_database(name)).await?;
        let status = status(root, name).await?;
        ensure!(
            status["log"]["floor_seq"].as_u64() > Some(position),
            "{name}: {}",
            status["log"]
        );
        Ok(())
    })
    .await
}

async fn wait_archived(place: &Place, root: &Client, name: &str) -> Result<()> {
    let rows = crate::number(&root.in_database(name), "SELECT count(*) FROM t").await?;
    place.wait_rows(name, rows).await
}

#[tokio::test]
async fn a_stalled_archive_of_either_kind_releases_the_log_and_no_restore_spans_the_gap()
-> Result<()> {
    let place = Place::new()?;
    let (mut node, _dir) = lone(&place.flags("--backup-every 1s --log-keep-age 2s")).await?;
    let (root, names) = (node.client(), ["default", "a"]);
    create(&root, "a").await?;
    run(&root, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)").await?;
    for name in names {
        place.wait_rows(name, 0).await?;
    }
    // A node that has seen the archive's end would bridge a short outage with what it has read meanwhile.
    node.stop_in_order()?;
    std::fs::rename(&place.to, place.path("away"))?;
    std::fs::write(&place.to, "")?;
    // The last archived second is not within the gap.
    past_second().await;
    node.spawn()?;
    node.wait_ready(LIMIT).await?;
    for name in names {
        run(&root.in_database(name), BULK).await?;
    }
    let within = past_second().await;
    for name in names {
        wait_trimmed(&root, name, 10_000).await?;
    }
    std::fs::remove_file(&place.to)?;
    std::fs::rename(place.path("away"), &place.to)?;
    for name in names {
        wait_archived(&place, &root, name).await?;
        let restore = format!(
            "restore {} --database {name} --file {}",
            place.to,
            place.path("gap.db")
        );
        for at in [format!("@{within}"), "15000".to_owned()] {
            fails(
                command(&format!("{restore} --at {at}")).await,
                "not_recoverable",
            )?;
        }
        let fork = format!("db fork {name} b --at @{within} --url {}", root.url());
        fails(command(&fork).await, "not_recoverable")?;
        insert(&root.in_database(name)).await?;
        wait_archived(&place, &root, name).await?;
    }
    wait_alarm(&node, r#""problem":null"#, true).await
}

#[tokio::test]
async fn the_time_of_the_last_verification_is_that_of_the_least_proven_archive() -> Result<()> {
    let place = Place::new()?;
    let (node, _dir) = lone(&place.flags("--backup-every 1s --backup-exam-every 1s")).await?;
    let root = node.client();
    create(&root, "a").await?;
    let proven_ms = async || {
        let (_, text) = root.health("/metrics").await?;
        let mut values = text
            .lines()
            .filter_map(|it| it.strip_prefix("tidegate_backup_proven_timestamp_seconds "));
        anyhow::Ok((values.next().context("the metric")?.parse::<f64>()? * 1e3) as u64)
    };
    let passes_twice = async |name, after_ms| {
        let exams = folder(&place, &root, name).await?.join("exam");
        let count = || numbers(&exams).iter().filter(|ms| **ms > after_ms).count();
        eventually(async || {
            (count() >= 2)
                .then(|| exams.clone())
                .context("too few verifications")
        })
        .await
    };
    let exams = passes_twice("a", 0).await?;
    eventually(async || {
        std::fs::remove_dir_all(&exams)?;
        Ok(std::fs::write(&exams, "")?)
    })
    .await?;
    let broken_ms = (crate::backup::second() + 1) * 1000;
    passes_twice("default", broken_ms).await?;
    ensure!((1..broken_ms).contains(&proven_ms().await?));
    wait_alarm(&node, "database `a`", true).await?;
    command(&format!("db drop a --url {}", root.url())).await?;
    eventually(async || {
        (proven_ms().await? > broken_ms)
            .then_some(())
            .context("a dropped database counts")
    })
    .await
}

#[tokio::test]
async fn a_replica_has_base_backups_taken_of_one_database_or_of_all() -> Result<()> {
    let place = Place::new()?;
    let pair = pair(&place.flags("--backup-every 1s --databases-idle 200ms")).await?;
    let (root, replica) = (pair.primary.client(), pair.replica.client());
    for name in ["a", "b"] {
        let client = create(&root, name).await?;
        place.wait_rows(name, 0).await?;
        insert(&client).await?;
        wait_closed(&root, name).await?;
    }
    for (flags, expected) in [
        ("", [false, false]),
        ("--database default", [false, false]),
        ("--database a", [true, false]),
        ("--all", [true, true]),
    ] {
        let said = base(&replica, flags).await?;
        for (name, expected) in ["a", "b"].into_iter().zip(expected) {
            ensure!(
                has_current_base(&place, &root, name).await? == expected,
                "{name} after {flags}: {said}"
            );
        }
    }
    // The base backup of an unchanged database is read back, and replaced if it is damaged.
    let report: Value = serde_json::from_str(&base(&root, "--database a --output json").await?)?;
    for piece in std::fs::read_dir(report["place"].as_str().context("a place")?)?.flatten() {
        if piece.file_name() != "base.json" {
            std::fs::write(piece.path(), "damaged")?;
        }
    }
    base(&replica, "--database a").await?;
    command(&format!("backup verify {} --deep", place.to)).await?;
    fails(base(&root, "--database none").await, "does not exist")?;
    fails(
        base(&root, "--database a --all").await,
        "cannot be used with",
    )?;
    ensure!(
        root.post("/admin/v1/base-backup?all=maybe", &json!({}))
            .await?
            .0
            == 400
    );
    Ok(())
}

#[tokio::test]
async fn the_uploader_takes_base_backups_of_a_busy_database_without_a_gap() -> Result<()> {
    let place = Place::new()?;
    let (cluster, _dir) = trio(&place.flags("--backup-every 1s --backup-uploader n3")).await?;
    let root = cluster.nodes[cluster.primary().await?].client();
    let (client, is_done) = (create(&root, "a").await?, AtomicBool::new(false));
    place.wait_rows("a", 0).await?;
    let load = async {
        while !is_done.load(Ordering::Relaxed) {
            insert(&client).await?;
        }
        anyhow::Ok(())
    };
    let ask = async {
        for node in cluster.nodes.iter().map(|it| it.client()) {
            let before = head(&node, "a").await?;
            let report: Value =
                serde_json::from_str(&base(&node, "--database a --output json").await?)?;
            ensure!(report["position"].as_u64() >= Some(before), "{report}");
            let file = Path::new(report["place"].as_str().context("a place")?).join("base.json");
            let made: Value = serde_json::from_slice(&std::fs::read(file)?)?;
            ensure!(made["node"] == "n3", "{made}");
        }
        is_done.store(true, Ordering::Relaxed);
        Ok(())
    };
    tokio::try_join!(load, ask)?;
    wait_archived(&place, &root, "a").await?;
    command(&format!("backup verify {} --deep --database a", place.to))
        .await
        .map(drop)
}

#[tokio::test]
async fn base_backups_and_verdicts_on_a_table_reach_other_shards() -> Result<()> {
    let place = Place::new()?;
    let shards = Shards::start(&place.flags("--backup-every 1s")).await?;
    let root = shards.all[0].nodes[1].client();
    for (name, shard) in [("a", 0), ("b", 1), ("c", 1)] {
        let client = shards.create(name, shard).await?;
        place.wait_rows(name, 0).await?;
        insert(&client).await?;
    }
    base(&root, "--database b --timeout 600").await?;
    ensure!(
        has_current_base(&place, &root, "b").await?
            && !has_current_base(&place, &root, "c").await?
    );
    let report: Value = serde_json::from_str(&base(&root, "--all --output json").await?)?;
    ensure!(report["shards"]["s2"]["databases"] == 2, "{report}");
    ensure!(
        has_current_base(&place, &root, "a").await? && has_current_base(&place, &root, "c").await?
    );
    let said = command(&format!("converge {} --database b --table t", root.url())).await?;
    ensure!(said.contains("s2"), "{said}");
    Ok(())
}
