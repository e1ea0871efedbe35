//! MySQL tables in backups.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tidegate_e2e::listed::LIMIT;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;

use super::{Server, Wire, error};

const SEARCH: &str = "SELECT body FROM doc WHERE MATCH (body) AGAINST ('needle')";

async fn command(words: &[&str]) -> Result<String> {
    let (code, said) = tidegate(words, LIMIT).await?;
    ensure!(code == 0, "{words:?}: {said}");
    Ok(said)
}

/// All packets of a result.
async fn result(wire: &mut Wire, sql: &str) -> Result<String> {
    let (mut all, mut ends) = (wire.ask(sql).await?, 0);
    ensure!(error(&all).is_err(), "{}", String::from_utf8_lossy(&all));
    while ends < 2 {
        let packet = wire.read().await?;
        ends += usize::from(packet[0] == 0xfe);
        all.extend(packet);
    }
    Ok(String::from_utf8_lossy(&all).into_owned())
}

#[tokio::test]
async fn an_imported_copy_has_the_index_of_a_fulltext_key() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (file, data) = (dir.path().join("plain.db"), dir.path().join("data"));
    let (path, imported) = (
        file.to_str().context("UTF-8")?,
        data.to_str().context("UTF-8")?,
    );
    let mut server = Server::start(&[]).await?;
    let mut wire = server.login().await?;
    wire.run("CREATE TABLE doc (id INT PRIMARY KEY, body TEXT, FULLTEXT KEY (body))")
        .await?;
    wire.run("INSERT INTO doc VALUES (1, 'the needle here'), (2, 'straw'), (3, 'more straw')")
        .await?;
    let explain = format!("EXPLAIN {SEARCH}");
    let plan = result(&mut wire, &explain).await?;
    command(&["backup", &server.node.client().url(), "--file", path]).await?;
    command(&["import", path, "--data-dir", imported]).await?;
    server.node.kill()?;
    server.node.options_mut().data_dir = data;
    server.node.spawn()?;
    server.node.wait_ready(READY_LIMIT).await?;
    let mut wire = server.login().await?;
    let now = result(&mut wire, &explain).await?;
    ensure!(now == plan, "{plan:?} has become {now:?}");
    wire.run("INSERT INTO doc VALUES (4, 'another needle')")
        .await?;
    let found = result(&mut wire, SEARCH).await?;
    ensure!(
        found.contains("needle here") && found.contains("another needle"),
        "{found:?}"
    );
    Ok(())
}

#[tokio::test]
async fn the_list_of_schema_changes_has_no_internal_steps() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let place = dir.path().to_str().context("UTF-8")?;
    let mut server = Server::start(&["--backup-to", place, "--backup-every", "1s"]).await?;
    let client = server.node.client();
    let is_archived = async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        status["backup"]["position"]
            .as_u64()
            .is_some_and(|at| Some(at) >= status["applied_seq"].as_u64())
    };
    server
        .node
        .wait_for("a base backup", LIMIT, is_archived)
        .await?;
    let mut wire = server.login().await?;
    for sql in [
        "CREATE TABLE doc (id INT PRIMARY KEY, n INT, body TEXT, FULLTEXT KEY (body))",
        "CREATE TEMPORARY TABLE passing (a INT)",
        "ALTER TABLE doc MODIFY n VARCHAR(9)",
        "INSERT INTO doc VALUES (1, 2, 'a row to copy')",
        "ALTER TABLE doc MODIFY n INT",
        "DROP TABLE doc",
    ] {
        wire.run(sql).await?;
    }
    server.node.stop_in_order()?;
    let told: Value =
        serde_json::from_str(&command(&["backup", "list", place, "--output", "json"]).await?)?;
    let all = told[0]["schema_changes"].as_array().into_iter().flatten();
    let all: Vec<&str> = all.filter_map(|change| change["sql"].as_str()).collect();
    let starts = [
        r#"CREATE TABLE "doc""#,
        "CREATE INDEX",
        r#"ALTER TABLE "doc""#,
        r#"ALTER TABLE "doc""#,
        r#"DROP TABLE IF EXISTS "doc""#,
    ];
    ensure!(
        all.len() == starts.len()
            && all
                .iter()
                .zip(starts)
                .all(|(sql, start)| sql.starts_with(start)),
        "{all:#?}"
    );
    Ok(())
}
