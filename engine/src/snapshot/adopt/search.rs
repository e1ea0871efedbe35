//! The FTS5 tables of a file that is imported. Their shadow tables are kept as they are, unless reals have other words there.

use std::path::Path;

use super::{Objection, Report};
use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::names;
use crate::schema::texts;
use crate::search;
use crate::sqlite_file::{Pages, SCHEMA_ROOT, rewrite, schema_row, tree};
use crate::statement_gate::SchemaFacts;
use crate::statement_gate::search::SearchTable;

/// Puts a stand-in in the place of each FTS5 table, before the engine sees the copy. What cannot be read, or is
/// refused, stays and becomes an objection later.
pub(super) fn put_stand_ins(copy: &Path) -> Result<()> {
    let Ok(mut pages) = Pages::open(copy) else {
        return Ok(());
    };
    let (mut rows, mut has_changed) = (tree::rows(&pages, SCHEMA_ROOT).unwrap_or_default(), false);
    for (_, record) in &mut rows {
        let Ok(row) = schema_row(record) else {
            return Ok(());
        };
        let is_virtual =
            row.kind == "table" && rewrite::root_of(record).is_ok_and(|root| root == 0);
        let declared = row.sql.filter(|_| is_virtual);
        if let Some(Ok(stand_in)) = declared.map(|sql| SearchTable::stand_in(&sql)) {
            *record = rewrite::table_record(&row.name, rewrite::new_root(&mut pages)?, &stand_in);
            has_changed = true;
        }
    }
    if !has_changed {
        return Ok(());
    }
    rewrite::replace(&mut pages, SCHEMA_ROOT, &rows)?;
    pages.commit()?;
    Pages::open(copy)?.settle()
}

/// The FTS5 tables that lack a shadow table, by the names and texts of all objects.
pub(super) fn objections(texts: &[(String, String)]) -> Vec<Objection> {
    let tables = texts
        .iter()
        .filter_map(|(_, sql)| SearchTable::of_text(sql));
    let is_missing = |shadow: &String| !texts.iter().any(|(name, _)| names::same(name, shadow));
    let objection = |table: SearchTable| {
        let missing = table.shadows().map(|s| table.shadow(s)).find(is_missing)?;
        Some(Objection {
            object: table.name,
            reason: "corrupt",
            message: format!(
                "its shadow table {missing} is missing; create the FTS5 table again with sqlite3"
            ),
        })
    };
    tables.filter_map(objection).collect()
}

/// Adds what else an FTS5 table is stored as, and builds the indexes of MySQL's FULLTEXT keys.
pub(super) fn complete(connection: &mut Connection, report: &mut Report) -> Result<()> {
    let facts = SchemaFacts::read(connection)?;
    for table in facts.search_tables() {
        let checked = search::queue::check_settings(connection, table)
            .and_then(|()| connection.in_transaction(|it| search::checks::adopt_reals(it, table)));
        if let Err(error) = checked {
            report.objections.push(objection(&table.name, error)?);
        }
    }
    let adopt = |connection: &mut Connection| {
        if facts.search_tables().next().is_some() {
            search::schema::adopt(connection, &facts, texts::run)?;
        }
        search::words::settle(
            connection,
            &facts,
            texts::run,
            search::words::Making::Stamped,
        )
    };
    if let Err(error) = connection.in_transaction(adopt) {
        report.objections.push(objection("the schema", error)?);
    }
    Ok(())
}

fn objection(object: &str, error: Error) -> Result<Objection> {
    match error {
        Error::Sql { message, .. } | Error::Refused { message, .. } => Ok(Objection {
            object: object.to_owned(),
            reason: "virtual_table",
            message,
        }),
        other => Err(other),
    }
}
