//! What a member does in its turn: it learns what was agreed on, leads or follows, asks for its
//! lease, takes writes and answers them, and, if it leads the consensus, has the next primary
//! chosen.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use tidegate_control::control::ballot::Ballot;
use tidegate_control::control::floor::{Evidence, Outcome};
use tidegate_control::control::in_sync::{Replica, Wish};
use tidegate_control::control::lease::Holder;
use tidegate_control::control::membership;
use tidegate_control::control::quorum::MemberId;
use tidegate_control::control::state::{Command, InSync};
use tidegate_engine::Seq;

use super::{Answer, Entry, Flaw, Message, TERMS, World};
use crate::member::Memory;

impl World {
    /// Hears more of what was agreed on.
    pub(super) fn learn(&mut self, member: usize) {
        let id = self.members[member].id;
        let is_reached = !self.has_operator || self.connects(self.coordinator, id);
        if self.is_cut_off(id) || !is_reached || !self.is_member(id) {
            return;
        }
        let (all, m) = (self.agreed.len(), &mut self.members[member]);
        while m.known < all && self.rng.percent(70) {
            match &self.agreed[m.known] {
                Entry::Command(command) => {
                    let is_done = m.state.apply(command).is_ok();
                    self.tally.in_sync_changes +=
                        u64::from(is_done && matches!(command, Command::InSync(_)));
                }
                Entry::List(list) => {
                    m.state.members_changed();
                    m.list = m.list.max(*list);
                }
            }
            m.known += 1;
        }
        let newest = self.proposed.unwrap_or(self.committed);
        if m.known == all && m.list != newest && self.rng.percent(10) {
            m.list = newest;
        }
    }

    pub(super) fn obey(&mut self, member: usize) {
        let now = self.clock(member);
        let m = &mut self.members[member];
        let run = m.run.as_mut().expect("it runs");
        let epoch = m.state.epoch;
        if m.state.primary != Some(m.id) {
            if epoch > run.charged {
                (run.charged, run.leads, run.holder, run.lease_until) = (epoch, None, None, None);
            }
            return;
        }
        if epoch <= run.began_in || run.voter.promised() > epoch {
            return;
        }
        let reach = (m.rows.last().map_or(0, |row| row.0), m.rows.len() as u64);
        if run.charged < epoch && reach < m.state.reach {
            // It was chosen for more than it holds now.
            return;
        }
        if run
            .holder
            .as_ref()
            .is_none_or(|holder| holder.epoch() != epoch)
        {
            (run.holder, run.lease_until) = (Some(Holder::new(epoch)), None);
            (run.asked, run.first_list) = (None, m.list);
            run.next_renewal = now;
        }
        let is_leased = run.lease_until.is_some_and(|until| until > now);
        if is_leased && run.leads.is_none_or(|(led, _)| led != epoch) {
            run.charged = epoch;
            run.leads = Some((epoch, now));
            run.ack = m.state.ack;
            run.followers.clear();
            run.waiting.clear();
            run.held = 0;
            m.rows.push((epoch, 0));
            m.sync();
            self.tally.epochs += 1;
            let id = m.id;
            self.tell(format!("{id} leads in epoch {epoch}"));
        }
    }

    pub(super) fn renew(&mut self, member: usize) {
        let (id, now, list) = (
            self.members[member].id,
            self.clock(member),
            self.members[member].list,
        );
        let run = self.members[member].run.as_mut().expect("it runs");
        let Some(epoch) = run.holder.as_ref().map(Holder::epoch) else {
            return;
        };
        if now < run.next_renewal {
            return;
        }
        run.next_renewal = now + TERMS.renewal();
        let holder = run.holder.as_mut().expect("it has an epoch");
        let voters = if self.flaw == Some(Flaw::FormerVoters) {
            run.first_list
        } else {
            list
        };
        holder.count_by(self.lists[voters].quorum.clone());
        run.voter.see(list, now);
        if run.voter.renew(epoch, now) {
            let terms = self.members[member].terms;
            self.members[member].renewed(epoch, id, now, terms);
        }
        let memory = self.raise_floor(member);
        for other in self.others(id) {
            self.send(
                id,
                other,
                Message::Renew {
                    memory: memory.clone(),
                    list,
                    from: id,
                    epoch,
                    sent: now,
                },
            );
        }
    }

    fn raise_floor(&mut self, member: usize) -> Memory {
        let m = &mut self.members[member];
        let run = m.run.as_mut().expect("it runs");
        if run.leads.is_some_and(|(epoch, _)| epoch == m.state.epoch) {
            let row = m.rows[..run.held]
                .last()
                .filter(|row| row.0 == m.state.epoch);
            let held = row.map(|_| run.held as u64);
            run.memory
                .floor
                .raise(&m.state, held, Vec::new(), self.now_ms);
            run.memory.row = row.copied().unwrap_or(run.memory.row);
        }
        run.memory.clone()
    }

    fn others(&self, id: MemberId) -> Vec<MemberId> {
        let ids = self.members.iter().map(|m| m.id);
        ids.filter(|other| *other != id).collect()
    }

    /// Takes a write, feeds replicas, answers what they hold.
    pub(super) fn lead(&mut self, member: usize) {
        let now = self.clock(member);
        if !self.members[member].speaks(now) {
            return;
        }
        let (writes, feeds) = (self.rng.percent(8), self.rng.percent(25));
        let m = &mut self.members[member];
        let run = m.run.as_mut().expect("it speaks");
        let (epoch, since) = run.leads.expect("it speaks");
        if writes {
            self.writes += 1;
            m.rows.push((epoch, self.writes));
            m.sync();
            let run = m.run.as_mut().expect("it speaks");
            run.waiting.push((m.rows.len(), (epoch, self.writes)));
        }
        let (id, rows) = (m.id, m.rows.clone());
        if feeds {
            let has_rows = |other: &MemberId| !self.members[*other as usize - 1].is_witness;
            for other in self
                .others(id)
                .into_iter()
                .filter(has_rows)
                .collect::<Vec<_>>()
            {
                // A node that was away says how far it is, and gets what it lacks piece by piece.
                let run = self.members[member].run.as_ref().expect("it speaks");
                let theirs = &self.members[other as usize - 1].rows;
                let shared = || rows.iter().zip(theirs).take_while(|(a, b)| a == b).count();
                let known = run.followers.get(&other).map(|(held, _)| *held);
                let held = known.unwrap_or_else(shared);
                let piece = rows.len().min(held + 1 + self.rng.below(8) as usize);
                self.send(
                    id,
                    other,
                    Message::Rows {
                        from: id,
                        epoch,
                        rows: rows[..piece].to_vec(),
                    },
                );
            }
        }
        self.answer(member, epoch);
        self.keep_in_sync(member, now.duration_since(since));
    }

    fn answer(&mut self, member: usize, epoch: u64) {
        let (asked, at_ms) = (self.asked(member), self.now_ms);
        let bound = self.held_by_readers(member);
        let m = &mut self.members[member];
        let state = m.state.clone();
        let run = m.run.as_mut().expect("it leads");
        let mut counted = run.counting.counted(&state);
        if self.flaw == Some(Flaw::ReadReplicasAcknowledge) {
            let records = self.lists[m.list].records.iter();
            counted.extend(records.filter(|(_, r)| r.never_primary).map(|(id, _)| *id));
        }
        let mut held: Vec<usize> = run
            .followers
            .iter()
            .filter(|(id, _)| counted.contains(id))
            .map(|(_, (held, _))| *held)
            .collect();
        held.sort_unstable_by(|a, b| b.cmp(a));
        let reached = match run.ack {
            // It is on this disk.
            0 => m.synced,
            ack => {
                let reached = held.get(ack as usize - 1).copied().unwrap_or(0);
                run.held = run.held.max(reached.min(bound));
                run.held
            }
        };
        let (by, is_alone) = (m.id, run.ack < asked.ack);
        run.waiting.retain(|(at, (_, write))| {
            let is_held = *at <= reached;
            if is_held {
                let write = *write;
                self.answers.push(Answer {
                    at_ms,
                    by,
                    epoch,
                    write,
                });
                self.tally.answered += 1;
                self.tally.alone += u64::from(is_alone);
            }
            !is_held
        });
    }

    fn keep_in_sync(&mut self, member: usize, led_for: Duration) {
        let (now, asked) = (self.clock(member), self.asked(member));
        let m = &mut self.members[member];
        let state = m.state.clone();
        let run = m.run.as_mut().expect("it leads");
        if run.leads.is_none_or(|(epoch, _)| epoch != state.epoch) {
            return;
        }
        let head = m.rows.len();
        // Since when something is lacking is known of what this primary has committed.
        let opened = m.rows.iter().rposition(|(_, write)| *write == 0);
        let opened = opened.expect("it has opened an epoch");
        let replica = |(id, (held, heard)): (&MemberId, &(usize, Instant))| {
            let silence = now.saturating_duration_since(*heard);
            Replica {
                member: *id,
                is_attached: silence < Duration::from_secs(1),
                differs: false,
                applied: Seq::new(*held as u64),
                lag: if (*held).max(opened) + 20 >= head {
                    Duration::ZERO
                } else {
                    Duration::from_secs(9)
                },
                silence,
            }
        };
        let records = &self.lists[m.list].records;
        let may_join = |r: &Replica| records.get(&r.member).is_some_and(|r| !r.never_primary);
        let replicas: Vec<Replica> = run.followers.iter().map(replica).filter(may_join).collect();
        let held = Seq::new(run.held as u64);
        run.counting.asked = asked;
        let (id, joins) = match run.counting.next(&state, &replicas, held, led_for) {
            None => return self.look_for_company(member, &replicas, led_for),
            Some(Wish::Join(id)) => (id, true),
            Some(Wish::Leave(id)) => (id, false),
        };
        let may_read = run.readers.leases_left(now).contains_key(&id);
        if !joins && (may_read || !run.counting.may_leave(&state, &replicas, held)) {
            return;
        }
        let change = InSync {
            epoch: state.epoch,
            revision: state.revision,
            member: id,
            joins,
        };
        let (from, to) = (self.members[member].id, self.coordinator);
        self.send(from, to, Message::Propose(Command::InSync(change)));
    }

    fn look_for_company(&mut self, member: usize, replicas: &[Replica], led_for: Duration) {
        let (now, asked) = (self.clock(member), self.asked(member));
        let m = &mut self.members[member];
        let run = m.run.as_mut().expect("it leads");
        let company = m.state.company(asked, replicas, led_for);
        let Some(members) = company.filter(|_| now >= run.next_count) else {
            return;
        };
        run.next_count = now + Duration::from_secs(1);
        let (from, epoch) = (m.id, m.state.epoch);
        self.send(from, self.coordinator, Message::Count { epoch, members });
    }

    /// The leader of the consensus misses a primary, and has another one chosen.
    pub(super) fn coordinate(&mut self) {
        let at = self.coordinator as usize - 1;
        if self.members[at].run.is_none() || self.members[at].frozen_until > self.now_ms {
            return;
        }
        let (id, now) = (self.members[at].id, self.clock(at));
        if self.ballot.as_ref().is_some_and(|(of, ..)| *of == id) {
            return self.count(at, now);
        }
        let m = &mut self.members[at];
        let epoch = m.state.epoch;
        let run = m.run.as_mut().expect("it runs");
        if run.seen.0 != epoch {
            run.seen = (epoch, now);
        }
        // A primary hears itself always.
        let silence = match run.holder.as_ref().filter(|h| h.epoch() == epoch) {
            Some(_) => run.asked.map(|asked| now.saturating_duration_since(asked)),
            None => run.voter.silence(epoch, now),
        };
        let silence = silence.unwrap_or_else(|| now.duration_since(run.seen.1));
        let is_missed = epoch == 0 || silence >= TERMS.suspicion();
        if now < run.next_try || !(is_missed || self.leaves_out(epoch) || self.asks_for_handover())
        {
            return;
        }
        self.call(at, None);
    }

    /// Asks everybody to promise the next epoch.
    pub(super) fn call(&mut self, at: usize, company: Option<BTreeSet<MemberId>>) {
        let (id, now) = (self.members[at].id, self.clock(at));
        let epoch = self.members[at].state.epoch;
        let promised = self.members.iter().map(|m| m.promised).max().unwrap_or(0);
        let (wanted, mut evidence) = (self.promoted.take(), Evidence::default());
        let (list, state) = (self.list(), &self.members[at].state);
        let ballot = Ballot {
            state: state.clone(),
            quorum: list.quorum.clone(),
            candidates: membership::candidates(&list.records, state, wanted),
            epoch: promised.max(epoch + 1),
            wanted,
            accepts_loss: wanted.is_some(),
            company,
            answers: BTreeMap::new(),
        };
        for (id, record) in list.records.iter().filter(|(_, it)| !it.member.is_witness) {
            evidence.members.insert(*id, record.member.name.clone());
        }
        (self.evidence, self.remembered) = (evidence, (0, 0));
        self.readers.clear();
        let epoch = ballot.epoch;
        self.ballot = Some((id, ballot, Some(now + TERMS.hold() * 2)));
        let own = self.seal(at, epoch);
        self.receive(at, own);
        for other in self.others(id) {
            if self.is_member(other) {
                self.send(id, other, Message::Seal { from: id, epoch });
            }
        }
    }

    /// The consensus may have another leader by now, and then takes nothing.
    fn grant(&mut self, by: MemberId, ballot: &Ballot, outcome: Outcome) {
        let (before, winner) = (self.latest.epoch, outcome.choice.grant.primary);
        if self.coordinator == by && !self.is_cut_off(by) {
            self.commit(Command::Grant(outcome.choice.grant.clone()));
        }
        if self.latest.epoch > before {
            self.account_for(ballot, winner, outcome.loss.is_some());
            self.extend_trail(ballot, outcome);
        }
    }

    /// A member waits for an epoch that was never granted. That is looked at now and then.
    fn leaves_out(&mut self, epoch: u64) -> bool {
        if self.now_ms < self.next_survey {
            return false;
        }
        self.next_survey = self.now_ms + 5_000;
        let mut with_rows = self
            .members
            .iter()
            .filter(|m| !m.is_witness && self.is_member(m.id));
        with_rows.any(|m| m.run.is_some() && m.promised > epoch)
    }

    fn count(&mut self, at: usize, now: Instant) {
        let Some((id, ballot, deadline)) = self.ballot.take() else {
            return;
        };
        let mut choice = self.judge(&ballot);
        if let Ok(outcome) = &mut choice {
            let not_before = &mut outcome.choice.not_before;
            *not_before = (*not_before).max(self.end_of_silent_readers(&ballot));
        }
        if let (Err(why), true) = (&choice, deadline.is_some_and(|deadline| now >= deadline)) {
            let why = why.clone();
            self.tell(format!("{id} finds no primary: {why}"));
        }
        match choice {
            Ok(outcome) if outcome.choice.not_before.is_none_or(|moment| moment <= now) => {
                self.grant(id, &ballot, outcome);
            }
            _ if deadline.is_some_and(|deadline| now < deadline) => {
                self.ballot = Some((id, ballot, deadline));
                return;
            }
            _ => {}
        }
        let run = self.members[at].run.as_mut().expect("it runs");
        run.next_try = now + Duration::from_millis(500);
    }
}
