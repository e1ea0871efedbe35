//! A node with few file descriptors keeps some for itself. One with too few threads says so.

use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tempfile::TempDir;
use tidegate_e2e::node::{Node, NodeOptions, binary};
use tidegate_e2e::waiting::in_time;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UnixStream};

use crate::{LIMIT, create, eventually, order, run};

/// The soft limit is too low even for the reserve.
async fn limited(dir: &TempDir) -> Result<Node> {
    let program = dir.path().join("limited");
    let script = format!(
        "#!/bin/sh\nulimit -Sn 64\nulimit -Hn 256\nexec '{}' \"$@\"\n",
        binary()?.display()
    );
    std::fs::write(&program, script)?;
    std::fs::set_permissions(&program, PermissionsExt::from_mode(0o700))?;
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    options.program = Some(program);
    options.extra = vec![format!("--mysql-socket={}/mysql", dir.path().display())];
    let mut node = Node::start(options)?;
    node.wait_ready(LIMIT).await?;
    Ok(node)
}

async fn hear(socket: &mut (impl AsyncReadExt + Unpin)) -> Result<String> {
    let mut heard = Vec::with_capacity(4096);
    in_time("an answer", socket.read_buf(&mut heard))
        .await
        .context("no answer")??;
    Ok(String::from_utf8_lossy(&heard).into_owned())
}

#[test]
fn a_node_without_enough_threads_names_the_limit_and_does_not_panic() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let ran = std::process::Command::new("prlimit")
        .arg("--nproc=2")
        .arg(binary()?)
        .args([
            "serve",
            "--role=primary",
            "--until-stdin-closes",
            "--data-dir",
        ])
        .arg(dir.path())
        .output()?;
    let said = String::from_utf8_lossy(&ran.stderr);
    ensure!(
        ran.status.code() == Some(3) && said.contains("raise pids.max"),
        "{said}"
    );
    Ok(())
}

#[tokio::test]
async fn clients_beyond_the_limit_of_open_files_are_refused_and_the_node_works_on() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let node = limited(&dir).await?;
    let (client, address) = (node.client(), ("127.0.0.1", node.options().ports[0]));
    order(&client, "enable", json!({})).await?;
    create(&client, "first").await?;
    let mut idle = Vec::new();
    let refusal = loop {
        let mut socket = TcpStream::connect(address).await?;
        socket
            .write_all(b"GET /v2 HTTP/1.1\r\nhost: localhost\r\n\r\n")
            .await?;
        match hear(&mut socket).await? {
            answer if answer.starts_with("HTTP/1.1 200") => idle.push(socket),
            answer => break answer,
        }
    };
    ensure!(
        refusal.contains("TIDEGATE_OVERLOADED") && refusal.contains("open files"),
        "{refusal}"
    );
    ensure!(idle.len() > 56, "only {} were served", idle.len());
    let greeting = hear(&mut UnixStream::connect(dir.path().join("mysql")).await?).await?;
    ensure!(greeting.contains("open files"), "{greeting}");
    for _ in 0..300 {
        idle.push(TcpStream::connect(address).await?);
    }
    for number in 0..40 {
        create(&client, &format!("d{number}")).await?;
    }
    ensure!(node.client().health("/livez").await?.0 == 200);
    drop(idle);
    eventually(async || run(&node.client().in_database("first"), "SELECT * FROM t").await).await?;
    let log = node.log();
    ensure!(
        log.contains("the limit of open files is 256") && !log.contains("os error 24"),
        "{log}"
    );
    Ok(())
}
