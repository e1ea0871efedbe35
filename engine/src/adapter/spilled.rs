//! How much an open transaction has changed.
//!
//! Pages that do not fit into the cache go to the write-ahead log before the transaction ends. But
//! the engine's COMMIT reads all of them back at once and writes them again, and so needs twice
//! their size of memory. What this node has not got must be refused before, or left out of the COMMIT.

use std::sync::Arc;

use turso_core as tc;

use super::translate::contain;
use super::{Connection, Watermark, cache_loan};
use crate::budget::PlanShare;
use crate::error::{Error, Result};

impl Connection {
    /// Size of a page.
    pub(crate) fn page_bytes(&self) -> u64 {
        u64::from(self.inner.get_page_size().get())
    }

    /// What counts its prepared statements.
    pub(crate) fn plan_share(&mut self) -> &mut PlanShare {
        &mut self.cache.share
    }

    /// The size that `PRAGMA cache_size` gave the cache.
    pub(crate) fn cache_bytes(&self) -> u64 {
        let size = self.inner.get_cache_size();
        let unit = if size < 0 { 1024 } else { self.page_bytes() };
        u64::from(size.unsigned_abs()) * unit
    }

    /// Not by that PRAGMA, which acts when it is prepared, and has every other statement prepared again.
    pub(crate) fn resize_cache(&mut self, bytes: u64) {
        let pages = usize::try_from(bytes / self.page_bytes()).unwrap_or(usize::MAX);
        if let Err(error) = contain(|| self.inner.get_pager().change_page_cache_size(pages)) {
            self.note(error);
        }
    }

    /// Runs a whole transaction, whose statements may borrow up to `bytes_max` of cache.
    pub(crate) fn with_cache_loan<T>(
        &mut self,
        bytes_max: u64,
        transaction: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let pager = self.inner.get_pager();
        cache_loan::offer(pager, self.page_bytes(), self.cache_bytes(), bytes_max);
        let done = transaction(self);
        if !cache_loan::end(self.is_broken()) {
            self.spoil();
        }
        done
    }

    /// Bytes that the open transaction has written to the log. A page may be among them more than once.
    pub(crate) fn spilled_bytes(&mut self, begun: Watermark) -> Result<u64> {
        let frames = self.watermark()?.max_frame.saturating_sub(begun.max_frame);
        Ok(frames * self.page_bytes())
    }

    /// A page as the open transaction sees it, with its own changes.
    pub(crate) fn current_page(&mut self, number: u32) -> Result<Vec<u8>> {
        use tc::IOExt;
        let pager = self.inner.get_pager();
        let read = contain(|| {
            let (page, reading) = pager.io.block(|| pager.read_page(number.into()))?;
            if let Some(reading) = reading {
                pager.io.wait_for_completion(reading)?;
            }
            Ok(page.get_contents().as_ptr().to_vec())
        });
        read.map_err(|error| self.note(error))
    }

    /// Has COMMIT write only the changed pages that are in the cache. The others are in the log already, and its
    /// commit frame covers them, as in SQLite. No statement may be running. After an error, roll back.
    pub fn commit_only_cached_pages(&mut self) -> Result<()> {
        let pages = self.database_bytes()? / self.page_bytes();
        let pager = self.inner.get_pager();
        let listed = contain(|| {
            let mut changed = Vec::new();
            for number in 1..=usize::try_from(pages).unwrap_or(usize::MAX) {
                // The first page is never evicted, and makes sure that there is a commit frame.
                let page = pager.cache_get(number)?;
                let page = page.filter(|page| page.is_dirty() || number == 1);
                changed.extend(page.map(|page| (number, page.get().buffer().cloned())));
            }
            let is_whole = changed.first().is_some_and(|(number, _)| *number == 1)
                && changed.iter().all(|(_, content)| content.is_some());
            if !is_whole {
                return Ok(false);
            }
            // This is the only way to empty the engine's list of changed pages.
            pager.clear_page_cache(true);
            for (number, content) in changed {
                let page = Arc::new(tc::Page::new(number as i64));
                content.into_iter().for_each(|c| page.get().set_buffer(c));
                pager.upsert_page_in_cache(number, page.clone(), false)?;
                pager.add_dirty(&page)?;
            }
            Ok(true)
        });
        match listed.map_err(|error| self.note(error))? {
            true => Ok(()),
            false => Err(Error::Io("a changed page is not in the cache".into())),
        }
    }

    /// Runs `work`, whose CREATE and ALTER statements keep no statement journal: the engine holds that in memory, with
    /// a copy of each page that is changed. When one of them fails, see [`Self::take_half_written`].
    pub(crate) fn without_journal<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        self.skips_journal = true;
        let done = work(self);
        self.skips_journal = false;
        done
    }

    /// Bytes of the pages that the open transaction has moved out of the cache, if they are more
    /// than `bytes_max`. `begun` is the watermark at its beginning.
    pub fn spilled_over(&mut self, begun: Watermark, bytes_max: u64) -> Result<Option<u64>> {
        let page_bytes = self.page_bytes();
        if self.spilled_bytes(begun)? <= bytes_max {
            return Ok(None);
        }
        // A page may have gone there more than once; to count them means to read the log.
        let pages = contain(|| self.inner.wal_changed_pages_after(begun.max_frame));
        let bytes = pages.map_err(|e| self.note(e))?.len() as u64 * page_bytes;
        Ok((bytes > bytes_max).then_some(bytes))
    }
}
