//! Which member should lead, among those that safely may. Pure.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::quorum::MemberId;

/// Switching back is delayed by this factor at most.
const BACKOFF_MAX: u32 = 64;
/// The delay is the configured one again after so many delays without an attempt.
const FORGOTTEN_AFTER: u32 = 10;

/// What a member says of itself.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Candidacy {
    /// Its entry in its own `cluster.priorities`, so that all members go by the same numbers.
    pub priority: u16,
    /// It is drained, or stopping.
    pub is_draining: bool,
    /// It is near, verified in every database, and has disk space.
    pub is_ready: bool,
    /// When its process started, by its own clock.
    pub started_ms: i64,
    /// Its copy of `default` is damaged.
    pub is_damaged: bool,
    /// It has stalled, differs from its primary, or was edited.
    pub is_doubtful: bool,
    /// In an election: it is unsound only because its file is damaged or edited, and its position is true.
    pub is_last_resort: bool,
    /// In an election: it cannot apply a batch, and its position is true.
    pub is_stalled: bool,
    /// Its `sql.synchronous` is `full`.
    pub syncs_commits: Option<bool>,
}

impl Candidacy {
    /// In an election, when nobody can be ready for long. The greater one is preferred.
    pub(super) fn rank(&self) -> (bool, u16) {
        (!self.is_draining, self.priority)
    }
}

/// Decides when a primary gives way to a member of a higher priority.
pub(super) struct SwitchBack {
    after: Duration,
    /// The epoch, the member and its start; and since when these have been the same.
    steady: Option<((u64, MemberId, i64), Instant)>,
    /// Doubles with each attempt: the preferred member may fail whenever it leads.
    backoff: u32,
    tried: Option<Instant>,
}

impl SwitchBack {
    pub(super) fn new(after: Duration) -> Self {
        Self {
            after,
            steady: None,
            backoff: 1,
            tried: None,
        }
    }

    /// True if the switchover to `preferred` is to be tried now.
    pub(super) fn is_due(
        &mut self,
        epoch: u64,
        preferred: Option<(MemberId, Candidacy)>,
        now: Instant,
    ) -> bool {
        if self
            .tried
            .is_some_and(|at| now - at > self.after * self.backoff * FORGOTTEN_AFTER)
        {
            self.backoff = 1;
        }
        let before = self.steady.take();
        let Some(seen) = preferred.map(|(id, it)| (epoch, id, it.started_ms)) else {
            return false;
        };
        let since = before.filter(|it| it.0 == seen).map_or(now, |it| it.1);
        if now - since < self.after * self.backoff {
            self.steady = Some((seen, since));
            return false;
        }
        (self.backoff, self.tried) = ((self.backoff * 2).min(BACKOFF_MAX), Some(now));
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds at which it is due, given the member's start at each second.
    fn attempts(started: impl Fn(u64) -> Option<i64>) -> Vec<u64> {
        let (mut back, zero) = (SwitchBack::new(Duration::from_secs(10)), Instant::now());
        let is_due = |second: &u64| {
            let member = started(*second).map(|started_ms| {
                (
                    2,
                    Candidacy {
                        started_ms,
                        ..Candidacy::default()
                    },
                )
            });
            back.is_due(1, member, zero + Duration::from_secs(*second))
        };
        (0..300).filter(is_due).collect()
    }

    #[test]
    fn a_member_that_keeps_failing_is_tried_ever_less_often() {
        assert_eq!(attempts(|_| Some(0)), [10, 31, 72, 153]);
        assert_eq!(
            attempts(|at| (!(11..280).contains(&at)).then_some(0)),
            [10, 290]
        );
        assert!(attempts(|at| (at % 9 > 0).then_some(0)).is_empty());
        assert!(attempts(|at| i64::try_from(at / 9).ok()).is_empty());
    }
}
