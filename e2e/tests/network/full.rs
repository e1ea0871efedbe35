//! A full disk has a way out: a restart, deletes, a drop and a compaction.

use std::path::Path;

use anyhow::{Result, bail, ensure};
use tidegate_e2e::lab::{self, Disk};
use tidegate_e2e::listed::{LIMIT, listed, run, stop_and_compare};
use tidegate_e2e::node::tidegate;
use tidegate_e2e::{Node, Outcome};

const DISK_MIB: u32 = 32;

/// Who fills the disks.
#[derive(Clone, Copy, PartialEq)]
enum Filler {
    Clients,
    AnotherProgram,
}

#[test]
fn a_node_that_clients_have_filled_restarts_deletes_and_compacts() -> Result<()> {
    play(&["n1"], Filler::Clients)
}

#[test]
fn a_node_whose_disk_another_program_has_filled_restarts_deletes_and_compacts() -> Result<()> {
    play(&["n1"], Filler::AnotherProgram)
}

#[test]
fn a_pair_that_clients_have_filled_restarts_deletes_and_compacts() -> Result<()> {
    play(&["n1", "n2"], Filler::Clients)
}

#[test]
fn a_managed_cluster_whose_disks_another_program_has_filled_restarts_deletes_and_compacts()
-> Result<()> {
    play(&["n1", "n2", "n3"], Filler::AnotherProgram)
}

fn play(names: &[&str], filler: Filler) -> Result<()> {
    lab::run(async |dir| {
        let _loopback = lab::Lab::new(dir, lab::Family::V4)?;
        fill_and_recover(dir, names, filler).await
    })
}

async fn fill_and_recover(dir: &Path, names: &[&str], filler: Filler) -> Result<()> {
    let mount = |name: &&str| Disk::mount(&dir.join(name), DISK_MIB);
    let disks = names.iter().map(mount).collect::<Result<Vec<_>>>()?;
    // It takes whatever becomes free, too.
    let take_the_rest = || match filler {
        Filler::Clients => Ok(()),
        Filler::AnotherProgram => disks.iter().try_for_each(Disk::fill),
    };
    let nodes = &mut start(dir, names)?;
    write(nodes, "CREATE TABLE t (a)").await?;
    write(nodes, "CREATE TABLE dropped (a)").await?;
    for (table, rows) in [("t", 400), ("dropped", 750)].repeat(2) {
        settle(nodes).await?;
        write(nodes, &insert(table, rows)).await?;
    }
    settle(nodes).await?;
    take_the_rest()?;
    for rows in [200, 200, 20, 1] {
        while (try_write(nodes, &insert("dropped", rows)).await?).is_ok() {}
    }
    let rows = settle(nodes).await?;

    nodes.iter_mut().try_for_each(Node::kill)?;
    take_the_rest()?;
    nodes.iter_mut().try_for_each(Node::spawn)?;
    ensure!(settle(nodes).await? == rows);
    // These free no page, and the change log grows.
    write(nodes, "DELETE FROM t WHERE rowid % 40 = 0").await?;
    let rows = settle(nodes).await?;
    for node in nodes.iter_mut() {
        ensure!(node.stop()? == Some(0), "{}", node.log_tail());
    }
    take_the_rest()?;
    nodes.iter_mut().try_for_each(Node::spawn)?;
    ensure!(settle(nodes).await? == rows);

    let said = try_write(nodes, "DELETE FROM dropped WHERE true")
        .await?
        .err();
    let said = said.unwrap_or_default();
    ensure!(said.contains("in smaller steps"), "{said:?}");
    for step in 1..=2 {
        write(nodes, &format!("DELETE FROM t WHERE rowid <= {step} * 300")).await?;
        settle(nodes).await?;
        take_the_rest()?;
    }
    // Either frees a table's pages without writing them.
    if nodes.len() == 2 {
        write(nodes, "DELETE FROM dropped").await?;
        settle(nodes).await?;
    }
    write(nodes, "DROP TABLE dropped").await?;
    write(nodes, "CREATE TABLE dropped (a)").await?;
    ensure!(settle(nodes).await? == "195");
    take_the_rest()?;
    for node in nodes.iter() {
        let (code, said) = tidegate(&["compact", &node.client().url()], LIMIT).await?;
        ensure!(code == 0, "{said}");
        ensure!(node.database().metadata()?.len() < 2 << 20);
    }
    write(nodes, &insert("t", 500)).await?;
    settle(nodes).await?;
    match nodes.len() {
        2 => stop_and_compare(&mut nodes.iter_mut().collect::<Vec<_>>()),
        _ => Ok(()),
    }
}

/// Three nodes are a managed cluster. None is ever ready on so small a disk.
fn start(dir: &Path, names: &[&str]) -> Result<Vec<Node>> {
    let mut all = listed(dir, names)?;
    for options in &mut all {
        let more = match names.len() {
            1 => continue,
            2 => ["--ack", "1"],
            _ => {
                options.role = "data".to_owned();
                ["--mode", "managed"]
            }
        };
        options.extra.extend(more.map(String::from));
    }
    all.into_iter().map(Node::start).collect()
}

fn insert(table: &str, rows: u32) -> String {
    let bytes = if table == "t" { 1000 } else { 4000 };
    format!("INSERT INTO {table} SELECT zeroblob({bytes}) FROM generate_series(1, {rows})")
}

async fn write(nodes: &mut [Node], sql: &str) -> Result<()> {
    match try_write(nodes, sql).await? {
        Ok(()) => Ok(()),
        Err(said) => bail!("{sql}: {said}"),
    }
}

/// Waits for a primary. The inner error is the message of SQLITE_FULL.
async fn try_write(nodes: &mut [Node], sql: &str) -> Result<Result<(), String>> {
    let client = nodes[0].client();
    let is_writable = async || {
        let nothing = client.execute("DROP TABLE IF EXISTS absent", &[]).await;
        nothing.is_acknowledged()
    };
    (nodes[0].wait_for("to take writes", LIMIT, is_writable)).await?;
    match client.execute(sql, &[]).await {
        Outcome::Failed(code, said) if code == "SQLITE_FULL" => Ok(Err(said)),
        outcome => outcome.rows().map(|_| Ok(())),
    }
}

/// Waits until all nodes serve the same number of rows, and gives it.
async fn settle(nodes: &mut [Node]) -> Result<String> {
    const COUNT: &str = "SELECT (SELECT count(*) FROM t) + (SELECT count(*) FROM dropped)";
    let clients: Vec<_> = nodes.iter().map(Node::client).collect();
    let count = async |at: usize| clients[at].execute(COUNT, &[]).await.rows().ok();
    for (at, node) in nodes.iter_mut().enumerate() {
        let agrees = async || {
            let own = count(at).await;
            own.is_some() && own == count(0).await
        };
        node.wait_for_rows("to serve the rows", LIMIT, agrees)
            .await?;
    }
    let rows = run(&nodes[0], COUNT).await?;
    Ok(rows[0][0]["value"].as_str().unwrap_or_default().to_owned())
}
