//! Data directories that are not what they were.

use std::path::Path;

use anyhow::Result;
use tidegate_e2e::scenario::{Scene, Setup, run};

fn setup(name: &'static str) -> Setup {
    Setup {
        name,
        ..Setup::default()
    }
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            std::fs::copy(entry.path(), to.join(entry.file_name()))?;
        }
    }
    Ok(())
}

/// Copies a node's data directory while the node is stopped.
async fn back_up(scene: &mut Scene, node: usize) -> Result<()> {
    let backup = scene.dir.join("backup");
    scene.nodes[node].stop_in_order()?;
    copy(&scene.nodes[node].options().data_dir, &backup)?;
    scene.nodes[node].spawn()?;
    // Both: what is written from now on must reach the other one.
    for node in &mut scene.nodes {
        node.wait_well(tidegate_e2e::scenario::LIMIT).await?;
    }
    Ok(())
}

#[test]
fn a_replica_with_an_empty_volume_begins_anew() -> Result<()> {
    run(setup("replica's volume lost"), async |scene| {
        scene.fault_begins();
        scene.nodes[1].kill()?;
        std::fs::remove_dir_all(&scene.nodes[1].options().data_dir)?;
        scene.nodes[1].spawn()?;
        scene.fault_ends().await
    })
}

#[test]
fn a_replica_with_an_old_backup_catches_up() -> Result<()> {
    run(setup("replica's old backup restored"), async |scene| {
        back_up(scene, 1).await?;
        scene.hold().await?;
        scene.fault_begins();
        scene.nodes[1].kill()?;
        let data = scene.nodes[1].options().data_dir.clone();
        std::fs::remove_dir_all(&data)?;
        copy(&scene.dir.join("backup"), &data)?;
        scene.nodes[1].spawn()?;
        scene.fault_ends().await
    })
}

#[test]
fn a_primary_with_an_old_backup_writes_over_nothing() -> Result<()> {
    run(setup("primary's old backup restored"), async |scene| {
        back_up(scene, 0).await?;
        scene.hold().await?;
        scene.fault_begins();
        scene.nodes[0].stop_in_order()?;
        let data = scene.nodes[0].options().data_dir.clone();
        let newest = scene.dir.join("newest");
        std::fs::rename(&data, &newest)?;
        copy(&scene.dir.join("backup"), &data)?;
        scene.nodes[0].spawn()?;
        scene.wait_status(0, "state", "config_conflict").await?;
        scene.hold().await?;
        // As the manual says: put the newer data back.
        scene.nodes[0].stop()?;
        std::fs::remove_dir_all(&data)?;
        std::fs::rename(&newest, &data)?;
        scene.nodes[0].spawn()?;
        scene.fault_ends().await
    })
}
