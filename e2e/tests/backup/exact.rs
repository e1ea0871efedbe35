//! A copy has the same bits, fits its surroundings or says that it does not, and leaves nothing behind.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tidegate_e2e::listed::run;
use tidegate_e2e::node::{binary, signal, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, NodeOptions};
use tokio::process::{Child, Command};

use super::{DATABASE, answer, text};

async fn started(dir: &Path, statements: &[&str]) -> Result<Node> {
    let mut node = Node::start(NodeOptions::primary("n1", &dir.join("n1"))?)?;
    node.wait_ready(READY_LIMIT).await?;
    for sql in statements {
        run(&node, sql).await?;
    }
    Ok(node)
}

/// Doubles of every magnitude, and some whose shortest text is almost a tie.
fn reals() -> Vec<f64> {
    let spread = (1..2_000_u64).map(|n| f64::from_bits(n.wrapping_mul(0x9e37_79b9_7f4a_7c15)));
    let edges = [
        1.236_403_262_936_957_8e-85,
        1e23,
        5e-324,
        f64::MIN_POSITIVE,
        f64::MAX,
        -0.0,
        0.1,
    ];
    spread
        .filter(|real| real.is_finite())
        .chain(edges)
        .collect()
}

/// Counts the rows of `r` that do not hold their double. The comparison is with bound values.
async fn changed(node: &Node, bound: &[Value]) -> Result<Value> {
    let rows: Vec<String> = (1..=bound.len()).map(|id| format!("({id}, ?)")).collect();
    let sql = format!(
        "SELECT count(*) FROM (VALUES {}) WHERE column2 IS NOT (SELECT v FROM r WHERE id = column1)",
        rows.join(",")
    );
    Ok(node.client().execute(&sql, bound).await.rows()?[0][0]["value"].clone())
}

#[tokio::test]
async fn every_real_keeps_its_bits_in_a_restored_table_and_in_a_dump() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let node = started(dir.path(), &["CREATE TABLE r (id INTEGER PRIMARY KEY, v)"]).await?;
    let (url, folder, reals) = (node.client().url(), dir.path().join("backups"), reals());
    let bound: Vec<Value> = reals
        .iter()
        .map(|real| json!({"type": "float", "value": real}))
        .collect();
    let insert = format!(
        "INSERT INTO r (v) VALUES {}",
        vec!["(?)"; reals.len()].join(",")
    );
    node.client().execute(&insert, &bound).await.rows()?;
    let (_, dump) = tidegate(&["sql", &url, "-c", ".dump"], DEADLINE).await?;
    answer(&["backup", &url, "--to", text(&folder)?]).await?;

    let restored = answer(&[
        "restore",
        text(&folder)?,
        "--into",
        &url,
        "--table",
        "r",
        "--replace",
    ])
    .await?;
    let count = changed(&node, &bound).await?;
    ensure!(count == "0", "restore --table has changed {count} values");
    ensure!(restored["tables"][0]["verified"] == true, "{restored}");

    let script = dir.path().join("dump.sql");
    std::fs::write(&script, &dump)?;
    run(&node, "DROP TABLE r").await?;
    let (code, said) = tidegate(
        &["sql", &url, "-c", &format!(".read {}", text(&script)?)],
        DEADLINE,
    )
    .await?;
    let count = changed(&node, &bound).await?;
    ensure!(
        code == 0 && count == "0",
        ".read has changed {count} values: {said}"
    );

    let sqlite = rusqlite::Connection::open_in_memory()?;
    sqlite.execute_batch(&dump)?;
    for (id, real) in (1_i64..).zip(reals) {
        let found: f64 =
            sqlite.query_row("SELECT v FROM r WHERE id = ?", [id], |row| row.get(0))?;
        ensure!(
            found.to_bits() == real.to_bits(),
            "SQLite reads {real:?} as {found:?}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_restored_table_fits_the_tables_around_it_or_warns() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let setup = [
        "CREATE TABLE doc (id INTEGER PRIMARY KEY, body)",
        "INSERT INTO doc VALUES (1, 'early')",
        "CREATE VIRTUAL TABLE df USING fts5(body, content=doc, content_rowid=id)",
        "INSERT INTO df (df) VALUES ('rebuild')",
        "CREATE VIRTUAL TABLE own USING fts5(body)",
        "INSERT INTO own VALUES ('kept')",
        "CREATE TABLE note (doc REFERENCES doc)",
        "CREATE TABLE keyed (k PRIMARY KEY) WITHOUT ROWID",
        "INSERT INTO keyed VALUES ('z'), ('gone'), ('a')",
        "DELETE FROM keyed WHERE k = 'gone'",
        "CREATE VIEW bodies AS SELECT body FROM doc",
    ];
    let node = started(dir.path(), &setup).await?;
    let (url, folder) = (node.client().url(), dir.path().join("backups"));
    answer(&["backup", &url, "--to", text(&folder)?]).await?;
    for sql in [
        "INSERT INTO doc VALUES (2, 'late')",
        "INSERT INTO note VALUES (2)",
    ] {
        run(&node, sql).await?;
    }
    let words = [
        "restore",
        text(&folder)?,
        "--into",
        &url,
        "--replace",
        "--table",
    ];
    let with = |table: &'static str| [&words[..], &[table]].concat();

    answer(&with("df")).await?;
    let found = run(&node, "SELECT rowid FROM df('late')").await?;
    ensure!(found.len() == 1, "the index lacks a row of its content");
    let told = answer(&with("doc")).await?;
    ensure!(
        told["warnings"][0]
            .to_string()
            .contains("rows of note refer"),
        "{told}"
    );
    let told = answer(&with("own,keyed")).await?;
    ensure!(
        [0, 1]
            .iter()
            .all(|at| told["tables"][at]["verified"] == true),
        "{told}"
    );
    let (code, said) = tidegate(&with("bodies"), DEADLINE).await?;
    ensure!(code == 1 && said.contains("CREATE VIEW bodies"), "{said}");
    run(&node, "DELETE FROM note").await?;
    run(&node, "DROP TABLE doc").await?;
    let told = answer(&with("df")).await?;
    ensure!(
        told["warnings"][0].to_string().contains("lacks doc"),
        "{told}"
    );

    let piped = spawn(&["backup", &url, "--file", "-"], dir.path())?
        .wait_with_output()
        .await?;
    ensure!(piped.status.success() && piped.stdout.starts_with(b"SQLite format 3\0"));
    ensure!(piped.stdout.len() % 512 == 0 && !dir.path().join("-").exists());
    let (code, said) = tidegate(&["kill", "999999", &url], DEADLINE).await?;
    ensure!(code == 1, "{said}");
    Ok(())
}

/// A command that works in `place`, and has its temporary files there.
fn spawn(words: &[&str], place: &Path) -> Result<Child> {
    let mut command = Command::new(binary()?);
    command.args(words).env("TMPDIR", place).current_dir(place);
    Ok(command.stdout(Stdio::piped()).kill_on_drop(true).spawn()?)
}

fn has_copy(dir: &Path) -> bool {
    let mut entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    entries.any(|entry| entry.file_name() == DATABASE || has_copy(&entry.path()))
}

/// Sends the signal as soon as the condition holds, and waits for the end. False if the command has ended before.
async fn interrupt(
    mut child: Child,
    name: &str,
    condition: impl AsyncFn() -> bool,
) -> Result<bool> {
    while !condition().await {
        if child.try_wait()?.is_some() {
            return Ok(false);
        }
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    signal(child.id().context("it runs")?, name)?;
    Ok(!child.wait().await?.success())
}

#[tokio::test]
async fn an_interrupted_command_leaves_no_copy_and_no_transaction() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let setup = [
        "CREATE TABLE t (v)",
        "INSERT INTO t SELECT randomblob(100) FROM generate_series(1, 40000)",
    ];
    let node = started(dir.path(), &setup).await?;
    let (client, folder) = (node.client(), dir.path().join("backups"));
    let (url, backups) = (client.url(), text(&folder)?);
    answer(&["backup", &url, "--to", backups]).await?;
    let table = [
        "restore",
        backups,
        "--into",
        &url,
        "--table",
        "t",
        "--replace",
    ];
    for words in [
        &table[..],
        &["restore", backups, "--file", "x.db"],
        &["backup", &url, "--file", "x.db"],
        &["backup", "verify", backups, "--deep"],
    ] {
        let place = tidegate_e2e::scratch()?;
        let place = place.path();
        if interrupt(spawn(words, place)?, "TERM", async || has_copy(place)).await? {
            let left: Vec<_> = std::fs::read_dir(place)?.collect();
            ensure!(!has_copy(place), "{words:?} has left {left:?}");
        }
    }

    let place = tidegate_e2e::scratch()?;
    let place = place.path();
    let first = ["restore", backups, "--file", "first.db"];
    interrupt(spawn(&first, place)?, "KILL", async || has_copy(place)).await?;
    run(&node, "INSERT INTO t VALUES ('later')").await?;
    let is_locked = async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        !status["write_lock"]["session"].is_null()
    };
    if interrupt(spawn(&table, place)?, "TERM", is_locked).await? {
        ensure!(!is_locked().await, "the transaction is still open");
        ensure!(run(&node, "SELECT 1 FROM t WHERE v = 'later'").await?.len() == 1);
    }
    ensure!(
        !has_copy(place),
        "the copy of the killed command is still there"
    );
    Ok(())
}
