//! TLS between nodes, from the first day and on a cluster that runs.

#[path = "tls/calls.rs"]
mod calls;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::certs::{self, certificates};
use tidegate_e2e::client::Client;
use tidegate_e2e::listed::{count, run, run_soon, wait_count};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::released::Release;
use tidegate_e2e::waiting::{DEADLINE, Wait};
use tidegate_e2e::{Node, NodeOptions};
use tidegate_replica::dial;
use tokio::sync::RwLock;

use calls::{asking, settings, stranger};

/// The flags that make a node speak TLS with others.
fn flags(certs: &Path, node: &str, mode: &str) -> Vec<String> {
    let mut flags = certs::flags(&certs.join(node));
    flags.extend(["--tls-peer-mode".to_owned(), mode.to_owned()]);
    flags
}

/// The same with everything that a cluster can ask for: clients may speak TLS, and show a token as `mode` says.
fn all_flags(certs: &Path, node: &str, mode: &str) -> Vec<String> {
    let mut all = flags(certs, node, mode);
    let file = |name: &str| certs.join(name).display().to_string();
    for (flag, value) in [
        ("--tls-client-cert", file("client/tls.crt")),
        ("--tls-client-key", file("client/tls.key")),
        ("--tls-client-mode", "prefer".to_owned()),
        ("--tokens-file", file("tokens")),
        ("--auth-mode", mode.to_owned()),
    ] {
        all.extend([flag.to_owned(), value]);
    }
    all
}

/// What a node has counted: handshakes or new files, by what came of them.
async fn counted(client: &Client, what: &str, outcome: &str) -> Result<u64> {
    let status = client.health_json("/status").await?;
    let count = status["tls"][what][outcome].as_u64();
    count.with_context(|| format!("{status:#}"))
}

#[tokio::test]
async fn a_pair_speaks_tls_and_lets_nobody_else_follow() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let certs = certificates(dir.path(), &["n1", "n2"]).await?;
    let mut first = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    let mut second = NodeOptions::replica_of(&first, "n2", &dir.path().join("n2"))?;
    let mut stranger = NodeOptions::replica_of(&first, "n3", &dir.path().join("n3"))?;
    let mut other_name = NodeOptions::replica_of(&first, "n4", &dir.path().join("n4"))?;
    first.extra.extend(flags(&certs, "n1", "require"));
    second.extra.extend(flags(&certs, "n2", "require"));
    let mut primary = Node::start(first)?;
    primary.wait_ready(READY_LIMIT).await?;
    let mut replica = Node::start(second)?;
    replica.wait_ready(READY_LIMIT).await?;

    run(&replica, "CREATE TABLE t (id INTEGER PRIMARY KEY)").await?;
    run(&replica, "INSERT INTO t VALUES (1)").await?;
    ensure!(count(&primary).await? == 1);
    let (code, said) = converge(&primary, &[]).await?;
    ensure!(code == 0, "{said}");
    // The counts in the status are up to a second old.
    let client = primary.client();
    primary
        .wait_for("a counted handshake", READY_LIMIT, async || {
            counted(&client, "handshakes", "accepted")
                .await
                .is_ok_and(|count| count > 0)
        })
        .await?;
    ensure!(counted(&primary.client(), "handshakes", "plaintext").await? == 0);

    // One without a certificate, and one that has another cluster's.
    let foreign = certificates(&dir.path().join("foreign"), &["n4"]).await?;
    other_name.extra.extend(flags(&foreign, "n4", "require"));
    stranger.extra.clear();
    for (options, reason) in [(stranger, "does not use TLS"), (other_name, "a CA that")] {
        let mut node = Node::start(options)?;
        primary
            .wait_for(reason, READY_LIMIT, async || {
                primary_says(&dir.path().join("n1.log"), reason)
            })
            .await?;
        ensure!(node.client().health("/readyz").await?.0 == 503);
        node.stop()?;
    }
    Ok(())
}

fn primary_says(log: &Path, reason: &str) -> bool {
    let log = std::fs::read_to_string(log).unwrap_or_default();
    log.lines()
        .any(|line| line.contains("connection was refused") && line.contains(reason))
}

#[tokio::test]
async fn new_certificates_are_taken_while_the_nodes_run() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let certs = certificates(dir.path(), &["n1"]).await?;
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    options.extra.extend(flags(&certs, "n1", "require"));
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    let at = certs.to_str().context("UTF-8")?;
    let (code, said) = tidegate(&["certs", "renew", at], DEADLINE).await?;
    ensure!(code == 0, "{said}");
    let client = node.client();
    let taken = async || {
        counted(&client, "reloads", "taken")
            .await
            .is_ok_and(|count| count > 0)
    };
    node.wait_for("to take new files", READY_LIMIT, taken)
        .await?;
    // Half a set is not taken, and said.
    std::fs::write(certs.join("n1/tls.key"), "nonsense")?;
    let client = node.client();
    let told = async || {
        client
            .readyz_verbose()
            .await
            .contains("[-]tls_cert failed (an alarm only)")
    };
    node.wait_for("to complain", READY_LIMIT, told).await?;
    ensure!(counted(&client, "reloads", "refused").await? > 0);
    node.wait_ready(READY_LIMIT).await
}

/// The node that a balancer sends nothing to, because it is restarted. Requests under way are waited for.
type TakenOut = Arc<RwLock<Option<usize>>>;

/// Writes one row after the other through the nodes in turn, and gives their number. None is sent twice.
async fn write_on(clients: Vec<Client>, out: TakenOut, stop: Arc<AtomicBool>) -> Result<i64> {
    let (mut id, mut failed) = (0, Vec::new());
    let turns = clients.iter().enumerate().cycle();
    for (node, client) in turns {
        let out = out.read().await;
        if stop.load(Ordering::Acquire) {
            break;
        }
        if *out != Some(node) {
            id += 1;
            let insert = format!("INSERT INTO t VALUES ({id})");
            let outcome = client.execute(&insert, &[]).await;
            if !outcome.is_acknowledged() {
                failed.push(format!("row {id} at node {node}: {outcome:?}"));
            }
        }
    }
    ensure!(
        failed.is_empty(),
        "{} failed: {:.5000}",
        failed.len(),
        failed.join("\n")
    );
    Ok(id)
}

/// What the nodes say while they are not ready.
async fn watch_ready(clients: Vec<Client>, stop: Arc<AtomicBool>) -> Vec<String> {
    let mut unready = Vec::new();
    while !stop.load(Ordering::Acquire) {
        for client in &clients {
            if !client.is_ready().await {
                unready.push(client.readyz_verbose().await);
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    unready
}

/// Each node in its turn, those that follow first, begins again with these flags.
async fn restart_with(
    cluster: &mut Managed,
    flags: impl Fn(&str) -> Vec<String>,
    plain: &[Vec<String>],
    token: &str,
    out: &TakenOut,
) -> Result<()> {
    let primary = cluster.primary().await?;
    let mut order: Vec<usize> = (0..cluster.nodes.len())
        .filter(|node| *node != primary)
        .collect();
    order.push(primary);
    for index in order {
        if index == primary {
            let is_release = cluster.nodes[index].options().program.is_some();
            if is_release {
                // That version refuses its own clients while it hands over.
                *out.write().await = Some(index);
            }
            let next = cluster.nodes[(primary + 1) % cluster.nodes.len()]
                .options()
                .id
                .clone();
            let url = cluster.nodes[primary].client().url();
            let words = ["switchover", "--to", &next, &url, "--token-file", token];
            let wait = Wait::new("a switchover");
            while let (code, said) = tidegate(&words, DEADLINE).await?
                && code != 0
            {
                // Releases do not wait for the election of a coordinator, nor repeat a vote that was voided.
                ensure!(is_release, "{said}");
                wait.check().context(said)?;
                if cluster.primary().await? != primary {
                    break;
                }
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        }
        let node = &mut cluster.nodes[index];
        *out.write().await = Some(index);
        node.stop_in_order()?;
        let id = node.options().id.clone();
        let options = node.options_mut();
        options.program = None;
        options.extra = plain[index].iter().cloned().chain(flags(&id)).collect();
        node.spawn()?;
        node.wait_well(READY_LIMIT).await?;
        *out.write().await = None;
    }
    Ok(())
}

// The load goes on while this thread waits for a node to end.
#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_under_load_goes_to_tls_and_tokens_and_back_without_a_failed_write() -> Result<()>
{
    // The first restart of each node upgrades it from this release.
    let Some(release) = Release::previous()? else {
        return Ok(());
    };
    let dir = tidegate_e2e::scratch()?;
    let names = ["n1", "n2", "n3"];
    let certs = certificates(dir.path(), &names).await?;
    let list = certs.join("tokens").display().to_string();
    let token = tidegate_e2e::tokens::create(&list, "load", "admin").await?;
    let token_file = certs.join("load.token").display().to_string();
    std::fs::write(&token_file, &token)?;
    let mut all = Vec::new();
    for name in names {
        let mut options = NodeOptions::primary(name, &dir.path().join(name))?;
        options.program = Some(release.program.clone());
        all.push(options);
    }
    let mut cluster = Managed::of(all, &["--ack", "1"]).await?;
    let plain: Vec<_> = cluster
        .nodes
        .iter()
        .map(|node| node.options().extra.clone())
        .collect();
    cluster.wait_ready().await?;
    let primary = cluster.primary().await?;
    run_soon(
        &cluster.nodes[primary],
        "CREATE TABLE t (id INTEGER PRIMARY KEY)",
    )
    .await?;

    let stop = Arc::new(AtomicBool::new(false));
    // A node that asks for nothing does not look at the token.
    let clients = cluster
        .nodes
        .iter()
        .map(|node| node.client().with_token(&token));
    let clients: Vec<Client> = clients.collect();
    let out = TakenOut::default();
    let writing = tokio::spawn(write_on(clients, out.clone(), stop.clone()));
    let secured = |mode| {
        let certs = &certs;
        move |node: &str| all_flags(certs, node, mode)
    };
    restart_with(&mut cluster, secured("prefer"), &plain, &token_file, &out).await?;
    restart_with(&mut cluster, secured("require"), &plain, &token_file, &out).await?;
    for node in &cluster.nodes {
        ensure!(
            counted(&node.client(), "handshakes", "plaintext").await? == 0,
            "{}",
            node.options().id
        );
        ensure!(node.client().get("/status").await?.0 == 401);
        let url = node.client().url().replace("http://", "https://");
        let ca = certs.join("ca.crt").display().to_string();
        let words = [
            "sql",
            &url,
            "--ca",
            &ca,
            "--token-file",
            &token_file,
            "-c",
            "SELECT 1",
        ];
        let (code, said) = tidegate(&words, DEADLINE).await?;
        ensure!(code == 0, "{said}");
    }
    restart_with(&mut cluster, secured("prefer"), &plain, &token_file, &out).await?;
    restart_with(&mut cluster, |_| Vec::new(), &plain, &token_file, &out).await?;
    stop.store(true, Ordering::Release);
    let written = writing.await??;
    ensure!(written > 100, "only {written} rows were written");
    for node in &mut cluster.nodes {
        wait_count(node, written).await?;
    }
    println!("{written} writes, all answered and stored");
    Ok(())
}

/// Puts these files into each node's folder, and waits until all nodes use them.
async fn exchange(
    cluster: &Managed,
    from: &Path,
    to: &Path,
    files: &[&str],
    taken: u64,
) -> Result<()> {
    for node in &cluster.nodes {
        for file in files {
            let id = &node.options().id;
            // Whole, at whatever moment the node looks.
            let (new, used) = (to.join(id).join("new"), to.join(id).join(file));
            std::fs::copy(from.join(id).join(file), &new)?;
            std::fs::rename(new, used)?;
        }
    }
    let wait = Wait::new("the certificates to be reloaded");
    for node in &cluster.nodes {
        while counted(&node.client(), "reloads", "taken").await? < taken {
            wait.pause().await.with_context(|| node.log_tail())?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn an_authority_is_exchanged_under_load_and_a_thief_is_cut_off_without_a_restart()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let names = ["n1", "n2", "n3"];
    let used = certificates(dir.path(), &names).await?;
    let new = certificates(&dir.path().join("new"), &names).await?;
    // Both CAs in one file, for the time between.
    let both = dir.path().join("both");
    for name in names {
        std::fs::create_dir_all(both.join(name))?;
        let authorities = [&used, &new].map(|certs| std::fs::read(certs.join("ca.crt")));
        let [old, new] = authorities;
        std::fs::write(both.join(name).join("ca.crt"), [old?, new?].concat())?;
    }
    let mut all = Vec::new();
    for name in names {
        let mut options = NodeOptions::primary(name, &dir.path().join(name))?;
        options.extra.extend(flags(&used, name, "require"));
        all.push(options);
    }
    let mut cluster = Managed::of(all, &["--ack", "1"]).await?;
    cluster.wait_ready().await?;
    let primary = cluster.primary().await?;
    let sql = "CREATE TABLE t (id INTEGER PRIMARY KEY)";
    run_soon(&cluster.nodes[primary], sql).await?;

    let stop = Arc::new(AtomicBool::new(false));
    let clients: Vec<Client> = cluster.nodes.iter().map(Node::client).collect();
    let writing = tokio::spawn(write_on(clients.clone(), TakenOut::default(), stop.clone()));
    let watching = tokio::spawn(watch_ready(clients, stop.clone()));
    // An attacker has stolen a key, and holds connections made with it.
    let thief = settings(Some(stranger(&used.join("n2"), &used)?));
    let mut stolen = Vec::new();
    for node in &cluster.nodes {
        let mut client = dial::dial(&node.options().peer_url(), &thief).await?;
        ensure!(client.describe(dial::request(asking("n2"))).await.is_ok());
        stolen.push(client);
    }
    exchange(&cluster, &both, &used, &["ca.crt"], 1).await?;
    exchange(&cluster, &new, &used, &["tls.crt", "tls.key"], 2).await?;
    exchange(&cluster, &new, &used, &["ca.crt"], 3).await?;
    let wait = Wait::new("the old connections to be cut");
    for client in &mut stolen {
        while client.describe(dial::request(asking("n2"))).await.is_ok() {
            wait.pause().await?;
        }
    }
    // And both replicas have come back with their new ones.
    let cut = |node: &Node| node.log().matches("closing a peer connection").count();
    while cluster.nodes.iter().map(cut).sum::<usize>() < stolen.len() + 2 {
        wait.pause()
            .await
            .with_context(|| cluster.nodes[0].log_tail())?;
    }
    run_soon(&cluster.nodes[0], "INSERT INTO t VALUES (0)").await?;
    stop.store(true, Ordering::Release);
    let written = writing.await??;
    let unready = watching.await?;
    ensure!(unready.is_empty(), "{unready:#?}");
    for node in &mut cluster.nodes {
        wait_count(node, written + 1).await?;
    }
    println!("{written} writes, all answered and stored");
    Ok(())
}
