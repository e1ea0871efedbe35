//! For how long a replica counts as away, when a primary decides whether to go on with fewer copies. Pure.
//!
//! A stream also ends when either side lacks processor time. The member probes do not share its threads, so they tell
//! such a replica from one that is gone. Nothing here affects a lease.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::quorum::MemberId;
use super::replica::Replica;

/// No load excuses a longer absence.
const EXCUSED_MAX: Duration = Duration::from_secs(60);
/// A replica that answers probes has so long to reach a new primary.
const ATTACHING_MAX: Duration = Duration::from_secs(10);

/// Returns whether a replica that is not attached may still be on its way to a new primary.
pub(super) fn is_expected(replica: &Replica, led_for: Duration) -> bool {
    !replica.is_attached && led_for <= ATTACHING_MAX
}

/// What a primary knows of a replica besides its stream.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Signs {
    /// The replica answered the last probe, and reported no fault.
    pub is_well: bool,
    /// The workers of the replica or of the primary were late a short while ago, or the replica [`is_expected`].
    pub is_busy: bool,
    /// The replica lacks a named database that it must have, such as a new catalog.
    pub is_unfit: bool,
    /// The replica has stopped asking for read leases, and its stream has ended or is silent.
    pub has_lapsed: bool,
}

/// A primary keeps this for one epoch.
#[derive(Default)]
pub(super) struct Absences {
    unfit_since: BTreeMap<MemberId, Instant>,
    excused_at: BTreeMap<MemberId, Instant>,
}

impl Absences {
    /// Replaces the silence of a replica with the time for which it has been away without an excuse.
    pub fn judge(&mut self, replica: &mut Replica, signs: Signs, now: Instant) {
        if signs.has_lapsed {
            (replica.is_attached, replica.differs) = (false, true);
        }
        if signs.is_unfit {
            let since = *self.unfit_since.entry(replica.member).or_insert(now);
            replica.is_attached = false;
            replica.silence = replica.silence.max(now - since);
        } else {
            self.unfit_since.remove(&replica.member);
        }
        if signs.is_well && (replica.is_attached || signs.is_busy) {
            self.excused_at.insert(replica.member, now);
        }
        if let Some(excused) = self.excused_at.get(&replica.member)
            && replica.silence <= EXCUSED_MAX
        {
            replica.silence = replica.silence.min(now - *excused);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::ack_quorum::Asked;
    use super::super::in_sync::tests::{away, replica};
    use super::super::state::State;
    use super::*;

    /// Returns the first second at which the primary of a pair goes on alone.
    fn alone_at(seen: impl Fn(u64) -> (Replica, Signs)) -> Option<u64> {
        let state = State {
            primary: Some(1),
            in_sync: [1, 2].into(),
            ack: 1,
            ..State::default()
        };
        let asked = Asked {
            ack: 1,
            goes_on: true,
        };
        let (mut absences, start) = (Absences::default(), Instant::now());
        (0..100).find(|second| {
            let (mut other, signs) = seen(*second);
            absences.judge(&mut other, signs, start + Duration::from_secs(*second));
            state.company(asked, &[other], EXCUSED_MAX * 10).is_some()
        })
    }

    fn signs(is_well: bool, is_busy: bool, is_unfit: bool) -> Signs {
        Signs {
            is_well,
            is_busy,
            is_unfit,
            has_lapsed: false,
        }
    }

    #[test]
    fn a_replica_whose_read_lease_has_lapsed_is_given_up_at_once() {
        let lapsed = Signs {
            has_lapsed: true,
            ..signs(true, false, false)
        };
        assert_eq!(alone_at(|_| (replica(2, 9), lapsed)), Some(0));
    }

    #[test]
    fn load_excuses_only_a_replica_that_answers_and_not_for_ever() {
        let silent = |is_well, busy_until: u64| {
            alone_at(|at| (away(2, 9, at), signs(is_well, at <= busy_until, false)))
        };
        assert_eq!(silent(false, 99), Some(3));
        assert_eq!(silent(true, 0), Some(3));
        assert_eq!(silent(true, 20), Some(23));
        assert_eq!(silent(true, 99), Some(61));
    }

    #[test]
    fn a_live_replica_has_time_to_resume_a_stream_that_silence_has_ended() {
        let cut = |at: u64| Replica {
            is_attached: at <= 5,
            ..away(2, 9, at)
        };
        assert_eq!(alone_at(|at| (cut(at), signs(true, false, false))), Some(8));
        assert_eq!(alone_at(|at| (cut(at), Signs::default())), Some(6));
    }

    #[test]
    fn a_member_that_answers_has_time_to_reach_a_new_primary() {
        let unheard = |is_well| {
            alone_at(|at| {
                let led_for = Duration::from_secs(at);
                let other = Replica::unheard(2, led_for);
                (other, signs(is_well, is_expected(&other, led_for), false))
            })
        };
        assert_eq!(unheard(false), Some(3));
        assert_eq!(unheard(true), Some(13));
    }

    #[test]
    fn a_replica_has_time_to_fetch_a_new_catalog() {
        let lacks =
            |until: u64| alone_at(|at| (replica(2, 9), signs(true, false, at % 10 <= until)));
        assert_eq!(lacks(1), None);
        assert_eq!(lacks(9), Some(3));
    }
}
