//! How members choose who leads, in a world of its own: a seed decides what is lost, delayed,
//! frozen, killed and rolled back, and every clock runs up to a tenth too fast or too slow. What
//! decides is the daemon's own code; the consensus is taken to keep its word. See [`world`].
//!
//! With `TIDEGATE_TEST_TRACE=1`, a seed that passes prints its story too.

mod floors;
mod histories;
mod invariants;
mod member;
mod world;

use tidegate_e2e::sizes::{expects_rare_cases, seeds, sized};
use world::{Flaw, Tally, World};

/// A planted fault must be noticed within so many seeds.
const SEARCH_SEEDS: u64 = 500;
/// Few schedules lose a write that a voter remembers. This one does.
const LOSS_SEED: u64 = 226;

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
fn disks_that_go_back_lose_no_write_that_a_voter_remembers_and_a_member_holds() {
    if let Some(mut all) = run_all(World::going_back) {
        all.add(&run(World::going_back(LOSS_SEED), LOSS_SEED, false));
        assert!(all.gone_back > 0 && all.held_back > 0 && all.recorded_losses > 0);
    }
}

#[test]
fn the_simulation_notices_planted_faults() {
    // Each search begins at a seed that has shown the fault, and goes further only after a change of the model.
    for (flaw, words, first) in [
        (Flaw::ReadReplicasAcknowledge, "without Answer", 102),
        (Flaw::FormerVoters, "all speak for the cluster", 70),
        (Flaw::NoFloor, "while another member holds", 85),
        (Flaw::NoFloor, "is not recorded", LOSS_SEED),
        (Flaw::ReadersIgnored, "reads its own copy", 2),
        (Flaw::ReadersForgotten, "reads its own copy", 284),
    ] {
        let noticed = (first..first + SEARCH_SEEDS).find_map(|seed| {
            let mut world = match flaw {
                Flaw::NoFloor => World::going_back(seed),
                Flaw::ReadersIgnored | Flaw::ReadersForgotten => World::new(seed),
                _ => World::changing(seed),
            };
            world.flaw = Some(flaw);
            let problem = world.run().err()?;
            problem.contains(words).then_some((seed, problem))
        });
        assert!(noticed.is_some(), "{flaw:?} goes unnoticed");
        println!("{flaw:?}: {noticed:?}");
    }
}

/// Returns the sum of all seeds, if they are enough to produce every event.
fn run_all(world: fn(u64) -> World) -> Option<Tally> {
    let count = sized(16, 200, 1_000);
    let tells = std::env::var_os("TIDEGATE_TEST_TRACE").is_some();
    let mut all = Tally::default();
    for seed in seeds(0, count) {
        all.add(&run(world(seed), seed, tells));
    }
    let hours = all.seconds as f64 / 3_600.0;
    println!("{count} schedules, {hours:.1} simulated hours: {all:?}");
    if !sized(expects_rare_cases(), true, true) {
        return None;
    }
    assert!(all.answered > 0 && all.epochs > count && all.in_sync_changes > 0);
    assert!(all.alone > 0 && all.alone < all.answered);
    assert!(all.cuts > 0 && all.crashes > 0 && all.freezes > 0 && all.read_leases > 0);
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
        panic!("seed {seed}, {} ms: {problem}", world.now_ms);
    }
    Tally {
        seconds: world.now_ms / 1_000,
        ..world.tally
    }
}
