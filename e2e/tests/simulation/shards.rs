//! The catalogs of two to four shards, which pass names to each other.
//!
//! The rules, the map and the view are the product's. Who calls whom is a model, and a database is a set of writes.
//! One disaster ends before the next begins, and a shard that was given up hears of that before it serves again.

mod calls;
mod checks;
mod disasters;
mod shard;
mod world;

use std::collections::BTreeMap;

use world::{EVENTS, Mistake, World};

use crate::{chosen_seeds, expects_every_event};

/// A wrong rule must do harm within so many.
const SEARCH_SEEDS: u64 = 1_000;

#[test]
fn a_database_has_one_owner_and_all_its_writes() {
    let mut counts = BTreeMap::from(EVENTS.map(|it| (it, 0)));
    for seed in chosen_seeds() {
        let mut world = World::new(seed, None);
        if let Err(error) = world.run() {
            panic!("{}\nseed {seed}: {error}", world.story.join("\n"));
        }
        for event in world.events {
            *counts.entry(event).or_default() += 1;
        }
    }
    for (event, count) in counts {
        println!("{count:>10} {event}");
        assert!(count > 0 || !expects_every_event(), "no {event}");
    }
}

#[test]
fn each_wrong_rule_is_caught() {
    for mistake in Mistake::ALL {
        let fail = |seed| {
            Some((
                seed,
                World::new(seed, Some(mistake)).run().err()?.to_string(),
            ))
        };
        let found = (0..SEARCH_SEEDS).find_map(fail);
        println!("{mistake:?}: {found:?}");
        assert!(found.is_some(), "{mistake:?} does no harm");
    }
}
