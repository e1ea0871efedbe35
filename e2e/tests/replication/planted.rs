//! Differences made behind a replica's back are found, named, and keep it unready.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tidegate_e2e::node::{converge, signal};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::plant::Plant;
use tidegate_e2e::readiness::never_ready_while_diverging;
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, NodeOptions, Pair};
use tokio::task::JoinSet;

/// Checksums would find a change under a running node before the comparison of rows does.
const NO_CHECKSUMS: &str = "--scrub-checksums=false";

/// The operator's command names what was planted.
async fn named_by_converge(node: &Node, plant: Plant) -> Result<()> {
    let (code, text) = converge(node, &[]).await?;
    ensure!(code == 1, "{plant:?}: converge exits with {code}: {text}");
    for word in plant.named() {
        ensure!(
            text.contains(word),
            "{plant:?}: {word:?} is not named in: {text}"
        );
    }
    Ok(())
}

/// Few rows are fetched, anything else is copied whole. The dry run has said so.
async fn repaired_as_said(pair: &mut Pair, plant: Plant) -> Result<()> {
    let (code, said) = converge(&pair.replica, &["--repair", "--dry-run"]).await?;
    ensure!(code == 1, "{plant:?}: {said}");
    let by_rows = match plant {
        Plant::Value | Plant::MissingRow | Plant::ExtraRow | Plant::NegativeZero => true,
        Plant::IndexDropped | Plant::UserVersion | Plant::Sequence => false,
        // An index may be spoiled with the row, which only the repair itself finds out.
        Plant::PageByte => return corrected_by_repair(pair).await,
    };
    let expected = match by_rows {
        true => "a repair of n2 fetches 1 row of plants",
        false => "a repair of n2 copies the whole database",
    };
    ensure!(said.contains(expected), "{plant:?}: {said}");
    corrected_by_repair(pair).await?;
    let copied = pair.replica.log().contains("a snapshot was installed");
    ensure!(copied != by_rows, "{plant:?}: {}", pair.replica.log_tail());
    Ok(())
}

async fn corrected_by_repair(pair: &mut Pair) -> Result<()> {
    let (code, text) = converge(&pair.replica, &["--repair"]).await?;
    ensure!(code == 0, "repair exits with {code}: {text}");
    pair.replica.wait_ready(READY_LIMIT).await?;
    let (code, text) = converge(&pair.replica, &[]).await?;
    ensure!(
        code == 0,
        "converge exits with {code} after the repair: {text}"
    );
    Ok(())
}

async fn planted_while_stopped(plant: Plant) -> Result<Pair> {
    let mut pair = Pair::start(&Plant::garden(), &[]).await?;
    pair.replica.stop()?;
    plant.plant(&pair.replica.options().data_dir)?;
    pair.replica.spawn()?;
    never_ready_while_diverging(&mut pair.replica).await?;
    named_by_converge(&pair.replica, plant).await?;
    Ok(pair)
}

#[tokio::test]
async fn a_value_planted_on_the_stopped_replica_keeps_it_unready_and_is_named() -> Result<()> {
    planted_while_stopped(Plant::Value).await?;
    Ok(())
}

#[tokio::test]
async fn a_value_planted_under_a_running_replica_is_found_within_a_pass() -> Result<()> {
    planted_while_running(Plant::Value).await
}

#[tokio::test]
async fn a_page_that_earlier_passes_have_read_is_read_again_on_either_side() -> Result<()> {
    for on_primary in [false, true] {
        let mut pair = Pair::start(&Plant::garden(), &[NO_CHECKSUMS]).await?;
        for node in [&mut pair.primary, &mut pair.replica] {
            node.stop_in_order()?;
            node.spawn()?;
            node.wait_well(READY_LIMIT).await?;
        }
        for _ in 0..3 {
            let (code, text) = converge(&pair.replica, &[]).await?;
            ensure!(code == 0, "{text}");
        }
        let node = if on_primary {
            &pair.primary
        } else {
            &pair.replica
        };
        Plant::NegativeZero.plant_under_running(&node.options().data_dir)?;
        named_by_converge(&pair.replica, Plant::NegativeZero).await?;
    }
    Ok(())
}

#[tokio::test]
async fn every_difference_planted_while_stopped_is_found_named_and_repaired() -> Result<()> {
    each_kind(|plant| async move {
        let mut pair = planted_while_stopped(plant).await?;
        repaired_as_said(&mut pair, plant).await?;
        pair.stop_and_compare()
    })
    .await
}

#[tokio::test]
async fn every_difference_planted_under_a_running_replica_is_found_within_a_pass() -> Result<()> {
    each_kind(planted_while_running).await
}

/// All kinds at the same time, each on a pair of its own: they mostly wait.
async fn each_kind<F>(test: impl Fn(Plant) -> F) -> Result<()>
where
    F: Future<Output = Result<()>> + Send + 'static,
{
    let mut tests = JoinSet::new();
    for plant in Plant::ALL {
        let test = test(plant);
        tests.spawn(async move { test.await.with_context(|| format!("{plant:?}")) });
    }
    tests.join_all().await.into_iter().collect()
}

async fn planted_while_running(plant: Plant) -> Result<()> {
    let mut pair = Pair::start(&Plant::garden(), &["--proof-renewal", "1s", NO_CHECKSUMS]).await?;
    // Stopped in order, so that everything is in the pages and nothing in the log.
    pair.replica.stop()?;
    pair.replica.spawn()?;
    pair.replica.wait_ready(READY_LIMIT).await?;
    plant.plant_under_running(&pair.replica.options().data_dir)?;
    let planted = Instant::now();
    pair.replica.wait_unready(DEADLINE).await?;
    println!(
        "{plant:?}: found after {:.1} s",
        planted.elapsed().as_secs_f64()
    );
    never_ready_while_diverging(&mut pair.replica).await?;
    named_by_converge(&pair.replica, plant).await?;
    corrected_by_repair(&mut pair).await?;
    pair.stop_and_compare()
}

#[tokio::test]
async fn converge_does_not_wait_for_a_replica_that_left_before_its_pass_began() -> Result<()> {
    let mut pair = Pair::start(&Plant::garden(), &[]).await?;
    // Its verdict must not stand for both.
    let dir = tidegate_e2e::scratch()?;
    let mut equal = Node::start(NodeOptions::replica_of(
        pair.primary.options(),
        "n3",
        dir.path(),
    )?)?;
    equal.wait_ready(READY_LIMIT).await?;
    signal(pair.replica.pid().context("it runs")?, "STOP")?;
    // The second waits behind the pass of the first.
    let after = |ms| tokio::time::sleep(Duration::from_millis(ms));
    let (first, second, killed) = tokio::join!(
        converge(&pair.primary, &[]),
        async {
            after(700).await;
            converge(&pair.primary, &[]).await
        },
        async {
            after(1400).await;
            pair.replica.kill()
        },
    );
    killed?;
    for (code, text) in [first?, second?] {
        ensure!(code == 2 && text.contains("inconclusive"), "{code}: {text}");
    }
    Ok(())
}
