//! What a promotion would lose, and when it is refused.

use tidegate_engine::Seq;
use tidegate_replica::wire::Description;

use super::*;
use crate::roles::peers::testing::{self, Openings, peer, seen, standing};

/// The history that all nodes here share: n1 leads in epoch 1.
const SHARED: &Openings<'_> = &[(1, 1, 1, "n1")];

fn own(openings: &Openings<'_>, seq: u64) -> Own {
    testing::own("n2", openings, seq)
}

fn unheard() -> Known {
    Known {
        follower: Some(FollowerState::starting()),
        primary: None,
        committed_ms: 0,
        now_ms: 60_000,
    }
}

/// A follower of n1 that heard of this head.
fn heard(head: u64, commits_behind: u64) -> Known {
    let mut state = FollowerState::starting();
    state.heard = Some(Instant::now());
    state.head = Seq::new(head);
    state.head_committed_ms = 5_500;
    state.commits_behind = commits_behind;
    Known {
        follower: Some(state),
        primary: Some("n1".to_owned()),
        committed_ms: 5_000,
        now_ms: 60_000,
    }
}

fn judged(own: &Own, peers: Vec<(Description, bool)>, known: &Known) -> Result<Loss, String> {
    assess(own, &seen(peers), known, Instant::now())
}

#[test]
fn a_node_without_data_is_not_promoted() {
    let why = judged(&own(&[], 0), vec![], &heard(0, 0)).unwrap_err();
    assert!(why.contains("no data"), "{why}");
}

#[test]
fn nobody_is_promoted_beside_a_primary_that_answers() {
    let primary = |state| peer("n1", "primary", state, standing(SHARED, 20));
    let own = own(SHARED, 20);
    let why = judged(&own, vec![(primary("ready"), true)], &heard(20, 0)).unwrap_err();
    assert!(
        why.contains("n1 at http://n1:9070 is the primary") && why.contains("Stop it"),
        "{why}"
    );
    // One that is drained leads on; one that is silent, or was stopped by its history, does not.
    assert!(judged(&own, vec![(primary("draining"), true)], &heard(20, 0)).is_err());
    assert!(judged(&own, vec![(primary("ready"), false)], &heard(20, 0)).is_ok());
    assert!(
        judged(
            &own,
            vec![(primary("config_conflict"), true)],
            &heard(20, 0)
        )
        .is_ok()
    );
}

#[test]
fn a_node_that_has_seen_a_later_epoch_is_to_be_promoted_instead() {
    let later = standing(&[(1, 1, 1, "n1"), (2, 2, 21, "n3")], 25);
    let answers = vec![(peer("n4", "replica", "ready", later.clone()), true)];
    let why = judged(&own(SHARED, 20), answers, &heard(20, 0)).unwrap_err();
    assert!(why.contains("promote n4 instead"), "{why}");
    // If it is gone, nobody knows what was written in that epoch.
    let silent = vec![(peer("n4", "replica", "ready", later), false)];
    let loss = judged(&own(SHARED, 20), silent.clone(), &heard(20, 0)).unwrap();
    assert!(!loss.is_known);
    assert!(!loss.is_accepted(Some(Accept::Transactions(u64::MAX))));
    assert!(loss.is_accepted(Some(Accept::Any)));
    assert_eq!(next_epoch(&own(SHARED, 20), &seen(silent)), 3);
}

/// The old primary, which answers no more. Its writes waited for so many replicas.
fn silent(ack: u64) -> (Description, bool) {
    let mut primary = peer("n1", "primary", "ready", standing(SHARED, 20));
    primary.ack = ack;
    (primary, false)
}

#[test]
fn a_silent_primary_that_could_go_on_alone_leaves_the_loss_unknown_from_the_last_contact() {
    let own = own(SHARED, 20);
    let third = (peer("n3", "replica", "ready", standing(SHARED, 20)), false);
    for peers in [vec![], vec![silent(0)], vec![silent(1), third]] {
        let loss = judged(&own, peers, &heard(20, 0)).unwrap();
        assert!(!loss.is_accepted(Some(Accept::Transactions(u64::MAX))));
        assert!(loss.missing_since_ms.is_some_and(|ms| ms > 50_000));
        assert!(loss.text().contains("since 1970-01-01"), "{}", loss.text());
    }
    let behind = judged(&own, vec![silent(0)], &heard(27, 3)).unwrap();
    assert_eq!(behind.missing_since_ms, Some(5_000));
    assert!(!judged(&own, vec![silent(1)], &unheard()).unwrap().is_known);
    let demoted = peer("n1", "replica", "catching_up", standing(SHARED, 20));
    let loss = judged(&own, vec![(demoted, true)], &heard(20, 0)).unwrap();
    assert!(loss.is_none() && loss.missing_since_ms.is_none());
    let rolled_back = peer("n1", "primary", "config_conflict", standing(SHARED, 19));
    let loss = judged(&own, vec![(rolled_back, true)], &heard(20, 0)).unwrap();
    assert!(!loss.is_known);
}

#[test]
fn what_the_primary_was_heard_to_hold_must_be_accepted_by_its_number() {
    let own = own(SHARED, 20);
    let level = judged(&own, vec![silent(1)], &heard(20, 0)).unwrap();
    assert!(level.is_none() && level.is_accepted(None));
    let behind = judged(&own, vec![silent(1)], &heard(27, 3)).unwrap();
    assert_eq!((behind.changes, behind.transactions), (7, 3));
    assert!((behind.seconds - 0.5).abs() < 1e-9);
    for (accept, enough) in [
        (None, false),
        (Some(Accept::Transactions(2)), false),
        (Some(Accept::Transactions(3)), true),
        (Some(Accept::Any), true),
    ] {
        assert_eq!(behind.is_accepted(accept), enough, "{accept:?}");
    }
    assert!(
        behind
            .text()
            .contains("lost from n1: 3 or more transactions, 7 changes")
    );
    assert!(behind.advice().contains("--accept-loss 3"));
}

#[test]
fn never_having_heard_the_primary_is_not_losing_nothing() {
    let loss = judged(&own(SHARED, 20), vec![], &unheard()).unwrap();
    assert!(!loss.is_none() && !loss.is_accepted(Some(Accept::Transactions(9))));
    assert!(loss.advice().contains("--accept-loss any"));
    // The node that opened the epoch itself needs to have heard nobody.
    let own_epoch = own(&[(1, 1, 1, "n2")], 20);
    assert!(judged(&own_epoch, vec![], &unheard()).unwrap().is_none());
    // But a peer that is silent may have been promoted since.
    assert!(
        !judged(&own_epoch, vec![silent(0)], &unheard())
            .unwrap()
            .is_known
    );
}

#[test]
fn what_another_replica_holds_counts_as_lost() {
    let ahead = peer("n3", "replica", "catching_up", standing(SHARED, 26));
    let loss = judged(
        &own(SHARED, 20),
        vec![silent(2), (ahead, true)],
        &heard(20, 0),
    )
    .unwrap();
    assert_eq!((loss.changes, loss.holder.as_deref()), (6, Some("n3")));
    assert!(!loss.is_accepted(None) && loss.is_accepted(Some(Accept::Transactions(1))));
    let behind = peer("n3", "replica", "ready", standing(SHARED, 11));
    let loss = judged(
        &own(SHARED, 20),
        vec![silent(2), (behind, true)],
        &heard(20, 0),
    )
    .unwrap();
    assert!(loss.is_none(), "{loss:?}");
}

#[test]
fn the_other_side_of_a_conflict_loses_what_it_wrote_since_they_parted() {
    let ours = own(&[(1, 1, 1, "n1"), (2, 2, 21, "n2")], 30);
    let theirs = standing(&[(1, 1, 1, "n1"), (2, 3, 18, "n3")], 25);
    let other = peer("n3", "primary", "config_conflict", theirs);
    let loss = judged(&ours, vec![(other, true)], &unheard()).unwrap();
    assert_eq!((loss.changes, loss.holder.as_deref()), (8, Some("n3")));
    // What an earlier promotion gave up is not lost again.
    let old = peer("n1", "primary", "fenced", standing(SHARED, 40));
    let loss = judged(&ours, vec![(old, true)], &unheard()).unwrap();
    assert!(loss.is_none(), "{loss:?}");
}
