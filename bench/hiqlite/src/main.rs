//! Three nodes of hiqlite under the load of `bench/peers.sh`: `hiqlite-lane DIR SECONDS` prints a figure a line.
//!
//! hiqlite is a library, so its clients are tasks in the process of the nodes and cross no socket, which favours it. The
//! nodes speak with each other over loopback, and each syncs its Raft log before it acknowledges.

use std::net::TcpListener;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use hiqlite::{Client, LogSync, Node, NodeConfig};
use tokio::task::JoinSet;

const TABLE: &str =
    "CREATE TABLE rows (id INTEGER PRIMARY KEY, run INTEGER, name TEXT, score REAL, body TEXT)";
const INSERT: &str = "INSERT INTO rows (run, name, score, body) VALUES (1, 'item-1', 0.25, $1)";
const SELECT: &str = "SELECT id, name, score, body FROM rows WHERE id = $1";

#[tokio::main]
async fn main() -> Result<()> {
    let mut words = std::env::args().skip(1);
    let dir = words.next().context("a directory")?;
    let lasting = Duration::from_secs(words.next().context("seconds")?.parse()?);
    let nodes = start(&dir).await?;
    let (leader, follower) = (&nodes[0], &nodes[1]);
    leader.execute(TABLE, Vec::new()).await?;
    let mut rows = 0;
    for clients in [1, 16, 64] {
        let written = load(leader, clients, lasting, |node, _| insert(node)).await?;
        println!(
            "writes-{clients} {:.0}",
            written as f64 / lasting.as_secs_f64()
        );
        rows += written;
    }
    let mut lags = Vec::new();
    for _ in 0..200 {
        tokio::time::sleep(Duration::from_millis(5)).await;
        insert(leader.clone()).await?;
        let answered = Instant::now();
        rows += 1;
        while !has(follower, rows).await? {
            ensure!(answered.elapsed().as_secs() < 10, "row {rows} is missing");
        }
        lags.push(answered.elapsed());
    }
    lags.sort();
    println!("lag {:.2}", lags[lags.len() / 2].as_secs_f64() * 1e3);
    let read = move |node, number: i64| async move {
        ensure!(
            has(&node, 1 + number * 7_919 % rows).await?,
            "a row is missing"
        );
        Ok(())
    };
    let reads = load(follower, 16, lasting, read).await?;
    println!("reads {:.0}", reads as f64 / lasting.as_secs_f64());
    // An ordered end takes longer than all of the above.
    std::process::exit(0)
}

/// The first one leads.
async fn start(dir: &str) -> Result<Vec<Client>> {
    let free = || anyhow::Ok(TcpListener::bind("127.0.0.1:0")?.local_addr()?.to_string());
    let node = |id| {
        Ok(Node {
            id,
            addr_raft: free()?,
            addr_api: free()?,
        })
    };
    let nodes: Vec<Node> = (1..=3).map(node).collect::<Result<_>>()?;
    let mut clients = Vec::new();
    let starting = [1, 2, 3].map(|node_id| {
        tokio::spawn(hiqlite::start_node(NodeConfig {
            node_id,
            nodes: nodes.clone(),
            listen_addr_api: "127.0.0.1".into(),
            listen_addr_raft: "127.0.0.1".into(),
            data_dir: format!("{dir}/{node_id}").into(),
            wal_sync: LogSync::Immediate,
            secret_raft: "only for this benchmark".into(),
            secret_api: "only for this benchmark".into(),
            ..NodeConfig::default()
        }))
    });
    for started in starting {
        let client = started.await??;
        client.wait_until_healthy_db().await;
        clients.push(client);
    }
    let seen = clients[0].metrics_db().await?;
    let voters = seen.membership_config.voter_ids().count();
    ensure!(seen.current_leader == Some(1) && voters == 3, "{seen}");
    Ok(clients)
}

/// How many requests so many clients complete.
async fn load<F: Future<Output = Result<()>> + Send>(
    node: &Client,
    clients: usize,
    lasting: Duration,
    ask: impl Fn(Client, i64) -> F + Copy + Send + 'static,
) -> Result<i64> {
    let (mut tasks, until) = (JoinSet::new(), Instant::now() + lasting);
    for node in vec![node.clone(); clients] {
        tasks.spawn(async move {
            let mut done = 0;
            while Instant::now() < until {
                let asking = ask(node.clone(), done);
                asking.await?;
                done += 1;
            }
            anyhow::Ok(done)
        });
    }
    tasks.join_all().await.into_iter().sum()
}

async fn insert(node: Client) -> Result<()> {
    let body = "0123456789abcdef".repeat(7);
    ensure!(
        node.execute(INSERT, vec![body.into()]).await? == 1,
        "not stored"
    );
    Ok(())
}

async fn has(node: &Client, id: i64) -> Result<bool> {
    Ok(node.query_raw(SELECT, vec![id.into()]).await?.len() == 1)
}
