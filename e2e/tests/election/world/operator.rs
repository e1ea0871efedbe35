//! An operator who keeps changing the membership, and the part of Raft that this depends on.
//!
//! A member list takes effect on each member when it arrives there, committed or not. It is committed when a quorum of
//! that list has it, and it is discarded if a member without it becomes the coordinator first. The daemon's planner
//! decides every step.

use std::collections::BTreeSet;

use tidegate_control::control::founding;
use tidegate_control::control::membership::{
    self, Change, Cluster, Newcomer, Record, Records, Running, Step,
};
use tidegate_control::control::quorum::{MemberId, Quorum};

use super::{Entry, World};
use crate::member::Member;

/// The operator gives up a request after this time, and leaves it half done.
const PATIENCE_MS: u64 = 3_000;

/// One entry of Raft's log.
#[derive(Clone, Default)]
pub struct List {
    pub quorum: Quorum,
    pub records: Records,
}

impl List {
    pub fn founding(founders: &[Member]) -> Self {
        Self {
            quorum: Quorum::new(vec![founders.iter().map(|m| m.id).collect()]),
            records: founders.iter().map(|m| (m.id, record(m))).collect(),
        }
    }
}

impl World {
    /// The coordinator's list.
    pub(super) fn list(&self) -> &List {
        &self.lists[self.proposed.unwrap_or(self.committed)]
    }

    pub(super) fn is_member(&self, id: MemberId) -> bool {
        self.list().records.contains_key(&id)
    }

    /// Raft elects this member, if it votes.
    pub(super) fn make_coordinator(&mut self, id: MemberId) {
        let list = self.members[id as usize - 1].list;
        let proposed = self.proposed.filter(|proposed| *proposed == list);
        let list = &self.lists[proposed.unwrap_or(self.committed)];
        if id != self.coordinator && list.quorum.contains(id) {
            self.tally.discarded_lists += u64::from(proposed != self.proposed);
            (self.coordinator, self.proposed) = (id, proposed);
        }
    }

    /// Raft elects the next voter that is connected to a quorum.
    pub(super) fn replace_coordinator(&mut self) {
        let (old, count) = (self.coordinator, self.members.len() as u64);
        for id in (old..old + count - 1).map(|id| id % count + 1) {
            if self.coordinator == old && self.has_quorum(id) {
                self.make_coordinator(id);
            }
        }
    }

    pub(super) fn has_quorum(&self, id: MemberId) -> bool {
        self.list().quorum.is_met(|other| self.connects(id, other))
    }

    pub(super) fn operate(&mut self) {
        let coordinator = &self.members[self.coordinator as usize - 1];
        let (is_awake, known) = (self.is_awake(coordinator), coordinator.known);
        if !is_awake || !self.has_quorum(self.coordinator) {
            if self.rng.percent(2) {
                self.replace_coordinator();
            }
            return;
        }
        if let Some(proposed) = self.proposed {
            let has_it = |id| self.members[id as usize - 1].list == proposed;
            if self.list().quorum.is_met(has_it) {
                self.commit_list(proposed);
            }
            return;
        }
        let is_electing = matches!(self.ballot, Some((by, ..)) if by == self.coordinator);
        if is_electing || known < self.agreed.len() || !self.rng.percent(30) {
            return;
        }
        let (change, until) = match self.request.take() {
            // It only finishes a joint configuration.
            _ if self.is_calm => (Change::Resume {}, 0),
            Some((change, until)) if self.now_ms < until => (change, until),
            _ => (self.choose_change(), self.now_ms + PATIENCE_MS),
        };
        let mut list = self.list().clone();
        match membership::next(&change, &self.cluster(&change)) {
            Step::Done(_) => return,
            Step::Refuse(_) => return self.tally.refused_changes += 1,
            Step::Wait(_) => {}
            Step::Resign => self.replace_coordinator(),
            Step::Store(records) => {
                list.records.extend(records);
                self.propose(list);
            }
            Step::Remove(id) => {
                list.records.remove(&id);
                self.propose(list);
            }
            Step::SetVoters(voters) => {
                list.quorum = Quorum::new(match list.quorum.sets() {
                    [present] => vec![present.clone(), voters],
                    _ => vec![voters],
                });
                self.propose(list);
            }
        }
        self.request = Some((change, until));
    }

    fn choose_change(&mut self) -> Change {
        let id = 1 + self.rng.below(self.members.len() as u64);
        let (node, dice) = (id.to_string(), self.rng.below(10));
        let url = String::new();
        match (self.is_member(id), self.list().quorum.contains(id), dice) {
            (false, ..) => Change::Add { node, url },
            (true, false, 0..=7) | (true, true, 0..=3) => Change::Promote { node },
            (true, true, 4) => Change::NeverPrimary { node, off: false },
            (true, true, 5..=6) => Change::Demote { node },
            _ => Change::Remove { node },
        }
    }

    fn cluster(&self, change: &Change) -> Cluster {
        let answers = |m: &&Member| self.is_awake(m) && self.connects(self.coordinator, m.id);
        let answering = self.members.iter().filter(answers);
        let running = answering.clone().filter(|m| self.is_member(m.id)).map(|m| {
            let lease = m.terms.lease;
            (m.id, Running { lease })
        });
        let mut named = answering.filter(|m| change.node() == Some(&m.id.to_string()));
        Cluster {
            state: self.latest.clone(),
            quorum: self.list().quorum.clone(),
            records: self.list().records.clone(),
            running: running.collect(),
            coordinator: self.coordinator,
            ack: self.asked(self.coordinator as usize - 1).ack,
            newcomer: named.next().map(|m| Newcomer {
                id: m.id,
                record: record(m),
                members: BTreeSet::new(),
            }),
        }
    }

    fn propose(&mut self, list: List) {
        self.members[self.coordinator as usize - 1].list = self.lists.len();
        self.proposed = Some(self.lists.len());
        self.lists.push(list);
    }

    fn commit_list(&mut self, index: usize) {
        let (before, list) = (&self.lists[self.committed], &self.lists[index]);
        self.tally.removed += u64::from(list.records.len() < before.records.len());
        self.tally.voter_changes += u64::from(list.quorum.sets().len() == 2);
        let never = list.records.iter().filter(|(_, r)| r.never_primary);
        let told = format!(
            "members {:?}, voters {:?}, never primary {:?}",
            list.records.keys(),
            list.quorum.sets(),
            never.map(|(id, _)| id).collect::<Vec<_>>()
        );
        self.tell(told);
        (self.committed, self.proposed) = (index, None);
        self.latest.members_changed();
        self.agreed.push(Entry::List(index));
    }

    fn is_awake(&self, member: &Member) -> bool {
        member.run.is_some() && member.frozen_until <= self.now_ms
    }
}

fn record(member: &Member) -> Record {
    Record {
        member: founding::Member {
            name: member.id.to_string(),
            url: String::new(),
            is_witness: member.is_witness,
        },
        ..Record::default()
    }
}
