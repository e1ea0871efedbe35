//! Disks that are full, or cannot be written.

use anyhow::{Result, ensure};
use tidegate_e2e::client::Outcome;
use tidegate_e2e::scenario::{Setup, run};
use tidegate_e2e::waiting::Wait;

/// Disk space for the data, and for what a node wants to keep free beside it.
const DISK_MIB: u32 = 160;
/// Needs more than the pages that are already allocated.
const LARGE: &str = "CREATE TABLE IF NOT EXISTS large AS SELECT zeroblob(1000000) AS a";

fn setup(name: &'static str) -> Setup {
    Setup {
        name,
        disk: Some(DISK_MIB),
        ..Setup::default()
    }
}

#[test]
fn a_replica_whose_disk_is_full_says_so_and_goes_on_when_there_is_space() -> Result<()> {
    run(setup("replica's disk full"), async |scene| {
        scene.fault_begins();
        scene.disks[1].fill()?;
        scene.client(0).execute(LARGE, &[]).await.rows()?;
        scene.wait_status(1, "state", "no_space").await?;
        ensure!(!scene.client(1).is_ready().await);
        scene.hold().await?;
        scene.disks[1].free()?;
        scene.fault_ends().await
    })
}

#[test]
fn a_primary_whose_disk_is_full_refuses_writes_and_goes_on_when_there_is_space() -> Result<()> {
    run(setup("primary's disk full"), async |scene| {
        scene.fault_begins();
        scene.disks[0].fill()?;
        let client = scene.client(0);
        scene.nodes[0]
            .wait_for(
                "to refuse a write",
                tidegate_e2e::scenario::LIMIT,
                async || {
                    let outcome = client.execute(LARGE, &[]).await;
                    matches!(outcome, Outcome::Failed(code, _) if code == "SQLITE_FULL")
                },
            )
            .await?;
        client
            .execute("SELECT count(*) FROM bank_accounts", &[])
            .await
            .rows()?;
        scene.hold().await?;
        scene.disks[0].free()?;
        scene.fault_ends().await
    })
}

#[test]
fn a_node_that_may_not_write_its_disk_ends_with_the_reason() -> Result<()> {
    run(setup("replica's disk read-only"), async |scene| {
        scene.fault_begins();
        scene.nodes[1].stop()?;
        scene.disks[1].set_read_only(true)?;
        scene.nodes[1].spawn()?;
        let wait = Wait::new("the node to end");
        while scene.nodes[1].is_running() && wait.pause().await.is_ok() {}
        scene.hold().await?;
        let said = scene.nodes[1].log_tail();
        ensure!(said.contains("ead-only"), "{said}");
        scene.nodes[1].kill()?;
        scene.disks[1].set_read_only(false)?;
        scene.nodes[1].spawn()?;
        scene.fault_ends().await
    })
}
