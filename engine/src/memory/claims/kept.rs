//! The totals of what clients keep between their requests, in pieces that are too small for a claim (ADR 452).
//!
//! Each kind may always have 1/32 of the memory, so that none locks out another. Beyond that it grows only while the
//! process has room. The sizes are estimates, and the measurement of the process makes up for their errors.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use super::{claimed, held_for_small};
use crate::memory::pressure::{self, ceiling};
use crate::memory::{note_shortage, reserved_bytes};

const ASSURED_DIVISOR: usize = 32;
/// A kind that has more than this part of the memory is [ample](Total::is_ample).
const AMPLE_DIVISOR: usize = 6;

/// What all holders of one kind keep.
#[derive(Debug, Default)]
pub struct Total {
    bytes: AtomicUsize,
    /// The holders that keep anything.
    holders: AtomicUsize,
}

/// One holder's part of a [`Total`], which is counted until this is dropped.
#[derive(Debug)]
pub struct Kept {
    total: &'static Total,
    bytes: usize,
}

impl Total {
    /// Returns a total without holders.
    pub const fn new() -> Self {
        Self {
            bytes: AtomicUsize::new(0),
            holders: AtomicUsize::new(0),
        }
    }

    /// Returns an empty part.
    pub fn holder(&'static self) -> Kept {
        Kept {
            total: self,
            bytes: 0,
        }
    }

    /// Returns a part of this size, if there is room for it.
    pub fn try_keep(&'static self, bytes: usize) -> Option<Kept> {
        self.has_room(bytes).then(|| {
            let mut kept = self.holder();
            kept.resize(bytes);
            kept
        })
    }

    /// Returns whether it may grow by so much. If not, clients that have stopped reading are given up.
    pub fn has_room(&self, more: usize) -> bool {
        let limit = self.limit_beyond_assured(more);
        let has_room = limit.is_none_or(|limit| process_has_room(more, limit));
        if !has_room {
            note_shortage();
        }
        has_room
    }

    /// Returns true while it has so much that its large holders should get no more.
    pub fn is_ample(&self) -> bool {
        pressure::limit().is_some_and(|limit| self.bytes.load(Relaxed) > limit / AMPLE_DIVISOR)
    }

    /// Returns true while it has more than is assured. A cache stays below that.
    pub fn exceeds_assured(&self) -> bool {
        self.limit_beyond_assured(0).is_some()
    }

    /// Returns true while it has more than is assured, in a process that is full.
    pub fn is_overdrawn(&self) -> bool {
        let limit = self.limit_beyond_assured(0);
        limit.is_some_and(|limit| held_for_small(0) > ceiling(limit))
    }

    /// Returns true while it is ample, or has more than is assured in a process that is short of memory.
    fn should_shrink(&self) -> bool {
        self.limit_beyond_assured(0).is_some() && (self.is_ample() || pressure::excess_bytes() > 0)
    }

    /// Returns the limit of the process, unless so many more bytes are assured.
    fn limit_beyond_assured(&self, more: usize) -> Option<usize> {
        pressure::limit().filter(|limit| self.bytes.load(Relaxed) + more > limit / ASSURED_DIVISOR)
    }
}

impl Kept {
    /// Returns its size.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Changes its size, whether or not that fits.
    pub fn resize(&mut self, bytes: usize) {
        let before = std::mem::replace(&mut self.bytes, bytes);
        if bytes != before {
            let holders = usize::from(bytes > 0).wrapping_sub(usize::from(before > 0));
            self.total.holders.fetch_add(holders, Relaxed);
            (self.total.bytes).fetch_add(bytes.wrapping_sub(before), Relaxed);
        }
    }

    /// Returns true if its total should shrink at this holder's expense. Those below the average are spared.
    pub fn should_shrink(&self) -> bool {
        self.total.should_shrink() && self.is_among_largest()
    }

    fn is_among_largest(&self) -> bool {
        let holders = self.total.holders.load(Relaxed);
        self.bytes > 0 && self.bytes.saturating_mul(holders) >= self.total.bytes.load(Relaxed)
    }
}

impl Drop for Kept {
    fn drop(&mut self) {
        self.resize(0);
    }
}

/// What lasts may fill three quarters of the limit. Large requests and results end soon, so they may come on top.
fn process_has_room(more: usize, limit: usize) -> bool {
    let passing = claimed().large + reserved_bytes();
    held_for_small(more) + more <= ceiling(limit).min(limit / 4 * 3 + passing)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holders_below_the_average_are_spared() {
        static TOTAL: Total = Total::new();
        let [mut small, mut large, empty] = [(); 3].map(|()| TOTAL.holder());
        small.resize(40);
        large.resize(60);
        let spared = [&small, &large, &empty].map(|it| !it.is_among_largest());
        assert_eq!(spared, [true, false, true]);
        drop(large);
        assert!(small.is_among_largest());
        drop(small);
        let left = [&TOTAL.bytes, &TOTAL.holders].map(|it| it.load(Relaxed));
        assert_eq!(left, [0, 0]);
    }
}
