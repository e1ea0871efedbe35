//! A short share of the drill. `storm drill` runs seed after seed.

use std::path::Path;

use anyhow::Result;
use tidegate_e2e::lab::{self, Entered};
use tidegate_e2e::skipped::skip;
use tidegate_e2e::storm::drill;

fn play(how: fn(&Path, u64, Option<&Path>) -> Result<()>, seed: u64) -> Result<()> {
    if let Entered::Skipped(why) = lab::enter(|dir| how(dir, seed, None))? {
        skip(&why);
    }
    Ok(())
}

#[test]
fn three_members_keep_every_guarantee_through_faults_and_procedures() -> Result<()> {
    play(drill::play, 2)
}

#[test]
fn one_node_keeps_every_guarantee_through_faults_and_procedures() -> Result<()> {
    play(drill::play, 5)
}

#[test]
fn two_shards_keep_every_guarantee_through_moves_and_losses() -> Result<()> {
    play(drill::play_with_shards, 52_143)
}
