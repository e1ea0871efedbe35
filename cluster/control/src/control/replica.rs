//! A replica as its primary sees it. Pure.

use std::time::Duration;

use tidegate_engine::Seq;

use super::quorum::MemberId;
use super::state::State;

/// A replica joins at this lag or less.
const LAG_TO_JOIN: Duration = Duration::from_secs(1);

/// A replica as its primary sees it.
#[derive(Debug, Clone, Copy)]
pub struct Replica {
    /// Who.
    pub member: MemberId,
    /// Fed, and not known to differ.
    pub is_attached: bool,
    /// Known to differ: it holds nothing for anybody, however often it is heard.
    pub differs: bool,
    /// What it holds durably.
    pub applied: Seq,
    /// How far behind it is.
    pub lag: Duration,
    /// How long it has not been heard.
    pub silence: Duration,
}

impl Replica {
    /// Describes a member that has opened no stream to a primary that has led for so long.
    pub(super) fn unheard(member: MemberId, led_for: Duration) -> Self {
        Self {
            member,
            is_attached: false,
            differs: false,
            applied: Seq::ZERO,
            lag: led_for,
            silence: led_for,
        }
    }

    /// It holds what the primary began with, and nearly all that came after it.
    pub(super) fn is_level(&self, state: &State) -> bool {
        let is_near = self.is_attached && self.lag <= LAG_TO_JOIN;
        self.member != 0 && is_near && self.applied >= taken_over(state)
    }
}

/// What the primary held when it was chosen. Everything that was answered before is among it.
pub(super) fn taken_over(state: &State) -> Seq {
    Seq::new(state.reach.1)
}
