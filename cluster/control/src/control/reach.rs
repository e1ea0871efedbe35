//! Whether the others can dial this member, from what they answer when it dials them. Pure.
//!
//! openraft has no pre-vote, so a voter that hears nothing but can dial out wins an election, and then leads over its
//! own connections. Nobody could ask such a coordinator for anything, nor replicate from such a primary.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::quorum::{MemberId, Quorum};

/// What the others say of a member that has just started or thawed is out of date for up to three seconds.
const DOUBT_MAX: Duration = Duration::from_secs(4);

/// What a member may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fitness {
    Fit,
    /// It stands in no election, and goes on with what it does.
    Doubted,
    /// It neither coordinates nor leads.
    Unfit,
}

/// Since when no majority has been seen to reach this member.
#[derive(Default)]
pub(super) struct Reach(Option<Instant>);

impl Reach {
    /// `misses`: for each member that has answered, whether its last probe of this one failed. Silence alone proves
    /// nothing: a member that reaches nobody wins no election and gets no lease anyway.
    pub(super) fn judge(
        &mut self,
        own: MemberId,
        quorum: &Quorum,
        misses: &BTreeMap<MemberId, bool>,
        now: Instant,
    ) -> Fitness {
        let is_missed = misses
            .iter()
            .any(|(id, misses)| *id != own && *misses && quorum.contains(*id));
        if !is_missed || quorum.is_met(|id| id == own || misses.get(&id) == Some(&false)) {
            self.0 = None;
            return Fitness::Fit;
        }
        match now.saturating_duration_since(*self.0.get_or_insert(now)) < DOUBT_MAX {
            true => Fitness::Doubted,
            false => Fitness::Unfit,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_unfit_once_it_has_been_missed_by_a_majority_for_a_while() {
        let (quorum, start) = (Quorum::new(vec![[1, 2, 3].into()]), Instant::now());
        let mut reach = Reach::default();
        for (second, misses, fitness) in [
            (0, vec![], Fitness::Fit),
            (1, vec![(2, true), (3, false)], Fitness::Fit),
            (2, vec![(2, true), (3, true)], Fitness::Doubted),
            (6, vec![(2, true)], Fitness::Unfit),
            (7, vec![(2, false)], Fitness::Fit),
            (8, vec![(2, true)], Fitness::Doubted),
            (20, vec![(4, true)], Fitness::Fit),
        ] {
            let (misses, now) = (
                misses.into_iter().collect(),
                start + Duration::from_secs(second),
            );
            assert_eq!(
                reach.judge(1, &quorum, &misses, now),
                fitness,
                "at {second}"
            );
        }
    }
}
