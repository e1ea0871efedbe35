//! The pair in a world of its own: no threads, no sockets, no disk, no clock; a seed decides
//! what happens when. See [`world`].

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
use tidegate_e2e::sizes::{Seeds, expects_rare_cases, seeds, sized};
use world::World;

#[test]
fn whatever_goes_wrong_nothing_is_lost_doubled_or_believed_too_early() {
    let mut all = Tally::default();
    for seed in chosen_seeds() {
        all.add(&run(seed));
    }
    println!("{:.1} simulated hours", all.seconds / 3_600.0);
    for (name, count) in all.counts() {
        println!("{count:>10} {name}");
        assert!(
            count > 0 || !expects_every_event(),
            "{name}: nothing of it happened"
        );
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
            tell(&world);
            std::panic::resume_unwind(panic);
        }
    };
    tell(&world);
    panic!("seed {seed}, turn {}: {problem}", world.tally.turns);
}

fn tell(world: &World) {
    for line in &world.story {
        eprintln!("{line}");
    }
}

fn chosen_seeds() -> Seeds {
    seeds(0, sized(16, 100, 2_000))
}

fn expects_every_event() -> bool {
    sized(false, true, true) && expects_rare_cases()
}
