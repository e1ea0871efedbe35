//! Indexes compared with their tables by reading either once.
//!
//! The engine's own check looks up every row in every index: as many jumps through the file as there
//! are rows, which is slower than a disk by far. Here the rows of a table and the entries of an index
//! are each summed up in the order in which they lie. The sums are over hashes of what an entry
//! holds, so they agree exactly when the entries do, whatever the order; that the entries ascend is
//! looked at on the way, because an index out of order finds nothing.
//!
//! What the rows of a table should have in an index is read from their records. Where it takes more than
//! that (expressions, generated columns, conditions, defaults of columns that were added later) the engine is asked, with
//! [`Index::ask`].

use std::cmp::Ordering;
use std::ops::Range;

use turso_parser::ast::Stmt;
use xxhash_rust::xxh3::xxh3_128;

use crate::adapter::Connection;
use crate::collation::Collation;
use crate::error::{Error, Result};
use crate::log::meta;
use crate::names;
use crate::schema::{TableShape, parse_one};
use crate::sqlite_file::record::{decode, each_column};
use crate::sqlite_file::walk::{Seen, each_cell};
use crate::sqlite_file::{Pages, malformed};
use crate::value::{Value, ValueRef};

/// Integers up to here are doubles too, and may be stored as either.
const EXACT_MAX: u64 = 1 << 53;

/// An index, as the engine uses it.
pub(crate) struct Index {
    pub name: String,
    pub root: u32,
    /// Its stored text. The index of a table's own constraint has none.
    pub sql: Option<String>,
    is_unique: bool,
    /// It was rebuilt with equal keys, and waits to be replaced (ADR 312).
    has_collisions: bool,
    keys: Vec<Key>,
    /// What gives the entries, for the engine.
    query: String,
    /// The columns of a row are the entry.
    is_plain: bool,
}

struct Key {
    /// Name of the table's column; none for an expression.
    name: Option<String>,
    /// Place in the table's record; none for an expression or a generated column.
    column: Option<usize>,
    descending: bool,
    collation: Collation,
}

/// Entries of an index, in any order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Sum {
    entries: u64,
    hashes: u128,
}

/// A record, with the places of its columns.
#[derive(Default)]
pub(crate) struct Fields {
    record: Vec<u8>,
    places: Vec<(u64, Range<usize>)>,
}

/// Reads the entries of an index, which come in order.
struct Entries<'i> {
    index: &'i Index,
    sum: Sum,
    before: Fields,
    next: Fields,
    hashed: Vec<u8>,
}

impl Index {
    /// The indexes of a table.
    pub fn of(connection: &mut Connection, shape: &TableShape) -> Result<Vec<Self>> {
        let sql =
            "SELECT name, rootpage, sql FROM sqlite_schema WHERE type = 'index' AND tbl_name = ?";
        let stored = connection.query_all(sql, &[shape.name.as_str().into()])?;
        if stored.is_empty() {
            return Ok(Vec::new());
        }
        let list = format!("PRAGMA index_list({})", shape.quoted_name());
        let mut unique = Vec::new();
        connection.query(&list, &[], |row| {
            if row.integer(2)? != 0 {
                unique.push(row.text(1)?.to_owned());
            }
            Ok(())
        })?;
        let colliding = match connection.has_column(names::META_TABLE, "key") {
            true if !unique.is_empty() => meta::colliding(connection)?,
            _ => Vec::new(),
        };
        let mut indexes = Vec::with_capacity(stored.len());
        for row in stored {
            let [name, root, sql] = row.as_slice() else {
                continue;
            };
            let name = name.as_text().unwrap_or_default().to_owned();
            let root = root.as_integer().and_then(|root| u32::try_from(root).ok());
            let keys = keys(connection, shape, &name)?;
            let (query, is_plain) = query(shape, sql.as_text(), &keys)?;
            indexes.push(Self {
                root: root.unwrap_or(0),
                sql: sql.as_text().map(str::to_owned),
                is_unique: unique.contains(&name),
                has_collisions: colliding.contains(&name),
                query,
                is_plain,
                keys,
                name,
            });
        }
        Ok(indexes)
    }

    /// Takes another text, with the same number and order of keys.
    pub fn redefine(&mut self, shape: &TableShape, sql: String) -> Result<()> {
        (self.query, self.is_plain) = query(shape, Some(&sql), &self.keys)?;
        self.sql = Some(sql);
        Ok(())
    }

    /// Adds the entry that a row should have to `sum`. False when the record does not say it.
    #[inline]
    pub fn add_row(
        &self,
        sum: &mut Sum,
        row: (i64, &Fields),
        rowid_column: Option<usize>,
        hashed: &mut Vec<u8>,
    ) -> bool {
        if !self.is_plain {
            return false;
        }
        let (rowid, fields) = (ValueRef::Integer(row.0), row.1);
        hashed.clear();
        for key in &self.keys {
            let Some(column) = key.column else {
                return false;
            };
            match fields.get(column) {
                _ if rowid_column == Some(column) => put(hashed, rowid),
                Some(value) => put(hashed, value),
                None => return false,
            }
        }
        put(hashed, rowid);
        sum.add(hashed);
        true
    }

    /// The entries that the engine says there should be.
    pub fn ask(&self, connection: &mut Connection) -> Result<Sum> {
        let (mut sum, mut hashed) = (Sum::default(), Vec::new());
        connection.query(&self.query, &[], |row| {
            hashed.clear();
            row.values().for_each(|value| put(&mut hashed, value));
            sum.add(&hashed);
            Ok(())
        })?;
        Ok(sum)
    }

    /// The entries that a closed database has.
    pub fn read(&self, pages: &Pages, seen: &Seen<'_>) -> Result<Sum> {
        let mut entries = Entries::of(self);
        each_cell(pages, seen, (self.root, true), |(_, record)| {
            entries.add(record.ok_or_else(malformed)?)
        })?;
        Ok(entries.sum())
    }

    /// Up to `most` rows that a unique index could not hold: the id of the first row with the same key, and their own.
    pub fn duplicates(&self, connection: &mut Connection, most: usize) -> Result<Vec<(i64, i64)>> {
        let mut pairs = Vec::new();
        if !self.is_unique {
            return Ok(pairs);
        }
        let places = Vec::from_iter((0..=self.keys.len()).map(|at| format!("c{at}")));
        let sorted = self
            .keys
            .iter()
            .zip(&places)
            .map(|(key, place)| match key.collation {
                Collation::Binary => format!("{place} COLLATE BINARY, "),
                Collation::NoCase => format!("{place} COLLATE NOCASE, "),
                Collation::RTrim => format!("{place} COLLATE RTRIM, "),
            });
        let sql = format!(
            "WITH _tidegate_entries({}) AS ({}) SELECT * FROM _tidegate_entries ORDER BY {}c{}",
            places.join(", "),
            self.query,
            String::from_iter(sorted),
            self.keys.len()
        );
        let mut first: Option<(Vec<Value>, i64)> = None;
        connection.query(&sql, &[], |row| {
            let id = row.integer(self.keys.len())?;
            let is_equal = |before: &[Value]| {
                let mut keys = self.keys.iter().zip(before).zip(row.values());
                keys.all(|((key, a), b)| !b.is_null() && key.compare(a.as_ref(), b).is_eq())
            };
            match &first {
                Some((key, first)) if is_equal(key) => {
                    pairs.extend((pairs.len() < most).then_some((*first, id)))
                }
                _ => first = Some((row.to_values()?, id)),
            }
            Ok(())
        })?;
        Ok(pairs)
    }

    /// Whether one entry may stand before another. Equal keys are in order of their rows, and a
    /// unique index has none but with a NULL.
    #[inline]
    fn ascends(&self, before: &Fields, after: &Fields) -> bool {
        let mut has_null = false;
        for (at, key) in self.keys.iter().enumerate() {
            let (Some(a), Some(b)) = (before.get(at), after.get(at)) else {
                return false;
            };
            match key.compare(a, b) {
                Ordering::Equal => has_null |= matches!(a, ValueRef::Null),
                order => return order == Ordering::Less,
            }
        }
        let row = |entry: &Fields| entry.get(self.keys.len())?.as_integer();
        let is_next = matches!((row(before), row(after)), (Some(a), Some(b)) if a < b);
        is_next && (!self.is_unique || has_null || self.has_collisions)
    }
}

impl<'i> Entries<'i> {
    /// None yet.
    pub fn of(index: &'i Index) -> Self {
        Self {
            index,
            sum: Sum::default(),
            before: Fields::default(),
            next: Fields::default(),
            hashed: Vec::new(),
        }
    }

    /// The next entry.
    #[inline]
    pub fn add(&mut self, record: &[u8]) -> Result<()> {
        self.next.read(record)?;
        if self.sum.entries > 0 && !self.index.ascends(&self.before, &self.next) {
            let name = &self.index.name;
            return Err(Error::Corrupt(format!("index {name} is out of order")));
        }
        self.hashed.clear();
        for value in self.next.values() {
            put(&mut self.hashed, value);
        }
        self.sum.add(&self.hashed);
        std::mem::swap(&mut self.before, &mut self.next);
        Ok(())
    }

    /// All of them.
    pub fn sum(self) -> Sum {
        self.sum
    }
}

impl Fields {
    /// Takes the place of the record before.
    #[inline]
    pub fn read(&mut self, record: &[u8]) -> Result<()> {
        self.record.clear();
        self.record.extend_from_slice(record);
        self.places.clear();
        each_column(record, |serial_type, place| {
            self.places.push((serial_type, place));
            Ok(())
        })
    }

    /// A column; none where the record is shorter.
    #[inline]
    pub fn get(&self, column: usize) -> Option<ValueRef<'_>> {
        let (serial_type, place) = self.places.get(column)?;
        Some(decode(*serial_type, &self.record[place.clone()]))
    }

    /// All columns.
    #[inline]
    pub fn values(&self) -> impl Iterator<Item = ValueRef<'_>> {
        let places = self.places.iter();
        places.map(|(serial_type, place)| decode(*serial_type, &self.record[place.clone()]))
    }
}

impl Key {
    #[inline]
    fn compare(&self, a: ValueRef<'_>, b: ValueRef<'_>) -> Ordering {
        let order = match (a, b) {
            (ValueRef::Text(a), ValueRef::Text(b)) => self.collation.compare(a, b),
            (ValueRef::Blob(a), ValueRef::Blob(b)) => a.cmp(b),
            (ValueRef::Integer(a), ValueRef::Integer(b)) => a.cmp(&b),
            (ValueRef::Real(a), ValueRef::Real(b)) => a.total_cmp(&b),
            (ValueRef::Integer(a), ValueRef::Real(b)) => compare_mixed(a, b),
            (ValueRef::Real(a), ValueRef::Integer(b)) => compare_mixed(b, a).reverse(),
            (a, b) => class(a).cmp(&class(b)),
        };
        if self.descending {
            order.reverse()
        } else {
            order
        }
    }
}

impl Sum {
    fn add(&mut self, entry: &[u8]) {
        self.entries += 1;
        self.hashes = self.hashes.wrapping_add(xxh3_128(entry));
    }
}

/// A number hashes alike however it is stored: a whole REAL lies in the file as an integer.
#[inline]
fn put(hashed: &mut Vec<u8>, value: ValueRef<'_>) {
    let mut tagged = |tag: u8, bytes: &[u8]| {
        hashed.push(tag);
        hashed.extend_from_slice(bytes);
    };
    match value {
        ValueRef::Null => tagged(0, &[]),
        ValueRef::Integer(i) if i.unsigned_abs() > EXACT_MAX => tagged(1, &i.to_le_bytes()),
        #[expect(
            clippy::cast_precision_loss,
            reason = "it is exact up to the limit above"
        )]
        ValueRef::Integer(i) => tagged(2, &(i as f64).to_le_bytes()),
        #[expect(
            clippy::cast_possible_truncation,
            reason = "compared with what it came from"
        )]
        ValueRef::Real(r) if r.abs() > EXACT_MAX as f64 && (r as i64) as f64 == r => {
            tagged(1, &(r as i64).to_le_bytes());
        }
        ValueRef::Real(r) => tagged(2, &(r + 0.0).to_le_bytes()),
        ValueRef::Text(text) => {
            tagged(3, &(text.len() as u64).to_le_bytes());
            tagged(3, text);
        }
        ValueRef::Blob(blob) => {
            tagged(4, &(blob.len() as u64).to_le_bytes());
            tagged(4, blob);
        }
    }
}

#[expect(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    reason = "as SQLite does"
)]
fn compare_mixed(a: i64, b: f64) -> Ordering {
    match (a as f64).total_cmp(&(b + 0.0)) {
        Ordering::Equal => a.cmp(&(b as i64)),
        order => order,
    }
}

fn class(value: ValueRef<'_>) -> u8 {
    match value {
        ValueRef::Null => 0,
        ValueRef::Integer(_) | ValueRef::Real(_) => 1,
        ValueRef::Text(_) => 2,
        ValueRef::Blob(_) => 3,
    }
}

/// The columns of an index.
fn keys(connection: &mut Connection, shape: &TableShape, index: &str) -> Result<Vec<Key>> {
    let mut keys = Vec::new();
    let sql = format!("PRAGMA index_xinfo({})", names::quote(index));
    connection.query(&sql, &[], |row| {
        if row.integer(5)? == 1 {
            let name = row.get(2).as_text();
            let place = |name| shape.columns.iter().position(|c| names::same(c, name));
            let collation = match row.text(4)? {
                "NOCASE" => Collation::NoCase,
                "RTRIM" => Collation::RTrim,
                _ => Collation::Binary,
            };
            keys.push(Key {
                name: name.map(str::to_owned),
                column: name.and_then(place),
                descending: row.integer(3)? != 0,
                collation,
            });
        }
        Ok(())
    })?;
    Ok(keys)
}

/// What gives the entries of an index, and whether they are columns of every row.
fn query(shape: &TableShape, sql: Option<&str>, keys: &[Key]) -> Result<(String, bool)> {
    let mut filter = String::new();
    let mut values: Vec<String> = Vec::with_capacity(keys.len() + 1);
    match sql.map(parse_one).transpose()? {
        Some(Stmt::CreateIndex {
            columns,
            where_clause,
            ..
        }) => {
            filter = where_clause.map_or(filter, |filter| format!(" WHERE {filter}"));
            values.extend(columns.iter().map(|c| c.expr.to_string()));
        }
        Some(_) => return Err(Error::Corrupt(format!("not a CREATE INDEX: {sql:?}"))),
        None => {
            let columns = keys.iter().filter_map(|key| key.name.as_deref());
            values.extend(columns.map(names::quote));
        }
    }
    values.push(names::quote(&shape.rowid_alias));
    let (values, table) = (values.join(", "), shape.quoted_name());
    let query = format!("SELECT {values} FROM {table} NOT INDEXED{filter}");
    let is_plain = filter.is_empty() && keys.iter().all(|key| key.column.is_some());
    Ok((query, is_plain))
}
