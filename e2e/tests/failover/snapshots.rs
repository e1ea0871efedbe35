//! Whole disks go back to snapshots, and only the other voters know how far writes were acknowledged.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::Value;
use tempfile::TempDir;
use tidegate_e2e::client::Client;
use tidegate_e2e::listed::{LIMIT, promote};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::waiting::Wait;

const WITNESS: usize = 2;
const ROWS: usize = 5;

/// Two data members and a witness. Both have a snapshot without rows.
struct Pair {
    cluster: Managed,
    database: Option<&'static str>,
    primary: usize,
    dir: TempDir,
}

impl Pair {
    async fn with_snapshots(database: Option<&'static str>, flags: &[&str]) -> Result<Self> {
        let dir = tidegate_e2e::scratch()?;
        let flags = [flags, &["--lease=3s"]].concat();
        let mut cluster = Managed::start(dir.path(), &["n1", "n2", "w"], &flags).await?;
        cluster.wait_ready().await?;
        let primary = cluster.primary().await?;
        cluster.wait_in_sync(primary, 2).await?;
        let pair = Self {
            cluster,
            database,
            primary,
            dir,
        };
        if let Some(name) = database {
            for order in [&["db", "enable"][..], &["db", "create", name]] {
                let (code, said) = pair.command(primary, order).await?;
                ensure!(code == 0, "{said}");
            }
        }
        pair.write("CREATE TABLE IF NOT EXISTS t (a INTEGER PRIMARY KEY)")
            .await?;
        for node in [0, 1] {
            pair.wait_rows(node, 0).await?;
            pair.cluster.freeze(node, true)?;
            let paths = [pair.data(node), pair.snapshot(node)];
            ensure!(Command::new("cp").arg("-a").args(paths).status()?.success());
            pair.cluster.freeze(node, false)?;
        }
        Ok(pair)
    }

    /// Both members have acknowledged rows since their snapshots, and were killed.
    async fn killed(database: Option<&'static str>, flags: &[&str]) -> Result<Self> {
        let mut pair = Self::with_snapshots(database, flags).await?;
        for row in 0..ROWS {
            pair.write(&format!("REPLACE INTO t VALUES ({row})"))
                .await?;
        }
        pair.outlast_renewals().await?;
        pair.primary = pair.cluster.primary().await?;
        for node in [0, 1] {
            pair.cluster.nodes[node].kill()?;
        }
        Ok(pair)
    }

    /// Writes until the witness has measured its disk again, and has twice stored the floor if it has one.
    async fn outlast_renewals(&self) -> Result<()> {
        for name in ["pace", "floor", "floor"] {
            let path = self.data(WITNESS).join("control").join(name);
            let time = || path.metadata().and_then(|it| it.modified()).ok();
            let (before, wait) = (time(), Wait::new(name));
            while time() == before && (before.is_some() || name == "pace") {
                self.write("REPLACE INTO t VALUES (0)").await?;
                wait.pause().await?;
            }
        }
        Ok(())
    }

    fn data(&self, node: usize) -> PathBuf {
        self.cluster.nodes[node].options().data_dir.clone()
    }

    fn snapshot(&self, node: usize) -> PathBuf {
        self.dir.path().join(format!("snapshot-{node}"))
    }

    fn client(&self, node: usize) -> Client {
        let client = self.cluster.nodes[node].client();
        match self.database {
            Some(name) => client.in_database(name),
            None => client,
        }
    }

    async fn command(&self, node: usize, words: &[&str]) -> Result<(i32, String)> {
        let url = self.cluster.nodes[node].client().url();
        tidegate(&[words, &["--url", &url]].concat(), LIMIT).await
    }

    async fn write(&self, sql: &str) -> Result<()> {
        let client = self.client(self.primary);
        let is_done = async || client.execute(sql, &[]).await.is_acknowledged();
        Ok(Wait::new(sql).until(is_done).await?)
    }

    async fn wait_rows(&self, node: usize, count: usize) -> Result<()> {
        let (client, wait) = (self.client(node), Wait::new(format!("{count} rows")));
        let rows = async || client.execute("SELECT a FROM t", &[]).await.rows();
        while !rows().await.is_ok_and(|it| it.len() == count) {
            ensure!(
                wait.pause().await.is_ok(),
                "{:?}\n{}",
                rows().await,
                self.cluster.account().await
            );
        }
        Ok(())
    }

    fn start_from_snapshot(&mut self, node: usize) -> Result<()> {
        std::fs::remove_dir_all(self.data(node))?;
        std::fs::rename(self.snapshot(node), self.data(node))?;
        self.cluster.nodes[node].spawn()
    }

    fn restart(&mut self, node: usize) -> Result<()> {
        self.cluster.nodes[node].kill()?;
        self.cluster.nodes[node].spawn()
    }

    /// Waits until `status` says why this node is not elected, and what to do.
    async fn wait_refused(&self, node: usize) -> Result<()> {
        let (client, wait) = (self.cluster.nodes[node].client(), Wait::new("the reason"));
        loop {
            let status: Value = client.health_json("/status").await.unwrap_or_default();
            ensure!(status["role"] != "primary", "the old copy was elected");
            if status["control"]["no_primary"]
                .to_string()
                .contains("lacks acknowledged writes")
            {
                break;
            }
            ensure!(
                wait.pause().await.is_ok(),
                "{}",
                self.cluster.account().await
            );
        }
        let (code, said) = self.command(node, &["status"]).await?;
        let said = Vec::from_iter(said.split_whitespace()).join(" ");
        let advice = format!("Start {}", self.cluster.nodes[1 - node].options().id);
        ensure!(
            code == 1 && said.contains(&advice) && said.contains("--accept-loss"),
            "{said}"
        );
        Ok(())
    }

    /// Waits until both members have so many rows, and returns the history.
    async fn ends_with(&mut self, count: usize) -> Result<String> {
        self.cluster.wait_ready().await?;
        for node in [0, 1] {
            self.wait_rows(node, count).await?;
        }
        let (code, history) = self.command(0, &["history", "--output", "json"]).await?;
        ensure!(code == 0, "{history}");
        Ok(history)
    }
}

async fn waits_for_the_other_copy(mut pair: Pair, old: usize) -> Result<()> {
    pair.restart(WITNESS)?;
    pair.start_from_snapshot(old)?;
    pair.wait_refused(old).await?;
    pair.restart(1 - old)?;
    let history = pair.ends_with(ROWS).await?;
    ensure!(!history.contains("are lost"), "{history}");
    Ok(())
}

#[tokio::test]
async fn a_primary_whose_disk_went_back_waits_for_the_other_copy() -> Result<()> {
    let pair = Pair::killed(None, &["--ack=1"]).await?;
    let old = pair.primary;
    waits_for_the_other_copy(pair, old).await
}

#[tokio::test]
async fn a_replica_that_lacks_only_writes_of_a_named_database_waits_too() -> Result<()> {
    let pair = Pair::killed(Some("shop"), &["--ack=1", "--overlap-syncs"]).await?;
    let old = 1 - pair.primary;
    waits_for_the_other_copy(pair, old).await
}

#[tokio::test]
async fn when_both_disks_go_back_one_leads_and_the_history_records_the_loss() -> Result<()> {
    for (database, lost) in [
        (None, "after position"),
        (Some("shop"), "in named databases"),
    ] {
        let mut pair = Pair::killed(database, &["--ack=1"]).await?;
        pair.start_from_snapshot(0)?;
        pair.wait_refused(0).await?;
        pair.start_from_snapshot(1)?;
        let history = pair.ends_with(0).await?;
        ensure!(
            history.contains("after a rollback: acknowledged") && history.contains(lost),
            "{history}"
        );
        let primary = pair.cluster.primary().await?;
        pair.cluster.wait_in_sync(primary, 2).await?;
        pair.cluster.nodes[primary].kill()?;
        pair.wait_rows(1 - primary, 0).await?;
        let client = pair.cluster.nodes[1 - primary].client();
        let leads = async || tidegate_e2e::listed::status(&client, "role").await == "primary";
        Wait::new("an ordinary failover").until(leads).await?;
    }
    Ok(())
}

#[tokio::test]
async fn an_accepted_loss_resets_the_floor_and_a_damaged_floor_stops_nothing() -> Result<()> {
    let mut pair = Pair::killed(Some("shop"), &["--ack=1"]).await?;
    let old = pair.primary;
    let options = pair.cluster.nodes[old].options_mut();
    options.extra.push("--ack-when-alone=go_on".to_owned());
    pair.start_from_snapshot(old)?;
    pair.wait_refused(old).await?;
    promote(&pair.cluster.nodes[old], &["--accept-loss", "any"]).await?;
    pair.cluster.nodes[old].kill()?;
    std::fs::write(pair.data(old).join("control/floor"), "torn")?;
    pair.restart(old)?;
    pair.write("REPLACE INTO t VALUES (9)").await?;
    pair.restart(1 - old)?;
    let history = pair.ends_with(1).await?;
    ensure!(history.contains("with --accept-loss"), "{history}");
    Ok(())
}

#[tokio::test]
async fn writes_that_are_unconfirmed_or_unsynced_make_no_floor() -> Result<()> {
    for flags in [&["--ack=0"][..], &["--ack=1", "--synchronous=normal"]] {
        let mut pair = Pair::killed(None, flags).await?;
        ensure!(!pair.data(WITNESS).join("control/floor").exists());
        pair.start_from_snapshot(pair.primary)?;
        let client = pair.client(pair.primary);
        let leads = async || tidegate_e2e::listed::status(&client, "role").await == "primary";
        Wait::new("the election").until(leads).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_member_returns_from_a_snapshot_that_is_older_than_the_coordinators_log() -> Result<()> {
    let mut pair = Pair::with_snapshots(None, &["--ack=1"]).await?;
    // Raft purges its log after 64 entries.
    for verb in ["pause", "resume"].repeat(45) {
        let (code, said) = pair.command(WITNESS, &["members", verb]).await?;
        ensure!(code == 0, "{said}");
    }
    pair.write("REPLACE INTO t VALUES (0)").await?;
    // The coordinator must stay, because only it remembers how long the member's log was.
    let status = pair.client(WITNESS).health_json("/status").await?;
    let mut members = status["control"]["members"]
        .as_array()
        .into_iter()
        .flatten();
    let old = usize::from(members.any(|it| it["node"] == "n1" && it["coordinates"] == true));
    pair.cluster.nodes[old].kill()?;
    pair.start_from_snapshot(old)?;
    pair.ends_with(1).await?;
    let primary = pair.cluster.primary().await?;
    pair.cluster.wait_in_sync(primary, 2).await?;
    let (code, said) = pair.command(primary, &["switchover"]).await?;
    ensure!(code == 0, "{said}");
    pair.ends_with(1).await.map(drop)
}
