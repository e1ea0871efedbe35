//! What an operator is told when clients are refused, or when writes were quarantined.

use anyhow::{Context, Result, ensure};
use tidegate_e2e::listed::{LIMIT, order, promote, run, run_soon, started, wait_count, wait_state};
use tidegate_e2e::node::tidegate;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, Pair, quarantined};
use tidegate_engine::snapshot::quarantine;

/// Waits until `status` exits with this code, and has these words.
async fn wait_status(node: &Node, code: i32, words: &str) -> Result<()> {
    let wait = Wait::new(format!("status to exit with {code} and say `{words}`"));
    loop {
        let (found, said) = order(node, "status", &[]).await?;
        let said = Vec::from_iter(said.split_whitespace()).join(" ");
        if found == code && said.contains(words) {
            return Ok(());
        }
        wait.pause()
            .await
            .with_context(|| format!("{found}: {said}"))?;
    }
}

async fn db(node: &Node, words: &str) -> Result<String> {
    let command = format!("db {words} --output json --url {}", node.client().url());
    let (code, said) = tidegate(&Vec::from_iter(command.split(' ')), LIMIT).await?;
    ensure!(code == 0, "{words}: {said}");
    Ok(said)
}

#[tokio::test]
async fn status_fails_on_a_ready_primary_that_can_acknowledge_no_write() -> Result<()> {
    let mut pair = Pair::start(&[], &["--ack=1"]).await?;
    wait_status(&pair.primary, 0, "n2").await?;
    pair.replica.kill()?;
    wait_status(
        &pair.primary,
        1,
        "alarm: unavailable: `default` refuses writes",
    )
    .await?;
    ensure!(pair.primary.client().is_ready().await);
    pair.replica.spawn()?;
    wait_status(&pair.primary, 0, "n2").await
}

#[tokio::test]
async fn status_fails_for_a_lost_named_database_but_not_for_a_suspended_or_full_one() -> Result<()>
{
    let mut pair = Pair::start(&[], &[]).await?;
    for words in [
        "enable",
        "create idle",
        "create full --size-limit 1MiB",
        "create shop",
        "suspend idle",
    ] {
        db(&pair.primary, words).await?;
    }
    let (full, shop) = ["full", "shop"]
        .map(|it| pair.primary.client().in_database(it))
        .into();
    let large = "CREATE TABLE t AS SELECT zeroblob(2000000) AS a";
    ensure!(!full.execute(large, &[]).await.is_acknowledged());
    shop.execute("CREATE TABLE lost_table (a)", &[])
        .await
        .rows()?;
    wait_status(&pair.primary, 0, "3 live").await?;
    pair.stop()?;
    for node in [&mut pair.primary, &mut pair.replica] {
        let files = tidegate_e2e::paths::files(&node.options().data_dir)?;
        for file in files.iter().filter(|it| it.ends_with("tidegate.db")) {
            if std::fs::read(file)?
                .windows(10)
                .any(|it| it == b"lost_table")
            {
                std::fs::remove_file(file)?;
            }
        }
        node.spawn()?;
    }
    pair.primary.wait_ready(LIMIT).await?;
    for node in [&pair.primary, &pair.replica] {
        wait_status(node, 1, "alarm: unavailable: `shop` refuses all requests").await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_quarantine_file_raises_an_alarm_and_changes_no_row_when_it_is_run() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    second.kill()?;
    run_soon(first, "INSERT INTO t VALUES ('lost')").await?;
    // The second line of this definition would be a statement if only the first one were a comment.
    run(first, "CREATE TABLE u (a /*\nDELETE FROM t; -- */\n)").await?;
    first.kill()?;
    second.spawn()?;
    wait_state(second, "catching_up").await?;
    promote(second, &["--accept-loss", "any"]).await?;
    run_soon(second, "INSERT INTO t VALUES ('live')").await?;
    first.spawn()?;
    first.wait_ready(LIMIT).await?;
    wait_count(first, 1).await?;
    wait_status(first, 0, "alarm: quarantine: ").await?;

    let path = quarantine::list(&first.options().data_dir)?.remove(0).path;
    let text = std::fs::read_to_string(&path)?;
    let (statements, earlier) = (
        quarantined::statements(&text),
        dir.path().join("earlier.sql"),
    );
    ensure!(statements.contains("'lost'"), "{text}");
    std::fs::write(&earlier, format!("-- Tidegate quarantine 1\n{statements}"))?;
    for file in [&path, &earlier] {
        let read = format!(".read {}", file.display());
        let (code, said) = order(second, "sql", &["-c", &read]).await?;
        ensure!(
            code == 1 && said.contains("quarantine file"),
            "{code}: {said}"
        );
    }
    let rows = run(second, "SELECT a FROM t").await?;
    ensure!(rows.len() == 1 && rows[0][0]["value"] == "live", "{rows:?}");

    // A program that goes on after an error changes nothing either, and the edited file has every statement.
    let sqlite = rusqlite::Connection::open_in_memory()?;
    sqlite.execute_batch("CREATE TABLE t (a); INSERT INTO t VALUES ('live')")?;
    let value = || sqlite.query_row("SELECT a FROM t", [], |row| row.get::<_, String>(0));
    text.lines()
        .for_each(|line| drop(sqlite.execute_batch(line)));
    ensure!(value()? == "live");
    sqlite.execute_batch(&format!("{statements} SELECT * FROM u"))?;
    ensure!(value()? == "lost");

    std::fs::remove_file(path)?;
    let client = first.client();
    let has_ended = async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        status["alarms"].is_object() && status["alarms"]["quarantine"].is_null()
    };
    first.wait_for("to end the alarm", LIMIT, has_ended).await
}
