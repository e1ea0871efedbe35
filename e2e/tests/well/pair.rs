//! Two primaries: one that was replaced while it was down, and one that handed over a moment ago.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use tidegate_e2e::listed::{LIMIT, count, order, promote, run, started, status, wait_count};
use tidegate_e2e::node::{binary, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Client, Node, NodeOptions};

#[tokio::test]
async fn a_promotion_right_after_a_switchover_is_refused_like_a_later_one() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    run(first, "INSERT INTO t VALUES (1)").await?;
    let (code, said) = order(first, "switchover", &["--to", "n2"]).await?;
    ensure!(code == 0, "{said}");
    let at_once = order(first, "promote", &["--accept-loss", "any"]).await?;
    let (code, said) = &at_once;
    ensure!(*code == 1 && said.contains("n2 at"), "{code}: {said}");
    ensure!(
        said.contains("is the primary in epoch 2 and is reachable"),
        "{said}"
    );
    run(second, "INSERT INTO t VALUES (2)").await?;
    first.wait_ready(READY_LIMIT).await?;
    let later = order(first, "promote", &["--accept-loss", "any"]).await?;
    ensure!(at_once == later, "{at_once:?} {later:?}");
    ensure!(status(&second.client(), "state").await == "ready");
    wait_count(first, 2).await
}

/// A primary that lists nobody, and a replica that was promoted when that one was dead.
async fn replaced(dir: &Path) -> Result<[Node; 2]> {
    let options = NodeOptions::primary("n1", &dir.join("n1"))?;
    let mut first = Node::start(options.clone())?;
    first.wait_ready(READY_LIMIT).await?;
    run(&first, "CREATE TABLE t (a)").await?;
    let mut second = Node::start(NodeOptions::replica_of(&options, "n2", &dir.join("n2"))?)?;
    second.wait_ready(READY_LIMIT).await?;
    wait_count(&mut second, 0).await?;
    first.kill()?;
    let said = promote(&second, &["--accept-loss", "any"]).await?;
    ensure!(said.contains("n2 is the primary in epoch 2"), "{said}");
    run(&second, "INSERT INTO t VALUES (1)").await?;
    first.spawn()?;
    Ok([first, second])
}

async fn wait_role(node: &mut Node, role: &str) -> Result<()> {
    let client = node.client();
    let what = format!("to be a {role}");
    node.wait_for(&what, LIMIT, async || status(&client, "role").await == role)
        .await
}

#[tokio::test]
async fn a_primary_that_lists_nobody_hears_that_it_was_replaced_and_follows() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let [mut first, mut second] = replaced(dir.path()).await?;
    wait_role(&mut first, "replica").await?;
    first.wait_ready(READY_LIMIT).await?;
    wait_count(&mut first, 1).await?;
    run(&first, "INSERT INTO t VALUES (2)").await?;
    ensure!(count(&second).await? == 2);
    let (code, said) = order(&first, "promote", &["--accept-loss", "any"]).await?;
    ensure!(code == 1 && said.contains("n2 at"), "{said}");
    // It knows again whom it follows, also when that one is back later.
    first.stop()?;
    second.stop()?;
    first.spawn()?;
    wait_role(&mut first, "replica").await?;
    second.spawn()?;
    first.wait_well(READY_LIMIT).await?;
    run(&first, "INSERT INTO t VALUES (3)").await?;
    ensure!(count(&second).await? == 3);
    Ok(())
}

/// The two commands at the head of the manual, on loopback addresses and directories of this test.
struct Typed {
    commands: [Vec<String>; 2],
    clients: [Client; 2],
    running: [Option<Child>; 2],
}

impl Typed {
    fn read(dir: &Path) -> Result<Self> {
        let manual = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/clustering.md");
        let text = std::fs::read_to_string(manual)?;
        let block = text.split("```").nth(1).context("a block")?;
        let block = block.strip_prefix("sh\n").context("of commands")?;
        // One of the 65,000 networks that belong to this machine alone.
        let id = std::process::id();
        let network = format!("127.{}.{}.", 1 + id % 250, id / 250 % 250);
        let typed = block.replace("\\\n", " ").replace("10.0.0.", &network);
        let lines: Vec<&str> = typed.lines().collect();
        let [first, second] = lines[..] else {
            anyhow::bail!("not two commands: {typed}");
        };
        let words = |line: &str, node: &str| {
            let data = dir.join(node).display().to_string();
            let line = line.replace("/var/lib/tidegate", &data);
            line.split_whitespace().skip(1).map(str::to_owned).collect()
        };
        let client = |host| Client::new(&format!("{network}{host}"), [8080, 9070, 7071]);
        Ok(Self {
            commands: [words(first, "n1"), words(second, "n2")],
            clients: [client(1), client(2)],
            running: [None, None],
        })
    }

    fn start(&mut self, node: usize) -> Result<()> {
        let mut command = Command::new(binary()?);
        command.args(&self.commands[node]).stdin(Stdio::null());
        self.running[node] = Some(command.stderr(Stdio::null()).spawn()?);
        Ok(())
    }

    fn kill(&mut self, node: usize) -> Result<()> {
        if let Some(mut child) = self.running[node].take() {
            child.kill()?;
            child.wait()?;
        }
        Ok(())
    }

    /// Waits until a field of the node's status has this value, and it is ready.
    async fn wait(&self, node: usize, field: &str, value: &str) -> Result<()> {
        let (client, wait) = (&self.clients[node], Wait::new(format!("{field} {value}")));
        while status(client, field).await != value || !client.is_ready().await {
            let account = client.readyz_verbose().await;
            wait.pause().await.context(account)?;
        }
        Ok(())
    }
}

impl Drop for Typed {
    fn drop(&mut self) {
        self.kill(0).ok();
        self.kill(1).ok();
    }
}

#[tokio::test]
async fn the_pair_of_the_manual_has_one_primary_after_the_failover_of_the_manual() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut pair = Typed::read(dir.path())?;
    pair.start(0)?;
    pair.start(1)?;
    pair.wait(0, "role", "primary").await?;
    pair.wait(1, "role", "replica").await?;
    let write = |node: usize, sql: &'static str| {
        let client = pair.clients[node].clone();
        async move { client.execute(sql, &[]).await.rows() }
    };
    write(0, "CREATE TABLE t (a)").await?;
    write(1, "INSERT INTO t VALUES (1)").await?;
    pair.kill(0)?;
    let url = pair.clients[1].url();
    let (code, said) = tidegate(&["promote", &url, "--accept-loss", "any"], LIMIT).await?;
    ensure!(code == 0, "{said}");
    pair.start(0)?;
    pair.wait(0, "role", "replica").await?;
    pair.wait(1, "role", "primary").await?;
    let client = pair.clients[0].clone();
    client
        .execute("INSERT INTO t VALUES (2)", &[])
        .await
        .rows()?;
    let rows = pair.clients[1]
        .execute("SELECT a FROM t", &[])
        .await
        .rows()?;
    ensure!(rows.len() == 2, "{rows:?}");
    Ok(())
}
