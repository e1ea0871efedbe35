//! One database's faulty copy concerns only that database.

mod checks;
mod indexes;
mod ways_out;

use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use tidegate_e2e::node::tidegate;
use tidegate_e2e::released::Release;
use tidegate_engine::damage;
use tidegate_engine::disk::DATABASE_FILE;

use super::*;
use crate::watch::{closed_pair, converges, shows, tamper};

const IDLE: &str = "--databases-idle=300ms";
const SCAN: &str = "SELECT count(*) FROM t WHERE v LIKE 'user%@'";
const ROWS: i64 = 20;
const PAGE_BYTES: usize = 4096;

async fn fill(client: &Client) -> Result<()> {
    create(client, "blog").await?;
    // The rows fill several pages, and row 900 is in neither the first nor the last.
    let row = |id| format!("({id}, 'user{id}@{:900}@')", "");
    let rows = Vec::from_iter((890..890 + ROWS).map(row));
    let insert = format!("INSERT INTO t VALUES {}", rows.join(","));
    run(&create(client, "shop").await?, &insert).await.map(drop)
}

/// Returns a trio with `shop` closed on all nodes, and its nodes, of which the first is the primary.
async fn shops() -> Result<(Managed, [usize; 3], TempDir)> {
    let (cluster, dir) = trio(&["--ack=1", "--ack-timeout=30s", IDLE]).await?;
    let first = cluster.primary().await?;
    fill(&cluster.nodes[first].client()).await?;
    for node in &cluster.nodes {
        wait_closed(&node.client(), "shop").await?;
    }
    cluster.wait_in_sync(first, 3).await?;
    Ok((cluster, [0, 1, 2].map(|it| (first + it) % 3), dir))
}

/// Zeroes the pages of a closed database that have this text, and keeps the file's time.
async fn zero_pages(dir: &Path, text: &str) -> Result<()> {
    let lock = std::fs::File::open(dir.join("LOCK"))?;
    eventually(async || Ok(lock.try_lock()?)).await?;
    let path = dir.join(DATABASE_FILE);
    let file = std::fs::File::options().write(true).open(&path)?;
    let (modified, bytes) = (file.metadata()?.modified()?, std::fs::read(&path)?);
    for (index, page) in bytes.chunks(PAGE_BYTES).enumerate() {
        if page.windows(text.len()).any(|it| it == text.as_bytes()) {
            file.write_all_at(&[0; PAGE_BYTES], (index * PAGE_BYTES) as u64)?;
        }
    }
    ensure!(std::fs::read(&path)? != bytes, "no page has {text}");
    Ok(file.set_modified(modified)?)
}

/// Makes a difference whose checksums are right.
async fn falsify(node: &Node, sql: &str) -> Result<PathBuf> {
    let dir = dir_of(node, "shop").await?;
    tamper(&dir, sql).await?;
    std::fs::remove_dir_all(dir.join("incoming-sums"))?;
    Ok(dir)
}

async fn write(node: &Node, name: &str, id: i64) -> Result<()> {
    let (client, sql) = (
        node.client().in_database(name),
        format!("REPLACE INTO t VALUES ({id}, 'user@')"),
    );
    eventually(async || run(&client, &sql).await)
        .await
        .map(drop)
}

async fn scan(node: &Node) -> Result<i64> {
    number(&node.client().in_database("shop"), SCAN).await
}

async fn scrubs(node: &Node, flags: &[&str], exit: i32) -> Result<()> {
    let url = node.client().url();
    let (code, said) = tidegate(
        &[&["scrub", &url, "--database=shop"], flags].concat(),
        LIMIT,
    )
    .await?;
    ensure!(code == exit, "scrub {flags:?}: {code} {said}");
    Ok(())
}

async fn wait_abstaining(dir: &Path) -> Result<()> {
    eventually(async || Ok(dir.with_extension("abstains").metadata()?))
        .await
        .map(drop)
}

async fn wait_healed(node: &Node, rows: i64) -> Result<()> {
    let dir = dir_of(node, "shop").await?;
    eventually(async || {
        ensure!(scan(node).await? == rows);
        let entry = listed(&node.client(), "shop").await?;
        ensure!(entry["fault"].is_null(), "{entry}");
        ensure!(damage::recorded(&dir).is_none() && !dir.with_extension("abstains").exists());
        Ok(())
    })
    .await
    .with_context(|| node.log_tail())
}

/// Starts a node again, with another program if one is given.
fn restart(node: &mut Node, program: Option<PathBuf>) -> Result<()> {
    node.stop_in_order()?;
    node.options_mut().program = program;
    node.spawn()
}

#[tokio::test]
async fn a_zeroed_page_heals_on_a_replica_and_on_the_primary() -> Result<()> {
    let (cluster, [first, second, _], _dir) = shops().await?;
    for node in [second, first].map(|it| &cluster.nodes[it]) {
        assert_eq!(cluster.primary().await?, first);
        zero_pages(&dir_of(node, "shop").await?, "user900@").await?;
        wait_healed(node, ROWS).await?;
    }
    converges(&cluster.nodes[cluster.primary().await?], &[], 0, &[]).await
}

#[tokio::test]
async fn a_short_file_on_the_last_replica_stops_no_writes() -> Result<()> {
    let (mut cluster, [first, second, third], _dir) = shops().await?;
    cluster.nodes[third].stop_in_order()?;
    let dir = dir_of(&cluster.nodes[second], "shop").await?;
    tamper(&dir, "").await?;
    std::fs::File::options()
        .write(true)
        .open(dir.join(DATABASE_FILE))?
        .set_len(100)?;
    scan(&cluster.nodes[second]).await.ok();
    for name in ["blog", "shop"] {
        write(&cluster.nodes[first], name, 0).await?;
    }
    wait_healed(&cluster.nodes[second], ROWS + 1).await
}

#[tokio::test]
async fn a_database_in_which_both_replicas_differ_stops_no_election() -> Result<()> {
    let (mut cluster, [first, second, third], _dir) = shops().await?;
    falsify(
        &cluster.nodes[first],
        "UPDATE t SET v = 'user901@' WHERE id = 900",
    )
    .await?;
    converges(&cluster.nodes[first], &[], 1, &["t row 900"]).await?;
    for node in [second, third] {
        wait_abstaining(&dir_of(&cluster.nodes[node], "shop").await?).await?;
    }
    cluster.wait_ready().await?;
    cluster.nodes[first].kill()?;
    let next = cluster.successor(Some(first)).await?;
    write(&cluster.nodes[next], "blog", 1).await?;
    assert!(scan(&cluster.nodes[next]).await.is_err());
    cluster.nodes[first].spawn()?;
    wait_healed(&cluster.nodes[first], ROWS).await?;
    assert_eq!(cluster.successor(Some(next)).await?, first);
    Ok(())
}

#[tokio::test]
async fn a_diverged_copy_answers_no_read_and_loses_no_write() -> Result<()> {
    let (mut cluster, [first, second, third], _dir) = shops().await?;
    let dir = falsify(&cluster.nodes[second], "UPDATE t SET v = 0 WHERE id = 900").await?;
    converges(&cluster.nodes[first], &[], 1, &["t row 900"]).await?;
    wait_abstaining(&dir).await?;
    write(&cluster.nodes[second], "shop", 0).await?;
    assert_eq!(scan(&cluster.nodes[second]).await?, ROWS + 1);
    cluster.wait_in_sync(first, 3).await?;
    // A restart forgets the verdict, but not the note.
    cluster.nodes[second].kill()?;
    cluster.nodes[first].kill()?;
    cluster.nodes[second].spawn()?;
    for node in [second, third] {
        assert_eq!(
            eventually(async || scan(&cluster.nodes[node]).await).await?,
            ROWS + 1
        );
    }
    write(&cluster.nodes[third], "blog", 1).await
}

#[tokio::test]
async fn a_stalled_copy_is_fetched_again() -> Result<()> {
    let (cluster, [first, second, _], _dir) = shops().await?;
    falsify(&cluster.nodes[second], "DROP TABLE t").await?;
    write(&cluster.nodes[first], "shop", 0).await?;
    wait_healed(&cluster.nodes[second], ROWS + 1).await
}

#[tokio::test]
async fn an_edit_on_the_primary_is_neither_served_nor_spread() -> Result<()> {
    let (cluster, [first, ..], _dir) = shops().await?;
    tamper(
        &dir_of(&cluster.nodes[first], "shop").await?,
        "UPDATE t SET v = 0 WHERE id = 900",
    )
    .await?;
    assert_eq!(
        eventually(async || scan(&cluster.nodes[first]).await).await?,
        ROWS
    );
    let next = cluster.successor(Some(first)).await?;
    assert_eq!(scan(&cluster.nodes[next]).await?, ROWS);
    Ok(())
}

#[tokio::test]
async fn a_primary_with_a_damaged_catalog_makes_way_and_fetches_it() -> Result<()> {
    let (mut cluster, [first, second, _], _dir) = shops().await?;
    let catalog = dir_of(&cluster.nodes[first], "shop")
        .await?
        .with_file_name("0".repeat(32));
    cluster.nodes[first].kill()?;
    std::fs::write(catalog.join(DATABASE_FILE), [7; PAGE_BYTES])?;
    cluster.nodes[first].spawn()?;
    write(&cluster.nodes[second], "shop", 0).await?;
    cluster.wait_ready().await?;
    assert_eq!(damage::recorded(&catalog), None);
    wait_healed(&cluster.nodes[first], ROWS + 1).await
}

#[tokio::test]
async fn a_copy_that_does_not_open_is_fetched_although_it_has_no_checksums() -> Result<()> {
    let (cluster, [first, second, _], _dir) = shops().await?;
    for node in [second, first].map(|it| &cluster.nodes[it]) {
        let dir = dir_of(node, "shop").await?;
        zero_pages(&dir, "SQLite format 3").await?;
        std::fs::remove_dir_all(dir.join("incoming-sums"))?;
        wait_healed(node, ROWS).await?;
    }
    Ok(())
}

#[tokio::test]
async fn the_scrub_heals_a_database_that_nobody_reads() -> Result<()> {
    let (cluster, [first, second, _], _dir) = shops().await?;
    for node in [second, first].map(|it| &cluster.nodes[it]) {
        let dir = dir_of(node, "shop").await?;
        assert!(damage::checksums(&dir).is_complete);
        zero_pages(&dir, "user900@").await?;
        eventually(async || {
            let file = std::fs::read(dir.join(DATABASE_FILE))?;
            ensure!(
                String::from_utf8_lossy(&file).contains("user900@"),
                "{}",
                node.log_tail()
            );
            ensure!(damage::kept(&dir).is_empty());
            Ok(())
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_copy_abstains_beside_the_previous_release_in_either_role() -> Result<()> {
    let Some(release) = Release::previous()? else {
        return Ok(());
    };
    for is_primary_old in [true, false] {
        let mut pair = closed_pair(&[]).await?;
        let old = match is_primary_old {
            true => &mut pair.primary,
            false => &mut pair.replica,
        };
        restart(old, Some(release.program.clone()))?;
        eventually(async || converges(&pair.primary, &[], 0, &[]).await).await?;
        zero_pages(&dir_of(&pair.replica, "blog").await?, "SQLite format 3").await?;
        wait_rows(&pair.replica.client().in_database("blog"), 1).await?;
        let dir = falsify(&pair.replica, "UPDATE t SET v = 2").await?;
        converges(&pair.primary, &[], 1, &["t row 4711"]).await?;
        wait_abstaining(&dir).await?;
        pair.replica.wait_ready(LIMIT).await?;
    }
    Ok(())
}
