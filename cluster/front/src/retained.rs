//! Memory that connections keep between requests: prepared statements, their long data, variables.
//!
//! It is a part of `http.request_memory`, and at most three quarters of it: idle connections must not leave
//! requests without any.

use std::sync::Arc;

use tokio::sync::{Semaphore, SemaphorePermit};

use super::body::UNIT;

/// So much of each holder is not counted, so that a connection with a few small things works on a full node.
const FREE_BYTES: usize = 16 << 10;

/// One holder's share; given back when dropped.
pub struct Retained {
    /// Of all requests, and of all that is retained.
    budgets: [Arc<Semaphore>; 2],
    /// The same of a named database.
    own: Option<[Arc<Semaphore>; 2]>,
    units: usize,
}

impl Retained {
    pub(super) fn new(budgets: [Arc<Semaphore>; 2], own: Option<[Arc<Semaphore>; 2]>) -> Self {
        Self {
            budgets,
            own,
            units: 0,
        }
    }

    /// Counts it in the named database of this other share from now on, if it fits there.
    pub fn move_to(&mut self, mut other: Self) {
        if other.own.is_some() && other.resize(FREE_BYTES + self.units * UNIT as usize) {
            *self = other;
        }
    }

    /// Makes the share cover so many bytes. False where it cannot grow, and stays as it was.
    pub fn resize(&mut self, bytes: usize) -> bool {
        let units = bytes.saturating_sub(FREE_BYTES).div_ceil(UNIT as usize);
        let budgets = self.budgets.iter().chain(self.own.iter().flatten());
        if units > self.units {
            let more = u32::try_from(units - self.units).unwrap_or(u32::MAX);
            let taken = budgets.rev().map(|budget| budget.try_acquire_many(more));
            let Ok(taken) = taken.collect::<Result<Vec<_>, _>>() else {
                return false;
            };
            taken.into_iter().for_each(SemaphorePermit::forget);
        } else if units < self.units {
            for budget in budgets {
                budget.add_permits(self.units - units);
            }
        }
        self.units = units;
        true
    }
}

impl Drop for Retained {
    fn drop(&mut self) {
        self.resize(0);
    }
}
