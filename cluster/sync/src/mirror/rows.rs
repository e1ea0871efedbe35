//! Copying the rows of a table into a mirror. Each is read back and compared.

use rusqlite::types::{ToSqlOutput, ValueRef as Stored};
use rusqlite::{Connection, params_from_iter};
use tidegate_engine::builtins::DEFINITIONS_TABLE;
use tidegate_engine::mirror::{Definition, Table};
use tidegate_engine::names::{is_lasting_sql, quote};
use tidegate_engine::{Error, ReadView, Result, Value, ValueRef};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::sqlite::failed;

/// Long work asks whether it may go on after about so many bytes.
const CHECK_EVERY: usize = 1 << 20;

/// The first and last row id, or `None` for the whole table.
pub(super) type Range = Option<[i64; 2]>;

/// The statements for one table. Both databases understand the same.
pub(super) struct Rows {
    pub name: String,
    select: String,
    insert: String,
    delete: String,
    between: String,
    /// The rows that clients may see meet this condition.
    shown: Option<String>,
}

/// Work from one snapshot into a mirror.
pub(super) struct Copying<'a, 'c> {
    pub from: &'a mut ReadView<'c>,
    pub to: &'a Connection,
    may_go_on: &'a dyn Fn() -> Result<()>,
    unchecked: usize,
}

impl Rows {
    pub fn new(table: &Table, definition: &Definition) -> Self {
        let (name, rowid) = (quote(&table.name), quote(&table.rowid));
        let others = definition
            .columns
            .iter()
            .filter(|it| **it != table.rowid)
            .map(|it| quote(it));
        let columns = Vec::from_iter([rowid.clone()].into_iter().chain(others));
        let (list, marks) = (columns.join(", "), vec!["?"; columns.len()].join(", "));
        Self {
            name: table.name.clone(),
            select: format!("SELECT {list} FROM {name} NOT INDEXED"),
            // Not the table's own ON CONFLICT, which could drop a row.
            insert: format!("INSERT OR FAIL INTO {name} ({list}) VALUES ({marks})"),
            delete: format!("DELETE FROM {name}"),
            between: format!("{rowid} >= ? AND {rowid} <= ?"),
            shown: (table.name == DEFINITIONS_TABLE
                && definition.columns.iter().any(|it| it == "name"))
            .then(|| is_lasting_sql("name")),
        }
    }

    fn within(&self, sql: &str, range: Range) -> String {
        match (range.map(|_| &self.between), &self.shown) {
            (Some(between), Some(shown)) => format!("{sql} WHERE {between} AND {shown}"),
            (Some(only), None) | (None, Some(only)) => format!("{sql} WHERE {only}"),
            (None, None) => sql.to_owned(),
        }
    }
}

impl<'a, 'c> Copying<'a, 'c> {
    pub fn new(
        from: &'a mut ReadView<'c>,
        to: &'a Connection,
        may_go_on: &'a dyn Fn() -> Result<()>,
    ) -> Self {
        Self {
            from,
            to,
            may_go_on,
            unchecked: 0,
        }
    }

    /// All are deleted before any is inserted, so that rows can swap unique values.
    pub fn replace(&mut self, table: &Rows, ranges: &[Range]) -> Result<()> {
        for range in ranges {
            let mut delete = self
                .to
                .prepare_cached(&table.within(&table.delete, *range))
                .map_err(failed)?;
            delete
                .execute(params_from_iter(range.iter().flatten()))
                .map_err(failed)?;
            count(&mut self.unchecked, 0, self.may_go_on)?;
        }
        ranges
            .iter()
            .try_for_each(|range| self.scan(table, *range, true))
    }

    /// [`Error::Diverging`] unless both have the same rows.
    pub fn compare(&mut self, table: &Rows) -> Result<()> {
        self.scan(table, None, false)
    }

    fn scan(&mut self, table: &Rows, range: Range, inserts: bool) -> Result<()> {
        let mut insert = self.to.prepare_cached(&table.insert).map_err(failed)?;
        let (sql, ends) = (
            table.within(&table.select, range),
            range.into_iter().flatten(),
        );
        let mut balance = 0_u64;
        self.from.query(
            &sql,
            &Vec::from_iter(ends.clone().map(Value::Integer)),
            |row| {
                if inserts {
                    insert
                        .execute(params_from_iter(
                            row.values().map(stored).map(ToSqlOutput::Borrowed),
                        ))
                        .map_err(failed)?;
                }
                let (hash, bytes) = hash(row.values().map(stored));
                balance = balance.wrapping_add(hash);
                count(&mut self.unchecked, bytes, self.may_go_on)
            },
        )?;
        let mut select = self.to.prepare_cached(&sql).map_err(failed)?;
        let width = select.column_count();
        let mut rows = select.query(params_from_iter(ends)).map_err(failed)?;
        while let Some(row) = rows.next().map_err(failed)? {
            let (hash, bytes) = hash((0..width).map(|at| row.get_ref_unwrap(at)));
            balance = balance.wrapping_sub(hash);
            count(&mut self.unchecked, bytes, self.may_go_on)?;
        }
        match balance {
            0 => Ok(()),
            _ => Err(Error::Diverging(format!(
                "the mirror's rows of {} differ from the database's",
                table.name
            ))),
        }
    }
}

/// Ascending keys, with neighbors joined.
pub(super) fn ranges(keys: &[i64]) -> Vec<Range> {
    keys.chunk_by(|a, b| a + 1 == *b)
        .map(|run| Some([run[0], run[run.len() - 1]]))
        .collect()
}

fn count(unchecked: &mut usize, bytes: usize, may_go_on: &dyn Fn() -> Result<()>) -> Result<()> {
    /// What any row costs.
    const ROW_BYTES: usize = 1 << 10;
    *unchecked += bytes + ROW_BYTES;
    if *unchecked < CHECK_EVERY {
        return Ok(());
    }
    *unchecked = 0;
    may_go_on()
}

fn stored(value: ValueRef<'_>) -> Stored<'_> {
    match value {
        ValueRef::Null => Stored::Null,
        ValueRef::Integer(number) => Stored::Integer(number),
        ValueRef::Real(number) => Stored::Real(number),
        ValueRef::Text(bytes) => Stored::Text(bytes),
        ValueRef::Blob(bytes) => Stored::Blob(bytes),
    }
}

/// Also gives the size of the row.
fn hash<'v>(row: impl Iterator<Item = Stored<'v>>) -> (u64, usize) {
    row.fold((0, 0), |(hash, size), value| {
        let with =
            |tag: u64, bytes: &[u8]| (xxh3_64_with_seed(bytes, hash ^ tag), size + bytes.len());
        match value {
            Stored::Null => with(1, &[]),
            Stored::Integer(number) => with(2, &number.to_le_bytes()),
            // A REAL column of SQLite drops the sign of zero.
            Stored::Real(number) => with(3, &(number + 0.0).to_le_bytes()),
            Stored::Text(bytes) => with(4, bytes),
            Stored::Blob(bytes) => with(5, bytes),
        }
    })
}
