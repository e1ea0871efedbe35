//! Recovery from a lost quorum, by the command and by hand, and the members that return afterwards.

use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Result, ensure};
use tempfile::TempDir;
use tidegate_e2e::listed::{LIMIT, count, order, run, run_soon, wait_count};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::paths::text;
use tidegate_e2e::{Node, NodeOptions};

/// A trio whose n1 and n2 are lost, with five rows that they had archived. n3 is stopped, and has none of them.
struct Disaster {
    lost: Vec<Node>,
    survivor: Node,
    archive: PathBuf,
    /// A second in which the five rows were live.
    then: String,
    dir: TempDir,
}

impl Disaster {
    async fn strike() -> Result<Self> {
        let dir = tidegate_e2e::scratch()?;
        let archive = dir.path().join("archive");
        let settings = [
            "--ack=1",
            "--backup-every=1s",
            &format!("--backup-to={}", text(&archive)?),
        ];
        let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &settings).await?;
        cluster.wait_ready().await?;
        run_soon(&cluster.nodes[0], "CREATE TABLE t (a)").await?;
        wait_count(&mut cluster.nodes[2], 0).await?;
        wait_archived(&mut cluster.nodes[0]).await?;
        let mut survivor = cluster.nodes.remove(2);
        survivor.stop_in_order()?;
        run_soon(
            &cluster.nodes[0],
            "INSERT INTO t SELECT value FROM generate_series(1, 5)",
        )
        .await?;
        let then = format!(
            "--at=@{}",
            SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs()
        );
        // A later state, so that the archive does not end in that second.
        tokio::time::sleep(Duration::from_secs(2)).await;
        run_soon(&cluster.nodes[0], "CREATE TABLE later (a)").await?;
        wait_archived(&mut cluster.nodes[0]).await?;
        cluster.nodes.iter_mut().try_for_each(Node::kill)?;
        let lost = cluster.nodes;
        Ok(Self {
            lost,
            survivor,
            archive,
            then,
            dir,
        })
    }

    /// The manual's steps, with n4 and n5. The survivor moves if `moves`, so that the lost members cannot find it.
    async fn recover_by_hand(&mut self, moves: bool, archives: bool) -> Result<Managed> {
        let new = |name: &str| NodeOptions::primary(name, &self.dir.path().join(name));
        let mut survivor = new("n3")?;
        if !moves {
            survivor.ports = self.survivor.options().ports;
        }
        std::fs::remove_dir_all(survivor.data_dir.join("control"))?;
        let to = format!("--backup-to={}", text(&self.archive)?);
        let settings = ["--ack=1", "--backup-every=1s", &to];
        let settings = if archives {
            &settings[..]
        } else {
            &settings[..1]
        };
        let mut cluster = Managed::of(vec![survivor, new("n4")?, new("n5")?], settings).await?;
        cluster.wait_ready().await?;
        Ok(cluster)
    }

    /// The lost members start unchanged, and must end up rejecting writes.
    async fn let_return(&mut self) -> Result<()> {
        self.lost.iter_mut().try_for_each(Node::spawn)?;
        for node in &mut self.lost {
            let client = node.client();
            let is_outranked = async || {
                let status = client.health_json("/status").await.unwrap_or_default();
                status["control"]["outranked"].is_string()
            };
            let noticed = node
                .wait_for(
                    "to notice the recovery",
                    Duration::from_secs(15),
                    is_outranked,
                )
                .await;
            let written = client.execute("INSERT INTO t VALUES (99)", &[]).await;
            ensure!(
                !written.is_acknowledged(),
                "a second primary acknowledges writes"
            );
            noticed?;
        }
        Ok(())
    }

    /// The rows of `t` in a restored file, and what the command said.
    async fn restored(&self, target: &str) -> Result<(i64, String)> {
        let file = self.dir.path().join("restored.db");
        std::fs::remove_file(&file).ok();
        let (code, said) = tidegate(
            &[
                "restore",
                text(&self.archive)?,
                target,
                "--file",
                text(&file)?,
            ],
            LIMIT,
        )
        .await?;
        ensure!(matches!(code, 0 | 2), "{said}");
        let rows =
            rusqlite::Connection::open(file)?
                .query_row("SELECT count(*) FROM t", [], |row| row.get(0))?;
        Ok((rows, said))
    }
}

async fn wait_archived(node: &mut Node) -> Result<()> {
    let client = node.client();
    node.wait_for("to be archived", LIMIT, async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        let head = status["applied_seq"].as_u64();
        head.is_some() && status["backup"]["position"].as_u64() >= head
    })
    .await
}

async fn members(via: &Node, words: &[&str]) -> Result<()> {
    let url = via.client().url();
    let (code, said) = tidegate(&[&["members"], words, &["--url", &url]].concat(), LIMIT).await?;
    ensure!(code == 0, "{said}");
    Ok(())
}

#[tokio::test]
async fn a_recovery_by_hand_catches_up_from_the_archive_and_records_the_loss() -> Result<()> {
    let mut disaster = Disaster::strike().await?;
    let cluster = disaster.recover_by_hand(true, true).await?;
    ensure!(
        count(&cluster.nodes[1]).await? == 5,
        "archived writes are lost"
    );
    let (_, history) = order(&cluster.nodes[0], "history", &[]).await?;
    ensure!(
        history.contains("lost quorum") && history.contains("are lost"),
        "{history}"
    );
    ensure!(
        cluster.nodes[0].log().contains("if any, are lost"),
        "no warning"
    );
    // They can meet only the archive.
    disaster.let_return().await?;
    run(&cluster.nodes[0], "INSERT INTO t VALUES (6)")
        .await
        .map(drop)
}

#[tokio::test]
async fn members_that_return_after_a_recovery_stop_when_they_meet_a_survivor() -> Result<()> {
    let mut disaster = Disaster::strike().await?;
    let mut cluster = disaster.recover_by_hand(false, false).await?;
    disaster.let_return().await?;
    // They remember it without the survivor.
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    disaster.lost.iter_mut().try_for_each(Node::stop_in_order)?;
    disaster.let_return().await
}

#[tokio::test]
async fn an_abandoned_period_is_listed_and_restored_as_before() -> Result<()> {
    let mut disaster = Disaster::strike().await?;
    let (rows, said) = disaster.restored(&disaster.then).await?;
    ensure!(rows == 5 && !said.contains("warning"), "{rows}: {said}");
    let mut cluster = disaster.recover_by_hand(false, false).await?;
    let survivor = &mut cluster.nodes[1];
    survivor.stop_in_order()?;
    let to = format!("--backup-to={}", text(&disaster.archive)?);
    let flags = [
        to,
        "--backup-every=1s".to_owned(),
        "--backup-uploader=n4".to_owned(),
    ];
    survivor.options_mut().extra.extend(flags);
    survivor.spawn()?;
    run_soon(survivor, "INSERT INTO t VALUES (1)").await?;
    wait_archived(survivor).await?;

    let (rows, said) = disaster.restored(&disaster.then).await?;
    ensure!(rows == 5, "the same time gives {rows} rows now: {said}");
    ensure!(said.contains("went on from an earlier one"), "{said}");
    ensure!(disaster.restored("--epoch=999").await?.0 == 5);
    ensure!(disaster.restored("--at=now").await?.0 == 1);
    let (code, said) = tidegate(
        &["backup", "verify", "--deep", text(&disaster.archive)?],
        LIMIT,
    )
    .await?;
    ensure!(
        code == 0 && said.contains("abandoned by a failover or recovery"),
        "{said}"
    );
    Ok(())
}

#[tokio::test]
async fn the_command_states_the_loss_catches_up_and_takes_an_old_member_back() -> Result<()> {
    let mut disaster = Disaster::strike().await?;
    disaster.survivor.spawn()?;
    let client = disaster.survivor.client();
    let is_open = async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        status["cluster_id"]
            .as_str()
            .is_some_and(|id| !id.is_empty())
    };
    disaster
        .survivor
        .wait_for("to open its database", LIMIT, is_open)
        .await?;
    let (code, said) = order(&disaster.survivor, "recover", &[]).await?;
    for part in [
        "lost: n1, n2",
        "n3 catches up",
        "if any, are lost",
        "--accept-loss",
    ] {
        ensure!(code == 1 && said.contains(part), "{part}: {said}");
    }

    // The loss that was accepted does not include what the archive has.
    let unmounted = disaster.archive.with_extension("away");
    std::fs::rename(&disaster.archive, &unmounted)?;
    let (code, said) = order(&disaster.survivor, "recover", &["--accept-loss"]).await?;
    ensure!(
        code == 1 && said.contains("could not catch up") && said.contains("mounted"),
        "{said}"
    );
    let control = &client.health_json("/status").await?["control"];
    ensure!(control["awaits_decision"] == true, "{control}");
    // The command of an earlier release looks for these words instead.
    ensure!(control["joining"].to_string().contains("--accept-loss"));
    std::fs::rename(&unmounted, &disaster.archive)?;
    disaster
        .survivor
        .wait_for("to open its database again", LIMIT, is_open)
        .await?;
    let (code, said) = order(&disaster.survivor, "recover", &["--accept-loss", "any"]).await?;
    ensure!(
        code == 0 && said.contains("n3 is the primary in epoch"),
        "{said}"
    );
    wait_count(&mut disaster.survivor, 5).await?;
    let (code, said) = order(&disaster.survivor, "recover", &["--accept-loss"]).await?;
    ensure!(code == 1 && said.contains("has a quorum"), "{said}");

    disaster.let_return().await?;
    let (url, peer_url) = (
        disaster.survivor.client().url(),
        disaster.lost[0].options().peer_url(),
    );
    let (code, said) = tidegate(&["members", "add", "n1", &peer_url, "--url", &url], LIMIT).await?;
    ensure!(code == 1 && said.contains("delete only control/"), "{said}");
    for old in &mut disaster.lost {
        old.stop_in_order()?;
        std::fs::remove_dir_all(old.options().data_dir.join("control"))?;
        old.spawn()?;
        old.wait_well(LIMIT).await?;
        members(&disaster.survivor, &["promote", &old.options().id]).await?;
    }
    run_soon(&disaster.lost[0], "INSERT INTO t VALUES (6)").await?;
    disaster.survivor.kill()?;
    run_soon(
        &disaster.lost[1],
        "CREATE TABLE IF NOT EXISTS after_a_failover (a)",
    )
    .await?;
    wait_count(&mut disaster.lost[1], 6).await
}

#[tokio::test]
async fn two_orders_at_once_to_two_survivors_of_five_are_one_recovery() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster =
        Managed::start(dir.path(), &["n1", "n2", "n3", "n4", "n5"], &["--ack=1"]).await?;
    cluster.wait_ready().await?;
    run_soon(&cluster.nodes[3], "CREATE TABLE t AS SELECT 1 AS a").await?;
    cluster.nodes[..3].iter_mut().try_for_each(Node::kill)?;
    let recover = |node| order(node, "recover", &["--accept-loss"]);
    let (first, second) = tokio::try_join!(recover(&cluster.nodes[3]), recover(&cluster.nodes[4]))?;
    // One may find the other's node restarting. If both do, the manual says to repeat it.
    if first.0 != 0 && second.0 != 0 {
        cluster.nodes[3]
            .wait_ready(Duration::from_secs(5))
            .await
            .ok();
        order(&cluster.nodes[3], "recover", &["--accept-loss"]).await?;
    }
    run_soon(&cluster.nodes[4], "INSERT INTO t VALUES (2)").await?;
    wait_count(&mut cluster.nodes[3], 2).await
}
