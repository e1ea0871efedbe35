//! Reads the trees of a database page by page, and sums up what each index should hold.

use crate::adapter::Connection;
use crate::checks::index_check::{Fields, Index, Sum};
use crate::error::{Error, Result};
use crate::schema::{Rules, TableShape};
use crate::sqlite_file::walk::{Seen, each_cell};
use crate::sqlite_file::{Pages, SCHEMA_ROOT, malformed};
use crate::value::ValueRef;

/// A table with its indexes, as the engine uses them.
pub(crate) struct Table {
    /// Its name.
    pub name: String,
    /// It asks more of its rows than is looked at here.
    pub has_more_rules: bool,
    pub root: u32,
    rowid_column: Option<usize>,
    not_null: Vec<usize>,
    pub indexes: Vec<Index>,
}

/// What is in a table or an index.
#[derive(Default)]
pub(super) struct Read {
    pub rows: u64,
    /// Of a table: what should be in each index, if its rows say it. Of an index: what is in it.
    pub sums: Vec<Option<Sum>>,
}

/// All tables of a database, the internal ones included.
pub(crate) fn tables(connection: &mut Connection) -> Result<Vec<Table>> {
    let sql = "SELECT name, rootpage, sql FROM sqlite_schema WHERE type = 'table' AND rootpage > 0";
    let mut tables = Vec::new();
    for row in connection.query_all(sql, &[])? {
        let (name, sql) = (row[0].as_text(), row[2].as_text().unwrap_or_default());
        let shape = TableShape {
            name: name.unwrap_or_default().to_owned(),
            ..TableShape::parse(sql)?
        };
        let rules = Rules::parse(sql)?;
        let root = row[1]
            .as_integer()
            .and_then(|root| u32::try_from(root).ok());
        tables.push(Table {
            root: root.ok_or_else(malformed)?,
            rowid_column: shape.integer_primary_key,
            not_null: rules.not_null,
            has_more_rules: rules.are_more,
            indexes: Index::of(connection, &shape)?,
            name: shape.name,
        });
    }
    Ok(tables)
}

/// Reads the schema and the free list.
pub(crate) fn read_rest(pages: &Pages, seen: &Seen<'_>) -> Result<()> {
    each_cell(pages, seen, (SCHEMA_ROOT, false), |_| Ok(()))?;
    let free = pages.free_pages()?;
    if free.len() != pages.free_count()? as usize {
        return Err(malformed());
    }
    for page in free {
        seen.claim(page)?;
    }
    Ok(())
}

pub(super) fn read_table(
    pages: &Pages,
    seen: &Seen<'_>,
    table: &Table,
    check: impl Fn(&Fields) -> Result<()>,
) -> Result<Read> {
    let mut read = Read {
        rows: 0,
        sums: vec![Some(Sum::default()); table.indexes.len()],
    };
    let (mut fields, mut hashed) = (Fields::default(), Vec::new());
    each_cell(pages, seen, (table.root, false), |(rowid, record)| {
        read.rows += 1;
        let Some(record) = record else {
            read.sums.fill(None);
            return Ok(());
        };
        fields.read(record)?;
        check(&fields)?;
        for (index, slot) in table.indexes.iter().zip(&mut read.sums) {
            let row = (rowid, &fields);
            if let Some(sum) = slot
                && !index.add_row(sum, row, table.rowid_column, &mut hashed)
            {
                *slot = None;
            }
        }
        Ok(())
    })?;
    Ok(read)
}

/// The engine reads no text that is not UTF-8.
pub(super) fn check_row(table: &Table, fields: &Fields) -> Result<()> {
    let is_text = |value| match value {
        ValueRef::Text(text) => std::str::from_utf8(text).is_ok(),
        _ => true,
    };
    if !fields.values().all(is_text) {
        return Err(Error::Corrupt("text that is not UTF-8".to_owned()));
    }
    let columns = table
        .not_null
        .iter()
        .filter(|c| Some(**c) != table.rowid_column);
    let mut values = columns.map(|column| fields.get(*column));
    match values.any(|value| matches!(value, Some(ValueRef::Null))) {
        true => Err(Error::Corrupt("NULL in a NOT NULL column".to_owned())),
        false => Ok(()),
    }
}

pub(super) fn not_fitting(index: &Index) -> String {
    format!("index {} does not match its table", index.name)
}
