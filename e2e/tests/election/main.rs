//! How members choose who leads, in a world of its own: a seed decides what is lost, delayed,
//! frozen, killed and rolled back, and every clock runs up to a tenth too fast or too slow. What
//! decides is the daemon's own code; the consensus is taken to keep its word. See [`world`].
//!
//! ```sh
//! TIDEGATE_SIM_SEEDS=5000 bash e2e/test -E 'binary(election)' --no-capture   # more seeds
//! TIDEGATE_SIM_SEED=31 bash e2e/test -E 'binary(election)' --no-capture      # one again
//! ```

mod invariants;
mod member;
mod world;

use world::{Flaw, Tally, World};

/// Seeds at every change: a few seconds.
const SEEDS: u64 = 200;

#[test]
fn members_with_wrong_clocks_choose_one_primary_at_a_time_that_holds_what_was_answered() {
    run_all(World::new);
}

#[test]
fn membership_changes_keep_one_primary_at_a_time_and_every_acknowledged_write() {
    if let Some(all) = run_all(World::changing) {
        assert!(all.voter_changes > 0 && all.removed > 0 && all.refused_changes > 0);
        assert!(all.partitions > 0 && all.discarded_lists > 0);
    }
}

#[test]
fn a_damaged_copy_loses_no_acknowledged_write_and_is_rebuilt() {
    if let Some(all) = run_all(World::damaging) {
        assert!(all.damaged > 0);
    }
}

#[test]
fn the_simulation_notices_planted_faults() {
    for (flaw, words) in [
        (Flaw::ReadReplicasAcknowledge, "without Answer"),
        (Flaw::FormerVoters, "all speak for the cluster"),
    ] {
        let noticed = (0..SEEDS).find_map(|seed| {
            let mut world = World::changing(seed);
            world.flaw = Some(flaw);
            let problem = world.run().err()?;
            problem.contains(words).then_some((seed, problem))
        });
        assert!(noticed.is_some(), "{flaw:?} goes unnoticed");
        println!("{flaw:?}: {noticed:?}");
    }
}

/// The sum of all seeds, unless only one is asked for.
fn run_all(world: fn(u64) -> World) -> Option<Tally> {
    if let Some(seed) = number("TIDEGATE_SIM_SEED") {
        println!("seed {seed}: {:?}", run(world(seed), seed, true));
        return None;
    }
    let seeds = number("TIDEGATE_SIM_SEEDS").unwrap_or(SEEDS);
    let mut all = Tally::default();
    let first = number("TIDEGATE_SIM_FIRST").unwrap_or(0);
    for seed in first..first + seeds {
        all.add(&run(world(seed), seed, false));
    }
    let hours = all.seconds as f64 / 3_600.0;
    println!("{seeds} schedules, {hours:.1} simulated hours: {all:?}");
    assert!(all.answered > 0 && all.epochs > seeds && all.in_sync_changes > 0);
    assert!(all.alone > 0 && all.alone < all.answered);
    assert!(all.cuts > 0 && all.crashes > 0 && all.freezes > 0);
    Some(all)
}

/// One world. Tells its story if it ends badly.
fn run(mut world: World, seed: u64, tells: bool) -> Tally {
    let outcome = world.run();
    if tells || outcome.is_err() {
        for line in &world.story {
            eprintln!("{line}");
        }
    }
    if let Err(problem) = outcome {
        panic!(
            "seed {seed}, {} ms: {problem}\nagain: TIDEGATE_SIM_SEED={seed} bash e2e/test -E \
             'binary(election)' --no-capture",
            world.now_ms
        );
    }
    Tally {
        seconds: world.now_ms / 1_000,
        ..world.tally
    }
}

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok()?.parse().ok()
}
