//! The change feed's keys beside release 0.2.0, which records none.

use std::path::PathBuf;

use anyhow::{Context, Result};
use serde_json::Value;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::released::{Release, THIRD};
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, Pair};

const ON: &str = "PRAGMA change_feed_keys = ON";

#[tokio::test]
async fn keys_wait_for_every_member_and_a_rolled_back_primary_leaves_no_cache_stale() -> Result<()>
{
    let Some(Release { program, .. }) = Release::find(THIRD)? else {
        return Ok(());
    };
    let setup = [
        "CREATE TABLE t (k TEXT PRIMARY KEY)",
        "INSERT INTO t VALUES ('a'), ('b'), ('c')",
    ];
    let mut pair = Pair::start(&setup.map(String::from), &[]).await?;
    restart(&mut pair.replica, Some(&program)).await?;
    let refusal = run(&mut pair, ON).await.unwrap_err();
    assert!(
        format!("{refusal:#}").contains("change_feed_keys on"),
        "{refusal:#}"
    );
    restart(&mut pair.replica, None).await?;
    run(&mut pair, ON).await?;
    let copy = changes(&pair.primary, "start").await?;
    let last: Value = serde_json::from_str(copy.lines().last().context("an event")?)?;
    let since = last["position"].as_str().context("a position")?;

    // As a replica, that release stores the records.
    restart(&mut pair.replica, Some(&program)).await?;
    run(&mut pair, "DELETE FROM t WHERE k = 'a'").await?;
    restart(&mut pair.replica, None).await?;
    let said = changes(&pair.replica, since).await?;
    assert!(said.contains(r#""key":["a"]"#), "{said}");

    restart(&mut pair.primary, Some(&program)).await?;
    run(&mut pair, "DELETE FROM t WHERE k = 'b'").await?;
    let said = changes(&pair.replica, since).await?;
    assert!(said.contains("upgrade it"), "{said}");

    restart(&mut pair.primary, None).await?;
    let said = changes(&pair.primary, since).await?;
    assert!(said.contains(r#""reason":"keys""#), "{said}");
    Ok(())
}

async fn run(pair: &mut Pair, sql: &str) -> Result<()> {
    pair.execute(&[sql.to_owned()]).await?;
    pair.wait_same("SELECT count(*) FROM t", DEADLINE).await?;
    pair.replica.wait_ready(DEADLINE).await
}

async fn changes(node: &Node, since: &str) -> Result<String> {
    let url = node.client().url();
    let command = ["changes", &url, "--keys", "--once", "--since", since];
    Ok(tidegate(&command, DEADLINE).await?.1)
}

async fn restart(node: &mut Node, program: Option<&PathBuf>) -> Result<()> {
    node.stop_in_order()?;
    node.options_mut().program = program.cloned();
    node.spawn()?;
    node.wait_ready(DEADLINE).await
}
