//! The listings that tell of one table, with what its declared text says in place of the engine's print.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use turso_parser::ast::{
    ColumnConstraint, CreateTableBody, ForeignKeyClause, RefAct, RefArg, Stmt, TableConstraint,
};

use super::parse_one;
use super::rules::words;
use super::texts::{self, WrittenTypes};
use crate::adapter::Inside;
use crate::ddl::fold;
use crate::error::Result;
use crate::names;
use crate::stored_text::layout::{self, Storage, reported_type};
use crate::value::Value;

/// Places in a row of `table_info` and `table_xinfo`.
const NAME: usize = 1;
const TYPE: usize = 2;
const DEFAULT: usize = 4;
const HIDDEN: usize = 6;

/// What `table_xinfo` has in that place for a STORED column.
const STORED: i64 = 3;

/// Corrects the types and defaults in the engine's rows about a table or view.
pub(super) fn as_declared(inside: &mut Inside, table: &str, rows: &mut [Vec<Value>]) -> Result<()> {
    if let Some(text) = table_text(inside, table)? {
        let mut columns = layout::columns(&text).into_iter();
        for row in rows {
            let name = row[NAME].as_text().unwrap_or_default();
            let Some(column) = columns.find(|column| names::same(&column.name, name)) else {
                break;
            };
            row[TYPE] = reported_type(column.written_type).into();
            row[DEFAULT] = column.default.map_or(Value::Null, Value::from);
            if let (Storage::Stored(_), Some(hidden)) = (column.storage, row.get_mut(HIDDEN)) {
                *hidden = STORED.into();
            }
        }
        return Ok(());
    }
    let mut types: HashMap<String, Vec<String>> = HashMap::new();
    for (row, origin) in rows.iter_mut().zip(inside.origins_of_view(table)) {
        let Some((table, at)) = origin else {
            continue;
        };
        let types = match types.entry(table) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let read = WrittenTypes::read(inside, new.key())?;
                new.insert(read.0)
            }
        };
        match types.get(at).map(String::as_str) {
            // SQLite names the affinity of a view's column that has no type.
            Some("") => row[TYPE] = "BLOB".into(),
            Some(written) => row[TYPE] = reported_type(written).into(),
            None => {}
        }
    }
    Ok(())
}

/// The rows of `foreign_key_list`. SQLite counts the keys from the last in the text to the first.
pub(super) fn foreign_keys(inside: &mut Inside, table: &str) -> Result<Vec<Vec<Value>>> {
    let Some(text) = table_text(inside, table)? else {
        return Ok(Vec::new());
    };
    let own = inside.columns_of(table);
    let mut rows = Vec::new();
    for (id, (columns, clause)) in (0..).zip(references(&text)?.into_iter().rev()) {
        let parents = inside.columns_of(clause.tbl_name.as_str());
        let (on_update, on_delete) = actions(&clause);
        let mut named = clause.columns.iter();
        for (seq, from) in (0..).zip(&columns) {
            let to = named.next().map(|to| to.col_name.as_str());
            // A name in lower case may be what the engine's print made of it.
            let to = to.map(|to| match fold(to) == to {
                true => spelled(&parents, to),
                false => to,
            });
            rows.push(vec![
                Value::Integer(id),
                Value::Integer(seq),
                clause.tbl_name.as_str().into(),
                spelled(&own, from).into(),
                to.map_or(Value::Null, Value::from),
                words(on_update).into(),
                words(on_delete).into(),
                "NONE".into(),
            ]);
        }
    }
    Ok(rows)
}

fn table_text(inside: &mut Inside, table: &str) -> Result<Option<String>> {
    match inside.stored_table(table)? {
        Some(stored) => texts::shown(inside, "table", table, &stored).map(Some),
        None => Ok(None),
    }
}

/// The foreign keys of a CREATE TABLE with their own columns, in the order of the text.
fn references(sql: &str) -> Result<Vec<(Vec<String>, ForeignKeyClause)>> {
    let mut found = Vec::new();
    let Stmt::CreateTable {
        body:
            CreateTableBody::ColumnsAndConstraints {
                columns,
                constraints,
                ..
            },
        ..
    } = parse_one(sql)?
    else {
        return Ok(found);
    };
    for column in columns {
        for named in column.constraints {
            if let ColumnConstraint::ForeignKey { clause, .. } = named.constraint {
                found.push((vec![column.col_name.as_str().to_owned()], clause));
            }
        }
    }
    for named in constraints {
        if let TableConstraint::ForeignKey {
            columns, clause, ..
        } = named.constraint
        {
            let names = columns.iter().map(|c| c.col_name.as_str().to_owned());
            found.push((names.collect(), clause));
        }
    }
    Ok(found)
}

/// ON UPDATE and ON DELETE.
fn actions(clause: &ForeignKeyClause) -> (RefAct, RefAct) {
    let (mut on_update, mut on_delete) = (RefAct::NoAction, RefAct::NoAction);
    for said in &clause.args {
        match said {
            RefArg::OnUpdate(action) => on_update = *action,
            RefArg::OnDelete(action) => on_delete = *action,
            RefArg::OnInsert(_) | RefArg::Match(_) => {}
        }
    }
    (on_update, on_delete)
}

fn spelled<'n>(columns: &'n [String], name: &'n str) -> &'n str {
    let found = columns.iter().find(|column| names::same(column, name));
    found.map_or(name, String::as_str)
}
