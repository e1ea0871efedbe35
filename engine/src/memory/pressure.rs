//! Compares what the process holds, with the kernel's memory for it, against its limit (ADR 452).
//!
//! | Share of the limit | What happens above it |
//! |---|---|
//! | 1/4 | The caches of named databases shrink |
//! | 1/2 | The allocator returns free pages, and all caches [shrink](is_tight) |
//! | 5/8 | Idle databases [close](excess_bytes) |
//! | 3/4 | Large work runs one piece at a time, see `claims` |
//! | 7/8 | No claim is granted, no result grows, large statements are stopped, and stalled clients are dropped |
//!
//! The last eighth is for the program's code, small requests, and what grows between two measurements.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::usage::{resident_bytes, set_kernel_bytes};

/// Memory is measured this often while no large work asks.
const PERIOD: Duration = Duration::from_millis(100);
/// Returned pages cost a fault when they are used again, so they are returned no more often.
const RETURN_EVERY: Duration = Duration::from_millis(20);
/// The allocator of an idle process returns nothing by itself, so it is asked this often without any pressure.
const IDLE_RETURN_EVERY: Duration = Duration::from_secs(5);

static ALLOCATOR: OnceLock<Mutex<Allocator>> = OnceLock::new();
static HELD: AtomicUsize = AtomicUsize::new(0);
static IS_TIGHT: AtomicBool = AtomicBool::new(false);
/// The bytes that large work is about to take, or is waiting for.
static EXPECTED: AtomicUsize = AtomicUsize::new(0);

struct Allocator {
    return_pages: fn(),
    returned: Instant,
}

/// Counts bytes as expected until it is dropped.
#[derive(Debug)]
pub(super) struct Expected(usize);

impl Expected {
    pub(super) fn new(bytes: usize) -> Self {
        EXPECTED.fetch_add(bytes, Relaxed);
        Self(bytes)
    }
}

impl Drop for Expected {
    fn drop(&mut self) {
        EXPECTED.fetch_sub(self.0, Relaxed);
    }
}

/// Begins to govern this process. `return_pages` has its allocator give all free pages back to the system. Without
/// that, freed memory would look like pressure for ever. `ask_system` is called at once and then periodically. It may set
/// a new limit, and returns the bytes of the kernel that count against the limit.
pub fn govern(
    return_pages: fn(),
    ask_system: impl Fn() -> usize + Send + 'static,
) -> std::io::Result<()> {
    let allocator = Allocator {
        return_pages,
        returned: Instant::now(),
    };
    if ALLOCATOR.set(Mutex::new(allocator)).is_err() {
        return Ok(());
    }
    set_kernel_bytes(ask_system());
    let watch = move || {
        loop {
            std::thread::sleep(PERIOD);
            return_free_pages(IDLE_RETURN_EVERY);
            set_kernel_bytes(ask_system());
            // Sockets and a lowered limit can fill the node although no work asks for memory.
            if measure(0) > limit().map_or(usize::MAX, ceiling) {
                super::note_shortage();
            }
        }
    };
    let thread = std::thread::Builder::new().name("memory".into());
    thread.spawn(watch).map(drop)
}

/// Returns the limit of a process that is governed.
pub(super) fn limit() -> Option<usize> {
    ALLOCATOR.get().and(super::limit())
}

/// No work may take the process beyond this.
pub(crate) fn ceiling(limit: usize) -> usize {
    limit / 8 * 7
}

/// Returns what the process holds now, for a caller that is about to take `more`.
pub(crate) fn measure(more: usize) -> usize {
    let (half, expected) = (limit().unwrap_or(usize::MAX) / 2, EXPECTED.load(Relaxed));
    let mut held = resident_bytes();
    if (held + expected).saturating_add(more) > half && return_free_pages(RETURN_EVERY) {
        held = resident_bytes();
    }
    HELD.store(held, Relaxed);
    IS_TIGHT.store(held + expected > half, Relaxed);
    held
}

/// Returns the last measurement.
pub fn held_bytes() -> usize {
    HELD.load(Relaxed)
}

/// Returns true while caches should keep as little as they can.
pub(crate) fn is_tight() -> bool {
    IS_TIGHT.load(Relaxed)
}

/// Returns true once the process holds more than so many quarters of its limit.
pub fn holds_quarters(quarters: usize) -> bool {
    limit().is_some_and(|limit| held_bytes() > limit / 4 * quarters)
}

/// Returns how much should be freed by closing idle databases.
pub fn excess_bytes() -> usize {
    let excess = |limit| (held_bytes() + EXPECTED.load(Relaxed)).saturating_sub(limit / 8 * 5);
    limit().map_or(0, excess)
}

/// Returns false if that was done less than `age` ago, or is being done.
fn return_free_pages(age: Duration) -> bool {
    let allocator = ALLOCATOR.get().and_then(|it| it.try_lock());
    let Some(mut allocator) = allocator.filter(|it| it.returned.elapsed() >= age) else {
        return false;
    };
    (allocator.return_pages)();
    allocator.returned = Instant::now();
    true
}
