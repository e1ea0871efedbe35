//! Whom a write to a named database waits for: the whole in-sync set (ADR 350). Pure.
//!
//! An election compares only `default`. It is right for the other databases because every member of the set holds every
//! acknowledged write to them. Three rules keep that so:
//!
//! 1. A write is acknowledged when the committed set has more than `ack` members, and all of them and every candidate
//!    hold it.
//! 2. A replica is a **candidate** before it joins. It is proposed once it has the heads that all databases had when
//!    writes began to wait for it, and they wait for it while that proposal is undecided.
//! 3. Writes wait for a member until its leave is committed.
//!
//! A copy that abstains is exempt from these rules, and is not served if its node is elected (ADR 377).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::quorum::MemberId;
use super::state::State;

/// A replica's named databases, as its primary sees them.
#[derive(Debug, Clone, Copy, Default)]
pub struct Seen {
    /// Who.
    pub member: MemberId,
    /// It reports, and lacks little.
    pub is_near: bool,
    /// It has the heads that were noted when it became a candidate.
    pub has_heads: bool,
    /// It is shutting down, or has a faulty copy that cannot abstain.
    pub is_unfit: bool,
    /// The age of the oldest write that it lacks.
    pub delay: Duration,
}

/// The replicas that writes wait for.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Awaited {
    /// The committed set, without the primary.
    pub members: BTreeSet<MemberId>,
    /// Those that may join it.
    pub candidates: BTreeSet<MemberId>,
}

/// Kept by a primary for one epoch.
#[derive(Debug, Clone)]
pub struct FullSet {
    /// With the revision under which each was proposed, while that is undecided.
    candidates: BTreeMap<MemberId, Option<u64>>,
    delay_max: Duration,
}

impl Awaited {
    /// Members and candidates.
    pub fn all(&self) -> impl Iterator<Item = MemberId> + '_ {
        self.members.union(&self.candidates).copied()
    }

    /// Rule 1: the position up to which one database is acknowledged, given its head and what each replica holds.
    pub fn held(&self, ack: usize, head: u64, position: impl Fn(MemberId) -> u64) -> Option<u64> {
        (self.members.len() >= ack).then(|| self.all().map(position).fold(head, u64::min))
    }
}

impl FullSet {
    /// A replica may hold up a write for so long.
    pub fn new(delay_max: Duration) -> Self {
        Self {
            candidates: BTreeMap::new(),
            delay_max,
        }
    }

    /// Decides who is a candidate. `eligible`: those that could join as far as `default` goes.
    pub fn review(
        &mut self,
        state: &State,
        eligible: &BTreeSet<MemberId>,
        seen: &[Seen],
    ) -> Awaited {
        let of = |member: MemberId| seen.iter().find(|it| it.member == member);
        for &member in eligible {
            if held_all_before(state, member) || of(member).is_some_and(|it| it.is_near) {
                self.candidates.entry(member).or_default();
            }
        }
        self.candidates.retain(|&member, proposed| {
            proposed.take_if(|revision| *revision != state.revision);
            let fails = of(member).is_some_and(|it| it.is_unfit || it.delay > self.delay_max);
            !state.in_sync.contains(&member)
                && (proposed.is_some() || eligible.contains(&member) && !fails)
        });
        self.awaited(state)
    }

    /// Whom writes wait for in this state.
    pub fn awaited(&self, state: &State) -> Awaited {
        let others = state
            .in_sync
            .iter()
            .filter(|member| state.primary != Some(**member));
        Awaited {
            members: others.copied().collect(),
            candidates: self.candidates.keys().copied().collect(),
        }
    }

    /// Rule 2. `seen` must be from after writes began to wait for it.
    pub fn may_join(&self, state: &State, member: MemberId, seen: &[Seen]) -> bool {
        let has_heads = seen.iter().any(|it| it.member == member && it.has_heads);
        self.candidates.contains_key(&member) && (has_heads || held_all_before(state, member))
    }

    /// Its join is about to be proposed.
    pub fn propose(&mut self, state: &State, member: MemberId) {
        self.candidates.insert(member, Some(state.revision));
    }

    /// A join to propose again: nothing else ends the wait for that replica.
    pub fn undecided(&self) -> Option<MemberId> {
        self.candidates
            .iter()
            .find_map(|(member, proposed)| proposed.map(|_| *member))
    }

    /// The member that should leave first, if any should.
    pub fn worst(&self, state: &State, seen: &[Seen]) -> Option<MemberId> {
        let members = seen.iter().filter(|it| state.in_sync.contains(&it.member));
        let failing = members.filter(|it| it.is_unfit || it.delay > self.delay_max);
        failing
            .max_by_key(|it| (it.is_unfit, it.delay))
            .map(|it| it.member)
    }
}

/// It was in the last set that acknowledged anything, and writes waited for it there.
fn held_all_before(state: &State, member: MemberId) -> bool {
    state
        .before
        .as_ref()
        .is_some_and(|before| before.ack > 0 && before.members.contains(&member))
}
