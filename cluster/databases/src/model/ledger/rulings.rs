//! The primary decides which copies abstain, which count again, and who should lead in its place (ADR 377).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use serde::{Deserialize, Serialize};
use tidegate_control::control::quorum::MemberId;

use super::Ledger;
use super::inventory::{Fault, Mark};
use super::replicas::{Replica, Replicas};
use crate::model::name::Id;

/// Each list of a ruling has at most so many databases. The next ruling has the others.
const LISTED_MAX: usize = 1000;

/// What the primary knows of its cluster.
#[derive(Debug, Clone, Default)]
pub struct Rules {
    /// A write needs no replica if all abstain (`cluster.ack_when_alone`).
    pub goes_on: bool,
    /// The names of all other members that hold data. A static cluster does not know them.
    pub others: Option<Vec<String>>,
    /// Every acknowledged write outlasts the loss of so many copies.
    pub losses_max: usize,
}

/// The primary's answer to a report.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Ruling {
    /// The replica is to write or renew the notes of these.
    pub abstain: Vec<Id>,
    /// It may remove the notes with these numbers.
    pub readmit: Vec<(Id, u64)>,
    /// It may replace these stalled copies.
    pub replace: Vec<Id>,
}

/// What the primary knows of one replica's notes.
#[derive(Debug, Default)]
pub(super) struct Abstentions {
    pub notes: BTreeMap<Id, Noted>,
    /// A candidate must abstain in these, because the primary may be unable to give it their heads.
    pub doubts: BTreeSet<Id>,
    /// The primary serves these from a damaged file.
    pub impaired: BTreeSet<Id>,
    /// It has stalled in these like all other replicas. It keeps counting there, because the primary may be wrong.
    pub spared: BTreeSet<Id>,
    /// It was in the in-sync set in this epoch, or in the last set that acknowledged anything.
    pub has_belonged: bool,
    /// The primary has answered one of its reports.
    pub are_allowed: bool,
    pub goes_on: bool,
}

#[derive(Debug, Default)]
pub(super) struct Noted {
    pub number: u64,
    /// The head at which writes began to wait for the copy again.
    pub goal: Option<Mark>,
    /// The replica was told that it may remove the note, so nothing may rely on that any more.
    pub is_released: bool,
}

impl Abstentions {
    pub fn enter(&mut self, id: Id, number: Option<u64>) {
        match number {
            None => drop(self.notes.remove(&id)),
            Some(number) if self.notes.get(&id).is_none_or(|it| it.number != number) => {
                self.notes.insert(
                    id,
                    Noted {
                        number,
                        ..Noted::default()
                    },
                );
            }
            Some(_) => {}
        }
    }

    pub fn has_note(&self, id: Id) -> bool {
        self.notes.get(&id).is_some_and(|it| !it.is_released)
    }
}

impl Replica {
    /// Writes to this database do not wait for it.
    pub(super) fn is_excused(&self, id: Id) -> bool {
        self.abstentions.has_note(id) && self.mirror.get(id).fault.is_some() && !self.endures(id)
    }

    /// Its copy and the primary's both have damaged pages. It goes on acknowledging, because nothing can replace it.
    pub(super) fn endures(&self, id: Id) -> bool {
        self.abstentions.impaired.contains(&id) && self.has_fault(id, Fault::is_partial)
    }

    fn has_fault(&self, id: Id, is_meant: fn(&Fault) -> bool) -> bool {
        self.mirror.get(id).fault.as_ref().is_some_and(is_meant)
    }

    /// Returns whether this fault concerns the whole node. A new member first copies everything.
    pub(super) fn is_disqualified_by(&self, id: Id, is_member: bool) -> bool {
        let is_absent = self.has_fault(id, Fault::is_absence);
        !self.abstentions.has_note(id)
            && (!self.abstentions.are_allowed || id == Id::CATALOG || !is_member && is_absent)
    }

    fn counts_in(&self, id: Id) -> bool {
        self.mark(id).is_some() && !self.abstentions.notes.contains_key(&id)
    }

    fn is_known(&self, now: Instant) -> bool {
        self.is_linked(now) && self.mirror.is_complete
    }
}

impl Replicas {
    /// These held every acknowledged write when the epoch began, or had a note.
    pub fn vouch_for(&mut self, epoch: u64, members: &BTreeSet<MemberId>) {
        for (member, replica) in self.all.iter_mut().filter(|_| epoch == self.epoch) {
            replica.abstentions.has_belonged |= members.contains(member);
        }
    }

    /// A former member has missed nothing of a database that was not opened in this epoch.
    pub(super) fn doubts<'a>(&'a self, replica: &'a Replica) -> impl Iterator<Item = Id> + 'a {
        let known = &replica.abstentions;
        known.doubts.iter().copied().filter(move |id| {
            known.are_allowed && (!known.has_belonged || self.recorded.contains_key(id))
        })
    }

    fn known_members(&self, now: Instant) -> impl Iterator<Item = (MemberId, &Replica)> {
        let members = self.awaited.members.iter();
        members
            .filter_map(|member| Some((*member, self.all.get(member)?)))
            .filter(move |(_, it)| it.is_known(now) && !it.is_leaving)
    }
}

impl Ledger {
    /// Answers the report that was just heard.
    pub fn rule(&mut self, member: MemberId, rules: &Rules, now: Instant) -> Ruling {
        let spared = self.spared(member, rules, now);
        let Some(replica) = self.replicas.all.get_mut(&member) else {
            return Ruling::default();
        };
        (replica.abstentions.are_allowed, replica.abstentions.goes_on) = (true, rules.goes_on);
        replica.abstentions.spared = spared;
        let ruling = self.ruling_for(member, rules, now);
        if let Some(replica) = self.replicas.all.get_mut(&member) {
            for (id, _) in &ruling.readmit {
                replica
                    .abstentions
                    .notes
                    .entry(*id)
                    .and_modify(|it| it.is_released = true);
            }
        }
        ruling
    }

    fn ruling_for(&self, member: MemberId, rules: &Rules, now: Instant) -> Ruling {
        let (replica, awaited) = (&self.replicas.all[&member], &self.replicas.awaited);
        let is_member = awaited.members.contains(&member);
        let wrong = || replica.wrong.iter().copied();
        let faulty = wrong().filter(|id| {
            !replica.abstentions.has_note(*id)
                && !replica.abstentions.spared.contains(id)
                && !replica.is_disqualified_by(*id, is_member)
        });
        let doubted = self.replicas.doubts(replica);
        let doubted =
            doubted.filter(|id| *id != Id::CATALOG && awaited.candidates.contains(&member));
        let has_all = |id: Id, note: &Noted| {
            let own = self.own.get(id);
            replica.mark(id).is_some_and(|at| {
                (note.goal.zip(own.head())).is_some_and(|(goal, head)| at.has_reached(goal, head))
                    || own.sound_mark().is_none()
                        && is_member
                        && self.is_farthest(id, at, rules, now)
            })
        };
        let returned = replica
            .abstentions
            .notes
            .iter()
            .filter(|(id, note)| has_all(**id, note));
        Ruling {
            abstain: faulty.chain(doubted).take(LISTED_MAX).collect(),
            readmit: returned
                .map(|(id, note)| (*id, note.number))
                .take(LISTED_MAX)
                .collect(),
            replace: wrong()
                .filter(|id| replica.has_fault(*id, Fault::is_stall) && self.is_served(*id))
                .filter(|id| self.stalls_alone(member, *id, now))
                .take(LISTED_MAX)
                .collect(),
        }
    }

    /// Removes the primary's own notes where no copy has more, and returns their databases.
    pub fn readmit_own(&mut self, rules: &Rules, now: Instant) -> Vec<Id> {
        let has_all = |id: &Id| {
            let head = self.own.uncovered(*id).head();
            head.is_some_and(|at| self.is_farthest(*id, at, rules, now))
        };
        let ids: Vec<Id> = self.own.abstaining().filter(has_all).collect();
        for id in &ids {
            self.remove_note(*id, now);
        }
        ids
    }

    /// Returns whether a copy at this mark has every acknowledged write of a database that is faulty on the primary.
    /// Every member must have reported: after a removal, a silent one may be the last that holds a write.
    fn is_farthest(&self, id: Id, at: Mark, rules: &Rules, now: Instant) -> bool {
        let Some(others) = &rules.others else {
            return false;
        };
        let mut marks = vec![self.own.uncovered(id).bound().and(self.last_write(id))];
        for node in others {
            let mut all = self.replicas.all.values();
            let Some(replica) = all.find(|it| it.node == *node && it.is_known(now)) else {
                return false;
            };
            // A restart forgets why a copy abstains, and its rows may be wrong. So one without a note leads instead.
            if replica.abstentions.has_belonged
                && replica.counts_in(id)
                && (replica.mark(id) == Some(at)
                    || self
                        .replicas
                        .known_members(now)
                        .any(|(_, it)| it.node == *node))
                && !self.serves_more_than(replica)
            {
                return false;
            }
            let bound = replica.mirror.get(id).bound().and(replica.reach(id));
            marks.push(replica.mark(id).or(bound));
        }
        marks.iter().filter(|it| it.is_none()).count() <= rules.losses_max
            && marks.iter().all(|it| *it <= Some(at))
    }

    /// Returns the primary's mark, without an epoch record that nothing follows.
    fn last_write(&self, id: Id) -> Option<Mark> {
        let mark = self.own.get(id).mark;
        match self.replicas.recorded.get(&id) {
            Some((before @ Some(_), after)) if mark == Some(*after) => *before,
            _ => mark,
        }
    }

    /// Returns the stalled copies of a member whose abstention would let no write go on.
    fn spared(&self, member: MemberId, rules: &Rules, now: Instant) -> BTreeSet<Id> {
        let may_spare = !rules.goes_on && self.replicas.awaited.members.contains(&member);
        let Some(replica) = self.replicas.all.get(&member).filter(|_| may_spare) else {
            return BTreeSet::new();
        };
        let is_spared = |id: &Id| {
            replica.has_fault(*id, Fault::is_stall) && !self.stalls_alone(member, *id, now)
        };
        replica.wrong.iter().copied().filter(is_spared).collect()
    }

    /// If no replica can apply a change, the primary may be the one that is wrong.
    fn stalls_alone(&self, member: MemberId, id: Id, now: Instant) -> bool {
        let (stalled, head) = (self.replicas.all[&member].reach(id), self.own.get(id).mark);
        let others = self.replicas.all.iter();
        let mut others = others
            .filter(|(other, it)| **other != member && it.is_linked(now))
            .peekable();
        others.peek().is_none()
            || others.any(|(_, it)| it.mark(id) > stalled || it.mark(id) == head)
    }

    /// Returns the members that could serve all that the primary can, and one of these faulty databases too. So each
    /// handover leaves fewer databases without service.
    pub fn heirs(&self, faulty: &[Id], now: Instant) -> Vec<MemberId> {
        let members = self.replicas.known_members(now);
        members
            .filter(|(_, it)| {
                faulty.iter().any(|id| it.counts_in(*id)) && !self.serves_more_than(it)
            })
            .map(|(member, _)| member)
            .collect()
    }

    /// Returns whether a replica's abstaining copies permit a switchover to it.
    pub(crate) fn may_succeed(&self, replica: &Replica, is_managed: bool, now: Instant) -> bool {
        if is_managed {
            let is_returning = |id: &Id| self.is_served(*id) && replica.mark(*id).is_some();
            let mut members = self.replicas.known_members(now);
            return !replica.abstentions.notes.keys().any(is_returning)
                && (!self.serves_more_than(replica)
                    || members.all(|(_, it)| self.serves_more_than(it)));
        }
        // A static primary takes its copies as they are.
        let has_all = |id: &Id| {
            let marks = self.replicas.all.values().map(|it| it.mark(*id));
            self.own.get(*id).is_dropped
                || replica.mark(*id) >= marks.fold(self.last_write(*id), Option::max)
        };
        replica.wrong.is_empty() && replica.abstentions.notes.keys().all(has_all)
    }

    fn serves_more_than(&self, replica: &Replica) -> bool {
        let mut ids = replica.wrong.iter().chain(replica.abstentions.notes.keys());
        ids.any(|id| self.is_served(*id))
    }

    fn is_served(&self, id: Id) -> bool {
        self.own.get(id).sound_mark().is_some() && !self.own.get(id).is_dropped
    }
}
