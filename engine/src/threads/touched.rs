//! The rows that statements have changed, read from the change log: their digest, and the locks that they need.

use std::sync::Arc;

use xxhash_rust::xxh3::Xxh3;

use crate::adapter::Connection;
use crate::change::Seq;
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::locking::table::{Claim, Mode, Name, Resource};
use crate::log::{COMMIT_RECORD, INSERT_RECORD, UPDATE_RECORD};
use crate::names;
use crate::statement_gate::search::Shadow;
use crate::threads::access::{Table, add};
use crate::threads::facts::Facts;
use crate::value::{Value, ValueRef};

/// Rows that are digested and locked one by one, for one statement or one suspension.
pub(crate) const ROWS_MAX: usize = 10_000;

/// Rows by table and id, in order.
#[derive(Debug, Default)]
pub(crate) struct Touched {
    rows: Vec<(Name, i64)>,
    /// Those of them that did not exist before.
    inserted: Vec<(Name, i64)>,
    /// Each row has the number of its UPDATEs, or 0 if it was also inserted or deleted.
    updates: Vec<usize>,
    /// The log also shows a schema statement, a cleared table, or a change that leaves no row.
    pub(crate) has_other_changes: bool,
}

impl Touched {
    /// Of a result whose last columns are row ids of these tables.
    pub(crate) fn of_result(tables: &[Name], result: &[Vec<Value>]) -> Self {
        let pairs = (result.iter()).flat_map(|row| tables.iter().rev().zip(row.iter().rev()));
        let ids = pairs.filter_map(|(table, id)| Some((table.clone(), id.as_integer()?)));
        let mut rows = Vec::from_iter(ids);
        rows.sort_unstable();
        rows.dedup();
        Self {
            rows,
            ..Self::default()
        }
    }

    /// The rows that were changed behind `mark`, which moves to the head. `None` when they are too many.
    pub(crate) fn since(connection: &mut Connection, mark: &mut Seq) -> Result<Option<Self>> {
        let (rows, are_all) = Self::next(connection, mark)?;
        Ok(are_all.then_some(rows))
    }

    /// The first of them, behind which `mark` moves, and true if there are no more.
    pub(crate) fn next(connection: &mut Connection, mark: &mut Seq) -> Result<(Self, bool)> {
        let sql = "SELECT change_id, change_type, table_name, id FROM turso_cdc \
                   WHERE change_id > ? ORDER BY change_id LIMIT ?";
        let (mut changes, mut count) = (Vec::<((Name, i64), i64)>::new(), 0);
        let mut has_other_changes = false;
        let bounds = [mark.to_sql().into(), (ROWS_MAX as i64 + 1).into()];
        connection.query(sql, &bounds, |row| {
            count += 1;
            *mark = Seq::from_sql(row.integer(0)?).unwrap_or(*mark);
            if row.integer(1)? == COMMIT_RECORD {
                return Ok(());
            }
            let table = row.text(2)?;
            if !names::is_user(table) {
                has_other_changes |= [names::DDL_TABLE, names::TICK_TABLE].contains(&table);
                return Ok(());
            }
            let last = changes.last().map(|((last, _), _)| last);
            let last = last.filter(|last| names::same(last, table));
            let table = last.map_or_else(|| fold(table).into(), Name::clone);
            changes.push(((table, row.integer(3)?), row.integer(1)?));
            Ok(())
        })?;
        changes.sort_by(|a, b| a.0.cmp(&b.0));
        let updates = changes.chunk_by(|a, b| a.0 == b.0).map(|of_row| {
            let is_only_updated = of_row.iter().all(|it| it.1 == UPDATE_RECORD);
            if is_only_updated { of_row.len() } else { 0 }
        });
        let updates = updates.collect();
        // The first change of each row stays.
        changes.dedup_by(|a, b| a.0 == b.0);
        let inserted = changes.iter().filter(|it| it.1 == INSERT_RECORD);
        let touched = Self {
            inserted: inserted.map(|(row, _)| row.clone()).collect(),
            rows: changes.into_iter().map(|(row, _)| row).collect(),
            updates,
            has_other_changes,
        };
        Ok((touched, count <= ROWS_MAX))
    }

    pub(crate) fn rows(&self) -> &[(Name, i64)] {
        &self.rows
    }

    pub(crate) fn contains(&self, row: &(Name, i64)) -> bool {
        self.rows.binary_search(row).is_ok()
    }

    pub(crate) fn is_inserted(&self, row: &(Name, i64)) -> bool {
        self.inserted.binary_search(row).is_ok()
    }

    /// Returns how often a row was updated, or 0 if it was also inserted or deleted.
    pub(crate) fn updates_of(&self, row: &(Name, i64)) -> usize {
        let at = self.rows.binary_search(row).ok();
        at.and_then(|at| self.updates.get(at)).map_or(0, |it| *it)
    }

    /// True for a lock that protects nothing once these changes are undone.
    pub(crate) fn ends_with_undo(&self, resource: &Resource) -> bool {
        match resource {
            Resource::Row(table, id) => self.is_inserted(&(table.clone(), *id)),
            other => matches!(other, Resource::Unique(..)),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// A lock of each row.
    pub(crate) fn row_claims(&self, mode: Mode) -> Vec<Claim> {
        let claim = |(table, id): &(Name, i64)| Resource::Row(table.clone(), *id).claim(mode);
        self.rows.iter().map(claim).collect()
    }

    /// The locks of a write: its rows, and the unique values that they now hold.
    pub(crate) fn write_claims(
        &self,
        connection: &mut Connection,
        facts: &Facts,
    ) -> Result<Vec<Claim>> {
        let mut claims = Vec::with_capacity(self.rows.len());
        self.for_each(connection, facts, |connection, table, id| {
            claims.push(Resource::Row(table.name.clone(), id).claim(Mode::Exclusive));
            let Some(sql) = &table.keys_sql else {
                return Ok(());
            };
            let read = connection.query(sql, &[id.into()], |row| {
                let mut values = row.values();
                let keys = (1..table.keys.len()).filter_map(|key| table.resource(key, &mut values));
                claims.extend(keys.map(|key| key.claim(Mode::Exclusive)));
                Ok(())
            });
            read.map(drop)
        })?;
        Ok(claims)
    }

    /// Of which rows they are, and of what those hold now.
    pub(crate) fn digest(&self, connection: &mut Connection, facts: &Facts) -> Result<u128> {
        let mut digest = Xxh3::new();
        self.for_each(connection, facts, |connection, table, id| {
            add(&mut digest, ValueRef::Text(table.name.as_bytes()));
            add(&mut digest, ValueRef::Integer(id));
            let read = connection.query(&table.row_sql, &[id.into()], |row| {
                add(&mut digest, ValueRef::Integer(id));
                row.values().for_each(|value| add(&mut digest, value));
                Ok(())
            });
            read.map(drop)
        })?;
        Ok(digest.digest128())
    }

    /// Passes all but the blocks of FTS5 indexes. Those follow from the rows that they index; when they are written,
    /// and which they are, depends on other transactions, so they are neither locked nor compared.
    pub(crate) fn for_each(
        &self,
        connection: &mut Connection,
        facts: &Facts,
        mut each: impl FnMut(&mut Connection, &Arc<Table>, i64) -> Result<()>,
    ) -> Result<()> {
        for rows in self.rows.chunk_by(|a, b| a.0 == b.0) {
            let name = &rows[0].0;
            let shadow = facts.of_gate().shadow_table(name);
            // A refused COMMIT leaves former keys, which a replay does not repeat.
            if shadow.is_some_and(|(_, shadow)| shadow != Shadow::Content)
                || names::same(name, names::FORMER_KEYS_TABLE)
            {
                continue;
            }
            let Some(table) = Table::named(connection, facts, name)? else {
                return Err(Error::sql(format!("no such table: {name}")));
            };
            for (_, id) in rows {
                each(connection, &table, *id)?;
            }
        }
        Ok(())
    }
}
