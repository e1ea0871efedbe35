//! Shipping during the primary's sync, in every state that a few writes and faults can reach.
//!
//! The handshake and the ballot are the product's. `ack` is 1, a pair has a witness, and all members stay in sync.

use std::collections::{BTreeSet, HashSet, VecDeque};
use std::time::Instant;

use tidegate_control::control::ballot::{Ballot, Holding, Sealed};
use tidegate_control::control::quorum::Quorum;
use tidegate_control::control::state::State;
use tidegate_engine::Seq;
use tidegate_replica::history::{Admission, History, Opening, SourceFacts, Standing, admit};
use tidegate_replica::ids::{Epoch, Nonce, Position};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Rule {
    Right,
    OffInStaticMode,
    OffWhilePaused,
    OffForEarlierRelease,
    NoWaitForNotice,
    NoticeBeforeSync,
    BrokenStreamCommits,
    AckBeforeNotice,
    RestartDropsCommit,
    RestartServes,
    FailedCommitGoesOn,
    NamedReopens,
    HelloIsAhead,
    OnForEarlierRelease,
    OnInStaticMode,
    OnWhilePaused,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Violation {
    ShowsUnsynced,
    Diverges,
    LosesWrite,
    NeedsOperator,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Entry {
    epoch: u8,
    number: u8,
    opens: bool,
}

/// One node's copy of one database.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Log {
    written: Vec<Entry>,
    /// So many entries are committed. A power cut may keep or lose the rest.
    end: usize,
    /// This is `None` without a stream.
    acked: Option<usize>,
    serves: bool,
}

impl Log {
    fn committed(&self) -> &[Entry] {
        &self.written[..self.end]
    }

    fn reach(&self) -> (u64, u64) {
        (self.written[self.end - 1].epoch.into(), self.end as u64)
    }

    fn finish(&mut self, commits: bool) {
        if commits {
            self.end = self.written.len();
        }
        self.written.truncate(self.end);
    }

    fn end_stream(&mut self, rule: Rule) {
        if self.acked.take().is_some() {
            self.finish(rule == Rule::BrokenStreamCommits);
        }
    }
}

fn admission(source: &[Entry], follower: &[Entry]) -> Admission {
    let cluster = Position::parse("11111111111111111111111111111111:1:1")
        .unwrap()
        .cluster;
    let standing = |log: &[Entry]| {
        let openings = log
            .iter()
            .zip(1..)
            .filter(|(it, _)| it.opens)
            .map(|(it, seq)| Opening {
                epoch: Epoch::new(it.epoch.into()),
                nonce: Nonce::new([it.number; 16]),
                first_seq: Seq::new(seq),
                node: String::new(),
                opened_ms: 0,
                why: String::new(),
            });
        Standing {
            cluster: Some(cluster),
            history: History::new(openings.collect()).unwrap(),
            seq: Seq::new(log.len() as u64),
        }
    };
    let facts = SourceFacts {
        floor: Seq::ZERO,
        may_write: true,
    };
    admit(&standing(source), facts, &standing(follower))
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct World {
    /// The index is the database, then the node. Database 0 is `default`.
    logs: Vec<Vec<Log>>,
    primary: usize,
    leads: bool,
    opening: Entry,
    writes_left: u8,
    faults_left: u8,
    answered: BTreeSet<(usize, Entry)>,
    /// A primary has had each of these on its disk.
    synced: BTreeSet<Entry>,
}

impl World {
    fn with(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut next = self.clone();
        change(&mut next);
        next
    }

    fn sync(&mut self, db: usize) {
        let own = &mut self.logs[db][self.primary];
        own.finish(true);
        own.serves = true;
        self.synced.extend(own.written.iter().copied());
    }

    /// The bits of `struck` are nodes, and those of `kept` are the copies that keep their commit under way.
    fn cut_power(&mut self, rule: Rule, struck: usize, kept: usize) {
        let has = |bits: usize, at: usize| bits & (1 << at) != 0;
        let (nodes, ends_primary) = (self.logs[0].len(), has(struck, self.primary));
        for db in 0..self.logs.len() {
            for (node, log) in self.logs[db].iter_mut().enumerate() {
                if has(struck, node) {
                    log.finish(has(kept, db * nodes + node));
                    if rule == Rule::RestartDropsCommit && node != self.primary && log.end > 1 {
                        log.end -= 1;
                        log.finish(false);
                    }
                    (log.acked, log.serves) = (None, rule == Rule::RestartServes);
                } else if ends_primary {
                    log.end_stream(rule);
                }
            }
            if ends_primary && self.leads {
                self.sync(db);
            }
        }
        self.leads &= !ends_primary;
    }

    fn fail(&self, rule: Rule, next: &mut Vec<Self>) {
        let world = self.with(|it| it.faults_left -= 1);
        let copies = self.logs.iter().flatten().enumerate();
        let open: usize = copies
            .map(|(at, it)| usize::from(it.end < it.written.len()) << at)
            .sum();
        for struck in 1..(1_usize << self.logs[0].len()) {
            for kept in (0..=open).filter(|it| it & !open == 0) {
                next.push(world.with(|it| it.cut_power(rule, struck, kept)));
            }
        }
        for (db, logs) in self.logs.iter().enumerate() {
            let goes_on =
                rule == Rule::FailedCommitGoesOn || (rule == Rule::NamedReopens && db > 0);
            for (node, log) in logs.iter().enumerate() {
                if log.acked.is_some() {
                    next.push(world.with(|it| it.logs[db][node].end_stream(rule)));
                } else if goes_on && log.end < log.written.len() {
                    next.push(world.with(|it| {
                        it.logs[db][node].finish(false);
                        it.logs[db].iter_mut().for_each(|log| log.end_stream(rule));
                    }));
                }
            }
        }
    }

    /// The winner of a ballot in which all voters but one answer.
    fn winner(&self, silent: u64) -> usize {
        let (members, epoch) = (0..self.logs[0].len() as u64, u64::from(self.opening.epoch));
        let answer = |member: u64| Sealed {
            promised: epoch + 1,
            holds_until: Instant::now(),
            holding: self.logs[0].get(member as usize).map(|log| Holding {
                cluster: Some(String::new()),
                reach: log.reach(),
                is_sound: true,
                is_fit: true,
                ack: 1,
                goes_on: false,
            }),
        };
        let ballot = Ballot {
            state: State {
                epoch,
                primary: Some(self.primary as u64),
                in_sync: members.clone().collect(),
                ack: 1,
                ..State::default()
            },
            quorum: Quorum::new(vec![(0..3).collect()]),
            candidates: members.map(|it| (it, it.to_string())).collect(),
            epoch: epoch + 1,
            wanted: None,
            accepts_loss: false,
            company: None,
            answers: (0..3)
                .filter(|it| *it != silent)
                .map(|it| (it, answer(it)))
                .collect(),
        };
        ballot.choose().unwrap().grant.primary as usize
    }

    fn elect(&self, rule: Rule, next: &mut Vec<Self>) -> Result<(), Violation> {
        let is_static = matches!(rule, Rule::OnInStaticMode | Rule::OffInStaticMode);
        let is_paused = matches!(rule, Rule::OnWhilePaused | Rule::OffWhilePaused);
        for winner in (0..3).map(|it| self.winner(it)).collect::<BTreeSet<_>>() {
            if is_paused && self.logs[0][winner].reach() > self.logs[0][self.primary].reach() {
                return Err(Violation::NeedsOperator);
            }
            next.push(self.with(|it| {
                if !is_static && !is_paused {
                    it.primary = winner;
                }
                it.leads = true;
                it.opening.epoch += u8::from(!is_static);
                it.opening.number += 1;
                for db in 0..it.logs.len() {
                    it.logs[db][it.primary].written.push(it.opening);
                    it.sync(db);
                }
            }));
        }
        Ok(())
    }

    fn follow(
        &self,
        rule: Rule,
        db: usize,
        node: usize,
        next: &mut Vec<Self>,
    ) -> Result<(), Violation> {
        let (own, log) = (&self.logs[db][self.primary], &self.logs[db][node]);
        let mut step =
            |change: &dyn Fn(&mut Log)| next.push(self.with(|it| change(&mut it.logs[db][node])));
        if log.acked.is_none() {
            match admission(own.committed(), &log.written) {
                Admission::Accepted => step(&|it| it.acked = Some(it.end)),
                Admission::SnapshotRequired(_) => step(&|it| {
                    it.written = own.committed().to_vec();
                    (it.end, it.acked) = (own.end, Some(own.end));
                }),
                // The replica dials again after the sync.
                _ if rule != Rule::HelloIsAhead
                    && admission(&own.written, &log.written) == Admission::Accepted => {}
                _ => return Err(Violation::NeedsOperator),
            }
            return Ok(());
        }
        let is_earlier =
            node == 1 && matches!(rule, Rule::OnForEarlierRelease | Rule::OffForEarlierRelease);
        let is_off = matches!(rule, Rule::OffInStaticMode | Rule::OffWhilePaused)
            || (is_earlier && rule == Rule::OffForEarlierRelease);
        let has = log.written.len();
        if has == log.end {
            for offered in (has + 1)..=(if is_off { own.end } else { own.written.len() }) {
                step(&|it| it.written.extend_from_slice(&own.written[has..offered]));
            }
            if !log.serves && log.end == own.end {
                step(&|it| it.serves = true);
            }
        } else {
            let notice = if rule == Rule::NoticeBeforeSync {
                own.written.len()
            } else {
                own.end
            };
            if has <= notice || is_earlier || rule == Rule::NoWaitForNotice {
                step(&|it| it.finish(true));
            }
        }
        let acked = Some(if rule == Rule::AckBeforeNotice {
            has
        } else {
            log.end
        });
        if acked != log.acked {
            step(&|it| it.acked = acked);
        }
        Ok(())
    }

    fn successors(&self, rule: Rule) -> Result<Vec<Self>, Violation> {
        let mut next = Vec::new();
        if self.faults_left > 0 {
            self.fail(rule, &mut next);
        }
        if !self.leads {
            self.elect(rule, &mut next)?;
            return Ok(next);
        }
        for (db, logs) in self.logs.iter().enumerate() {
            if logs[self.primary].end < logs[self.primary].written.len() {
                next.push(self.with(|it| it.sync(db)));
            } else if self.writes_left > 0 {
                let write = Entry {
                    number: self.writes_left,
                    opens: false,
                    ..self.opening
                };
                next.push(self.with(|it| {
                    it.logs[db][it.primary].written.push(write);
                    it.writes_left -= 1;
                }));
            }
            for node in (0..logs.len()).filter(|it| *it != self.primary) {
                self.follow(rule, db, node, &mut next)?;
            }
        }
        Ok(next)
    }

    fn answer_and_check(&mut self) -> Result<(), Violation> {
        for (db, logs) in self.logs.iter().enumerate() {
            if logs
                .iter()
                .filter(|it| it.serves)
                .flat_map(Log::committed)
                .any(|it| !self.synced.contains(it))
            {
                return Err(Violation::ShowsUnsynced);
            }
            if !self.leads {
                continue;
            }
            let own = &logs[self.primary];
            if logs
                .iter()
                .any(|it| it.acked.is_some() && !own.written.starts_with(it.committed()))
            {
                return Err(Violation::Diverges);
            }
            let acks = (0..logs.len())
                .filter(|it| *it != self.primary)
                .map(|it| logs[it].acked);
            // A named database waits for all replicas.
            let held = if db == 0 { acks.max() } else { acks.min() };
            for entry in own.committed().iter().take(held.flatten().unwrap_or(0)) {
                if !entry.opens && entry.epoch == self.opening.epoch {
                    self.answered.insert((db, *entry));
                }
            }
            if self
                .answered
                .iter()
                .any(|(of, it)| *of == db && !own.committed().contains(it))
            {
                return Err(Violation::LosesWrite);
            }
        }
        Ok(())
    }
}

/// Allows `depth` writes and as many faults. Gives the number of states with an acknowledged write.
fn explore(rule: Rule, nodes: usize, databases: usize, depth: u8) -> Result<usize, Violation> {
    let opening = Entry {
        epoch: 1,
        number: 1,
        opens: true,
    };
    let log = |node: usize| Log {
        written: vec![opening],
        end: 1,
        acked: (node > 0).then_some(1),
        serves: true,
    };
    let mut queue = VecDeque::from([World {
        logs: vec![(0..nodes).map(log).collect(); databases],
        primary: 0,
        leads: true,
        opening,
        writes_left: depth,
        faults_left: depth,
        answered: BTreeSet::new(),
        synced: [opening].into(),
    }]);
    let mut seen = HashSet::new();
    while let Some(world) = queue.pop_front() {
        for mut next in world.successors(rule)? {
            next.answer_and_check()?;
            if seen.insert(next.clone()) {
                queue.push_back(next);
            }
        }
    }
    Ok(seen.iter().filter(|it| !it.answered.is_empty()).count())
}

#[test]
fn shipping_during_the_sync_survives_shared_power_cuts() {
    for (rule, nodes, databases, depth) in [
        (Rule::Right, 2, 1, 2),
        (Rule::Right, 3, 1, 1),
        (Rule::Right, 2, 2, 1),
        (Rule::OffInStaticMode, 2, 1, 1),
        (Rule::OffWhilePaused, 2, 1, 1),
        (Rule::OffForEarlierRelease, 2, 1, 1),
    ] {
        let found = explore(rule, nodes, databases, depth);
        assert!(
            matches!(found, Ok(1..)),
            "{rule:?}, {nodes} nodes, {databases} databases: {found:?}"
        );
    }
}

#[test]
fn each_wrong_variant_is_caught() {
    for rule in [
        Rule::NoWaitForNotice,
        Rule::NoticeBeforeSync,
        Rule::BrokenStreamCommits,
        Rule::AckBeforeNotice,
        Rule::RestartDropsCommit,
        Rule::RestartServes,
        Rule::FailedCommitGoesOn,
        Rule::NamedReopens,
        Rule::HelloIsAhead,
        Rule::OnForEarlierRelease,
        Rule::OnInStaticMode,
        Rule::OnWhilePaused,
    ] {
        let found = explore(rule, 2, 1 + usize::from(rule == Rule::NamedReopens), 2);
        assert!(found.is_err(), "{rule:?} violates nothing");
    }
}
