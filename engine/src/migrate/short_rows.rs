//! Defaults of added columns: one value, wherever they are read.
//!
//! ADD COLUMN writes no row. The rows that were there stay short, and a read of one puts the
//! default in the place of what is missing. The engine then gives the number as it is written: of
//! `DECIMAL DEFAULT 0.0` it reads 0.0, where the column would have stored the integer 0. A replica
//! that was sent the row has stored it, SQLite reads it as if it were stored, and so the copies
//! differ. Two things end that:
//!
//! - A default that a client adds is written as its column stores it
//!   ([`settle`](tidegate_sql::defaults::settle)). It costs nothing.
//! - Rows that are short already, in imported files and in those of earlier versions, are written
//!   when this node begins to write ([`fill`]). That takes a scan of the tables with such defaults,
//!   once; a mark says that it was done, until the text of one of them changes.

use tidegate_sql::defaults::whole_default;
use turso_parser::ast::{ColumnDefinition, CreateTableBody, Stmt};
use xxhash_rust::xxh3::Xxh3;

use crate::adapter::Connection;
use crate::error::Result;
use crate::log::logged::Ledger;
use crate::log::meta;
use crate::names;
use crate::schema::triggers::{self, Trigger};
use crate::schema::{self, TableShape};

/// Rows looked at in one transaction.
const ROWS_MAX: i64 = 50_000;

/// Writes the values that short rows lack, on a capturing connection outside a transaction.
/// Triggers do not fire. Returns how many rows were written.
pub(crate) fn fill(connection: &mut Connection) -> Result<u64> {
    let (tables, mark) = suspects(connection)?;
    if tables.is_empty() || meta::defaults_filled(connection)? == Some(mark) {
        return Ok(0);
    }
    let mut filled = 0;
    for table in &tables {
        if table.has_short_rows(connection)? {
            filled += table.fill(connection)?;
        }
    }
    transact(connection, |connection| {
        meta::set_defaults_filled(connection, mark)?;
        Ok(0)
    })?;
    Ok(filled)
}

/// A table with columns whose short rows may read otherwise than stored ones.
struct Suspect {
    shape: TableShape,
    columns: Vec<(String, i64)>,
}

/// Those tables, and a mark of their texts.
fn suspects(connection: &mut Connection) -> Result<(Vec<Suspect>, i64)> {
    let rows = connection.schema_rows()?;
    let mut stored = Vec::from_iter(
        rows.backwards()
            .filter(|row| row.kind == "table" && names::is_user(&row.name)),
    );
    stored.sort_by(|a, b| a.name.cmp(&b.name));
    let (mut tables, mut mark) = (Vec::new(), Xxh3::new());
    for row in stored {
        let text = row.text();
        let Stmt::CreateTable {
            body: CreateTableBody::ColumnsAndConstraints { columns, .. },
            ..
        } = schema::parse_one(text)?
        else {
            continue;
        };
        let whole =
            |c: &ColumnDefinition| Some((c.col_name.as_str().to_owned(), whole_default(c)?));
        let columns: Vec<_> = columns.iter().filter_map(whole).collect();
        if !columns.is_empty() {
            mark.update(text.as_bytes());
            let shape = TableShape::parse(text)?;
            tables.push(Suspect { shape, columns });
        }
    }
    Ok((tables, mark.digest().cast_signed()))
}

impl Suspect {
    /// No stored row can be of this kind: the column makes an integer of a whole number.
    fn condition(&self) -> String {
        let columns = self.columns.iter().map(|(name, number)| {
            let name = names::quote(name);
            format!("(typeof({name}) = 'real' AND {name} = {number})")
        });
        columns.collect::<Vec<_>>().join(" OR ")
    }

    fn has_short_rows(&self, connection: &mut Connection) -> Result<bool> {
        let (table, condition) = (self.shape.quoted_name(), self.condition());
        let sql = format!("SELECT 1 FROM {table} NOT INDEXED WHERE {condition} LIMIT 1");
        Ok(!connection.query_all(&sql, &[])?.is_empty())
    }

    fn fill(&self, connection: &mut Connection) -> Result<u64> {
        let (table, rowid) = (
            self.shape.quoted_name(),
            names::quote(&self.shape.rowid_alias),
        );
        let end = format!(
            "SELECT max(key) FROM (SELECT {rowid} AS key FROM {table} NOT INDEXED WHERE {rowid} >= ? \
             ORDER BY {rowid} LIMIT {ROWS_MAX})"
        );
        // A row is written whole, with the types that its columns give to what they store.
        let column = names::quote(&self.columns[0].0);
        let update = format!(
            "UPDATE {table} SET {column} = {column} WHERE {rowid} BETWEEN ? AND ? AND ({})",
            self.condition()
        );
        let (mut from, mut filled) = (i64::MIN, 0);
        while let Some(to) = connection.query_integer(&end, &[from.into()])? {
            filled += transact(connection, |connection| {
                let sleeping = drop_triggers(connection)?;
                let changed = connection.execute(&update, &[from.into(), to.into()])?;
                for trigger in sleeping {
                    schema::texts::run(connection, &trigger.sql)?;
                }
                Ok(changed)
            })?;
            match to.checked_add(1) {
                Some(next) => from = next,
                None => break,
            }
        }
        Ok(filled)
    }
}

/// All of them, because their order counts: they are made again in it.
fn drop_triggers(connection: &mut Connection) -> Result<Vec<Trigger>> {
    let live = triggers::live_triggers(connection)?;
    for trigger in &live {
        let drop = format!("DROP TRIGGER {}", names::quote(&trigger.name));
        connection.execute(&drop, &[])?;
    }
    Ok(live)
}

/// Runs `work`, which returns the rows it changed, in a transaction with the log's rules.
fn transact(
    connection: &mut Connection,
    work: impl FnOnce(&mut Connection) -> Result<i64>,
) -> Result<u64> {
    connection.in_transaction(|connection| {
        let mut ledger = Ledger::begin(connection)?;
        let changed = work(connection)?;
        ledger.wrote(changed, false);
        ledger.seal(connection)?;
        Ok(changed.unsigned_abs())
    })
}
