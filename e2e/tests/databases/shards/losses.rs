//! The shards' one archive, and shards that lose what they have committed.

use std::cell::Cell;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tidegate_e2e::node::{Node, NodeOptions};

use super::failures::{put, refused, unavailable, wait_state};
use super::{Shards, shard_order};
use crate::backup::{Place, command, past_second, second, wait_alarm};
use crate::{LIMIT, dir_of, eventually, number, order, run};

impl Shards {
    async fn cluster_id(&self, shard: usize) -> Result<String> {
        let status = self.primary(shard).await?.health_json("/status").await?;
        Ok(status["cluster_id"].as_str().context("an id")?.to_owned())
    }

    /// Restores into the first node of a new cluster, and starts that.
    async fn restored(
        &self,
        arguments: &str,
        flags: &[&str],
    ) -> Result<tidegate_e2e::managed::Managed> {
        command(&format!(
            "restore {arguments} --data-dir {}/newa",
            self.dir.path().display()
        ))
        .await?;
        self.cluster("new".to_owned(), flags).await
    }

    /// Puts `all[shard]` in service, through the other shard.
    async fn replace(&self, shard: usize) -> Result<()> {
        let body = json!({"name": format!("s{}", shard + 1), "url": self.all[shard].nodes[0].options().peer_url(), "replace": true});
        shard_order(&self.primary(1 - shard).await?, "add", body)
            .await
            .map(drop)
    }

    /// `out` is on `s2` and `in` on `s1`, with a row each.
    async fn before_swap(flags: &[&str]) -> Result<Self> {
        let shards = Self::start(flags).await?;
        put(&shards.create("out", 1).await?, 1).await?;
        put(&shards.create("in", 0).await?, 1).await?;
        Ok(shards)
    }

    /// Each gets its second row on the other shard.
    async fn swap(&self) -> Result<()> {
        put(&self.relocate("out", 0).await?, 2).await?;
        put(&self.relocate("in", 1).await?, 2).await
    }
}

#[tokio::test]
async fn a_database_that_only_a_replaced_shard_had_needs_no_backup() -> Result<()> {
    let (place, copies) = (Place::new()?, Place::new()?);
    let mut shards = Shards::before_swap(&[]).await?;
    let url = shards.primary(0).await?.url();
    command(&format!("backup {url} --to {}", place.to)).await?;
    shards.create("late", 1).await?;
    let (backup, verify) = (
        format!("backup {url} --to {}", copies.to),
        format!("backup verify {}", copies.to),
    );
    command(&format!("{backup} --database out")).await?;
    refused(command(&verify).await, "`late` of cluster")?;
    shards.kill_shard(1)?;
    shards.all[1] = shards
        .restored(&format!("{} --shard s2", place.to), &[])
        .await?;
    shards.replace(1).await?;
    eventually(async || command(&backup).await).await?;
    command(&verify).await.map(drop)
}

#[tokio::test]
async fn backup_commands_tell_the_shards_apart() -> Result<()> {
    let (place, copies) = (Place::new()?, Place::new()?);
    let (to, flags) = (&place.to, place.flags("--backup-every 1s"));
    let mut shards = Shards::before_swap(&flags).await?;
    place.wait_rows("in", 1).await?;
    let before = format!("--shard s2 --at @{}", past_second().await);
    shards.swap().await?;
    let (first, url) = (shards.primary(0).await?, shards.primary(1).await?.url());
    run(&first, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)").await?;
    command(&format!("backup {url} --to {} --database out", copies.to)).await?;
    refused(
        command(&format!("backup verify {}", copies.to)).await,
        "shard s2 has no backup",
    )?;
    command(&format!("backup {url} --to {}", copies.to)).await?;
    let said = command(&format!("backup {url}")).await?;
    ensure!(said.matches("1 named database").count() == 2, "{said}");
    for place in [&place, &copies] {
        for (name, rows) in [("in", 2), ("out", 2), ("default", 0)] {
            place.wait_rows(name, rows).await?;
        }
        let said = command(&format!("backup verify {} --deep", place.to)).await?;
        ensure!(
            said.matches("database `in`").count() == 1
                && said.contains("shard s2 of")
                && !said.contains("earlier cluster"),
            "{said}"
        );
    }
    for (file, only) in [("a", " --database default"), ("b", " --database out")] {
        let said = command(&format!("backup {url} --file {}{only}", place.path(file))).await?;
        ensure!(said.contains("1 table"), "{said}");
    }

    let restore = async |more: &str| {
        command(&format!(
            "restore {to} --dry-run --data-dir {} {more}",
            place.path("dry")
        ))
        .await
    };
    refused(restore("--at now").await, "--shard: s1, s2")?;
    refused(restore("--shard s3").await, "no backup of shard s3")?;
    let said = restore(&before).await?;
    ensure!(
        said.contains("restore database `in`") && said.contains("has the name now: `out`"),
        "{said}"
    );
    let said = command(&format!("backup expire {to} --older-than 1ms")).await?;
    ensure!(said.contains("no earlier cluster"), "{said}");
    refused(
        command(&format!(
            "backup expire {to} --cluster {}",
            shards.cluster_id(1).await?
        ))
        .await,
        "is shard s2",
    )?;

    let mut options = NodeOptions::primary("lone", place.path("lone").as_ref())?;
    options.extra = place
        .flags("--backup-restore-if-empty")
        .into_iter()
        .map(str::to_owned)
        .collect();
    refused(
        Node::start(options)?.wait_ready(LIMIT).await,
        "a single node cannot be",
    )?;
    shards.kill_shard(1)?;
    refused(
        command(&format!("backup {}", first.url())).await,
        "incomplete",
    )?;
    // A further shard starts beside the backups of the others.
    shards.cluster("s3".to_owned(), &flags).await.map(drop)
}

#[tokio::test]
async fn the_nodes_of_a_removed_shard_begin_again_beside_its_backups() -> Result<()> {
    let place = Place::new()?;
    let flags = place.flags("--backup-every 1s");
    let mut shards = Shards::start(&flags).await?;
    let (url, former) = (shards.primary(0).await?.url(), shards.cluster_id(1).await?);
    command(&format!("backup base {url} --all")).await?;
    command(&format!("shard drain s2 --url {url}")).await?;
    command(&format!("shard remove s2 --url {url}")).await?;
    command(&format!("backup base {url} --all")).await?;
    shards.kill_shard(1)?;
    for node in &mut shards.all[1].nodes {
        std::fs::remove_dir_all(&node.options().data_dir)?;
        node.spawn()?;
    }
    shards.all[1].wait_ready().await?;
    ensure!(shards.cluster_id(1).await? != former);
    Ok(())
}

#[tokio::test]
async fn every_second_is_restored_across_moves() -> Result<()> {
    let place = Place::new()?;
    let shards = Shards::start(&place.flags("--backup-every 5s")).await?;
    let first = shards.primary(0).await?;
    put(&shards.create("shop", 1).await?, 77).await?;
    place.wait_rows("shop", 1).await?;
    let earlier = past_second().await;
    order(&first, "drop", json!({"name": "shop"})).await?;
    let shop = shards.create("shop", 0).await?;
    place.wait_rows("shop", 0).await?;

    let (begin, is_done, mut writes) = (second() + 1, Cell::new(false), Vec::new());
    let load = async {
        for id in (1..).take_while(|_| !is_done.get()) {
            let sent = second();
            put(&shop, id).await?;
            writes.push((sent, second()));
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        anyhow::Ok(())
    };
    let moves = async {
        for shard in [0, 1, 0] {
            shards.relocate("shop", shard).await?;
            past_second().await;
            past_second().await;
        }
        is_done.set(true);
        Ok(second())
    };
    let ((), end) = tokio::try_join!(load, moves)?;
    place.wait_rows("shop", writes.len().try_into()?).await?;

    let restore = async |at: u64| {
        let file = place.path(&at.to_string());
        let said = command(&format!(
            "restore {} --database shop --at @{at} --file {file}",
            place.to
        ))
        .await?;
        let read = |row: &rusqlite::Row| Ok((row.get::<_, u32>(0)?, row.get::<_, u32>(1)?));
        anyhow::Ok((
            rusqlite::Connection::open(file)?.query_row(
                "SELECT count(*), coalesce(max(id), 0) FROM t",
                [],
                read,
            )?,
            said,
        ))
    };
    for at in begin..end {
        let ((rows, last), said) = restore(at).await?;
        let least = writes.iter().filter(|(_, done)| *done < at).count();
        let most = writes.iter().filter(|(sent, _)| *sent <= at).count();
        println!("second {}: {rows} rows, of {least} to {most}", at - begin);
        ensure!(
            rows == last && (least..=most).contains(&rows.try_into()?),
            "{said}"
        );
    }
    let said = command(&format!(
        "backup verify {} --database shop --deep",
        place.to
    ))
    .await?;
    ensure!(
        said.matches("  1 base backup,").count() == 2
            && said.matches("point-in-time").count() == 2
            && !said.contains("abandoned"),
        "{said}"
    );
    ensure!(restore(earlier).await?.0 == (1, 77));
    order(
        &first,
        "restore",
        json!({"name": "shop", "at": format!("@{earlier}")}),
    )
    .await?;
    ensure!(number(&shop, "SELECT sum(id) FROM t").await? == 77);
    Ok(())
}

#[tokio::test]
async fn the_source_deletes_its_files_and_leaves_the_archive() -> Result<()> {
    let place = Place::new()?;
    let flags = place.flags(
        "--backup-every 1s --backup-keep 2s --backup-exam-every 2s --databases-keep-dropped 1s",
    );
    let mut shards = Shards::before_swap(&flags).await?;
    let (first, mut gone) = (shards.primary(0).await?, Vec::new());
    for node in &shards.all[0].nodes {
        gone.push(dir_of(node, "in").await?);
    }
    shards.swap().await?;
    place.wait_rows("in", 2).await?;
    // The owner would repair it. The archive of one that is dropped later shows that its time has passed.
    shards.kill_shard(1)?;
    let node = &shards.all[0].nodes[0];
    gone.push(
        std::path::Path::new(&place.to).join(
            dir_of(node, "out")
                .await?
                .strip_prefix(&node.options().data_dir)?,
        ),
    );
    order(&first, "drop", json!({"name": "out"})).await?;
    eventually(async || {
        ensure!(!gone.iter().any(|it| it.exists()), "{gone:?}");
        Ok(())
    })
    .await?;
    place.wait_rows("in", 2).await?;
    refused(
        order(&first, "move", json!({"name": "in", "reclaim": true})).await,
        "from the archive",
    )
}

#[tokio::test]
async fn a_database_is_reclaimed_and_its_shard_returns() -> Result<()> {
    let place = Place::new()?;
    let mut shards = Shards::before_swap(&place.flags("--backup-every 1s")).await?;
    let (moved, first) = (shards.relocate("in", 1).await?, shards.primary(0).await?);
    run(&moved, "INSERT INTO t VALUES (11, 1), (12, 1), (13, 1)").await?;
    place.wait_rows("in", 4).await?;
    let at = past_second().await;
    let reclaim = || order(&first, "move", json!({"name": "in", "reclaim": true}));
    refused(reclaim().await, "has not lost")?;
    shards.kill_shard(1)?;
    reclaim().await?;
    shards.expect("in", 0, 1).await?;
    place.wait_rows("in", 2).await?;

    // Its first write must not reach its own copy.
    let second = shards.revive(1).await?;
    put(&second.in_database("in"), 3).await?;
    shards.expect("in", 0, 3).await?;
    shards.expect("out", 1, 1).await?;
    shards.relocate("in", 1).await?;
    shards.expect("in", 1, 4).await?;
    place.wait_rows("in", 5).await?;
    order(
        &first,
        "fork",
        json!({"from": "in", "name": "lost", "at": format!("@{at}")}),
    )
    .await?;
    ensure!(number(&second.in_database("lost"), "SELECT max(id) FROM t").await? == 13);
    Ok(())
}

#[tokio::test]
async fn a_second_reclaim_passes_over_the_copy_that_the_first_gave_up() -> Result<()> {
    let mut shards = Shards::of(&["s1", "s2", "s3"], &[]).await?;
    let first = shards.primary(0).await?;
    let reclaim = || order(&first, "move", json!({"name": "shop", "reclaim": true}));
    shards.create("shop", 0).await?;
    let abandoned = shards.relocate("shop", 2).await?;
    run(
        &abandoned,
        "INSERT INTO t SELECT value, 1 FROM generate_series(1, 50)",
    )
    .await?;
    shards.kill_shard(2)?;
    reclaim().await?;
    wait_state(&shards.revive(2).await?, "shop", "moved").await?;
    shards.expect("shop", 0, 0).await?;
    shards.relocate("shop", 1).await?;
    shards.kill_shard(1)?;
    reclaim().await?;
    shards.expect("shop", 0, 1).await
}

#[tokio::test]
async fn a_shard_is_restored_to_before_its_moves() -> Result<()> {
    let (place, old) = (Place::new()?, Place::new()?);
    let (to, flags) = (&place.to, place.flags("--backup-every 1s"));
    let mut shards = Shards::before_swap(&flags).await?;
    shards.create("stays", 1).await?;
    let (first, lost) = (shards.primary(0).await?, shards.cluster_id(1).await?);
    command(&format!("backup {} --to {}", first.url(), old.to)).await?;
    shards.swap().await?;

    // So far it is a rehearsal.
    let copy = shards
        .restored(&format!("{} --shard s2", old.to), &flags)
        .await?;
    refused(
        run(&copy.nodes[0].client().in_database("out"), "DELETE FROM t").await,
        "--replace",
    )?;
    shards.expect("in", 1, 2).await?;
    place.wait_rows("in", 3).await?;
    eventually(async || command(&format!("backup verify {to}")).await).await?;
    let original = std::mem::replace(&mut shards.all[1], copy);
    refused(shards.replace(1).await, "is running")?;

    drop(original);
    shards.replace(1).await?;
    shards.expect("stays", 1, 0).await?;
    shards.expect("out", 0, 2).await?;
    shards.expect("in", 1, 1).await?;
    place.wait_rows("in", 2).await?;
    command(&format!("backup expire {to} --cluster {lost}")).await?;
    for (name, rows) in [("stays", 1), ("out", 3), ("in", 2)] {
        place.wait_rows(name, rows).await?;
    }

    // The restored copy of `out` is younger than the real one, and never served.
    shards.relocate("out", 1).await?;
    order(
        &first,
        "fork",
        json!({"from": "out", "name": "fork", "at": "now", "shard": "s2"}),
    )
    .await?;
    shards.expect("fork", 1, 3).await?;
    order(&first, "drop", json!({"name": "out"})).await?;
    order(&first, "restore", json!({"name": "out"})).await?;
    shards.expect("out", 1, 3).await
}

#[tokio::test]
async fn a_restored_shard_remembers_the_last_dropped_database_of_a_name() -> Result<()> {
    let place = Place::new()?;
    let (to, flags) = (&place.to, place.flags("--backup-every 1s"));
    let mut shards = Shards::start(&flags).await?;
    let (first, shop) = (shards.primary(0).await?, json!({"name": "shop"}));
    shards.create("shop", 0).await?;
    order(&first, "drop", shop.clone()).await?;
    put(&shards.create("shop", 1).await?, 1).await?;
    place.wait_rows("shop", 1).await?;
    order(&first, "drop", shop.clone()).await?;
    // Once this one is in the archived catalog, so is the drop.
    put(&shards.create("later", 1).await?, 1).await?;
    place.wait_rows("later", 1).await?;
    eventually(async || command(&format!("backup verify {to}")).await).await?;

    shards.all[1] = shards.restored(&format!("{to} --shard s2"), &flags).await?;
    shards.replace(1).await?;
    shards.expect("later", 1, 1).await?;
    order(&first, "restore", shop).await?;
    shards.expect("shop", 1, 1).await
}

#[tokio::test]
async fn a_database_that_has_left_is_not_taken_for_its_dropped_successor() -> Result<()> {
    let place = Place::new()?;
    let (to, flags) = (&place.to, place.flags("--backup-every 1s"));
    let mut shards = Shards::start(&flags).await?;
    let first = shards.primary(0).await?;
    shards.create("shop", 0).await?;
    put(&shards.relocate("shop", 1).await?, 1).await?;
    // Once this one is in the archived catalog, so is the arrival.
    put(&shards.create("later", 1).await?, 1).await?;
    place.wait_rows("later", 1).await?;
    place.wait_rows("shop", 1).await?;
    eventually(async || command(&format!("backup verify {to}")).await).await?;

    // It gets a new id, so `s1` never hears of the end of the old one.
    shards.all[1] = shards.restored(&format!("{to} --shard s2"), &flags).await?;
    shards.replace(1).await?;
    shards.expect("shop", 1, 1).await?;
    shards.relocate("shop", 0).await?;
    order(&first, "drop", json!({"name": "shop"})).await?;
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    let body = json!({"name": "shop", "at": format!("@{}", past_second().await)});
    refused(
        order(&first, "restore", body).await,
        "no database was named",
    )
}

#[tokio::test]
async fn the_first_shard_is_replaced() -> Result<()> {
    let place = Place::new()?;
    let flags = place.flags("--backup-every 1s");
    let mut shards = Shards::before_swap(&flags).await?;
    run(
        &shards.primary(0).await?,
        "CREATE TABLE t (id INTEGER PRIMARY KEY, v)",
    )
    .await?;
    for (name, rows) in [("default", 0), ("out", 1), ("in", 1)] {
        place.wait_rows(name, rows).await?;
    }
    let at = past_second().await;
    shards.swap().await?;
    place.wait_rows("out", 2).await?;
    shards.kill_shard(0)?;
    shards.all[0] = shards
        .restored(&format!("{} --shard s1 --at @{at}", place.to), &flags)
        .await?;
    shards.replace(0).await?;
    shards.expect("out", 0, 1).await?;
    shards.expect("in", 1, 2).await?;
    put(&shards.primary(1).await?, 1).await?;

    // Without a backup, the directory comes from the other shards.
    shards.kill_shard(0)?;
    shards.all[0] = shards.cluster("empty".to_owned(), &flags).await?;
    shards.replace(0).await?;
    eventually(async || refused(shards.create("in", 0).await, "TIDEGATE_DATABASE_EXISTS")).await?;
    shards.relocate("in", 0).await?;
    shards.expect("in", 0, 3).await
}

#[tokio::test]
async fn a_survivor_has_missed_the_moves() -> Result<()> {
    let place = Place::new()?;
    for (flags, rows) in [(Vec::new(), 1), (place.flags("--backup-every 1s"), 2)] {
        let mut shards = Shards::before_swap(&flags).await?;
        let survivor = (shards.all[1].primary().await? + 1) % 3;
        shards.all[1].nodes[survivor].stop_in_order()?;
        shards.swap().await?;
        if !flags.is_empty() {
            place.wait_rows("in", 2).await?;
        }
        shards.kill_shard(1)?;
        shards.kill_shard(0)?;
        shards.all[1].nodes[survivor]
            .options_mut()
            .extra
            .push("--ack-when-alone=go_on".to_owned());
        shards.all[1].nodes[survivor].spawn()?;
        let client = shards.all[1].nodes[survivor].client();
        eventually(async || command(&format!("recover {} --accept-loss", client.url())).await)
            .await?;
        unavailable(&client, "out").await?;
        shards.revive(0).await?;
        shards.expect("in", 1, rows).await?;
        shards.expect("out", 0, 2).await?;
    }
    Ok(())
}

#[tokio::test]
async fn all_disks_of_a_shard_are_rolled_back() -> Result<()> {
    let mut shards = Shards::before_swap(&[]).await?;
    let dirs = Vec::from_iter(
        shards.all[1]
            .nodes
            .iter()
            .map(|it| it.options().data_dir.clone()),
    );
    shards.kill_shard(1)?;
    for dir in &dirs {
        ensure!(
            Command::new("cp")
                .arg("-a")
                .args([dir, &dir.with_extension("old")])
                .status()?
                .success()
        );
    }
    shards.revive(1).await?;
    shards.all[1].wait_ready().await?;
    put(&shards.primary(1).await?.in_database("out"), 1).await?;
    shards.swap().await?;
    shards.kill_shard(1)?;
    for dir in &dirs {
        std::fs::remove_dir_all(dir)?;
        std::fs::rename(dir.with_extension("old"), dir)?;
    }
    let second = shards.revive(1).await?;
    put(&second.in_database("out"), 3).await?;
    wait_state(&second, "out", "moved").await?;
    shards.expect("out", 0, 3).await?;
    shards.expect("in", 1, 1).await
}

#[tokio::test]
async fn a_rolled_back_shard_takes_the_archives_of_its_databases_back() -> Result<()> {
    let place = Place::new()?;
    let mut shards = Shards::before_swap(&place.flags("--backup-every 1s")).await?;
    put(&shards.create("idle", 1).await?, 1).await?;
    for name in ["out", "idle"] {
        place.wait_rows(name, 1).await?;
    }
    let dirs = Vec::from_iter(
        shards.all[1]
            .nodes
            .iter()
            .map(|it| it.options().data_dir.clone()),
    );
    shards.kill_shard(1)?;
    for dir in &dirs {
        let paths = [dir.clone(), dir.with_extension("old")];
        ensure!(Command::new("cp").arg("-a").args(paths).status()?.success());
    }
    for row in 2..5 {
        put(&shards.revive(1).await?.in_database("out"), row).await?;
        put(&shards.create(&format!("late{row}"), 1).await?, 1).await?;
        place.wait_rows(&format!("late{row}"), 1).await?;
        place.wait_rows("out", row).await?;
        shards.kill_shard(1)?;
    }
    for dir in &dirs {
        std::fs::remove_dir_all(dir)?;
        std::fs::rename(dir.with_extension("old"), dir)?;
    }
    put(&shards.revive(1).await?.in_database("out"), 9).await?;
    let primary = &shards.all[1].nodes[shards.all[1].primary().await?];
    wait_alarm(primary, "backup take-back", true).await?;
    place.wait_rows("out", 4).await?;
    let restore = format!(
        "restore {} --shard s2 --data-dir {}",
        place.to,
        place.path("stale")
    );
    let said = command(&restore).await?;
    ensure!(said.contains("database `out`: archive_ahead"), "{said}");

    let url = shards.primary(0).await?.url();
    let said = command(&format!("backup take-back {url}")).await?;
    ensure!(said.matches("nothing to take back").count() == 1, "{said}");
    wait_alarm(primary, "archive_ahead", false).await?;
    for (name, rows) in [("out", 2), ("idle", 1), ("in", 1)] {
        place.wait_rows(name, rows).await?;
    }
    let advice = said
        .lines()
        .find_map(|it| it.trim().strip_prefix("tidegate "))
        .context("a command")?;
    let said = command(&format!("{advice} --data-dir {}", place.path("whole"))).await?;
    for name in ["out", "idle", "late4"] {
        ensure!(
            said.contains(&format!("restored database `{name}`")),
            "{said}"
        );
    }
    let mut discarded = Place::new()?;
    discarded.to = advice.split(' ').nth(1).context("a place")?.to_owned();
    discarded.wait_rows("out", 4).await?;

    let copies = |id: &str| -> Result<usize> {
        let all = tidegate_e2e::paths::files(discarded.to.as_ref())?;
        Ok(all
            .iter()
            .filter(|it| it.iter().any(|part| part == id))
            .count())
    };
    let row = crate::listed(&primary.client(), "out").await?;
    let id = row["id"].as_str().context("an id")?;
    ensure!(copies(id)? > 0);
    order(&primary.client(), "drop", json!({"name": "out"})).await?;
    eventually(async || command(&format!("db erase out --confirm {id} --url {url}")).await).await?;
    ensure!(copies(id)? == 0);
    Ok(())
}

#[tokio::test]
async fn a_lost_shard_is_removed() -> Result<()> {
    let place = Place::new()?;
    let mut shards = Shards::before_swap(&place.flags("--backup-every 1s")).await?;
    let (first, lost) = (shards.primary(0).await?, shards.cluster_id(1).await?);
    put(&shards.relocate("in", 1).await?, 9).await?;
    place.wait_rows("in", 2).await?;
    place.wait_rows("out", 1).await?;
    shards.kill_shard(1)?;
    let remove = |accepts| {
        shard_order(
            &first,
            "remove",
            json!({"name": "s2", "accept_loss": accepts}),
        )
    };
    refused(remove(false).await, "--accept-loss")?;
    remove(true).await?;
    order(&first, "move", json!({"name": "in", "reclaim": true})).await?;
    shards.expect("in", 0, 1).await?;
    let file = place.path("saved.db");
    command(&format!(
        "restore {} --database out --file {file}",
        place.to
    ))
    .await?;
    order(&first, "restore", json!({"name": "out"})).await?;
    shards.expect("out", 0, 1).await?;
    place.wait_rows("out", 2).await?;
    command(&format!("backup expire {} --cluster {lost}", place.to)).await?;
    place.wait_rows("in", 2).await?;
    unavailable(&shards.revive(1).await?, "out").await
}

#[tokio::test]
async fn the_unreadable_catalog_of_a_removed_shard_stops_only_doubtful_restores() -> Result<()> {
    let place = Place::new()?;
    let mut shards = Shards::before_swap(&place.flags("--backup-every 1s")).await?;
    let (kept, lost) = (shards.cluster_id(0).await?, shards.cluster_id(1).await?);
    place.wait_rows("out", 1).await?;
    shards.kill_shard(1)?;
    let body = json!({"name": "s2", "accept_loss": true});
    shard_order(&shards.primary(0).await?, "remove", body).await?;
    let catalog = tidegate_databases::Id::CATALOG.cluster_id(&lost);
    let mut paths = vec![std::path::PathBuf::from(format!(
        "{}/databases/{catalog}",
        place.to
    ))];
    while let Some(path) = paths.pop() {
        match path.read_dir() {
            Ok(entries) => paths.extend(entries.flatten().map(|it| it.path())),
            Err(_) => std::fs::write(path, "damaged")?,
        }
    }
    place.wait_rows("in", 1).await?;
    let restore = format!(
        "restore {} --file {} --database",
        place.to,
        place.path("a.db")
    );
    refused(
        command(&format!("{restore} out")).await,
        "catalog of shard s2",
    )?;
    let advice = format!("--cluster {kept}");
    refused(command(&format!("{restore} in --at now")).await, &advice)?;
    command(&format!("{restore} in --at now {advice}"))
        .await
        .map(drop)
}
