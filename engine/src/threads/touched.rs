//! The rows that statements have changed, read from the change log: their digest, and the locks that they need.

use xxhash_rust::xxh3::Xxh3;

use crate::adapter::program::UniqueColumn;
use crate::adapter::{Connection, Row};
use crate::change::Seq;
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::locking::table::{Claim, Mode, Name, Resource};
use crate::log::COMMIT_RECORD;
use crate::names;
use crate::statement_gate::search::Shadow;
use crate::threads::access::Table;
use crate::threads::facts::Facts;
use crate::value::ValueRef;

/// Rows that are digested and locked one by one, for one statement or one suspension.
pub(crate) const ROWS_MAX: usize = 10_000;

/// Rows by table and id, in order.
#[derive(Debug, Default)]
pub(crate) struct Touched(Vec<(Name, i64)>);

impl Touched {
    /// Some rows of one table.
    pub(crate) fn of(table: &Name, ids: &[i64]) -> Self {
        Self(ids.iter().map(|id| (table.clone(), *id)).collect())
    }

    /// The rows that were changed behind `mark`, which moves to the head. `None` when they are too many.
    pub(crate) fn since(connection: &mut Connection, mark: &mut Seq) -> Result<Option<Self>> {
        let sql = "SELECT change_id, change_type, table_name, id FROM turso_cdc \
                   WHERE change_id > ? ORDER BY change_id LIMIT ?";
        let (mut rows, mut count) = (Vec::<(Name, i64)>::new(), 0);
        let bounds = [mark.to_sql().into(), (ROWS_MAX as i64 + 1).into()];
        connection.query(sql, &bounds, |row| {
            count += 1;
            *mark = Seq::from_sql(row.integer(0)?).unwrap_or(*mark);
            if row.integer(1)? == COMMIT_RECORD || !names::is_user(row.text(2)?) {
                return Ok(());
            }
            let table = row.text(2)?;
            let last = rows.last().filter(|(last, _)| names::same(last, table));
            let table = last.map_or_else(|| fold(table).into(), |(last, _)| last.clone());
            rows.push((table, row.integer(3)?));
            Ok(())
        })?;
        rows.sort_unstable();
        rows.dedup();
        Ok((count <= ROWS_MAX).then_some(Self(rows)))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A lock of each row.
    pub(crate) fn row_claims(&self, mode: Mode) -> Vec<Claim> {
        let claim = |(table, id): &(Name, i64)| Resource::Row(table.clone(), *id).claim(mode);
        self.0.iter().map(claim).collect()
    }

    /// The locks of a write: its rows, and the unique values that they now hold.
    pub(crate) fn write_claims(
        &self,
        connection: &mut Connection,
        facts: &Facts,
    ) -> Result<Vec<Claim>> {
        let mut claims = self.without_indexes(facts).row_claims(Mode::Exclusive);
        let has_keys = |table: &Table| !table.unique_keys.is_empty();
        self.read(connection, facts, has_keys, |table, _, row| {
            let keys = table.unique_keys.iter().enumerate();
            let values = keys.filter_map(|(index, key)| unique_value(index, key, row));
            let claim = |value| Resource::Unique(table.name.clone(), value).claim(Mode::Exclusive);
            claims.extend(values.map(claim));
        })?;
        Ok(claims)
    }

    /// Of which rows they are, and of what those hold now.
    pub(crate) fn digest(&self, connection: &mut Connection, facts: &Facts) -> Result<u128> {
        let mut digest = Xxh3::new();
        for (table, id) in &self.without_indexes(facts).0 {
            add(&mut digest, ValueRef::Text(table.as_bytes()));
            add(&mut digest, ValueRef::Integer(*id));
        }
        self.read(
            connection,
            facts,
            |_| true,
            |_, id, row| {
                add(&mut digest, ValueRef::Integer(id));
                row.values().for_each(|value| add(&mut digest, value));
            },
        )?;
        Ok(digest.digest128())
    }

    /// The blocks of an FTS5 index follow from the rows that it indexes. When they are written, and which they are,
    /// depends on other transactions, so they are neither locked nor compared.
    fn without_indexes(&self, facts: &Facts) -> Self {
        let is_index = |table: &str| {
            let shadow = facts.of_gate().shadow_table(table);
            shadow.is_some_and(|(_, shadow)| shadow != Shadow::Content)
        };
        let tables = self.0.chunk_by(|a, b| a.0 == b.0);
        Self(
            tables
                .filter(|rows| !is_index(&rows[0].0))
                .flatten()
                .cloned()
                .collect(),
        )
    }

    /// Reads those rows of the wanted tables that exist.
    fn read(
        &self,
        connection: &mut Connection,
        facts: &Facts,
        is_wanted: impl Fn(&Table) -> bool,
        mut each: impl FnMut(&Table, i64, &Row<'_>),
    ) -> Result<()> {
        for rows in self.without_indexes(facts).0.chunk_by(|a, b| a.0 == b.0) {
            let name = &rows[0].0;
            let Some(table) = Table::named(connection, facts, name)? else {
                return Err(Error::Sql {
                    code: "SQLITE_ERROR",
                    message: format!("no such table: {name}"),
                });
            };
            for (_, id) in rows.iter().filter(|_| is_wanted(&table)) {
                connection.query(&table.row_sql, &[(*id).into()], |row| {
                    each(&table, *id, row);
                    Ok(())
                })?;
            }
        }
        Ok(())
    }
}

/// Adds a value so that no other sequence of values gives the same bytes.
pub(crate) fn add(digest: &mut Xxh3, value: ValueRef<'_>) {
    let (tag, number, bytes): (u8, u64, &[u8]) = match value {
        ValueRef::Null => (0, 0, &[]),
        ValueRef::Integer(integer) => (1, integer as u64, &[]),
        ValueRef::Real(real) => (2, real.to_bits(), &[]),
        ValueRef::Text(text) => (3, text.len() as u64, text),
        ValueRef::Blob(blob) => (4, blob.len() as u64, blob),
    };
    let mut head = [tag; 9];
    head[1..].copy_from_slice(&number.to_le_bytes());
    digest.update(&head);
    digest.update(bytes);
}

/// The same number for values that the index takes for equal. `None` with a NULL, which equals nothing.
fn unique_value(index: usize, key: &[UniqueColumn], row: &Row<'_>) -> Option<u64> {
    let mut digest = Xxh3::new();
    digest.update(&index.to_le_bytes());
    for column in key {
        match row.values().nth(column.position)? {
            ValueRef::Null => return None,
            ValueRef::Real(real) if real.fract() == 0.0 => {
                add(&mut digest, ValueRef::Integer(real as i64));
            }
            ValueRef::Text(text) if column.is_collated => {
                let folded = text.trim_ascii_end().to_ascii_lowercase();
                add(&mut digest, ValueRef::Text(&folded));
            }
            value => add(&mut digest, value),
        }
    }
    Some(digest.digest())
}
