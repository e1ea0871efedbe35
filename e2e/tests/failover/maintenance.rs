//! What nodes do by themselves around planned work: handovers, priorities and automatic compaction.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_e2e::client::{Client, as_integer};
use tidegate_e2e::listed::{LIMIT, listed, order, run_soon, started, status, wait_count};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{free_port, tidegate};
use tidegate_e2e::proxy::{Conditions, Proxy};
use tidegate_e2e::released::Release;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::watch;

const NAMES: [&str; 3] = ["n1", "n2", "n3"];
const INSERT: &str = "INSERT INTO t VALUES (1)";

async fn command(via: &Node, words: &[&str]) -> Result<String> {
    let (code, said) = tidegate(&[words, &["--url", &via.client().url()]].concat(), LIMIT).await?;
    ensure!(code == 0, "{words:?}: {said}");
    Ok(said)
}

async fn passes(node: &Node, path: &str) -> bool {
    matches!(node.client().health(path).await, Ok((200, _)))
}

async fn trio(dir: &TempDir, extra: &[&str]) -> Result<Managed> {
    let mut settings = [&["--ack=1", "--ack-timeout=20s"], extra].concat();
    if !extra.iter().any(|it| it.starts_with("--lease")) {
        // Nobody is replaced for being held up by whatever else runs here.
        settings.push("--lease=4s");
    }
    let mut cluster = Managed::start(dir.path(), &NAMES, &settings).await?;
    cluster.wait_ready().await?;
    run_soon(&cluster.nodes[0], "CREATE TABLE t (a)").await?;
    cluster.wait_in_sync(0, 3).await?;
    Ok(cluster)
}

/// Creates the named database `shop`, and waits until every node has its table.
async fn add_shop(nodes: &[Node]) -> Result<()> {
    command(&nodes[0], &["db", "enable"]).await?;
    command(&nodes[0], &["db", "create", "shop"]).await?;
    let shop = |node: &Node| node.client().in_database("shop");
    shop(&nodes[0])
        .execute("CREATE TABLE t (a)", &[])
        .await
        .rows()?;
    for node in nodes {
        Wait::new("the table")
            .until(async || rows(&shop(node)).await.is_some() && passes(node, "/readyz").await)
            .await?;
    }
    Ok(())
}

async fn rows(client: &Client) -> Option<usize> {
    let rows = client
        .execute("SELECT count(*) FROM t", &[])
        .await
        .rows()
        .ok()?;
    as_integer(&rows[0][0])?.try_into().ok()
}

/// Runs a statement on this very connection. True if the node keeps the connection open.
async fn send(socket: &mut BufReader<TcpStream>, prefix: &str, sql: &str) -> Result<bool> {
    let body = json!({"requests": [{"type": "execute", "stmt": {"sql": sql}}]}).to_string();
    let request = format!(
        "POST {prefix}/v3/pipeline HTTP/1.1\r\nhost: localhost\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    socket.write_all(request.as_bytes()).await?;
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        ensure!(
            socket.read_line(&mut head).await? > 0,
            "closed without an answer"
        );
    }
    let length = head
        .lines()
        .find_map(|it| it.strip_prefix("content-length: "));
    let mut body = vec![0; length.context("a length")?.parse()?];
    socket.read_exact(&mut body).await?;
    let answer: Value = serde_json::from_slice(&body)?;
    ensure!(answer["results"][0]["type"] == "ok", "{answer}");
    Ok(!head.contains("connection: close"))
}

async fn connect(port: u16) -> Result<BufReader<TcpStream>> {
    Ok(BufReader::new(
        TcpStream::connect(("127.0.0.1", port)).await?,
    ))
}

/// A client behind a balancer, without retries. Those with odd numbers keep their connections.
async fn write(
    number: usize,
    prefix: &str,
    ports: watch::Receiver<Vec<u16>>,
    done: Arc<AtomicUsize>,
) -> Result<()> {
    let mut kept = None;
    loop {
        let Some(port) = ports.borrow().iter().copied().cycle().nth(number) else {
            return Ok(());
        };
        let mut socket = match kept.take() {
            Some(socket) => socket,
            None => connect(port).await?,
        };
        let stays = send(&mut socket, prefix, INSERT).await?;
        kept = (stays && number % 2 == 1).then_some(socket);
        done.fetch_add(1, Ordering::Relaxed);
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn roll(mut cluster: Managed, prefix: &'static str, reader: Client) -> Result<()> {
    let all: Vec<u16> = cluster
        .nodes
        .iter()
        .map(|it| it.options().ports[0])
        .collect();
    let ports = watch::Sender::new(all.clone());
    let writers = [0, 1, 2, 3, 4, 5].map(|number| {
        let done = Arc::new(AtomicUsize::new(0));
        (
            done.clone(),
            tokio::spawn(write(number, prefix, ports.subscribe(), done)),
        )
    });
    let all_write = async || {
        for (done, writer) in &writers {
            let goal = done.load(Ordering::Relaxed) + 2;
            Wait::new("writes")
                .until(async || writer.is_finished() || done.load(Ordering::Relaxed) >= goal)
                .await?;
        }
        anyhow::Ok(())
    };
    for node in &mut cluster.nodes {
        all_write().await?;
        let said = command(node, &["drain"]).await?;
        ensure!(status(&node.client(), "role").await == "replica", "{said}");
        ports.send_modify(|ports| ports.retain(|port| *port != node.options().ports[0]));
        all_write().await?;
        node.stop_in_order()?;
        node.spawn()?;
        Wait::new("readiness")
            .until(async || passes(node, "/readyz?service").await)
            .await?;
        ports.send_replace(all.clone());
    }
    ports.send_replace(Vec::new());
    let mut written = 0;
    for (done, writer) in writers {
        writer.await??;
        written += done.load(Ordering::Relaxed);
    }
    Wait::for_rows("every row, once")
        .until(async || rows(&reader).await == Some(written))
        .await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rolling_restart_fails_no_write() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let cluster = trio(&dir, &[]).await?;
    let reader = cluster.nodes[0].client();
    roll(cluster, "", reader).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rolling_restart_fails_no_write_to_a_named_database() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let cluster = trio(&dir, &[]).await?;
    add_shop(&cluster.nodes).await?;
    let reader = cluster.nodes[0].client().in_database("shop");
    roll(cluster, "/db/shop", reader).await
}

#[tokio::test]
async fn a_stopping_primary_hands_over_and_learns_the_next_one_by_asking() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = trio(&dir, &["--priority=n1=2", "--priority=n3=1"]).await?;
    command(&cluster.nodes[2], &["drain"]).await?;
    let mut socket = connect(cluster.nodes[2].options().ports[0]).await?;
    ensure!(
        send(&mut socket, "", "BEGIN READONLY").await?,
        "a transaction is sent away"
    );
    cluster.nodes[0].stop_in_order()?;
    ensure!(
        cluster.nodes[0].log().contains("handed over: n2"),
        "{}",
        cluster.account().await
    );
    let (code, said) = order(&cluster.nodes[1], "switchover", &[]).await?;
    ensure!(code == 1 && said.contains("no other member"), "{said}");
    command(&cluster.nodes[2], &["drain", "--off"]).await?;
    command(&cluster.nodes[2], &["switchover"]).await?;

    // The others know only its old address.
    let node = &mut cluster.nodes[0];
    node.options_mut().ports[1] = free_port()?;
    node.spawn()?;
    run_soon(node, INSERT).await?;
    node.wait_ready(LIMIT).await?;
    let (code, said) = node.client().health("/readyz?service").await?;
    ensure!(code == 503 && said.contains("has not reached"), "{said}");
    Ok(())
}

#[tokio::test]
async fn a_cluster_whose_primary_stops_first_archives_every_write() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let path = |name: &str| dir.path().join(name).display().to_string();
    let archive = path("archive");
    let mut cluster = trio(&dir, &["--backup-to", &archive, "--backup-every=60s"]).await?;
    add_shop(&cluster.nodes).await?;
    let client = cluster.nodes[0].client();
    let (code, said) = tidegate(&["backup", &client.url()], LIMIT).await?;
    ensure!(code == 0, "{said}");
    for client in [client.clone(), client.in_database("shop")] {
        client.execute(INSERT, &[]).await.rows()?;
    }
    cluster.nodes.iter_mut().try_for_each(Node::stop_in_order)?;
    for name in ["default", "shop"] {
        let restore = [
            "restore",
            &archive,
            "--database",
            name,
            "--file",
            &path(name),
        ];
        let (code, said) = tidegate(&restore, LIMIT).await?;
        ensure!(matches!(code, 0 | 2), "{said}");
        let file = rusqlite::Connection::open(path(name))?;
        let rows: i64 = file.query_row("SELECT count(*) FROM t", [], |row| row.get(0))?;
        ensure!(rows == 1, "{name}: {said}\n{}", cluster.account().await);
    }
    Ok(())
}

#[tokio::test]
async fn forwarding_gives_up_on_a_silent_primary_when_it_is_replaced() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let cluster = trio(&dir, &["--lease=1500ms"]).await?;
    cluster.freeze(0, true)?;
    // A script is not tried again, so its error tells what ended the wait.
    let script = json!({"requests": [{"type": "sequence", "sql": INSERT}]});
    let (_, answer) = cluster.nodes[2]
        .client()
        .post("/v3/pipeline", &script)
        .await?;
    ensure!(!answer.to_string().contains("could not reach"), "{answer}");
    Ok(())
}

#[tokio::test]
async fn a_pairs_replica_stays_in_service_without_its_primary() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &NAMES[..2]).await?;
    add_shop(&nodes).await?;
    Wait::new("a switchover")
        .until(async || command(&nodes[0], &["switchover"]).await.is_ok())
        .await?;
    nodes[0].wait_ready(LIMIT).await?;
    nodes[1].kill()?;
    let (replica, client) = (&nodes[0], nodes[0].client());
    for check in ["/readyz/link", "/readyz/lag", "/readyz/databases"] {
        Wait::new(check)
            .until(async || !passes(replica, check).await)
            .await?;
        let (code, said) = client.health("/readyz?service").await?;
        ensure!(code == 200, "{said}");
    }
    client
        .in_database("shop")
        .execute("SELECT * FROM t", &[])
        .await
        .rows()?;
    ensure!(!passes(replica, "/readyz?service&maxlag=1s").await);
    command(replica, &["drain"]).await?;
    ensure!(!passes(replica, "/readyz?service").await);
    Ok(())
}

#[tokio::test]
async fn a_priority_never_wins_over_an_acknowledged_write() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = trio(&dir, &["--priority=n2=9", "--priority=n3=5"]).await?;
    ensure!(cluster.primary().await? == 1);
    cluster.nodes[2].kill()?;
    run_soon(&cluster.nodes[1], INSERT).await?;
    cluster.nodes[1].kill()?;
    cluster.nodes[2].spawn()?;
    ensure!(cluster.successor(Some(1)).await? == 0);
    wait_count(&mut cluster.nodes[2], 1).await
}

#[tokio::test]
async fn the_preferred_member_leads_again_unless_it_is_drained_or_failover_is_paused() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = trio(
        &dir,
        &[
            "--priority=n2=9",
            "--priority=n3=5",
            "--switch-back-after=1s",
        ],
    )
    .await?;
    add_shop(&cluster.nodes).await?;
    cluster.nodes[1].kill()?;
    Wait::new("n3 to lead")
        .until(async || passes(&cluster.nodes[2], "/primary").await)
        .await?;
    command(&cluster.nodes[2], &["members", "pause"]).await?;
    cluster.nodes[1].spawn()?;
    cluster.wait_ready().await?;
    let (preferred, client) = (&cluster.nodes[1], cluster.nodes[2].client());
    client
        .in_database("shop")
        .execute(INSERT, &[])
        .await
        .rows()?;
    let stays = async || {
        tokio::time::sleep(Duration::from_secs(3)).await;
        ensure!(status(&preferred.client(), "role").await == "replica");
        Ok(())
    };
    stays().await?;
    command(preferred, &["drain"]).await?;
    command(preferred, &["members", "resume"]).await?;
    stays().await?;
    command(preferred, &["drain", "--off"]).await?;
    Wait::new("n2 to lead")
        .until(async || passes(preferred, "/primary").await)
        .await?;
    ensure!(rows(&preferred.client().in_database("shop")).await == Some(1));
    let said = command(preferred, &["status"]).await?;
    ensure!(said.contains("priorities: n2=9, n3=5"), "{said}");
    Ok(())
}

#[tokio::test]
async fn a_switchover_waits_for_a_target_that_is_far_away() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut all, mut links, mut nodes) = (Vec::new(), Vec::new(), Vec::new());
    for name in NAMES {
        let options = NodeOptions::primary(name, &dir.path().join(name))?;
        links.push(Proxy::start(options.ports[1]).await?);
        all.push(options);
    }
    for mut options in all {
        options.role = "data".into();
        options.extra = ["--mode=managed", "--ack=1", "--lease=4s"]
            .map(String::from)
            .into();
        let others = NAMES.iter().zip(&links).filter(|it| *it.0 != options.id);
        let peers = others.map(|(name, link)| format!("--peer={name}={}", link.url()));
        let peers = Vec::from_iter(peers);
        options.extra.extend(peers);
        nodes.push(Node::start(options)?);
    }
    let mut cluster = Managed {
        nodes,
        with_rows: 3,
    };
    // One of the two is not the coordinator, which would have its own answer at once.
    for _ in 0..2 {
        cluster.wait_ready().await?;
        let old = cluster.primary().await?;
        cluster.wait_in_sync(old, 3).await?;
        let next = (old + 1) % 3;
        links[next].set(Conditions {
            delay: Duration::from_millis(100),
            ..Conditions::default()
        });
        command(&cluster.nodes[old], &["switchover", "--to", NAMES[next]]).await?;
        ensure!(cluster.successor(Some(old)).await? == next);
        links[next].heal();
    }
    Ok(())
}

#[tokio::test]
async fn a_primary_hands_over_to_the_previous_release() -> Result<()> {
    if let Some(release) = Release::previous()? {
        let dir = tidegate_e2e::scratch()?;
        let all = NAMES
            .iter()
            .map(|name| NodeOptions::primary(name, &dir.path().join(name)));
        let mut all = all.collect::<Result<Vec<_>>>()?;
        all[0].extra = vec!["--priority=n1=1".into(), "--switch-back-after=1s".into()];
        for options in &mut all[1..] {
            options.program = Some(release.program.clone());
        }
        let mut cluster = Managed::of(all, &["--ack=1", "--lease=4s"]).await?;
        cluster.wait_ready().await?;
        cluster.wait_in_sync(0, 3).await?;
        let node = &mut cluster.nodes[0];
        run_soon(node, "CREATE TABLE t AS SELECT 1 AS a").await?;
        node.stop_in_order()?;
        ensure!(node.log().contains("handed over"), "{}", node.log_tail());
        node.spawn()?;
        Wait::new("readiness")
            .until(async || passes(node, "/readyz?service").await)
            .await?;
        wait_count(node, 1).await?;
    }
    Ok(())
}

const COMPACTS: [&str; 4] = [
    "--compaction-free-percent=50",
    "--compaction-free-min=1MiB",
    "--databases-idle=1s",
    "--log-format=text",
];

/// Frees most of `default` and of `shop`. Every node must compact both, and none while another does.
async fn compact_in_turns(nodes: &[Node]) -> Result<()> {
    add_shop(nodes).await?;
    let both = |node: &Node| [node.client(), node.client().in_database("shop")];
    for client in both(&nodes[0]) {
        for sql in ["CREATE TABLE big AS SELECT zeroblob(2000000) AS a", INSERT] {
            client.execute(sql, &[]).await.rows()?;
        }
    }
    for client in nodes.iter().flat_map(both) {
        Wait::for_rows("the row")
            .until(async || rows(&client).await == Some(1))
            .await?;
    }
    for client in both(&nodes[0]) {
        client.execute("DROP TABLE big", &[]).await.rows()?;
    }
    let mut lines = Vec::new();
    for node in nodes {
        let is_done = async || node.log().matches("automatic compaction is done").count() == 2;
        Wait::new("two compactions")
            .until(is_done)
            .await
            .with_context(|| node.log_tail())?;
        ensure!(std::fs::metadata(node.database())?.len() < 1 << 20);
        lines.extend(
            node.log()
                .lines()
                .filter(|it| it.contains("automatic compaction"))
                .map(str::to_owned),
        );
    }
    // Each begins with its time.
    lines.sort();
    ensure!(
        lines.iter().step_by(2).all(|it| it.contains("begins")),
        "{lines:#?}"
    );
    command(&nodes[0], &["converge"]).await.map(drop)
}

#[tokio::test]
async fn members_compact_one_at_a_time() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    compact_in_turns(&trio(&dir, &COMPACTS).await?.nodes).await
}

#[tokio::test]
async fn the_nodes_of_a_pair_compact_one_at_a_time() -> Result<()> {
    let (dir, mut nodes) = (tidegate_e2e::scratch()?, Vec::new());
    for mut options in listed(dir.path(), &NAMES[..2])? {
        options.extra.extend(COMPACTS.map(str::to_owned));
        let mut node = Node::found(options)?;
        node.wait_ready(LIMIT).await?;
        nodes.push(node);
    }
    run_soon(&nodes[0], "CREATE TABLE t (a)").await?;
    compact_in_turns(&nodes).await
}
