//! Nothing wrong at all, and processes that stop, die, or stand still.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tidegate_e2e::client::Outcome;
use tidegate_e2e::node::signal;
use tidegate_e2e::scenario::{AGE_MAX, Scene, Setup, run};
use tidegate_e2e::waiting::Wait;

/// Shorter than the time after which an idle transaction is rolled back.
const STOP_MAX: Duration = Duration::from_secs(9);

fn setup(name: &'static str) -> Setup {
    Setup {
        name,
        ..Setup::default()
    }
}

#[test]
fn two_machines_with_clients_on_both_are_ready_and_equal() -> Result<()> {
    run(setup("nothing is wrong"), async |scene| {
        scene.fault_begins();
        scene.hold().await?;
        scene.fault_ends().await
    })
}

#[test]
fn a_replica_that_was_killed_catches_up_by_the_log() -> Result<()> {
    run(setup("replica killed"), async |scene| {
        scene.fault_begins();
        scene.nodes[1].kill()?;
        scene.hold().await?;
        scene.nodes[1].spawn()?;
        scene.fault_ends().await?;
        let log = scene.nodes[1].log();
        ensure!(!log.contains("a snapshot was installed"), "by a snapshot");
        Ok(())
    })
}

#[test]
fn a_primary_that_was_killed_goes_on_with_all_it_answered() -> Result<()> {
    run(setup("primary killed"), async |scene| {
        scene.fault_begins();
        scene.nodes[0].kill()?;
        scene.hold().await?;
        scene.nodes[0].spawn()?;
        scene.fault_ends().await
    })
}

#[test]
fn a_primary_is_restarted_and_its_replica_follows_again() -> Result<()> {
    run(setup("primary restarted"), async |scene| {
        scene.fault_begins();
        scene.nodes[0].stop_in_order()?;
        scene.nodes[0].spawn()?;
        scene.fault_ends().await
    })
}

#[test]
fn a_transaction_that_nobody_ends_holds_up_no_stop() -> Result<()> {
    run(setup("primary restarted in a transaction"), async |scene| {
        let client = scene.client(0);
        let mut open = client.stream();
        let write = "UPDATE registers SET writes = writes";
        open.execute("BEGIN IMMEDIATE", &[]).await.rows()?;
        open.execute(write, &[]).await.rows()?;
        let blocked = "UPDATE registers SET writes = writes + 0";
        let waiting = tokio::spawn(async move { client.execute(blocked, &[]).await });
        // A request that the node has not read yet can cross the closing of its idle connection.
        let observer = scene.client(0);
        let is_listed = async || {
            let activity = observer.get("/admin/v1/activity").await;
            activity.is_ok_and(|(_, sessions)| sessions.contains(blocked))
        };
        Wait::new("the blocked write").until(is_listed).await?;
        scene.fault_begins();
        let begun = Instant::now();
        scene.nodes[0].stop_in_order()?;
        ensure!(begun.elapsed() < STOP_MAX, "{:?}", begun.elapsed());
        scene.nodes[0].spawn()?;
        scene.fault_ends().await?;
        // The node answers a request that it has taken before it ends.
        let answer = waiting.await?;
        ensure!(!matches!(answer, Outcome::Indeterminate(_)), "{answer:?}");
        Ok(())
    })
}

/// Stops a process for so long that a replica must not be ready with what it had, and lets it go
/// on.
async fn freeze(scene: &mut Scene, node: usize) -> Result<()> {
    let pid = scene.nodes[node].pid().context("it runs")?;
    scene.fault_begins();
    let begun = Instant::now();
    signal(pid, "STOP")?;
    // The other one notices that nothing comes any more.
    match node {
        0 => scene.wait_unready(1).await?,
        _ => scene.wait_replica(node, "disconnected").await?,
    }
    tokio::time::sleep_until((begun + AGE_MAX + Duration::from_secs(1)).into()).await;
    signal(pid, "CONT")?;
    scene.fault_ends().await
}

#[test]
fn a_replica_that_stood_still_is_not_ready_with_what_it_had() -> Result<()> {
    run(setup("replica frozen"), async |scene| {
        freeze(scene, 1).await
    })
}

#[test]
fn a_primary_that_stood_still_goes_on() -> Result<()> {
    run(setup("primary frozen"), async |scene| {
        freeze(scene, 0).await
    })
}
