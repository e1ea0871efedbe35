//! Every row of a table and every entry of an index, in order, with all that the format promises of
//! their pages looked at on the way: cells that lie apart and leave no byte unaccounted for, row ids that
//! ascend, leaves of one depth, and pages that belong to one owner ([`Seen`]).
//!
//! Memory is a few pages for each level of a tree, and one bit for each page of the file.

use std::sync::atomic::{AtomicU64, Ordering};

use super::record::varint;
use super::tree::{DEPTH_MAX, Page, RECORD_BYTES_MAX, local_bytes, read_record};
use super::{Pages, be_u16, be_u32, malformed, slice};
use crate::error::Result;
use crate::progress::Progress;

/// No cell takes less space.
pub(crate) const CELL_BYTES_MIN: usize = 4;

/// Which pages have an owner.
pub(crate) struct Seen<'p> {
    words: Vec<AtomicU64>,
    pages: u32,
    lock_page: u32,
    page_bytes: u64,
    progress: &'p Progress,
}

/// A row id, or 0 in an index, and the record; none when it is too long to be held in memory.
pub(crate) type Cell<'r> = (i64, Option<&'r [u8]>);

struct Walk<'w, F> {
    pages: &'w Pages,
    seen: &'w Seen<'w>,
    is_index: bool,
    each: F,
    /// The highest row id so far.
    last: Option<i64>,
    leaf_depth: Option<usize>,
    /// A record that is longer than its cell.
    long: Vec<u8>,
    /// Where the cells and free blocks of a page lie.
    places: Vec<(usize, usize)>,
}

/// Hands on the rows of a table, or the entries of an index, in order.
pub(crate) fn each_cell(
    pages: &Pages,
    seen: &Seen<'_>,
    (root, is_index): (u32, bool),
    each: impl FnMut(Cell<'_>) -> Result<()>,
) -> Result<()> {
    let mut walk = Walk {
        pages,
        seen,
        is_index,
        each,
        last: None,
        leaf_depth: None,
        long: Vec::new(),
        places: Vec::new(),
    };
    walk.visit(root, 0)
}

impl<'p> Seen<'p> {
    /// No page has an owner yet. `progress` hears of each that finds one.
    pub fn new(pages: &Pages, progress: &'p Progress) -> Self {
        let count = pages.page_count();
        let words = (0..=count / 64).map(|_| AtomicU64::new(0)).collect();
        Self {
            words,
            pages: count,
            lock_page: pages.lock_page(),
            page_bytes: pages.page_bytes() as u64,
            progress,
        }
    }

    /// Gives the page to a caller that asks, once.
    pub fn claim(&self, page: u32) -> Result<()> {
        if page == 0 || page > self.pages || page == self.lock_page {
            return Err(malformed());
        }
        let bit = 1 << (page % 64);
        let word = &self.words[page as usize / 64];
        if word.fetch_or(bit, Ordering::Relaxed) & bit != 0 {
            return Err(malformed());
        }
        self.progress.add(self.page_bytes);
        Ok(())
    }

    /// True when every page has an owner.
    pub fn is_whole(&self) -> bool {
        let owned = |word: &AtomicU64| word.load(Ordering::Relaxed).count_ones();
        let owned: u32 = self.words.iter().map(owned).sum();
        owned == self.pages - u32::from(self.lock_page <= self.pages)
    }
}

impl<F: FnMut(Cell<'_>) -> Result<()>> Walk<'_, F> {
    fn visit(&mut self, number: u32, depth: usize) -> Result<()> {
        self.seen.claim(number)?;
        let page = Page::read(self.pages, number)?;
        if depth > DEPTH_MAX || page.is_index() != self.is_index {
            return Err(malformed());
        }
        if page.is_leaf() && *self.leaf_depth.get_or_insert(depth) != depth {
            return Err(malformed());
        }
        self.check_space(&page)?;
        for index in 0..page.cells {
            let at = page.cell(index)?;
            match page.is_leaf() {
                true => self.hand_on(&page, at)?,
                false => {
                    self.visit(be_u32(&page.bytes, at)?, depth + 1)?;
                    match self.is_index {
                        true => self.hand_on(&page, at + 4)?,
                        false => self.ascend(varint(&page.bytes, at + 4)?.0, false)?,
                    }
                }
            }
        }
        match page.is_leaf() {
            true => Ok(()),
            false => self.visit(be_u32(&page.bytes, page.start + 8)?, depth + 1),
        }
    }

    /// A row comes after all before it. The key of an inner page is that of the last row below it, or of
    /// one that was there.
    fn ascend(&mut self, rowid: u64, is_row: bool) -> Result<()> {
        let rowid = rowid.cast_signed();
        let is_next = self
            .last
            .is_none_or(|last| last < rowid || (!is_row && last == rowid));
        self.last = Some(rowid);
        if is_next { Ok(()) } else { Err(malformed()) }
    }

    fn hand_on(&mut self, page: &Page, at: usize) -> Result<()> {
        let (total, mut at) = varint(&page.bytes, at)?;
        let mut rowid = 0;
        if !self.is_index {
            (rowid, at) = varint(&page.bytes, at)?;
            self.ascend(rowid, true)?;
        }
        let rowid = rowid.cast_signed();
        let most = self.most_local();
        let bytes = usize::try_from(total).map_err(|_| malformed())?;
        let local = local_bytes(bytes, self.pages.usable_bytes(), most);
        if local == bytes {
            return (self.each)((rowid, Some(slice(&page.bytes, at, local)?)));
        }
        if bytes > RECORD_BYTES_MAX {
            self.pass_over(be_u32(&page.bytes, at + local)?, bytes - local)?;
            return (self.each)((rowid, None));
        }
        let mut owned = Ok(());
        let mut claim = |spilled| {
            if owned.is_ok() {
                owned = self.seen.claim(spilled);
            }
        };
        let place = (at, total);
        let rest = read_record(self.pages, page, place, most, &mut claim, &mut self.long)?;
        owned?;
        if rest != 0 {
            return Err(malformed());
        }
        (self.each)((rowid, Some(&self.long)))
    }

    /// The pages of a record that is not held in memory.
    fn pass_over(&self, mut next: u32, mut left: usize) -> Result<()> {
        let in_page = self.pages.usable_bytes() - 4;
        while left > 0 {
            self.seen.claim(next)?;
            next = be_u32(&self.pages.read(next)?, 0)?;
            left = left.saturating_sub(in_page);
        }
        if next == 0 { Ok(()) } else { Err(malformed()) }
    }

    /// Cells and free blocks lie apart, and the header knows how many bytes between them are lost.
    fn check_space(&mut self, page: &Page) -> Result<()> {
        let usable = self.pages.usable_bytes();
        self.places.clear();
        for index in 0..page.cells {
            let at = page.cell(index)?;
            let end = self.cell_end(page, at)?.max(at + CELL_BYTES_MIN);
            self.places.push((at, end));
        }
        let mut free = usize::from(be_u16(&page.bytes, page.start + 1)?);
        while free != 0 {
            let next = usize::from(be_u16(&page.bytes, free)?);
            let end = free + usize::from(be_u16(&page.bytes, free + 2)?);
            self.places.push((free, end));
            if next != 0 && next <= end {
                return Err(malformed());
            }
            free = next;
        }
        self.places.sort_unstable();
        let mut end = match be_u16(&page.bytes, page.start + 5)? {
            0 => 65_536,
            content => usize::from(content),
        };
        let mut lost = 0;
        for (start, next) in &self.places {
            lost += start.checked_sub(end).ok_or_else(malformed)?;
            end = *next;
        }
        lost += usable.checked_sub(end).ok_or_else(malformed)?;
        match lost == usize::from(page.bytes[page.start + 7]) {
            true => Ok(()),
            false => Err(malformed()),
        }
    }

    fn cell_end(&self, page: &Page, mut at: usize) -> Result<usize> {
        if !page.is_leaf() {
            at += 4;
            if !self.is_index {
                return Ok(varint(&page.bytes, at)?.1);
            }
        }
        let (total, mut at) = varint(&page.bytes, at)?;
        if !self.is_index {
            at = varint(&page.bytes, at)?.1;
        }
        let total = usize::try_from(total).map_err(|_| malformed())?;
        let local = local_bytes(total, self.pages.usable_bytes(), self.most_local());
        Ok(at + local + if local < total { 4 } else { 0 })
    }

    /// The most bytes of a record that lie in its cell.
    fn most_local(&self) -> usize {
        match self.is_index {
            true => (self.pages.usable_bytes() - 12) * 64 / 255 - 23,
            false => self.pages.usable_bytes() - 35,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::FileExt;

    const ROWS: &str = "PRAGMA page_size = 1024; CREATE TABLE t (v); CREATE INDEX i ON t (v);
        WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000)
        INSERT INTO t SELECT CASE WHEN i % 500 THEN i ELSE zeroblob(i * 3) END FROM n;
        DELETE FROM t WHERE rowid % 7 = 0 OR rowid BETWEEN 100 AND 900";

    /// Rows and entries found, if all pages are as they should be.
    fn read(path: &std::path::Path) -> Result<(u32, u32)> {
        let pages = Pages::open(path)?;
        let progress = Progress::default();
        let seen = Seen::new(&pages, &progress);
        let (mut rows, mut entries) = (0, 0);
        each_cell(&pages, &seen, (1, false), |_| Ok(()))?;
        each_cell(&pages, &seen, (2, false), |_| {
            rows += 1;
            Ok(())
        })?;
        each_cell(&pages, &seen, (3, true), |_| {
            entries += 1;
            Ok(())
        })?;
        for free in pages.free_pages()? {
            seen.claim(free)?;
        }
        match seen.is_whole() {
            true => Ok((rows, entries)),
            false => Err(malformed()),
        }
    }

    #[test]
    fn a_sound_file_is_read_whole_and_one_with_a_page_out_of_place_is_not() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("file.db");
        let sqlite = rusqlite::Connection::open(&path).expect("a file");
        sqlite.execute_batch(ROWS).expect("rows");
        let rows = sqlite.query_row("SELECT count(*) FROM t", [], |row| row.get(0));
        let rows: u32 = rows.expect("a number");
        drop(sqlite);
        assert_eq!(read(&path).expect("a sound file"), (rows, rows));
        let healthy = std::fs::read(&path).expect("its bytes");
        let free = Pages::open(&path).and_then(|pages| pages.free_pages());
        let free = free.expect("the free pages");
        let is_of_table = |page: &usize| {
            let number = u32::try_from(page + 1).expect("a small file");
            [5, 13].contains(&healthy[page * 1024]) && !free.contains(&number)
        };
        let of_table: Vec<usize> = (1..healthy.len() / 1024).filter(is_of_table).collect();
        assert!(of_table.len() > 20);
        let file = std::fs::File::options().write(true).open(&path);
        let file = file.expect("the file");
        for pair in of_table.windows(2) {
            let bytes = |page: usize| &healthy[page * 1024..(page + 1) * 1024];
            let place = pair[1] as u64 * 1024;
            file.write_all_at(bytes(pair[0]), place).expect("damaged");
            assert!(read(&path).is_err(), "page {} twice", pair[0]);
            file.write_all_at(bytes(pair[1]), place).expect("repaired");
        }
        assert!(read(&path).is_ok());
    }
}
