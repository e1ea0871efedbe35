//! What a SQLite file says of itself, read and corrected without an engine.
//!
//! The engine refuses some files whole (a STORED column is enough), believes header fields that
//! the format calls invalid, and looks names up in a spelling of its own. A person who wants to bring
//! a file deserves the whole list of what speaks against it, and every row of it afterwards. So the
//! file is looked at here first, by the published file format.
//!
//! | module | contents |
//! |---|---|
//! | `facts` | fields of the header that may be stale, written anew |
//! | `log` | a write-ahead log: what is committed in it, and one made by us |
//! | `pages` | the pages of a file as its log has them, and changes to them as one step |
//! | `record`, `tree`, `rewrite` | rows in pages: read, counted, and written anew |
//! | `scrub` | the free list, and the bytes of a page that deleted data leaves behind |
//! | `walk` | all that a table or an index holds, and whether its pages are sound |
//!
//! Nothing here may run while the engine has the same file open: closing any handle of a file ends
//! the locks that the process holds on it.

use std::fs::File;
use std::os::unix::fs::FileExt;

use crate::error::{Error, Result};

pub(crate) mod facts;
pub(crate) mod log;
pub(crate) mod pages;
pub(crate) mod record;
pub(crate) mod rewrite;
pub(crate) mod scrub;
pub(crate) mod tree;
pub(crate) mod walk;

pub(crate) use pages::Pages;
pub(crate) use record::Record;

pub(crate) const HEADER_BYTES: usize = 100;
/// The schema table's b-tree begins on the first page.
pub(crate) const SCHEMA_ROOT: u32 = 1;
const MAGIC: &[u8; 16] = b"SQLite format 3\0";

/// The header's fields, as far as they matter here.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Header {
    /// Bytes of a page.
    pub page_bytes: u32,
    /// 1 rollback journal, 2 write-ahead log.
    pub write_version: u8,
    /// The same for readers.
    pub read_version: u8,
    /// Bytes at the end of each page that belong to an extension.
    pub reserved_bytes: u8,
    /// 0 or 1 UTF-8, 2 and 3 UTF-16.
    pub encoding: u32,
    /// Pages are moved when others are freed.
    pub auto_vacuum: bool,
    /// 4 since 2005 or so; older ones store descending indexes and booleans differently.
    pub schema_format: u32,
}

/// A row of the schema table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SchemaRow {
    /// `table`, `index`, `view`, `trigger`.
    pub kind: String,
    /// The object's name.
    pub name: String,
    /// The table it belongs to.
    pub table: String,
    /// Its CREATE statement; automatic indexes have none.
    pub sql: Option<String>,
}

impl Header {
    /// Reads the header. `None` for an empty file, which is an empty database.
    pub fn read(file: &File) -> Result<Option<Self>> {
        if file.metadata()?.len() == 0 {
            return Ok(None);
        }
        let mut bytes = [0; HEADER_BYTES];
        file.read_exact_at(&mut bytes, 0)
            .map_err(|_| Error::Corrupt("shorter than the header of a SQLite file".into()))?;
        Self::parse(&bytes).map(Some)
    }

    /// From the first bytes of the first page.
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self> {
        let bytes = slice(bytes, 0, HEADER_BYTES)?;
        if &bytes[..16] != MAGIC {
            return Err(Error::Corrupt(
                "it does not begin like a SQLite file".into(),
            ));
        }
        let page_bytes = match u16::from_be_bytes([bytes[16], bytes[17]]) {
            1 => 65_536,
            size => u32::from(size),
        };
        if !page_bytes.is_power_of_two() || page_bytes < 512 {
            return Err(Error::Corrupt(format!("a page size of {page_bytes}")));
        }
        Ok(Self {
            page_bytes,
            write_version: bytes[18],
            read_version: bytes[19],
            reserved_bytes: bytes[20],
            encoding: be_u32(bytes, 56)?,
            auto_vacuum: be_u32(bytes, 52)? != 0,
            schema_format: be_u32(bytes, 44)?,
        })
    }

    /// Bytes of a page that hold rows.
    pub(crate) fn usable_bytes(&self) -> usize {
        self.page_bytes as usize - usize::from(self.reserved_bytes)
    }
}

/// Reads the schema table of a file.
pub fn schema_rows(file: &File, header: &Header) -> Result<Vec<SchemaRow>> {
    let pages = Pages::of_file(file.try_clone()?, header)?;
    let stored = tree::rows(&pages, SCHEMA_ROOT)?;
    let row = |(_, record): &tree::Row| match header.encoding {
        2 => schema_row_by(record, |r, at| r.utf16_text(at, u16::from_le_bytes)),
        3 => schema_row_by(record, |r, at| r.utf16_text(at, u16::from_be_bytes)),
        _ => schema_row(record),
    };
    stored.iter().map(row).collect()
}

/// A row of the schema table from its record.
pub(crate) fn schema_row(record: &[u8]) -> Result<SchemaRow> {
    schema_row_by(record, |record, at| record.text(at))
}

fn schema_row_by(
    record: &[u8],
    text: fn(&Record<'_>, usize) -> Option<String>,
) -> Result<SchemaRow> {
    let record = Record::parse(record)?;
    let text = |column| text(&record, column);
    Ok(SchemaRow {
        kind: text(0).ok_or_else(malformed)?,
        name: text(1).ok_or_else(malformed)?,
        table: text(2).ok_or_else(malformed)?,
        sql: text(4),
    })
}

#[inline]
pub(crate) fn be_u16(bytes: &[u8], at: usize) -> Result<u16> {
    let field = slice(bytes, at, 2)?;
    Ok(u16::from_be_bytes([field[0], field[1]]))
}

#[inline]
pub(crate) fn be_u32(bytes: &[u8], at: usize) -> Result<u32> {
    let field = slice(bytes, at, 4)?;
    Ok(u32::from_be_bytes([field[0], field[1], field[2], field[3]]))
}

#[inline]
pub(crate) fn slice(bytes: &[u8], at: usize, count: usize) -> Result<&[u8]> {
    at.checked_add(count)
        .and_then(|end| bytes.get(at..end))
        .ok_or_else(malformed)
}

pub(crate) fn malformed() -> Error {
    Error::Corrupt("a table is malformed".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn made_by_sqlite(sql: &str) -> (tempfile::TempDir, File, Header) {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("file.db");
        let sqlite = rusqlite::Connection::open(&path).expect("a file");
        sqlite.execute_batch(sql).expect("statements");
        drop(sqlite);
        let file = File::open(&path).expect("the file");
        let header = Header::read(&file).expect("a header").expect("not empty");
        (dir, file, header)
    }

    #[test]
    fn the_schema_of_a_large_file_is_read_as_sqlite_shows_it() {
        for page_bytes in [512, 4096, 65_536] {
            let mut sql = format!("PRAGMA page_size = {page_bytes}; BEGIN;");
            for table in 0..300 {
                let columns: Vec<String> =
                    (0..table % 97).map(|c| format!(", c{c} TEXT")).collect();
                sql += &format!("CREATE TABLE t{table} (id INTEGER PRIMARY KEY, u UNIQUE");
                sql += &columns.concat();
                sql += ");";
            }
            sql += "COMMIT";
            let (dir, file, header) = made_by_sqlite(&sql);
            assert_eq!(header.page_bytes, page_bytes);
            let rows = schema_rows(&file, &header).expect("the schema");
            let sqlite = rusqlite::Connection::open(dir.path().join("file.db")).expect("it");
            let mut statement = sqlite
                .prepare("SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY rowid")
                .expect("a query");
            let expected: Vec<SchemaRow> = statement
                .query_map([], |row| {
                    Ok(SchemaRow {
                        kind: row.get(0)?,
                        name: row.get(1)?,
                        table: row.get(2)?,
                        sql: row.get(3)?,
                    })
                })
                .expect("rows")
                .map(|row| row.expect("a row"))
                .collect();
            assert_eq!(expected.len(), 600);
            assert_eq!(rows, expected);
        }
    }

    #[test]
    fn the_header_tells_what_the_engine_cannot_keep() {
        let (_dir, _file, header) = made_by_sqlite(
            "PRAGMA auto_vacuum = FULL; PRAGMA encoding = 'UTF-16be'; CREATE TABLE t (v)",
        );
        assert!(header.auto_vacuum);
        assert_eq!(header.encoding, 3);
        assert_eq!((header.write_version, header.schema_format), (1, 4));
    }

    #[test]
    fn damage_is_an_error_and_never_a_panic_or_an_endless_walk() {
        let (dir, _file, header) = made_by_sqlite(
            "PRAGMA page_size = 512; CREATE TABLE a (x); CREATE TABLE b (y); CREATE TABLE c (z);
             CREATE TABLE d (z); CREATE TABLE e (z); CREATE TABLE f (z); CREATE TABLE g (z)",
        );
        let path = dir.path().join("file.db");
        let healthy = std::fs::read(&path).expect("the bytes");
        let file = File::options().read(true).write(true).open(&path);
        let file = file.expect("the file");
        for at in 100..healthy.len().min(1500) {
            for value in [0, 0x05, 0xff] {
                file.write_all_at(&[value], at as u64).expect("damaged");
                drop(schema_rows(&file, &header));
            }
            file.write_all_at(&healthy[at..=at], at as u64)
                .expect("mended");
        }
        assert_eq!(schema_rows(&file, &header).expect("the schema").len(), 7);
    }
}
