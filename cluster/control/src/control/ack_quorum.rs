//! How many replicas a write waits for while some are unavailable. No I/O.
//!
//! With `cluster.ack_when_alone = "go_on"` a write waits for the available replicas, up to `cluster.ack`. That number
//! is granted with the epoch, and only a new epoch changes it. So a primary that loses its last replica requests a
//! new epoch, after which the next election needs only its own position. When a replica has caught up, the primary
//! requests an epoch in which writes wait for it. Until then no replica joins the in-sync set, because any member of
//! that set can be elected.
//!
//! With `cluster.ack = "auto"` the number follows from the members, so a change of these may need a new epoch too.

use std::collections::BTreeSet;
use std::time::Duration;

pub use tidegate_node::acknowledgement::Asked;

use super::membership::Records;
use super::quorum::MemberId;
use super::replica::Replica;
use super::state::State;

/// A replica that is away for longer is not waited for. One whose read lease has lapsed is given up sooner.
const AWAY_MAX: Duration = Duration::from_secs(2);
/// One that follows and is about to join is waited for as long as this.
const JOINING_MAX: Duration = Duration::from_secs(15);
/// And is so near.
const JOINING_LAG_MAX: Duration = Duration::from_secs(5);
/// A primary that has just begun leaves things as they are for so long.
const REIGN_MIN: Duration = Duration::from_secs(1);

/// Counts the members that hold data and may become the primary. One whose disk was replaced has two records for a while.
pub fn data_members(records: &Records) -> usize {
    let may_lead = records
        .values()
        .filter(|it| !it.member.is_witness && !it.never_primary);
    BTreeSet::from_iter(may_lead.map(|it| &it.member.name)).len()
}

impl State {
    /// Writes of this epoch wait for fewer replicas than was asked for.
    pub fn is_lowered(&self, asked: Asked) -> bool {
        self.ack < asked.ack
    }

    /// Returns whether a replica that is level may join. If writes wait for fewer because replicas were away, only
    /// those come in without whom nothing is answered.
    pub fn admits(&self, asked: Asked) -> bool {
        let has_gone_on = self.is_lowered(asked) && (asked.goes_on || self.ack == 0);
        !has_gone_on || self.in_sync.len() as u64 <= self.ack
    }

    /// Those with whom a new epoch should begin, if the present one counts on too many or too few.
    pub fn company(
        &self,
        asked: Asked,
        replicas: &[Replica],
        led_for: Duration,
    ) -> Option<BTreeSet<MemberId>> {
        if led_for < REIGN_MIN {
            return None;
        }
        let is_near = |r: &Replica| {
            let is_away = r.differs || r.silence.min(led_for) > AWAY_MAX;
            r.is_attached || !is_away
        };
        let others = self.in_sync.iter().filter(|m| self.primary != Some(**m));
        let near = others.filter(|member| {
            let replica = replicas.iter().find(|r| r.member == **member);
            replica.map_or(led_for <= AWAY_MAX, is_near)
        });
        let near: BTreeSet<_> = near.copied().collect();
        if self.ack > asked.ack {
            return Some(near);
        }
        let is_joining = |r: &&Replica| {
            let follows = r.member != 0 && r.is_attached && r.lag <= JOINING_LAG_MAX;
            follows && !near.contains(&r.member) && led_for <= JOINING_MAX
        };
        let joining = replicas.iter().filter(is_joining).count();
        if asked.goes_on && ((near.len() + joining) as u64) < self.ack {
            return (led_for > AWAY_MAX).then_some(near);
        }
        let level = self.level(replicas);
        let possible = asked.ack.min(level.len() as u64);
        // An epoch that does not go on waits for the whole number, so writes would stop with fewer.
        (possible > self.ack && (asked.goes_on || possible == asked.ack)).then_some(level)
    }

    /// Returns the replicas that are level, if they are as many as a write of this epoch waits for.
    pub(super) fn successors(&self, replicas: &[Replica]) -> Option<BTreeSet<MemberId>> {
        Some(self.level(replicas)).filter(|it| it.len() as u64 >= self.ack)
    }

    fn level(&self, replicas: &[Replica]) -> BTreeSet<MemberId> {
        let level = replicas.iter().filter(|r| r.is_level(self));
        level.map(|r| r.member).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::in_sync::tests::{away, replica};
    use super::*;

    const GO_ON: Asked = Asked {
        ack: 1,
        goes_on: true,
    };

    fn state(in_sync: &[MemberId], ack: u64) -> State {
        State {
            epoch: 2,
            primary: Some(1),
            in_sync: in_sync.iter().copied().collect(),
            ack,
            reach: (1, 9),
            ..State::default()
        }
    }

    fn company(asked: Asked, state: &State, replicas: &[Replica]) -> Option<Vec<MemberId>> {
        let found = state.company(asked, replicas, Duration::from_secs(60));
        found.map(|members| members.into_iter().collect())
    }

    #[test]
    fn a_primary_whose_only_replica_is_away_goes_on_alone_if_it_shall() {
        let both = state(&[1, 2], 1);
        assert_eq!(company(GO_ON, &both, &[replica(2, 9)]), None);
        assert_eq!(company(GO_ON, &both, &[away(2, 9, 1)]), None, "a restart");
        assert_eq!(company(GO_ON, &both, &[away(2, 9, 3)]), Some(vec![]));
        assert_eq!(company(GO_ON, &both, &[]), Some(vec![]), "never heard");
        let mut differs = replica(2, 9);
        (differs.is_attached, differs.differs) = (false, true);
        assert_eq!(company(GO_ON, &both, &[differs]), Some(vec![]));
        let waits = Asked {
            goes_on: false,
            ..GO_ON
        };
        assert_eq!(company(waits, &both, &[away(2, 9, 60)]), None);
        let begun = both.company(GO_ON, &[away(2, 9, 60)], Duration::from_millis(1_900));
        assert_eq!(begun, None, "it may come yet");
    }

    #[test]
    fn one_that_returns_is_counted_on_when_it_has_caught_up_and_joins_no_earlier() {
        let alone = state(&[1], 0);
        assert!(alone.is_lowered(GO_ON) && !alone.admits(GO_ON));
        let mut slow = replica(2, 9);
        slow.lag = Duration::from_secs(2);
        for late in [slow, replica(2, 8), away(2, 9, 1), replica(0, 9)] {
            assert_eq!(company(GO_ON, &alone, &[late]), None, "{late:?}");
        }
        assert_eq!(company(GO_ON, &alone, &[replica(2, 9)]), Some(vec![2]));
        // The epoch that begins then answers nothing before it has joined.
        let together = state(&[1], 1);
        assert!(together.admits(GO_ON));
        let after = |seconds| together.company(GO_ON, &[slow], Duration::from_secs(seconds));
        assert_eq!(after(14), None, "it is coming");
        assert_eq!(after(16), Some(BTreeSet::new()), "it does not come");
        assert_eq!(company(GO_ON, &state(&[1, 2], 1), &[replica(2, 9)]), None);
    }

    #[test]
    fn a_cluster_that_waits_follows_its_shape_only_when_enough_replicas_are_level() {
        let waits = |ack| Asked {
            ack,
            goes_on: false,
        };
        let (one, two) = (
            [replica(2, 9), away(3, 9, 3)],
            [replica(2, 9), replica(3, 9)],
        );
        let grown = state(&[1, 2], 1);
        assert!(grown.admits(waits(2)) && !state(&[1], 0).admits(waits(2)));
        assert_eq!(company(waits(2), &grown, &one), None);
        assert_eq!(company(waits(2), &state(&[1], 0), &one), None);
        assert_eq!(company(waits(2), &grown, &two), Some(vec![2, 3]));
        let shrunk = state(&[1, 2, 3], 2);
        assert_eq!(company(waits(1), &shrunk, &one), Some(vec![2]));
    }

    #[test]
    fn of_three_copies_a_write_waits_for_those_that_are_there() {
        let two = Asked { ack: 2, ..GO_ON };
        let all = state(&[1, 2, 3], 2);
        let found = company(two, &all, &[replica(2, 9), away(3, 9, 3)]);
        assert_eq!(found, Some(vec![2]));
        let less = state(&[1], 1);
        assert!(less.admits(two), "or nothing is answered");
        let less = state(&[1, 2], 1);
        assert!(!less.admits(two));
        assert_eq!(company(two, &less, &[replica(2, 9), away(3, 9, 3)]), None);
        let found = company(two, &less, &[replica(2, 9), replica(3, 9)]);
        assert_eq!(found, Some(vec![2, 3]));
    }
}
