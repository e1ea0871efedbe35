//! The b-tree of a table, written again.
//!
//! For small tables that have to change beyond what fits into their pages. The new tree keeps its
//! root, takes the pages of the old one, and gives back what it does not need.

use super::record::put_varint;
use super::tree::{self, INNER, LEAF, Row, all_pages, local_bytes};
use super::{HEADER_BYTES, Pages, Record, SCHEMA_ROOT, malformed, schema_row};
use crate::error::Result;

/// Makes these the rows of a table. They must ascend.
pub(crate) fn replace(pages: &mut Pages, root: u32, rows: &[Row]) -> Result<()> {
    let spare = all_pages(pages, root)?;
    let mut builder = Builder { pages, spare };
    let mut cells = Vec::with_capacity(rows.len());
    for (rowid, record) in rows {
        cells.push((*rowid, builder.leaf_cell(*rowid, record)?));
    }
    builder.build(root, cells)?;
    let spare = std::mem::take(&mut builder.spare);
    spare.into_iter().try_for_each(|page| pages.free(page))
}

/// Drops the table that the engine keeps beside each AUTOINCREMENT table, and refuses to drop by SQL. Only its MVCC
/// mode reads them; the counters are in `sqlite_sequence`. Returns whether there were any.
pub(crate) fn drop_sequence_tables(pages: &mut Pages) -> Result<bool> {
    const PREFIX: &str = "__turso_internal_seq___turso_internal_autoincrement_";
    let (mut kept, mut has_dropped) = (Vec::new(), false);
    for (rowid, record) in tree::rows(pages, SCHEMA_ROOT)? {
        if !schema_row(&record)?.table.starts_with(PREFIX) {
            kept.push((rowid, record));
            continue;
        }
        let root = Record::parse(&record)?
            .integer(3)
            .and_then(|root| u32::try_from(root).ok());
        if let Some(root) = root.filter(|root| *root > SCHEMA_ROOT) {
            let all = all_pages(pages, root)?;
            all.into_iter()
                .chain([root])
                .try_for_each(|page| pages.free(page))?;
        }
        has_dropped = true;
    }
    if has_dropped {
        replace(pages, SCHEMA_ROOT, &kept)?;
    }
    Ok(has_dropped)
}

/// Adds the root page of an empty table.
pub(crate) fn new_root(pages: &mut Pages) -> Result<u32> {
    let root = pages.append()?;
    let spare = Vec::new();
    Builder { pages, spare }.build(root, Vec::new())?;
    Ok(root)
}

/// The root page in a row of the schema table.
pub(crate) fn root_of(record: &[u8]) -> Result<u32> {
    let root = Record::parse(record)?.integer(3);
    root.and_then(|root| u32::try_from(root).ok())
        .ok_or_else(malformed)
}

/// The row of the schema table for a table.
pub(crate) fn table_record(name: &str, root: u32, sql: &str) -> Vec<u8> {
    // Five columns, all NULL but for an integer of eight bytes.
    let mut record = vec![6, 0, 0, 0, 6, 0];
    record.extend(i64::from(root).to_be_bytes());
    let record = Record::parse(&record).expect("a whole record");
    record.with_texts(&[(0, "table"), (1, name), (2, name), (4, sql)])
}

/// Makes a tree from its leaves up.
struct Builder<'p> {
    pages: &'p mut Pages,
    /// Pages of the old tree that the new one may take.
    spare: Vec<u32>,
}

/// A page that was written, for the one above it.
struct Child {
    number: u32,
    largest: i64,
}

impl Child {
    fn cell(&self) -> Vec<u8> {
        let mut cell = self.number.to_be_bytes().to_vec();
        put_varint(&mut cell, self.largest.cast_unsigned());
        cell
    }
}

impl Builder<'_> {
    fn build(&mut self, root: u32, mut cells: Vec<(i64, Vec<u8>)>) -> Result<()> {
        let size = |(_, cell): &(i64, Vec<u8>)| cell.len() + 2;
        if cells.iter().map(size).sum::<usize>() <= self.room(root, LEAF) {
            return self.write(root, LEAF, cells.iter().map(|(_, cell)| cell.as_slice()), 0);
        }
        // The header of the file may be what did not fit: then one page would hold them all, and
        // the root would have nothing to decide.
        let behind = cells.split_off(cells.len() / 2);
        let mut children = Vec::new();
        for half in [cells, behind] {
            for group in packed(half, self.room(0, LEAF), size) {
                let largest = group.last().map_or(0, |(rowid, _)| *rowid);
                let number = self.take()?;
                self.write(
                    number,
                    LEAF,
                    group.iter().map(|(_, cell)| cell.as_slice()),
                    0,
                )?;
                children.push(Child { number, largest });
            }
        }
        let size = |child: &Child| child.cell().len() + 2;
        while children.iter().map(size).sum::<usize>() > self.room(root, INNER) {
            let mut above = Vec::new();
            let mut groups = packed(children, self.room(0, INNER), size);
            no_only_child(&mut groups);
            for group in groups {
                let number = self.take()?;
                let largest = group.last().map_or(0, |child| child.largest);
                self.write_inner(number, &group)?;
                above.push(Child { number, largest });
            }
            children = above;
        }
        self.write_inner(root, &children)
    }

    /// The last child stands in the page's header.
    fn write_inner(&mut self, number: u32, children: &[Child]) -> Result<()> {
        let (last, others) = children.split_last().ok_or_else(malformed)?;
        let cells: Vec<Vec<u8>> = others.iter().map(Child::cell).collect();
        self.write(number, INNER, cells.iter().map(Vec::as_slice), last.number)
    }

    /// A row as a leaf holds it; what is too long goes into pages of its own.
    fn leaf_cell(&mut self, rowid: i64, record: &[u8]) -> Result<Vec<u8>> {
        let usable = self.pages.usable_bytes();
        let (local, rest) = record.split_at(local_bytes(record.len(), usable, usable - 35));
        let mut cell = Vec::with_capacity(local.len() + 22);
        put_varint(&mut cell, record.len() as u64);
        put_varint(&mut cell, rowid.cast_unsigned());
        cell.extend_from_slice(local);
        let mut next = 0u32;
        for part in rest.chunks(usable - 4).rev() {
            let number = self.take()?;
            let mut page = self.empty_page(number)?;
            page[..4].copy_from_slice(&next.to_be_bytes());
            page[4..4 + part.len()].copy_from_slice(part);
            self.pages.write(number, page);
            next = number;
        }
        if next != 0 {
            cell.extend_from_slice(&next.to_be_bytes());
        }
        Ok(cell)
    }

    /// Cells fill a page from its end.
    fn write<'c>(
        &mut self,
        number: u32,
        kind: u8,
        cells: impl Iterator<Item = &'c [u8]>,
        last: u32,
    ) -> Result<()> {
        let mut page = self.empty_page(number)?;
        let start = if number == 1 { HEADER_BYTES } else { 0 };
        let mut place = start + if kind == LEAF { 8 } else { 12 };
        let (mut at, mut count) = (self.pages.usable_bytes(), 0u16);
        for cell in cells {
            at -= cell.len();
            page[at..at + cell.len()].copy_from_slice(cell);
            put_u16(&mut page, place, at);
            place += 2;
            count += 1;
        }
        page[start] = kind;
        put_u16(&mut page, start + 3, usize::from(count));
        put_u16(&mut page, start + 5, at);
        if kind == INNER {
            page[start + 8..start + 12].copy_from_slice(&last.to_be_bytes());
        }
        self.pages.write(number, page);
        Ok(())
    }

    /// Empty but for the header of the file.
    fn empty_page(&self, number: u32) -> Result<Vec<u8>> {
        let mut page = self.pages.read(number)?;
        page[if number == 1 { HEADER_BYTES } else { 0 }..].fill(0);
        Ok(page)
    }

    fn take(&mut self) -> Result<u32> {
        match self.spare.pop() {
            Some(page) => Ok(page),
            None => self.pages.append(),
        }
    }

    fn room(&self, number: u32, kind: u8) -> usize {
        let before = if number == 1 { HEADER_BYTES } else { 0 };
        let header = if kind == LEAF { 8 } else { 12 };
        self.pages.usable_bytes() - before - header
    }
}

/// As many to a group as fit.
fn packed<T>(items: Vec<T>, room: usize, size: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let (mut groups, mut used): (Vec<Vec<T>>, usize) = (Vec::new(), 0);
    for item in items {
        let bytes = size(&item);
        match groups.last_mut() {
            Some(group) if used + bytes <= room => {
                group.push(item);
                used += bytes;
            }
            _ => {
                groups.push(vec![item]);
                used = bytes;
            }
        }
    }
    groups
}

/// An inner page has two children at least.
fn no_only_child(groups: &mut [Vec<Child>]) {
    if let [.., before, last] = groups
        && last.len() == 1
        && let Some(moved) = before.pop()
    {
        last.insert(0, moved);
    }
}

/// A place in a page; 65,536 does not fit and is written as 0.
pub(crate) fn put_u16(bytes: &mut [u8], at: usize, value: usize) {
    let [.., high, low] = value.to_be_bytes();
    bytes[at..at + 2].copy_from_slice(&[high, low]);
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::super::{Record, SCHEMA_ROOT, tree::rows};
    use super::*;

    /// A file in WAL mode with objects whose texts are short, long, and longer than a page.
    fn made(path: &Path, page_bytes: u32, objects: usize) {
        let sqlite = rusqlite::Connection::open(path).expect("a file");
        let mut sql = format!("PRAGMA page_size = {page_bytes}; PRAGMA journal_mode = WAL; BEGIN;");
        sql += "CREATE TABLE \"T\" (a UNIQUE); INSERT INTO t VALUES (1), (2);";
        for object in 0..objects {
            let text = "x".repeat(object * object * 7 % 3000);
            sql += &format!("CREATE VIEW \"V{object}\" AS SELECT '{text}' AS a FROM \"T\";");
        }
        sqlite.execute_batch(&(sql + "COMMIT")).expect("objects");
    }

    fn objects(path: &Path) -> Vec<(String, String)> {
        let sqlite = rusqlite::Connection::open(path).expect("the file");
        let check: String = sqlite
            .query_row("PRAGMA integrity_check", [], |row| row.get(0))
            .expect("a check");
        assert_eq!(check, "ok");
        let mut query = sqlite
            .prepare("SELECT name, coalesce(sql, '') FROM sqlite_schema ORDER BY rowid")
            .expect("a query");
        let rows = query.query_map([], |row| Ok((row.get(0)?, row.get(1)?)));
        rows.expect("rows").map(|row| row.expect("a row")).collect()
    }

    #[test]
    fn a_schema_table_written_anew_is_whole_for_sqlite() {
        for (page_bytes, objects_made) in
            [(512, 0), (512, 9), (512, 700), (4096, 90), (65_536, 300)]
        {
            let dir = tempfile::tempdir().expect("a directory");
            let path = dir.path().join("file.db");
            made(&path, page_bytes, objects_made);
            let before = objects(&path);
            for keep_every in [1, 3, 400] {
                let mut pages = Pages::open(&path).expect("its pages");
                let stored = rows(&pages, SCHEMA_ROOT).expect("its rows");
                let is_kept = |index: &usize| *index < 2 || index.is_multiple_of(keep_every);
                let mut wanted = Vec::new();
                for (index, (rowid, record)) in stored.iter().enumerate() {
                    if is_kept(&index) {
                        let record = Record::parse(record).expect("a record");
                        let name = record.text(1).expect("a name").to_lowercase();
                        let table = record.text(2).expect("a table").to_lowercase();
                        let record = record.with_texts(&[(1, &name), (2, &table)]);
                        wanted.push((*rowid, record));
                    }
                }
                replace(&mut pages, SCHEMA_ROOT, &wanted).expect("written");
                pages.commit().expect("committed");
                let found = objects(&path);
                assert_eq!(found.len(), wanted.len(), "{page_bytes} {objects_made}");
                assert!(found.iter().all(|(name, _)| *name == name.to_lowercase()));
                assert!(
                    found
                        .iter()
                        .all(|(_, sql)| before.iter().any(|b| b.1 == *sql))
                );
            }
        }
    }
}
