//! The node's own large work takes turns while memory is short: applying batches, and reading large rows for replicas,
//! checks and backups.
//!
//! Such work is delayed, and never refused. It does not wait for the claims of clients, because they may be waiting for
//! it, but further clients wait for its claim. A running statement takes the same turns for the memory that it did not
//! claim beforehand, and holds one only while it computes.

use std::cell::{Cell, RefCell};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use super::claims::{Claim, UNCLAIMED_BYTES};
use super::pressure::{self, ceiling};

/// A duty waits so long for other duties.
const TURN_WAIT_MAX: Duration = Duration::from_secs(10);
/// It waits so long for caches to shrink and for statements to end.
const ROOM_WAIT_MAX: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(5);
/// A row is in memory so many times while it is read or applied.
const ROW_COPIES: usize = 4;

/// Small duties take turns apart from large ones, so that an ordinary batch does not wait for a check of large rows.
static SMALL_BYTES: AtomicUsize = AtomicUsize::new(0);
static LARGE_BYTES: AtomicUsize = AtomicUsize::new(0);
/// The threads that sleep before they ask for a turn again.
static SLEEPERS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    /// The bytes of the overflow pages that were read last in a row. It is `None` unless rows are watched.
    static CHAIN: Cell<Option<usize>> = const { Cell::new(None) };
    /// The size of row that the duty of this read covers.
    static LARGE_ROW: RefCell<(usize, Option<Duty>)> = const { RefCell::new((0, None)) };
}

/// The memory of one piece of work, which is counted until this is dropped.
#[derive(Debug)]
pub struct Duty(Claim, &'static AtomicUsize);

impl Duty {
    /// Blocks until there is room for rows of so many bytes. Only one of them is in memory at a time.
    pub fn for_rows(bytes: u64) -> Option<Self> {
        let bytes = usize::try_from(bytes).unwrap_or(usize::MAX);
        let limit = pressure::limit().filter(|_| bytes > UNCLAIMED_BYTES)?;
        let bytes = bytes.saturating_mul(ROW_COPIES).min(limit / 3);
        Self::wait(bytes, limit, |is_alone, waited| {
            let wait_max = if is_alone {
                ROOM_WAIT_MAX
            } else {
                TURN_WAIT_MAX
            };
            (waited > wait_max).then_some(true)
        })
    }

    /// Blocks while other work may take the memory that a running statement needs next. Returns `None` if that lasts too
    /// long, or the statement has been stopped. A statement that is alone gets its turn even if there is no room.
    pub(crate) fn for_statement(
        bytes: usize,
        limit: usize,
        is_stopped: impl Fn() -> bool,
    ) -> Option<Self> {
        // The memory of the others is free only a moment after their turn.
        let mut room_due = Duration::ZERO;
        Self::wait(bytes, limit, |is_alone, waited| {
            if is_stopped() {
                return Some(false);
            }
            if is_alone {
                return (waited >= room_due).then_some(true);
            }
            room_due = waited + ROOM_WAIT_MAX;
            (waited > TURN_WAIT_MAX).then_some(false)
        })
    }

    /// Ends it, and lets those that wait take their turn before this thread can ask for another.
    pub(crate) fn make_way(self) {
        drop(self);
        if SLEEPERS.load(Relaxed) > 0 {
            std::thread::sleep(2 * POLL);
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.0.bytes()
    }

    /// While the bytes do not fit, `ends_wait` is told whether the work is alone and how long it has waited. It answers
    /// whether the work goes on regardless, or `None` to wait further.
    fn wait(
        bytes: usize,
        limit: usize,
        mut ends_wait: impl FnMut(bool, Duration) -> Option<bool>,
    ) -> Option<Self> {
        let (claim, began) = (Claim::force(bytes, limit), Instant::now());
        let running = if bytes <= limit / 16 {
            &SMALL_BYTES
        } else {
            &LARGE_BYTES
        };
        loop {
            let others = running.load(Relaxed);
            let mark = match others {
                0 => ceiling(limit),
                _ => limit / 4 * 3,
            };
            let fits = pressure::measure(bytes) + others + bytes <= mark;
            // A statement that is alone does not wait, but its retry needs the memory of stalled clients.
            if !fits {
                super::note_shortage();
            }
            match fits
                .then_some(true)
                .or_else(|| ends_wait(others == 0, began.elapsed()))
            {
                Some(true) => {
                    let entered =
                        running.compare_exchange(others, others + bytes, Relaxed, Relaxed);
                    if entered.is_ok() {
                        return Some(Self(claim, running));
                    }
                }
                Some(false) => return None,
                None => {
                    SLEEPERS.fetch_add(1, Relaxed);
                    std::thread::sleep(POLL);
                    SLEEPERS.fetch_sub(1, Relaxed);
                }
            }
        }
    }
}

impl Drop for Duty {
    fn drop(&mut self) {
        self.1.fetch_sub(self.0.bytes(), Relaxed);
    }
}

/// Runs a read of the node, which becomes a duty when it meets a large row.
pub(crate) fn reading<T>(read: impl FnOnce() -> T) -> T {
    struct Ends;
    impl Drop for Ends {
        fn drop(&mut self) {
            CHAIN.set(None);
            LARGE_ROW.take();
        }
    }
    CHAIN.set(Some(0));
    let _ends = Ends;
    read()
}

/// Is told of each page that is read from a file. The size of a row is unknown until it has been read, so its duty
/// grows in steps.
pub(crate) fn note_page(overflow_bytes: usize, chain_goes_on: bool) {
    let Some(bytes) = CHAIN.get().map(|before| before + overflow_bytes) else {
        return;
    };
    CHAIN.set(Some(if chain_goes_on { bytes } else { 0 }));
    if pressure::limit().is_some_and(|limit| bytes > limit / 128)
        && bytes > LARGE_ROW.with_borrow(|it| it.0)
    {
        LARGE_ROW.take();
        LARGE_ROW.set((4 * bytes, Duty::for_rows(4 * bytes as u64)));
    }
}
