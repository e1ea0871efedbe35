//! Makes the engine give back the memory of pages and log frames that it no longer uses (ADR 452).
//!
//! The engine maps two arenas of 3 MiB for each database, and never returns a page of them that it has touched. Once they
//! are full it uses the heap, and each thread then keeps up to 2 MiB of the buffers that it has freed.

use std::sync::{Arc, LazyLock};

use turso_core as tc;

use super::Connection;
use crate::memory::pressure;

/// A shrunk cache keeps the roots and inner pages of a few trees.
const SHRUNK_PAGES: u64 = 32;

/// Occupies the free slots of a database's arenas without touching them, so that its buffers come from the heap.
pub(crate) struct Unpooled {
    _slots: Vec<tc::Buffer>,
}

impl Connection {
    /// Takes the arenas of this connection's database out of use.
    pub(crate) fn unpool(&self) -> Unpooled {
        let pool = &self.inner.get_pager().buffer_pool;
        let is_slot = |buffer: &tc::Buffer| matches!(buffer, tc::Buffer::Pooled(_));
        let pages = std::iter::repeat_with(|| pool.get_page()).take_while(is_slot);
        let frames = std::iter::repeat_with(|| pool.get_wal_frame()).take_while(is_slot);
        Unpooled {
            _slots: pages.chain(frames).collect(),
        }
    }

    /// Frees most cached pages if memory is tight and no transaction is open. Named databases begin sooner, because
    /// many of them are idle by then, and free nothing until they close.
    pub(super) fn shrink_cache_under_pressure(&mut self) {
        let is_named = self.cache_share.is_some();
        if (pressure::is_tight() || is_named && pressure::holds_quarters(1))
            && !self.broken
            && self.is_autocommit()
        {
            self.resize_cache(SHRUNK_PAGES * self.page_bytes());
            self.resize_cache(self.cache_bytes());
        }
    }
}

/// Has the calling thread keep no freed buffers of the usual size. It keeps those of the size that a pool last named.
pub fn keep_no_buffers() {
    static POOL: LazyLock<Arc<tc::BufferPool>> = LazyLock::new(|| {
        let io: Arc<dyn tc::IO> = Arc::new(tc::MemoryIO::new());
        let pool = tc::BufferPool::begin_init(&io, 64 << 10);
        pool.finalize_with_page_size(512).ok();
        pool
    });
    POOL.finalize_with_page_size(512).ok();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::Store;

    #[test]
    fn an_unpooled_database_takes_its_buffers_from_the_heap() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let connection = store.reader().unwrap();
        let pool = store
            .reader()
            .unwrap()
            .inner
            .get_pager()
            .buffer_pool
            .clone();
        let are_pooled = || {
            [pool.get_page(), pool.get_wal_frame()].map(|it| matches!(it, tc::Buffer::Pooled(_)))
        };
        assert_eq!(are_pooled(), [true; 2]);
        let _unpooled = connection.unpool();
        assert_eq!(are_pooled(), [false; 2]);
    }

    #[test]
    fn a_thread_keeps_freed_buffers_until_it_is_told_not_to() {
        let is_kept = || {
            tc::Buffer::new_temporary(4096).as_mut_slice()[0] = 1;
            tc::Buffer::new_temporary(4096).as_slice()[0] == 1
        };
        assert!(is_kept());
        keep_no_buffers();
        assert!(!is_kept());
    }
}
