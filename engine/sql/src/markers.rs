//! Constraints and indexes by which the MySQL listener says in plain SQLite what the engine cannot hold (ADR 260).
//!
//! They name columns, so the engine follows renames, and they survive dumps and restored files.

use turso_parser::ast::{
    ColumnConstraint, CreateTableBody, Expr, Literal, NamedTableConstraint, OneSelect, Operator,
    Stmt, TableConstraint,
};

use crate::columns::{column_name, constant};
use crate::ddl::parse_one;
use crate::error::Result;
use crate::names;
use crate::stored_text::layout;

const GENERATED: &str = "mysql_generated_";
const DEFAULT: &str = "'default'";
const PREFIX: &str = "'prefix'";

/// A constraint which says that the first column is computed from the others. `test` is true, or fails.
pub fn generated_sql(number: usize, columns: &[String], test: &str) -> String {
    let columns = Vec::from_iter(columns.iter().map(|name| names::quote(name))).join(", ");
    format!("CONSTRAINT {GENERATED}{number} CHECK ({test} OR 0 IN ({columns}))")
}

/// The columns that [`generated_sql`] was given.
pub fn generated(named: &NamedTableConstraint) -> Option<Vec<String>> {
    let (Some(name), TableConstraint::Check { expr, .. }) = (&named.name, &named.constraint) else {
        return None;
    };
    let Expr::Binary(_, Operator::Or, list) = &**expr else {
        return None;
    };
    match &**list {
        Expr::InList { rhs, .. } if name.as_str().starts_with(GENERATED) && !rhs.is_empty() => {
            rhs.iter().map(|column| column_name(column)).collect()
        }
        _ => None,
    }
}

/// An index without rows, which says that new rows get this constant and not the default in the table's text.
pub fn default_sql(index: &str, table: &str, column: &str, value: &str) -> String {
    let [index, table, column] = [index, table, column].map(names::quote);
    let value = names::literal(value);
    format!("CREATE INDEX {index} ON {table} ({column}) WHERE {DEFAULT} = {value}")
}

/// The column and the constant that [`default_sql`] was given.
pub fn default(statement: &Stmt) -> Option<(String, Expr)> {
    let Stmt::CreateIndex {
        columns,
        where_clause: Some(condition),
        ..
    } = statement
    else {
        return None;
    };
    let ([column], Expr::Binary(word, Operator::Equals, text)) = (&columns[..], &**condition)
    else {
        return None;
    };
    if !matches!(&**word, Expr::Literal(Literal::String(word)) if word == DEFAULT) {
        return None;
    }
    Some((column_name(&column.expr)?, literal(&constant(text)?)?))
}

/// The condition of an index without rows, which says that the unique index of the same columns holds for their
/// prefixes too. A length of 0 stands for the whole value.
pub fn prefix_condition(lengths: &[u64]) -> String {
    let lengths = Vec::from_iter(lengths.iter().map(u64::to_string));
    format!("{PREFIX} = '{}'", lengths.join(" "))
}

/// The lengths that [`prefix_condition`] was given.
pub fn prefixes(statement: &Stmt) -> Option<Vec<u64>> {
    let Stmt::CreateIndex {
        columns,
        where_clause: Some(condition),
        ..
    } = statement
    else {
        return None;
    };
    let Expr::Binary(word, Operator::Equals, text) = &**condition else {
        return None;
    };
    if !matches!(&**word, Expr::Literal(Literal::String(word)) if word == PREFIX) {
        return None;
    }
    let lengths: Option<Vec<u64>> = constant(text)?
        .split(' ')
        .map(|it| it.parse().ok())
        .collect();
    lengths.filter(|lengths| lengths.len() == columns.len())
}

/// A CREATE TABLE with this default for a column.
pub fn with_default(sql: &str, column: &str, value: &Expr) -> Result<String> {
    let Stmt::CreateTable {
        body: CreateTableBody::ColumnsAndConstraints { columns, .. },
        ..
    } = parse_one(sql)?
    else {
        return Ok(sql.to_owned());
    };
    let mut all = columns.into_iter().zip(layout::columns(sql));
    let Some((mut found, written)) = all.find(|(it, _)| names::same(it.col_name.as_str(), column))
    else {
        return Ok(sql.to_owned());
    };
    (found.constraints).retain(|it| !matches!(it.constraint, ColumnConstraint::Default(_)));
    let (head, tail) = (&sql[..written.place.start], &sql[written.place.end..]);
    Ok(format!("{head}{found} DEFAULT {value}{tail}"))
}

/// A CREATE TABLE with the defaults that these indexes of it mark.
pub fn with_defaults<'i>(sql: &str, indexes: impl Iterator<Item = &'i str>) -> Result<String> {
    let mut marked = indexes.filter_map(|index| default(&parse_one(index).ok()?));
    marked.try_fold(sql.to_owned(), |sql, (column, value)| {
        with_default(&sql, &column, &value)
    })
}

/// Any client can write the text, so it is not given to the parser, which recurses.
fn literal(text: &str) -> Option<Expr> {
    let quoted = |text: &str| {
        let inner = text.strip_prefix('\'')?.strip_suffix('\'')?;
        (!inner.replace("''", "").contains('\'')).then(|| inner.to_owned())
    };
    let is_number = text.parse::<f64>().is_ok() && text.contains(|c: char| c.is_ascii_digit());
    let is_blob =
        (text.strip_prefix('x').and_then(quoted)).is_some_and(|it| hex::decode(it).is_ok());
    let is_word = ["NULL", "CURRENT_TIMESTAMP"].contains(&text);
    if !(is_number || is_blob || is_word || quoted(text).is_some()) {
        return None;
    }
    let Stmt::Select(select) = parse_one(&format!("VALUES ({text})")).ok()? else {
        return None;
    };
    match select.body.select {
        OneSelect::Values(mut rows) => Some(*rows.pop()?.pop()?),
        OneSelect::Select { .. } => None,
    }
}
