//! The trail names the history that a member is on (ADR 445). Pure.
//!
//! Each applied grant and each change of the members leaves a mark. While no disk goes back, of two trails one continues
//! the other. Where they differ, a majority has forgotten what it had agreed on, and neither terms nor epochs nor
//! positions can be compared between the two.

use serde::{Deserialize, Serialize};

use super::state::{Grant, Loss, Stamp};

/// A trail keeps so many marks. A member that ends before the oldest is taken to be behind, on whichever history it is.
const MARKS_MAX: usize = 256;

/// The latest marks without a gap, oldest first. An empty trail agrees with every other.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trail(Vec<Mark>);

/// What one history has agreed on since it parted from another.
#[derive(Debug, Clone, Copy)]
pub struct Branch<'a>(&'a [Mark]);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Mark {
    /// The revision of the state that the entry has made.
    revision: u64,
    event: Event,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Event {
    Grant(Granted),
    Members { digest: u32, changes_voters: bool },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Granted {
    epoch: u64,
    reach: (u64, u64),
    stamp: Option<Stamp>,
}

impl Trail {
    /// Enters a grant that has made this revision of the state.
    pub fn note_grant(&mut self, revision: u64, grant: &Grant) {
        let granted = Granted {
            epoch: grant.epoch,
            reach: grant.reach,
            stamp: grant.stamp,
        };
        self.push(revision, Event::Grant(granted));
    }

    /// Enters a list of other members or other voters than before. The digest tells it from other lists.
    pub fn note_members(&mut self, revision: u64, digest: u32, changes_voters: bool) {
        let event = Event::Members {
            digest,
            changes_voters,
        };
        self.push(revision, event);
    }

    /// Returns the revision of the newest mark, or zero.
    pub fn end(&self) -> u64 {
        self.0.last().map_or(0, |it| it.revision)
    }

    /// Returns the part that a member needs for a comparison, if its own trail ends at this revision.
    #[must_use]
    pub fn since(&self, end: u64) -> Self {
        let first = self.0.partition_point(|it| it.revision <= end);
        Self(self.0[first.saturating_sub(1)..].to_vec())
    }

    /// Returns the trail as it was at this revision.
    #[must_use]
    pub fn until(&self, revision: u64) -> Self {
        Self(self.0[..self.0.partition_point(|it| it.revision <= revision)].to_vec())
    }

    /// Returns this trail's branch and the other's, if the two are on different histories.
    pub fn fork<'a>(&'a self, other: &'a Self) -> Option<(Branch<'a>, Branch<'a>)> {
        let start = self.0.first()?.revision.max(other.0.first()?.revision);
        let [own, theirs] =
            [self, other].map(|it| &it.0[it.0.partition_point(|mark| mark.revision < start)..]);
        let at = own.iter().zip(theirs).position(|(a, b)| !a.is_like(b))?;
        Some((Branch(&own[at..]), Branch(&theirs[at..])))
    }

    /// Returns whether the two trails are on different histories.
    pub fn forks_from(&self, other: &Self) -> bool {
        self.fork(other).is_some()
    }

    /// Returns whether this trail is known to have all marks of the other, and further ones.
    pub fn extends(&self, other: &Self) -> bool {
        (1..self.end()).contains(&other.end()) && !self.forks_from(other)
    }

    /// Returns whether the newest primary lacks writes up to this epoch and position, and no record says so.
    pub fn drops(&self, acknowledged: (u64, u64)) -> bool {
        self.inherited()
            .take_while(|it| it.epoch > acknowledged.0 && !it.may_state_loss())
            .any(|it| it.reach < acknowledged)
    }

    /// Returns whether the data of the newest primary records a loss in a later epoch than this.
    pub fn states_loss_after(&self, epoch: u64) -> bool {
        self.inherited()
            .take_while(|it| it.epoch > epoch)
            .any(|it| it.may_state_loss())
    }

    /// Returns the newest grant, and then each earlier one whose epoch its data has passed through. An epoch that was
    /// granted and never opened has left no record.
    fn inherited(&self) -> impl Iterator<Item = Granted> {
        let mut wanted = None;
        grants(&self.0).rev().filter(move |it| {
            let is_next = wanted.is_none_or(|epoch| epoch == it.epoch);
            if is_next {
                wanted = Some(it.reach.0);
            }
            is_next
        })
    }

    fn push(&mut self, revision: u64, event: Event) {
        self.0.push(Mark { revision, event });
        self.0.drain(..self.0.len().saturating_sub(MARKS_MAX));
    }
}

impl Branch<'_> {
    /// Returns the first and the last epoch that were granted on it.
    pub fn epochs(self) -> Option<(u64, u64)> {
        let first = grants(self.0).next()?;
        Some((first.epoch, grants(self.0).next_back()?.epoch))
    }

    /// Returns whether an operator has accepted a loss on it.
    pub fn has_accepted_loss(self) -> bool {
        grants(self.0).any(|it| it.stamp.is_some_and(|it| it.loss == Loss::Accepted))
    }

    /// Returns whether the voters were changed on it.
    pub fn changes_voters(self) -> bool {
        let changes =
            |it: &Mark| matches!(it.event, Event::Members { changes_voters, .. } if changes_voters);
        self.0.iter().any(changes)
    }
}

impl Mark {
    /// A grant without a stamp is like every grant of its epoch.
    fn is_like(&self, other: &Self) -> bool {
        self.revision == other.revision
            && match (self.event, other.event) {
                (Event::Grant(a), Event::Grant(b)) if a.stamp.and(b.stamp).is_none() => {
                    a.epoch == b.epoch
                }
                (a, b) => a == b,
            }
    }
}

impl Granted {
    fn may_state_loss(&self) -> bool {
        self.stamp.is_none_or(|it| it.loss != Loss::None)
    }
}

fn grants(marks: &[Mark]) -> impl DoubleEndedIterator<Item = Granted> {
    marks.iter().filter_map(|it| match it.event {
        Event::Grant(granted) => Some(granted),
        Event::Members { .. } => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Continues a trail with a grant, whose revision is its epoch. The nonce zero stands for no stamp.
    fn with(trail: &Trail, epoch: u64, nonce: u64, reach: (u64, u64), loss: Loss) -> Trail {
        let grant = Grant {
            revision: 0,
            epoch,
            primary: 1,
            in_sync: [1].into(),
            ack: 1,
            reach,
            stamp: (nonce > 0).then_some(Stamp { nonce, loss }),
        };
        let mut next = trail.clone();
        next.note_grant(epoch, &grant);
        next
    }

    fn of(grants: &[(u64, u64)]) -> Trail {
        let add = |trail, (epoch, nonce): &_| with(&trail, *epoch, *nonce, (0, 0), Loss::None);
        grants.iter().fold(Trail::default(), add)
    }

    #[test]
    fn the_part_that_is_sent_shows_every_fork_and_no_other() {
        let own = of(&[(1, 1), (3, 3), (5, 5)]);
        for (theirs, is_fork) in [
            (of(&[]), false),
            (of(&[(1, 1)]), false),
            (of(&[(3, 3), (5, 5), (6, 6)]), false),
            (of(&[(1, 0), (3, 0)]), false),
            (of(&[(8, 8)]), false),
            (of(&[(1, 1), (2, 2)]), true),
            (of(&[(1, 1), (3, 9)]), true),
            (of(&[(1, 1), (4, 0)]), true),
            (of(&[(1, 1), (3, 3), (6, 6), (7, 7)]), true),
        ] {
            assert_eq!(own.forks_from(&theirs), is_fork, "{theirs:?}");
            assert_eq!(own.forks_from(&theirs.since(own.end())), is_fork);
            assert_eq!(theirs.forks_from(&own.since(theirs.end())), is_fork);
        }
        assert!(own.extends(&own.until(4)) && !own.extends(&own));
        assert!(!own.extends(&of(&[])) && !own.extends(&of(&[(1, 1), (2, 2)])));
    }

    #[test]
    fn only_a_record_that_the_primary_has_inherited_excuses_a_loss() {
        let first = with(&Trail::default(), 1, 1, (0, 0), Loss::None);
        let short = with(&first, 2, 2, (1, 60), Loss::None);
        assert!(short.drops((1, 61)) && !short.drops((1, 60)) && !short.drops((2, 99)));
        assert!(with(&short, 3, 3, (2, 200), Loss::None).drops((1, 61)));
        assert!(!with(&short, 3, 3, (1, 61), Loss::None).drops((1, 61)));
        let stated = with(&short, 3, 3, (2, 200), Loss::Recorded);
        assert!(!stated.drops((1, 61)) && stated.states_loss_after(2));
        assert!(!stated.states_loss_after(3));
        for (reach, is_inherited) in [((3, 201), true), ((2, 200), false)] {
            let next = with(&stated, 4, 4, reach, Loss::None);
            assert_eq!(next.states_loss_after(2), is_inherited);
            assert_eq!(next.drops((1, 61)), !is_inherited);
        }
    }

    #[test]
    fn a_trail_keeps_its_newest_marks() {
        let long = of(&Vec::from_iter((1..=300).map(|it| (it, it))));
        assert_eq!((long.0.len(), long.end()), (MARKS_MAX, 300));
        assert_eq!(long.since(300).0.len(), 1);
    }
}
