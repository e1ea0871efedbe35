//! A database moves over connections that are too short for it.

use anyhow::{Result, ensure};
use serde_json::json;
use tempfile::TempDir;
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{Node, NodeOptions};
use tidegate_e2e::proxy::{Conditions, Proxy};

use super::{Shards, shard_order};
use crate::backup::command;
use crate::copies::{BYTES, INTERRUPTED, file};
use crate::{order, wait_rows};

/// Starts a cluster whose members are known by the addresses of their proxies.
async fn behind_proxies(dir: &TempDir) -> Result<(Managed, Vec<Proxy>)> {
    let mut extra = Vec::from(["--mode=managed", "--ack=1", "--lease=3s"].map(String::from));
    let (mut all, mut links, mut nodes) = (Vec::new(), Vec::new(), Vec::new());
    for name in ["s1a", "s1b", "s1c"] {
        let options = NodeOptions::primary(name, &dir.path().join(name))?;
        let link = Proxy::start(options.ports[1]).await?;
        extra.push(format!("--peer={name}={}", link.url()));
        links.push(link);
        all.push(options);
    }
    for mut options in all {
        (options.role, options.extra) = ("data".into(), extra.clone());
        nodes.push(Node::start(options)?);
    }
    let mut cluster = Managed {
        nodes,
        with_rows: 3,
    };
    cluster.wait_ready().await?;
    cluster.wait_in_sync(cluster.primary().await?, 3).await?;
    Ok((cluster, links))
}

#[tokio::test]
async fn a_move_goes_on_where_its_connections_broke() -> Result<()> {
    let mut shards = Shards {
        all: Vec::new(),
        dir: tidegate_e2e::scratch()?,
    };
    let ((source, links), target) = tokio::try_join!(
        behind_proxies(&shards.dir),
        shards.cluster("s2".into(), &[])
    )?;
    let url = target.nodes[0].options().peer_url();
    shards.all = vec![source, target];
    let first = shards.primary(0).await?;
    order(&first, "enable", json!({})).await?;
    command(&format!(
        "db import a {} --url {}",
        file(&shards.dir)?,
        first.url()
    ))
    .await?;
    shard_order(&first, "add", json!({"name": "s2", "url": url})).await?;
    shards.all[1].wait_ready().await?;
    for link in &links {
        link.set(Conditions {
            reply_bytes_max: Some(BYTES / 3),
            ..Conditions::default()
        });
    }
    wait_rows(&shards.relocate("a", 1).await?, 8).await?;
    ensure!(
        shards.all[1]
            .nodes
            .iter()
            .any(|it| it.log().contains(INTERRUPTED))
    );
    Ok(())
}
