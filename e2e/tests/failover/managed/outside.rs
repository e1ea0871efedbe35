//! What a node says when it is not, or no longer, part of a working cluster.

use anyhow::{Context, Result, bail, ensure};
use tidegate_e2e::client::Outcome;
use tidegate_e2e::listed::{LIMIT, run_soon, status, wait_count};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{free_port, tidegate};
use tidegate_e2e::waiting::in_time;
use tidegate_e2e::{Node, NodeOptions};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::{CALM, order};

async fn is_refused(node: &Node, sql: &str, words: &str) -> Result<()> {
    match node.client().execute(sql, &[]).await {
        Outcome::Failed(code, text) if code == "TIDEGATE_NOT_READY" && text.contains(words) => {
            Ok(())
        }
        other => bail!("{sql}: {other:?}"),
    }
}

/// A MySQL connection that has sent its login, without a password.
async fn mysql(port: u16) -> Result<TcpStream> {
    let mut socket = TcpStream::connect(("127.0.0.1", port)).await?;
    let login = [&[37, 0, 0, 1, 0, 0x82][..], &[0; 30], b"app\0\0"].concat();
    socket.write_all(&login).await?;
    Ok(socket)
}

/// All that arrives until the node closes the connection.
async fn rest(mut socket: TcpStream) -> Result<String> {
    let mut all = Vec::new();
    let read = in_time("the end of the connection", socket.read_to_end(&mut all)).await;
    read.context("the connection stays open")??;
    Ok(String::from_utf8_lossy(&all).into_owned())
}

#[tokio::test]
async fn an_empty_or_removed_node_runs_nothing_and_a_lone_survivor_can_be_copied() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &CALM).await?;
    cluster.wait_ready().await?;
    let first = cluster.primary().await?;
    let primary = &cluster.nodes[first];
    run_soon(primary, "CREATE TABLE t (a)").await?;
    run_soon(primary, "INSERT INTO t VALUES (1)").await?;

    let (mut options, port) = (
        NodeOptions::primary("n4", &dir.path().join("n4"))?,
        free_port()?,
    );
    options.role = "data".to_owned();
    let address = format!("127.0.0.1:{port}");
    options.extra = ["--mode", "managed", "--mysql-addr", &address]
        .map(str::to_owned)
        .to_vec();
    options.know(&cluster.nodes.iter().map(Node::options).collect::<Vec<_>>());
    let mut n4 = Node::start(options)?;
    let client = n4.client();
    let is_started = async || client.get("/health").await.is_ok();
    n4.wait_for("to listen", LIMIT, is_started).await?;
    is_refused(&n4, "SELECT * FROM t", "").await?;

    let add = ["members", "add", "n4", &n4.options().peer_url()];
    let (code, said) = order(primary, &add).await?;
    ensure!(code == 0, "{said}");
    n4.wait_ready(LIMIT).await?;
    wait_count(&mut n4, 1).await?;
    let idle = mysql(port).await?;
    let mut kept = TcpStream::connect(("127.0.0.1", n4.options().ports[0])).await?;
    kept.write_all(b"GET /health HTTP/1.1\r\nhost: localhost\r\n\r\n")
        .await?;
    let (code, said) = order(primary, &["members", "remove", "n4"]).await?;
    ensure!(code == 0, "{said}");
    rest(idle).await?;
    ensure!(rest(kept).await?.contains("200 OK"));
    for sql in ["SELECT * FROM t", "INSERT INTO t VALUES (2)"] {
        is_refused(&n4, sql, "not a member").await?;
    }
    let mut asking = mysql(port).await?;
    asking.write_all(b"\x10\0\0\0\x03SELECT * FROM t").await?;
    let said = rest(asking).await?;
    ensure!(said.contains("not a member"), "{said:?}");

    let survivor = (first + 1) % 3;
    wait_count(&mut cluster.nodes[survivor], 1).await?;
    cluster.nodes[first].kill()?;
    cluster.nodes[(first + 2) % 3].kill()?;
    // Started again, it has heard of no primary and has no proof.
    let survivor = &mut cluster.nodes[survivor];
    survivor.kill()?;
    survivor.spawn()?;
    let client = survivor.client();
    let waits = async || status(&client, "state").await == "catching_up";
    survivor.wait_for("a primary", LIMIT, waits).await?;
    wait_count(survivor, 1).await?;
    let (_, said) = order(survivor, &["status"]).await?;
    ensure!(!said.contains("0 changes"), "{said}");
    let file = dir.path().join("rescued.db");
    let words = [
        "backup",
        &client.url(),
        "--file",
        file.to_str().context("UTF-8")?,
    ];
    let (code, said) = tidegate(&words, LIMIT).await?;
    ensure!(
        code == 0 && said.contains("warning") && said.contains(", 1 row"),
        "{said}"
    );
    Ok(())
}
