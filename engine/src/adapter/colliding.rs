//! The function by which the triggers of `watch` note rows.

use std::cell::RefCell;
use std::collections::BTreeSet;

use turso_core as tc;

/// `note(table, rowid)`, with the table's place in `Watched::evicting`.
pub(super) const NOTE: &str = "_tidegate_collides";

/// Rows that may have been evicted: the place of their table in `Watched::evicting`, and their ids.
pub(crate) type Colliding = BTreeSet<(usize, i64)>;

thread_local! {
    static NOTED: RefCell<Colliding> = const { RefCell::new(BTreeSet::new()) };
}

/// Implements [`NOTE`].
pub(super) fn note(table: &tc::Value, rowid: &tc::Value) -> tc::Value {
    let table = table.as_int().and_then(|table| usize::try_from(table).ok());
    NOTED.with_borrow_mut(|noted| noted.extend(table.zip(rowid.as_int())));
    tc::Value::Null
}

/// The rows that were noted on this thread since the last call.
pub(super) fn take() -> Colliding {
    NOTED.take()
}
