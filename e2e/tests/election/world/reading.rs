//! Replicas ask their primary for read leases, and writes and elections wait for the holders (ADR 470).

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tidegate_control::control::ballot::Ballot;
use tidegate_control::control::quorum::MemberId;
use tidegate_replica::source::awaited::Reader;

use super::{Flaw, Message, World};

#[derive(Clone, Copy)]
pub(super) struct Question {
    from: MemberId,
    epoch: u64,
    /// The holder counts its lease from this moment of its own clock.
    asked: Instant,
}

#[derive(Clone, Copy)]
pub(super) struct ReadGrant {
    question: Question,
    length: Duration,
    acknowledged: usize,
}

impl World {
    pub(super) fn ask_for_read_lease(&mut self, member: usize) {
        let asked = self.clock(member);
        let m = &mut self.members[member];
        let run = m.run.as_mut().expect("it runs");
        let primary = m.state.primary.filter(|it| *it != m.id && !m.is_witness);
        let Some(primary) = primary.filter(|_| asked >= run.next_read) else {
            return;
        };
        run.next_read = asked + m.terms.reading() / 4;
        let (from, epoch) = (m.id, m.state.epoch);
        let question = Question { from, epoch, asked };
        self.send(from, primary, Message::Read(question));
    }

    pub(super) fn grant_read_lease(&mut self, primary: usize, question: Question) {
        let now = self.clock(primary);
        let m = &mut self.members[primary];
        let speaks = m.speaks(now);
        let run = m.run.as_mut().expect("it runs");
        let leads = speaks && run.leads.is_some_and(|it| it.0 == question.epoch);
        let member = question.from;
        if !leads || run.ack == 0 || !run.counting.counted(&m.state).contains(&member) {
            return;
        }
        let own_left = run.lease_until.expect("it speaks") - now;
        let length = own_left.min(m.terms.reading());
        run.readers.grant(Reader { member, run: 0 }, length, now);
        let grant = ReadGrant {
            question,
            length,
            acknowledged: run.held,
        };
        let from = m.id;
        self.send(from, member, Message::ReadGranted(grant));
    }

    pub(super) fn take_read_lease(&mut self, member: usize, grant: ReadGrant) {
        let m = &mut self.members[member];
        let Question { epoch, asked, .. } = grant.question;
        let holds =
            m.rows.last().is_some_and(|row| row.0 == epoch) && m.rows.len() >= grant.acknowledged;
        let run = m.run.as_mut().expect("it runs");
        // An answer does not reach a later process.
        if holds && m.promised <= epoch && asked > run.started {
            run.reads_until = run.reads_until.max(Some(asked + grant.length));
            self.tally.read_leases += 1;
        }
    }

    /// Returns the position that all holders of this primary's leases have reached.
    pub(super) fn held_by_readers(&self, primary: usize) -> usize {
        let run = self.members[primary].run.as_ref().expect("it leads");
        let readers = run.readers.leases_left(self.clock(primary)).into_keys();
        let held = readers.map(|id| run.followers.get(&id).map_or(0, |it| it.0));
        let bound = held
            .min()
            .filter(|_| self.flaw != Some(Flaw::ReadersIgnored));
        bound.unwrap_or(usize::MAX)
    }

    /// A member that has just started assumes that each member of the in-sync set has got a lease before that.
    pub(super) fn read_leases_left(&self, member: usize) -> BTreeMap<MemberId, Duration> {
        let (m, now) = (&self.members[member], self.clock(member));
        let run = m.run.as_ref().expect("it runs");
        let mut left = run.readers.leases_left(now);
        if let Some(unknown) = (m.terms.reading() * 5 / 4).checked_sub(now - run.started) {
            for id in &m.state.in_sync {
                let longest = left.entry(*id).or_default();
                *longest = unknown.max(*longest);
            }
        }
        left
    }

    /// Returns when the last lease ends whose holder has not given it up with a promise.
    pub(super) fn end_of_silent_readers(&self, ballot: &Ballot) -> Option<Instant> {
        let has_promised =
            |id| (ballot.answers.get(id)).is_some_and(|it| it.promised == ballot.epoch);
        let silent = self.readers.iter().filter(|(id, _)| !has_promised(*id));
        let end = silent.map(|(_, until)| *until).max();
        end.filter(|_| self.flaw != Some(Flaw::ReadersForgotten))
    }
}
