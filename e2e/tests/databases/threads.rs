//! The threads of named databases.

use anyhow::{Context, Result, ensure};
use tidegate_e2e::node::Node;

use super::{create, pair, run, wait_rows};

/// The nice values of the threads with this name, in order.
fn niceness(node: &Node, name: &str) -> Result<Vec<i32>> {
    let mut all = Vec::new();
    for task in std::fs::read_dir(format!("/proc/{}/task", node.pid().context("a process")?))? {
        let stat = std::fs::read_to_string(task?.path().join("stat")).unwrap_or_default();
        if let Some((_, fields)) = stat.split_once(&format!("({name}) ")) {
            all.push(fields.split(' ').nth(16).context("a nice value")?.parse()?);
        }
    }
    all.sort_unstable();
    Ok(all)
}

#[tokio::test]
async fn named_databases_have_a_lower_priority_than_the_node() -> Result<()> {
    let pair = pair(&[]).await?;
    let shop = create(&pair.primary.client(), "shop").await?;
    run(&shop, "INSERT INTO t VALUES (1, 1)").await?;
    wait_rows(&pair.replica.client().in_database("shop"), 1).await?;
    for (node, name) in [(&pair.primary, "writer"), (&pair.replica, "apply")] {
        let (own, found) = (niceness(node, "tidegate-async")?, niceness(node, name)?);
        ensure!(own.first() == own.last(), "{own:?}");
        // Only `default` and the catalog have threads of their own.
        ensure!(found == [own[0], own[0]], "{found:?}");
        // A thread that has just started may not have lowered its priority yet.
        let shared = niceness(node, "databases")?;
        ensure!(shared.last() == Some(&19.min(own[0] + 5)), "{shared:?}");
    }
    Ok(())
}
