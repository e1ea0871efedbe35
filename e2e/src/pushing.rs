//! The pushes of a Turso embedded replica, request by request. Its change `n` inserts `n` into the table `pushed`.

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};

use crate::client::{Client, as_integer, integer, text};

/// The table of the changes. It has no key, so a change that is applied twice shows.
pub const TABLE: &str = "CREATE TABLE IF NOT EXISTS pushed (n INTEGER)";
/// The second step of each push.
pub const CREATE_MARKERS: &str = "CREATE TABLE IF NOT EXISTS turso_sync_last_change_id (client_id TEXT PRIMARY KEY, pull_gen INTEGER, change_id INTEGER)";
const READ_MARKER: &str =
    "SELECT pull_gen, change_id FROM turso_sync_last_change_id WHERE client_id = ?";
const SET_MARKER: &str = "INSERT INTO turso_sync_last_change_id(client_id, pull_gen, change_id) VALUES (?, ?, ?) ON CONFLICT(client_id) DO UPDATE SET pull_gen=excluded.pull_gen, change_id=excluded.change_id";
const CLIENT_ID: &str = "pusher";

/// A statement and its arguments.
pub type Change = (String, Vec<Value>);

/// The first request: the last change that the server has.
pub async fn read_marker(client: &Client) -> Result<i64> {
    let step = json!({"stmt": {"sql": READ_MARKER, "args": [text(CLIENT_ID)]}});
    match batch(client, vec![step]).await {
        Ok(results) => Ok(as_integer(&results[0]["rows"][0][1]).unwrap_or(0)),
        Err(error) if error.to_string().contains("no such table") => Ok(0),
        Err(error) => Err(error),
    }
}

/// The second request: the changes behind `marker`, up to `last`.
pub async fn send(client: &Client, marker: i64, last: i64) -> Result<()> {
    let insert = |n| {
        (
            r#"INSERT INTO "pushed"("n") VALUES (?)"#.to_owned(),
            vec![integer(n)],
        )
    };
    send_changes(
        client,
        &Vec::from_iter((marker + 1..=last).map(insert)),
        last,
    )
    .await
}

/// The same with any changes, of which the last has this number.
pub async fn send_changes(client: &Client, changes: &[Change], last: i64) -> Result<()> {
    let within = json!({"type": "not", "cond": {"type": "is_autocommit"}});
    let step = |sql: &str, args: &[Value]| json!({"stmt": {"sql": sql, "args": args}, "condition": within});
    let mut steps = vec![
        json!({"stmt": {"sql": "BEGIN IMMEDIATE"}}),
        step(CREATE_MARKERS, &[]),
    ];
    steps.extend(changes.iter().map(|(sql, args)| step(sql, args)));
    if !changes.is_empty() {
        let values = [text(CLIENT_ID), integer(0), integer(last)];
        steps.push(step(SET_MARKER, &values));
    }
    steps.push(step("COMMIT", &[]));
    batch(client, steps).await.map(drop)
}

/// Both requests.
pub async fn push(client: &Client, last: i64) -> Result<()> {
    send(client, read_marker(client).await?, last).await
}

/// The results of the steps, or the first error.
async fn batch(client: &Client, steps: Vec<Value>) -> Result<Value> {
    let body = json!({"requests": [{"type": "batch", "batch": {"steps": steps}}]});
    let (status, answer) = client.post("/v2/pipeline", &body).await?;
    ensure!(status == 200, "{status}: {answer}");
    let result = &answer["results"][0]["response"]["result"];
    let errors = result["step_errors"].as_array();
    let mut errors = errors.with_context(|| answer.to_string())?.iter();
    if let Some(error) = errors.find(|it| !it.is_null()) {
        bail!("{error}");
    }
    Ok(result["step_results"].clone())
}
