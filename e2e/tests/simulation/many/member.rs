//! One machine: its logs, its ledger and its clock.

use std::time::{Duration, Instant};

use tidegate_control::control::ballot::{Holding, Sealed};
use tidegate_control::control::state::State;
use tidegate_databases::Id;
use tidegate_databases::ledger::{Fault, Ledger, Mark, Ruling};
use tidegate_replica::ids::ClusterId;

pub const DEFAULT: usize = 0;
pub const CATALOG: usize = 1;
/// Those two, and the named databases.
pub const LOGS: usize = 5;

/// Its epoch and its place in a log identify it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Record {
    pub epoch: u64,
    pub change: Change,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    Opening,
    Row,
    /// In the catalog: whether this database is live.
    Live(usize, bool),
}

pub struct Member {
    /// One that is lost is empty.
    pub logs: [Vec<Record>; LOGS],
    /// A replica below this position needs a snapshot.
    pub trimmed: [usize; LOGS],
    /// A copy's fault lasts until it is fetched again, or at worst until a restart forgets it.
    pub faults: [Option<Fault>; LOGS],
    /// The answer to its last report is on its way from the primary of this epoch.
    pub ruling: Option<(u64, Ruling)>,
    pub ledger: Ledger,
    pub promised: u64,
    /// What it has heard to be agreed.
    pub known: State,
    /// Only a later epoch is granted to this run of its process.
    pub began_in: u64,
    pub boot: u64,
    pub now: Instant,
    /// What its clock makes of a turn.
    pub pace: Duration,
    /// The turns until which it is down, hears nothing of Raft, receives nothing of a log, and is shutting down.
    pub down_until: u64,
    pub deaf_until: u64,
    pub stalled_until: [u64; LOGS],
    pub leaving_until: u64,
}

impl Member {
    pub fn new(log: &[Record], now: Instant, pace: Duration) -> Self {
        let mut member = Self {
            logs: std::array::from_fn(|_| log.to_vec()),
            trimmed: [0; LOGS],
            faults: Default::default(),
            ruling: None,
            ledger: Ledger::default(),
            promised: 0,
            known: State::default(),
            began_in: 0,
            boot: 0,
            now,
            pace,
            down_until: 0,
            deaf_until: 0,
            stalled_until: [0; LOGS],
            leaving_until: 0,
        };
        member.restart();
        member
    }

    pub fn restart(&mut self) {
        (self.ruling, self.faults) = Default::default();
        (self.ledger, self.began_in) = (Ledger::default(), self.promised);
        self.boot += 1;
        (CATALOG..LOGS).for_each(|log| self.enter(log, false));
    }

    pub fn mark(&self, log: usize) -> Option<Mark> {
        let (epoch, seq) = (self.logs[log].last()?.epoch, self.logs[log].len() as u64);
        Some(Mark {
            epoch,
            seq,
            nonce: epoch,
        })
    }

    /// Brings the inventory up to date.
    pub fn enter(&mut self, log: usize, is_active: bool) {
        let mark = self.mark(log);
        let fault = mark
            .is_none()
            .then(|| Fault::Missing(String::new()))
            .or(self.faults[log].clone());
        if log != DEFAULT {
            self.ledger.update(id(log), self.now, |it| {
                (it.mark, it.fault, it.is_active) = (mark, fault, is_active)
            });
        }
    }

    pub fn is_sound(&self) -> bool {
        self.logs[..=CATALOG].iter().all(|log| !log.is_empty())
    }

    /// As the primary, it lets clients and replicas use this log.
    pub fn serves(&self, log: usize) -> bool {
        log == DEFAULT || self.ledger.own.get(id(log)).head().is_some()
    }

    pub fn seal(&mut self, epoch: u64, ack: u64) -> Sealed {
        self.promised = self.promised.max(epoch);
        let holding = self.mark(DEFAULT).map(|mark| Holding {
            cluster: Some(String::new()),
            reach: (mark.epoch, mark.seq),
            is_sound: self.is_sound(),
            is_fit: true,
            ack,
            goes_on: false,
        });
        Sealed {
            promised: self.promised,
            holds_until: self.now,
            holding,
        }
    }
}

pub fn id(log: usize) -> Id {
    ClusterId::from_bytes([(log - CATALOG) as u8; 16]).into()
}

/// The epoch in which a database was dropped, if that is this catalog's last word on it.
pub fn dropped_in(catalog: &[Record], log: usize) -> Option<u64> {
    let last = catalog
        .iter()
        .rfind(|it| matches!(it.change, Change::Live(of, _) if of == log))?;
    (last.change == Change::Live(log, false)).then_some(last.epoch)
}
