//! Which replicas a primary counts, decided from what it sees of them. Pure.
//!
//! A replica that is level joins the in-sync set; one that is gone leaves it. Both are committed
//! first. Between the wish to leave and its commit the primary no longer counts the replica, but
//! the next primary may still be chosen with its word: so at no moment is a write answered that
//! a choice could miss.
//!
//! What was answered under earlier primaries is held by everybody in the set, because it begins with
//! those that were level with the new primary. So a replica that lacks some of that does not join,
//! however little it seems to be behind: the choice could fall on it alone.
//!
//! With `ack` above zero a replica that is merely slow stays: writes wait for every replica that is
//! quickest, and its word does no harm. Without, what may be lost is what a replica lacks, so a
//! slow one leaves.

use std::collections::BTreeSet;
use std::time::Duration;

use tidegate_engine::Seq;

use super::ack_quorum::Asked;
use super::quorum::MemberId;
use super::replica::taken_over;
use super::state::State;

pub use super::replica::Replica;

/// What should change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wish {
    /// It is level.
    Join(MemberId),
    /// It is gone, or too far behind.
    Leave(MemberId),
}

/// One that is away leaves after this time, or when a choice of a primary would be over if that takes
/// longer: it may be away because it has promised to follow another one. Shorter absences, a restart for
/// one, are not worth two commits.
const AWAY_MAX: Duration = Duration::from_secs(3);
/// With `ack = 0` one that is farther behind leaves: it bounds what a failover may lose.
pub(super) const LAG_MAX: Duration = Duration::from_secs(5);

/// Whom a primary counts. Kept by it while it leads.
#[derive(Debug, Clone)]
pub struct Counting {
    leaving: Option<Leaving>,
    away_max: Duration,
    /// How long an election takes at the measured pace. Nobody leaves for a shorter absence.
    pub(super) election: Duration,
    /// This changes with the members if `cluster.ack` is `auto`.
    pub asked: Asked,
}

/// A member that is not counted until it is decided whether it leaves.
#[derive(Debug, Clone, Copy)]
struct Leaving {
    member: MemberId,
    /// Of the state under which that is asked for: when it moves everything asked is decided.
    revision: u64,
    /// The members may have been asked, so there is no way back.
    is_asked: bool,
}

impl Counting {
    /// Of a primary whose voters hold others off for so long.
    pub fn new(hold: Duration, asked: Asked) -> Self {
        Self {
            leaving: None,
            election: Duration::ZERO,
            away_max: AWAY_MAX.max(hold + Duration::from_secs(1)),
            asked,
        }
    }

    /// Members whose acknowledgements count.
    pub fn counted(&mut self, state: &State) -> BTreeSet<MemberId> {
        self.leaving
            .take_if(|leaving| leaving.revision != state.revision);
        let mut counted = state.in_sync.clone();
        if let Some(leaving) = &self.leaving {
            counted.remove(&leaving.member);
        }
        counted
    }

    /// The next change to ask for. `held` is how far answered writes reach; the primary has led
    /// for so long, and nobody is away for longer than that.
    ///
    /// A member that shall leave is no longer [`Self::counted`] from now on. Only when that has
    /// taken effect may [`Self::may_leave`] be asked, and only then the members.
    pub fn next(
        &mut self,
        state: &State,
        replicas: &[Replica],
        held: Seq,
        led_for: Duration,
    ) -> Option<Wish> {
        if let Some(leaving) = &self.leaving {
            // Asked before, and nobody knows what came of it.
            return Some(Wish::Leave(leaving.member));
        }
        let wish = next(
            state,
            replicas,
            held,
            (led_for, self.away_max.max(self.election)),
        );
        let wish = wish.filter(|wish| !matches!(wish, Wish::Join(_)) || state.admits(self.asked));
        if let Some(Wish::Leave(member)) = wish {
            self.leaving = Some(Leaving {
                member,
                revision: state.revision,
                is_asked: false,
            });
        }
        wish
    }

    /// Has a member leave for a reason that `default` does not show, if the set can do without it. [`Self::next`] then
    /// gives that wish.
    pub fn dismiss(&mut self, state: &State, replicas: &[Replica], held: Seq, member: MemberId) {
        if state.check_leave(member).is_ok() && others_hold(state, replicas, member, held) {
            self.leaving.get_or_insert(Leaving {
                member,
                revision: state.revision,
                is_asked: false,
            });
        }
    }

    /// Whether the one that is not counted any more is not needed for what was answered with its
    /// word. If it is, it counts again.
    pub fn may_leave(&mut self, state: &State, replicas: &[Replica], held: Seq) -> bool {
        let Some(leaving) = &mut self.leaving else {
            return false;
        };
        leaving.is_asked |= others_hold(state, replicas, leaving.member, held);
        let may = leaving.is_asked;
        if !may {
            self.leaving = None;
        }
        may
    }
}

fn next(
    state: &State,
    replicas: &[Replica],
    held: Seq,
    (led_for, away_max): (Duration, Duration),
) -> Option<Wish> {
    let joins = |r: &&Replica| r.is_level(state) && !state.in_sync.contains(&r.member);
    if let Some(replica) = replicas.iter().find(joins) {
        return Some(Wish::Join(replica.member));
    }
    let others = state.in_sync.iter().copied();
    let mut others = others.filter(|member| state.primary != Some(*member));
    let leaves = |member: &MemberId| {
        is_gone(state, replicas, *member, (led_for, away_max))
            && state.check_leave(*member).is_ok()
            && others_hold(state, replicas, *member, held)
    };
    others.find(leaves).map(Wish::Leave)
}

fn is_gone(
    state: &State,
    replicas: &[Replica],
    member: MemberId,
    (led_for, away_max): (Duration, Duration),
) -> bool {
    let replica = replicas.iter().find(|r| r.member == member);
    let away_for = match replica {
        Some(replica) if replica.is_attached => Duration::ZERO,
        Some(replica) if !replica.differs => replica.silence.min(led_for),
        _ => led_for,
    };
    let is_slow = replica.is_some_and(|r| r.is_attached && r.lag > LAG_MAX);
    away_for > away_max || (state.ack == 0 && is_slow)
}

/// Without it, still enough of the in-sync set hold each answered write.
fn others_hold(state: &State, replicas: &[Replica], leaving: MemberId, held: Seq) -> bool {
    let held = held.max(taken_over(state));
    let holds = |r: &&Replica| {
        r.member != leaving && state.in_sync.contains(&r.member) && r.applied >= held
    };
    replicas.iter().filter(holds).count() as u64 >= state.ack
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in super::super) fn replica(member: MemberId, applied: u64) -> Replica {
        Replica {
            member,
            is_attached: true,
            differs: false,
            applied: Seq::new(applied),
            lag: Duration::ZERO,
            silence: Duration::ZERO,
        }
    }

    pub(in super::super) fn away(member: MemberId, applied: u64, seconds: u64) -> Replica {
        Replica {
            is_attached: false,
            silence: Duration::from_secs(seconds),
            ..replica(member, applied)
        }
    }

    fn state(in_sync: &[MemberId], ack: u64) -> State {
        State {
            epoch: 2,
            primary: Some(1),
            in_sync: in_sync.iter().copied().collect(),
            ack,
            ..State::default()
        }
    }

    fn next(state: &State, replicas: &[Replica], held: Seq) -> Option<Wish> {
        super::next(state, replicas, held, (Duration::from_secs(600), AWAY_MAX))
    }

    #[test]
    fn a_replica_that_has_caught_up_joins() {
        let mut slow = replica(3, 5);
        slow.lag = Duration::from_secs(2);
        let state = state(&[1], 1);
        assert_eq!(next(&state, &[slow, away(2, 9, 0)], Seq::ZERO), None);
        let found = next(&state, &[slow, replica(2, 9)], Seq::ZERO);
        assert_eq!(found, Some(Wish::Join(2)));
        assert_eq!(next(&state, &[replica(0, 9)], Seq::ZERO), None, "no member");
    }

    #[test]
    fn one_that_lacks_what_earlier_primaries_answered_neither_joins_nor_stands_in_for_another() {
        let mut state = state(&[1], 1);
        state.reach = (1, 9);
        assert_eq!(next(&state, &[replica(2, 8)], Seq::ZERO), None);
        let found = next(&state, &[replica(2, 9)], Seq::ZERO);
        assert_eq!(found, Some(Wish::Join(2)));
        // One of the set was put back to an older copy.
        state.in_sync = [1, 2, 3].into();
        let gone = away(3, 9, 60);
        assert_eq!(next(&state, &[replica(2, 8), gone], Seq::ZERO), None);
        let found = next(&state, &[replica(2, 9), gone], Seq::ZERO);
        assert_eq!(found, Some(Wish::Leave(3)));
    }

    #[test]
    fn one_that_is_away_leaves_when_the_others_hold_what_was_answered() {
        let state = state(&[1, 2, 3], 1);
        let held = Seq::new(9);
        let leave = |replicas: &[Replica]| next(&state, replicas, held);
        assert_eq!(leave(&[replica(2, 9), away(3, 9, 2)]), None, "not yet");
        let gone = away(3, 9, 4);
        assert_eq!(leave(&[replica(2, 8), gone]), None, "only 3 holds 9");
        assert_eq!(leave(&[replica(2, 9), gone]), Some(Wish::Leave(3)));
        assert_eq!(leave(&[away(2, 9, 4), gone]), Some(Wish::Leave(2)));
        let mut slow = replica(3, 1);
        slow.lag = Duration::from_secs(60);
        assert_eq!(leave(&[replica(2, 9), slow]), None, "slow does no harm");
    }

    #[test]
    fn one_that_differs_leaves_although_it_is_heard() {
        let state = state(&[1, 2, 3], 1);
        let mut differs = replica(3, 9);
        (differs.is_attached, differs.differs) = (false, true);
        let found = next(&state, &[replica(2, 9), differs], Seq::new(9));
        assert_eq!(found, Some(Wish::Leave(3)));
    }

    #[test]
    fn one_that_leaves_counts_for_nothing_until_that_is_decided() {
        let mut state = state(&[1, 2, 3], 1);
        let gone = [replica(2, 9), away(3, 9, 60)];
        let asked = Asked {
            ack: 1,
            goes_on: false,
        };
        let mut counting = Counting::new(Duration::ZERO, asked);
        assert_eq!(counting.counted(&state).len(), 3);
        let next = |counting: &mut Counting| {
            let led_for = Duration::from_secs(600);
            counting.next(&state, &gone, Seq::new(9), led_for)
        };
        assert_eq!(next(&mut counting), Some(Wish::Leave(3)));
        assert_eq!(
            next(&mut counting),
            Some(Wish::Leave(3)),
            "until it is known"
        );
        assert_eq!(counting.counted(&state), [1, 2].into());
        // An answer went out on its word before it ceased to count.
        assert!(!counting.may_leave(&state, &gone, Seq::new(10)));
        assert_eq!(counting.counted(&state).len(), 3);
        next(&mut counting);
        assert!(counting.may_leave(&state, &gone, Seq::new(9)));
        assert!(
            counting.may_leave(&state, &[], Seq::new(9)),
            "asked is asked"
        );
        assert_eq!(counting.counted(&state), [1, 2].into());
        state.revision += 1;
        assert_eq!(counting.counted(&state).len(), 3, "something was decided");
    }

    #[test]
    fn a_new_primary_gives_everybody_time_to_come() {
        let state = state(&[1, 2, 3], 0);
        let gone = away(3, 9, 60);
        let after = |ms| {
            super::next(
                &state,
                &[gone],
                Seq::ZERO,
                (Duration::from_millis(ms), AWAY_MAX),
            )
        };
        assert_eq!(after(3_000), None);
        assert!(after(3_001).is_some());
    }

    #[test]
    fn as_many_stay_as_a_write_needs_and_without_ack_the_slow_leave() {
        let gone = away(2, 9, 60);
        let found = next(&state(&[1, 2], 1), &[gone], Seq::ZERO);
        assert_eq!(found, None);
        let found = next(&state(&[1, 2], 0), &[gone], Seq::ZERO);
        assert_eq!(found, Some(Wish::Leave(2)));
        let mut slow = replica(2, 1);
        slow.lag = Duration::from_secs(6);
        let found = next(&state(&[1, 2], 0), &[slow], Seq::ZERO);
        assert_eq!(found, Some(Wish::Leave(2)));
    }
}
