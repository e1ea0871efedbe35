//! What the engine tells the MySQL server about a statement beside its result: warnings, and rows that it does not count.

use crate::errors::Code;
use crate::value::Value;
use crate::warnings::{Collector, Warnings, under, warn, with_current};
use crate::{Function, MANY, deferred, error_text, function};

/// The function around an UPDATE's test whether a row changes, which is its second argument.
pub const DIFFERS: &str = "mysql_differs";

pub(super) const FUNCTIONS: &[Function] = &[
    // Begins a row, and is true. Its arguments only decide where the engine calls it.
    function("mysql_row", (0, MANY), |_| {
        with_current(|current| {
            current.counts.rows += 1;
            current.mark();
        });
        Ok(Value::Integer(1))
    }),
    // Begins the test of an upsert whether a row changes.
    function("mysql_mark", (0, 0), |_| {
        with_current(Collector::mark);
        Ok(Value::Null)
    }),
    // mysql_differs(mysql_row(), test, writes all): whether the row is written.
    function(DIFFERS, (3, 3), |args| {
        let [differs, writes_all] = [1, 2].map(|at| args[at] == Value::Integer(1));
        with_current(|current| {
            current.counts.unchanged += u64::from(!differs);
            if differs || writes_all {
                current.forget_test();
            }
        });
        Ok(Value::Integer((differs || writes_all).into()))
    }),
    function("mysql_hold", (0, 0), deferred::hold),
    function("mysql_release", (2, 2), deferred::release),
    function("mysql_settle", (1, 1), deferred::settle),
    // mysql_warn(value, error text[, 1]): the value with that warning, or with a third argument that error.
    function("mysql_warn", (2, 3), |args| {
        if let [_, Value::Text(error), _] = args {
            return Err(error.clone());
        }
        if let Some((number, _, message)) = args[1].as_text().and_then(error_text::parse) {
            match Code::of(number) {
                code @ crate::errors::NOT_SUPPORTED_YET => {
                    crate::warnings::warn_only(code, || message.to_owned())
                }
                code => warn(code, || message.to_owned()),
            }
        }
        Ok(args[0].clone())
    }),
];

/// True for a function that the engine must call wherever it stands, also with constant arguments.
pub fn has_effect(name: &str) -> bool {
    name == crate::stored::SINGLE || FUNCTIONS.iter().any(|function| function.name == name)
}

/// The number of the row that is being written, from 1.
pub fn row() -> u64 {
    with_current(|current| current.counts.rows)
        .unwrap_or(0)
        .max(1)
}

/// Sets that number, for conversions outside the engine.
pub fn set_row(row: u64) {
    with_current(|current| current.counts.rows = row);
}

/// Rows of a write.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// Those that it has matched or was offered, where it counts them.
    pub rows: u64,
    /// Those that had their new values already.
    pub unchanged: u64,
    /// Those that an upsert has changed.
    pub updated: u64,
    /// Those that a REPLACE has deleted.
    pub replaced: u64,
}

/// See the module's head.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    /// What the statement has raised.
    pub warnings: Warnings,
    /// What it has counted.
    pub counts: Counts,
}

impl Report {
    /// Runs a statement. `is_strict` is `None` for one that has asked for no report.
    pub fn of<T>(is_strict: Option<bool>, run: impl FnOnce() -> T) -> (T, Self) {
        let (done, collector) = under(is_strict, run);
        let (warnings, counts) = (collector.raised, collector.counts);
        (done, Self { warnings, counts })
    }

    /// True if it adds nothing to a result with so many changes.
    pub fn is_needless(&self, changes: u64) -> bool {
        let others = Counts {
            rows: 0,
            ..self.counts
        };
        self.warnings.count == 0 && self.counts.rows <= changes && others == Counts::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::errors::DATA_TRUNCATED;
    use crate::warnings::{KEPT_MAX, note};

    #[test]
    fn a_report_is_bounded() {
        let ((), report) = Report::of(Some(false), || {
            note(DATA_TRUNCATED, || "1 2\n".into());
            (0..100).for_each(|_| warn(DATA_TRUNCATED, || "€".repeat(1_000)));
        });
        let bytes: usize = report.warnings.kept.iter().map(|it| it.2.len()).sum();
        assert!(report.warnings.count == 101 && bytes < KEPT_MAX * 520);
    }

    #[test]
    fn a_statement_that_overtakes_another_has_none_of_its_mode_or_warnings() {
        let call = || crate::call("mysql_warn", &[1.into(), DATA_TRUNCATED.text("x").into()]);
        let ((inner, _), outer) = Report::of(Some(true), || Report::of(None, call));
        assert_eq!((inner, outer), (1.into(), Report::default()));
        assert_ne!(Report::of(Some(true), call).0, 1.into());
    }
}
