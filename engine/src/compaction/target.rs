//! The file that a compaction fills.

use std::collections::BTreeSet;
use std::fs::{File, OpenOptions};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

use crate::error::Result;
use crate::sqlite_file::pages::{self, put_u32};
use crate::sqlite_file::tree::{LEAF, Row};
use crate::sqlite_file::{HEADER_BYTES, Header, Pages, SCHEMA_ROOT, be_u32, malformed, rewrite};
use crate::sums::opening::open_table;
use crate::sums::table::{Table, sum_of};

/// Consecutive pages are written together, up to this size.
const RUN_BYTES_MAX: usize = 1 << 20;
/// The file is synced after so many bytes, so that a commit never waits behind one long sync.
const SYNC_BYTES: usize = 16 << 20;

const CHANGES_AT: usize = 24;
const SCHEMA_VERSION_AT: usize = 40;
const COUNTED_AT: usize = 92;

/// See the module's head.
pub(super) struct Target {
    file: File,
    sums: Table,
    header: Header,
    page_count: u32,
    /// Pages whose contents are out of date.
    free: BTreeSet<u32>,
    /// Those of them that were used again, since the last [`Self::take_reused`].
    reused: BTreeSet<u32>,
    /// Pages that wait to be written, and the number of the first.
    run: (u32, Vec<u8>),
    unsynced_bytes: usize,
}

impl Target {
    /// An empty file for pages of this form.
    pub fn create(path: &Path, header: Header, has_sums: bool) -> Result<Self> {
        let mut options = OpenOptions::new();
        options.read(true).write(true).create_new(true).mode(0o600);
        Ok(Self {
            file: options.open(path)?,
            sums: open_table(&path.with_file_name(""), has_sums)?,
            header,
            page_count: SCHEMA_ROOT,
            free: BTreeSet::new(),
            reused: BTreeSet::new(),
            run: (0, Vec::new()),
            unsynced_bytes: 0,
        })
    }

    /// Bytes of a page that hold rows.
    pub fn usable_bytes(&self) -> usize {
        self.header.usable_bytes()
    }

    /// A page of zeros.
    pub fn blank(&self) -> Vec<u8> {
        vec![0; self.header.page_bytes as usize]
    }

    /// The lowest page that is not in use.
    pub fn allocate(&mut self) -> Result<u32> {
        if let Some(page) = self.free.pop_first() {
            self.reused.insert(page);
            return Ok(page);
        }
        let is_lock_page = self.place(self.page_count) + self.page_bytes() == pages::LOCK_BYTES_AT;
        let next = self.page_count.checked_add(1 + u32::from(is_lock_page));
        self.page_count = next.ok_or_else(malformed)?;
        Ok(self.page_count)
    }

    /// These pages are no longer in use.
    pub fn release(&mut self, pages: &[u32]) {
        self.free.extend(pages);
    }

    /// The pages that have been overwritten since the last call.
    pub fn take_reused(&mut self) -> BTreeSet<u32> {
        std::mem::take(&mut self.reused)
    }

    /// Writes a page, at the latest in [`Self::complete`].
    pub fn write(&mut self, number: u32, page: &[u8]) -> Result<()> {
        let (first, run) = &self.run;
        let follows = *first as usize + run.len() / page.len() == number as usize;
        if !follows || run.len() >= RUN_BYTES_MAX {
            self.flush()?;
            self.run.0 = number;
        }
        self.run.1.extend_from_slice(page);
        self.sums.set(number.into(), sum_of(number.into(), page));
        Ok(())
    }

    /// The whole database: the synced file, and in memory its header, schema and free list. `first` is the first page of
    /// the live database.
    pub fn complete(&mut self, first: &[u8], schema: &[Row]) -> Result<Pages> {
        self.flush()?;
        (self.file).set_len(u64::from(self.page_count) * self.page_bytes())?;
        self.file.sync_data()?;
        self.sums.flush()?;
        let mut page = self.blank();
        page[..HEADER_BYTES].copy_from_slice(&first[..HEADER_BYTES]);
        page[HEADER_BYTES] = LEAF;
        put_u32(&mut page, pages::PAGE_COUNT_AT, self.page_count)?;
        put_u32(&mut page, COUNTED_AT, be_u32(first, CHANGES_AT)?)?;
        put_u32(&mut page, pages::FREE_TRUNK_AT, 0)?;
        put_u32(&mut page, pages::FREE_COUNT_AT, 0)?;
        // The roots of the trees have moved.
        let version = be_u32(first, SCHEMA_VERSION_AT)?.wrapping_add(1);
        put_u32(&mut page, SCHEMA_VERSION_AT, version)?;
        let mut pages = Pages::of_file(self.file.try_clone()?, &self.header)?;
        pages.write(SCHEMA_ROOT, page);
        rewrite::replace(&mut pages, SCHEMA_ROOT, schema)?;
        self.free.iter().try_for_each(|page| pages.free(*page))?;
        Ok(pages)
    }

    /// Writes what [`Self::complete`] left in memory, durably, and closes the file. Gives the sums of its pages.
    pub fn finish(mut self, pages: Pages) -> Result<Table> {
        for (number, page) in pages.changed() {
            let number = u64::from(*number);
            self.sums.set(number, sum_of(number, page));
        }
        self.sums.sync()?;
        pages.write_in_place().map(|()| self.sums)
    }

    fn flush(&mut self) -> Result<()> {
        if self.run.1.is_empty() {
            return Ok(());
        }
        let place = self.place(self.run.0);
        self.file.write_all_at(&self.run.1, place)?;
        self.unsynced_bytes += self.run.1.len();
        self.run.1.clear();
        if self.unsynced_bytes >= SYNC_BYTES {
            self.unsynced_bytes = 0;
            self.file.sync_data()?;
        }
        Ok(())
    }

    fn page_bytes(&self) -> u64 {
        u64::from(self.header.page_bytes)
    }

    fn place(&self, number: u32) -> u64 {
        u64::from(number - 1) * self.page_bytes()
    }
}
