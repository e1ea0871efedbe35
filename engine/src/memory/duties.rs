//! The node's own large work takes turns while memory is short: applying batches, and reading large rows for replicas,
//! checks and backups.
//!
//! Such work is delayed, and never refused. It does not wait for the claims of clients, because they may be waiting for
//! it, but further clients wait for its claim.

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
        let (claim, began) = (Claim::force(bytes, limit), Instant::now());
        let running = if bytes <= limit / 16 {
            &SMALL_BYTES
        } else {
            &LARGE_BYTES
        };
        loop {
            let (held, waited) = (pressure::measure(bytes), began.elapsed());
            let enter = |others: usize| {
                let fits = match others {
                    0 => held + bytes <= ceiling(limit) || waited > ROOM_WAIT_MAX,
                    _ => held + others + bytes <= limit / 4 * 3 || waited > TURN_WAIT_MAX,
                };
                fits.then_some(others + bytes)
            };
            if running.fetch_update(Relaxed, Relaxed, enter).is_ok() {
                return Some(Self(claim, running));
            }
            super::note_shortage();
            std::thread::sleep(POLL);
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
