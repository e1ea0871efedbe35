//! What a node says of itself and of its replicas.

use serde_json::json;
use tidegate_engine::progress::Step;
use tidegate_replica::source::transfer::TransferProgress;

use super::*;
use crate::status::readiness;

#[test]
fn a_replica_enters_at_the_narrow_bound_and_leaves_at_the_wide_one_after_a_while() {
    let bounds = LagBounds::default();
    let mut near = Hysteresis::default();
    let start = Instant::now();
    let at = |ms| start + Duration::from_millis(ms);
    let lag = |ms| Some(Duration::from_millis(ms));
    assert!(!near.admit(None, &bounds, at(0)), "never heard is not near");
    assert!(!near.admit(lag(1_001), &bounds, at(0)));
    assert!(near.admit(lag(1_000), &bounds, at(0)));
    assert!(near.admit(lag(5_000), &bounds, at(10)));
    assert!(
        near.admit(lag(5_001), &bounds, at(20)),
        "it is held for a while"
    );
    assert!(near.admit(lag(900), &bounds, at(1_000)), "and recovers");
    assert!(near.admit(lag(5_500), &bounds, at(2_000)));
    assert!(near.admit(lag(5_500), &bounds, at(3_499)));
    assert!(!near.admit(lag(5_500), &bounds, at(3_500)));
    assert!(
        !near.admit(lag(2_000), &bounds, at(4_001)),
        "the narrow bound again"
    );
}

#[test]
fn a_replica_that_finds_itself_far_behind_is_not_held_for_a_while_more() {
    let bounds = LagBounds::default();
    let (mut near, now) = (Hysteresis::default(), Instant::now());
    assert!(near.admit(Some(Duration::ZERO), &bounds, now));
    let after_standing_still = Some(Duration::from_secs(10));
    assert!(!near.admit(after_standing_still, &bounds, now + Duration::from_secs(10)));
}

#[test]
fn doubt_is_not_readiness() {
    let mut state = FollowerState::starting();
    state.phase = Phase::Following;
    state.heard = Some(Instant::now());
    assert_eq!(state_of(&state, None, true).0, State::Verifying);
    let proof = |verdict| Proof {
        verdict,
        at_seq: 1,
        at: Instant::now(),
        detail: String::new(),
        rows: 0,
        differing: Vec::new(),
        repair: None,
    };
    let with = |verdict| state_of(&state, Some(&proof(verdict)), true).0;
    assert_eq!(with(Verdict::Inconclusive), State::Verifying);
    assert_eq!(with(Verdict::Running), State::Verifying);
    assert_eq!(with(Verdict::Diverged), State::Diverged);
    assert_eq!(with(Verdict::Equal), State::Ready);
    let far = state_of(&state, Some(&proof(Verdict::Equal)), false).0;
    assert_eq!(far, State::Lagging);
}

#[test]
fn a_pass_that_broke_off_leaves_every_table_in_doubt() {
    let mut report = PassReport::of(proof::Verdict::Diverged, Instant::now());
    assert!(differing_tables(&report).is_empty());
    report.why = "table t was not compared completely".to_owned();
    assert_eq!(differing_tables(&report), [""]);
}

#[test]
fn a_lost_source_is_a_silent_one_and_ends_readiness_when_it_is_a_lag() {
    let bounds = LagBounds::default();
    let start = Instant::now();
    let mut state = FollowerState::starting();
    state.phase = Phase::Connecting;
    let mut near = Hysteresis::default();
    let lag = |state: &FollowerState, ms| {
        let now = start + Duration::from_millis(ms);
        (state.lag(now, bounds.silence), now)
    };
    let (never_heard, now) = lag(&state, 0);
    assert!(!near.admit(never_heard, &bounds, now));
    state.heard = Some(start);
    let proof = Proof {
        verdict: Verdict::Equal,
        at_seq: 1,
        at: start,
        detail: String::new(),
        rows: 0,
        differing: Vec::new(),
        repair: None,
    };
    let mut at = |ms| {
        let (lag, now) = lag(&state, ms);
        let near = near.admit(lag, &bounds, now);
        state_of(&state, Some(&proof), near).0
    };
    assert_eq!(at(100), State::Ready);
    assert_eq!(at(5_000), State::Ready);
    assert_eq!(at(5_100), State::Ready, "it is held for a while");
    assert_eq!(at(7_100), State::CatchingUp);
    assert_eq!(state_of(&state, None, true).0, State::CatchingUp);
}

#[test]
fn a_snapshot_on_its_way_says_how_far_it_is() {
    let (mut state, now) = (FollowerState::starting(), Instant::now());
    state.phase = Phase::Snapshotting;
    state.note_transfer(TransferProgress {
        bytes: 250_000_000,
        expected: 1_000_000_000,
        step: Step::Copying,
        took: Duration::from_secs(2),
    });
    let mut status = NodeStatus::starting("n2", "shop");
    let bounds = LagBounds::default();
    of_follower(&mut status, &state, "http://n1:9070", false, &bounds, now);
    let told = "receiving a snapshot: copying 250 of 1000 MB, 125 MB/s, 6 s left";
    assert_eq!(status.detail, told);
    let checks = readiness::checks(&status, &readiness::Bounds::default(), now);
    let link = checks.iter().find(|check| check.name == "link");
    let why = link.and_then(|link| link.outcome.clone().err());
    assert_eq!(why, Some(format!("not attached to http://n1:9070: {told}")));
    let shown = &json!(status.body())["link"]["transfer"];
    assert_eq!(
        (&shown["step"], &shown["seconds_left"]),
        (&json!("copying"), &json!(6.0))
    );
}
