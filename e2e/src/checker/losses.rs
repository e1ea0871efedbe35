//! Establishes why a disaster could take an acknowledged write. No I/O.
//!
//! A disaster alone excuses nothing. The write must also have had no time to reach a copy that survived, because it was
//! among the last ones, or because a fault stood in the way from then on.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

/// An event that may have destroyed the only copies of some writes.
#[derive(Debug, Clone)]
pub struct Disaster {
    /// What has happened, in the words of the report.
    pub what: &'static str,
    /// When it struck.
    pub at: Duration,
    /// It concerns the writes that were sent in this time.
    pub during: Range<Duration>,
    /// The operator was told of a loss, where no history can record it.
    pub is_told: bool,
}

/// The way in which disks that went back may take writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rollback {
    /// No node can know of the writes since the snapshot, and their epochs may be used again.
    Total,
    /// A majority has gone on from the snapshot. The history that the others remember must give way as a whole.
    OfMajority,
    /// A witness knows of them, so the history must record their loss.
    OfEveryCopy,
    /// Another copy is left. Only the last writes can be lost, of which the voters had not yet heard.
    Unnoticed,
}

impl Rollback {
    pub fn cause(self) -> &'static str {
        match self {
            Self::Total => "every disk went back to before it",
            Self::OfMajority => "a majority went back to before it, and has gone on",
            Self::OfEveryCopy => "every copy went back to before it, as the history records",
            Self::Unnoticed => "a disk went back before the voters had heard of it",
        }
    }
}

/// The disasters since the last calm, and the faults that may have kept writes from being copied.
#[derive(Debug, Default)]
pub struct Causes {
    pub(super) disasters: Vec<Disaster>,
    pub(super) rollbacks: Vec<(Rollback, Range<Duration>)>,
    hindrances: Vec<(String, Range<Duration>)>,
}

impl Causes {
    /// Notes a disaster.
    pub fn destroyed(&mut self, disaster: Disaster) {
        self.disasters.push(disaster);
    }

    /// Notes a rollback, which may take the writes that were under way in this time.
    pub(crate) fn rolled_back(&mut self, rollback: Rollback, during: Range<Duration>) {
        self.rollbacks.push((rollback, during));
    }

    /// The rollback that has discarded a whole history, if there was one, and the time of that history.
    pub(crate) fn discarded(&self) -> Option<(Rollback, Range<Duration>)> {
        let mut all = self.rollbacks.iter().cloned();
        all.find(|it| matches!(it.0, Rollback::Total | Rollback::OfMajority))
    }

    /// Notes a fault, which counts until the cluster is well again.
    pub fn hindered(&mut self, fault: String, since: Duration) {
        self.hindrances.push((fault, since..Duration::MAX));
        self.hindrances.sort_by_key(|(_, during)| during.start);
    }

    /// Every member is ready and in sync.
    pub fn well(&mut self, now: Duration) {
        for (_, during) in &mut self.hindrances {
            during.end = during.end.min(now);
        }
    }

    /// Names the cause of the loss of a write that was under way in this time. Without a fault, `copying_max` is enough
    /// for it to reach every replica and the archive. `is_recorded` says that the history tells of the loss.
    pub(super) fn of(
        &self,
        write: Range<Duration>,
        copying_max: Duration,
        is_recorded: bool,
    ) -> Option<String> {
        for (rollback, during) in &self.rollbacks {
            let is_told = is_recorded || *rollback != Rollback::OfEveryCopy;
            if is_told && during.start <= write.end && write.start < during.end {
                return Some(rollback.cause().to_owned());
            }
        }
        let concerns =
            |it: &&Disaster| it.during.contains(&write.start) && (it.is_told || is_recorded);
        self.disasters.iter().filter(concerns).find_map(|disaster| {
            let (what, mut free_since, mut faults) = (disaster.what, write.end, BTreeSet::new());
            for (fault, during) in &self.hindrances {
                let limit = disaster.at.min(free_since.saturating_add(copying_max));
                if during.start <= limit && during.end > write.end {
                    free_since = free_since.max(during.end);
                    faults.insert(fault.as_str());
                }
            }
            let cause = match faults.is_empty() {
                true => format!("{what}, within {copying_max:?} of the write"),
                false => format!("{what}, after {}", Vec::from_iter(faults).join(" and ")),
            };
            (disaster.at.saturating_sub(free_since) <= copying_max).then_some(cause)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disaster_takes_only_what_had_no_time_to_be_copied() {
        let second = Duration::from_secs;
        for (written, outage, expected) in [
            (95, 10..20, Some("fire, within 10s of the write")),
            (50, 10..20, None),
            (50, 55..95, Some("fire, after StoreDown")),
            (50, 65..100, None),
            (50, 45..85, None),
        ] {
            let mut causes = Causes::default();
            causes.hindered("StoreDown".to_owned(), second(outage.start));
            causes.well(second(outage.end));
            causes.destroyed(Disaster {
                what: "fire",
                at: second(100),
                during: second(0)..second(100),
                is_told: true,
            });
            let cause = causes.of(second(written)..second(written), second(10), false);
            assert_eq!(cause.as_deref(), expected, "{written}, {outage:?}");
        }
    }
}
