//! Copies the rows of a b-tree that SQLite wrote into the table that replaces it.

use turso_parser::ast::{CreateTableBody, Stmt};

use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::names;
use crate::schema::{TableShape, parse_one};
use crate::sqlite_file::record::{decode, each_column};
use crate::sqlite_file::walk::{Seen, each_cell};
use crate::sqlite_file::{Pages, malformed};
use crate::stored_text::layout::{self, ColumnText, Storage};
use crate::value::{Value, ValueRef};

/// Bytes of records in one transaction.
const TRANSACTION_BYTES: usize = 2 << 20;

/// True for a CREATE TABLE that says WITHOUT ROWID: its b-tree is that of an index on its key.
pub(super) fn is_clustered(statement: &Stmt) -> bool {
    matches!(statement, Stmt::CreateTable { body: CreateTableBody::ColumnsAndConstraints { options, .. }, .. }
        if options.contains_without_rowid())
}

/// How the records of a table become its rows.
struct Table<'t> {
    shape: TableShape,
    is_clustered: bool,
    /// The columns in the order of a record.
    fields: Vec<ColumnText<'t>>,
    /// Every generated column is computed for each row, the STORED ones first.
    returning: String,
}

/// Copies the tree with this root into the table that was declared as `sql`. Gives the number of rows.
pub(super) fn copy(
    connection: &mut Connection,
    sql: &str,
    (pages, seen, root): (&Pages, &Seen<'_>, u32),
) -> Result<u64> {
    let table = Table::of(sql)?;
    let (mut rows, mut bytes) = (0, 0);
    connection.in_transaction(|connection| {
        each_cell(
            pages,
            seen,
            (root, table.is_clustered),
            |(rowid, record)| {
                let record = record
                    .ok_or_else(|| refused("row_too_large", rows, "it has more than 64 MiB"))?;
                table.insert(connection, rows, (rowid, record))?;
                (rows, bytes) = (rows + 1, bytes + record.len());
                if bytes > TRANSACTION_BYTES {
                    bytes = 0;
                    connection.execute("COMMIT", &[])?;
                    connection.checkpoint_truncate()?;
                    connection.execute("BEGIN IMMEDIATE", &[])?;
                }
                Ok(())
            },
        )
    })?;
    Ok(rows)
}

impl<'t> Table<'t> {
    fn of(sql: &'t str) -> Result<Self> {
        let (shape, is_clustered) = (TableShape::parse(sql)?, is_clustered(&parse_one(sql)?));
        let (computed, mut fields): (Vec<_>, Vec<_>) = layout::columns(sql)
            .into_iter()
            .partition(|column| column.storage == Storage::Virtual);
        if is_clustered {
            let in_key = |column: &ColumnText<'_>| {
                shape
                    .primary_key
                    .iter()
                    .position(|key| names::same(key, &column.name))
            };
            fields.sort_by_key(|column| in_key(column).unwrap_or(usize::MAX));
        }
        let stored = fields
            .iter()
            .filter(|column| column.storage != Storage::Plain);
        let generated: Vec<String> = stored
            .chain(&computed)
            .map(|column| names::quote(&column.name))
            .collect();
        let returning = match generated.is_empty() {
            true => String::new(),
            false => format!(" RETURNING {}", generated.join(", ")),
        };
        Ok(Self {
            shape,
            is_clustered,
            fields,
            returning,
        })
    }

    /// A record that is older than some columns lacks them, and they take their defaults.
    fn insert(
        &self,
        connection: &mut Connection,
        before: u64,
        (rowid, record): (i64, &[u8]),
    ) -> Result<()> {
        let (mut columns, mut values, mut stored) = (Vec::new(), Vec::new(), Vec::new());
        let key = self
            .shape
            .integer_primary_key
            .filter(|_| !self.is_clustered)
            .map(|at| &self.shape.columns[at]);
        if !self.is_clustered {
            columns.push(names::quote(key.unwrap_or(&self.shape.rowid_alias)));
            values.push(Value::Integer(rowid));
        }
        let mut fields = self.fields.iter();
        each_column(record, |serial_type, place| {
            let (field, value) = (
                fields.next().ok_or_else(malformed)?,
                decode(serial_type, &record[place]),
            );
            if field.storage != Storage::Plain {
                stored.push(value);
            } else if key.is_none_or(|key| !names::same(key, &field.name)) {
                let problem = || format!("the text in column {} is not UTF-8", field.name);
                values.push(
                    value
                        .to_value()
                        .ok_or_else(|| refused("text_not_utf8", before, &problem()))?,
                );
                columns.push(names::quote(&field.name));
            }
            Ok(())
        })?;
        let (table, places) = (self.shape.quoted_name(), vec!["?"; values.len()].join(", "));
        let insert = format!(
            "INSERT OR ABORT INTO {table} ({}) VALUES ({places}){}",
            columns.join(", "),
            self.returning
        );
        let mut is_same = true;
        let inserted = connection.query(&insert, &values, |row| {
            is_same = stored
                .iter()
                .zip(row.values())
                .all(|(there, here)| are_same(*there, here));
            Ok(())
        });
        match inserted {
            Err(error @ (Error::Sql { .. } | Error::TransactionGone { .. })) => {
                Err(refused("corrupt", before, &error.to_string()))
            }
            Ok(_) if !is_same => Err(refused(
                "generated_column",
                before,
                "a STORED column has another value than its expression gives here",
            )),
            other => other.map(drop),
        }
    }
}

/// SQLite stores a whole number of a REAL column as an integer.
fn are_same(stored: ValueRef<'_>, computed: ValueRef<'_>) -> bool {
    match (stored, computed) {
        (ValueRef::Integer(integer), ValueRef::Real(real)) => {
            real.fract() == 0.0 && real as i64 == integer
        }
        _ => stored == computed,
    }
}

fn refused(reason: &'static str, before: u64, problem: &str) -> Error {
    Error::refused(
        reason,
        format!(
            "row {} in the order of the table: {problem}; correct it with sqlite3",
            before + 1
        ),
    )
}
