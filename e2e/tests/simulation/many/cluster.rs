//! The members, what strikes them, and the check: whoever is elected has every acknowledged write.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use tidegate::control::ballot::Ballot;
use tidegate::control::quorum::{MemberId, Quorum};
use tidegate::control::state::{Command, State};
use tidegate_databases::ledger::{Mark, Report};
use tidegate_e2e::rng::Rng;

use super::member::{CATALOG, Change, DEFAULT, LOGS, Member, Record, dropped_in};
use super::reign::{Mistake, Reign};

/// Each is about 250 ms.
const TURNS: u64 = 400;
/// An election that has not ended after so many begins again.
const ELECTION_TURNS: u64 = 6;

/// What must have happened for a run to mean something.
pub const EVENTS: [&str; 14] = [
    "acknowledged writes",
    "writes of deposed primaries",
    "elections",
    "elections with crossed lags",
    "joins",
    "leaves",
    "late proposals",
    "rejoins",
    "snapshots",
    "clock jumps",
    "lost databases",
    "lost disks",
    "added members",
    "removed members",
];

pub struct Cluster {
    pub story: Vec<String>,
    pub events: Vec<&'static str>,
    rng: Rng,
    mistake: Option<Mistake>,
    turn: u64,
    /// In a hundred turns, so many streams stall; and of a hundred proposals so many are held up.
    stalls: u64,
    delays: u64,
    state: State,
    members: BTreeMap<MemberId, Member>,
    reigns: BTreeMap<MemberId, Reign>,
    /// It is removed once it is out of the in-sync set.
    retiring: Option<MemberId>,
    /// With the turns in which they arrive.
    proposals: Vec<(u64, Command)>,
    confirmations: Vec<Confirmation>,
    ballot: Option<Ballot>,
    next_election: u64,
    /// With their logs and places.
    acknowledged: Vec<(usize, usize, Record)>,
}

/// A stream's answer on its way to the primary of an epoch.
struct Confirmation {
    epoch: u64,
    from: MemberId,
    log: usize,
    mark: Mark,
}

impl Cluster {
    pub fn new(seed: u64, mistake: Option<Mistake>) -> Self {
        let mut rng = Rng::new(seed);
        let (count, ack) = [(3, 1), (3, 1), (4, 1), (5, 1), (5, 2)][rng.below(5) as usize];
        let mut cluster = Self {
            story: Vec::new(),
            events: Vec::new(),
            mistake,
            turn: 0,
            stalls: 5 + rng.below(25),
            delays: rng.below(100),
            state: State {
                epoch: 1,
                primary: Some(1),
                in_sync: (1..=count).collect(),
                ack,
                ..State::default()
            },
            members: BTreeMap::new(),
            reigns: BTreeMap::new(),
            retiring: None,
            proposals: Vec::new(),
            confirmations: Vec::new(),
            ballot: None,
            next_election: 0,
            acknowledged: Vec::new(),
            rng,
        };
        let first = Record {
            epoch: 0,
            change: Change::Opening,
        };
        (1..=count).for_each(|id| cluster.add(id, &[first]));
        cluster
    }

    /// The error is a lost write.
    pub fn run(&mut self) -> Result<(), String> {
        for turn in 1..=TURNS {
            self.turn = turn;
            for id in self.running() {
                self.learn(id);
                self.lead(id)?;
            }
            self.strike();
            self.elect();
            self.commit()?;
        }
        Ok(())
    }

    fn learn(&mut self, id: MemberId) {
        let member = self.members.get_mut(&id).expect("a member");
        member.now += member.pace;
        if member.deaf_until <= self.turn && member.known.revision != self.state.revision {
            member.known = self.state.clone();
            member.promised = member.promised.max(self.state.epoch);
        }
        let epoch = member.known.epoch;
        if member.known.primary != Some(id) || member.promised > epoch {
            self.reigns.remove(&id);
        } else if epoch > member.began_in && member.is_sound() {
            member.began_in = epoch;
            self.reigns.insert(id, Reign::begin(member, self.mistake));
        }
    }

    fn lead(&mut self, id: MemberId) -> Result<(), String> {
        let Some(mut reign) = self.reigns.remove(&id) else {
            return Ok(());
        };
        let mut own = self.members.remove(&id).expect("a member");
        let checked = self.acknowledged.len();
        self.write(&mut reign, &mut own);
        if reign.busy_until <= self.turn
            && let Some(change) = reign.keep_in_sync(&mut own, self.retiring)
        {
            let delay = if self.rng.percent(self.delays) {
                self.rng.below(24)
            } else {
                0
            };
            let due = self
                .proposals
                .iter()
                .map(|(due, _)| *due)
                .max()
                .unwrap_or(self.turn + delay);
            reign.busy_until = self.turn + 2;
            self.proposals.push((due, Command::InSync(change)));
        }
        for replica in self.running() {
            self.feed(&mut reign, &mut own, replica);
        }
        let (epoch, arrive) = (reign.epoch, self.rng.percent(70));
        for it in self
            .confirmations
            .extract_if(.., |it| arrive && it.epoch == epoch)
        {
            reign.note_stream(&mut own, it.from, it.log, it.mark);
        }
        for log in 0..LOGS {
            for place in reign.acknowledge(&mut own, log) {
                if own.logs[log][place].change != Change::Opening {
                    self.acknowledged.push((log, place, own.logs[log][place]));
                    self.events.push("acknowledged writes");
                }
            }
        }
        self.members.insert(id, own);
        self.reigns.insert(id, reign);
        self.check(checked)
    }

    fn write(&mut self, reign: &mut Reign, own: &mut Member) {
        let log = CATALOG + 1 + self.rng.below((LOGS - CATALOG - 1) as u64) as usize;
        match self.rng.below(100) {
            0..15 => reign.write(own, DEFAULT, Change::Row),
            15..20 => reign.write(own, CATALOG, Change::Live(log, false)),
            _ if dropped_in(&own.logs[CATALOG], log).is_some() => {
                reign.write(own, CATALOG, Change::Live(log, true))
            }
            _ => reign.write(own, log, Change::Row),
        }
        if reign.epoch < self.state.epoch {
            self.events.push("writes of deposed primaries");
        }
    }

    /// Each log has a stream of its own, and the inventory another. All obey the replica's promise.
    fn feed(&mut self, reign: &mut Reign, own: &mut Member, from: MemberId) {
        let (replica, epoch) = (self.members.get_mut(&from).expect("a member"), reign.epoch);
        if replica.promised != epoch {
            return;
        }
        for log in 0..LOGS {
            let is_level = log != DEFAULT && replica.mark(log) == own.mark(log);
            if is_level || replica.stalled_until[log] > self.turn || self.rng.percent(15) {
                continue;
            }
            reign.open(own, log);
            let (source, copy) = (&own.logs[log], &mut replica.logs[log]);
            let shared = (0..source.len().min(copy.len()))
                .rfind(|at| source[*at] == copy[*at])
                .map_or(0, |at| at + 1);
            let mut end = source.len().min(shared + 1 + self.rng.below(8) as usize);
            if shared < own.trimmed[log].max(1) {
                if self.rng.percent(70) {
                    continue;
                }
                (end, replica.trimmed[log]) = (source.len(), source.len());
                self.events.push("snapshots");
            } else if shared < copy.len() {
                replica.trimmed[log] = replica.trimmed[log].min(shared);
                self.events.push("rejoins");
            }
            copy.truncate(shared);
            copy.extend_from_slice(&source[shared..end]);
            replica.enter(log, false);
            self.confirmations
                .extend(replica.mark(log).map(|mark| Confirmation {
                    epoch,
                    from,
                    log,
                    mark,
                }));
        }
        if self.rng.percent(50) {
            let ledger = &mut own.ledger;
            let report = Report {
                boot: replica.boot,
                page: replica.ledger.own.page(
                    ledger
                        .replicas
                        .all
                        .get(&from)
                        .map_or(0, |it| it.mirror.version),
                ),
                is_leaving: replica.leaving_until > self.turn,
                ..Report::default()
            };
            ledger
                .replicas
                .hear(from, &from.to_string(), report, &ledger.own, own.now);
        }
    }

    fn strike(&mut self) {
        let running = self.running();
        let Some(&id) = self.rng.choose(&running) else {
            return;
        };
        // More losses at once would only stop the elections.
        let is_whole = self.retiring.is_none()
            && self.state.in_sync.len() as u64 > self.state.ack + 1
            && self.members.values().all(Member::is_sound);
        let (log, until) = (
            self.rng.below(LOGS as u64) as usize,
            self.turn + self.rng.below(30),
        );
        let member = self.members.get_mut(&id).expect("a member");
        if self.rng.percent(self.stalls) {
            member.stalled_until[log] = until;
        }
        match self.rng.below(400) {
            0..30 => member.trimmed[log] = member.logs[log].len(),
            30..40 => member.deaf_until = until,
            40..48 => member.leaving_until = until,
            48..54 => {
                member.now += Duration::from_millis(self.rng.below(5_000));
                self.events.push("clock jumps");
            }
            54..59 => self.crash(id, until),
            59..62 if is_whole && log != DEFAULT => {
                (member.logs[log], member.trimmed[log]) = (Vec::new(), 0);
                self.events.push("lost databases");
                self.crash(id, self.turn);
            }
            62 if is_whole => {
                member.logs = Default::default();
                self.events.push("lost disks");
                self.crash(id, u64::MAX);
                self.replace(id);
            }
            63 if is_whole => self.replace(id),
            _ => {}
        }
    }

    fn crash(&mut self, id: MemberId, until: u64) {
        let member = self.members.get_mut(&id).expect("a member");
        member.restart();
        member.down_until = until;
        self.story.push(format!(
            "{}: {id} crashes with {:?}",
            self.turn,
            member.logs.each_ref().map(Vec::len)
        ));
        self.reigns.remove(&id);
    }

    fn replace(&mut self, id: MemberId) {
        self.retiring = Some(id);
        self.add(100 + self.turn, &[]);
        self.events.push("added members");
    }

    fn add(&mut self, id: MemberId, log: &[Record]) {
        let pace = Duration::from_millis(150 + self.rng.below(200));
        self.members
            .insert(id, Member::new(log, Instant::now(), pace));
        self.state.members_changed();
    }

    /// When there is no primary, and now and then although there is one.
    fn elect(&mut self) {
        let (running, is_led) = (
            self.running(),
            self.reigns.values().any(|it| it.epoch == self.state.epoch),
        );
        let promised = self
            .members
            .values()
            .map(|it| it.promised)
            .max()
            .unwrap_or(0);
        if self.next_election <= self.turn
            && (!is_led || promised > self.state.epoch || self.rng.percent(4))
        {
            self.next_election = self.turn + ELECTION_TURNS;
            self.ballot = Some(Ballot {
                state: self.state.clone(),
                quorum: Quorum::new(vec![self.members.keys().copied().collect()]),
                candidates: self
                    .members
                    .keys()
                    .map(|id| (*id, id.to_string()))
                    .collect(),
                epoch: promised.max(self.state.epoch) + 1,
                wanted: self.rng.choose(&running).copied(),
                accepts_loss: false,
                company: None,
                answers: BTreeMap::new(),
            });
        }
        let Some(ballot) = &mut self.ballot else {
            return;
        };
        for id in running {
            if self.rng.percent(if self.reigns.contains_key(&id) {
                30
            } else {
                80
            }) {
                let member = self.members.get_mut(&id).expect("a member");
                ballot
                    .answers
                    .entry(id)
                    .or_insert_with(|| member.seal(ballot.epoch, self.state.ack));
            }
        }
        if let Ok(choice) = ballot.choose() {
            self.proposals
                .push((self.turn + self.rng.below(2), Command::Grant(choice.grant)));
            self.ballot = None;
        }
    }

    fn commit(&mut self) -> Result<(), String> {
        let due: Vec<_> = self
            .proposals
            .extract_if(.., |(due, _)| *due <= self.turn)
            .collect();
        for (_, command) in due {
            let before = self.state.in_sync.clone();
            if self.state.apply(&command).is_err() {
                self.events.push("late proposals");
                continue;
            }
            self.story.push(format!("{}: {:?}", self.turn, self.state));
            if let Command::InSync(change) = command {
                self.events
                    .push(if change.joins { "joins" } else { "leaves" });
                continue;
            }
            self.events.push("elections");
            if self.are_crossed(&before) {
                self.events.push("elections with crossed lags");
            }
            self.check(0)?;
        }
        if let Some(id) = self.retiring.take_if(|id| {
            self.state
                .holders()
                .iter()
                .all(|it| !it.members.contains(id))
        }) {
            self.members.remove(&id);
            self.reigns.remove(&id);
            self.state.members_changed();
            self.events.push("removed members");
        }
        Ok(())
    }

    /// Of two of these, each is ahead in some database.
    fn are_crossed(&self, ids: &BTreeSet<MemberId>) -> bool {
        let all = || ids.iter().filter_map(|id| self.members.get(id));
        let leads = |a: &Member, b: &Member| (0..LOGS).any(|log| a.mark(log) > b.mark(log));
        all().any(|a| all().any(|b| leads(a, b) && leads(b, a)))
    }

    /// The elected primary has the acknowledged writes from this one on, unless it cannot lead.
    fn check(&self, first: usize) -> Result<(), String> {
        let primary = self.state.primary.and_then(|id| self.members.get(&id));
        let Some(Member { logs, .. }) = primary.filter(|it| it.is_sound()) else {
            return Ok(());
        };
        for (log, place, record) in &self.acknowledged[first..] {
            let what = if logs[*log].get(*place) != Some(record) {
                "lacks"
            } else if dropped_in(&logs[CATALOG], *log).is_some_and(|epoch| epoch < record.epoch) {
                "revives a drop from before"
            } else {
                continue;
            };
            return Err(format!(
                "the primary of epoch {} {what} {record:?}, at {place} of log {log}",
                self.state.epoch
            ));
        }
        Ok(())
    }

    fn running(&self) -> Vec<MemberId> {
        let up = self
            .members
            .iter()
            .filter(|(_, it)| it.down_until <= self.turn);
        up.map(|(id, _)| *id).collect()
    }
}
