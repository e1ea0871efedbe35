//! Nodes that list each other as peers, and what tests ask of them: a table `t`, a state, a role.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tidegate_engine::{Engine, NextEpoch, Options};

use crate::client::{Client, Outcome, as_integer};
use crate::dump;
use crate::node::{Node, NodeOptions, tidegate};
use crate::pair::READY_LIMIT;
pub use crate::waiting::DEADLINE as LIMIT;
use crate::waiting::Wait;

/// Nodes that list each other, the first of them the primary of an empty cluster.
pub fn listed(dir: &Path, ids: &[&str]) -> Result<Vec<NodeOptions>> {
    let mut all = Vec::new();
    for id in ids {
        let mut options = NodeOptions::primary(id, &dir.join(id))?;
        if !all.is_empty() {
            options.role = "replica".to_owned();
        }
        all.push(options);
    }
    let known = all.clone();
    for options in &mut all {
        let others: Vec<_> = known.iter().filter(|o| o.id != options.id).collect();
        options.know(&others);
    }
    Ok(all)
}

/// A field of `/status`, text as it is.
pub async fn status(client: &Client, field: &str) -> String {
    let status = client.health_json("/status").await.unwrap_or_default();
    match &status[field] {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Waits until the node says that it is in this state.
pub async fn wait_state(node: &mut Node, state: &str) -> Result<()> {
    let client = node.client();
    let what = format!("to be {state}");
    node.wait_for(&what, LIMIT, async || {
        status(&client, "state").await == state
    })
    .await
}

/// Runs one statement, which must be acknowledged.
pub async fn run(node: &Node, sql: &str) -> Result<Vec<Vec<Value>>> {
    let outcome = node.client().execute(sql, &[]).await;
    outcome.rows().with_context(|| sql.to_owned())
}

/// The same, once it is not refused any more: a new primary has to be found, and its replicas have
/// to find it.
pub async fn run_soon(node: &Node, sql: &str) -> Result<()> {
    let (client, wait) = (node.client(), Wait::new(sql));
    loop {
        match client.execute(sql, &[]).await {
            Outcome::Failed(code, message) => wait
                .pause()
                .await
                .with_context(|| format!("{code}: {message}"))?,
            outcome => return outcome.rows().map(drop).with_context(|| sql.to_owned()),
        }
    }
}

/// Counts the rows of table `t` in this node's own copy.
pub async fn count(node: &Node) -> Result<i64> {
    let client = node.client().inspecting();
    let rows = client.execute("SELECT count(*) FROM t", &[]).await.rows()?;
    as_integer(&rows[0][0]).context("an integer")
}

/// Waits until table `t` has so many rows.
pub async fn wait_count(node: &mut Node, rows: i64) -> Result<()> {
    let client = node.client().inspecting();
    node.wait_for_rows("to hold the rows", LIMIT, async || {
        let found = client.execute("SELECT count(*) FROM t", &[]).await.rows();
        found.is_ok_and(|found| as_integer(&found[0][0]) == Some(rows))
    })
    .await
}

/// A write is refused with the code for it, and the text has these words.
pub async fn refused(node: &Node, words: &[&str]) -> Result<()> {
    let outcome = node
        .client()
        .execute("INSERT INTO t VALUES (99)", &[])
        .await;
    let Outcome::Failed(code, text) = &outcome else {
        anyhow::bail!("{outcome:?}");
    };
    ensure!(code == "TIDEGATE_FENCED", "{outcome:?}");
    for word in words {
        ensure!(text.contains(word), "{word} is not in: {text}");
    }
    Ok(())
}

/// Starts nodes that list each other, the first one as the primary of table `t`, and waits
/// until all are ready.
pub async fn started(dir: &Path, ids: &[&str]) -> Result<Vec<Node>> {
    let mut nodes = Vec::new();
    for options in listed(dir, ids)? {
        nodes.push(Node::found(options)?);
        let node = nodes.last_mut().context("just started")?;
        node.wait_ready(READY_LIMIT).await?;
    }
    run(&nodes[0], "CREATE TABLE t (a)").await?;
    for node in &mut nodes {
        wait_count(node, 0).await?;
    }
    Ok(nodes)
}

/// Opens a new epoch on a stopped node's data.
pub async fn promote_offline(options: &NodeOptions) -> Result<()> {
    let (dir, id) = (options.data_dir.clone(), options.id.clone());
    let promote = move || {
        let engine = Engine::open(Options::new(dir))?;
        engine.start_primary_in(&id, "promotion", NextEpoch::Next)?;
        engine.shutdown();
        Ok::<_, tidegate_engine::Error>(())
    };
    tokio::task::spawn_blocking(promote).await??;
    Ok(())
}

/// Exit code of a command about roles, and what it said.
pub async fn order(node: &Node, what: &str, more: &[&str]) -> Result<(i32, String)> {
    let url = node.client().url();
    let mut arguments = vec![what, url.as_str()];
    arguments.extend(more);
    tidegate(&arguments, LIMIT).await
}

/// Promotes a node, also one whose primary was killed a moment ago.
pub async fn promote(node: &Node, more: &[&str]) -> Result<String> {
    let (code, said) = order(node, "promote", more).await?;
    ensure!(code == 0, "exit code {code}: {said}");
    Ok(said)
}

/// Stops all, and compares each with the first by the dump of C SQLite.
pub fn stop_and_compare(nodes: &mut [&mut Node]) -> Result<()> {
    for node in nodes.iter_mut() {
        node.stop_in_order()?;
    }
    let (first, others) = nodes.split_first().context("nodes")?;
    for other in others {
        let compared = dump::compare(&first.database(), &other.database())?;
        ensure!(compared.is_equal(), "{compared:#?}");
    }
    Ok(())
}
