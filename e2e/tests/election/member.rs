//! One member: what is on its disk, what it only remembers, and its clock.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tidegate_control::control::ack_quorum::Asked;
use tidegate_control::control::ballot::Holding;
use tidegate_control::control::floor::Floor;
use tidegate_control::control::in_sync::Counting;
use tidegate_control::control::lease::{Holder, Terms, Voter};
use tidegate_control::control::quorum::MemberId;
use tidegate_control::control::state::State;
use tidegate_replica::source::awaited::Awaited;

/// A write: the epoch in which it was made, and its number. Number 0 opens the epoch.
pub type Row = (u64, u64);

/// The floor, and for the checks the last confirmed row that the member has heard of.
#[derive(Clone, Default)]
pub struct Memory {
    pub floor: Floor,
    pub row: Row,
}

#[derive(Clone)]
pub struct Snapshot {
    pub rows: Vec<Row>,
    pub mark: usize,
    pub memory: Memory,
}

pub struct Member {
    pub id: MemberId,
    pub is_witness: bool,
    /// Its clock against the true one, in percent.
    pub rate: u64,
    /// Not the same for everybody while an operator changes them.
    pub terms: Terms,
    /// Rows, oldest first; those behind `synced` are lost in a crash.
    pub rows: Vec<Row>,
    pub synced: usize,
    /// As far as it is known to have been, whatever its rows say.
    pub mark: usize,
    pub is_damaged: bool,
    pub promised: u64,
    /// This follows the memory of its run once a second.
    pub stored: Memory,
    pub snapshot: Option<Snapshot>,
    /// What is agreed on, as far as it knows.
    pub state: State,
    /// Commands that it has applied.
    pub known: usize,
    /// The newest member list in its log.
    pub list: usize,
    /// Its side of a partition.
    pub side: bool,
    /// Neither runs nor reads until then, milliseconds.
    pub frozen_until: u64,
    /// Runs, and neither hears others nor is heard until then, milliseconds.
    pub cut_off_until: u64,
    pub run: Option<Run>,
}

/// What a crash takes.
pub struct Run {
    pub memory: Memory,
    pub voter: Voter<usize>,
    pub holder: Option<Holder>,
    /// The member list that it had when it was elected.
    pub first_list: usize,
    pub lease_until: Option<Instant>,
    /// When it last asked for a lease and got one.
    pub asked: Option<Instant>,
    /// The epoch that it has opened, and when.
    pub leads: Option<(u64, Instant)>,
    /// Replicas that a write waits for in it.
    pub ack: u64,
    /// Not before this moment does it ask whether it may count on others.
    pub next_count: Instant,
    /// What was agreed on when it started: a grant for that is another run's.
    pub began_in: u64,
    /// The newest epoch that it serves in: it does not rest for that any more.
    pub charged: u64,
    pub counting: Counting,
    /// As a primary: how far each follower is, and when it was heard.
    pub followers: BTreeMap<MemberId, (usize, Instant)>,
    /// Writes that wait for their answer.
    pub waiting: Vec<(usize, Row)>,
    /// How far answers reach.
    pub held: usize,
    /// As a primary: the read leases that it has granted.
    pub readers: Awaited,
    /// As a replica: the end of its read lease, and when it asks again.
    pub reads_until: Option<Instant>,
    pub next_read: Instant,
    pub started: Instant,
    pub next_renewal: Instant,
    pub next_try: Instant,
    pub seen: (u64, Instant),
}

impl Member {
    pub fn new(id: MemberId, is_witness: bool, rate: u64, terms: Terms) -> Self {
        Self {
            id,
            is_witness,
            rate,
            terms,
            rows: Vec::new(),
            synced: 0,
            mark: 0,
            is_damaged: false,
            promised: 0,
            stored: Memory::default(),
            snapshot: None,
            state: State::default(),
            known: 0,
            list: 0,
            side: false,
            frozen_until: 0,
            cut_off_until: 0,
            run: None,
        }
    }

    /// Its clock at a true moment.
    pub fn clock(&self, base: Instant, now_ms: u64) -> Instant {
        base + Duration::from_micros(now_ms * self.rate * 10)
    }

    pub fn start(&mut self, now: Instant) {
        self.run = Some(Run {
            memory: self.stored.clone(),
            voter: Voter::new(self.promised, self.list, now),
            holder: None,
            first_list: 0,
            lease_until: None,
            asked: None,
            leads: None,
            ack: 0,
            next_count: now,
            began_in: self.state.epoch,
            charged: 0,
            counting: Counting::new(self.terms.hold(), Asked::default()),
            followers: BTreeMap::new(),
            waiting: Vec::new(),
            held: 0,
            readers: Awaited::default(),
            reads_until: None,
            next_read: now,
            started: now,
            next_renewal: now,
            next_try: now,
            seen: (self.state.epoch, now),
        });
    }

    pub fn crash(&mut self) {
        self.run = None;
        self.rows.truncate(self.synced);
    }

    /// Promises durably. A lease for an older epoch ends with that, and so does a read lease.
    pub fn promise(&mut self, epoch: u64) {
        self.promised = self.promised.max(epoch);
        let Some(run) = &mut self.run else { return };
        run.voter.promise(epoch);
        run.reads_until = None;
        let promised = run.voter.promised();
        if run.holder.as_ref().is_some_and(|h| h.epoch() < promised) {
            (run.holder, run.lease_until) = (None, None);
        }
    }

    /// It may answer as the primary at this moment of its clock.
    pub fn speaks(&self, now: Instant) -> bool {
        let run = self.run.as_ref();
        run.is_some_and(|run| run.leads.is_some() && run.lease_until.is_some_and(|t| t > now))
    }

    pub fn renewed(&mut self, epoch: u64, voter: MemberId, sent: Instant, terms: Terms) {
        let Some(run) = &mut self.run else { return };
        let Some(holder) = run.holder.as_mut().filter(|h| h.epoch() == epoch) else {
            return;
        };
        holder.renewed(voter, sent, self.terms.min(terms));
        if let Some((asked, until)) = holder.lease() {
            (run.lease_until, run.asked) = (Some(until), run.asked.max(Some(asked)));
        }
    }

    pub fn holding(&self, asked: Asked) -> Option<Holding> {
        let epoch = self.rows.last().map_or(0, |row| row.0);
        (!self.is_witness).then(|| Holding {
            cluster: (!self.rows.is_empty()).then(|| "c".to_owned()),
            reach: (epoch, self.rows.len() as u64),
            is_sound: self.rows.len() >= self.mark && !self.is_damaged,
            is_fit: true,
            ack: asked.ack,
            goes_on: asked.goes_on,
        })
    }

    /// Takes over what the primary has: its own tail, if it has one, is quarantined.
    pub fn take(&mut self, rows: &[Row]) {
        let shared = self
            .rows
            .iter()
            .zip(rows)
            .take_while(|(a, b)| a == b)
            .count();
        if shared == rows.len() {
            // Late: it holds all of that, and perhaps more.
            return;
        }
        if shared < self.rows.len() {
            self.rows.truncate(shared);
            self.synced = self.synced.min(shared);
            self.mark = shared;
        }
        self.rows.extend_from_slice(&rows[shared..]);
    }

    pub fn sync(&mut self) {
        self.synced = self.rows.len();
        self.mark = self.mark.max(self.synced);
    }
}
