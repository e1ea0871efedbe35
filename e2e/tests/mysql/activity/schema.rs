//! Kills of schema statements, and of statements whose foreign keys are checked by a scan.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tidegate_e2e::Node;
use tidegate_e2e::client::Client;
use tidegate_e2e::listed::run;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::Wait;

use super::{failed, get, pair};

const SETUP: [&str; 8] = [
    "DROP TABLE IF EXISTS child",
    "DROP TABLE IF EXISTS parent",
    "CREATE TABLE parent (id INTEGER PRIMARY KEY)",
    "INSERT INTO parent SELECT id FROM n",
    "CREATE TABLE child (p REFERENCES parent ON DELETE CASCADE, q)",
    "INSERT INTO child SELECT a.id, b.id FROM n a, n b WHERE b.id <= 5",
    "CREATE INDEX child_q ON child (q)",
    "DELETE FROM parent WHERE id = 1",
];
const CASCADE: &str = "PRAGMA foreign_keys = ON";
const CONTENTS: &str = "SELECT (SELECT count(*) FROM parent), (SELECT sum(p * q) FROM child), \
    (SELECT group_concat(sql) FROM (SELECT sql FROM sqlite_schema ORDER BY name))";

async fn set_up(node: &Node) -> Result<()> {
    for sql in SETUP {
        run(node, sql).await?;
    }
    Ok(())
}

/// Kills this statement whenever it is seen running. Returns only with an error.
async fn keep_killing(client: &Client, sql: &str) -> Result<()> {
    loop {
        let answer = get(client, "/admin/v1/activity").await?;
        let mut sessions = answer["sessions"].as_array().context("sessions")?.iter();
        if let Some(one) = sessions.find(|one| one["text"] == sql && one["state"] == "running") {
            let body = json!({"id": one["id"], "statement": one["statement"]});
            client.post("/admin/v1/kill", &body).await?;
        }
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

#[tokio::test]
async fn a_killed_schema_statement_leaves_schema_and_rows_as_they_were() -> Result<()> {
    let (primary, _replica) = pair().await?;
    let client = primary.client();
    set_up(&primary).await?;
    let before = run(&primary, CONTENTS).await?;
    for sql in [
        "DROP TABLE parent",
        "ALTER TABLE child DROP COLUMN p",
        "REPLACE INTO parent SELECT id FROM parent",
    ] {
        for in_transaction in [false, true] {
            let wait = Wait::new(format!("a kill of {sql}"));
            let outcome = loop {
                let mut stream = client.stream();
                stream.execute(CASCADE, &[]).await.rows()?;
                if in_transaction {
                    stream.execute("BEGIN IMMEDIATE", &[]).await.rows()?;
                }
                let outcome = tokio::select! {
                    outcome = stream.execute(sql, &[]) => outcome,
                    Err(error) = keep_killing(&client, sql) => return Err(error),
                };
                // It fails where there is no transaction, or the kill has ended it.
                stream.execute("COMMIT", &[]).await;
                if !outcome.is_acknowledged() {
                    break outcome;
                }
                wait.check()?;
                set_up(&primary).await?;
            };
            failed(outcome, "SQLITE_INTERRUPT", "killed")?;
            ensure!(run(&primary, CONTENTS).await? == before, "{sql}");
        }
    }
    ensure!(run(&primary, "PRAGMA integrity_check").await?[0][0]["value"] == "ok");
    let mut stream = client.stream();
    for sql in [CASCADE, "DROP TABLE parent"] {
        stream.execute(sql, &[]).await.rows()?;
    }
    let (code, said) = tidegate(&["converge", "--url", &client.url()], READY_LIMIT).await?;
    ensure!(code == 0, "{said}");
    Ok(())
}
