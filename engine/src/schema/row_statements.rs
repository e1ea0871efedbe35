//! The statements by which batches read and put the rows of one table.

use super::TableShape;
use crate::names;

/// Rows of one INSERT.
const PUT_ROWS_MAX: usize = 16;
/// Values of one INSERT: tables of many columns take fewer rows.
const PUT_VALUES_MAX: usize = 1024;

/// Of one version of a table.
pub(crate) struct RowStatements {
    pub shape: TableShape,
    pub by_range: String,
    pub by_list: String,
    /// Gives the row id of the last row.
    pub highest_key: String,
    pub insert_one: String,
    /// Inserts `rows_max` rows.
    pub insert_many: String,
    pub rows_max: usize,
}

impl RowStatements {
    pub fn of(shape: TableShape) -> Self {
        let rows_max = (PUT_VALUES_MAX / (shape.columns.len() + 1)).clamp(1, PUT_ROWS_MAX);
        Self {
            by_range: range_query(&shape),
            by_list: list_query(&shape),
            highest_key: highest_key_query(&shape),
            insert_one: insert(&shape, 1),
            insert_many: insert(&shape, rows_max),
            rows_max,
            shape,
        }
    }
}

pub(crate) fn highest_key_query(shape: &TableShape) -> String {
    let (table, rowid) = (shape.quoted_name(), names::quote(&shape.rowid_alias));
    format!("SELECT max({rowid}) FROM {table}")
}

/// Both queries walk the row ids in ascending order without being told to, which
/// the reader of a batch checks: an ORDER BY would make the engine sort whole rows.
pub(crate) fn range_query(shape: &TableShape) -> String {
    let rowid = names::quote(&shape.rowid_alias);
    format!(
        "SELECT {rowid}, {} FROM {} NOT INDEXED WHERE {rowid} BETWEEN ? AND ?",
        shape.column_list(),
        shape.quoted_name(),
    )
}

/// Rows by a JSON list of ascending row ids: row id and stored columns, in the list's order.
pub(crate) fn list_query(shape: &TableShape) -> String {
    let mut columns = format!("r.{}", names::quote(&shape.rowid_alias));
    for column in &shape.columns {
        columns.push_str(", r.");
        columns.push_str(&names::quote(column));
    }
    format!(
        "SELECT {columns} FROM json_each(?) AS k CROSS JOIN {} AS r ON r.{} = k.value",
        shape.quoted_name(),
        names::quote(&shape.rowid_alias),
    )
}

/// Deletes the rows whose row id meets a condition, such as `= ?`.
pub(crate) fn delete(shape: &TableShape, condition: &str) -> String {
    let (table, rowid) = (shape.quoted_name(), names::quote(&shape.rowid_alias));
    format!("DELETE FROM {table} WHERE {rowid} {condition}")
}

/// Sets the columns at these places in one row.
pub(crate) fn update(shape: &TableShape, columns: impl Iterator<Item = usize>) -> String {
    let set = Vec::from_iter(columns.map(|at| format!("{} = ?", names::quote(&shape.columns[at]))));
    let (table, rowid) = (shape.quoted_name(), names::quote(&shape.rowid_alias));
    format!("UPDATE {table} SET {} WHERE {rowid} = ?", set.join(", "))
}

pub(crate) fn insert(shape: &TableShape, rows: usize) -> String {
    let row = format!("(?{})", ", ?".repeat(shape.columns.len()));
    format!(
        "INSERT OR ABORT INTO {}({}, {}) VALUES {}",
        shape.quoted_name(),
        names::quote(&shape.rowid_alias),
        shape.column_list(),
        vec![row.as_str(); rows].join(", ")
    )
}
