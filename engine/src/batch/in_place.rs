//! Rows that both copies have, changed where they lie.
//!
//! Deleting a row and putting it again takes it out of every index and puts it back, each time in a page of its own.
//! An UPDATE of many rows of a large table took a replica ten times as long as its primary for that. So a batch that names
//! many keys, or rows of a table with indexes, is read twice. The first time, here, each row is compared with the one that this copy has: what is equal stays,
//! and of the others only the columns that differ are set. All that is left is deleted and put as in any batch.
//!
//! A column of a UNIQUE index is never set here, because its new value may still belong to a row that the batch takes away.
//! Nor is one that an index's expression or condition or a generated column reads.

use std::collections::HashMap;

use crate::adapter::Connection;
use crate::batch::page_limit::PageLimit;
use crate::batch::plan::Plan;
use crate::batch::rows::{self, json_list};
use crate::batch::spool::Spool;
use crate::batch::{BatchReader, Part, Record};
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::names;
use crate::schema::TableShape;
use crate::schema::objects::Objects;
use crate::schema::row_statements::{list_query, range_query, update};
use crate::value::{Value, ValueRef};

/// Fewer keys of rows that may be here are not worth a second reading, unless their table has indexes.
const KEYS_MIN: usize = 64;
/// Rows compared at a time.
const ROWS_MAX: usize = 1024;
/// Bytes that wait to be compared.
const BYTES_MAX: usize = 1 << 20;

/// Ascending keys of rows that are as the batch wants them, by the folded name of their table.
pub(crate) type Settled = HashMap<String, Vec<i64>>;

/// Makes those rows of a batch without schema statements right that can be changed in place.
pub(super) fn settle(
    connection: &mut Connection,
    batch: &Spool,
    plan: &Plan,
    limit: &mut PageLimit,
) -> Result<Settled> {
    let mut settled = Settled::new();
    let mut tables = Vec::new();
    for (name, keys) in &plan.puts {
        tables.extend(InPlace::begin(connection, name, keys)?);
    }
    if tables.is_empty() {
        return Ok(settled);
    }
    let (mut reader, _) = BatchReader::open(batch)?;
    let mut table: Option<InPlace> = None;
    loop {
        match reader.read_part()? {
            Part::Record(Record::Item(_)) => {}
            Part::Record(Record::Row { rowid, values }) => {
                if let Some(table) = &mut table {
                    table.take(connection, rowid, &values)?;
                    limit.note(connection, 1)?;
                }
            }
            Part::Record(Record::Table { name, columns }) => {
                end(connection, table.take(), &mut settled)?;
                // What does not fit is told when the rows are put.
                let fits =
                    |it: &InPlace| names::same(&it.shape.name, name) && it.shape.columns == columns;
                table = tables
                    .iter()
                    .position(fits)
                    .map(|at| tables.swap_remove(at));
            }
            // Final values follow the rows.
            _ => {
                end(connection, table.take(), &mut settled)?;
                return Ok(settled);
            }
        }
    }
}

fn end(connection: &mut Connection, table: Option<InPlace>, settled: &mut Settled) -> Result<()> {
    if let Some(mut table) = table {
        table.flush(connection)?;
        settled.insert(fold(&table.shape.name), table.settled);
    }
    Ok(())
}

/// The rows of one table.
struct InPlace {
    shape: TableShape,
    /// Columns that may be set, by index.
    is_free: Vec<bool>,
    waiting: Vec<(i64, Vec<Value>)>,
    waiting_bytes: usize,
    settled: Vec<i64>,
}

impl InPlace {
    /// `None` where deleting and putting is as good, or the only way.
    fn begin(connection: &mut Connection, name: &str, keys: &[i64]) -> Result<Option<Self>> {
        let keys_min = match connection.index_count(name) {
            0 => KEYS_MIN,
            _ => 1,
        };
        if keys.len() < keys_min {
            return Ok(None);
        }
        let Some(table) = Objects::of(connection)?.statements(name)? else {
            return Ok(None);
        };
        let highest = rows::highest_key(connection, &table.shape)?;
        if keys.partition_point(|key| Some(*key) <= highest) < keys_min {
            return Ok(None);
        }
        let columns = table.shape.columns.iter();
        Ok(connection.entangled_columns(name).map(|entangled| Self {
            is_free: columns.map(|it| !entangled.contains(&fold(it))).collect(),
            shape: table.shape.clone(),
            waiting: Vec::new(),
            waiting_bytes: 0,
            settled: Vec::new(),
        }))
    }

    fn take(
        &mut self,
        connection: &mut Connection,
        rowid: i64,
        values: &[ValueRef<'_>],
    ) -> Result<()> {
        let owned: Option<Vec<Value>> = values.iter().map(|value| value.to_value()).collect();
        let Some(owned) = owned else {
            return Ok(());
        };
        self.waiting_bytes += owned.iter().map(Value::size_bytes).sum::<usize>();
        self.waiting.push((rowid, owned));
        match self.waiting.len() == ROWS_MAX || self.waiting_bytes > BYTES_MAX {
            true => self.flush(connection),
            false => Ok(()),
        }
    }

    fn flush(&mut self, connection: &mut Connection) -> Result<()> {
        self.waiting_bytes = 0;
        let waiting = std::mem::take(&mut self.waiting);
        let (equal, mut changed, differing) = self.compare(connection, &waiting)?;
        let columns = || (0..differing.len()).filter(|column| differing[*column]);
        let sql = update(&self.shape, columns());
        // Even with foreign keys off, the engine compiles no UPDATE of a parent unless it finds the index of each key.
        if !changed.is_empty() {
            match connection.prepare(&sql) {
                Err(Error::Sql { .. }) => changed.clear(),
                outcome => outcome?,
            }
        }
        for &at in &changed {
            let (rowid, values) = &waiting[at];
            let values = columns().map(|column| values[column].as_ref());
            let values = values.chain([ValueRef::Integer(*rowid)]);
            rows::run_on(connection, &sql, values, 1, &self.shape.name)?;
        }
        let mut settled: Vec<usize> = equal.into_iter().chain(changed).collect();
        settled.sort_unstable();
        self.settled.extend(settled.iter().map(|at| waiting[*at].0));
        Ok(())
    }

    /// Which of the rows are here already, which can be changed, and the columns in which those differ.
    fn compare(
        &self,
        connection: &mut Connection,
        waiting: &[(i64, Vec<Value>)],
    ) -> Result<(Vec<usize>, Vec<usize>, Vec<bool>)> {
        let (mut equal, mut changed) = (Vec::new(), Vec::new());
        let mut differing = vec![false; self.is_free.len()];
        let Some((first, last)) = waiting.first().zip(waiting.last()) else {
            return Ok((equal, changed, differing));
        };
        let keys: Vec<i64> = waiting.iter().map(|(rowid, _)| *rowid).collect();
        let is_dense = last.0.abs_diff(first.0) < 2 * keys.len() as u64;
        let (sql, params) = match is_dense {
            true => (
                range_query(&self.shape),
                vec![first.0.into(), last.0.into()],
            ),
            false => (list_query(&self.shape), vec![json_list(&keys).into()]),
        };
        connection.query(&sql, &params, |row| {
            let Ok(at) = keys.binary_search(&row.integer(0)?) else {
                return Ok(());
            };
            let wanted = waiting[at].1.iter().map(Value::as_ref);
            let differs: Vec<bool> = wanted
                .zip(row.values().skip(1))
                .map(|(a, b)| a != b)
                .collect();
            if !differs.contains(&true) {
                equal.push(at);
            } else if differs
                .iter()
                .zip(&self.is_free)
                .all(|(differs, free)| !differs || *free)
            {
                changed.push(at);
                let all = differing.iter_mut().zip(differs);
                all.for_each(|(one, differs)| *one |= differs);
            }
            Ok(())
        })?;
        Ok((equal, changed, differing))
    }
}
