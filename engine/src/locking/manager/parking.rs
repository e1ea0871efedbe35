//! Parked locks are the named locks of an idle client that has given up its session.
//!
//! They stay in the lock table, so they exclude as before. An engine that closes for being idle leaves that table to the
//! next engine of its database. Any other closing ends them.

use std::sync::{Arc, Weak};

use parking_lot::{Mutex, MutexGuard};

use super::{Locks, State};
use crate::locking::table::Owner;

/// The lock table of a closed database, for as long as it has parked locks.
#[derive(Debug, Default)]
pub(crate) struct Bequest(Mutex<Weak<Mutex<State>>>);

/// Counts the locks of one owner as parked. Dropping it releases them, unless they were resumed.
pub(crate) struct Parking {
    locks: Locks,
    owner: Option<Owner>,
    count: usize,
}

impl Bequest {
    pub(crate) fn leave(&self, locks: &Locks) {
        if locks.is_used() {
            *self.lock() = Arc::downgrade(&locks.state);
        }
    }

    pub(super) fn inherit(&self) -> Option<Arc<Mutex<State>>> {
        let inherited = std::mem::take(&mut *self.lock()).upgrade()?;
        let mut state = inherited.lock();
        // Each engine counts from zero.
        state.events.clear();
        state.pinned.clear();
        drop(state);
        Some(inherited)
    }

    fn lock(&self) -> MutexGuard<'_, Weak<Mutex<State>>> {
        self.0.lock()
    }
}

impl Locks {
    pub(crate) fn park(&self, owner: Owner, count: usize) -> Parking {
        self.lock().parked += count;
        Parking {
            locks: self.clone(),
            owner: Some(owner),
            count,
        }
    }

    /// True when nobody waits, and every lock is parked.
    pub(crate) fn is_at_rest(&self) -> bool {
        let state = self.lock();
        state.waiters.is_empty() && state.table.locks() == state.parked
    }
}

impl Parking {
    pub(crate) fn is_in(&self, locks: &Locks) -> bool {
        Arc::ptr_eq(&self.locks.state, &locks.state)
    }

    /// A session has taken the locks over.
    pub(crate) fn resume(mut self) {
        self.owner = None;
    }
}

impl Drop for Parking {
    fn drop(&mut self) {
        self.locks.lock().parked -= self.count;
        if let Some(owner) = self.owner {
            self.locks.forget(owner);
        }
    }
}
