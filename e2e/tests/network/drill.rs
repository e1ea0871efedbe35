//! A short share of the drill. `storm drill` runs seed after seed.

use anyhow::Result;
use tidegate_e2e::lab::{self, Entered};
use tidegate_e2e::skipped::skip;
use tidegate_e2e::storm::drill;

fn play(seed: u64) -> Result<()> {
    if let Entered::Skipped(why) = lab::enter(|dir| drill::play(dir, seed, None))? {
        skip(&why);
    }
    Ok(())
}

#[test]
fn three_members_keep_every_guarantee_through_faults_and_procedures() -> Result<()> {
    play(2)
}

#[test]
fn one_node_keeps_every_guarantee_through_faults_and_procedures() -> Result<()> {
    play(5)
}
