//! Failover with many databases: an election compares only `default`, and must lose no write to any other.
//!
//! The in-sync set, the ballot and the ledger are the product's. Logs and streams are models, and a queue with delays
//! stands for Raft. There are no leases, so a deposed primary goes on until it hears of its successor.

mod abstention;
mod cluster;
mod member;
mod reign;

use std::collections::BTreeMap;

use cluster::{Cluster, EVENTS};
use reign::Mistake;

use crate::{chosen_seeds, expects_every_event};

/// A wrong rule must lose a write within so many.
const SEARCH_SEEDS: u64 = 200;

#[test]
fn no_failover_loses_a_write_to_any_database() {
    let mut counts = BTreeMap::from(EVENTS.map(|event| (event, 0)));
    for seed in chosen_seeds() {
        let mut cluster = Cluster::new(seed, None);
        if let Err(loss) = cluster.run() {
            panic!("{}\nseed {seed}: {loss}", cluster.story.join("\n"));
        }
        for event in cluster.events {
            *counts.entry(event).or_default() += 1;
        }
    }
    for (event, count) in counts {
        println!("{count:>10} {event}");
        assert!(count > 0 || !expects_every_event(), "no {event}");
    }
}

#[test]
fn each_wrong_rule_loses_a_write() {
    let is_missed = |mistake: &Mistake| {
        let lose = |seed| Some((seed, Cluster::new(seed, Some(*mistake)).run().err()?));
        let found = (0..SEARCH_SEEDS).find_map(lose);
        println!("{mistake:?}: {found:?}");
        found.is_none()
    };
    let missed: Vec<_> = Mistake::ALL.into_iter().filter(is_missed).collect();
    assert_eq!(missed, []);
}
