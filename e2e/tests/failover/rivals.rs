//! Two histories meet after disks went back. Which one goes on must not depend on terms, epochs or timers.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, ensure};
use tempfile::TempDir;
use tidegate_e2e::client::{Client, as_integer};
use tidegate_e2e::listed::{LIMIT, promote, status};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions};

const N1: usize = 0;
const N2: usize = 1;
const N3: usize = 2;
const N4: usize = 3;
const TABLE: &str = "CREATE TABLE IF NOT EXISTS t (a INTEGER PRIMARY KEY)";
/// The first history writes these rows after the snapshots.
const FIRST: &[i64] = &[1, 2, 3, 4, 5];
/// The members whose disks went back write these.
const SECOND: &[i64] = &[101, 102, 103];

struct Site {
    cluster: Managed,
    dir: TempDir,
}

impl Site {
    /// Starts a trio whose table `t` is empty.
    async fn new(flags: &[&str]) -> Result<Self> {
        let dir = tidegate_e2e::scratch()?;
        let flags = [flags, &["--lease=2s"]].concat();
        let cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &flags).await?;
        let mut site = Self { cluster, dir };
        site.cluster.wait_ready().await?;
        site.run(&site.client(N1), TABLE).await?;
        site.hold(&[N1, N2, N3], &[]).await?;
        Ok(site)
    }

    async fn with_snapshots(of: &[usize], flags: &[&str]) -> Result<Self> {
        let site = Self::new(flags).await?;
        site.take_snapshots(of).await?;
        Ok(site)
    }

    async fn take_snapshots(&self, of: &[usize]) -> Result<()> {
        for &node in of {
            self.cluster.wait_in_sync(node, 3).await?;
            self.cluster.freeze(node, true)?;
            let paths = [self.data(node), self.data(node).with_extension("snapshot")];
            ensure!(Command::new("cp").arg("-a").args(paths).status()?.success());
            self.cluster.freeze(node, false)?;
        }
        Ok(())
    }

    /// Begins the second history without n3, which stays down.
    async fn forked(flags: &[&str]) -> Result<Self> {
        let mut site = Self::with_snapshots(&[N1, N2], flags).await?;
        site.go_ahead().await?;
        site.go_back_without_n3().await?;
        Ok(site)
    }

    /// Gives the first history later terms and epochs than the second will have.
    async fn go_ahead(&mut self) -> Result<()> {
        for _ in 0..3 {
            let primary = self.cluster.primary().await?;
            self.cluster.wait_in_sync(primary, 3).await?;
            self.kill(&[primary])?;
            self.start(&[primary])?;
        }
        self.write(N1, FIRST).await
    }

    async fn go_back_without_n3(&mut self) -> Result<()> {
        self.hold(&[N1, N2, N3], FIRST).await?;
        self.kill(&[N1, N2, N3])?;
        self.start_from_snapshots(&[N1, N2])?;
        self.write(N1, SECOND).await?;
        self.hold(&[N1, N2], SECOND).await
    }

    /// Replaces n3 by n4 after the snapshot of n1. After an outage, that snapshot and the retired n3 go on alone.
    async fn with_retired_machine() -> Result<Self> {
        let mut site = Self::with_snapshots(&[N1], &[]).await?;
        site.kill(&[N3])?;
        let mut n4 = NodeOptions::primary("n4", &site.dir.path().join("n4"))?;
        n4.role = "data".to_owned();
        n4.extra = ["--mode=managed", "--lease=2s"].map(str::to_owned).into();
        n4.know(&[N1, N2].map(|it| site.cluster.nodes[it].options()));
        let url = n4.peer_url();
        site.cluster.nodes.push(Node::start(n4)?);
        site.cluster.with_rows += 1;
        for order in [
            &["add", "n4", &url][..],
            &["promote", "n4"],
            &["remove", "n3"],
        ] {
            site.insist(N1, &[&["members"], order].concat()).await?;
        }
        site.write(N1, FIRST).await?;
        site.hold(&[N1, N2, N4], FIRST).await?;
        for node in [N2, N4] {
            site.wait(node, &["members"], |said| !said.contains("n3"))
                .await?;
        }
        site.kill(&[N1, N2, N4])?;
        site.start_from_snapshots(&[N1])?;
        site.start(&[N3])?;
        site.write(N1, SECOND).await?;
        site.hold(&[N1, N3], SECOND).await?;
        Ok(site)
    }

    fn data(&self, node: usize) -> PathBuf {
        self.cluster.nodes[node].options().data_dir.clone()
    }

    fn client(&self, node: usize) -> Client {
        self.cluster.nodes[node].client()
    }

    fn kill(&mut self, nodes: &[usize]) -> Result<()> {
        nodes
            .iter()
            .try_for_each(|it| self.cluster.nodes[*it].kill())
    }

    fn start(&mut self, nodes: &[usize]) -> Result<()> {
        nodes
            .iter()
            .try_for_each(|it| self.cluster.nodes[*it].spawn())
    }

    fn start_from_snapshots(&mut self, nodes: &[usize]) -> Result<()> {
        for data in nodes.iter().map(|it| self.data(*it)) {
            std::fs::remove_dir_all(&data)?;
            std::fs::rename(data.with_extension("snapshot"), data)?;
        }
        self.start(nodes)
    }

    async fn until(&self, what: &str, holds: impl AsyncFnMut() -> bool) -> Result<()> {
        let waited = Wait::new(what).until(holds).await;
        ensure!(
            waited.is_ok(),
            "{waited:?}\n{}",
            self.cluster.account().await
        );
        Ok(())
    }

    async fn command(&self, node: usize, words: &[&str]) -> Result<(i32, String)> {
        let url = self.client(node).url();
        let (code, said) = tidegate(&[words, &["--url", &url]].concat(), LIMIT).await?;
        Ok((code, Vec::from_iter(said.split_whitespace()).join(" ")))
    }

    async fn insist(&self, node: usize, words: &[&str]) -> Result<()> {
        let is_done = async || matches!(self.command(node, words).await, Ok((0, _)));
        self.until(&words.join(" "), is_done).await
    }

    /// Repeats a command until its output passes.
    async fn wait(&self, node: usize, words: &[&str], passes: impl Fn(&str) -> bool) -> Result<()> {
        let says = async || {
            self.command(node, words)
                .await
                .is_ok_and(|it| passes(&it.1))
        };
        self.until(&format!("the output of {words:?}"), says).await
    }

    async fn run(&self, client: &Client, sql: &str) -> Result<()> {
        let is_done = async || client.execute(sql, &[]).await.is_acknowledged();
        self.until(sql, is_done).await
    }

    async fn write(&self, node: usize, rows: &[i64]) -> Result<()> {
        for row in rows {
            let sql = format!("REPLACE INTO t VALUES ({row})");
            self.run(&self.client(node), &sql).await?;
        }
        Ok(())
    }

    /// Writes a row to a named database, which is created if it is missing, and waits until these members have only that.
    async fn write_named(&self, name: &str, row: i64, nodes: &[usize]) -> Result<()> {
        let client = self.client(N1).in_database(name);
        let exists = async || {
            self.command(N1, &["db", "create", name]).await.ok();
            client.execute(TABLE, &[]).await.is_acknowledged()
        };
        self.until(name, exists).await?;
        let delete = format!("DELETE FROM t WHERE a <> {row}");
        self.run(&client, &format!("REPLACE INTO t VALUES ({row})"))
            .await?;
        self.run(&client, &delete).await?;
        self.hold_named(name, row, nodes).await
    }

    async fn hold_named(&self, name: &str, row: i64, nodes: &[usize]) -> Result<()> {
        for &node in nodes {
            let client = self.client(node).in_database(name);
            let holds = async || rows_of(&client).await == Some(vec![row]);
            self.until(&format!("row {row} of {name}"), holds).await?;
        }
        Ok(())
    }

    /// Waits until these members are ready, and have exactly these rows.
    async fn hold(&self, nodes: &[usize], rows: &[i64]) -> Result<()> {
        for &node in nodes {
            let client = self.client(node);
            let holds = async || {
                self.is_ready(node).await && rows_of(&client).await.as_deref() == Some(rows)
            };
            self.until(&format!("n{} to hold {rows:?}", node + 1), holds)
                .await?;
        }
        Ok(())
    }

    async fn is_ready(&self, node: usize) -> bool {
        matches!(self.client(node).health("/readyz").await, Ok((200, _)))
    }

    fn quarantined(&self, node: usize) -> Result<String> {
        let files = std::fs::read_dir(self.data(node).join("quarantine"));
        let texts = files
            .into_iter()
            .flatten()
            .map(|it| std::fs::read_to_string(it?.path()));
        Ok(texts.collect::<Result<_, _>>()?)
    }

    /// All of these members come to hold the rows `kept`. The losers have quarantined the rows `lost`, the winners
    /// nothing, and the history says so.
    async fn ends_with(
        &self,
        (winners, kept): (&[usize], &[i64]),
        (losers, lost): (&[usize], &[i64]),
    ) -> Result<()> {
        let all = [losers, winners].concat();
        self.hold(&all, kept).await?;
        for &node in winners {
            let text = self.quarantined(node)?;
            ensure!(
                !has_any(&text, kept),
                "n{} has quarantined {text}",
                node + 1
            );
        }
        for &node in losers {
            let text = self.quarantined(node)?;
            ensure!(
                lost.iter().all(|it| has_any(&text, &[*it])),
                "n{} has quarantined only {text}",
                node + 1
            );
        }
        let (_, history) = self
            .command(all[0], &["history", "--output", "json"])
            .await?;
        ensure!(history.contains("are lost"), "{history}");
        // A former loser can lead, and commit with the others.
        let name = format!("n{}", all[0] + 1);
        let leads = async || {
            self.command(all[0], &["switchover", "--to", &name])
                .await
                .ok();
            status(&self.client(all[0]), "role").await == "primary"
        };
        self.until("a switchover", leads).await?;
        self.write(all[0], &[999]).await?;
        self.hold(&all, &[kept, &[999]].concat()).await
    }

    /// Waits until `status` fails on each of these members, and names the holders of both histories.
    async fn stand_off(&self, nodes: &[usize], sides: [&str; 2]) -> Result<()> {
        for &node in nodes {
            let names_both = |said: &str| {
                sides
                    .iter()
                    .all(|it| said.contains(&format!("that of {it} is in epoch")))
                    && said.contains("--accept-loss any")
            };
            self.wait(node, &["status"], names_both).await?;
            self.until("an unready member", async || !self.is_ready(node).await)
                .await?;
            let (code, said) = self.command(node, &["status"]).await?;
            ensure!(code == 1 && !said.contains("tidegate recover"), "{said}");
            ensure!(self.quarantined(node)?.is_empty());
        }
        let write = self
            .client(nodes[0])
            .execute("INSERT INTO t VALUES (7)", &[])
            .await;
        ensure!(!write.is_acknowledged());
        Ok(())
    }
}

async fn rows_of(client: &Client) -> Option<Vec<i64>> {
    let rows = client
        .execute("SELECT a FROM t ORDER BY a", &[])
        .await
        .rows()
        .ok()?;
    rows.iter().map(|it| as_integer(&it[0])).collect()
}

fn has_any(quarantine: &str, rows: &[i64]) -> bool {
    rows.iter()
        .any(|a| quarantine.contains(&format!("VALUES ({a}, {a})")))
}

#[tokio::test]
async fn a_serving_majority_keeps_its_history_when_a_member_returns_with_later_epochs() -> Result<()>
{
    let mut site = Site::forked(&[]).await?;
    site.start(&[N3])?;
    site.ends_with((&[N1, N2], SECOND), (&[N3], FIRST)).await
}

#[tokio::test]
async fn a_majority_keeps_its_history_when_all_members_start_together() -> Result<()> {
    let mut site = Site::forked(&[]).await?;
    site.kill(&[N1, N2])?;
    site.start(&[N3, N1, N2])?;
    site.ends_with((&[N1, N2], SECOND), (&[N3], FIRST)).await
}

#[tokio::test]
async fn named_databases_of_the_majority_outlast_the_meeting_of_two_histories() -> Result<()> {
    let (mut site, all) = (Site::new(&[]).await?, [N1, N2, N3]);
    site.insist(N1, &["db", "enable"]).await?;
    site.write_named("old", 1, &all).await?;
    site.take_snapshots(&[N1, N2]).await?;
    site.go_ahead().await?;
    site.write_named("old", 2, &all).await?;
    site.go_back_without_n3().await?;
    site.write_named("old", 3, &[N1, N2]).await?;
    site.write_named("new", 4, &[N1, N2]).await?;
    site.kill(&[N1, N2])?;
    site.start(&[N3, N1, N2])?;
    site.ends_with((&[N1, N2], SECOND), (&[N3], FIRST)).await?;
    site.hold_named("old", 3, &all).await?;
    site.hold_named("new", 4, &all).await
}

#[tokio::test]
async fn a_majority_whose_log_no_longer_reaches_the_fork_keeps_its_history() -> Result<()> {
    let mut site = Site::forked(&["--log-keep-rows=50"]).await?;
    let many = "WITH RECURSIVE n(a) AS (SELECT 200 UNION ALL SELECT a + 1 FROM n WHERE a < 600) REPLACE INTO t SELECT a FROM n";
    for sql in [many, "DELETE FROM t WHERE a >= 200"] {
        site.run(&site.client(N1), sql).await?;
    }
    for node in [N1, N2] {
        let is_trimmed = async || {
            site.write(N1, &SECOND[..1]).await.ok();
            let status = site.client(node).health_json("/status").await;
            status.is_ok_and(|it| it["log"]["floor_seq"].as_u64() > Some(200))
        };
        site.until("a trimmed log", is_trimmed).await?;
    }
    site.kill(&[N1, N2])?;
    site.start(&[N3, N1, N2])?;
    site.ends_with((&[N1, N2], SECOND), (&[N3], FIRST)).await
}

#[tokio::test]
async fn an_old_disk_and_a_retired_machine_give_way_to_the_real_voters() -> Result<()> {
    let mut site = Site::with_retired_machine().await?;
    site.start(&[N2, N4])?;
    // The last primary that n2 knows may be n1, whose history must neither answer nor acknowledge for it.
    let client = site.client(N2);
    let first_rows = loop {
        match rows_of(&client).await {
            Some(rows) => break rows,
            None => ensure!(site.cluster.nodes[N2].is_running()),
        }
    };
    ensure!(first_rows == FIRST, "n2 has answered with {first_rows:?}");
    site.ends_with((&[N2, N4], FIRST), (&[N1], SECOND)).await?;
    site.wait(N3, &["members"], |said| said.contains("does not list n3"))
        .await?;
    ensure!(!site.is_ready(N3).await);
    let (_, members) = site.command(N2, &["members"]).await?;
    ensure!(!members.contains("n3"), "{members}");
    Ok(())
}

#[tokio::test]
async fn one_real_voter_stops_a_false_majority_that_does_not_list_it() -> Result<()> {
    let mut site = Site::with_retired_machine().await?;
    site.start(&[N4])?;
    site.stand_off(&[N1, N4], ["n1, n3", "n4"]).await?;
    site.start(&[N2])?;
    site.ends_with((&[N2, N4], FIRST), (&[N1], SECOND)).await
}

#[tokio::test]
async fn without_a_majority_for_either_history_an_operator_chooses_one() -> Result<()> {
    let mut site = Site::forked(&[]).await?;
    site.kill(&[N2])?;
    site.start(&[N3])?;
    site.stand_off(&[N1, N3], ["n1", "n3"]).await?;
    promote(&site.cluster.nodes[N3], &["--accept-loss", "any"]).await?;
    site.hold(&[N1, N3], FIRST).await?;
    site.start(&[N2])?;
    site.ends_with((&[N3], FIRST), (&[N1, N2], SECOND)).await
}

#[tokio::test]
async fn an_accepted_loss_outranks_a_majority_that_has_forgotten_it() -> Result<()> {
    let mut site = Site::with_snapshots(&[N1, N2], &[]).await?;
    let other = (site.cluster.primary().await? + 1) % 3;
    promote(&site.cluster.nodes[other], &["--accept-loss", "any"]).await?;
    site.write(N1, FIRST).await?;
    site.go_back_without_n3().await?;
    site.start(&[N3])?;
    site.ends_with((&[N3], FIRST), (&[N1, N2], SECOND)).await
}

#[tokio::test]
async fn writes_below_a_members_floor_are_quarantined_only_after_a_record_of_their_loss()
-> Result<()> {
    let mut site = Site::with_snapshots(&[N1, N2], &[]).await?;
    site.write(N1, FIRST).await?;
    let floor = site.data(N3).join("control/floor");
    for _ in 0..2 {
        let before = std::fs::read(&floor).ok();
        let is_stored = async || {
            site.write(N1, &FIRST[..1]).await.is_ok() && std::fs::read(&floor).ok() != before
        };
        site.until("the floor", is_stored).await?;
    }
    site.go_back_without_n3().await?;
    site.start(&[N3])?;
    site.until("the quarantine", async || {
        site.quarantined(N3).is_ok_and(|it| has_any(&it, FIRST))
    })
    .await?;
    let (_, history) = site.command(N1, &["history", "--output", "json"]).await?;
    ensure!(history.contains("after a rollback"), "{history}");
    site.ends_with((&[N1, N2], SECOND), (&[N3], FIRST)).await
}
