//! WITHOUT ROWID tables (ADR 228).
//!
//! Replication identifies rows by their row ids, so such a table is stored with them. Its key is NOT NULL and never the
//! row id itself, and the name of the key's constraint marks it. That name survives ALTER TABLE.

use turso_parser::ast::*;

use super::facts_of::table_facts;
use super::refusals;
use super::schema_facts::{Event, SchemaFacts};
use super::steps::Step;
use crate::error::{Error, Result};
use crate::names;

const MARK: &str = "_tidegate_without_rowid";

/// True for the stored text of such a table.
pub fn is_without_rowid(stored: &str) -> bool {
    stored.contains(MARK)
        && matches!(super::parse(stored), Ok(Stmt::CreateTable { body, .. }) if is_declared(&body))
}

/// True for such a table, as it is declared or stored.
pub(super) fn is_declared(body: &CreateTableBody) -> bool {
    let CreateTableBody::ColumnsAndConstraints {
        columns,
        constraints,
        options,
    } = body
    else {
        return false;
    };
    let of_columns = columns
        .iter()
        .flat_map(|column| &column.constraints)
        .map(|c| &c.name);
    let mut named = of_columns
        .chain(constraints.iter().map(|c| &c.name))
        .flatten();
    options.contains_without_rowid() || named.any(|name| name.as_str() == MARK)
}

/// Gives a CREATE TABLE the form in which it is stored. Says whether that is another one.
pub(super) fn lower(statement: &mut Stmt) -> Result<bool> {
    let Stmt::CreateTable { tbl_name, body, .. } = statement else {
        return Ok(false);
    };
    if !matches!(body, CreateTableBody::ColumnsAndConstraints { options, .. } if options.contains_without_rowid())
    {
        return Ok(false);
    }
    let table = table_facts(tbl_name.name.as_str(), body);
    let CreateTableBody::ColumnsAndConstraints {
        columns,
        constraints,
        options,
    } = body
    else {
        return Ok(false);
    };
    if table.autoincrement {
        return Err(Error::sql(
            "AUTOINCREMENT not allowed on WITHOUT ROWID tables",
        ));
    }
    if table.row_id.is_some() && table.keys.len() > 1 {
        put_key_last(columns, constraints);
    }
    let mark = || Some(Name::exact(MARK.to_owned()));
    let mut key = Vec::new();
    for named in constraints {
        if let TableConstraint::PrimaryKey { columns, .. } = &named.constraint {
            key.extend(
                columns
                    .iter()
                    .filter_map(|c| crate::shape::key_column_name(&c.expr)),
            );
            named.name = mark();
        }
    }
    for column in columns.iter_mut() {
        for named in &mut column.constraints {
            if matches!(named.constraint, ColumnConstraint::PrimaryKey { .. }) {
                key.push(column.col_name.as_str().to_owned());
                named.name = mark();
            }
        }
    }
    if key.is_empty() {
        return Err(Error::sql(format!(
            "PRIMARY KEY missing on table {}",
            table.name
        )));
    }
    for column in columns {
        if key
            .iter()
            .any(|name| names::same(name, column.col_name.as_str()))
        {
            make_key_column(column);
        }
    }
    options.without_rowid_text = None;
    Ok(true)
}

/// SQLite makes the index of a lone INTEGER key after all others. That gives it its number, and decides whose conflict
/// clause applies to a row that violates two keys.
fn put_key_last(columns: &mut [ColumnDefinition], constraints: &mut Vec<NamedTableConstraint>) {
    constraints.sort_by_key(|c| matches!(c.constraint, TableConstraint::PrimaryKey { .. }));
    for column in columns {
        let name = column.col_name.clone();
        column.constraints.retain(|named| {
            let ColumnConstraint::PrimaryKey {
                conflict_clause, ..
            } = named.constraint
            else {
                return true;
            };
            let key = SortedColumn {
                expr: Box::new(Expr::Id(name.clone())),
                order: None,
                nulls: None,
            };
            let constraint = TableConstraint::PrimaryKey {
                columns: vec![key],
                auto_increment: false,
                conflict_clause,
            };
            constraints.push(NamedTableConstraint {
                name: None,
                constraint,
            });
            false
        });
    }
}

fn make_key_column(column: &mut ColumnDefinition) {
    if let Some(declared) = column
        .col_type
        .as_mut()
        .filter(|t| names::same(&t.name, "INTEGER"))
    {
        declared.name = "INT".into();
    }
    let constraints = &mut column.constraints;
    constraints.retain(|c| {
        !matches!(
            c.constraint,
            ColumnConstraint::NotNull { nullable: true, .. }
        )
    });
    if !constraints
        .iter()
        .any(|c| matches!(c.constraint, ColumnConstraint::NotNull { .. }))
    {
        let constraint = ColumnConstraint::NotNull {
            nullable: false,
            conflict_clause: None,
        };
        constraints.insert(
            0,
            NamedColumnConstraint {
                name: None,
                constraint,
            },
        );
    }
}

/// Refuses an insert into such a table by a statement whose triggers ask for `last_insert_rowid()`.
pub(super) fn check_beside_session_values(step: &Step<'_>, facts: &SchemaFacts) -> Result<()> {
    match facts.table(&step.table) {
        Some(table) if table.is_without_rowid && step.event == Event::Insert => {
            Err(refusals::WITHOUT_ROWID.refuse(&table.name))
        }
        _ => Ok(()),
    }
}
