//! Every row of the table at the head of `meeting`, from both sides where there are two.

use std::time::Instant;

use tidegate_replica::source::service::Met;
use tidegate_replica::wire::Description;

use super::*;
use crate::roles::peers::testing::{self, CLUSTER, Openings, standing};

fn own(openings: &Openings<'_>, seq: u64) -> Own {
    testing::own("n1", openings, seq)
}

fn peer(node: &str, role: &str, openings: &Openings<'_>, seq: u64) -> Description {
    testing::peer(node, role, "ready", standing(openings, seq))
}

fn seen(peers: Vec<Description>) -> Sightings {
    testing::seen(peers.into_iter().map(|peer| (peer, true)).collect())
}

fn verdict(own: &Own, peer: Description) -> Verdict {
    judge(own, &seen(vec![peer])).verdict
}

#[test]
fn a_replica_that_is_caught_up_behind_or_away_speaks_against_nothing() {
    let own = own(&[(1, 1, 1, "n1"), (1, 2, 9, "n1")], 20);
    for (openings, seq) in [
        (vec![], 0),
        (vec![(1, 1, 1, "n1")], 5),
        (vec![(1, 1, 1, "n1"), (1, 2, 9, "n1")], 20),
    ] {
        assert_eq!(
            verdict(&own, peer("n2", "replica", &openings, seq)),
            Verdict::Free
        );
    }
    let silent = Sightings::of(&[("n2".into(), "http://n2:9070".into())], None);
    assert_eq!(judge(&own, &silent), Findings::default());
}

#[test]
fn two_nodes_that_opened_one_epoch_are_in_conflict_and_say_the_same() {
    let shared = (1, 1, 1, "n3");
    let (left, right) = ([shared, (2, 2, 10, "n1")], [shared, (2, 3, 12, "n2")]);
    let ours = verdict(&own(&left, 15), peer("n2", "primary", &right, 14));
    let Verdict::Conflict(objection) = &ours else {
        panic!("{ours:?}");
    };
    for word in [
        "n1 (at 10)",
        "n2 (at 12)",
        "epoch 2",
        "Decide which node's data to keep",
    ] {
        assert!(objection.text.contains(word), "{word}: {}", objection.text);
    }
    let mut other = own(&right, 14);
    other.node = NodeId::new("n2").unwrap();
    let theirs = verdict(&other, peer("n1", "primary", &left, 15));
    let Verdict::Conflict(theirs) = &theirs else {
        panic!("{theirs:?}");
    };
    let before_self = |text: &str| text.split("(this is").next().unwrap().to_owned();
    assert_eq!(before_self(&theirs.text), before_self(&objection.text));
    // Their replica carries the same evidence.
    let follower = verdict(&own(&left, 15), peer("n4", "replica", &right, 14));
    assert!(matches!(follower, Verdict::Conflict(_)));
}

#[test]
fn a_later_epoch_from_any_peer_fences_and_names_the_primary() {
    let own = own(&[(1, 1, 1, "n1")], 9);
    let later = [(1, 1, 1, "n1"), (2, 2, 8, "n2")];
    for role in ["primary", "replica"] {
        let found = verdict(&own, peer("n3", role, &later, 9));
        let Verdict::Fenced(objection) = &found else {
            panic!("{found:?}");
        };
        assert_eq!(
            (objection.leader.as_str(), objection.epoch.get()),
            ("n2", 2)
        );
        assert!(
            objection.text.contains("n2 is the primary in epoch 2"),
            "{}",
            objection.text
        );
    }
}

#[test]
fn an_earlier_epoch_is_the_others_problem() {
    let own = own(&[(1, 1, 1, "n2"), (2, 2, 8, "n1")], 9);
    let earlier = peer("n2", "primary", &[(1, 1, 1, "n2"), (1, 3, 8, "n2")], 99);
    let findings = judge(&own, &seen(vec![earlier]));
    assert_eq!((findings.verdict, findings.leader), (Verdict::Free, None));
}

#[test]
fn a_node_that_lost_what_others_hold_was_rolled_back() {
    let own = own(&[(1, 1, 1, "n1"), (1, 5, 7, "n1")], 9);
    // Later positions under the same opening, a later opening of its own, and its own opening
    // again from a backup.
    for openings in [
        vec![(1, 1, 1, "n1"), (1, 5, 7, "n1")],
        vec![(1, 1, 1, "n1"), (1, 5, 7, "n1"), (1, 6, 12, "n1")],
        vec![(1, 1, 1, "n1"), (1, 2, 6, "n1")],
    ] {
        let found = verdict(&own, peer("n2", "replica", &openings, 14));
        assert!(matches!(found, Verdict::RolledBack(_)), "{found:?}");
    }
}

#[test]
fn what_was_pruned_away_proves_nothing() {
    let own = own(&[(1, 4, 50, "n1"), (1, 5, 60, "n1")], 70);
    let old = peer("n2", "replica", &[(1, 1, 1, "n1"), (1, 2, 20, "n1")], 30);
    assert_eq!(verdict(&own, old), Verdict::Free);
}

#[test]
fn another_cluster_is_told_and_left_alone_unless_it_leads() {
    let own = own(&[(2, 1, 1, "n1")], 9);
    let stranger = |role: &str, epoch| {
        let mut stranger = peer("n2", role, &[(epoch, 2, 3, "n2")], 99);
        stranger.cluster = Some(ClusterId::from_bytes([8; 16]));
        judge(&own, &seen(vec![stranger]))
    };
    for (role, epoch) in [("replica", 7), ("replica", 2), ("primary", 1)] {
        let findings = stranger(role, epoch);
        assert_eq!(
            (&findings.verdict, &findings.leader),
            (&Verdict::Free, &None)
        );
        let problem = &findings.problems[0].1;
        assert!(problem.contains("another cluster"), "{problem}");
    }
    for epoch in [2, 7] {
        let findings = stranger("primary", epoch);
        let Verdict::Conflict(objection) = &findings.verdict else {
            panic!("{findings:?}");
        };
        assert!(
            objection.text.contains("two clusters: n1 "),
            "{}",
            objection.text
        );
        assert_eq!(findings.leader, None);
    }
}

#[test]
fn itself_and_its_own_name_are_told_apart() {
    let own = own(&[(1, 1, 1, "n1")], 9);
    let mut itself = peer("n1", "primary", &[(1, 1, 1, "n1")], 9);
    let twin = judge(&own, &seen(vec![itself.clone()]));
    assert!(twin.problems[0].1.contains("also named n1"), "{twin:?}");
    itself.boot = Some(own.boot);
    let findings = judge(&own, &seen(vec![itself]));
    assert!(
        findings.problems[0].1.contains("this node itself"),
        "{findings:?}"
    );
    assert_eq!(findings.data_elsewhere, None);
    assert_eq!(findings.leader, None);
}

#[test]
fn a_name_that_differs_from_the_configured_one_is_told() {
    let own = own(&[(1, 1, 1, "n1")], 9);
    let mut seen = seen(vec![peer("n2", "replica", &[], 0)]);
    seen.peers.values_mut().next().unwrap().name = Some("n3".to_owned());
    let problem = &judge(&own, &seen).problems[0].1;
    assert!(problem.contains("has the node.id n2, not n3"), "{problem}");
}

#[test]
fn an_empty_node_sees_that_data_is_elsewhere_but_only_where_it_is_known() {
    let empty = own(&[], 0);
    let mut holder = peer("n2", "replica", &[(1, 1, 1, "n3")], 9);
    let found = judge(&empty, &seen(vec![holder.clone()])).data_elsewhere;
    assert!(found.is_some_and(|text| text.contains("n2 at http://n2:9070")));
    assert_eq!(
        judge(&empty, &seen(vec![peer("n2", "replica", &[], 0)])).data_elsewhere,
        None
    );
    holder.is_open = false;
    assert_eq!(judge(&empty, &seen(vec![holder])).data_elsewhere, None);
}

#[test]
fn the_leader_is_the_primary_of_the_highest_epoch_that_takes_writes() {
    let own = own(&[(1, 1, 1, "n2")], 9);
    let old = peer("n2", "primary", &[(1, 1, 1, "n2")], 9);
    let new = peer("n3", "primary", &[(1, 1, 1, "n2"), (2, 2, 10, "n3")], 12);
    let leader = |peers| judge(&own, &seen(peers)).leader.map(|l| l.node.to_string());
    assert_eq!(leader(vec![old.clone()]).as_deref(), Some("n2"));
    assert_eq!(
        leader(vec![old.clone(), new.clone()]).as_deref(),
        Some("n3")
    );
    for state in ["fenced", "config_conflict"] {
        let mut stopped = new.clone();
        stopped.state = state.to_owned();
        assert_eq!(leader(vec![stopped]), None, "{state}");
    }
    assert_eq!(
        leader(vec![peer("n3", "replica", &[(1, 1, 1, "n2")], 9)]),
        None
    );
    // An empty node follows the node that leads.
    let empty = Own {
        standing: Standing {
            cluster: None,
            history: History::default(),
            seq: Seq::ZERO,
        },
        ..own
    };
    let leader = judge(&empty, &seen(vec![old])).leader;
    assert_eq!(leader.map(|l| l.url).as_deref(), Some("http://n2:9070"));
}

#[test]
fn a_follower_that_was_turned_away_is_evidence_too() {
    let own = own(&[(1, 1, 1, "n1")], 9);
    let met = Met {
        node: NodeId::new("n3").unwrap(),
        standing: Standing {
            cluster: Some(ClusterId::from_bytes(CLUSTER)),
            history: standing(&[(1, 1, 1, "n1"), (2, 2, 8, "n2")], 0).history,
            seq: Seq::new(9),
        },
        url: None,
    };
    let seen = Sightings {
        met: Some(met),
        ..Sightings::default()
    };
    assert!(matches!(judge(&own, &seen).verdict, Verdict::Fenced(_)));
}

#[test]
fn a_primary_names_who_takes_writes_beside_it() {
    let later = [(1, 1, 1, "n1"), (2, 2, 8, "n2")];
    let mut own = own(&later, 12);
    own.node = NodeId::new("n2").unwrap();
    let of = |own: &Own, state: &str| {
        let replaced = testing::peer("n1", "primary", state, standing(&[(1, 1, 1, "n1")], 9));
        judge(own, &seen(vec![replaced]))
    };
    assert!(
        of(&own, "ready").rivals.is_empty(),
        "it does not lead itself"
    );
    own.leads_since = Some(Instant::now());
    let findings = of(&own, "ready");
    assert_eq!(findings.rivals, ["http://n1:9070"]);
    let problem = &findings.problems[0].1;
    for words in [
        "n1 at http://n1:9070 also accepts writes, in epoch 1",
        "n2 is the primary in epoch 2",
    ] {
        assert!(problem.contains(words), "{problem}");
    }
    assert_eq!(findings.verdict, Verdict::Free);
    // It has heard of it by now.
    assert!(of(&own, "fenced").rivals.is_empty());
    // What it said before this node led is what it was then.
    let replaced = peer("n1", "primary", &[(1, 1, 1, "n1")], 9);
    let before = seen(vec![replaced]);
    own.leads_since = Some(Instant::now());
    assert!(judge(&own, &before).rivals.is_empty());
}

#[test]
fn of_two_that_lead_in_one_epoch_the_one_in_its_place_is_followed() {
    let own = own(&[(1, 1, 1, "n2")], 9);
    let both = seen(vec![
        peer("n3", "primary", &[(1, 1, 1, "n2")], 9),
        peer("n2", "primary", &[(1, 1, 1, "n2")], 9),
    ]);
    for misnamed in ["http://n2:9070", "http://n3:9070"] {
        let mut seen = both.clone();
        seen.peers.get_mut(misnamed).unwrap().name = Some("n4".to_owned());
        let leader = judge(&own, &seen).leader.unwrap();
        assert_ne!(leader.url, misnamed);
    }
}

#[test]
fn the_gravest_verdict_counts() {
    let own = own(&[(1, 1, 1, "n1"), (2, 2, 5, "n1")], 9);
    let rival = peer("n2", "primary", &[(1, 1, 1, "n1"), (2, 3, 5, "n2")], 9);
    let winner = peer("n3", "primary", &[(1, 1, 1, "n1"), (3, 4, 5, "n3")], 9);
    let both = judge(&own, &seen(vec![rival, winner])).verdict;
    assert!(
        matches!(both, Verdict::Fenced(ref o) if o.leader == "n3"),
        "{both:?}"
    );
}

#[test]
fn a_node_knows_enough_when_every_peer_has_said_what_it_holds() {
    let holder = own(&[(1, 1, 1, "n1")], 9);
    let silent = Sightings::of(&[("n2".into(), "http://n2:9070".into())], None);
    assert!(!knows_enough(&holder, &silent));
    assert!(knows_enough(&holder, &Sightings::default()), "a node alone");
    let mut closed = peer("n2", "unknown", &[], 0);
    closed.is_open = false;
    assert!(!knows_enough(&holder, &seen(vec![closed])));
    assert!(knows_enough(
        &holder,
        &seen(vec![peer("n2", "unknown", &[], 0)])
    ));
}

#[test]
fn of_two_empty_nodes_the_first_by_name_need_not_wait_for_the_other() {
    let named = |name: &str| Own {
        node: NodeId::new(name).unwrap(),
        ..own(&[], 0)
    };
    let undecided = |name| seen(vec![peer(name, "unknown", &[], 0)]);
    assert!(knows_enough(&named("n1"), &undecided("n2")));
    assert!(!knows_enough(&named("n2"), &undecided("n1")));
    let decided = seen(vec![peer("n1", "replica", &[], 0)]);
    assert!(knows_enough(&named("n2"), &decided));
}
