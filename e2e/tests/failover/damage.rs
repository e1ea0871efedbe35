//! One damaged copy harms no other, and heals where a sound one exists.

use std::os::unix::fs::FileExt;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::client::as_integer;
use tidegate_e2e::lab::Tracer;
use tidegate_e2e::listed::{
    LIMIT, count, order, promote, refused, run, run_soon, started, status, stop_and_compare,
    wait_count, wait_state,
};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::skipped::skip;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions};
use tidegate_proto::peer::v1::SnapshotRequest;
use tidegate_replica::dial;
use tidegate_replica::settings::Settings;

mod exits;
mod wrong_rows;

const PAGE_BYTES: usize = 4096;
const ROWS: i64 = 300;
const FILL: &str = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 300) \
                    INSERT INTO t SELECT printf('row%04d%0100d', i, 0) FROM n";
/// The beginning of a row in the middle of the table.
const NEEDLE: &str = "row0150";
const FIND: &str = "SELECT count(*) FROM t WHERE a LIKE 'row0150%'";

/// What a disk does to a node's files.
#[derive(Debug, Clone, Copy)]
enum Harm {
    Bit,
    ZeroedPage,
    /// The database does not open afterwards.
    Header,
}

impl Harm {
    fn strike(self, file: &Path) -> Result<()> {
        let out = std::fs::File::options().write(true).open(file)?;
        let found = places(file, NEEDLE)?;
        ensure!(!found.is_empty(), "the row is not in {}", file.display());
        for at in found {
            match self {
                Self::Bit => out.write_all_at(b"s", at as u64),
                Self::ZeroedPage => {
                    out.write_all_at(&[0; PAGE_BYTES], (at - at % PAGE_BYTES) as u64)
                }
                Self::Header => out.write_all_at(&[0; 100], 0),
            }?;
        }
        Ok(())
    }
}

fn places(file: &Path, text: &str) -> Result<Vec<usize>> {
    let bytes = std::fs::read(file)?;
    let all = bytes.windows(text.len()).enumerate();
    Ok(all
        .filter(|(_, it)| *it == text.as_bytes())
        .map(|(at, _)| at)
        .collect())
}

async fn fill(nodes: &mut [Node]) -> Result<()> {
    run_soon(&nodes[0], FILL).await?;
    for node in nodes {
        wait_count(node, ROWS).await?;
    }
    Ok(())
}

/// Starts three members with the rows of [`FILL`], and returns the primary's index too.
async fn trio(dir: &Path) -> Result<(Managed, usize)> {
    let mut cluster = Managed::start(dir, &["n1", "n2", "n3"], &["--ack", "1"]).await?;
    cluster.wait_ready().await?;
    run_soon(&cluster.nodes[0], "CREATE TABLE t (a)").await?;
    fill(&mut cluster.nodes).await?;
    let primary = cluster.primary().await?;
    cluster.wait_in_sync(primary, 3).await?;
    Ok((cluster, primary))
}

/// Damages a running node, and lets it find that. A compaction first moves its rows from the log into the file.
async fn strike_running(node: &mut Node, harm: Harm) -> Result<()> {
    let (code, said) = order(node, "compact", &[]).await?;
    ensure!(code == 0, "{said}");
    harm.strike(&node.database())?;
    order(node, "scrub", &[]).await.map(drop)
}

async fn wait_told(node: &mut Node, field: &str, words: &str) -> Result<()> {
    let client = node.client();
    node.wait_for(words, LIMIT, async || {
        status(&client, field).await.contains(words)
    })
    .await
}

/// Waits until the node has taken a snapshot, proven it, and released its damaged files.
async fn wait_rebuilt(node: &mut Node) -> Result<()> {
    wait_told(node, "link", r#""snapshots":1"#).await?;
    node.wait_well(LIMIT).await?;
    let kept = node.options().data_dir.join("damaged");
    node.wait_for("to release its files", LIMIT, async || !kept.exists())
        .await?;
    ensure!(status(&node.client(), "damage").await == "null");
    Ok(())
}

async fn check_gives_no_snapshot(node: &Node) -> Result<()> {
    let mut peer = dial::dial(&node.options().peer_url(), &Settings::default()).await?;
    let request = dial::request(SnapshotRequest {
        protocol_version: tidegate_replica::previous_release::PROTOCOL_VERSION,
        cluster_id: String::new(),
        node_id: "n3".to_owned(),
    });
    let mut chunks = peer.snapshot(request).await?.into_inner();
    let refusal = chunks.message().await.err().context("a snapshot began")?;
    ensure!(refusal.message().contains("gives no snapshot"), "{refusal}");
    Ok(())
}

/// Every node has all rows and the right value, and writes go on.
async fn check_whole(nodes: &mut [Node]) -> Result<()> {
    run_soon(&nodes[0], "INSERT INTO t VALUES ('after')").await?;
    for node in nodes.iter_mut() {
        node.wait_well(LIMIT).await?;
        wait_count(node, ROWS + 1).await?;
        ensure!(as_integer(&run(node, FIND).await?[0][0]) == Some(1));
    }
    Ok(())
}

#[tokio::test]
async fn a_primary_with_a_changed_bit_hands_over_and_is_rebuilt() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary) = trio(dir.path()).await?;
    strike_running(&mut cluster.nodes[primary], Harm::Bit).await?;
    let update = "UPDATE t SET a = a || '!' WHERE rowid = 150";
    cluster.nodes[primary].client().execute(update, &[]).await;
    wait_rebuilt(&mut cluster.nodes[primary]).await?;
    ensure!(
        cluster
            .nodes
            .iter()
            .all(|it| !it.log().contains("has diverged"))
    );
    check_whole(&mut cluster.nodes).await
}

#[tokio::test]
async fn a_replica_with_a_zeroed_page_is_rebuilt() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    fill(&mut nodes).await?;
    strike_running(&mut nodes[1], Harm::ZeroedPage).await?;
    wait_rebuilt(&mut nodes[1]).await?;
    check_whole(&mut nodes).await?;
    stop_and_compare(&mut Vec::from_iter(&mut nodes))
}

#[tokio::test]
async fn a_member_whose_database_does_not_open_is_rebuilt() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary) = trio(dir.path()).await?;
    let node = &mut cluster.nodes[primary];
    node.stop()?;
    Harm::Header.strike(&node.database())?;
    node.spawn()?;
    wait_rebuilt(node).await?;
    check_whole(&mut cluster.nodes).await
}

#[tokio::test]
async fn a_write_that_only_a_damaged_member_has_survives_the_election() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary) = trio(dir.path()).await?;
    cluster.nodes.swap(0, primary);
    let nodes = &mut cluster.nodes;
    nodes[2].kill()?;
    run_soon(&nodes[0], "UPDATE t SET a = 7 WHERE rowid = 1").await?;
    nodes[0].kill()?;
    nodes[1].stop()?;
    Harm::Bit.strike(&nodes[1].database())?;
    nodes[1..].iter_mut().try_for_each(Node::spawn)?;
    wait_rebuilt(&mut nodes[1]).await?;
    check_whole(&mut nodes[1..]).await?;
    let rows = run(&nodes[2], "SELECT a FROM t WHERE rowid = 1").await?;
    ensure!(as_integer(&rows[0][0]) == Some(7), "{rows:?}");
    Ok(())
}

#[tokio::test]
async fn a_static_primary_serves_what_is_intact_until_it_is_switched_over() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    fill(&mut nodes).await?;
    strike_running(&mut nodes[0], Harm::ZeroedPage).await?;
    wait_told(&mut nodes[0], "alarms", "tidegate switchover").await?;
    run(&nodes[0], "UPDATE t SET a = 'intact' WHERE rowid = 1").await?;
    ensure!(nodes[0].client().is_ready().await);
    let (code, said) = order(&nodes[0], "status", &[]).await?;
    ensure!(code == 1 && said.contains(" damaged "), "{said}");
    check_gives_no_snapshot(&nodes[0]).await?;
    let (code, said) = order(&nodes[0], "switchover", &["--to", "n2"]).await?;
    ensure!(code == 0, "{said}");
    wait_rebuilt(&mut nodes[0]).await?;
    check_whole(&mut nodes).await
}

#[tokio::test]
async fn a_static_primary_that_starts_damaged_waits_for_a_promotion() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    fill(&mut nodes).await?;
    for (primary, harm) in [(0, Harm::Bit), (1, Harm::Header)] {
        let node = &mut nodes[primary];
        node.stop()?;
        harm.strike(&node.database())?;
        node.spawn()?;
        wait_state(node, "io_error").await?;
        wait_told(node, "damage", "tidegate promote").await?;
        promote(&nodes[1 - primary], &["--accept-loss", "any"]).await?;
        wait_rebuilt(&mut nodes[primary]).await?;
    }
    // Nobody can tell whether the file that did not open had commits of its own.
    wait_told(&mut nodes[1], "quarantine", r#""files":1"#).await?;
    check_whole(&mut nodes).await
}

#[tokio::test]
async fn an_unreadable_replica_is_not_rebuilt_from_another_cluster_or_an_older_copy() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    let older = dir.path().join("older");
    nodes[0].stop()?;
    std::fs::create_dir(&older)?;
    std::fs::copy(nodes[0].database(), older.join("tidegate.db"))?;
    nodes[0].spawn()?;
    nodes[0].wait_ready(LIMIT).await?;
    fill(&mut nodes).await?;
    nodes[1].stop()?;
    Harm::Header.strike(&nodes[1].database())?;
    for (data_dir, why) in [
        (older, "lacks changes"),
        (dir.path().join("new"), "another cluster"),
    ] {
        nodes[0].stop()?;
        let options = nodes[0].options_mut();
        (options.data_dir, options.extra) = (data_dir, Vec::new());
        nodes.iter_mut().try_for_each(Node::spawn)?;
        wait_told(&mut nodes[1], "detail", why).await?;
        nodes[1].stop()?;
    }
    ensure!(!places(&nodes[1].database(), NEEDLE)?.is_empty());
    Ok(())
}

#[tokio::test]
async fn a_replica_goes_on_following_a_primary_that_is_damaged_too() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    fill(&mut nodes).await?;
    for node in &mut nodes {
        strike_running(node, Harm::Bit).await?;
        wait_told(node, "alarms", "fails its checksum").await?;
    }
    nodes[1].wait_well(LIMIT).await?;
    run_soon(&nodes[1], "UPDATE t SET a = 7 WHERE rowid = 1").await?;
    let client = nodes[1].client();
    let has_it = async || {
        let rows = client
            .execute("SELECT a FROM t WHERE rowid = 1", &[])
            .await
            .rows();
        rows.is_ok_and(|rows| as_integer(&rows[0][0]) == Some(7))
    };
    nodes[1]
        .wait_for_rows("to apply the write", LIMIT, has_it)
        .await
}

#[tokio::test]
async fn a_lone_node_tells_of_a_damaged_log_and_refuses_writes_until_that_is_accepted() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let mut node = started(dir.path(), &["n1"])
        .await?
        .pop()
        .context("one node")?;
    // An open read keeps the commits in the log.
    let mut reader = node.client().stream();
    for sql in ["BEGIN", "SELECT * FROM t"] {
        reader.execute(sql, &[]).await.rows()?;
    }
    for value in ["first", NEEDLE, "last"] {
        run(&node, &format!("INSERT INTO t VALUES ('{value}')")).await?;
    }
    node.kill()?;
    ensure!(
        places(&node.database(), NEEDLE)?.is_empty(),
        "the fault cannot be planted, because a checkpoint has copied the row"
    );
    Harm::Bit.strike(&node.database().with_extension("db-wal"))?;
    node.spawn()?;
    wait_told(&mut node, "started", "true").await?;
    wait_told(&mut node, "damage", "lost_commits").await?;
    ensure!(!node.client().is_ready().await && count(&node).await? == 1);
    let read = node.client().execute("SELECT * FROM t", &[]).await;
    ensure!(!read.is_acknowledged(), "{read:?}");
    refused(&node, &["damaged"]).await?;
    let (code, said) = order(&node, "scrub", &["--accept"]).await?;
    ensure!(code == 0, "{said}");
    node.wait_ready(LIMIT).await?;
    run(&node, "INSERT INTO t VALUES ('again')").await?;
    wait_told(&mut node, "alarms", "{}").await
}

#[tokio::test]
async fn a_lone_node_tells_of_an_older_file_and_names_the_way_out_of_an_unreadable_one()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut node = Node::start(NodeOptions::primary("n1", &dir.path().join("n1"))?)?;
    let mut versions = Vec::new();
    for sql in ["CREATE TABLE t AS SELECT 'row0150' AS a", FILL] {
        node.wait_ready(LIMIT).await?;
        run(&node, sql).await?;
        node.stop()?;
        versions.push(std::fs::read(node.database())?);
        std::fs::write(node.database(), &versions[0])?;
        node.spawn()?;
    }
    node.wait_ready(LIMIT).await?;
    for _ in 0..2 {
        run(&node, FILL).await?;
        wait_told(&mut node, "alarms", "rolled back").await?;
    }
    node.stop()?;
    Harm::Header.strike(&node.database())?;
    node.spawn()?;
    ensure!(node.wait_ready(LIMIT).await.is_err() && !node.is_running());
    ensure!(
        node.log_tail().contains("cannot be opened"),
        "{}",
        node.log_tail()
    );
    Ok(())
}

#[tokio::test]
async fn a_checkpoint_that_cannot_read_does_not_end_the_node() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut node = started(dir.path(), &["n1"])
        .await?
        .pop()
        .context("one node")?;
    // An open read puts off the first checkpoint, which has no connection yet.
    let mut reader = node.client().stream();
    for sql in ["BEGIN", "SELECT * FROM t"] {
        reader.execute(sql, &[]).await.rows()?;
    }
    run(&node, FILL).await?;
    let (pid, log) = (
        node.pid().context("it runs")?,
        node.database().with_extension("db-wal"),
    );
    let Some(tracer) = Tracer::attach(pid, &log, "pread64", "error=EIO") else {
        skip("it takes strace, and the right to attach it");
        return Ok(());
    };
    reader.execute("ROLLBACK", &[]).await;
    let wait = Wait::new("a checkpoint");
    while !node.log().contains("a checkpoint ") {
        wait.pause().await.with_context(|| node.log())?;
    }
    drop(tracer);
    wait_told(&mut node, "damage", "unreadable").await?;
    run_soon(&node, "INSERT INTO t VALUES ('again')").await?;
    ensure!(count(&node).await? == ROWS + 1);
    Ok(())
}
