//! Text that is not UTF-8, found without the engine.
//!
//! The engine cannot open a file whose schema has objections. Its rows are still read here, so that the first
//! report is complete.

use std::fs::File;

use super::Objection;
use super::contents::{CELLS_NAMED_MAX, not_utf8};
use super::original::Copied;
use crate::error::Result;
use crate::names;
use crate::progress::Progress;
use crate::sqlite_file::record::{decode, each_column};
use crate::sqlite_file::walk::{Seen, each_cell};
use crate::sqlite_file::{Pages, Record, SCHEMA_ROOT, schema_row, tree};
use crate::stored_text::layout::{self, Storage};
use crate::value::ValueRef;

/// The first such cells of each table.
pub(super) fn find(copied: &Copied) -> Result<Vec<Objection>> {
    let mut found = Vec::new();
    let Some(header) = copied.header.as_ref().filter(|header| header.encoding <= 1) else {
        return Ok(found);
    };
    let pages = Pages::of_file(File::open(&copied.path)?, header)?;
    let progress = Progress::default();
    let seen = Seen::new(&pages, &progress);
    for (_, record) in tree::rows(&pages, SCHEMA_ROOT)? {
        let row = schema_row(&record)?;
        let root = Record::parse(&record)?.integer(3).unwrap_or(0);
        let root = u32::try_from(root).unwrap_or(0);
        if row.kind != "table" || root == 0 || !names::is_user(&row.name) {
            continue;
        }
        let mut columns = layout::columns(row.sql.as_deref().unwrap_or_default());
        columns.retain(|column| column.storage != Storage::Virtual);
        let limit = found.len() + CELLS_NAMED_MAX;
        // It fails for a table without row ids, whose rows `convert` reads.
        each_cell(&pages, &seen, (root, false), |(rowid, record)| {
            let Some(record) = record else {
                return Ok(());
            };
            let mut columns = columns.iter();
            each_column(record, |serial_type, place| {
                if let (Some(column), ValueRef::Text(text)) =
                    (columns.next(), decode(serial_type, &record[place]))
                    && found.len() < limit
                    && std::str::from_utf8(text).is_err()
                {
                    found.push(not_utf8(&row.name, &column.name, rowid));
                }
                Ok(())
            })
        })
        .ok();
    }
    Ok(found)
}
