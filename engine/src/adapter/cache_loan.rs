//! A larger page cache for a write that has begun to spill.
//!
//! A page that leaves a full cache is written to the log each time, and once more at COMMIT (`spilled`). So the first
//! spill borrows memory, until the transaction ends. A large cache that fills up is slower than a small one, and hides
//! pages from the limit on a transaction's size. So further spills return the loan as fast as they free pages.

use std::cell::{Cell, RefCell};
use std::sync::Arc;

use turso_core as tc;

use crate::memory::Reservation;
use crate::supervision;

/// The engine searches the whole cache for each spill.
const BYTES_MAX: u64 = 256 << 20;
/// A loan is returned in steps of so many pages.
pub(super) const STEP_PAGES: usize = 32;

thread_local! {
    static LOAN: RefCell<Option<Loan>> = const { RefCell::new(None) };
    static HAS_SPILLED: Cell<bool> = const { Cell::new(false) };
}

struct Loan {
    pager: Arc<tc::Pager>,
    page_bytes: usize,
    usual_pages: usize,
    bytes_max: usize,
    /// Beyond the usual ones.
    pages: usize,
    /// `None` until it is taken.
    memory: Option<Reservation>,
}

/// From now on this thread's statements may enlarge a cache of `usual_bytes` by up to `bytes_max`.
pub(super) fn offer(pager: Arc<tc::Pager>, page_bytes: u64, usual_bytes: u64, bytes_max: u64) {
    HAS_SPILLED.set(false);
    LOAN.set(Some(Loan {
        pager,
        page_bytes: page_bytes as usize,
        usual_pages: (usual_bytes / page_bytes) as usize,
        bytes_max: bytes_max.min(BYTES_MAX) as usize,
        pages: 0,
        memory: None,
    }));
}

/// Ends the offer. False if the cache stays larger than usual. That of a broken connection is not touched.
pub(super) fn end(is_broken: bool) -> bool {
    LOAN.take()
        .is_none_or(|mut loan| loan.pages == 0 || (!is_broken && loan.resize(0)))
}

/// True once this thread's transaction has borrowed. No further statement should run in it: supervision would not
/// recognize a large row that it finds in the cache.
pub(crate) fn is_taken() -> bool {
    LOAN.with_borrow(|loan| loan.as_ref().is_some_and(|loan| loan.memory.is_some()))
}

/// This thread writes pages to the log. Within a client's statement, that is a spill.
pub(super) fn note_frames() {
    HAS_SPILLED.set(supervision::is_running());
}

/// Called between two instructions, where the engine holds no lock of the cache.
pub(super) fn adjust() {
    if HAS_SPILLED.take() {
        LOAN.with_borrow_mut(|loan| loan.iter_mut().for_each(Loan::after_spill));
    }
}

/// Sets the capacity of a cache. False, and no change, while more pages than that cannot leave it.
pub(super) fn resize(pager: &tc::Pager, pages: usize) -> bool {
    // The type of the outcome is not exported.
    (pager.change_page_cache_size(pages)).is_ok_and(|outcome| format!("{outcome:?}") == "Done")
}

impl Loan {
    fn after_spill(&mut self) {
        if self.memory.is_some() {
            while self.pages > 0 && self.resize(self.pages.saturating_sub(STEP_PAGES)) {}
        } else if let Some(memory) = supervision::spare_memory(self.bytes_max) {
            let pages = memory.bytes() / self.page_bytes;
            self.memory = Some(memory);
            self.resize(pages);
        }
    }

    fn resize(&mut self, pages: usize) -> bool {
        let is_done = resize(&self.pager, self.usual_pages + pages);
        if is_done && let Some(memory) = &mut self.memory {
            memory.resize(pages * self.page_bytes);
            self.pages = pages;
        }
        is_done
    }
}
