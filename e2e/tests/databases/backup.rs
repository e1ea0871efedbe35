//! Imports, forks, archives and restores of named databases.

use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tempfile::TempDir;
use tidegate_e2e::client::Client;
use tidegate_e2e::node::{Node, tidegate};
use tidegate_e2e::s3::Store;
use tidegate_e2e::sizes::sized;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::sleep;

use crate::{
    LIMIT, create, dir_of, eventually, listed, lone, number, order, pair, run, trio, wait_closed,
    wait_rows,
};

/// A directory for an archive and for restored files.
pub(crate) struct Place {
    dir: TempDir,
    pub to: String,
}

impl Place {
    pub fn new() -> Result<Self> {
        let dir = tidegate_e2e::scratch()?;
        Ok(Self {
            to: dir.path().join("archive").display().to_string(),
            dir,
        })
    }

    pub fn path(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }

    pub fn flags<'a>(&'a self, more: &'a str) -> Vec<&'a str> {
        ["--backup-to", &self.to]
            .into_iter()
            .chain(more.split_whitespace())
            .collect()
    }

    /// Waits until the latest archived state has so many rows.
    pub async fn wait_rows(&self, name: &str, rows: i64) -> Result<()> {
        eventually(async || {
            let file = self.path("out.db");
            std::fs::remove_file(&file).ok();
            command(&format!(
                "restore {} --database {name} --file {file}",
                self.to
            ))
            .await?;
            let found: i64 = rusqlite::Connection::open(file)?.query_row(
                "SELECT count(*) FROM t",
                [],
                |row| row.get(0),
            )?;
            ensure!(found == rows, "{found} archived rows of {name}, not {rows}");
            Ok(())
        })
        .await
    }
}

/// A restore exits with 2 if its last state has no digests.
pub(crate) async fn command(line: &str) -> Result<String> {
    let (code, said) = tidegate(&Vec::from_iter(line.split(' ')), LIMIT).await?;
    ensure!(
        code == 0 || code == 2 && line.starts_with("restore"),
        "exit {code}: {said}"
    );
    Ok(said)
}

async fn db(node: &Node, line: &str) -> Result<String> {
    command(&format!("db {line} --url {}", node.client().url())).await
}

pub(crate) fn fails(outcome: Result<String>, part: &str) -> Result<()> {
    let said = outcome.err().with_context(|| format!("no error: {part}"))?;
    ensure!(said.to_string().contains(part), "{said}");
    Ok(())
}

pub(crate) async fn insert(client: &Client) -> Result<()> {
    run(client, "INSERT INTO t (v) VALUES (1)").await.map(drop)
}

pub(crate) fn second() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |it| it.as_secs())
}

/// The present second, once it is over.
pub(crate) async fn past_second() -> u64 {
    let at = second();
    while second() == at {
        sleep(Duration::from_millis(20)).await;
    }
    at
}

pub(crate) async fn wait_alarm(node: &Node, part: &str, is_raised: bool) -> Result<()> {
    eventually(async || {
        let backup = node.client().health_json("/status").await?["backup"].to_string();
        ensure!(backup.contains(part) == is_raised, "{part}: {backup}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_replica_takes_imports_and_forks() -> Result<()> {
    let (pair, place) = (pair(&[]).await?, Place::new()?);
    let (node, file, junk) = (&pair.replica, place.path("in.db"), place.path("junk"));
    rusqlite::Connection::open(&file)?.execute_batch("CREATE TABLE t (id INTEGER PRIMARY KEY, v); INSERT INTO t (v) VALUES (randomblob(900000)), (randomblob(900000))")?;
    std::fs::write(&junk, [7; 5000])?;
    db(node, &format!("import a {file}")).await?;
    db(node, "fork a b").await?;
    db(node, "fork default c").await?;
    insert(&node.client().in_database("b")).await?;
    wait_rows(&node.client().in_database("b"), 3).await?;
    wait_rows(&node.client().in_database("a"), 2).await?;
    fails(
        db(node, &format!("import a {file}")).await,
        "already exists",
    )?;
    fails(
        db(node, &format!("import d {junk}")).await,
        "cannot be imported",
    )?;
    std::fs::write(format!("{file}-wal"), "x")?;
    fails(db(node, &format!("import d {file}")).await, "-wal")?;
    fails(db(node, "fork nope d").await, "does not exist")?;
    fails(db(node, "restore a --at 5").await, "backup.to")?;
    fails(db(node, "restore default --at 5").await, "default database")?;

    let (url, to) = (node.client().url(), &place.to);
    command(&format!("backup {url} --to {to} --database b")).await?;
    place.wait_rows("b", 3).await?;
    fails(
        command(&format!("backup verify {to}")).await,
        "has no backup",
    )?;
    command(&format!("backup {url} --to {to}")).await?;
    place.wait_rows("a", 2).await?;
    command(&format!("backup verify {to}")).await?;
    command(&format!(
        "backup {url} --database a --file {}",
        place.path("a.db")
    ))
    .await?;
    let export = format!("backup {url} --file {}", place.path("default.db"));
    fails(command(&export).await, "--database default")?;
    command(&format!("{export} --database default")).await?;
    Ok(())
}

#[tokio::test]
async fn a_backup_waits_a_moment_for_the_one_before() -> Result<()> {
    let (node, _dir) = lone(&[]).await?;
    let (root, large) = (node.client(), create(&node.client(), "a").await?);
    // More than the sockets hold, so that the download stalls.
    run(&large, "CREATE TABLE blobs (v)").await?;
    for _ in 0..16 {
        run(&large, "INSERT INTO blobs VALUES (zeroblob(1000000))").await?;
    }
    let mut stalled = TcpStream::connect(root.url().trim_start_matches("http://")).await?;
    stalled
        .write_all(b"GET /db/a/admin/v1/copy HTTP/1.1\r\nhost: localhost\r\n\r\n")
        .await?;
    stalled.read_u8().await?;

    let patient = root.with_patience(LIMIT);
    let (status, said) = patient.get("/admin/v1/copy").await?;
    ensure!(
        status == 503 && said.contains("another backup is in progress"),
        "{status}"
    );
    let (next, ()) = tokio::join!(patient.get("/admin/v1/copy"), async {
        sleep(Duration::from_millis(200)).await;
        drop(stalled);
    });
    let (status, said) = next?;
    ensure!(status == 200, "{said}");
    Ok(())
}

#[tokio::test]
async fn chosen_seconds_are_restored_under_load() -> Result<()> {
    let count: u64 = sized(4, 4, 40);
    let place = Place::new()?;
    let (node, _dir) = lone(&place.flags("--backup-every 2s --backup-base-every 10s")).await?;
    let client = create(&node.client(), "a").await?;
    place.wait_rows("a", 0).await?;
    let (first, is_done, writes) = (second() + 1, Cell::new(false), RefCell::new(Vec::new()));
    let load = async {
        while !is_done.get() {
            writes.borrow_mut().push((second(), u64::MAX));
            insert(&client).await?;
            writes.borrow_mut().last_mut().context("a write")?.1 = second();
            sleep(Duration::from_millis(10)).await;
        }
        anyhow::Ok(())
    };
    let check = async {
        let mut warned = 0;
        for at in first..first + count {
            while second() <= at {
                past_second().await;
            }
            let said = db(&node, &format!("fork a f{at} --at @{at}")).await?;
            let copy = node.client().in_database(&format!("f{at}"));
            let rows = number(&copy, "SELECT count(*) FROM t").await?;
            ensure!(number(&copy, "SELECT coalesce(max(id), 0) FROM t").await? == rows);
            let least = writes
                .borrow()
                .iter()
                .filter(|(_, done)| *done < at)
                .count();
            let most = writes
                .borrow()
                .iter()
                .filter(|(sent, _)| *sent <= at)
                .count();
            let least = if said.contains("warning") {
                warned += 1;
                0
            } else {
                least
            };
            ensure!(
                (least..=most).contains(&rows.try_into()?),
                "{rows} rows, not {least} to {most}: {said}"
            );
            db(&node, &format!("drop f{at}")).await?;
        }
        println!("{warned} of {count} restores had a warning");
        is_done.set(true);
        ensure!(warned < count);
        Ok(())
    };
    tokio::try_join!(load, check)?;
    command(&format!("backup verify {} --database a --deep", place.to))
        .await
        .map(drop)
}

#[tokio::test]
async fn a_name_is_restored_as_it_was_and_after_its_files_are_gone() -> Result<()> {
    let place = Place::new()?;
    let (node, _dir) = lone(&place.flags("--backup-every 1s --databases-keep-dropped 1s")).await?;
    let client = create(&node.client(), "a").await?;
    insert(&client).await?;
    place.wait_rows("a", 1).await?;
    let at = past_second().await;
    db(&node, "drop a").await?;
    create(&node.client(), "a").await?;
    order(
        &node.client(),
        "set",
        json!({"name": "a", "size_limit": 9_000_000}),
    )
    .await?;
    db(&node, &format!("restore a --at @{at}")).await?;
    wait_rows(&client, 1).await?;
    ensure!(listed(&node.client(), "a").await?["size_limit"] == 9_000_000);
    fails(
        db(&node, &format!("restore a --at @{}", at + 3600)).await,
        "future",
    )?;
    fails(
        db(&node, &format!("restore a --at @{}", at - 3600)).await,
        "no database was named",
    )?;
    fails(db(&node, "restore a").await, "already exists")?;

    let dir = dir_of(&node, "a").await?;
    insert(&client).await?;
    db(&node, "drop a").await?;
    eventually(async || (!dir.exists()).then_some(()).context("its files are there")).await?;
    db(&node, "restore a").await?;
    wait_rows(&client, 2).await?;
    command(&format!(
        "restore {} --database a --at @{at} --table t --replace --into {}",
        place.to,
        node.client().url()
    ))
    .await?;
    wait_rows(&client, 1).await
}

#[tokio::test]
async fn a_whole_cluster_is_restored_by_hand_and_at_startup() -> Result<()> {
    let place = Place::new()?;
    let (mut node, _dir) =
        lone(&place.flags("--backup-every 60s --backup-restore-if-empty")).await?;
    let (a, b) = (
        create(&node.client(), "a").await?,
        create(&node.client(), "b").await?,
    );
    create(&node.client(), "c").await?;
    db(&node, "drop c").await?;
    let said = command(&format!("backup {}", node.client().url())).await?;
    ensure!(said.contains("2 named databases"), "{said}");
    let (old, data, to) = (
        dir_of(&node, "a").await?,
        node.options().data_dir.clone(),
        &place.to,
    );
    let cluster = node.client().health_json("/status").await?["cluster_id"].take();
    for rows in 1..=2 {
        insert(&a).await?;
        node.stop_in_order()?;
        std::fs::remove_dir_all(&data)?;
        if rows == 1 {
            let restore = format!("restore {to} --data-dir {}", data.display());
            fails(command(&format!("{restore} --at 1000")).await, "--database")?;
            let said = command(&format!("{restore}2 --as-replica")).await?;
            ensure!(said.contains("only `default`"), "{said}");
            command(&restore).await?;
        }
        node.spawn()?;
        node.wait_ready(LIMIT).await?;
        wait_rows(&a, rows).await?;
        wait_rows(&b, 0).await?;
        ensure!(dir_of(&node, "a").await? != old && listed(&node.client(), "c").await.is_err());
    }
    node.stop_in_order()?;
    command(&format!(
        "backup expire {to} --on-demand --cluster {}",
        cluster.as_str().context("an id")?
    ))
    .await?;
    ensure!(
        !place
            .dir
            .path()
            .join("archive")
            .join(old.strip_prefix(data)?)
            .exists()
    );
    let said = command(&format!("backup list {to} --database a")).await?;
    ensure!(said.matches("database `a`").count() == 2, "{said}");
    Ok(())
}

#[tokio::test]
async fn commits_before_a_crash_are_archived_and_their_times_warned_of() -> Result<()> {
    let place = Place::new()?;
    let (mut node, _dir) = lone(&place.flags("--backup-every 60s")).await?;
    let client = create(&node.client(), "a").await?;
    let said =
        eventually(async || db(&node, &format!("fork a b --at @{}", second())).await).await?;
    ensure!(!said.contains("warning"), "{said}");
    insert(&client).await?;
    node.kill()?;
    past_second().await;
    let at = past_second().await;
    node.spawn()?;
    place.wait_rows("a", 1).await?;
    let said = db(&node, &format!("fork a c --at @{at}")).await?;
    let rows = number(&node.client().in_database("c"), "SELECT count(*) FROM t").await?;
    ensure!(rows == 1 || said.contains("warning"), "{said}");
    Ok(())
}

#[tokio::test]
async fn an_outage_raises_the_alarm_and_keeps_the_log_of_a_closed_database() -> Result<()> {
    let place = Place::new()?;
    let (node, _dir) = lone(&place.flags("--backup-every 60s --databases-idle 200ms")).await?;
    let client = create(&node.client(), "a").await?;
    place.wait_rows("a", 0).await?;
    wait_closed(&node.client(), "a").await?;
    let (named, away) = (place.path("archive/databases"), place.path("away"));
    std::fs::rename(&named, &away)?;
    std::fs::write(&named, "")?;
    run(
        &client,
        "INSERT INTO t (v) SELECT value FROM generate_series(1, 25000)",
    )
    .await?;
    insert(&client).await?;
    wait_alarm(&node, "database `a`", true).await?;
    wait_closed(&node.client(), "a").await?;
    std::fs::remove_file(&named)?;
    std::fs::rename(&away, &named)?;
    place.wait_rows("a", 25_001).await?;
    wait_alarm(&node, "database `a`", false).await?;
    ensure!(
        !node.log().contains("the archive restarts"),
        "{}",
        node.log_tail()
    );
    Ok(())
}

#[tokio::test]
async fn a_lost_archive_is_repaired_and_a_dropped_one_expires() -> Result<()> {
    let place = Place::new()?;
    let flags = place.flags("--backup-every 1s --backup-keep 2s --backup-exam-every 2s --databases-idle 200ms --databases-keep-dropped 1s");
    let (node, _dir) = lone(&flags).await?;
    insert(&create(&node.client(), "a").await?).await?;
    place.wait_rows("a", 1).await?;
    let folder = place.dir.path().join("archive").join(
        dir_of(&node, "a")
            .await?
            .strip_prefix(&node.options().data_dir)?,
    );
    eventually(async || {
        folder
            .join("exam")
            .exists()
            .then_some(())
            .context("no verification")
    })
    .await?;
    std::fs::rename(folder.join("base"), place.path("lost"))?;
    place.wait_rows("a", 1).await?;
    wait_alarm(&node, "archive_damaged", true).await?;
    db(&node, "drop a").await?;
    eventually(async || {
        (!folder.exists())
            .then_some(())
            .context("its archive is there")
    })
    .await
}

#[tokio::test]
async fn the_archive_goes_on_after_a_failover_and_serves_a_recovery() -> Result<()> {
    let place = Place::new()?;
    let (mut cluster, _dir) = trio(&place.flags("--ack 1 --backup-every 2s")).await?;
    let first = cluster.primary().await?;
    let client = create(&cluster.nodes[first].client(), "a").await?;
    place.wait_rows("a", 0).await?;
    insert(&client).await?;
    cluster.nodes[first].kill()?;
    let next = cluster.nodes[cluster.successor(Some(first)).await?].client();
    place.wait_rows("a", 1).await?;
    eventually(async || run(&next.in_database("a"), "REPLACE INTO t VALUES (2, 2)").await).await?;
    insert(&create(&next, "b").await?).await?;
    place.wait_rows("a", 2).await?;
    place.wait_rows("b", 1).await?;
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    cluster.nodes[first].spawn()?;
    let url = cluster.nodes[first].client().url();
    eventually(async || command(&format!("recover {url} --accept-loss")).await).await?;
    wait_rows(&client, 2).await?;
    wait_rows(&cluster.nodes[first].client().in_database("b"), 1).await
}

#[tokio::test]
async fn a_replica_archives_if_it_is_the_uploader() -> Result<()> {
    let place = Place::new()?;
    let pair =
        pair(&place.flags("--backup-every 1s --backup-uploader n2 --databases-idle 200ms")).await?;
    ensure!(pair.replica.options().id == "n2");
    let client = create(&pair.primary.client(), "a").await?;
    for rows in 1..=2 {
        insert(&client).await?;
        place.wait_rows("a", rows).await?;
        wait_closed(&pair.primary.client(), "a").await?;
    }
    Ok(())
}

#[tokio::test]
async fn evicted_databases_reach_a_bucket_and_reading_them_makes_no_request() -> Result<()> {
    let (mut place, requests) = (Place::new()?, Arc::new(AtomicUsize::new(0)));
    let counted = requests.clone();
    let store = Store::start(place.dir.path(), move |request| {
        counted.fetch_add(request.key.contains("databases/").into(), Ordering::Relaxed);
        None
    })?;
    place.to = store.folder().display().to_string();
    let flags = store.flags()?.join(" ")
        + " --backup-to s3://shop --backup-every 60s --databases-open-max 1 --databases-idle 300ms";
    let (node, _dir) = lone(&Vec::from_iter(flags.split(' '))).await?;
    for name in ["a", "b", "c"] {
        insert(&create(&node.client(), name).await?).await?;
    }
    for name in ["a", "b", "c"] {
        place.wait_rows(name, 1).await?;
        wait_closed(&node.client(), name).await?;
    }
    let before = requests.load(Ordering::Relaxed);
    wait_rows(&node.client().in_database("a"), 1).await?;
    wait_closed(&node.client(), "a").await?;
    ensure!(before > 0 && requests.load(Ordering::Relaxed) == before);
    Ok(())
}

#[tokio::test]
async fn an_abandoned_period_is_restored_only_on_request() -> Result<()> {
    let place = Place::new()?;
    let mut pair =
        pair(&place.flags("--ack 0 --lease 5s --backup-every 1s --databases-idle 200ms")).await?;
    let (old, new, to) = (pair.primary.client(), pair.replica.client(), &place.to);
    let client = create(&old, "a").await?;
    insert(&client).await?;
    wait_rows(&new.in_database("a"), 1).await?;
    place.wait_rows("a", 1).await?;
    wait_closed(&new, "a").await?;
    pair.replica.kill()?;
    insert(&client).await?;
    insert(&create(&old, "lost").await?).await?;
    place.wait_rows("a", 2).await?;
    place.wait_rows("lost", 1).await?;
    let at = past_second().await;
    pair.primary.kill()?;
    pair.replica.spawn()?;
    eventually(async || command(&format!("promote --accept-loss any --url {}", new.url())).await)
        .await?;
    place.wait_rows("a", 1).await?;
    create(&new, "later").await?;
    place.wait_rows("later", 0).await?;
    for (index, target) in [&format!("--at @{at}"), "--epoch 1"].iter().enumerate() {
        let out = place.path(&index.to_string());
        let said = command(&format!("restore {to} {target} --data-dir {out}")).await?;
        ensure!(
            said.contains("restored database `lost`") && !said.contains("`later`"),
            "{said}"
        );
        command(&format!(
            "restore {to} {target} --database lost --file {out}.db"
        ))
        .await?;
    }
    let said = command(&format!(
        "restore {to} --at now --data-dir {}",
        place.path("now")
    ))
    .await?;
    ensure!(
        said.contains("restored database `later`") && !said.contains("`lost`"),
        "{said}"
    );
    fails(
        db(&pair.replica, &format!("restore lost --at @{at}")).await,
        "tidegate restore",
    )
}

#[tokio::test]
async fn a_dropped_database_is_kept_until_it_is_archived() -> Result<()> {
    for uploader in ["", "--backup-uploader n2"] {
        let place = Place::new()?;
        let flags = format!("--backup-every 1s --databases-keep-dropped 1s {uploader}");
        let pair = pair(&place.flags(&flags)).await?;
        let node = &pair.primary;
        let client = create(&node.client(), "a").await?;
        place.wait_rows("a", 0).await?;
        let dir = dir_of(node, "a").await?;
        let (named, away) = (place.path("archive/databases"), place.path("away"));
        std::fs::rename(&named, &away)?;
        std::fs::write(&named, "")?;
        insert(&client).await?;
        db(node, "drop a").await?;
        sleep(Duration::from_secs(4)).await;
        ensure!(dir.exists());
        std::fs::remove_file(&named)?;
        std::fs::rename(&away, &named)?;
        eventually(async || (!dir.exists()).then_some(()).context("its files are there")).await?;
        db(node, "restore a").await?;
        wait_rows(&client, 1).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_fork_of_default_waits_for_its_archive() -> Result<()> {
    let place = Place::new()?;
    let (node, _dir) = lone(&place.flags("--backup-every 3s")).await?;
    run(&node.client(), "CREATE TABLE t (id INTEGER PRIMARY KEY, v)").await?;
    place.wait_rows("default", 0).await?;
    insert(&node.client()).await?;
    let said = db(&node, "fork default a --at now").await?;
    ensure!(!said.contains("warning"), "{said}");
    wait_rows(&node.client().in_database("a"), 1).await
}

#[tokio::test]
async fn idle_databases_share_one_warning() -> Result<()> {
    let place = Place::new()?;
    let (node, _dir) = lone(&place.flags("--backup-every 1s")).await?;
    for name in ["a", "b"] {
        create(&node.client(), name).await?;
        place.wait_rows(name, 0).await?;
    }
    let line = format!(
        "restore {} --at now --data-dir {}",
        place.to,
        place.path("out")
    );
    let said = eventually(async || command(&line).await).await?;
    ensure!(
        said.contains("for `a`, `b`,") && !said.contains("warning: database"),
        "{said}"
    );
    Ok(())
}
