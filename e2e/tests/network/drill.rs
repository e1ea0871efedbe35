//! A short share of the drill. `storm drill` runs seed after seed.

use anyhow::Result;
use tidegate_e2e::lab::{self, Entered};
use tidegate_e2e::released::{FIFTH, FOURTH, Release};
use tidegate_e2e::skipped::skip;
use tidegate_e2e::storm::drill::{self, Dense, Plan, Tally};

fn play(seed: u64, plan: Plan) -> Result<()> {
    let (plan, mut tally) = (Plan { seed, ..plan }, Tally::default());
    if let Entered::Skipped(why) = lab::enter(|dir| drill::play(dir, &plan, &mut tally))? {
        skip(&why);
    }
    Ok(())
}

#[test]
fn three_members_keep_every_guarantee_through_faults_and_procedures() -> Result<()> {
    play(2, Plan::default())
}

#[test]
fn one_node_keeps_every_guarantee_through_faults_and_procedures() -> Result<()> {
    play(5, Plan::default())
}

#[test]
fn two_shards_keep_every_guarantee_through_moves_and_losses() -> Result<()> {
    let plan = Plan {
        has_shards: true,
        ..Plan::default()
    };
    play(52_143, plan)
}

#[test]
fn three_members_with_tls_keep_every_guarantee_through_a_rolling_update() -> Result<()> {
    rolling_update(FIFTH)
}

#[test]
fn three_members_keep_every_guarantee_through_an_update_from_the_fourth_release() -> Result<()> {
    rolling_update(FOURTH)
}

fn rolling_update(commit: &'static str) -> Result<()> {
    let Some(release) = Release::find(commit)? else {
        return Ok(());
    };
    let plan = Plan {
        from: Some(release.program),
        ..Plan::default()
    };
    play(4, plan)
}

#[test]
fn three_members_heal_each_damaged_copy_and_serve_no_wrong_value() -> Result<()> {
    let plan = Plan {
        dense: Some(Dense::Damages(4)),
        ..Plan::default()
    };
    play(1, plan)
}

#[test]
fn kills_and_power_cuts_are_never_taken_for_damage() -> Result<()> {
    let plan = Plan {
        dense: Some(Dense::Crashes(8)),
        ..Plan::default()
    };
    play(1, plan)
}
