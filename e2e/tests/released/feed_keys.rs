//! The change feed's keys after release 0.2.0, which records none, has been the primary.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::released::unpack_case;
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, NodeOptions};

#[tokio::test]
async fn a_rolled_back_primary_leaves_no_cache_stale() -> Result<()> {
    let dir = unpack_case("downgraded-feed")?;
    let recorded: Value =
        serde_json::from_slice(&std::fs::read(dir.path().join("recorded.json"))?)?;
    let since = recorded["position"].as_str().context("a position")?;
    let mut node = Node::start(NodeOptions::primary("n1", &dir.path().join("n1"))?)?;
    node.wait_ready(DEADLINE).await?;
    let url = node.client().url();
    let command = ["changes", &url, "--keys", "--once", "--since", since];
    let (_, said) = tidegate(&command, DEADLINE).await?;
    ensure!(said.contains(r#""reason":"keys""#), "{said}");
    Ok(())
}
