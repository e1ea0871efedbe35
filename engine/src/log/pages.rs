//! The log in bounded pages, and the tables that it names: what a change feed reads.
//!
//! A [batch](crate::batch) must reach the head in one view. A reader of pages takes a new view for each page, so it
//! never delays a checkpoint, and reads the rows as they are in that view.

use std::collections::BTreeSet;

use turso_parser::ast::{AlterTableBody, Stmt};

use crate::adapter::Reads;
use crate::change::{Seq, Touched};
use crate::codec;
use crate::ddl::{fold, parse_one};
use crate::error::{Error, Result};
use crate::log::view::ReadView;
use crate::log::{COMMIT_RECORD, Keys};
use crate::names;
use crate::schema::objects::Objects;
use crate::schema::{TableShape, declared, texts};
use crate::value::ValueRef;

impl ReadView<'_> {
    /// The keys logged in (from, to], under the names that their tables had then. A replica logs the keys of a whole
    /// batch at its end: they are in the page that holds that end.
    pub fn touched(&mut self, from: Seq, to: Seq) -> Result<Touched> {
        touched(self, from, to)
    }

    /// The folded names of the tables that were created, altered, renamed, cleared or dropped after `from`.
    pub fn redefined(&mut self, from: Seq) -> Result<BTreeSet<String>> {
        redefined(self, from)
    }

    /// The shape of a table under its declared name; `None` when there is no such table.
    pub fn declared_shape(&mut self, table: &str) -> Result<Option<TableShape>> {
        let shape = self.with(|connection| Objects::of(connection)?.shape(table))?;
        let Some(mut shape) = shape else {
            return Ok(None);
        };
        if let Some(name) = declared::Names::of(self, [("table", table)])?
            .tables
            .remove(table)
        {
            shape.name = name;
        }
        Ok(Some(shape))
    }

    /// The CREATE TABLE statement that clients see; `None` when there is no such table.
    pub fn declared_text(&mut self, table: &str) -> Result<Option<String>> {
        let stored = texts::stored(self, "table", table)?;
        let shown = stored.map(|stored| texts::shown(self, "table", table, &stored));
        shown.transpose()
    }
}

/// See [`ReadView::touched`].
pub(super) fn touched(source: &mut impl Reads, from: Seq, to: Seq) -> Result<Touched> {
    let ends = [from.to_sql().into(), to.to_sql().into()];
    let mut keys = Keys::default();
    let (mut table, mut list) = (String::new(), None);
    let captured = "SELECT change_type, table_name, id FROM turso_cdc \
                    WHERE change_id > ? AND change_id <= ?";
    source.read(captured, &ends, |row| {
        if row.integer(0)? == COMMIT_RECORD {
            return Ok(());
        }
        let name = row.text(1)?;
        if name != table {
            name.clone_into(&mut table);
            list = None;
        }
        if names::is_user(name) {
            let list = *list.get_or_insert_with(|| keys.list(name));
            keys.lists[list].push(row.integer(2)?);
        }
        Ok(())
    })?;
    let packed = format!(
        "SELECT keys FROM {} WHERE to_seq > ? AND to_seq <= ?",
        names::KEYS_TABLE
    );
    source.read(&packed, &ends, |row| {
        let ValueRef::Blob(bytes) = row.get(0) else {
            return Err(Error::Corrupt(format!("no packed keys after {from}")));
        };
        for (name, more) in codec::decode_keys(bytes)? {
            if names::is_user(&name) {
                let list = keys.list(&name);
                keys.lists[list].extend(more);
            }
        }
        Ok(())
    })?;
    Ok(keys.into_touched())
}

/// See [`ReadView::redefined`].
pub(super) fn redefined(source: &mut impl Reads, from: Seq) -> Result<BTreeSet<String>> {
    let sql = format!("SELECT sql FROM {} WHERE id > ?", names::DDL_TABLE);
    let mut tables = BTreeSet::new();
    source.read(&sql, &[from.to_sql().into()], |row| {
        match parse_one(row.text(0)?)? {
            Stmt::CreateTable { tbl_name, .. }
            | Stmt::DropTable { tbl_name, .. }
            | Stmt::Delete { tbl_name, .. } => {
                tables.insert(fold(tbl_name.name.as_str()));
            }
            Stmt::AlterTable(alter) => {
                tables.insert(fold(alter.name.name.as_str()));
                if let AlterTableBody::RenameTo(name) = &alter.body {
                    tables.insert(fold(name.as_str()));
                }
            }
            _ => {}
        }
        Ok(())
    })?;
    Ok(tables)
}
