//! Objects of a file that are stored differently here: WITHOUT ROWID tables, tables with generated columns, and
//! INSTEAD OF triggers.
//!
//! They are taken out of the schema table of the closed file, with the indexes and triggers of those tables, and are
//! created again as if a client had sent them. The rows are read from the old b-trees, which the engine does not know
//! of and so leaves alone. At the end those pages are freed.

mod rows;

use std::fs::File;
use std::path::Path;

use turso_parser::ast::{Stmt, TriggerTime};

use super::original::Copied;
use super::{Objection, TableCount, bad_text, is_about_the_file};
use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::names;
use crate::progress::Progress;
use crate::schema::{parse_one, texts};
use crate::sqlite_file::walk::{Seen, each_cell};
use crate::sqlite_file::{
    Pages, Record, SCHEMA_ROOT, SchemaRow, malformed, rewrite, schema_row, tree,
};
use crate::statement_gate::{self, Limits, SchemaFacts, generated_column};
use crate::store::Store;
use crate::threads::view_tables;

/// A row that was taken out of the schema table.
struct Aside {
    row: SchemaRow,
    root: u32,
}

/// Converts the closed copy in `dir`, and corrects the counts of its tables. Gives what stands in the way.
pub(super) fn convert(
    dir: &Path,
    copied: &Copied,
    counts: &mut [TableCount],
) -> Result<Vec<Objection>> {
    let Some(header) = &copied.header else {
        return Ok(Vec::new());
    };
    let (mut aside, kept) = sort(&copied.path)?;
    if aside.is_empty() {
        return Ok(Vec::new());
    }
    let mut objections = bad_text::find(copied)?;
    if !objections.is_empty() {
        return Ok(objections);
    }
    let old = Pages::of_file(File::open(&copied.path)?, header)?;
    edit(&copied.path, |pages| {
        rewrite::replace(pages, SCHEMA_ROOT, &kept)
    })?;
    let progress = Progress::default();
    let seen = Seen::new(&old, &progress);
    let store = Store::open(dir)?;
    let mut connection = store.internal()?;
    // Triggers keep their order.
    aside.sort_by_key(|object| ["table", "index"].map(|kind| object.row.kind != kind));
    for Aside { row, root } in &aside {
        let mut make = || {
            row.sql
                .iter()
                .try_for_each(|sql| create(&mut connection, sql))?;
            match (row.kind.as_str(), &row.sql) {
                ("table", Some(sql)) => {
                    let copied = rows::copy(&mut connection, sql, (&old, &seen, *root))?;
                    let count = counts.iter_mut().find(|count| count.name == row.name);
                    count.ok_or_else(malformed).map(|count| count.rows = copied)
                }
                ("index", _) => each_cell(&old, &seen, (*root, true), |_| Ok(())),
                _ => Ok(()),
            }
        };
        let has_table = objections
            .iter()
            .all(|o| !names::same(&o.object, &row.table));
        if let Some(Err(error)) = has_table.then(&mut make) {
            objections.push(objection(&row.name, error)?);
        }
    }
    drop(connection);
    store.close()?;
    if objections.is_empty() {
        // A page that cannot be claimed belongs to one of the old trees.
        let mut unused = (1..=old.page_count())
            .filter(|page| *page != old.lock_page() && seen.claim(*page).is_err());
        edit(&copied.path, |pages| {
            unused.try_for_each(|page| pages.free(page))
        })?;
    }
    Ok(objections)
}

/// The rows of the schema table that have to be created again, and the others.
fn sort(path: &Path) -> Result<(Vec<Aside>, Vec<tree::Row>)> {
    let all = tree::rows(&Pages::open(path)?, SCHEMA_ROOT)?;
    let (mut tables, mut has_view_triggers) = (Vec::new(), false);
    for (_, record) in &all {
        let row = schema_row(record)?;
        match row.sql.as_deref().map(parse_one) {
            Some(Ok(Stmt::CreateTrigger { time, .. })) => {
                has_view_triggers |= time == Some(TriggerTime::InsteadOf)
            }
            Some(Ok(table)) if generated_column(&table).is_some() || rows::is_clustered(&table) => {
                tables.push(row.name)
            }
            _ => {}
        }
    }
    let (mut aside, mut kept) = (Vec::new(), Vec::new());
    for (rowid, record) in all {
        let row = schema_row(&record)?;
        // Any trigger may write to a view.
        if (has_view_triggers && row.kind == "trigger")
            || tables.iter().any(|table| names::same(table, &row.table))
        {
            let root = Record::parse(&record)?.integer(3).unwrap_or(0);
            aside.push(Aside {
                row,
                root: u32::try_from(root).map_err(|_| malformed())?,
            });
        } else {
            kept.push((rowid, record));
        }
    }
    Ok((aside, kept))
}

fn create(connection: &mut Connection, sql: &str) -> Result<()> {
    let facts = SchemaFacts::read(connection)?;
    let stored = statement_gate::inspect(sql, &facts, &Limits::default())?.sql;
    let statement = parse_one(&stored)?;
    connection.in_transaction(|connection| {
        view_tables::around(connection, (&facts, &statement), texts::run, |c| {
            texts::run(c, &stored)
        })
    })
}

fn edit(path: &Path, change: impl FnOnce(&mut Pages) -> Result<()>) -> Result<()> {
    let mut pages = Pages::open(path)?;
    change(&mut pages)?;
    pages.commit()?;
    Pages::open(path)?.settle()
}

/// An error that is not about the file stays an error.
fn objection(object: &str, error: Error) -> Result<Objection> {
    let reason = match &error {
        Error::Refused { reason, .. } => reason,
        Error::TransactionGone { .. } => "unreadable",
        other if is_about_the_file(other) => "unreadable",
        _ => return Err(error),
    };
    Ok(Objection {
        object: object.to_owned(),
        reason,
        message: error.to_string(),
    })
}
