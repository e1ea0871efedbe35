//! A unique index in which rows collide once their keys are computed correctly.
//!
//! No row is dropped. The index loses UNIQUE, and a second one keeps the constraint for all rows but the surplus ones,
//! which its condition names.

use turso_parser::ast::Stmt;

use crate::adapter::Connection;
use crate::checks::index_check::Index;
use crate::error::{Error, Result};
use crate::names;
use crate::schema::{TableShape, parse_one};

/// With more surplus rows the index is not rebuilt: each write would compare its key with all of them.
const SURPLUS_MAX: usize = 1_000;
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
            .filter(|_| self.pairs.len() <= SURPLUS_MAX && !self.table.primary_key.is_empty());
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
        let others = self.other_rows(connection)?;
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
            code: "SQLITE_CONSTRAINT_UNIQUE",
            message: format!("{self}; change or delete one row of each pair"),
        }
    }

    /// A condition for all rows but the surplus ones. It names their primary keys: with `rowid` in it, the engine would
    /// create the index, and then fail each INSERT.
    fn other_rows(&self, connection: &mut Connection) -> Result<String> {
        let table = self.table;
        let columns = table.primary_key.iter().map(|it| names::quote(it));
        let key = match table.integer_primary_key {
            Some(_) => String::from_iter(columns),
            None => Vec::from_iter(columns.map(|it| format!("quote({it})"))).join(" || ',' || "),
        };
        let sql = format!(
            "SELECT CAST(quote({key}) AS TEXT) FROM {} WHERE {} = ?",
            table.quoted_name(),
            names::quote(&table.rowid_alias)
        );
        let mut surplus = Vec::new();
        for &(_, id) in &self.pairs {
            connection.query(&sql, &[id.into()], |row| {
                surplus.push(row.text(0)?.to_owned());
                Ok(())
            })?;
        }
        Ok(format!("{key} NOT IN ({})", surplus.join(", ")))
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
