//! The databases in which one node is behind another, the longest first.

use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};

use super::inventory::Mark;
use crate::model::name::Id;

/// Each has a goal: a head that was not reached, and when it was seen. So a copy that keeps up with a busy database has
/// a short lag, although it is never level.
#[derive(Debug, Default)]
pub struct Lags {
    goals: HashMap<Id, (Instant, Mark)>,
    by_age: BTreeSet<(Instant, Id)>,
}

impl Lags {
    /// How many there are.
    pub fn count(&self) -> usize {
        self.goals.len()
    }

    /// Since when it is behind.
    pub fn since(&self, id: Id) -> Option<Instant> {
        self.goals.get(&id).map(|(since, _)| *since)
    }

    /// With their lags.
    pub fn iter(&self, now: Instant) -> impl Iterator<Item = (Id, Duration)> + '_ {
        self.by_age
            .iter()
            .map(move |(since, id)| (*id, now.saturating_duration_since(*since)))
    }

    /// A copy is `at` one mark, and `lacks` this head unless that is `None`.
    pub(super) fn note(&mut self, id: Id, at: Option<Mark>, lacks: Option<Mark>, now: Instant) {
        if let Some((since, goal)) = self.goals.get(&id).copied() {
            if lacks.is_some_and(|head| {
                head == goal || !at.is_some_and(|at| at.has_reached(goal, head))
            }) {
                return;
            }
            self.goals.remove(&id);
            self.by_age.remove(&(since, id));
        }
        if let Some(head) = lacks {
            self.goals.insert(id, (now, head));
            self.by_age.insert((now, id));
        }
    }
}
