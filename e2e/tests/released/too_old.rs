//! A peer that is older than the previous release is refused.
//!
//! Release 0.4.0 differs from 0.5.0 on the wire only by the version in its description, so a relay changes that.

use anyhow::{Result, ensure};
use tidegate_e2e::listed::{run, status};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::released::Release;
use tidegate_e2e::{Node, NodeOptions};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};

use super::update;

/// These are the field `version` of a DescribeReply.
const TRUE_VERSION: &[u8] = b"\x12\x050.5.0";
const OLDER_VERSION: &[u8] = b"\x12\x050.4.0";

/// Returns a peer address at which this node of the previous release describes itself as 0.4.0.
async fn disguised(node: &NodeOptions) -> Result<String> {
    let (listener, port) = (TcpListener::bind("127.0.0.1:0").await?, node.ports[1]);
    let url = format!("http://{}", listener.local_addr()?);
    tokio::spawn(async move {
        while let Ok((caller, _)) = listener.accept().await {
            if let Ok(node) = TcpStream::connect(("127.0.0.1", port)).await {
                let (caller, node) = (caller.into_split(), node.into_split());
                tokio::spawn(relay(caller.0, node.1));
                tokio::spawn(relay(node.0, caller.1));
            }
        }
    });
    Ok(url)
}

async fn relay(mut from: OwnedReadHalf, mut to: OwnedWriteHalf) -> std::io::Result<()> {
    let mut buffer = vec![0; 1 << 16];
    while let length @ 1.. = from.read(&mut buffer).await? {
        let mut windows = buffer[..length].windows(TRUE_VERSION.len());
        if let Some(at) = windows.position(|it| it == TRUE_VERSION) {
            buffer[at..][..OLDER_VERSION.len()].copy_from_slice(OLDER_VERSION);
        }
        to.write_all(&buffer[..length]).await?;
    }
    Ok(())
}

/// Waits until this field of a node's status refuses the node `old`, with both ways to upgrade.
async fn names_both_ways(node: &mut Node, field: &str, old: &str) -> Result<()> {
    let words = [
        &format!("{old} runs a release before 0.5.0"),
        "update every node to 0.5.0 first",
        "stop all nodes and upgrade them together",
    ];
    let client = node.client();
    let refuses = async || {
        let said = status(&client, field).await;
        words.iter().all(|it| said.contains(it))
    };
    node.wait_for("the refusal", READY_LIMIT, refuses).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_refuses_a_primary_that_is_too_old_until_that_is_upgraded() -> Result<()> {
    let Some(release) = Release::previous()? else {
        return Ok(());
    };
    let dir = tidegate_e2e::scratch()?;
    let mut first = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    first.program = Some(release.program);
    let mut second = NodeOptions::replica_of(&first, "n2", &dir.path().join("n2"))?;
    second.primary = Some(disguised(&first).await?);
    let mut primary = Node::start(first)?;
    primary.wait_ready(READY_LIMIT).await?;
    let mut replica = Node::start(second)?;
    names_both_ways(&mut replica, "peers", "n1").await?;
    names_both_ways(&mut replica, "detail", "n1").await?;
    ensure!(!replica.client().is_ready().await);
    ensure!(run(&replica, "CREATE TABLE t (a)").await.is_err());

    update(&mut primary).await?;
    replica.wait_ready(READY_LIMIT).await?;
    run(&replica, "CREATE TABLE t (a)").await.map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_primary_refuses_a_replica_that_is_too_old_until_that_is_upgraded() -> Result<()> {
    let Some(release) = Release::previous()? else {
        return Ok(());
    };
    let dir = tidegate_e2e::scratch()?;
    let mut first = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    let mut second = NodeOptions::replica_of(&first, "n2", &dir.path().join("n2"))?;
    second.program = Some(release.program);
    first.extra = vec![format!("--peer=n2={}", disguised(&second).await?)];
    let (mut primary, mut replica) = (Node::start(first)?, Node::start(second)?);
    primary.wait_ready(READY_LIMIT).await?;
    names_both_ways(&mut primary, "peers", "n2").await?;
    // A stream that began before the description arrived ends at its next batch.
    run(&primary, "CREATE TABLE t (a)").await?;
    names_both_ways(&mut replica, "detail", "n2").await?;
    ensure!(run(&replica, "INSERT INTO t VALUES (1)").await.is_err());

    update(&mut replica).await?;
    run(&replica, "INSERT INTO t VALUES (1)").await.map(drop)
}
