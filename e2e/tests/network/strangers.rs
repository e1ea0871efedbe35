//! Nodes that should not be there: a second primary, another cluster.

use anyhow::{Context, Result, bail, ensure};
use tidegate_e2e::listed::{refused, run as execute};
use tidegate_e2e::node::{Node, NodeOptions, tidegate};
use tidegate_e2e::scenario::{LIMIT, Setup, run};
use tidegate_e2e::waiting::Wait;

/// Promotes a node as soon as it has noticed that the primary does not answer.
async fn promote(node: &Node) -> Result<()> {
    let url = node.client().url();
    let wait = Wait::new("a promotion");
    loop {
        match tidegate(&["promote", &url, "--accept-loss", "any"], LIMIT).await? {
            (0, _) => return Ok(()),
            (_, said) if said.contains("and is reachable") => wait.pause().await.context(said)?,
            (code, said) => bail!("promote exits with {code}: {said}"),
        }
    }
}

#[test]
fn of_two_primaries_that_meet_the_replaced_one_stops_and_follows() -> Result<()> {
    let setup = Setup {
        name: "two primaries",
        ..Setup::default()
    };
    run(setup, async |scene| {
        execute(&scene.nodes[0], "CREATE TABLE t (a)").await?;
        // What is written from now on is not the clients': each side has writes of its own.
        scene.quiet().await?;
        scene.fault_begins();
        scene.lab.part("n1", "n2")?;
        scene.wait_unready(1).await?;
        promote(&scene.nodes[1]).await?;
        execute(&scene.nodes[0], "INSERT INTO t VALUES (1)").await?;
        execute(&scene.nodes[1], "INSERT INTO t VALUES (2), (3)").await?;
        scene.lab.heal()?;
        scene.wait_status(0, "state", "fenced").await?;
        refused(
            &scene.nodes[0],
            &["n1 was replaced", "n2 is the primary in epoch 2"],
        )
        .await?;
        scene.nodes[0].stop()?;
        scene.nodes[0].spawn()?;
        scene.fault_ends().await?;
        let kept = std::fs::read_dir(scene.nodes[0].options().data_dir.join("quarantine"))?;
        ensure!(kept.count() == 1, "what only n1 held is quarantined");
        scene.load.start(3);
        scene.hold().await
    })
}

#[test]
fn a_replica_that_is_sent_to_another_cluster_takes_nothing_from_it() -> Result<()> {
    let setup = Setup {
        name: "another cluster",
        ..Setup::default()
    };
    run(setup, async |scene| {
        let dir = scene.dir.join("other");
        let mut stranger = Node::start(NodeOptions::on(scene.lab.machine("other")?, &dir))?;
        stranger.wait_ready(LIMIT).await?;
        execute(&stranger, "CREATE TABLE t (a)").await?;
        scene.fault_begins();
        scene.nodes[1].stop()?;
        let options = scene.nodes[1].options_mut();
        let right = std::mem::take(&mut options.extra);
        options.primary = Some(stranger.options().peer_url());
        scene.nodes[1].spawn()?;
        scene.wait_status(1, "detail", "cluster").await?;
        scene.hold().await?;
        ensure!(!scene.client(1).is_ready().await);
        scene.nodes[1].stop()?;
        let options = scene.nodes[1].options_mut();
        options.extra = right;
        options.primary = None;
        scene.nodes[1].spawn()?;
        scene.fault_ends().await?;
        let tables = execute(&stranger, "SELECT name FROM sqlite_schema").await?;
        ensure!(tables.len() == 1, "{tables:?}");
        stranger
            .stop()?
            .context("it was there to the end")
            .map(drop)
    })
}
