//! A primary in one epoch. It calls the product as `control/tenure.rs` and `database/leading.rs` do.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::{Duration, Instant};

use tidegate_control::control::ack_quorum::Asked;
use tidegate_control::control::full_set::FullSet;
use tidegate_control::control::in_sync::{Counting, Replica, Wish};
use tidegate_control::control::quorum::MemberId;
use tidegate_control::control::state::InSync;
use tidegate_databases::ledger::Mark;
use tidegate_engine::Seq;

use super::member::{CATALOG, Change, DEFAULT, LOGS, Member, Record, dropped_in, id};

const LEASE: Duration = Duration::from_secs(1);
/// A stream that is silent for longer is not attached, and a database that is unused for longer closes.
const IDLE: Duration = Duration::from_secs(2);

/// A rule that looks as if it would do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mistake {
    AnyReplicaAcknowledges,
    JoinsByDefaultAlone,
    JoinsWithoutBeingAwaited,
    StopsWaitingBeforeLeaveCommits,
    StopsWaitingWhileJoinIsUndecided,
    ServesBeforeCatalogIsAcknowledged,
    ForgetsNotesAtRestart,
    CountsAgainUnasked,
    ServesDespiteNote,
    JoinsWithoutAbstaining,
    ComparesTooFewCopies,
}

pub struct Reign {
    pub epoch: u64,
    /// It waits for its last proposal until this turn.
    pub busy_until: u64,
    mistake: Option<Mistake>,
    since: Instant,
    counting: Counting,
    counted: BTreeSet<MemberId>,
    full: FullSet,
    /// Of `default`: what each replica has confirmed, and when.
    streams: BTreeMap<MemberId, (u64, Instant)>,
    used: [Option<Instant>; LOGS],
    /// The position up to which each log was taken over, or is acknowledged.
    held: [usize; LOGS],
    is_settled: bool,
}

impl Mistake {
    pub const ALL: [Self; 11] = [
        Self::AnyReplicaAcknowledges,
        Self::JoinsByDefaultAlone,
        Self::JoinsWithoutBeingAwaited,
        Self::StopsWaitingBeforeLeaveCommits,
        Self::StopsWaitingWhileJoinIsUndecided,
        Self::ServesBeforeCatalogIsAcknowledged,
        Self::ForgetsNotesAtRestart,
        Self::CountsAgainUnasked,
        Self::ServesDespiteNote,
        Self::JoinsWithoutAbstaining,
        Self::ComparesTooFewCopies,
    ];
}

impl Reign {
    pub fn begin(own: &mut Member, mistake: Option<Mistake>) -> Self {
        let asked = Asked {
            ack: own.known.ack,
            goes_on: false,
        };
        let mut reign = Self {
            epoch: own.known.epoch,
            busy_until: 0,
            mistake,
            since: own.now,
            counting: Counting::new(LEASE, asked),
            counted: own.known.in_sync.clone(),
            full: FullSet::new(LEASE),
            streams: BTreeMap::new(),
            used: [None; LOGS],
            held: own.logs.each_ref().map(Vec::len),
            is_settled: mistake == Some(Mistake::ServesBeforeCatalogIsAcknowledged),
        };
        reign.await_full_set(own);
        own.ledger
            .set_leading(mistake != Some(Mistake::ServesDespiteNote), own.now);
        reign.open(own, DEFAULT);
        reign.open(own, CATALOG);
        reign
    }

    /// Writes the epoch's record once.
    pub fn open(&mut self, own: &mut Member, log: usize) {
        let before = own.mark(log);
        if before.is_some_and(|mark| mark.epoch < self.epoch) {
            own.logs[log].push(Record {
                epoch: self.epoch,
                change: Change::Opening,
            });
            if let Some(after) = own.mark(log).filter(|_| log != DEFAULT) {
                own.ledger
                    .replicas
                    .recorded
                    .insert(id(log), (before, after));
            }
        }
        self.used[log] = Some(own.now);
    }

    /// Commits a change if the catalog admits it. The ledger learns of it in [`Self::acknowledge`].
    pub fn write(&mut self, own: &mut Member, log: usize, change: Change) {
        let catalog = &own.logs[CATALOG];
        if own.serves(log)
            && dropped_in(catalog, log)
                .or(dropped_in(&catalog[..self.held[CATALOG]], log))
                .is_none()
        {
            self.open(own, log);
            own.logs[log].push(Record {
                epoch: self.epoch,
                change,
            });
        }
    }

    pub fn note_stream(&mut self, own: &mut Member, from: MemberId, log: usize, mark: Mark) {
        if log == DEFAULT {
            self.streams.insert(from, (mark.seq, own.now));
        } else if mark.epoch == self.epoch {
            own.enter(log, true);
            own.ledger
                .replicas
                .note_stream(from, id(log), mark, &own.ledger.own, own.now);
        }
    }

    /// The records of a log whose clients are answered now.
    pub fn acknowledge(&mut self, own: &mut Member, log: usize) -> Range<usize> {
        let before = self.held[log];
        if self.used[log].is_some() && own.serves(log) {
            self.used[log].take_if(|used| log > CATALOG && own.now - *used > IDLE);
            own.enter(log, self.used[log].is_some());
            let held = self
                .position(own, log)
                .filter(|_| log <= CATALOG || self.is_settled);
            self.held[log] = before.max(held.unwrap_or(0) as usize);
            self.is_settled |= log == CATALOG && self.held[log] > before;
        }
        before..self.held[log]
    }

    fn position(&self, own: &Member, log: usize) -> Option<u64> {
        let (head, ack, replicas) = (own.mark(log)?, own.known.ack as usize, &own.ledger.replicas);
        let at = |member: MemberId| match log {
            DEFAULT => Some(self.streams.get(&member)?.0),
            _ => Some(
                replicas
                    .all
                    .get(&member)?
                    .mark(id(log))
                    .filter(|it| it.nonce == head.nonce)?
                    .seq,
            ),
        };
        if log == DEFAULT || self.mistake == Some(Mistake::AnyReplicaAcknowledges) {
            let mut positions: Vec<u64> = self.counted.iter().copied().filter_map(at).collect();
            positions.sort_unstable();
            return positions.into_iter().nth_back(ack - 1);
        }
        let mut awaited = replicas.awaited.clone();
        match self.mistake {
            Some(Mistake::JoinsWithoutBeingAwaited) => awaited.candidates.clear(),
            Some(Mistake::StopsWaitingBeforeLeaveCommits) => {
                awaited.members.retain(|it| self.counted.contains(it))
            }
            _ => return replicas.held(id(log), head, ack),
        }
        awaited.held(ack, head.seq, |member| at(member).unwrap_or(0))
    }

    /// `Control::keep_in_sync_once`. Gives what to propose.
    pub fn keep_in_sync(
        &mut self,
        own: &mut Member,
        never_primary: Option<MemberId>,
    ) -> Option<InSync> {
        let (state, now, held) = (
            own.known.clone(),
            own.now,
            Seq::new(self.held[DEFAULT] as u64),
        );
        self.counted = self.counting.counted(&state);
        let see = |(&member, &(applied, heard)): (&MemberId, &(u64, Instant))| Replica {
            member,
            is_attached: now - heard <= IDLE,
            differs: false,
            applied: Seq::new(applied),
            lag: now - heard,
            silence: now - heard,
        };
        let replicas: Vec<_> = self
            .streams
            .iter()
            .map(see)
            .filter(|it| Some(it.member) != never_primary)
            .collect();
        let level = replicas
            .iter()
            .filter(|it| it.lag <= LEASE && it.applied.get() >= state.reach.1);
        self.full.review(
            &state,
            &level.map(|it| it.member).collect(),
            &own.ledger.replicas.seen(now),
        );
        self.await_full_set(own);
        let (seen, mut joinable) = (own.ledger.replicas.seen(now), replicas.clone());
        if self.mistake != Some(Mistake::JoinsByDefaultAlone) {
            joinable.retain(|it| {
                state.in_sync.contains(&it.member) || self.full.may_join(&state, it.member, &seen)
            });
        }
        if let Some(member) = self.full.worst(&state, &seen) {
            self.counting.dismiss(&state, &joinable, held, member);
        }
        let wish = self
            .counting
            .next(&state, &joinable, held, now - self.since);
        let (member, joins) = match wish.or(self.full.undecided().map(Wish::Join))? {
            Wish::Join(member) => (member, true),
            Wish::Leave(member) => (member, false),
        };
        if !joins {
            self.counted = self.counting.counted(&state);
            if !self.counting.may_leave(&state, &replicas, held) {
                return None;
            }
        } else if self.mistake != Some(Mistake::StopsWaitingWhileJoinIsUndecided) {
            self.full.propose(&state, member);
            self.await_full_set(own);
        }
        Some(InSync {
            epoch: state.epoch,
            revision: state.revision,
            member,
            joins,
        })
    }

    fn await_full_set(&self, own: &mut Member) {
        let awaited = self.full.awaited(&own.known);
        let before = own.known.before.as_ref().map(|it| it.members.clone());
        let vouched = match self.mistake {
            Some(Mistake::JoinsWithoutAbstaining) => awaited.candidates.clone(),
            _ => before.unwrap_or_default(),
        };
        own.ledger
            .replicas
            .wait_for(self.epoch, awaited, &own.ledger.own, own.now);
        own.ledger.replicas.vouch_for(self.epoch, &vouched);
    }
}
