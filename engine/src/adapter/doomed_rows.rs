//! The functions by which the triggers of `stepped_cascades` note the rows that a later step deletes.

use std::cell::RefCell;

use rustc_hash::FxHashMap;
use turso_core as tc;

/// `doom(table, rowid)` notes a row. With NULL it forgets those of the table.
pub(super) const DOOM: &str = "_tidegate_doom";
/// `doomed(table, place)` gives the id of a noted row, or NULL behind the last.
pub(super) const DOOMED: &str = "_tidegate_doomed";

thread_local! {
    static ROWS: RefCell<FxHashMap<i64, Vec<i64>>> = RefCell::default();
}

/// Implements [`DOOM`].
pub(super) fn doom(args: &[tc::Value]) -> tc::Value {
    let table = args[0].as_int().unwrap_or_default();
    ROWS.with_borrow_mut(|rows| match args[1].as_int() {
        Some(id) => rows.entry(table).or_default().push(id),
        None => drop(rows.remove(&table)),
    });
    tc::Value::Null
}

/// Implements [`DOOMED`].
pub(super) fn doomed(args: &[tc::Value]) -> tc::Value {
    let [table, place] = [0, 1].map(|at| args[at].as_int().unwrap_or_default());
    let id = ROWS.with_borrow(|rows| rows.get(&table)?.get(place as usize).copied());
    id.map_or(tc::Value::Null, tc::Value::from_i64)
}

/// Forgets the rows that a failed statement has left on this thread.
pub(super) fn forget() {
    ROWS.with_borrow_mut(FxHashMap::clear);
}
