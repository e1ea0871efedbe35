//! The pair in a world of its own: no threads, no sockets, no disk, no clock; a seed decides
//! what happens when. See [`world`].
//!
//! ```sh
//! TIDEGATE_SIM_SEEDS=5000 bash e2e/test -E 'binary(simulation)' --no-capture   # more seeds
//! TIDEGATE_SIM_SEED=31 bash e2e/test -E 'binary(simulation)' --no-capture      # one again
//! ```

mod client;
mod database;
mod invariants;
mod many;
mod network;
mod overlap;
mod primary;
mod replica;
mod shards;
mod tally;
mod world;

use std::panic::{AssertUnwindSafe, catch_unwind};
use tally::Tally;
use world::World;

/// Seeds at every change: a few seconds.
const SEEDS: u64 = 100;

#[test]
fn whatever_goes_wrong_nothing_is_lost_doubled_or_believed_too_early() {
    if let Some(seed) = number("TIDEGATE_SIM_SEED") {
        println!("seed {seed}: {:?}", run(seed));
        return;
    }
    let seeds = number("TIDEGATE_SIM_SEEDS").unwrap_or(SEEDS);
    let first = number("TIDEGATE_SIM_FIRST").unwrap_or(0);
    let mut all = Tally::default();
    for seed in first..first + seeds {
        all.add(&run(seed));
    }
    println!(
        "{seeds} schedules, {:.1} simulated hours",
        all.seconds / 3_600.0
    );
    for (name, count) in all.counts() {
        println!("{count:>10} {name}");
        assert!(count > 0 || seeds < SEEDS, "{name}: nothing of it happened");
    }
}

/// One world. Tells its story if it ends badly.
fn run(seed: u64) -> Tally {
    let mut world = World::new(seed);
    let outcome = catch_unwind(AssertUnwindSafe(|| world.run()));
    let problem = match outcome {
        Ok(Ok(())) => return world.tally(),
        Ok(Err(problem)) => problem,
        Err(panic) => {
            tell(&world, seed);
            std::panic::resume_unwind(panic);
        }
    };
    tell(&world, seed);
    panic!("seed {seed}, turn {}: {problem}", world.tally.turns);
}

fn tell(world: &World, seed: u64) {
    for line in &world.story {
        eprintln!("{line}");
    }
    eprintln!("again: TIDEGATE_SIM_SEED={seed} bash e2e/test -E 'binary(simulation)' --no-capture");
}

fn chosen_seeds() -> std::ops::Range<u64> {
    let first = number("TIDEGATE_SIM_FIRST").unwrap_or(0);
    match number("TIDEGATE_SIM_SEED") {
        Some(seed) => seed..seed + 1,
        None => first..first + number("TIDEGATE_SIM_SEEDS").unwrap_or(SEEDS),
    }
}

fn number(variable: &str) -> Option<u64> {
    let text = std::env::var(variable).ok()?;
    Some(
        text.parse()
            .unwrap_or_else(|_| panic!("{variable} is not a number")),
    )
}
