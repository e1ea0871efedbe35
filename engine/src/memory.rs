//! The memory limit of this process, and the part of it that results may take.
//!
//! A result is counted from its first rows until its last byte is written to a socket. A request that has
//! it keeps a [`Reservation`], which is released when dropped. The limit belongs to the process and
//! not to an engine: a result may outlive the engine that made it.
//!
//! What a statement needs while it runs cannot be reserved, because the engine does not tell. That
//! is measured instead: see `supervision`. `pressure` measures the whole process, and `claims` admits requests by that.

pub mod claims;
pub mod duties;
pub mod pressure;
pub(crate) mod usage;

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use crate::value::{Value, ValueRef};

/// A result of at most this size is not counted, and so never waits.
pub const UNCOUNTED_BYTES: usize = 64 << 10;
/// A reservation of at most this size may use memory that larger ones may not.
const SMALL_BYTES: usize = 2 << 20;
/// What a node takes before it runs anything.
const NODE_BYTES: usize = 40 << 20;

static RESULTS: Budget = Budget::new(usize::MAX);

thread_local! {
    /// Bytes of the results of the named database that this thread works for.
    static OWNER: RefCell<Option<Arc<AtomicUsize>>> = const { RefCell::new(None) };
}

/// What this thread reserves from now on is also counted here, and gets half of the memory for results.
pub(crate) fn count_thread_in(owner: Arc<AtomicUsize>) {
    OWNER.set(Some(owner));
}

/// Undoes [`count_thread_in`].
pub(crate) fn count_thread_out() {
    OWNER.set(None);
}

/// Sets the memory that this process may use, also while it runs. Until then there is no limit.
pub fn set_limit(bytes: u64) {
    let bytes = usize::try_from(bytes).unwrap_or(usize::MAX);
    RESULTS.limit.store(bytes, Ordering::Relaxed);
}

/// The memory that this process may use, if it was set.
pub fn limit() -> Option<usize> {
    Some(RESULTS.limit.load(Ordering::Relaxed)).filter(|bytes| *bytes != usize::MAX)
}

/// Returns true if a node that does nothing else has room for so many bytes.
pub(crate) fn fits_idle_node(bytes: usize) -> bool {
    limit().is_none_or(|limit| NODE_BYTES + bytes <= pressure::ceiling(limit))
}

/// The bytes of pages that a transaction may hold in memory, for its COMMIT or for an undo, if it may change `bytes_max`.
pub(crate) fn held_pages_max(bytes_max: u64) -> u64 {
    limit().map_or(bytes_max, |limit| {
        (limit as u64 / 8).max(32 << 20).min(bytes_max)
    })
}

/// Bytes that results hold now.
pub fn reserved_bytes() -> usize {
    RESULTS.reserved.load(Ordering::Relaxed)
}

/// Returns a number that grows while the node lacks memory.
pub fn shortages() -> u64 {
    RESULTS.shortages.load(Ordering::Relaxed)
}

fn note_shortage() {
    RESULTS.shortages.fetch_add(1, Ordering::Relaxed);
}

/// Estimates what results will still take: about half of a reservation is for the encoded copy.
fn unwritten_bytes() -> usize {
    reserved_bytes() / 2
}

/// Returns whether the process has room for results to grow by so much, beside all else that it holds.
fn has_room(more: usize) -> bool {
    let fits = |limit| {
        let coming = unwritten_bytes() + more;
        pressure::held_bytes() + 2 * coming <= limit / 2
            || pressure::measure(coming) + coming <= pressure::ceiling(limit)
    };
    let has_room = pressure::limit().is_none_or(fits);
    if !has_room {
        note_shortage();
    }
    has_room
}

/// Memory of results, counted until this is dropped.
#[derive(Debug, Default)]
pub struct Reservation {
    bytes: usize,
    owner: Option<Arc<AtomicUsize>>,
}

impl Reservation {
    /// For a large write that will take about so many bytes; `None` if they do not fit beside the results.
    /// At most a quarter of the limit is counted: large results wait for it, and the write's own still fits.
    pub fn for_write(bytes: usize) -> Option<Self> {
        let limit = RESULTS.limit.load(Ordering::Relaxed);
        let free = limit.saturating_sub(NODE_BYTES.max(limit / 8));
        (reserved_bytes().saturating_add(bytes) <= free).then(|| {
            let mut reservation = Self::default();
            reservation.resize(bytes.min(limit / 4));
            reservation
        })
    }

    /// Its size.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Changes its size. False, and no change, when there is no memory for that much.
    pub fn try_resize(&mut self, bytes: usize) -> bool {
        if bytes <= self.bytes {
            self.resize(bytes);
        } else if self.is_fair(bytes)
            && has_room(bytes - self.bytes)
            && RESULTS.try_grow(self.bytes, bytes)
        {
            self.note(bytes);
        }
        self.bytes == bytes
    }

    /// Changes its size, also past the limit: for bytes that exist already.
    pub fn resize(&mut self, bytes: usize) {
        let reserved = &RESULTS.reserved;
        if bytes > self.bytes {
            reserved.fetch_add(bytes - self.bytes, Ordering::Relaxed);
        } else if bytes < self.bytes {
            reserved.fetch_sub(self.bytes - bytes, Ordering::Relaxed);
        }
        self.note(bytes);
    }

    /// Takes another one over.
    pub fn merge(&mut self, mut other: Self) {
        let bytes = self.bytes + other.bytes;
        other.note(0);
        if other.owner.is_some() {
            self.note(0);
            self.owner = other.owner.take();
        }
        self.note(bytes);
    }

    /// Whether its database may hold that much more.
    fn is_fair(&mut self, bytes: usize) -> bool {
        if self.bytes == 0 {
            self.owner = OWNER.with_borrow(Clone::clone);
        }
        self.owner
            .as_ref()
            .is_none_or(|owner| RESULTS.is_fair(owner.load(Ordering::Relaxed) - self.bytes, bytes))
    }

    /// Sets its size, here and for its database.
    fn note(&mut self, bytes: usize) {
        if let Some(owner) = &self.owner {
            owner.fetch_add(bytes.wrapping_sub(self.bytes), Ordering::Relaxed);
        }
        self.bytes = bytes;
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.resize(0);
    }
}

struct Budget {
    limit: AtomicUsize,
    reserved: AtomicUsize,
    shortages: AtomicU64,
}

impl Budget {
    const fn new(limit: usize) -> Self {
        Self {
            limit: AtomicUsize::new(limit),
            reserved: AtomicUsize::new(0),
            shortages: AtomicU64::new(0),
        }
    }

    /// Half of what [`Self::try_grow`] allows, for a named database whose other results hold `others`.
    fn is_fair(&self, others: usize, to: usize) -> bool {
        let limit = self.limit.load(Ordering::Relaxed);
        let share = if to <= SMALL_BYTES { 4 } else { 6 };
        let is_fair = others + to <= limit / share || others <= limit / 8;
        if !is_fair {
            self.shortages.fetch_add(1, Ordering::Relaxed);
        }
        is_fair
    }

    /// Results get a third of the limit, and small ones up to half. One result may exceed that while
    /// the others hold little, which may be earlier results of the same reply: so whatever the limit
    /// on a single result allows can be answered.
    fn try_grow(&self, from: usize, to: usize) -> bool {
        let limit = self.limit.load(Ordering::Relaxed);
        let share = if to <= SMALL_BYTES { 2 } else { 3 };
        let grow = |reserved: usize| {
            let others = reserved - from;
            (others + to <= limit / share || others <= limit / 8).then_some(others + to)
        };
        let grown = self
            .reserved
            .try_update(Ordering::Relaxed, Ordering::Relaxed, grow);
        if grown.is_err() {
            self.shortages.fetch_add(1, Ordering::Relaxed);
        }
        grown.is_ok()
    }
}

/// What to reserve for these rows: nothing for a few small ones.
pub fn cost_of_rows(rows: &[Vec<Value>]) -> usize {
    let size = |value: &Value| size_of::<Value>() + value.size_bytes();
    match rows.iter().flatten().map(size).sum::<usize>() <= UNCOUNTED_BYTES {
        true => 0,
        false => rows.iter().map(|row| cost_of_values(row)).sum(),
    }
}

/// What to reserve for a row that is kept.
pub(crate) fn cost_of_values(row: &[Value]) -> usize {
    cost_of_row(row.iter().map(Value::as_ref))
}

/// What to reserve for a row: its values, and their encoded copy. That is sized as JSON, the longest
/// encoding, and now, because a write that has committed can no longer be refused.
pub(crate) fn cost_of_row<'a>(row: impl Iterator<Item = ValueRef<'a>>) -> usize {
    /// What the allocator adds to a block.
    const BLOCK: usize = 24;
    /// A value's type and punctuation, or all of a number.
    const ENCODED: usize = 40;
    let cost = |value| match value {
        ValueRef::Null | ValueRef::Integer(_) | ValueRef::Real(_) => 0,
        ValueRef::Text(text) => BLOCK + 2 * text.len() + escapes(text),
        ValueRef::Blob(blob) => BLOCK + 2 * blob.len() + blob.len() / 3,
    };
    let values = row.map(|value| size_of::<Value>() + ENCODED + cost(value));
    size_of::<Vec<Value>>() + BLOCK + values.sum::<usize>()
}

/// Bytes that escaping adds to a text.
fn escapes(text: &[u8]) -> usize {
    /// One in each byte.
    const ONES: u128 = u128::MAX / 0xff;
    let added = |byte: &u8| match byte {
        b'"' | b'\\' | b'\n' => 1,
        0..0x20 => 5,
        _ => 0,
    };
    let (words, rest) = text.as_chunks::<16>();
    let mut sum = rest.iter().map(added).sum();
    for bytes in words {
        // Sixteen at a time: subtracting sets the top bit of a byte that was too low, or equal.
        let word = u128::from_ne_bytes(*bytes);
        let low = word.wrapping_sub(ONES * 0x20);
        let quote = (word ^ (ONES * 0x22)).wrapping_sub(ONES);
        let backslash = (word ^ (ONES * 0x5c)).wrapping_sub(ONES);
        if (low | quote | backslash) & !word & (ONES * 0x80) != 0 {
            sum += bytes.iter().map(added).sum::<usize>();
        }
    }
    sum
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    #[test]
    fn large_results_share_a_third_and_leave_memory_for_small_ones() {
        let budget = Budget::new(480 * MIB);
        assert!(budget.try_grow(0, 100 * MIB) && budget.try_grow(0, 60 * MIB));
        assert!(!budget.try_grow(0, 3 * MIB) && !budget.try_grow(60 * MIB, 61 * MIB));
        assert_eq!((0..99).filter(|_| budget.try_grow(0, MIB)).count(), 80);
    }

    #[test]
    fn one_result_may_exceed_the_share_while_others_hold_little() {
        let budget = Budget::new(480 * MIB);
        assert!(budget.try_grow(0, 60 * MIB) && budget.try_grow(0, 200 * MIB));
        assert!(!budget.try_grow(60 * MIB, 61 * MIB));
    }

    #[test]
    fn the_cost_of_a_text_covers_its_escapes() {
        let cost = |text: &str| cost_of_values(&[text.repeat(10_000).as_str().into()]) / 10_000;
        assert_eq!(
            ["a", "é", "\"", "\\", "\n", "\u{1}"].map(cost),
            [2, 4, 3, 3, 3, 7]
        );
    }
}
