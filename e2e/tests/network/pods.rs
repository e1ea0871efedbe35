//! A StatefulSet's life: rolling updates, pods that are deleted.

use anyhow::Result;
use tidegate_e2e::released::{FIRST, Release, SECOND};
use tidegate_e2e::rng::Rng;
use tidegate_e2e::scenario::{Setup, run};

fn setup(name: &'static str) -> Setup {
    Setup {
        name,
        pods: true,
        ..Setup::default()
    }
}

#[test]
fn three_updates_under_load_leave_one_node_ready_and_fail_no_read() -> Result<()> {
    three_updates("three rolling updates, with fcfe799", SECOND)
}

#[test]
fn three_updates_under_load_with_the_first_release_do_so_too() -> Result<()> {
    three_updates("three rolling updates, with 19a7c31", FIRST)
}

fn three_updates(name: &'static str, commit: &'static str) -> Result<()> {
    let Some(release) = Release::find(commit)? else {
        return Ok(());
    };
    run(setup(name), async |scene| {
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
