//! Slow is not dead, and hung is not slow. This command runs ten failovers of each kind, and prints their times:
//!
//! ```sh
//! TIDEGATE_SIZE=large bash e2e/test --test failover slow::failovers_ --no-capture
//! ```
//!
//! `TIDEGATE_TEST_SLOW_MS` replaces the 300 ms of a sync or a round trip.

mod far_link;
mod slow_disk;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use tempfile::TempDir;
use tidegate_e2e::client::{Client, as_integer, integer};
use tidegate_e2e::lab::Tracer;
use tidegate_e2e::listed::{LIMIT, order, run, run_soon, stop_and_compare};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::released::Release;
use tidegate_e2e::sizes::{number, sized};
use tidegate_e2e::skipped::skip;
use tidegate_e2e::waiting::{Wait, in_time};
use tidegate_e2e::{Node, NodeOptions, certs};
use tokio::sync::watch;
use tokio::task::JoinSet;

const NAMES: [&str; 3] = ["n1", "n2", "n3"];
const PAUSE: Duration = Duration::from_millis(100);

/// Three members with TLS, `ack = 1` and the default lease.
struct Trio {
    cluster: Managed,
    round_trip: watch::Sender<Duration>,
    _dir: TempDir,
}

impl Trio {
    async fn start(prepare: impl Fn(&mut NodeOptions) -> Result<()>) -> Result<Self> {
        let (dir, round_trip) = (tidegate_e2e::scratch()?, watch::Sender::new(Duration::ZERO));
        let keys = certs::certificates(dir.path(), &NAMES).await?;
        let (mut all, mut flags) = (
            Vec::new(),
            vec!["--mode=managed".to_owned(), "--ack=1".to_owned()],
        );
        for name in NAMES {
            let options = NodeOptions::primary(name, &dir.path().join(name))?;
            let url = far_link::start(options.ports[1], round_trip.subscribe()).await?;
            flags.push(format!("--peer={name}={url}"));
            all.push(options);
        }
        let mut nodes = Vec::new();
        for mut options in all {
            "data".clone_into(&mut options.role);
            options.extra = [flags.clone(), certs::flags(&keys.join(&options.id))].concat();
            prepare(&mut options)?;
            nodes.push(Node::start(options)?);
        }
        let cluster = Managed {
            nodes,
            with_rows: 3,
        };
        let primary = &cluster.nodes[cluster.primary().await?];
        run_soon(primary, "CREATE TABLE probe (a)").await?;
        run_soon(primary, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)").await?;
        Ok(Self {
            cluster,
            round_trip,
            _dir: dir,
        })
    }

    /// Gives the primary once all members are ready and in sync.
    async fn settle(&mut self) -> Result<usize> {
        self.cluster.wait_ready().await?;
        let primary = self.cluster.primary().await?;
        self.cluster.wait_in_sync(primary, 3).await?;
        Ok(primary)
    }

    async fn status(&self, member: usize) -> Result<Value> {
        self.cluster.nodes[member]
            .client()
            .health_json("/status")
            .await
    }

    /// Makes the coordinator the primary, so that a failover needs both elections.
    async fn lead_on_coordinator(&mut self) -> Result<usize> {
        let wait = Wait::new("the coordinator to lead");
        loop {
            let primary = self.settle().await?;
            let status = self.status(primary).await?;
            let said = match (0..3)
                .find(|at: &usize| status["control"]["members"][*at]["coordinates"] == true)
            {
                Some(at) if at == primary => return Ok(primary),
                Some(at) => {
                    order(
                        &self.cluster.nodes[primary],
                        "switchover",
                        &["--to", NAMES[at]],
                    )
                    .await?
                    .1
                }
                None => "nobody coordinates".to_owned(),
            };
            if let Err(expired) = wait.pause().await {
                bail!("{expired}: {said}\n{}", self.cluster.account().await);
            }
        }
    }

    /// Gives the member that has replaced this primary, once it has acknowledged a write.
    async fn replace(&self, old: usize) -> Result<usize> {
        let next = self.cluster.successor(Some(old)).await?;
        let (client, wait) = (
            self.cluster.nodes[next].client(),
            Wait::new("an acknowledged write"),
        );
        while !client
            .execute("INSERT INTO probe VALUES (1)", &[])
            .await
            .is_acknowledged()
        {
            if let Err(expired) = wait.pause().await {
                bail!("{expired}\n{}", self.cluster.account().await);
            }
        }
        Ok(next)
    }

    /// Fails unless all members have these rows, the same data and the same history.
    async fn check(mut self, acknowledged: &BTreeSet<i64>) -> Result<()> {
        self.round_trip.send_replace(Duration::ZERO);
        let primary = self.settle().await?;
        run_soon(&self.cluster.nodes[primary], "INSERT INTO probe VALUES (2)").await?;
        for node in &mut self.cluster.nodes {
            let client = node.client();
            node.wait_for_rows("to catch up", LIMIT, async || {
                let found = client.execute("SELECT 1 FROM probe WHERE a = 2", &[]).await;
                found.rows().is_ok_and(|rows| !rows.is_empty())
            })
            .await?;
            let rows = run(node, "SELECT id FROM t").await?;
            let held: BTreeSet<i64> = rows.iter().filter_map(|row| as_integer(&row[0])).collect();
            ensure!(
                acknowledged.is_subset(&held),
                "lost: {:?}",
                acknowledged - &held
            );
        }
        self.cluster.check_history().await?;
        stop_and_compare(&mut self.cluster.nodes.iter_mut().collect::<Vec<_>>())
    }

    /// Waits until a member's alarm has these words, or is over.
    async fn wait_alarm(&mut self, member: usize, words: Option<&str>) -> Result<()> {
        let node = &mut self.cluster.nodes[member];
        let client = node.client();
        node.wait_for("to change its alarm", LIMIT, async || {
            let (code, said) = client.health("/readyz/failover").await.unwrap_or_default();
            words.map_or(code == 200, |words| code == 503 && said.contains(words))
        })
        .await
    }
}

/// Inserts every third id until nobody listens.
async fn write(client: Client, mut id: i64, acknowledged: watch::Sender<BTreeSet<i64>>) {
    while !acknowledged.is_closed() {
        if client
            .execute("INSERT INTO t (id) VALUES (?)", &[integer(id)])
            .await
            .is_acknowledged()
        {
            acknowledged.send_if_modified(|all| all.insert(id));
        }
        id += 3;
        tokio::time::sleep(PAUSE).await;
    }
}

async fn fail_over(mut trio: Trio) -> Result<()> {
    let ((acknowledged, mut seen), mut writers) = (watch::channel(BTreeSet::new()), JoinSet::new());
    for (first, node) in (0..).zip(&trio.cluster.nodes) {
        writers.spawn(write(node.client(), first, acknowledged.clone()));
    }
    for round in 1..=sized(1_u64, 1, 10) {
        let old = match round % 2 {
            1 => trio.lead_on_coordinator().await?,
            _ => trio.settle().await?,
        };
        let wanted = seen.borrow().len() + 3;
        let written = in_time("three writes", seen.wait_for(|all| all.len() >= wanted));
        drop(written.await.context("writes are acknowledged")??);
        let (before, killed) = (trio.status(old).await?, Instant::now());
        trio.cluster.nodes[old].kill()?;
        let next = trio.replace(old).await?;
        let (took, after) = (killed.elapsed(), trio.status(next).await?);
        println!(
            "failover {round}: {took:.1?}, from epoch {} to {}",
            before["epoch"], after["epoch"]
        );
        trio.cluster.nodes[old].spawn()?;
    }
    drop(seen);
    writers.join_all().await;
    let acknowledged = acknowledged.borrow().clone();
    trio.check(&acknowledged).await?;
    println!(
        "every member has all {} acknowledged writes",
        acknowledged.len()
    );
    Ok(())
}

#[tokio::test]
async fn failovers_on_slow_disks_lose_nothing() -> Result<()> {
    if !slow_disk::is_available() {
        return Ok(());
    }
    let ms = number("TIDEGATE_TEST_SLOW_MS", 300);
    fail_over(Trio::start(|it| slow_disk::delay_syncs(it, ms)).await?).await
}

#[tokio::test]
async fn failovers_over_far_links_lose_nothing() -> Result<()> {
    let mut trio = Trio::start(|_| Ok(())).await?;
    trio.lead_on_coordinator().await?;
    let ms = number("TIDEGATE_TEST_SLOW_MS", 300);
    trio.round_trip.send_replace(Duration::from_millis(ms));
    fail_over(trio).await
}

#[tokio::test]
async fn distant_members_replace_a_primary_of_the_last_release() -> Result<()> {
    let Some(release) = Release::previous()? else {
        return Ok(());
    };
    let mut trio = Trio::start(|it| {
        it.program = (it.id == NAMES[0]).then(|| release.program.clone());
        Ok(())
    })
    .await?;
    ensure!(trio.settle().await? == 0);
    trio.round_trip.send_replace(Duration::from_millis(300));
    run_soon(&trio.cluster.nodes[0], "INSERT INTO t (id) VALUES (1)").await?;
    trio.cluster.nodes[0].kill()?;
    trio.replace(0).await?;
    trio.cluster.nodes[0].spawn()?;
    trio.check(&[1].into()).await
}

/// Fills 300 pages, and waits until they are in the database file.
async fn fill(node: &mut Node) -> Result<()> {
    run_soon(
        node,
        "INSERT INTO t SELECT value, zeroblob(3000) FROM generate_series(1, 300)",
    )
    .await?;
    let file = node.database();
    let is_stored = async || std::fs::metadata(&file).is_ok_and(|it| it.len() > 300 * 4096);
    node.wait_for("to checkpoint", LIMIT, is_stored).await
}

#[tokio::test]
async fn a_primary_whose_read_hangs_is_replaced() -> Result<()> {
    let mut trio = Trio::start(|_| Ok(())).await?;
    let old = trio.settle().await?;
    fill(&mut trio.cluster.nodes[old]).await?;
    let (pid, file) = (
        trio.cluster.nodes[old].pid().context("it runs")?,
        trio.cluster.nodes[old].database(),
    );
    let Some(tracer) = Tracer::attach(pid, &file, "pread64", "delay_enter=600s") else {
        skip("it takes strace, and the right to attach it");
        return Ok(());
    };
    let client = trio.cluster.nodes[old].client();
    // Only the watchdog notices this read. A short one that hangs on a thread of the runtime may cost the lease sooner.
    let long = "SELECT count(*) FROM generate_series(1, 1000000) UNION ALL SELECT max(v) FROM t";
    tokio::spawn(async move { client.execute(long, &[]).await });
    let next = trio.replace(old).await?;
    ensure!(trio.cluster.nodes[old].is_running(), "it has crashed");
    // The former primary may refuse, forward or stay silent, but must not act on its own copy.
    let client = trio.cluster.nodes[old].client().with_patience(PAUSE * 10);
    let fresh = client.with_freshness("linearizable");
    let read = fresh.execute("SELECT 1 FROM probe", &[]).await;
    ensure!(
        !read.rows().is_ok_and(|rows| rows.is_empty()),
        "it has missed its successor's write"
    );
    let write = client.execute("INSERT INTO t (id) VALUES (301)", &[]).await;
    let last = 300 + i64::from(write.is_acknowledged());
    drop(tracer);
    trio.cluster.wait_in_sync(next, 3).await?;
    ensure!(trio.settle().await? != old, "it leads again");
    trio.check(&(1..=last).collect()).await
}

#[tokio::test]
async fn a_primary_whose_checkpoint_advances_stays_and_is_ready() -> Result<()> {
    if !slow_disk::is_available() {
        return Ok(());
    }
    let mut trio = Trio::start(|it| slow_disk::delay_database_writes(it, 150)).await?;
    let primary = trio.settle().await?;
    fill(&mut trio.cluster.nodes[primary]).await?;
    let before = trio.status(primary).await?;
    // No two of these pages are neighbours, so the checkpoint takes a hundred calls, and 15 s.
    let node = &trio.cluster.nodes[primary];
    let end = checkpoint_seconds(node).await? + 14.0;
    run_soon(node, "UPDATE t SET v = randomblob(3000) WHERE id % 3 = 0").await?;
    let wait = Wait::new("a long checkpoint");
    while checkpoint_seconds(node).await? < end {
        let now = trio.status(primary).await?;
        ensure!(
            now["ready"] == true && now["epoch"] == before["epoch"],
            "{now}"
        );
        wait.pause().await?;
    }
    Ok(())
}

async fn checkpoint_seconds(node: &Node) -> Result<f64> {
    let (_, metrics) = node.client().health("/metrics").await?;
    let sum = metrics
        .lines()
        .find_map(|line| line.strip_prefix("tidegate_checkpoint_seconds_sum "));
    Ok(sum.context("the time of checkpoints")?.parse()?)
}

#[tokio::test]
async fn a_cluster_that_could_not_elect_says_so_while_its_primary_lives() -> Result<()> {
    if !slow_disk::is_available() {
        return Ok(());
    }
    let mut trio = Trio::start(|_| Ok(())).await?;
    let primary = trio.settle().await?;
    trio.wait_alarm(primary, None).await?;
    let slow = (primary + 1) % 3;
    let node = &mut trio.cluster.nodes[slow];
    node.kill()?;
    slow_disk::delay_syncs(node.options_mut(), 800)?;
    node.spawn()?;
    let words = format!("a sync on {} takes", NAMES[slow]);
    trio.wait_alarm(primary, Some(&words)).await?;
    let status = trio.status(primary).await?;
    ensure!(
        status["ready"] == true && status["role"] == "primary",
        "{status}"
    );
    ensure!(status["alarms"]["failover"].is_string(), "{status}");
    let node = &mut trio.cluster.nodes[slow];
    node.kill()?;
    node.options_mut().program = None;
    node.spawn()?;
    trio.wait_alarm(primary, None).await
}
