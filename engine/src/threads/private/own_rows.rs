//! Puts the rows that a transaction has written into its first snapshot.
//!
//! An own row takes the place of the snapshot's row with the same primary key, as in InnoDB. Row ids cannot tell that,
//! because the id of a row that another transaction has deleted may have been given again. A row that an UPDATE has left as it was
//! is not an own row.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use crate::adapter::Connection;
use crate::error::Result;
use crate::locking::table::Name;
use crate::names;
use crate::threads::access::Table;
use crate::threads::touched::Touched;
use crate::value::Value;

/// What a snapshot has of a transaction's rows.
#[derive(Default)]
pub(crate) struct OwnRows {
    /// Each written row has its id in the snapshot, unless it was deleted.
    places: HashMap<(Name, i64), Option<i64>>,
    /// These are the same ids in the snapshot.
    taken: HashSet<(Name, i64)>,
}

/// Each written row has the keys that the transaction has given it, each with its place in the journal. They hide rows of
/// the snapshot even after they have been changed again, and the change log does not show them.
pub(crate) type GivenKeys = HashMap<(Name, i64), Vec<(usize, Vec<Value>)>>;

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
    /// Gives these rows of the snapshot the values that they have for the `own` connection. `committed` reads a row of
    /// the newest commit. Returns false if it cannot be told whether one of them has changed, or which row of the snapshot
    /// it stands for.
    pub(crate) fn put(
        &mut self,
        (written, touched, given): (&[(Arc<Table>, i64)], &Touched, &GivenKeys),
        (own, snapshot): (&mut Connection, &mut Connection),
        mut committed: impl FnMut(&Table, i64) -> Result<Option<Vec<Value>>>,
    ) -> Result<bool> {
        let mut rows = Vec::with_capacity(written.len());
        for (table, id) in written {
            let row = (table.name.clone(), *id);
            let updates = touched.updates_of(&row);
            if updates > 0 && !self.places.contains_key(&row) {
                let values = values_of(own, table, *id)?;
                if values == committed(table, *id)? {
                    // Several UPDATEs may have changed the row and changed it back.
                    if updates > 1 && values != values_of(snapshot, table, *id)? {
                        return Ok(false);
                    }
                    continue;
                }
            }
            rows.push((table, id));
        }
        // All go before any comes, since two of them may have exchanged a unique value.
        let mut freed = Vec::with_capacity(rows.len());
        for &(table, id) in &rows {
            let row = (table.name.clone(), *id);
            let place = match self.places.get(&row) {
                _ if table.shape.integer_primary_key.is_some() => Some(*id),
                Some(place) => *place,
                None => match committed(table, *id)?.map(|it| (key_of(table, &it), it)) {
                    None => None,
                    Some((Some(key), _)) => find(snapshot, table, &key)?,
                    Some((None, before)) => match values_of(snapshot, table, *id)? {
                        Some(old) if old != before => return Ok(false),
                        old => old.map(|_| *id),
                    },
                },
            };
            for (_, key) in given.get(&row).into_iter().flatten() {
                let hidden = find(snapshot, table, key)?;
                let is_own = |id: &i64| self.taken.contains(&(table.name.clone(), *id));
                delete(snapshot, table, hidden.filter(|id| !is_own(id)))?;
            }
            if let Some(place) = place {
                self.taken.remove(&(row.0, place));
            }
            delete(snapshot, table, place)?;
            freed.push(place.unwrap_or(*id));
        }
        for ((table, id), freed) in rows.into_iter().zip(freed) {
            let values = values_of(own, table, *id)?;
            let place =
                (values.map(|values| insert(snapshot, table, values, freed))).transpose()?;
            self.taken.extend(place.map(|it| (table.name.clone(), it)));
            self.places.insert((table.name.clone(), *id), place);
        }
        Ok(true)
    }
}

/// Returns the values by which a row is known, if it has any.
pub(crate) fn key_of(table: &Table, values: &[Value]) -> Option<Vec<Value>> {
    let value = |name: &String| {
        let at = (table.shape.columns.iter()).position(|it| names::same(it, name))?;
        Some(values[at].clone()).filter(|it| *it != Value::Null)
    };
    let key: Option<Vec<Value>> = table.identity.iter().map(value).collect();
    key.filter(|it| !it.is_empty())
}

/// Returns the id of the row that has this key.
fn find(snapshot: &mut Connection, table: &Table, key: &[Value]) -> Result<Option<i64>> {
    let equal = (table.identity.iter()).map(|name| format!("{} = ?", names::quote(name)));
    let (shape, equal) = (&table.shape, Vec::from_iter(equal).join(" AND "));
    let (name, row_id) = (shape.quoted_name(), names::quote(&shape.rowid_alias));
    let found = snapshot.query_all(&format!("SELECT {row_id} FROM {name} WHERE {equal}"), key)?;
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
        if let Some(key) = key_of(table, &values) {
            let replaced = find(snapshot, table, &key)?;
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
