//! Puts the rows that a transaction has written into its first snapshot.
//!
//! An own row takes the place of the snapshot's row with the same primary key, as in InnoDB. Row ids cannot tell that,
//! because the id of a row that another transaction has deleted may have been given again.

use std::collections::HashMap;
use std::sync::Arc;

use crate::adapter::Connection;
use crate::change::Seq;
use crate::error::Result;
use crate::locking::table::Name;
use crate::names;
use crate::threads::access::Table;
use crate::value::Value;

/// What a snapshot has of a transaction's rows.
pub(crate) struct OwnRows {
    /// They are those of this run of the journal.
    pub(crate) run: u64,
    /// They were read up to this position of the transaction's change log.
    pub(crate) mark: Seq,
    /// Each written row has its id in the snapshot, unless it was deleted.
    places: HashMap<(Name, i64), Option<i64>>,
}

/// Returns the stored values of a row.
pub(crate) fn values_of(
    connection: &mut Connection,
    table: &Table,
    id: i64,
) -> Result<Option<Vec<Value>>> {
    let (shape, columns) = (&table.shape, table.shape.column_list());
    let (name, row_id) = (shape.quoted_name(), names::quote(&shape.rowid_alias));
    let sql = format!("SELECT {columns} FROM {name} WHERE {row_id} = ?");
    Ok(connection.query_all(&sql, &[id.into()])?.pop())
}

impl OwnRows {
    pub(crate) fn new(run: u64, mark: Seq) -> Self {
        let places = HashMap::new();
        Self { run, mark, places }
    }

    /// Gives these rows of the snapshot the values that they have for the `own` connection. `committed` reads a row of
    /// the newest commit. Returns false if it cannot be told which row of the snapshot one of them stands for.
    pub(crate) fn put(
        &mut self,
        rows: &[(Arc<Table>, i64)],
        (own, snapshot): (&mut Connection, &mut Connection),
        mut committed: impl FnMut(&Table, i64) -> Result<Option<Vec<Value>>>,
    ) -> Result<bool> {
        // All go before any comes, since two of them may have exchanged a unique value.
        let mut freed = Vec::with_capacity(rows.len());
        for (table, id) in rows {
            let place = match self.places.get(&(table.name.clone(), *id)) {
                _ if table.shape.integer_primary_key.is_some() => Some(*id),
                Some(place) => *place,
                None => match committed(table, *id)? {
                    None => None,
                    Some(before) if has_key(table, &before) => find(snapshot, table, &before)?,
                    Some(before) => match values_of(snapshot, table, *id)? {
                        Some(old) if old != before => return Ok(false),
                        old => old.map(|_| *id),
                    },
                },
            };
            delete(snapshot, table, place)?;
            freed.push(place.unwrap_or(*id));
        }
        for ((table, id), freed) in rows.iter().zip(freed) {
            let values = values_of(own, table, *id)?;
            let place = values.map(|values| insert(snapshot, table, values, freed));
            self.places
                .insert((table.name.clone(), *id), place.transpose()?);
        }
        Ok(true)
    }
}

/// Returns the values of a row's primary key.
fn key_of<'v>(table: &'v Table, values: &'v [Value]) -> impl Iterator<Item = &'v Value> {
    let shape = &table.shape;
    let at = |name: &String| shape.columns.iter().position(|it| names::same(it, name));
    shape
        .primary_key
        .iter()
        .filter_map(at)
        .map(|at| &values[at])
}

fn has_key(table: &Table, values: &[Value]) -> bool {
    let parts = key_of(table, values)
        .filter(|it| **it != Value::Null)
        .count();
    parts > 0 && parts == table.shape.primary_key.len()
}

/// Returns the id of the row that has the primary key of these values.
fn find(snapshot: &mut Connection, table: &Table, values: &[Value]) -> Result<Option<i64>> {
    let shape = &table.shape;
    let equal = (shape.primary_key.iter()).map(|name| format!("{} = ?", names::quote(name)));
    let (row_id, equal) = (
        names::quote(&shape.rowid_alias),
        Vec::from_iter(equal).join(" AND "),
    );
    let sql = format!("SELECT {row_id} FROM {} WHERE {equal}", shape.quoted_name());
    let found = snapshot.query_all(&sql, &Vec::from_iter(key_of(table, values).cloned()))?;
    Ok(found.first().and_then(|row| row.first()?.as_integer()))
}

fn delete(snapshot: &mut Connection, table: &Table, id: Option<i64>) -> Result<()> {
    let (name, row_id) = (
        table.shape.quoted_name(),
        names::quote(&table.shape.rowid_alias),
    );
    let sql = format!("DELETE FROM {name} WHERE {row_id} = ?");
    id.map_or(Ok(()), |id| snapshot.execute(&sql, &[id.into()]).map(drop))
}

/// Returns the id of the new row, which is the `wanted` one if that is free.
fn insert(
    snapshot: &mut Connection,
    table: &Table,
    mut values: Vec<Value>,
    wanted: i64,
) -> Result<i64> {
    let (shape, mut columns) = (&table.shape, table.shape.column_list());
    if shape.integer_primary_key.is_none() {
        if has_key(table, &values) {
            let replaced = find(snapshot, table, &values)?;
            delete(snapshot, table, replaced)?;
        }
        let is_free = values_of(snapshot, table, wanted)?.is_none();
        values.push(if is_free { wanted.into() } else { Value::Null });
        columns += &format!(", {}", names::quote(&shape.rowid_alias));
    }
    let (name, places) = (shape.quoted_name(), vec!["?"; values.len()].join(", "));
    // The table's own conflict clauses would drop or replace a row in silence.
    let sql = format!("INSERT OR ABORT INTO {name} ({columns}) VALUES ({places})");
    snapshot.execute(&sql, &values)?;
    Ok(snapshot.last_insert_rowid())
}
