//! `tidegate dev --fresh` beside a pair that runs.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use tidegate_e2e::listed::LIMIT;
use tidegate_e2e::node::{binary, signal, tidegate};
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Client, NodeOptions};

/// A running `tidegate dev`; both of its nodes stop with it.
struct Dev {
    child: Child,
    clients: [Client; 2],
}

impl Dev {
    fn start(dir: &Path, more: &[&str]) -> Result<Self> {
        let (first, words) = ports()?;
        let child = Command::new(binary()?)
            .args(["dev", "--dir"])
            .arg(dir)
            .args(words)
            .args(more)
            .stdin(Stdio::null())
            .stderr(Stdio::null())
            .spawn()?;
        let clients = [0, 1].map(|index| Client::new("127.0.0.1", first.map(|port| port + index)));
        Ok(Self { child, clients })
    }

    async fn wait_ready(&mut self) -> Result<()> {
        let wait = Wait::new("both nodes to be ready");
        while !self.clients[0].is_ready().await || !self.clients[1].is_ready().await {
            let ended = self.child.try_wait()?;
            ensure!(ended.is_none(), "{ended:?}");
            wait.pause().await?;
        }
        Ok(())
    }

    fn stop(mut self) -> Result<()> {
        signal(self.child.id(), "INT")?;
        ensure!(self.child.wait()?.success());
        Ok(())
    }
}

impl Drop for Dev {
    fn drop(&mut self) {
        // Its nodes end when their standard input closes.
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

/// First client, peer and health port, each with a free one behind it, and the flags for them.
fn ports() -> Result<([u16; 3], Vec<String>)> {
    let anywhere = Path::new("");
    let free = || NodeOptions::primary("n1", anywhere).map(|options| options.ports);
    for _ in 0..100 {
        let [a, b] = [free()?, free()?];
        let all = [a, b].concat();
        if all.windows(2).all(|pair| pair[1] == pair[0] + 1) {
            let first = [all[0], all[2], all[4]];
            let flags = ["--client-port", "--peer-port", "--health-port"];
            let words = flags.iter().zip(first);
            let words = words.flat_map(|(flag, port)| [(*flag).to_owned(), port.to_string()]);
            return Ok((first, words.collect()));
        }
    }
    anyhow::bail!("no six ports in a row are free")
}

#[tokio::test]
async fn a_fresh_pair_does_not_take_the_place_of_one_that_runs() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut dev = Dev::start(dir.path(), &[])?;
    dev.wait_ready().await?;
    let client = dev.clients[0].clone();
    client.execute("CREATE TABLE t (a)", &[]).await.rows()?;
    // On ports of its own, so that nothing but the data stands against it.
    let (_, ports) = ports()?;
    let path = dir.path().to_str().context("UTF-8")?;
    let mut words = vec!["dev", "--fresh", "--dir", path];
    words.extend(ports.iter().map(String::as_str));
    let (code, said) = tidegate(&words, LIMIT).await?;
    ensure!(code == 1, "{code}: {said}");
    for part in ["nothing was removed", "is in use by process", "Ctrl-C"] {
        ensure!(said.contains(part), "{said}");
    }
    client
        .execute("INSERT INTO t VALUES (1)", &[])
        .await
        .rows()?;
    dev.stop()?;

    let mut dev = Dev::start(dir.path(), &[])?;
    dev.wait_ready().await?;
    let rows = dev.clients[0]
        .execute("SELECT a FROM t", &[])
        .await
        .rows()?;
    ensure!(rows.len() == 1, "{rows:?}");
    dev.stop()?;

    let mut dev = Dev::start(dir.path(), &["--fresh"])?;
    dev.wait_ready().await?;
    let gone = dev.clients[0].execute("SELECT a FROM t", &[]).await;
    ensure!(!gone.is_acknowledged(), "{gone:?}");
    dev.stop()
}
