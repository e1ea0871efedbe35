//! When a replica last verified each database. It outlasts closing, but not the process.

use std::collections::{BTreeSet, HashMap};
use std::time::Instant;

use tidegate_replica::proof::{PassReport, Proof, Verdict};

use crate::model::name::Id;

/// A diverged copy gets so many incomplete checks in a row. A table that cannot be compared makes every check incomplete.
const INCOMPLETE_MAX: u8 = 3;

/// See the module's head.
#[derive(Debug, Default)]
pub struct Checks {
    /// The last check of each that found it equal.
    equal: HashMap<Id, Equal>,
    /// The live ones, those that are not verified first.
    by_age: BTreeSet<(Option<Instant>, Id)>,
    diverged: HashMap<Id, PassReport>,
    /// The diverged ones whose last checks were incomplete: when the last one ended, and how many there were in a row.
    unfinished: HashMap<Id, (Instant, u8)>,
    /// Checks that began before this prove nothing.
    voided: Option<Instant>,
    /// The peer address of the primary that they were made with.
    pub reference: Option<String>,
    /// Checks that began before this are repeated at once.
    pub required_after: Option<Instant>,
    /// At one time in this process, every live database was verified.
    pub has_passed: bool,
}

/// A check that has found a database equal to the primary's.
#[derive(Debug, Clone, Copy)]
pub struct Equal {
    /// It began at this time.
    pub began: Instant,
    /// It compared so many rows.
    pub rows: u64,
    /// The nonce of the database's mark at that time. A stream under another one is checked again.
    pub basis: u64,
}

impl Checks {
    /// When its last successful check began.
    pub fn verified(&self, id: Id) -> Option<Instant> {
        self.equal.get(&id).map(|it| it.began)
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

    /// Enters a check. With `None`, earlier ones are void.
    pub fn note(&mut self, id: Id, equal: Option<Equal>) {
        let equal = equal.filter(|it| Some(it.began) >= self.voided);
        if self.by_age.remove(&(self.verified(id), id)) {
            self.by_age.insert((equal.map(|it| it.began), id));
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
    pub fn keep(&mut self, id: Id, proof: &Proof, basis: u64) {
        let Some(report) = &proof.diverged else {
            let equal = proof.equal.as_ref().map(|it| Equal {
                began: it.ended - it.took,
                rows: it.rows,
                basis,
            });
            self.diverged.remove(&id);
            self.unfinished.remove(&id);
            return self.note(id, equal);
        };
        self.note(id, None);
        self.diverged.insert(id, report.clone());
        match &proof.last {
            // This follower has not ended a check yet.
            None => {}
            Some(last) if last.why.is_empty() => drop(self.unfinished.remove(&id)),
            Some(last) => {
                let (ended, count) = self.unfinished.entry(id).or_insert((last.ended, 1));
                if std::mem::replace(ended, last.ended) != last.ended {
                    *count = count.saturating_add(1);
                }
            }
        }
    }

    /// Keeps what a follower has found when its database closes under this nonce. A newer epoch record asks for a
    /// check, which the closing may have cut short, so a proof on another basis is void.
    pub(crate) fn close(&mut self, id: Id, proof: &Proof, basis: u64, nonce: Option<u64>) {
        self.keep(id, proof, basis);
        if nonce.is_some_and(|it| it != basis) {
            self.note(id, None);
        }
    }

    /// Returns whether a diverged copy needs another check to name all that differs, because the last was cut short.
    pub(crate) fn is_unfinished(&self, id: Id) -> bool {
        (self.unfinished.get(&id)).is_some_and(|(_, count)| *count < INCOMPLETE_MAX)
    }

    /// Forgets all that was found about a copy.
    pub fn forget(&mut self, id: Id) {
        self.keep(id, &Proof::default(), 0);
    }

    /// Returns the [basis](Equal::basis) of its last successful check, or zero.
    pub fn basis(&self, id: Id) -> u64 {
        self.equal.get(&id).map_or(0, |it| it.basis)
    }

    /// Returns what the next follower goes on from.
    pub fn proof(&self, id: Id) -> Proof {
        let equal = self.equal.get(&id).map(|it| PassReport {
            rows: it.rows,
            ..PassReport::of(Verdict::Equal, it.began)
        });
        Proof {
            equal,
            diverged: self.diverged.get(&id).cloned(),
            ..Proof::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn diverged(why: &str, ended: Instant) -> Proof {
        let report = PassReport {
            why: why.to_owned(),
            ..PassReport::of(Verdict::Diverged, ended)
        };
        Proof {
            last: Some(report.clone()),
            diverged: Some(report),
            ..Proof::default()
        }
    }

    #[test]
    fn an_incomplete_check_of_a_diverged_copy_is_repeated_but_not_for_ever() {
        let (mut checks, id, start) = (Checks::default(), Id::CATALOG, Instant::now());
        let steps = [
            ("cut short", true),
            ("", false),
            ("cut short", true),
            ("a table is missing", true),
            ("a table is missing", false),
            ("a table is missing", false),
        ];
        for (second, (why, is_repeated)) in (0..).zip(steps) {
            let proof = diverged(why, start + Duration::from_secs(second));
            checks.keep(id, &proof, 0);
            checks.keep(id, &proof, 0);
            let reopened = checks.proof(id);
            checks.keep(id, &reopened, 0);
            assert_eq!(checks.is_unfinished(id), is_repeated, "{second}");
        }

        checks.forget(id);
        checks.keep(id, &diverged("cut short", start), 0);
        assert!(checks.is_unfinished(id));
    }
}
