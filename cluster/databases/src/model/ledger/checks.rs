//! When a replica last verified each database. It outlasts closing, but not the process.

use std::collections::{BTreeSet, HashMap};
use std::time::Instant;

use tidegate_replica::proof::{PassReport, Proof, Verdict};

use crate::model::name::Id;

/// See the module's head.
#[derive(Debug, Default)]
pub struct Checks {
    /// When the last check that found it equal began, and its rows.
    equal: HashMap<Id, (Instant, u64)>,
    /// The live ones, those that are not verified first.
    by_age: BTreeSet<(Option<Instant>, Id)>,
    diverged: HashMap<Id, PassReport>,
    /// Checks that began before this prove nothing.
    voided: Option<Instant>,
    /// The peer address of the primary that they were made with.
    pub reference: Option<String>,
    /// Checks that began before this are repeated at once.
    pub required_after: Option<Instant>,
    /// At one time in this process, every live database was verified.
    pub has_passed: bool,
}

impl Checks {
    /// When its last successful check began.
    pub fn verified(&self, id: Id) -> Option<Instant> {
        self.equal.get(&id).map(|(at, _)| *at)
    }

    /// The live databases, the longest unverified first.
    pub fn iter(&self) -> impl Iterator<Item = (Option<Instant>, Id)> + '_ {
        self.by_age.iter().copied()
    }

    /// Only a live database needs checks.
    pub fn set_live(&mut self, id: Id, is_live: bool) {
        let key = (self.verified(id), id);
        if is_live {
            self.by_age.insert(key)
        } else {
            self.by_age.remove(&key)
        };
    }

    /// A check that began then has found so many rows equal. With `None`, earlier ones are void.
    pub fn note(&mut self, id: Id, equal: Option<(Instant, u64)>) {
        let equal = equal.filter(|(at, _)| Some(*at) >= self.voided);
        if self.by_age.remove(&(self.verified(id), id)) {
            self.by_age.insert((equal.map(|(at, _)| at), id));
        }
        match equal {
            Some(equal) => self.equal.insert(id, equal),
            None => self.equal.remove(&id),
        };
    }

    /// Every database has to be verified again before the node is ready.
    pub fn void(&mut self, now: Instant) {
        self.by_age = self.by_age.iter().map(|(_, id)| (None, *id)).collect();
        self.equal.clear();
        (self.voided, self.has_passed) = (Some(now), false);
    }

    /// Keeps what a follower has found.
    pub fn keep(&mut self, id: Id, proof: &Proof) {
        let equal = proof.equal.as_ref().filter(|_| proof.diverged.is_none());
        self.note(id, equal.map(|it| (it.ended - it.took, it.rows)));
        match &proof.diverged {
            Some(report) => self.diverged.insert(id, report.clone()),
            None => self.diverged.remove(&id),
        };
    }

    /// The same for the next follower.
    pub fn proof(&self, id: Id) -> Proof {
        let equal = self.equal.get(&id).map(|&(at, rows)| PassReport {
            rows,
            ..PassReport::of(Verdict::Equal, at)
        });
        Proof {
            equal,
            diverged: self.diverged.get(&id).cloned(),
            ..Proof::default()
        }
    }
}
