//! The b-trees of tables and indexes, read and counted.
//!
//! ```text
//! page    8 or 12 bytes of header, a place of 2 bytes for each cell, free space, cells
//! leaf    cell: bytes of the record, rowid, record or its beginning, first overflow page
//! inner   cell: page with smaller rowids, largest rowid in it; the header names the last page
//! ```

use super::record::varint;
use super::{HEADER_BYTES, Pages, be_u16, be_u32, malformed, slice};
use crate::error::Result;

/// A deeper tree is a cycle.
pub(crate) const DEPTH_MAX: usize = 20;
/// A longer row is no row of a table that is read into memory here.
pub(super) const RECORD_BYTES_MAX: usize = 64 << 20;
pub(crate) const INNER: u8 = 0x05;
pub(crate) const INNER_INDEX: u8 = 0x02;
pub(crate) const LEAF: u8 = 0x0d;
pub(crate) const LEAF_INDEX: u8 = 0x0a;

/// A row: its rowid and its record.
pub(crate) type Row = (i64, Vec<u8>);

/// The rows of a table, in order.
pub(crate) fn rows(pages: &Pages, root: u32) -> Result<Vec<Row>> {
    let mut rows = Vec::new();
    each_page(pages, root, &mut |page| {
        if page.kind == LEAF {
            for cell in 0..page.cells {
                rows.push(read_row(pages, page, page.cell(cell)?, &mut |_| ())?);
            }
        }
        Ok(())
    })?;
    Ok(rows)
}

/// Finds the root page of a table.
pub(crate) fn root_of(pages: &Pages, table: &str) -> Result<Option<u32>> {
    for (_, row) in rows(pages, super::SCHEMA_ROOT)? {
        let record = super::Record::parse(&row)?;
        if record.text(1).as_deref() == Some(table) {
            return Ok(record.integer(3).and_then(|root| root.try_into().ok()));
        }
    }
    Ok(None)
}

/// Returns the highest rowid of a table, or zero if it is empty.
pub(crate) fn last_rowid(pages: &Pages, root: u32) -> Result<i64> {
    let mut page = Page::read(pages, root)?;
    for _ in 0..=DEPTH_MAX {
        match (page.children()?.pop(), page.cells) {
            (Some(child), _) => page = Page::read(pages, child)?,
            (None, 0) => return Ok(0),
            (None, cells) => {
                let (_, at) = varint(&page.bytes, page.cell(cells - 1)?)?;
                return Ok(varint(&page.bytes, at)?.0.cast_signed());
            }
        }
    }
    Err(malformed())
}

/// Whether a b-tree is ordered by its records: that of an index or of a WITHOUT ROWID table.
pub(crate) fn is_index(pages: &Pages, root: u32) -> Result<bool> {
    Ok(Page::read(pages, root)?.is_index())
}

/// How many rows a table has.
pub(crate) fn count(pages: &Pages, root: u32) -> Result<u64> {
    let mut rows = 0;
    each_page(pages, root, &mut |page| {
        if page.kind == LEAF {
            rows += page.cells as u64;
        }
        Ok(())
    })?;
    Ok(rows)
}

/// Every page below the root of a table or an index, long values left out. Reads inner pages only.
pub(crate) fn children(pages: &Pages, root: u32) -> Result<Vec<u32>> {
    let (mut children, mut level) = (Vec::new(), vec![root]);
    while let Some(first) = level.first() {
        if Page::read(pages, *first)?.is_leaf() {
            break;
        }
        let mut below = Vec::new();
        for number in level {
            below.extend(Page::read(pages, number)?.children()?);
            if below.len() > pages.page_count() as usize {
                return Err(malformed());
            }
        }
        children.extend_from_slice(&below);
        level = below;
    }
    Ok(children)
}

/// Every page of a table but its root, those of long values included.
pub(super) fn all_pages(pages: &Pages, root: u32) -> Result<Vec<u32>> {
    let mut all = children(pages, root)?;
    each_page(pages, root, &mut |page| {
        if page.kind == LEAF {
            for cell in 0..page.cells {
                read_row(pages, page, page.cell(cell)?, &mut |spilled| {
                    all.push(spilled)
                })?;
            }
        }
        Ok(())
    })?;
    Ok(all)
}

/// A page of a b-tree.
pub(crate) struct Page {
    pub bytes: Vec<u8>,
    /// Where its header begins: the first page has that of the file before it.
    pub start: usize,
    kind: u8,
    pub cells: usize,
}

impl Page {
    pub fn read(pages: &Pages, number: u32) -> Result<Self> {
        Self::of(pages.read(number)?, number)
    }

    pub fn of(bytes: Vec<u8>, number: u32) -> Result<Self> {
        let start = if number == 1 { HEADER_BYTES } else { 0 };
        let kind = bytes[start];
        if ![INNER, INNER_INDEX, LEAF, LEAF_INDEX].contains(&kind) {
            return Err(malformed());
        }
        let cells = usize::from(be_u16(&bytes, start + 3)?);
        Ok(Self {
            bytes,
            start,
            kind,
            cells,
        })
    }

    #[inline]
    pub fn is_leaf(&self) -> bool {
        self.kind == LEAF || self.kind == LEAF_INDEX
    }

    pub fn is_index(&self) -> bool {
        self.kind == INNER_INDEX || self.kind == LEAF_INDEX
    }

    /// Where a cell begins.
    #[inline]
    pub fn cell(&self, index: usize) -> Result<usize> {
        let places = self.start + if self.is_leaf() { 8 } else { 12 };
        Ok(usize::from(be_u16(&self.bytes, places + 2 * index)?))
    }

    pub fn children(&self) -> Result<Vec<u32>> {
        if self.is_leaf() {
            return Ok(Vec::new());
        }
        let mut children = Vec::with_capacity(self.cells + 1);
        for index in 0..self.cells {
            children.push(be_u32(&self.bytes, self.cell(index)?)?);
        }
        children.push(be_u32(&self.bytes, self.start + 8)?);
        Ok(children)
    }
}

/// Visits every page of a tree, in order of its rows.
fn each_page(pages: &Pages, root: u32, each: &mut dyn FnMut(&Page) -> Result<()>) -> Result<()> {
    // No page is visited twice in a healthy tree.
    let mut left = pages.page_count() as usize + 1;
    visit(pages, root, 0, &mut left, each)
}

fn visit(
    pages: &Pages,
    number: u32,
    depth: usize,
    left: &mut usize,
    each: &mut dyn FnMut(&Page) -> Result<()>,
) -> Result<()> {
    *left = left.checked_sub(1).ok_or_else(malformed)?;
    if depth > DEPTH_MAX {
        return Err(malformed());
    }
    let page = Page::read(pages, number)?;
    each(&page)?;
    for child in page.children()? {
        visit(pages, child, depth + 1, left, each)?;
    }
    Ok(())
}

/// A row of a leaf. `spilled` hears of the pages that its end lies in.
fn read_row(pages: &Pages, page: &Page, at: usize, spilled: &mut dyn FnMut(u32)) -> Result<Row> {
    let (total, at) = varint(&page.bytes, at)?;
    let (rowid, at) = varint(&page.bytes, at)?;
    let most = pages.usable_bytes() - 35;
    let mut record = Vec::new();
    read_record(pages, page, (at, total), most, spilled, &mut record)?;
    Ok((rowid.cast_signed(), record))
}

/// Reads a record that begins in a cell and may end in pages of its own. Gives the page behind them, which is
/// 0 in a sound file.
pub(super) fn read_record(
    pages: &Pages,
    page: &Page,
    (at, total): (usize, u64),
    most: usize,
    spilled: &mut dyn FnMut(u32),
    record: &mut Vec<u8>,
) -> Result<u32> {
    let total = usize::try_from(total).map_err(|_| malformed())?;
    if total > RECORD_BYTES_MAX {
        return Err(malformed());
    }
    let usable = pages.usable_bytes();
    let local = local_bytes(total, usable, most);
    record.clear();
    record.extend_from_slice(slice(&page.bytes, at, local)?);
    let mut next = match total == local {
        true => 0,
        false => be_u32(&page.bytes, at + local)?,
    };
    while record.len() < total {
        spilled(next);
        let overflow = pages.read(next)?;
        let part = (total - record.len()).min(usable - 4);
        record.extend_from_slice(slice(&overflow, 4, part)?);
        next = be_u32(&overflow, 0)?;
    }
    Ok(next)
}

/// How much of a record lies in its cell, by the file format.
#[inline]
pub(crate) fn local_bytes(total: usize, usable: usize, most: usize) -> usize {
    if total <= most {
        return total;
    }
    let least = (usable - 12) * 32 / 255 - 23;
    let wanted = least + (total - least) % (usable - 4);
    if wanted <= most { wanted } else { least }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_counted_as_sqlite_counts_them() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("file.db");
        let sqlite = rusqlite::Connection::open(&path).expect("a file");
        sqlite
            .execute_batch(
                "CREATE TABLE t (v); WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n
                 WHERE i < 9000) INSERT INTO t SELECT zeroblob(i % 700) FROM n",
            )
            .expect("rows");
        let pages = Pages::open(&path).expect("its pages");
        assert_eq!(count(&pages, 2).expect("a number"), 9000);
    }
}
