use super::super::losses::{Disaster, Rollback};
use super::super::testing::record;
use super::*;

fn write(key: u64, via: &str, epoch: u64) -> Record<Write> {
    let write = Write {
        key: key as i64,
        via: via.to_owned(),
        error: String::new(),
        position: Position::parse(&format!("c:{epoch}:{key}")),
    };
    record(write, Fate::Acknowledged, key)
}

fn epoch(first_seq: u64, why: &str) -> Epoch {
    let why = why.to_owned();
    Epoch {
        epoch: 2,
        first_seq,
        why,
    }
}

fn rules(checker: &Checker) -> Vec<Rule> {
    checker.violations.keys().copied().collect()
}

#[test]
fn a_write_may_be_lost_only_with_its_copies_and_with_a_record() {
    let writes = [write(1, "n1", 1), write(2, "n1", 1)];
    for (is_destroyed, is_archived, epoch, is_allowed) in [
        (true, false, epoch(2, "later commits are lost"), true),
        (true, false, epoch(3, "later commits are lost"), false),
        (true, false, epoch(2, "elected"), false),
        (true, true, epoch(2, "later commits are lost"), false),
        (false, false, epoch(2, "later commits are lost"), false),
    ] {
        let mut checker = Checker::new(Promise::Synchronous);
        if is_destroyed {
            checker.causes.destroyed(Disaster {
                what: "fire",
                at: Duration::from_secs(3),
                during: Duration::ZERO..Duration::MAX,
                is_told: false,
            });
        }
        if is_archived {
            checker.archived(&writes, &[1, 2].into());
        }
        let first = Epoch {
            epoch: 1,
            first_seq: 1,
            why: String::new(),
        };
        checker.live(&writes, &[1].into(), &[first, epoch.clone()]);
        assert_eq!(checker.is_content(), is_allowed, "{epoch:?}: {checker}");
        assert_eq!(checker.excused().count(), usize::from(is_allowed));
    }
}

#[test]
fn a_failover_without_acknowledgements_takes_only_the_end_of_an_epoch() {
    let mut writes = [1, 2, 3].map(|key| write(key, "n1", 1));
    writes[1].op.position = None;
    for (live, is_allowed) in [(Keys::from([1]), true), (Keys::from([1, 3]), false)] {
        let mut checker = Checker::new(Promise::Asynchronous);
        checker.live(&writes, &live, &[epoch(2, "elected")]);
        assert_eq!(checker.is_content(), is_allowed, "{checker}");
    }
}

#[test]
fn an_expired_wait_hides_no_other_violation() {
    let mut checker = Checker::new(Promise::Synchronous);
    checker.violated(Rule::WayOut, format!("{LATE}: n1 is not ready"));
    assert!(checker.is_only_late());
    checker.violated(Rule::WayOut, "the nodes differ".to_owned());
    assert!(!checker.is_only_late());
}

#[test]
fn an_old_side_may_acknowledge_until_it_could_know() {
    let writes = [write(1, "n2", 9), write(2, "n1", 1)];
    for (knows, expected) in [(3, vec![]), (1, vec![Rule::OnePrimary])] {
        let mut checker = Checker::new(Promise::Synchronous);
        checker.given_up("n1", Duration::ZERO);
        checker.could_know("n1", Duration::from_secs(knows));
        checker.live(&writes, &[1].into(), &[]);
        assert_eq!(rules(&checker), expected);
    }
    let mut checker = Checker::new(Promise::Synchronous);
    checker.live(&writes, &[1, 2].into(), &[]);
    assert_eq!(
        rules(&checker),
        [Rule::OnePrimary],
        "a member of the cluster never may"
    );
}

#[test]
fn a_restore_binds_later_ones_unless_it_warned() {
    for (has_warned, expected) in [(true, vec![]), (false, vec![Rule::SameRestore])] {
        let mut checker = Checker::new(Promise::Synchronous);
        checker.restored(("c".to_owned(), 5), Ok([1].into()), has_warned);
        checker.restored(("c".to_owned(), 5), Ok([1, 2].into()), false);
        assert_eq!(rules(&checker), expected);
    }
}

#[test]
fn a_rollback_takes_only_the_writes_of_its_time_and_only_a_total_one_repeats_epochs() {
    let recorded = "elected by the members, after a rollback: n1 is the farthest";
    for (rollback, live, last_epoch, why, expected) in [
        (Some(Rollback::Total), [10, 30], 1, "elected", None),
        (
            Some(Rollback::Total),
            [30, 30],
            1,
            "elected",
            Some(Rule::EveryWrite),
        ),
        (
            Some(Rollback::Total),
            [10, 10],
            1,
            "elected",
            Some(Rule::EveryWrite),
        ),
        (Some(Rollback::OfEveryCopy), [10, 30], 3, recorded, None),
        (
            Some(Rollback::OfEveryCopy),
            [10, 30],
            3,
            "elected",
            Some(Rule::EveryWrite),
        ),
        (
            Some(Rollback::Unnoticed),
            [10, 30],
            1,
            "elected",
            Some(Rule::OnePrimary),
        ),
        (None, [10, 30], 3, recorded, Some(Rule::NoFalseDamage)),
    ] {
        let writes = [
            write(10, "n1", 1),
            write(20, "n1", 2),
            write(30, "n1", last_epoch),
        ];
        let mut checker = Checker::new(Promise::Synchronous);
        if let Some(rollback) = rollback {
            let during = writes[1].started..writes[2].started;
            checker.causes.rolled_back(rollback, during);
        }
        checker.live(&writes, &live.into(), &[epoch(11, why)]);
        assert_eq!(
            rules(&checker).first(),
            expected.as_ref(),
            "{rollback:?}, {live:?}, {why}"
        );
    }
}

#[test]
fn a_pair_with_default_settings_loses_only_what_a_promotion_has_accepted() {
    let writes = [write(1, "n1", 1), write(2, "n1", 1)];
    for (why, is_allowed) in [
        ("promotion; the loss is unknown", true),
        ("promotion; no known loss (n1 was at 1)", false),
        ("switchover", false),
    ] {
        let mut checker = Checker::new(Promise::WhileAttached);
        checker.live(&writes, &[1].into(), &[epoch(2, why)]);
        assert_eq!(checker.is_content(), is_allowed, "{why}");
    }
}

#[test]
fn a_read_without_a_level_is_current_once_the_cluster_and_its_node_promise_that() {
    let second = Duration::from_secs;
    for (via, level, at, is_allowed) in [
        (&["n1"][..], NO_LEVEL, 5, true),
        (&["n1"], "0ms", 5, false),
        (&["n1"], NO_LEVEL, 15, false),
        (&["n2"], NO_LEVEL, 15, true),
        (&["n1", "n2"], NO_LEVEL, 15, true),
        (&["n1", "n2"], NO_LEVEL, 25, false),
    ] {
        let mut checker = Checker::new(Promise::Asynchronous);
        checker.may_lag_until("n2", second(20));
        checker.demand(Promise::Synchronous, second(10));
        checker.demand(Promise::Synchronous, second(30));
        let miss = Miss {
            key: 1,
            via: via.iter().map(|it| (*it).to_owned()).collect(),
            level,
            at: second(at),
        };
        checker.missed(std::slice::from_ref(&miss), &[1].into());
        assert_eq!(checker.is_content(), is_allowed, "{miss:?}");
    }
}

#[test]
fn a_history_that_has_given_way_never_comes_back() {
    let rivals = Rivals {
        winning: [1].into(),
        losing: [2].into(),
    };
    let history = [epoch(2, "elected, after a rollback: writes are lost")];
    for (later, expected) in [
        (Keys::from([1]), vec![]),
        (Keys::from([2]), vec![Rule::EveryWrite, Rule::RightHistory]),
    ] {
        let mut checker = Checker::new(Promise::Synchronous);
        checker.met(&rivals, &[1].into(), &history);
        checker.live(&[], &later, &history);
        assert_eq!(rules(&checker), expected);
    }
}
