//! When a node is ready, and what it says when it is not.

use super::*;
use crate::status::BackupStatus;
use crate::status::{ControlStatus, Lag, LinkStatus, MemberStatus, Probes, Proof};

fn primary() -> NodeStatus {
    let tested = || Probe::now(Ok("fine".into()));
    let mut status = NodeStatus::starting("n1", "c");
    status.started = true;
    status.role = Role::Primary;
    status.state = State::Ready;
    status.disk.free_bytes = 1 << 40;
    status.probes = Probes {
        engine_read: tested(),
        engine_write: tested(),
        capture: tested(),
    };
    status
}

fn replica() -> NodeStatus {
    let now = Instant::now();
    let mut status = primary();
    status.role = Role::Replica;
    status.link = Some(LinkStatus {
        peer: "http://n1:9070".into(),
        attached: true,
        heartbeat: now,
        connects: 1,
        failures: 0,
        snapshots: 0,
        rejoins: 0,
        transfer: None,
        taken: Default::default(),
        error: None,
    });
    status.lag = Some(Lag::default());
    status.proof = Some(Proof {
        verdict: Verdict::Equal,
        at_seq: 5,
        at: now,
        detail: String::new(),
        rows: 0,
        differing: Vec::new(),
        repair: None,
    });
    status
}

fn failing(status: &NodeStatus, now: Instant) -> Vec<&'static str> {
    checks(status, &Bounds::default(), now)
        .into_iter()
        .filter(|check| check.outcome.is_err())
        .map(|check| check.name)
        .collect()
}

#[test]
fn a_healthy_primary_and_a_proven_replica_are_ready() {
    let now = Instant::now();
    assert_eq!(failing(&primary(), now), [""; 0]);
    assert_eq!(failing(&replica(), now), [""; 0]);
}

#[test]
fn a_node_that_has_just_started_is_not() {
    let status = NodeStatus::starting("n1", "c");
    let failing = failing(&status, Instant::now());
    assert!(failing.contains(&"engine_read") && failing.contains(&"role"));
}

#[test]
fn a_member_that_came_back_empty_is_ready_when_its_former_self_has_gone() {
    let member = |votes| MemberStatus {
        node: "n1".to_owned(),
        url: String::new(),
        is_witness: false,
        votes,
        coordinates: false,
        leads: false,
        in_sync: false,
        probed: None,
    };
    let among = |members| {
        let mut status = replica();
        status.control = Some(ControlStatus {
            epoch: 1,
            members,
            withheld: None,
            lease: None,
            waits_for_only: None,
            asked: Default::default(),
            ack: 0,
        });
        failing(&status, Instant::now())
    };
    assert_eq!(among(vec![member(true), member(false)]), ["role"]);
    assert_eq!(among(vec![member(true)]), [""; 0]);
}

#[test]
fn a_missing_proof_number_or_stream_fails() {
    let now = Instant::now();
    let mut status = replica();
    status.proof = None;
    assert_eq!(failing(&status, now), ["convergence"]);
    let mut status = replica();
    status.lag = None;
    assert_eq!(failing(&status, now), ["lag"]);
    let mut status = replica();
    status.link = None;
    assert_eq!(failing(&status, now), ["link"]);
}

#[test]
fn doubt_difference_and_age_fail_the_convergence_check() {
    let now = Instant::now();
    for verdict in [Verdict::Diverged, Verdict::Inconclusive, Verdict::Running] {
        let mut status = replica();
        status.proof.as_mut().expect("set").verdict = verdict;
        assert_eq!(failing(&status, now), ["convergence"]);
    }
    let status = replica();
    let later = now + Duration::from_secs(25 * 3600);
    assert!(failing(&status, later).contains(&"convergence"));
}

#[test]
fn silence_fails_the_link_and_the_probes_but_not_at_once() {
    let status = replica();
    let now = Instant::now();
    assert_eq!(failing(&status, now + Duration::from_secs(4)), [""; 0]);
    assert_eq!(failing(&status, now + Duration::from_secs(7)), ["link"]);
    assert!(alive(&status, now + Duration::from_secs(50)).is_ok());
    assert!(alive(&status, now + Duration::from_secs(70)).is_err());
}

#[test]
fn a_stream_that_ended_fails_the_link_as_late_as_silence_does() {
    let mut status = replica();
    let now = Instant::now();
    let link = status.link.as_mut().expect("set");
    link.attached = false;
    assert_eq!(failing(&status, now + Duration::from_secs(4)), [""; 0]);
    assert_eq!(failing(&status, now + Duration::from_secs(7)), ["link"]);
    status.link.as_mut().expect("set").connects = 0;
    assert_eq!(failing(&status, now), ["link"]);
}

#[test]
fn lag_bounds_have_three_units_and_include_their_limit() {
    assert_eq!(LagBound::parse("5s"), Some(LagBound::Seconds(5.0)));
    assert_eq!(LagBound::parse("250ms"), Some(LagBound::Seconds(0.25)));
    assert_eq!(LagBound::parse("500changes"), Some(LagBound::Changes(500)));
    assert_eq!(LagBound::parse("16MB"), Some(LagBound::Bytes(16_000_000)));
    assert_eq!(LagBound::parse("1m30s"), Some(LagBound::Seconds(90.0)));
    assert_eq!(LagBound::parse("16m"), Some(LagBound::Seconds(960.0)));
    assert_eq!(LagBound::parse("16M"), Some(LagBound::Bytes(16_000_000)));
    assert_eq!(LagBound::parse("1Mi"), Some(LagBound::Bytes(1 << 20)));
    assert_eq!(LagBound::parse("16"), None);
    assert_eq!(LagBound::parse("many"), None);
    assert!(LagBound::Changes(0).admits(&Lag::default()));
    let mut status = replica();
    status.lag = Some(Lag {
        changes: 9,
        ..Lag::default()
    });
    assert!(lag_check(&status, LagBound::Changes(9)).outcome.is_ok());
    assert!(lag_check(&status, LagBound::Changes(8)).outcome.is_err());
}

#[test]
fn verbose_text_looks_as_in_kubernetes() {
    let checks = [
        Check {
            name: "disk",
            outcome: Ok("12 MiB free".into()),
        },
        Check {
            name: "link",
            outcome: Err("no stream yet".into()),
        },
    ];
    let text = "[+]disk ok: 12 MiB free\n[-]link failed: no stream yet\nreadyz check failed\n";
    assert_eq!(verbose(&checks, "readyz", false), text);
}

fn follower(from_seq: u64, state: SlotState) -> ReplicaStatus {
    ReplicaStatus {
        node: "n2".into(),
        state: State::Disconnected,
        reason: crate::status::Reason::Network,
        received_seq: from_seq,
        applied_seq: from_seq,
        lag: Lag::default(),
        heartbeat: Instant::now(),
        proof: None,
        ready: false,
        passes: Default::default(),
        pass_rows: None,
        sent: (0, 0),
        slot: Some(crate::status::SlotStatus { state, from_seq }),
    }
}

#[test]
fn a_log_that_grows_for_a_replica_is_an_alarm_and_never_makes_the_primary_unready() {
    let now = Instant::now();
    let bounds = Bounds {
        log_keep_rows: 1_000,
        log_keep_age: Duration::from_secs(7_200),
        ..Bounds::default()
    };
    let alarm = |from, state, head, at| {
        let mut status = primary();
        status.head.seq = head;
        status.replicas = vec![follower(from, state)];
        let checks = checks(&status, &bounds, at);
        // The probes of this status grow old, the alarm is looked at alone.
        let check = checks.into_iter().find(|c| c.name == "log_retention");
        let check = check.expect("a check");
        assert!(check.passes());
        check.outcome.is_err()
    };
    let active = SlotState::Active;
    assert!(!alarm(500, active, 1_000, now));
    assert!(alarm(500, active, 1_001, now));
    assert!(alarm(1_000, SlotState::NeedsSnapshot, 1_000, now));
    let later = now + Duration::from_secs(3_700);
    assert!(alarm(999, active, 1_000, later));
    assert!(!alarm(1_000, active, 1_000, later), "it lacks nothing");
    let failing = [Check {
        name: "log_retention",
        outcome: Err("n2: away".into()),
    }];
    let text = "[-]log_retention failed (an alarm only): n2: away\nreadyz check passed\n";
    assert_eq!(verbose(&failing, "readyz", true), text);
}

#[test]
fn an_archive_that_stands_still_is_an_alarm_and_takes_no_node_out_of_service() {
    let now = Instant::now();
    let alarm = |still_since, problem: Option<&str>, at| {
        let mut status = primary();
        status.backup = Some(BackupStatus {
            writes: false,
            position: 7,
            recoverable_ms: 0,
            proven_ms: 0,
            still_since,
            problem: problem.map(str::to_owned),
        });
        let checks = checks(&status, &Bounds::default(), at);
        let check = checks.into_iter().find(|check| check.name == "backup");
        let check = check.expect("a check");
        assert!(check.passes());
        check.outcome.err()
    };
    let later = now + Duration::from_secs(601);
    assert_eq!(alarm(None, None, later), None, "it lacks nothing");
    assert_eq!(alarm(Some(now), None, now), None);
    let told = alarm(Some(now), None, later).expect("an alarm");
    assert!(told.contains("ends at 7"), "{told}");
    assert_eq!(alarm(None, Some("full"), now).as_deref(), Some("full"));
}
