//! One simulated cluster. First a storm: messages are lost and delayed, members are killed with
//! what they had not synced, frozen, cut off, and put back to older data, and the consensus changes its
//! leader at will. Then it heals, and a write must be answered and reach everybody.
//!
//! The consensus itself is a list that only grows, to which its present leader alone adds; each
//! member knows a part of it. What members do in a turn is in [`duties`], and how the members change in
//! [`operator`].

mod damage;
mod duties;
mod operator;
mod reading;
mod snapshots;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use tidegate_control::control::ack_quorum::{Asked, data_members};
use tidegate_control::control::ballot::{Ballot, Holding, Sealed};
use tidegate_control::control::floor::Evidence;
use tidegate_control::control::lease::Terms;
use tidegate_control::control::membership::Change;
use tidegate_control::control::quorum::MemberId;
use tidegate_control::control::state::{Command, State};
use tidegate_control::control::trail::Trail;
use tidegate_e2e::rng::Rng;

use crate::invariants;
use crate::member::{Member, Memory, Row};
use operator::List;
use reading::{Question, ReadGrant};

const TERMS: Terms = Terms {
    lease: Duration::from_millis(1_500),
};
const LONG_TERMS: Terms = Terms {
    lease: Duration::from_millis(4_000),
};
/// Simulated time of the storm, and limit for the cluster to be well again after it.
const STORM_MS: u64 = 30_000;
const HEAL_MS: u64 = 30_000;
/// Nodes of a world whose membership changes.
const NODES: u64 = 7;

#[derive(Debug, Default, Clone)]
pub struct Tally {
    pub seconds: u64,
    pub answered: u64,
    pub epochs: u64,
    pub in_sync_changes: u64,
    /// Answers that fewer replicas held than was asked for.
    pub alone: u64,
    pub crashes: u64,
    pub freezes: u64,
    pub cuts: u64,
    pub rolled_back: u64,
    pub damaged: u64,
    pub gone_back: u64,
    /// Turns in which only the floor kept a ballot open.
    pub held_back: u64,
    pub recorded_losses: u64,
    pub partitions: u64,
    pub voter_changes: u64,
    pub removed: u64,
    pub refused_changes: u64,
    pub discarded_lists: u64,
    pub read_leases: u64,
}

#[derive(Debug, Clone, Copy)]
#[allow(dead_code, reason = "told when something is wrong")]
pub struct Answer {
    pub at_ms: u64,
    pub by: MemberId,
    pub epoch: u64,
    pub write: u64,
}

/// A bug that a world can be given, to show that its invariants notice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flaw {
    /// A primary counts its lease by the voters that elected it.
    FormerVoters,
    /// The acknowledgements of read replicas count.
    ReadReplicasAcknowledge,
    /// Elections ignore the voters' floor.
    NoFloor,
    /// A primary acknowledges writes without the holders of its read leases.
    ReadersIgnored,
    /// An election does not wait for the read lease of a silent member.
    ReadersForgotten,
}

pub struct World {
    pub flaw: Option<Flaw>,
    pub base: Instant,
    pub now_ms: u64,
    pub members: Vec<Member>,
    pub answers: Vec<Answer>,
    pub story: Vec<String>,
    pub tally: Tally,
    rng: Rng,
    /// This is `None` where the members have the default settings.
    asked: Option<Asked>,
    /// Every member list that was proposed, and which of them are in force.
    pub lists: Vec<List>,
    pub committed: usize,
    proposed: Option<usize>,
    has_operator: bool,
    damages: bool,
    has_snapshots: bool,
    /// The rows that a snapshot has taken from some disk, and the answered ones of them that a grant has given up.
    taken: BTreeSet<Row>,
    pub lost: BTreeSet<Row>,
    evidence: Evidence,
    /// The last confirmed row that a member of the ballot has heard of.
    remembered: Row,
    /// The operator accepts a loss on this member.
    promoted: Option<MemberId>,
    /// What a ballot has done wrong.
    problem: Option<String>,
    /// By the coordinator's clock, these members may hold a read lease of the old primary until then.
    readers: BTreeMap<MemberId, Instant>,
    /// The members of the ballot that are damaged, and have told their true positions.
    last_resorts: BTreeSet<MemberId>,
    /// The share of kills, freezes and cuts that happen. Few changes get through a full storm.
    storm_percent: u64,
    /// What the operator is waiting for, and until when.
    request: Option<(Change, u64)>,
    partitioned_until: u64,
    agreed: Vec<Entry>,
    pub latest: State,
    /// The grants that have made it.
    trail: Trail,
    coordinator: MemberId,
    ballot: Option<(MemberId, Ballot, Option<Instant>)>,
    messages: Vec<(u64, MemberId, Message)>,
    writes: u64,
    next_survey: u64,
    is_calm: bool,
}

enum Entry {
    Command(Command),
    List(usize),
}

enum Message {
    Renew {
        memory: Memory,
        list: usize,
        from: MemberId,
        epoch: u64,
        sent: Instant,
    },
    Renewed {
        by: MemberId,
        epoch: u64,
        sent: Instant,
        terms: Terms,
    },
    Seal {
        from: MemberId,
        epoch: u64,
    },
    Sealed {
        by: MemberId,
        promised: u64,
        hold_left: Duration,
        answer: Option<Holding>,
        is_last_resort: bool,
        memory: Memory,
        readers: BTreeMap<MemberId, Duration>,
    },
    Read(Question),
    ReadGranted(ReadGrant),
    Rows {
        from: MemberId,
        epoch: u64,
        rows: Vec<Row>,
    },
    Ack {
        by: MemberId,
        epoch: u64,
        held: usize,
    },
    Propose(Command),
    Count {
        epoch: u64,
        members: BTreeSet<MemberId>,
    },
}

impl World {
    pub fn new(seed: u64) -> Self {
        let mut rng = Rng::new(seed);
        let (data, witnesses, ack) = *rng
            .choose(&[(3, 0, 1), (2, 1, 1), (4, 1, 2), (3, 0, 2)])
            .expect("kinds of clusters");
        let asked = Asked {
            ack,
            goes_on: rng.percent(50),
        };
        let asked = (!seed.is_multiple_of(2)).then_some(asked);
        let base = Instant::now();
        let member = |id| {
            let terms = if rng.percent(25) { LONG_TERMS } else { TERMS };
            Member::new(id, id > data, 90 + rng.below(21), terms)
        };
        let mut members: Vec<Member> = (1..=data + witnesses).map(member).collect();
        for member in &mut members {
            member.start(member.clock(base, 0));
        }
        Self {
            flaw: None,
            base,
            now_ms: 0,
            lists: vec![List::founding(&members)],
            committed: 0,
            proposed: None,
            has_operator: false,
            damages: false,
            has_snapshots: false,
            taken: BTreeSet::new(),
            lost: BTreeSet::new(),
            evidence: Evidence::default(),
            remembered: (0, 0),
            promoted: None,
            problem: None,
            readers: BTreeMap::new(),
            last_resorts: BTreeSet::new(),
            storm_percent: 100,
            request: None,
            partitioned_until: 0,
            members,
            answers: Vec::new(),
            story: Vec::new(),
            tally: Tally::default(),
            rng,
            asked,
            agreed: Vec::new(),
            latest: State::default(),
            trail: Trail::default(),
            coordinator: 1,
            ballot: None,
            messages: Vec::new(),
            writes: 0,
            next_survey: 0,
            is_calm: false,
        }
    }

    /// The same, with spare nodes, an operator and partitions. Voters change only between equal leases.
    pub fn changing(seed: u64) -> Self {
        let mut world = Self::new(seed);
        world.has_operator = true;
        world.storm_percent = [10, 30, 100][seed as usize % 3];
        for id in world.members.len() as u64 + 1..=NODES {
            let rate = 90 + world.rng.below(21);
            world.members.push(Member::new(id, false, rate, TERMS));
        }
        for member in &mut world.members {
            member.terms = TERMS;
            member.start(world.base);
        }
        world
    }

    pub fn run(&mut self) -> Result<(), String> {
        while self.now_ms < STORM_MS {
            self.misfortune();
            self.turn()?;
        }
        (self.is_calm, self.partitioned_until) = (true, 0);
        for member in 0..self.members.len() {
            let m = &mut self.members[member];
            (m.frozen_until, m.cut_off_until) = (self.now_ms, self.now_ms);
            let now = self.clock(member);
            if self.members[member].run.is_none() {
                self.members[member].start(now);
            }
        }
        let (answered, deadline) = (self.answers.len(), self.now_ms + HEAL_MS);
        while !self.is_well(answered) {
            if self.now_ms > deadline {
                return Err(format!("it does not heal: {}", self.account()));
            }
            self.turn()?;
        }
        Ok(())
    }

    fn is_well(&self, answered: usize) -> bool {
        let has_rows = |m: &&Member| !m.is_witness && self.is_member(m.id);
        let with_rows: Vec<_> = self.members.iter().filter(has_rows).collect();
        let newest = self.answers.last().map(|a| (a.epoch, a.write));
        let holds = |m: &&Member| !m.is_damaged && newest.is_some_and(|row| m.rows.contains(&row));
        self.answers.len() > answered + 5 && with_rows.iter().all(holds)
    }

    fn account(&self) -> String {
        let each = self.members.iter().map(|m| {
            let leads = m.run.as_ref().and_then(|r| r.leads).map(|l| l.0);
            format!(
                "{}: {} rows, promised {}, leads {leads:?}, knows {:?}",
                m.id,
                m.rows.len(),
                m.promised,
                m.state
            )
        });
        each.collect::<Vec<_>>().join("\n")
    }

    fn tell(&mut self, what: String) {
        self.story.push(format!("{:>6} {what}", self.now_ms));
    }

    fn clock(&self, member: usize) -> Instant {
        self.members[member].clock(self.base, self.now_ms)
    }

    /// Returns what a write should wait for, by the list of members that this member knows.
    fn asked(&self, member: usize) -> Asked {
        let records = &self.lists[self.members[member].list].records;
        (self.asked).unwrap_or_else(|| Asked::by(None, None, data_members(records)))
    }

    /// One of the things that go wrong.
    fn misfortune(&mut self) {
        let member = self.rng.below(self.members.len() as u64) as usize;
        let id = self.members[member].id;
        match self.rng.below(2_000) {
            0..=5 | 27..=30 if self.has_operator && !self.rng.percent(self.storm_percent) => {}
            0..=3 if self.members[member].run.is_some() => {
                self.members[member].crash();
                self.tally.crashes += 1;
                self.tell(format!("{id} is killed"));
            }
            4..=5 => {
                let ms = self.rng.below(6_000);
                self.members[member].frozen_until = self.now_ms + ms;
                self.tally.freezes += 1;
                self.tell(format!("{id} is frozen for {ms} ms"));
            }
            6 if self.members[member].run.is_none() && self.may_roll_back(id) => {
                let m = &mut self.members[member];
                m.rows.truncate(m.rows.len() / 2);
                m.synced = m.rows.len();
                self.tally.rolled_back += 1;
                self.tell(format!("{id} gets an old backup"));
            }
            7..=20 if self.members[member].run.is_none() => {
                let now = self.clock(member);
                self.members[member].start(now);
                self.tell(format!("{id} starts"));
            }
            21..=26 if !self.is_cut_off(id) => self.make_coordinator(id),
            27..=30 => {
                let ms = self.rng.below(6_000);
                self.members[member].cut_off_until = self.now_ms + ms;
                self.tally.cuts += 1;
                self.tell(format!("{id} is cut off for {ms} ms"));
                if self.coordinator == id {
                    // The nodes that still have a majority elect another leader.
                    self.make_coordinator(id % self.members.len() as u64 + 1);
                }
            }
            43..=54 if self.has_snapshots => self.take_snapshot(member),
            55..=56 if self.has_snapshots && self.ballot.is_none() => self.go_back(member),
            37..=42 if self.damages => self.damage(member),
            31..=36 if self.has_operator && self.partitioned_until + 1_000 < self.now_ms => {
                self.partition()
            }
            _ => {}
        }
    }

    /// Splits the nodes in two. The primary tends to be on a small side, with members that must not count for it.
    fn partition(&mut self) {
        for member in &mut self.members {
            let is_in_sync = self.latest.in_sync.contains(&member.id);
            let percent = if is_in_sync { 15 } else { 60 };
            member.side = self.latest.primary == Some(member.id) || self.rng.percent(percent);
        }
        let ms = self.rng.below(6_000);
        self.partitioned_until = self.now_ms + ms;
        self.tally.partitions += 1;
        let side = self.members.iter().filter(|m| m.side);
        let side: Vec<_> = side.map(|m| m.id).collect();
        self.tell(format!("{side:?} are partitioned for {ms} ms"));
    }

    /// Another node holds what was answered, and nobody else lacks what it once held: more than
    /// that is for an operator. So is the loss of one that is being chosen, and may go on alone.
    fn may_roll_back(&self, member: MemberId) -> bool {
        let is_sound = self.members.iter().all(|m| m.rows.len() >= m.mark);
        let in_sync = &self.latest.in_sync;
        let is_chosen = self.asked(member as usize - 1).goes_on && self.ballot.is_some();
        !self.has_snapshots
            && is_sound
            && !is_chosen
            && (in_sync.len() > 1 || !in_sync.contains(&member))
    }

    fn turn(&mut self) -> Result<(), String> {
        let second = self.now_ms / 1_000;
        self.now_ms += 1 + self.rng.below(12);
        for m in self
            .members
            .iter_mut()
            .filter(|_| self.now_ms / 1_000 > second)
        {
            if let Some(run) = &m.run {
                m.stored = run.memory.clone();
            }
        }
        self.deliver();
        for member in 0..self.members.len() {
            let is_awake = self.members[member].frozen_until <= self.now_ms;
            if self.members[member].run.is_some() && is_awake {
                self.learn(member);
                self.obey(member);
                self.renew(member);
                self.lead(member);
                self.ask_for_read_lease(member);
            }
        }
        self.coordinate();
        if self.has_operator {
            self.operate();
        }
        self.problem.take().map_or(Ok(()), Err)?;
        invariants::check(self)
    }

    fn is_cut_off(&self, member: MemberId) -> bool {
        self.members[member as usize - 1].cut_off_until > self.now_ms
    }

    fn connects(&self, a: MemberId, b: MemberId) -> bool {
        let side = |id: MemberId| self.members[id as usize - 1].side;
        let is_split = self.partitioned_until > self.now_ms && side(a) != side(b);
        !is_split && !self.is_cut_off(a) && !self.is_cut_off(b)
    }

    fn send(&mut self, from: MemberId, to: MemberId, message: Message) {
        let is_lost = !self.is_calm && self.rng.percent(5);
        if is_lost || !self.connects(from, to) {
            return;
        }
        let slow = !self.is_calm && self.rng.percent(3);
        let delay = if slow {
            self.rng.below(4_000)
        } else {
            self.rng.below(15)
        };
        self.messages.push((self.now_ms + delay, to, message));
    }

    fn deliver(&mut self) {
        let now = self.now_ms;
        let (due, later) = std::mem::take(&mut self.messages)
            .into_iter()
            .partition(|m| {
                let to = &self.members[m.1 as usize - 1];
                m.0 <= now && to.frozen_until <= now
            });
        self.messages = later;
        let due: Vec<(u64, MemberId, Message)> = due;
        for (_, to, message) in due {
            if self.members[to as usize - 1].run.is_some() {
                self.receive(to as usize - 1, message);
            }
        }
    }

    fn receive(&mut self, to: usize, message: Message) {
        let (id, now) = (self.members[to].id, self.clock(to));
        match message {
            Message::Renew {
                memory,
                list,
                from,
                epoch,
                sent,
            } => {
                let (terms, own) = (self.members[to].terms, self.members[to].list);
                let run = self.members[to].run.as_mut().expect("it runs");
                run.voter.see(own, now);
                if list == own && run.voter.renew(epoch, now) {
                    run.memory.floor.merge(&memory.floor);
                    run.memory.row = run.memory.row.max(memory.row);
                    self.send(
                        id,
                        from,
                        Message::Renewed {
                            by: id,
                            epoch,
                            sent,
                            terms,
                        },
                    );
                }
            }
            Message::Renewed {
                by,
                epoch,
                sent,
                terms,
            } => {
                self.members[to].renewed(epoch, by, sent, terms);
            }
            Message::Seal { from, epoch } => {
                let sealed = self.seal(to, epoch);
                self.send(id, from, sealed);
            }
            Message::Sealed {
                by,
                promised,
                hold_left,
                answer,
                is_last_resort,
                memory,
                readers,
            } => {
                if let Some((_, ballot, _)) = self.ballot.as_mut().filter(|b| b.0 == id) {
                    if ballot.state.primary == Some(by) {
                        let until = |(id, left)| (id, now + left);
                        self.readers = readers.into_iter().map(until).collect();
                    }
                    self.evidence.floor.merge(&memory.floor);
                    self.remembered = self.remembered.max(memory.row);
                    self.evidence.reports.remove(&by);
                    if let Some(holding) = answer.as_ref().filter(|_| promised == ballot.epoch) {
                        self.evidence.reports.entry(by).or_default().reach = holding.reach;
                    }
                    let answer = Sealed {
                        promised,
                        holds_until: now + hold_left,
                        holding: answer.filter(|_| ballot.candidates.contains_key(&by)),
                    };
                    ballot.answers.insert(by, answer);
                    self.last_resorts.remove(&by);
                    self.last_resorts.extend(is_last_resort.then_some(by));
                }
            }
            Message::Rows { from, epoch, rows } => {
                let member = &mut self.members[to];
                let follows = member.state.epoch == epoch && member.state.primary == Some(from);
                if follows && member.promised <= epoch {
                    if member.is_damaged {
                        return self.rebuild(to, from);
                    }
                    let sent = rows.len();
                    member.take(&rows);
                    if self.rng.percent(80) {
                        self.members[to].sync();
                    }
                    // What is beyond may be a tail of its own.
                    let held = self.members[to].synced.min(sent);
                    self.send(
                        id,
                        from,
                        Message::Ack {
                            by: id,
                            epoch,
                            held,
                        },
                    );
                }
            }
            Message::Ack { by, epoch, held } => {
                let run = self.members[to].run.as_mut().expect("it runs");
                if run.leads.is_some_and(|(led, _)| led == epoch) {
                    run.followers.insert(by, (held, now));
                }
            }
            Message::Read(question) => self.grant_read_lease(to, question),
            Message::ReadGranted(grant) => self.take_read_lease(to, grant),
            Message::Propose(command) => {
                if self.coordinator == id && !self.is_cut_off(id) {
                    self.commit(command);
                }
            }
            Message::Count { epoch, members } => {
                let is_new = self.members[to].state.epoch == epoch && self.ballot.is_none();
                if self.coordinator == id && !self.is_cut_off(id) && is_new {
                    self.call(to, Some(members));
                }
            }
        }
    }

    fn seal(&mut self, member: usize, epoch: u64) -> Message {
        let (now, asked) = (self.clock(member), self.asked(member));
        let readers = self.read_leases_left(member);
        let m = &mut self.members[member];
        m.promise(epoch);
        // The daemon reads its position from the database, which shows a commit only after its sync.
        m.sync();
        let run = m.run.as_mut().expect("it runs");
        run.voter.see(m.list, now);
        let hold_left = run.voter.hold_left(m.terms, now);
        let (promised, rests) = (run.voter.promised(), run.charged < epoch);
        if rests {
            run.leads = None;
        }
        let memory = run.memory.clone();
        let answer = (rests && promised == epoch)
            .then(|| m.holding(asked))
            .flatten();
        Message::Sealed {
            by: m.id,
            memory,
            readers,
            is_last_resort: m.is_damaged && m.rows.len() >= m.mark,
            promised,
            hold_left,
            answer,
        }
    }

    fn commit(&mut self, command: Command) {
        // Behind a proposed list it would be refused, or discarded with the list.
        if self.has_operator && (self.proposed.is_some() || !self.has_quorum(self.coordinator)) {
            return;
        }
        if let Command::Grant(grant) = &command {
            self.tell(format!("{grant:?}"));
        }
        self.latest.apply(&command).ok();
        self.agreed.push(Entry::Command(command));
    }
}

impl Tally {
    pub fn add(&mut self, other: &Self) {
        self.seconds += other.seconds;
        self.answered += other.answered;
        self.epochs += other.epochs;
        self.in_sync_changes += other.in_sync_changes;
        self.alone += other.alone;
        self.crashes += other.crashes;
        self.freezes += other.freezes;
        self.cuts += other.cuts;
        self.gone_back += other.gone_back;
        self.held_back += other.held_back;
        self.recorded_losses += other.recorded_losses;
        self.damaged += other.damaged;
        self.rolled_back += other.rolled_back;
        self.partitions += other.partitions;
        self.voter_changes += other.voter_changes;
        self.removed += other.removed;
        self.refused_changes += other.refused_changes;
        self.discarded_lists += other.discarded_lists;
        self.read_leases += other.read_leases;
    }
}
