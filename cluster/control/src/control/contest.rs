//! Decides which of two histories goes on (ADR 445). Pure.
//!
//! 1. A history that an operator is choosing goes on.
//! 2. So does the only one on which an operator has accepted a loss since the fork.
//! 3. Otherwise the one goes on that a majority of the real voters holds. If only one history has changed the voters
//!    since the fork, the real ones are its voters, because the other has merely forgotten that change. If both have, a
//!    majority of each list is needed.
//!
//! A member that has agreed on nothing since the fork holds neither history.

use std::collections::BTreeSet;

use super::quorum::{MemberId, Quorum};
use super::trail::{Branch, Trail};

/// What one member says of its history.
#[derive(Debug, Clone)]
pub struct Claim {
    /// Who says so.
    pub member: MemberId,
    /// What it has applied.
    pub trail: Trail,
    /// The voters of that history.
    pub quorum: Quorum,
    /// It is no witness.
    pub has_rows: bool,
    /// An operator is ending a stand-off on this member.
    pub is_chosen: bool,
}

/// What becomes of a member's history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// No member is on another history.
    Undisputed,
    /// It goes on, and the members on other histories will give way.
    Prevails,
    /// It ends, and the member continues from the state of this one.
    YieldsTo(MemberId),
    /// No rule decides between the history of the first members and that of the second.
    StandOff(BTreeSet<MemberId>, BTreeSet<MemberId>),
}

/// The members that hold one of two histories.
struct Side<'a> {
    holders: Vec<&'a Claim>,
    /// The holder that has come farthest.
    head: &'a Claim,
}

impl Claim {
    /// Judges this member's history by the claims of all that have answered, its own included.
    pub fn judge(&self, all: &[Self]) -> Verdict {
        let mut verdict = Verdict::Undisputed;
        for rival in all.iter().filter(|it| it.trail.forks_from(&self.trail)) {
            let (ours, theirs) = (Side::of(self, rival, all), Side::of(rival, self, all));
            if theirs.beats(&ours) {
                return Verdict::YieldsTo(theirs.head.member);
            }
            if !ours.beats(&theirs) {
                verdict = Verdict::StandOff(ours.members(), theirs.members());
            } else if verdict == Verdict::Undisputed {
                verdict = Verdict::Prevails;
            }
        }
        verdict
    }
}

impl<'a> Side<'a> {
    fn of(one: &'a Claim, rival: &Claim, all: &'a [Claim]) -> Self {
        let holds =
            |it: &&Claim| it.trail.forks_from(&rival.trail) && !it.trail.forks_from(&one.trail);
        let holders: Vec<_> = all.iter().filter(holds).collect();
        let head = holders.iter().copied().max_by_key(|it| it.trail.end());
        let head = head.unwrap_or(one);
        Self { holders, head }
    }

    fn beats(&self, other: &Self) -> bool {
        let (own, theirs) = (self.authority(other), other.authority(self));
        if own != theirs {
            return own > theirs;
        }
        let changes = |branch: Option<Branch>| branch.is_some_and(Branch::changes_voters);
        let real = match (
            changes(other.rival(self.head)),
            changes(self.rival(other.head)),
        ) {
            (true, false) => vec![self.head],
            (false, true) => vec![other.head],
            _ => vec![self.head, other.head],
        };
        let members = self.members();
        real.iter()
            .all(|it| it.quorum.is_met(|id| members.contains(&id)))
    }

    /// Returns whether an operator is choosing this side, and whether one has accepted a loss on it. A history that only
    /// a witness remembers has no rows to go on with.
    fn authority(&self, other: &Self) -> (bool, bool) {
        let with_rows = || self.holders.iter().filter(|it| it.has_rows);
        let mut branches = with_rows().filter_map(|it| other.rival(it));
        (
            with_rows().any(|it| it.is_chosen),
            branches.any(Branch::has_accepted_loss),
        )
    }

    /// Returns the branch on which a member of the other side has left this one.
    fn rival<'b>(&'b self, claim: &'b Claim) -> Option<Branch<'b>> {
        Some(claim.trail.fork(&self.head.trail)?.0)
    }

    fn members(&self) -> BTreeSet<MemberId> {
        self.holders.iter().map(|it| it.member).collect()
    }
}
