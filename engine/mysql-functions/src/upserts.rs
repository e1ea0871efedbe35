//! Whether an upsert added a row or changed it, which the engine does not tell.
//!
//! `DO UPDATE … WHERE mysql_note(condition)` leaves a note, and `RETURNING mysql_noted(rowid)` takes it. The
//! engine is done with one row before it begins the next (fact 77a) and a statement stays on its thread, so one
//! number for each thread is enough. Both arguments must read the row: a constant call is made only once.

use std::cell::Cell;

use super::{Function, function};
use crate::value::Value;
use crate::warnings::{Collector, with_current};

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_note([mysql_mark(), ]condition)
    function("mysql_note", (1, 2), |args| {
        let condition = &args[args.len() - 1];
        NOTED.set(condition.as_integer().unwrap_or(0));
        if args.len() == 2 && NOTED.get() != 0 {
            with_current(Collector::forget_test);
        }
        with_current(|current| match NOTED.get() {
            1 => current.counts.updated += 1,
            _ => current.counts.unchanged += 1,
        });
        Ok(condition.clone())
    }),
    function("mysql_noted", (1, 1), |_| Ok(Value::Integer(NOTED.take()))),
];

thread_local! {
    static NOTED: Cell<i64> = const { Cell::new(0) };
}

/// Before each run of a write: the one before it may have failed between the two calls.
pub fn forget_note() {
    NOTED.set(0);
}
