//! What the constraints of tables call, and CHECK TABLE (ADR 310).

use std::cell::Cell;
use std::collections::HashMap;
use std::sync::LazyLock;

use super::convert::text;
use super::{Function, MANY, Outcome, function, warnings};
use crate::errors;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_exact_rules(): 1. A replica of 0.5.0 calls it before it changes a table.
    function("mysql_exact_rules", (0, 0), |_| Ok(Value::Integer(1))),
    // mysql_other_client(): true unless the listener has translated this statement.
    function("mysql_other_client", (0, 0), |_| {
        Ok(Value::Integer(
            (!warnings::is_collecting() && !IS_TRANSLATED.get()).into(),
        ))
    }),
    // mysql_other_writer(): the same, but only within `writing_anew`.
    function("mysql_other_writer", (0, 0), |_| {
        Ok(Value::Integer(
            (WRITES_ANEW.get() && !warnings::is_collecting()).into(),
        ))
    }),
    // mysql_forbid(condition, error): 1, or that error if the condition is true.
    function("mysql_forbid", (2, 2), |a| match a[0] {
        Value::Null | Value::Integer(0) => Ok(Value::Integer(1)),
        _ => Err(a[1].as_text().unwrap_or_default().to_owned()),
    }),
    // mysql_octets(value): `octet_length`, which C SQLite has only since 3.43.
    function("mysql_octets", (1, 1), |a| {
        let bytes = match &a[0] {
            Value::Blob(bytes) => Some(bytes.len()),
            other => text(other).map(|text| text.len()),
        };
        Ok(bytes.map_or(Value::Null, |bytes| Value::Integer(bytes as i64)))
    }),
    // mysql_try(name, …): that function's result, or NULL if it fails.
    function("mysql_try", (1, MANY), attempt),
    // mysql_broken(condition): true if it is true, or if a `mysql_try` in it has failed.
    function("mysql_broken", (1, 1), |a| {
        Ok(Value::Integer(
            (HAS_FAILED.take() || a[0] == Value::Integer(1)).into(),
        ))
    }),
];

thread_local! {
    static HAS_FAILED: Cell<bool> = const { Cell::new(false) };
    static WRITES_ANEW: Cell<bool> = const { Cell::new(false) };
    static IS_TRANSLATED: Cell<bool> = const { Cell::new(false) };
}

/// Says whether this thread's statement comes from a MySQL client. The listener of an earlier release asks for no
/// warnings, by which that would show.
pub fn set_translated(is_translated: bool) {
    IS_TRANSLATED.set(is_translated);
}

/// Returns what [`set_translated`] has said.
pub fn is_translated() -> bool {
    IS_TRANSLATED.get()
}

/// Runs a statement. `is_anew` says that its client has computed the rows that it writes. Rows that are only loaded or
/// verified may have been computed in a session of any time zone.
pub fn writing_anew<T>(is_anew: bool, run: impl FnOnce() -> T) -> T {
    struct Outer(bool);
    impl Drop for Outer {
        fn drop(&mut self) {
            WRITES_ANEW.set(self.0);
        }
    }
    let _outer = Outer(WRITES_ANEW.replace(is_anew));
    run()
}

/// A function that a constraint can call. `mysql_try` is none, so that calls do not nest.
pub fn named(name: &str) -> Option<&'static Function> {
    static ALL: LazyLock<HashMap<&str, &Function>> = LazyLock::new(|| {
        super::all()
            .map(|function| (function.name, function))
            .collect()
    });
    ALL.get(name)
        .copied()
        .filter(|_| name != "mysql_try" && !crate::report::has_effect(name))
}

fn attempt(args: &[Value]) -> Outcome {
    let function = args[0].as_text().and_then(named);
    let function = function.filter(|it| (it.least..=it.most).contains(&(args.len() - 1)));
    let function =
        function.ok_or_else(|| errors::WRONG_ARGUMENTS.text("Incorrect arguments to mysql_try"))?;
    Ok(function.call(&args[1..]).unwrap_or_else(|_| {
        HAS_FAILED.set(true);
        Value::Null
    }))
}
