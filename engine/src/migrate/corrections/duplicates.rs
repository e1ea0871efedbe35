//! A unique index in which rows collide once their keys are computed correctly.
//!
//! No row is dropped. The index loses UNIQUE, and a second one keeps the constraint for all rows but the surplus ones,
//! which its condition names.

use tidegate_sql::ErrorCode;
use turso_parser::ast::Stmt;

use crate::adapter::Connection;
use crate::checks::index_check::Index;
use crate::error::{Error, Result};
use crate::names;
use crate::schema::{TableShape, parse_one};
use crate::value::ValueRef;

/// With more surplus rows the index is not rebuilt: each write would compare its key with all of them.
const SURPLUS_MAX: usize = 1_000;
/// The same for the text of a condition that names them.
const CONDITION_BYTES_MAX: usize = 128 << 10;
/// Rows that a message names.
const NAMED_MAX: usize = 100;

/// The rows of an index that share their key with an earlier row.
pub(super) struct Duplicates<'a> {
    table: &'a TableShape,
    index: &'a Index,
    /// The row id of the earlier row, and that of the surplus one.
    pairs: Vec<(i64, i64)>,
}

pub(super) fn find<'a>(
    connection: &mut Connection,
    table: &'a TableShape,
    index: &'a Index,
) -> Result<Option<Duplicates<'a>>> {
    let pairs = index.duplicates(connection, SURPLUS_MAX + 1)?;
    Ok((!pairs.is_empty()).then_some(Duplicates {
        table,
        index,
        pairs,
    }))
}

impl Duplicates<'_> {
    /// Replaces the index by the two, and says so.
    pub(super) fn keep(
        &self,
        connection: &mut Connection,
        run: impl Fn(&mut Connection, &str) -> Result<()>,
    ) -> Result<String> {
        let name = &self.index.name;
        // The index of a table's own constraint has no text, and cannot be dropped.
        let stored = self
            .index
            .sql
            .as_deref()
            .filter(|_| self.pairs.len() <= SURPLUS_MAX);
        let Some(Stmt::CreateIndex {
            idx_name,
            tbl_name,
            columns,
            where_clause,
            ..
        }) = stored.map(parse_one).transpose()?
        else {
            return Err(self.refusal());
        };
        let keys = Vec::from_iter(columns.iter().map(ToString::to_string)).join(", ");
        let others = self.other_rows(connection)?.ok_or_else(|| self.refusal())?;
        let (filter, also) = where_clause.map_or_else(Default::default, |filter| {
            (format!(" WHERE {filter}"), format!("({filter}) AND "))
        });
        let guard = names::quote(&format!("{name}_except_duplicates"));
        for sql in [
            format!("DROP INDEX {idx_name}"),
            format!("CREATE INDEX {idx_name} ON {tbl_name} ({keys}){filter}"),
            format!("CREATE UNIQUE INDEX {guard} ON {tbl_name} ({keys}) WHERE {also}{others}"),
        ] {
            run(connection, &sql)?;
        }
        Ok(format!(
            "{self}. All rows were kept, and {guard} now enforces the key for the others: see docs/upgrading.md"
        ))
    }

    /// For a caller that cannot keep them.
    pub(super) fn refusal(&self) -> Error {
        Error::Sql {
            code: ErrorCode::Unique,
            message: format!("{self}; change or delete one row of each pair"),
        }
    }

    /// A condition for all rows but the surplus ones, if their primary keys can name them. With `rowid` in it, the engine
    /// would create the index, and then fail each INSERT.
    fn other_rows(&self, connection: &mut Connection) -> Result<Option<String>> {
        let table = self.table;
        if let Some(at) = table.integer_primary_key {
            let ids = Vec::from_iter(self.pairs.iter().map(|(_, id)| id.to_string())).join(", ");
            return Ok(Some(format!(
                "{} NOT IN ({ids})",
                names::quote(&table.columns[at])
            )));
        }
        let key = Vec::from_iter(table.primary_key.iter().map(|it| names::quote(it)));
        if key.is_empty() {
            return Ok(None);
        }
        let sql = format!(
            "SELECT {} FROM {} WHERE {} = ?",
            key.join(", "),
            table.quoted_name(),
            names::quote(&table.rowid_alias)
        );
        // Unlike a chain of OR, this does not nest.
        let mut condition = "CASE".to_owned();
        for &(_, id) in &self.pairs {
            let row = connection.query_all(&sql, &[id.into()])?.concat();
            let equal = (key.iter().zip(&row)).map(|(column, value)| {
                Some(format!("{column} = {}", exact_literal(value.as_ref())?))
            });
            let Some(equal) = equal.collect::<Option<Vec<_>>>() else {
                return Ok(None);
            };
            condition.extend([" WHEN ", &equal.join(" AND "), " THEN 0"]);
            if condition.len() > CONDITION_BYTES_MAX {
                return Ok(None);
            }
        }
        Ok(Some(condition + " ELSE 1 END"))
    }
}

/// One that every version of SQLite reads as this value. NULL names no single row.
fn exact_literal(value: ValueRef<'_>) -> Option<String> {
    match value {
        ValueRef::Integer(number) => Some(number.to_string()),
        ValueRef::Text(text) if !text.contains(&0) => str::from_utf8(text).ok().map(names::literal),
        ValueRef::Blob(bytes) => Some(format!("x'{}'", hex::encode(bytes))),
        ValueRef::Text(_) | ValueRef::Real(_) | ValueRef::Null => None,
    }
}

impl std::fmt::Display for Duplicates<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let named = self.pairs.iter().take(NAMED_MAX);
        let mut named = Vec::from_iter(named.map(|(first, other)| format!("{first} and {other}")));
        if self.pairs.len() > NAMED_MAX {
            named.push("and more".to_owned());
        }
        write!(
            f,
            "as this node computes them, rows of table {} have equal keys in the unique index {}: row ids {}",
            self.table.name,
            self.index.name,
            named.join(", ")
        )
    }
}
