use super::*;
use crate::control::state::Holders;

const RUNNING: Running = Running {
    lease: Duration::from_secs(2),
};

fn record(id: MemberId) -> Record {
    Record {
        member: Member {
            name: format!("n{id}"),
            url: format!("http://n{id}"),
            is_witness: false,
        },
        ..Record::default()
    }
}

/// Voters n1 to n`size`, all running and in sync; n1 is the primary and the coordinator.
fn cluster(size: u64, ack: u64) -> Cluster {
    Cluster {
        state: State {
            epoch: 1,
            primary: Some(1),
            in_sync: (1..=size).collect(),
            ack,
            ..State::default()
        },
        quorum: Quorum::new(vec![(1..=size).collect()]),
        records: (1..=size).map(|id| (id, record(id))).collect(),
        running: (1..=size).map(|id| (id, RUNNING)).collect(),
        coordinator: 1,
        ack,
        newcomer: None,
    }
}

fn add(cluster: &mut Cluster, id: MemberId, members: &[MemberId]) -> Change {
    let record = record(id);
    let (node, url) = (record.member.name.clone(), record.member.url.clone());
    let members = members.iter().copied().collect();
    cluster.newcomer = Some(Newcomer {
        id,
        record,
        members,
    });
    Change::Add { node, url }
}

fn promote(node: &str) -> Change {
    let node = node.to_owned();
    Change::Promote { node }
}

fn remove(node: &str) -> Change {
    let node = node.to_owned();
    Change::Remove { node }
}

/// Commits steps until one is not for Raft.
fn run(cluster: &mut Cluster, change: &Change) -> Step {
    loop {
        match next(change, cluster) {
            Step::Store(records) => cluster.records.extend(records),
            Step::SetVoters(voters) => cluster.quorum = Quorum::new(vec![voters]),
            other => return other,
        }
    }
}

#[track_caller]
fn refused(cluster: &Cluster, change: &Change, words: &str) {
    match next(change, cluster) {
        Step::Refuse(why) => assert!(why.contains(words), "{why}"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_new_member_is_a_read_replica_and_votes_only_once_it_is_in_sync() {
    let mut cluster = cluster(4, 1);
    let change = add(&mut cluster, 5, &[]);
    assert!(matches!(run(&mut cluster, &change), Step::Done(_)));
    assert!(cluster.records[&5].never_primary && !cluster.quorum.contains(5));
    refused(&cluster, &promote("n5"), "n5 is down");
    cluster.running.insert(5, RUNNING);
    assert!(matches!(run(&mut cluster, &promote("n5")), Step::Wait(_)));
    assert!(!cluster.records[&5].never_primary && !cluster.quorum.contains(5));
    cluster.state.in_sync.insert(5);
    let done = run(&mut cluster, &promote("n5"));
    assert!(
        matches!(&done, Step::Done(text) if text.contains("Set cluster.ack = 2")),
        "{done:?}"
    );
    assert!(cluster.quorum.contains(5));
}

#[test]
fn a_member_is_removed_only_after_it_has_left_every_set_that_an_election_may_use() {
    let mut cluster = cluster(4, 1);
    assert!(matches!(run(&mut cluster, &remove("n4")), Step::Wait(_)));
    assert!(cluster.records[&4].never_primary && cluster.quorum.contains(4));
    let members = std::mem::replace(&mut cluster.state.in_sync, [1].into());
    cluster.state.before = Some(Holders { members, ack: 1 });
    assert!(matches!(run(&mut cluster, &remove("n4")), Step::Wait(_)));
    (cluster.state.in_sync, cluster.state.before) = ([1, 2].into(), None);
    cluster.coordinator = 4;
    assert_eq!(run(&mut cluster, &remove("n4")), Step::Resign);
    cluster.coordinator = 2;
    assert_eq!(run(&mut cluster, &remove("n4")), Step::Remove(4));
    assert!(!cluster.quorum.contains(4));
}

#[test]
fn a_change_that_would_lose_the_quorum_or_a_copy_is_refused() {
    refused(&cluster(3, 1), &remove("n3"), "only 2 voters");
    refused(&cluster(5, 1), &remove("n1"), "n1 is the primary");
    refused(&cluster(5, 1), &remove("n9"), "the members are n1, n2");
    refused(&cluster(4, 3), &remove("n4"), "must be on 4 members");
    let mut two_down = cluster(5, 1);
    two_down.running.retain(|id, _| *id <= 3);
    refused(&two_down, &remove("n3"), "2 of 4 voters would be reachable");
    assert!(matches!(next(&remove("n5"), &two_down), Step::Store(_)));
    two_down.running.get_mut(&2).unwrap().lease *= 2;
    refused(&two_down, &remove("n5"), "differ in cluster.lease");
}

#[test]
fn only_new_nodes_and_former_members_are_added() {
    let mut cluster = cluster(3, 1);
    let change = add(&mut cluster, 4, &[4, 7, 8]);
    refused(&cluster, &change, "another cluster");
    let change = add(&mut cluster, 4, &[1, 2, 3, 4]);
    assert!(matches!(next(&change, &cluster), Step::Store(_)));
    let change = add(&mut cluster, 3, &[]);
    cluster.newcomer.as_mut().unwrap().id = 9;
    refused(&cluster, &change, "a member named n3 exists");
}

#[test]
fn a_record_of_the_first_release_is_read_and_gets_the_level_that_0_5_0_expects() {
    let old = serde_json::to_string(&record(1).member).unwrap();
    let read: Record = serde_json::from_str(&old).unwrap();
    assert_eq!(read, record(1));
    let new = serde_json::to_value(&read).unwrap();
    assert_eq!(new["level"], 2);
    assert_eq!(serde_json::from_value::<Record>(new).unwrap(), read);
}
