//! The members, what strikes them, and the check: whoever is elected has every acknowledged write.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use tidegate_control::control::ballot::Ballot;
use tidegate_control::control::quorum::{MemberId, Quorum};
use tidegate_control::control::state::{Command, State};
use tidegate_databases::ledger::{Mark, Rules};
use tidegate_e2e::rng::Rng;

use super::abstention::damage;
use super::member::{self, CATALOG, Change, DEFAULT, LOGS, Member, Record, dropped_in};
use super::reign::{Mistake, Reign};

/// Each is about 250 ms.
const TURNS: u64 = 400;
/// An election that has not ended after so many begins again.
const ELECTION_TURNS: u64 = 6;

/// What must have happened for a run to mean something.
pub const EVENTS: [&str; 22] = [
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
    "damaged copies",
    "stalled copies",
    "diverged copies",
    "abstentions",
    "abstentions of sound copies",
    "readmissions",
    "readmissions of a primary",
    "handovers",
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
    /// Copies are damaged, stall for good, and diverge.
    spoils: bool,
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
            spoils: seed % 2 == 1,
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
            member.ledger.set_leading(false, member.now);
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
            self.exchange(reign.epoch, &mut own, replica);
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
        self.check()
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
            let endures = own.faults[log].is_some() && replica.faults[log] == Some(damage());
            let is_faulty = replica.faults[log].is_some() && !endures;
            let is_offered = own.serves(log) && !(is_faulty && own.faults[log].is_some());
            if is_level && !is_faulty
                || !is_offered
                || replica.stalled_until[log] > self.turn
                || self.rng.percent(15)
            {
                continue;
            }
            reign.open(own, log);
            let (source, copy) = (&own.logs[log], &mut replica.logs[log]);
            let shared = (0..source.len().min(copy.len()))
                .rfind(|at| source[*at] == copy[*at])
                .map_or(0, |at| at + 1);
            let mut end = source.len().min(shared + 1 + self.rng.below(8) as usize);
            if is_faulty || shared < own.trimmed[log].max(1) {
                if self.rng.percent(70) {
                    continue;
                }
                (end, replica.trimmed[log]) = (source.len(), source.len());
                replica.faults[log] = None;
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
    }

    /// A replica reports when the answer to its last report has arrived or was lost.
    fn exchange(&mut self, epoch: u64, own: &mut Member, from: MemberId) {
        if self.members[&from].promised != epoch || self.rng.percent(50) {
            return;
        }
        let rules = Rules {
            losses_max: self.state.ack as usize,
            others: Some(match self.mistake {
                Some(Mistake::ComparesTooFewCopies) => vec![from.to_string()],
                _ => self.members.keys().map(u64::to_string).collect(),
            }),
            ..Rules::default()
        };
        let replica = self.members.get_mut(&from).expect("a member");
        self.events.extend(replica.obey(self.mistake));
        let ruling = own.hear(from, replica, &rules, self.turn);
        replica.ruling = self.rng.percent(90).then_some((epoch, ruling));
        if !own.ledger.readmit_own(&rules, own.now).is_empty() {
            self.events.push("readmissions of a primary");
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
                member.enter(log, false);
                self.events.push("lost databases");
                if log == CATALOG || self.rng.percent(50) {
                    self.crash(id, self.turn);
                }
                self.write_off();
            }
            62 if is_whole => {
                member.logs = Default::default();
                self.events.push("lost disks");
                self.crash(id, u64::MAX);
                self.replace(id);
                self.write_off();
            }
            63 if is_whole => self.replace(id),
            64..100 if self.spoils && log > CATALOG => {
                member.stalled_until[log] = until;
                self.events.push(member.spoil(log, &mut self.rng));
            }
            _ => {}
        }
    }

    fn crash(&mut self, id: MemberId, until: u64) {
        let member = self.members.get_mut(&id).expect("a member");
        let notes = member.notes();
        member.restart();
        for log in notes {
            if self.mistake != Some(Mistake::ForgetsNotesAtRestart) {
                member.ledger.abstain(member::id(log), member.now);
            }
        }
        member.down_until = until;
        self.story.push(format!(
            "{}: {id} crashes with {:?}",
            self.turn,
            member.logs.each_ref().map(Vec::len)
        ));
        self.reigns.remove(&id);
    }

    /// No rule can save a write to a named database of which the last copy was just destroyed or removed.
    fn write_off(&mut self) {
        self.acknowledged.retain(|(log, place, record)| {
            *log <= CATALOG
                || self
                    .members
                    .values()
                    .any(|it| it.logs[*log].get(*place) == Some(record))
        });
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
        let heir = self
            .reigns
            .keys()
            .find_map(|id| self.members[id].heir())
            .filter(|_| self.rng.percent(20));
        if self.next_election <= self.turn
            && (!is_led || heir.is_some() || promised > self.state.epoch || self.rng.percent(4))
        {
            self.next_election = self.turn + ELECTION_TURNS;
            self.events.extend(heir.map(|_| "handovers"));
            self.ballot = Some(Ballot {
                state: self.state.clone(),
                quorum: Quorum::new(vec![self.members.keys().copied().collect()]),
                candidates: self
                    .members
                    .keys()
                    .map(|id| (*id, id.to_string()))
                    .collect(),
                epoch: promised.max(self.state.epoch) + 1,
                wanted: heir.or(self.rng.choose(&running).copied()),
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
            self.check()?;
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
            self.write_off();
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

    /// The elected primary has the acknowledged writes of each database that it serves, or will serve.
    fn check(&self) -> Result<(), String> {
        let primary = self.state.primary.and_then(|id| self.members.get(&id));
        let Some(primary) = primary.filter(|it| it.is_sound()) else {
            return Ok(());
        };
        let leads = self.reigns.values().any(|it| it.epoch == self.state.epoch);
        let (logs, notes) = (&primary.logs, primary.notes());
        let serves: [bool; LOGS] =
            std::array::from_fn(|log| primary.serves(log) && (leads || !notes.contains(&log)));
        let drops: [_; LOGS] = std::array::from_fn(|log| dropped_in(&logs[CATALOG], log));
        for (log, place, record) in self.acknowledged.iter().filter(|it| serves[it.0]) {
            let what = if logs[*log].get(*place) != Some(record) {
                "lacks"
            } else if drops[*log].is_some_and(|epoch| epoch < record.epoch) {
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
