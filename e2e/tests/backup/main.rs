//! Backups of a running pair, and back: what was live, or nothing.

mod beside;
mod compaction;
mod contents;
mod exact;
mod faults;
mod founding;
mod losses;
mod repairs;
mod rivals;
mod rollbacks;
mod sources;
mod stalls;
mod starts;
mod stores;
mod tables;
mod targets;
mod turns;

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tidegate_e2e::listed::{LIMIT, count, listed, run, status, wait_count};
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::paths::{files, text};
use tidegate_e2e::waiting::{DEADLINE, in_time};
use tidegate_e2e::{Node, NodeOptions, Pair};

const DATABASE: &str = "tidegate.db";

/// Runs a command with `--output json` that must succeed.
async fn answer(words: &[&str]) -> Result<Value> {
    let words = [words, &["--output", "json"]].concat();
    let (code, said) = tidegate(&words, DEADLINE).await?;
    ensure!(code == 0, "{words:?}: {code}: {said}");
    serde_json::from_str(said.trim()).with_context(|| said.clone())
}

fn setup() -> Vec<String> {
    let statements = [
        "CREATE TABLE Item (id INTEGER PRIMARY KEY AUTOINCREMENT, v TEXT, n REAL)",
        "CREATE INDEX item_v ON Item (v)",
        "CREATE TABLE log (what)",
        "CREATE TRIGGER noted AFTER INSERT ON Item BEGIN INSERT INTO log VALUES (new.v); END",
        "INSERT INTO Item (v, n) VALUES ('a', 0.1), ('b', -0.0), (NULL, 3)",
        "PRAGMA user_version = 7",
    ];
    statements.map(str::to_owned).to_vec()
}

#[tokio::test]
async fn a_backup_comes_back_as_it_was_with_a_history_of_its_own() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let pair = Pair::start(&setup(), &[]).await?;
    let folder = dir.path().join("backups");
    let replica = pair.replica.client().url();
    let first = answer(&["backup", &replica, "--to", text(&folder)?]).await?;
    // The same state again is no other backup.
    answer(&["backup", &replica, "--to", text(&folder)?]).await?;
    run(&pair.primary, "INSERT INTO Item (v) VALUES ('later')").await?;
    let (code, said) = converge(&pair.primary, &[]).await?;
    ensure!(code == 0, "{said}");
    let second = answer(&["backup", &replica, "--to", text(&folder)?]).await?;
    ensure!(
        second["position"].as_u64() > first["position"].as_u64(),
        "{first} {second}"
    );

    let restored = dir.path().join("restored");
    let at = first["position"].to_string();
    let words = ["restore", text(&folder)?, "--data-dir", text(&restored)?];
    answer(&[&words[..], &["--at", &at]].concat()).await?;
    let again = tidegate(&words, DEADLINE).await?;
    ensure!(again.0 == 3 && again.1.contains("already"), "{again:?}");
    let mut copy = Node::start(NodeOptions::primary("r1", &restored)?)?;
    copy.wait_ready(READY_LIMIT).await?;
    let rows = run(&copy, "SELECT v FROM Item ORDER BY id").await?;
    ensure!(rows.len() == 3, "{rows:?}");
    // The trigger is awake, and the counter goes on.
    run(&copy, "INSERT INTO Item (v) VALUES ('here')").await?;
    let rows = run(
        &copy,
        "SELECT max(id), (SELECT count(*) FROM log) FROM Item",
    )
    .await?;
    ensure!(
        rows[0][0]["value"] == "4" && rows[0][1]["value"] == "4",
        "{rows:?}"
    );
    let ids = [&copy, &pair.primary].map(|node| node.client());
    let (ours, theirs) = (
        status(&ids[0], "cluster_id").await,
        status(&ids[1], "cluster_id").await,
    );
    ensure!(ours != theirs, "both are {ours}");
    let (code, said) = converge(&pair.primary, &[]).await?;
    ensure!(code == 0, "the original goes on: {said}");
    Ok(())
}

#[tokio::test]
async fn a_node_puts_a_backup_where_it_archives_itself_on_request() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1", "n2"], &[]).await?;
    run(&nodes[0], "INSERT INTO t VALUES (1), (2)").await?;
    wait_count(&mut nodes[1], 2).await?;
    let url = nodes[1].client().url();
    let made = answer(&["backup", &url]).await?;
    run(&nodes[0], "DELETE FROM t").await?;
    wait_archived(&mut nodes[0]).await?;
    let place = made["place"].as_str().context("a place")?;
    ensure!(place.starts_with(text(&folder)?), "{made}");
    let file = dir.path().join("plain.db");
    answer(&["restore", place, "--file", text(&file)?]).await?;
    let rows = rusqlite::Connection::open(&file)?;
    let count: i64 = rows.query_row("SELECT count(*) FROM t", [], |row| row.get(0))?;
    ensure!(count == 2 && made["position"].as_u64() > Some(0), "{made}");
    answer(&["backup", "verify", text(&folder)?]).await?;

    // One that archives itself nowhere says so.
    let alone = Pair::start(&[], &[]).await?;
    let words = ["backup", &alone.primary.client().url()];
    let (code, said) = tidegate(&words, DEADLINE).await?;
    ensure!(code == 1 && said.contains("backup.to"), "{code}: {said}");
    Ok(())
}

#[tokio::test]
async fn a_backup_becomes_a_plain_file_that_sqlite_reads_and_writes() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let pair = Pair::start(&setup(), &[]).await?;
    let (folder, file) = (dir.path().join("backups"), dir.path().join("plain.db"));
    let replica = pair.replica.client().url();
    answer(&["backup", &replica, "--to", text(&folder)?]).await?;
    let words = ["restore", text(&folder)?, "--file", text(&file)?];
    answer(&words).await?;
    let again = tidegate(&words, DEADLINE).await?;
    ensure!(again.0 == 3 && again.1.contains("already"), "{again:?}");
    let left: Vec<_> = std::fs::read_dir(dir.path())?.collect();
    ensure!(left.len() == 2, "{left:?}");

    let sqlite = rusqlite::Connection::open(&file)?;
    let one = |sql: &str| sqlite.query_row(sql, [], |row| row.get::<_, String>(0));
    ensure!(one("PRAGMA integrity_check")? == "ok");
    ensure!(one("PRAGMA journal_mode")? == "delete");
    let names = "SELECT group_concat(name) FROM (SELECT name FROM sqlite_schema WHERE name NOT LIKE \
                 'sqlite\\_%' ESCAPE '\\' ORDER BY name)";
    let names = one(names)?;
    ensure!(names == "Item,item_v,log,noted", "{names}");
    // The trigger is awake, and the counter goes on, also behind what was deleted.
    sqlite.execute_batch("DELETE FROM Item WHERE id = 3; INSERT INTO Item (v) VALUES ('here')")?;
    let found = one("SELECT max(id) || ' ' || (SELECT group_concat(what) FROM log) FROM Item")?;
    ensure!(found == "4 a,b,here", "{found}");
    let version: i64 = sqlite.query_row("PRAGMA user_version", [], |row| row.get(0))?;
    ensure!(version == 7);
    drop(sqlite);
    let data = dir.path().join("imported");
    answer(&["import", text(&file)?, "--data-dir", text(&data)?]).await?;
    Ok(())
}

/// Nodes that list each other and archive themselves each second.
async fn archiving(dir: &Path, ids: &[&str], more: &[&str]) -> Result<(Vec<Node>, PathBuf)> {
    let folder = dir.join("archive");
    let mut nodes = Vec::new();
    for mut options in listed(dir, ids)? {
        let flags = ["--backup-to", text(&folder)?, "--backup-every", "1s"];
        let flags = flags.iter().chain(more).map(|flag| (*flag).to_owned());
        options.extra.extend(flags);
        nodes.push(match ids.len() {
            1 => Node::start(options)?,
            _ => Node::found(options)?,
        });
        let node = nodes.last_mut().context("just started")?;
        node.wait_ready(READY_LIMIT).await?;
    }
    run(&nodes[0], "CREATE TABLE t (a)").await?;
    Ok((nodes, folder))
}

#[tokio::test]
async fn restore_verifications_are_repeated_also_at_an_interval_under_an_hour() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (nodes, _) = archiving(dir.path(), &["n1"], &["--backup-exam-every", "1s"]).await?;
    let repeated = async {
        while nodes[0]
            .log()
            .matches("restore verification passed")
            .count()
            < 2
        {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    let waited = in_time("the order to succeed", repeated).await;
    waited.with_context(|| nodes[0].log_tail())
}

async fn backup_of(node: &Node) -> Result<Value> {
    Ok(node.client().health_json("/status").await?["backup"].clone())
}

/// Waits until this node writes the archive, or does not.
async fn wait_writes(node: &mut Node, writes: bool) -> Result<()> {
    let client = node.client();
    let what = format!("to have writes = {writes}");
    node.wait_for(&what, LIMIT, async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        status["backup"]["writes"] == writes
    })
    .await
}

/// Runs a restore. It may end with code 2 if it names the cause: a busy machine has no digests of the last second, and some
/// tests ask for a time past the archive's end, or for a state that the archive doubts.
async fn restore(words: &[&str]) -> Result<()> {
    let (code, said) = tidegate(words, DEADLINE).await?;
    let causes = [
        "unproven",
        "the archive ends",
        "archive_ahead",
        "unaccepted_edit",
        "rows_in_doubt",
    ];
    ensure!(
        code == 0 || code == 2 && causes.iter().any(|it| said.contains(it)),
        "{words:?}: {code}: {said}"
    );
    Ok(())
}

/// Waits until this node says that the archive has all that it has.
async fn wait_archived(node: &mut Node) -> Result<()> {
    let client = node.client();
    node.wait_for("to be archived", LIMIT, async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        let head = status["applied_seq"].as_u64();
        head.is_some() && status["backup"]["position"].as_u64() >= head
    })
    .await
}

#[tokio::test]
async fn the_archive_goes_on_without_a_gap_whichever_node_dies() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1", "n2"], &[]).await?;
    run(&nodes[0], "INSERT INTO t VALUES (1)").await?;
    wait_archived(&mut nodes[0]).await?;
    wait_writes(&mut nodes[1], true).await?;
    // The primary is spared.
    wait_writes(&mut nodes[0], false).await?;
    // While nothing happens every second is there all the same.
    let before = backup_of(&nodes[0]).await?["recoverable_ms"].as_i64();
    let client = nodes[0].client();
    nodes[0]
        .wait_for("to reach further", LIMIT, async || {
            let status = client.health_json("/status").await.unwrap_or_default();
            status["backup"]["recoverable_ms"].as_i64() > before
        })
        .await?;
    nodes[1].kill()?;
    for value in 2..5 {
        run(&nodes[0], &format!("INSERT INTO t VALUES ({value})")).await?;
    }
    wait_archived(&mut nodes[0]).await?;
    wait_writes(&mut nodes[0], true).await?;
    let found = answer(&["backup", "verify", text(&folder)?]).await?;
    let stretches = found[0]["stretches"].as_array().map(Vec::len);
    ensure!(stretches == Some(1) && found[0]["parts"][0] == 1, "{found}");

    // A folder that is gone is told, and clients notice nothing.
    let away = dir.path().join("away");
    std::fs::rename(&folder, &away)?;
    std::fs::write(&folder, "no folder")?;
    let client = nodes[0].client();
    nodes[0]
        .wait_for("to tell", LIMIT, async || {
            let status = client.health_json("/status").await.unwrap_or_default();
            status["alarms"]["backup"].is_string()
        })
        .await?;
    run(&nodes[0], "INSERT INTO t VALUES (5)").await?;
    ensure!(nodes[0].client().is_ready().await, "an alarm only");
    std::fs::remove_file(&folder)?;
    std::fs::rename(&away, &folder)?;
    wait_archived(&mut nodes[0]).await?;
    let restored = dir.path().join("restored");
    restore(&["restore", text(&folder)?, "--data-dir", text(&restored)?]).await?;
    let mut copy = Node::start(NodeOptions::primary("r1", &restored)?)?;
    copy.wait_ready(READY_LIMIT).await?;
    ensure!(count(&copy).await? == 5);
    Ok(())
}

/// Seconds since 1970.
fn now() -> Result<i64> {
    Ok(i64::try_from(
        SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs(),
    )?)
}

/// The commands under a heading of the manual.
fn commands(heading: &str) -> Result<Vec<String>> {
    let manual = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/backup.md");
    let page = std::fs::read_to_string(manual)?;
    let section = page.split(heading).nth(1).context("the heading")?;
    let block = section.split("```").nth(1).context("a block")?;
    let lines = block.trim_start_matches("sh\n").lines();
    Ok(lines.map(str::to_owned).collect())
}

#[tokio::test]
async fn a_running_pair_comes_back_at_a_chosen_second_by_the_three_commands_of_the_manual()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1", "n2"], &[]).await?;
    run(&nodes[0], "INSERT INTO t VALUES ('kept')").await?;
    wait_archived(&mut nodes[0]).await?;
    let chosen = now()?;
    let client = nodes[0].client();
    let is_later = async || now().is_ok_and(|now| now > chosen);
    nodes[0]
        .wait_for("the next second", LIMIT, is_later)
        .await?;
    client.execute("DELETE FROM t", &[]).await.rows()?;
    wait_archived(&mut nodes[0]).await?;

    let [list, back, serve] = &commands("## Point-in-time recovery")?[..] else {
        anyhow::bail!("not three commands");
    };
    let data = dir.path().join("restored");
    let second = back.split_whitespace().last().context("a second")?;
    let zone = chosen - 3600;
    let (days, rest) = (zone.div_euclid(86_400), zone.rem_euclid(86_400));
    let day = rusqlite::Connection::open_in_memory()?.query_row(
        "SELECT date(?1 * 86400, 'unixepoch')",
        [days],
        |row| row.get::<_, String>(0),
    )?;
    let typed = format!(
        "{day}T{:02}:{:02}:{:02}-01:00",
        rest / 3600,
        rest / 60 % 60,
        rest % 60
    );
    let words = |line: &str| -> Result<Vec<String>> {
        let line = line.replace(second, &typed);
        let line = line.replace("/var/backups/shop", text(&folder)?);
        let line = line.replace("/var/lib/restored", text(&data)?);
        Ok(line.split_whitespace().skip(1).map(str::to_owned).collect())
    };
    for line in [list, back] {
        let words = words(line)?;
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        restore(&words).await?;
    }
    // The third is how nodes under test are started, with addresses of their own.
    let served = words(serve)?;
    ensure!(
        served[..4] == ["serve", "--node-id", "r1", "--data-dir"],
        "{serve}"
    );
    let mut copy = Node::start(NodeOptions::primary("r1", &data)?)?;
    copy.wait_ready(READY_LIMIT).await?;
    ensure!(count(&copy).await? == 1 && count(&nodes[0]).await? == 0);
    Ok(())
}

/// Every file below a folder.
#[tokio::test]
async fn a_damaged_backup_is_named_and_nothing_is_restored() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let pair = Pair::start(&setup(), &[]).await?;
    let folder = dir.path().join("backups");
    answer(&[
        "backup",
        &pair.primary.client().url(),
        "--to",
        text(&folder)?,
    ])
    .await?;
    let target = dir.path().join("restored");
    for path in files(&folder)? {
        let whole = std::fs::read(&path)?;
        let middle = whole.len() / 2;
        let mut flipped = whole.clone();
        flipped[middle] ^= 1;
        for damaged in [flipped, whole[..middle].to_vec(), Vec::new()] {
            std::fs::write(&path, damaged)?;
            let words = ["restore", text(&folder)?, "--data-dir", text(&target)?];
            let (code, said) = tidegate(&words, DEADLINE).await?;
            ensure!(code != 0, "{}: {said}", path.display());
            ensure!(
                !target.join(DATABASE).exists(),
                "{}: {said}",
                path.display()
            );
        }
        std::fs::write(&path, whole)?;
    }
    Ok(())
}

/// Writes until there is another base, which links lead to.
async fn add_base(node: &mut Node, folder: &Path) -> Result<()> {
    let client = node.client();
    let bases = folder
        .join(status(&client, "cluster_id").await)
        .join("base");
    let count = || {
        let made = files(&bases).unwrap_or_default();
        made.iter()
            .filter(|path| path.ends_with("base.json"))
            .count()
    };
    let before = count();
    node.wait_for("another base", LIMIT, async || {
        client
            .execute("INSERT INTO t VALUES (1)", &[])
            .await
            .rows()
            .ok();
        count() > before
    })
    .await?;
    wait_archived(node).await
}

#[tokio::test]
async fn a_replica_from_an_encrypted_archive_follows_the_running_primary() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let key = dir.path().join("key");
    std::fs::write(&key, "0f".repeat(32))?;
    let words = [
        "--backup-key-file",
        text(&key)?,
        "--backup-base-every",
        "2s",
    ];
    let (mut nodes, folder) = archiving(dir.path(), &["n1", "n2"], &words).await?;
    let secret = "SECRET".repeat(20);
    run(&nodes[0], &format!("INSERT INTO t VALUES ('{secret}')")).await?;
    wait_archived(&mut nodes[0]).await?;
    add_base(&mut nodes[0], &folder).await?;
    for path in files(&folder)? {
        let found = String::from_utf8_lossy(&std::fs::read(&path)?).contains("SECRET");
        ensure!(!found, "{} can be read", path.display());
    }
    let verify = ["backup", "verify", "--deep", text(&folder)?];
    let (code, said) = tidegate(&verify, DEADLINE).await?;
    ensure!(code == 1 && said.contains("wrong_key"), "{code}: {said}");
    let key = ["--backup-key-file", text(&key)?];
    answer(&[&verify[..], &key].concat()).await?;

    let back = dir.path().join("back");
    let words = [
        "restore",
        text(&folder)?,
        "--as-replica",
        "--data-dir",
        text(&back)?,
    ];
    restore(&[&words[..], &key].concat()).await?;
    let options = NodeOptions::replica_of(nodes[0].options(), "n3", &back)?;
    let mut replica = Node::start(options)?;
    replica.wait_ready(READY_LIMIT).await?;
    run(&nodes[0], "DELETE FROM t").await?;
    wait_count(&mut replica, 0).await?;
    let (code, said) = converge(&nodes[0], &[]).await?;
    ensure!(code == 0, "{said}");
    // It took no snapshot.
    ensure!(!replica.log().contains("snapshot"), "{}", replica.log());
    Ok(())
}

#[tokio::test]
async fn an_archive_that_an_earlier_version_wrote_comes_back() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/archives/format-1");
    answer(&["backup", "verify", "--deep", folder]).await?;
    let file = dir.path().join("plain.db");
    answer(&["restore", folder, "--file", text(&file)?]).await?;
    let rows = rusqlite::Connection::open(&file)?;
    let sum: i64 = rows.query_row("SELECT sum(a) FROM t", [], |row| row.get(0))?;
    ensure!(sum == 6);
    Ok(())
}
