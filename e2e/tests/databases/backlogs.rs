//! A backlog crosses a link on which no connection lasts for a whole batch.

use anyhow::{Result, ensure};
use tempfile::TempDir;
use tidegate_e2e::client::Client;
use tidegate_e2e::node::{Node, NodeOptions, tidegate};
use tidegate_e2e::proxy::{Conditions, Proxy};

use crate::repairing::fill;
use crate::watch::converges;
use crate::{LIMIT, eventually, lone, run, wait_rows};

/// A backlog has this size. The source spools it to a file.
const BYTES: u64 = 5_000_000;
const INTERRUPTED: &str = "a batch was interrupted";
const SNAPSHOT: &str = "a snapshot was installed";

fn breaking(link: Conditions) -> Conditions {
    Conditions {
        reply_bytes_max: Some(BYTES / 12),
        ..link
    }
}

/// Returns a primary, its replica, and the link between them. Each table `t` has one row.
async fn linked() -> Result<(Node, Node, Proxy, TempDir)> {
    let (primary, dir) = lone(&[]).await?;
    let proxy = Proxy::start(primary.options().ports[1]).await?;
    let mut options = NodeOptions::replica_of(primary.options(), "n2", &dir.path().join("n2"))?;
    options.primary = Some(proxy.url());
    options.extra.push("--databases-idle=1s".to_owned());
    let mut replica = Node::start(options)?;
    replica.wait_ready(LIMIT).await?;
    fill(&primary).await?;
    Ok((primary, replica, proxy, dir))
}

/// Adds 20 rows.
async fn write_backlog(client: &Client, commits: usize) -> Result<()> {
    let rows = vec![format!("(randomblob({}))", BYTES / 20); 20 / commits].join(",");
    for _ in 0..commits {
        run(client, &format!("INSERT INTO t (v) VALUES {rows}")).await?;
    }
    Ok(())
}

async fn wait_interrupted(replica: &Node, times: usize) -> Result<()> {
    eventually(async || {
        let seen = replica.log().matches(INTERRUPTED).count();
        ensure!(seen >= times, "{}", replica.log_tail());
        Ok(())
    })
    .await
}

async fn wait_equal(primary: &Node) -> Result<()> {
    eventually(async || converges(primary, &[], 0, &[]).await).await
}

#[tokio::test]
async fn a_backlog_goes_on_where_its_connection_broke() -> Result<()> {
    for (database, commits) in [("default", 20), ("default", 1), ("shop", 20)] {
        let (primary, replica, proxy, _dir) = linked().await?;
        let client = primary.client().in_database(database);
        let snapshots = replica.log().matches(SNAPSHOT).count();
        // A single commit meets an open stream.
        proxy.set(breaking(Conditions {
            refuse: commits > 1,
            ..Conditions::default()
        }));
        write_backlog(&client, commits).await?;
        proxy.set(breaking(Conditions::slow(BYTES / 2)));
        wait_interrupted(&replica, 3).await?;
        run(&client, "UPDATE t SET v = id WHERE id % 2").await?;
        wait_equal(&primary).await?;
        assert_eq!(replica.log().matches(SNAPSHOT).count(), snapshots);
        ensure!(proxy.bytes().1 < BYTES * 3 / 2, "{:?}", proxy.bytes());
        eventually(async || {
            let pid = primary.pid().unwrap_or_default();
            for entry in std::fs::read_dir(format!("/proc/{pid}/fd"))? {
                let file = std::fs::read_link(entry?.path())?.display().to_string();
                ensure!(!file.contains("spool"), "{file} is kept");
            }
            Ok(())
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_backlog_begins_again_after_a_restart_of_either_side() -> Result<()> {
    for restarts_source in [true, false] {
        let (mut primary, mut replica, proxy, _dir) = linked().await?;
        proxy.set(breaking(Conditions::slow(BYTES / 5)));
        write_backlog(&primary.client(), 1).await?;
        wait_interrupted(&replica, 3).await?;
        proxy.set(Conditions::loud());
        run(&primary.client(), "DELETE FROM t WHERE id = 2").await?;
        let restarted = match restarts_source {
            true => &mut primary,
            false => &mut replica,
        };
        restarted.stop_in_order()?;
        restarted.spawn()?;
        proxy.set(breaking(Conditions::default()));
        wait_rows(&replica.client(), 20).await?;
        wait_equal(&primary).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_former_primary_rejoins_over_a_link_that_keeps_breaking() -> Result<()> {
    let (mut former, successor, link, _dir) = linked().await?;
    link.set(Conditions::loud());
    run(&former.client(), "INSERT INTO t VALUES (99, 0)").await?;
    former.kill()?;
    let promote = ["promote", &successor.client().url(), "--accept-loss=any"];
    let (code, said) = tidegate(&promote, LIMIT).await?;
    ensure!(code == 0, "{said}");
    write_backlog(&successor.client(), 1).await?;
    let proxy = Proxy::start(successor.options().ports[1]).await?;
    proxy.set(breaking(Conditions::default()));
    let options = former.options_mut();
    (options.role, options.primary) = ("replica".to_owned(), Some(proxy.url()));
    former.spawn()?;
    wait_equal(&successor).await?;
    ensure!(
        former.log().contains("keeps breaking"),
        "{}",
        former.log_tail()
    );
    wait_rows(&former.client(), 21).await
}
