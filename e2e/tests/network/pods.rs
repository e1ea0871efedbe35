//! A StatefulSet's life: rolling updates, pods that are deleted.

use std::time::Duration;

use anyhow::{Result, ensure};
use tidegate_e2e::lab::{self, Family, Lab};
use tidegate_e2e::listed::{self, LIMIT};
use tidegate_e2e::released::Release;
use tidegate_e2e::rng::Rng;
use tidegate_e2e::scenario::{Setup, run};
use tidegate_e2e::{Node, NodeOptions};

fn setup(name: &'static str) -> Setup {
    Setup {
        name,
        pods: true,
        ..Setup::default()
    }
}

#[test]
fn three_updates_under_load_with_the_latest_release_leave_one_node_ready_and_fail_no_read()
-> Result<()> {
    let Some(release) = Release::previous()? else {
        return Ok(());
    };
    run(setup("three rolling updates"), async |scene| {
        scene.always_one_node_ready().await;
        scene.fault_begins();
        // Back, forth, and back: each version leads and follows the other.
        scene.roll_out(Some(&release.program)).await?;
        scene.roll_out(None).await?;
        scene.roll_out(Some(&release.program)).await?;
        scene.fault_ends().await
    })
}

#[test]
fn pods_that_are_deleted_or_die_come_back_by_themselves() -> Result<()> {
    run(setup("pods lost at random"), async |scene| {
        scene.fault_begins();
        let mut rng = Rng::new(3);
        for _ in 0..6 {
            let ordinal = usize::try_from(rng.below(2))?;
            match rng.percent(50) {
                true => scene.lose_pod(ordinal).await?,
                false => scene.replace_pod(ordinal, None).await?,
            }
        }
        scene.fault_ends().await
    })
}

#[test]
fn an_empty_first_pod_waits_for_its_peer_and_founds_no_second_cluster() -> Result<()> {
    lab::run(async |dir| {
        let (mut lab, mut pods) = (Lab::new(dir, Family::V4)?, Vec::new());
        for name in ["tidegate-0", "tidegate-1"] {
            let mut options = NodeOptions::on(lab.machine(name)?, &dir.join(name));
            options.role = "ordinal".to_owned();
            options.extra = (0..2)
                .map(|n| format!("--peer=tidegate-{n}=http://tidegate-{n}:9070"))
                .collect();
            pods.push(Node::start(options)?);
        }
        pods[1].wait_well(LIMIT).await?;
        listed::run(&pods[0], "CREATE TABLE t AS SELECT 1 AS a").await?;
        let (code, said) = listed::order(&pods[0], "switchover", &["--to", "tidegate-1"]).await?;
        ensure!(code == 0, "{said}");
        pods.iter_mut().try_for_each(Node::stop_in_order)?;
        std::fs::remove_dir_all(dir.join("tidegate-0"))?;
        pods[0].spawn()?;
        let founded = pods[0].wait_ready(Duration::from_secs(5)).await.is_ok();
        ensure!(!founded, "it is ready without its peer");
        ensure!(
            pods[0].log().contains("waiting for every node"),
            "{}",
            pods[0].log_tail()
        );
        pods[1].spawn()?;
        pods[0].wait_well(LIMIT).await?;
        listed::wait_count(&mut pods[0], 1).await
    })
}
