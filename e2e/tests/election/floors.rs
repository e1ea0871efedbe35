//! The rules of the voters' floor that the simulation does not reach.

use std::time::Instant;

use tidegate_control::control::ballot::{Ballot, Holding, Sealed};
use tidegate_control::control::floor::{Evidence, Floor};
use tidegate_control::control::quorum::{MemberId, Quorum};
use tidegate_control::control::state::State;

/// Member 1 of a trio has led in epoch 5 up to position 100, and is down. The others report this epoch and position.
fn election(reach: (u64, u64)) -> (Ballot, Evidence) {
    let mut ballot = Ballot {
        state: State {
            epoch: 5,
            primary: Some(1),
            in_sync: [1, 2, 3].into(),
            ack: 1,
            ..State::default()
        },
        quorum: Quorum::new(vec![[1, 2, 3].into()]),
        candidates: [1, 2, 3].map(|id| (id, format!("n{id}"))).into(),
        epoch: 9,
        wanted: None,
        accepts_loss: false,
        company: None,
        answers: [].into(),
    };
    let mut evidence = Evidence::default();
    evidence.members.clone_from(&ballot.candidates);
    evidence
        .floor
        .raise(&ballot.state, Some(100), Vec::new(), 1_000);
    for member in [2, 3] {
        let holding = Some(Holding {
            cluster: Some("c".to_owned()),
            reach,
            is_sound: true,
            is_fit: true,
            ack: 1,
            goes_on: false,
        });
        let sealed = Sealed {
            promised: 9,
            holds_until: Instant::now(),
            holding,
        };
        ballot.answers.insert(member, sealed);
        evidence.reports.entry(member).or_default().reach = reach;
    }
    (ballot, evidence)
}

/// Returns who leads, and whether a loss is recorded.
fn winner(ballot: &Ballot, evidence: &Evidence) -> Option<(MemberId, bool)> {
    let outcome = evidence.judge(ballot, Ballot::choose).ok()?;
    Some((outcome.choice.grant.primary, outcome.loss.is_some()))
}

#[test]
fn a_loss_that_was_granted_holds_up_no_later_election_and_is_still_recorded() {
    let (mut ballot, evidence) = election((5, 60));
    assert_eq!(winner(&ballot, &evidence), None);
    (ballot.state.epoch, ballot.state.reach) = (6, (5, 100));
    assert_eq!(winner(&ballot, &evidence), None);
    ballot.state.reach = (5, 60);
    assert_eq!(winner(&ballot, &evidence), Some((2, true)));
}

#[test]
fn a_floor_from_before_a_downgrade_or_a_recovery_does_no_harm() {
    let (mut ballot, mut evidence) = election((6, 61));
    (ballot.state.epoch, ballot.state.reach) = (6, (5, 60));
    evidence.reports.entry(2).or_default().lacks_named = true;
    assert_eq!(winner(&ballot, &evidence), Some((2, false)));

    let (mut ballot, evidence) = election((5, 60));
    ballot.state = State::default();
    ballot.candidates.remove(&1);
    assert_eq!(winner(&ballot, &evidence), Some((2, false)));
}

#[test]
fn a_member_that_skips_syncs_is_elected_after_a_power_cut() {
    let (ballot, mut evidence) = election((5, 60));
    evidence.reports.entry(3).or_default().skips_syncs = true;
    assert_eq!(winner(&ballot, &evidence), Some((2, true)));
}

#[test]
fn a_member_that_lacks_writes_of_named_databases_gives_way_and_leaves_the_set() {
    let (ballot, mut evidence) = election((5, 100));
    evidence.reports.entry(2).or_default().lacks_named = true;
    let outcome = evidence.judge(&ballot, Ballot::choose).unwrap();
    assert_eq!(outcome.choice.grant.in_sync, [3].into());
    assert_eq!(winner(&ballot, &evidence), Some((3, false)));
    evidence.reports.entry(3).or_default().lacks_named = true;
    assert_eq!(winner(&ballot, &evidence), None);
}

#[test]
fn the_floor_of_an_epoch_that_recurs_replaces_the_first_one() {
    let (mut ballot, mut evidence) = election((5, 60));
    let (first, mut second) = (evidence.floor.clone(), Floor::default());
    second.raise(&ballot.state, Some(60), Vec::new(), 2_000);
    evidence.floor.merge(&second);
    evidence.floor.merge(&first);
    assert_eq!(winner(&ballot, &evidence), Some((2, false)));
    // What a primary acknowledges alone does not raise it.
    (ballot.state.epoch, ballot.state.ack) = (6, 0);
    second.raise(&ballot.state, Some(90), Vec::new(), 3_000);
    assert_eq!(second.reach, (5, 60));
}
