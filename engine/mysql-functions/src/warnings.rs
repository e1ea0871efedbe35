//! The warnings of the statement that runs on this thread.
//!
//! A function that goes on with a substitute for a bad value calls [`warn`]. In a strict write the call then fails with
//! that warning as its error, as in MySQL, so no function needs to know the mode.

use std::cell::RefCell;
use std::collections::BTreeMap;

use crate::convert;
use crate::deferred::Held;
use crate::errors::{self, Code};
use crate::report::Counts;
use crate::running_sums::List;
use crate::stored::Round;
use crate::value::Value;

/// How many a statement keeps. Further ones are only counted.
pub const KEPT_MAX: usize = 64;
const MESSAGE_BYTES_MAX: usize = 512;

/// How grave a condition is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    /// Never an error.
    Note,
    /// An error in a strict write.
    Warning,
}

/// What a statement has raised.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Warnings {
    /// How many.
    pub count: u64,
    /// How many of them are notes.
    pub notes: u64,
    /// The first of them.
    pub kept: Vec<(Level, Code, String)>,
}

impl Warnings {
    /// One more.
    pub fn push(&mut self, level: Level, code: Code, message: impl FnOnce() -> String) {
        self.push_times(1, level, code, message);
    }

    /// The same several times.
    pub fn push_times(
        &mut self,
        times: u64,
        level: Level,
        code: Code,
        message: impl FnOnce() -> String,
    ) {
        self.count += times;
        self.notes += if level == Level::Note { times } else { 0 };
        let room = KEPT_MAX.saturating_sub(self.kept.len());
        let kept = times.min(room as u64) as usize;
        if kept > 0 {
            self.kept.extend(std::iter::repeat_n(
                (level, code, shortened(&message())),
                kept,
            ));
        }
    }

    /// Adds those that were raised later.
    pub fn append(&mut self, later: Self) {
        self.count += later.count;
        self.notes += later.notes;
        self.kept.extend(later.kept);
        self.kept.truncate(KEPT_MAX);
    }
}

/// A message within MySQL's limit.
pub fn shortened(message: &str) -> String {
    message[..message.floor_char_boundary(MESSAGE_BYTES_MAX)].to_owned()
}

#[derive(Default)]
pub(crate) struct Collector {
    pub(crate) is_strict: bool,
    /// The first warning that is an error in a strict write.
    pub(crate) failure: Option<String>,
    /// While there are any, no call fails for a warning.
    pub(crate) held: Vec<Held>,
    pub(crate) raised: Warnings,
    pub(crate) counts: Counts,
    pub(crate) window_terms: BTreeMap<i64, List>,
    pub(crate) round: Option<Box<Round>>,
    /// `count` and `notes` when the current row began.
    before_row: (u64, u64),
}

impl Collector {
    pub(crate) fn mark(&mut self) {
        self.before_row = (self.raised.count, self.raised.notes);
    }

    /// Drops what was raised since the mark: SET computes the values of that test again.
    pub(crate) fn forget_test(&mut self) {
        self.forget_since(self.before_row);
    }

    pub(crate) fn forget_since(&mut self, counts: (u64, u64)) {
        (self.raised.count, self.raised.notes) = counts;
        let kept = self.raised.count.min(KEPT_MAX as u64);
        self.raised.kept.truncate(kept as usize);
    }
}

thread_local! {
    static CURRENT: RefCell<Option<Collector>> = const { RefCell::new(None) };
}

/// `None` outside a statement of a MySQL client.
pub(crate) fn with_current<T>(run: impl FnOnce(&mut Collector) -> T) -> Option<T> {
    CURRENT.with_borrow_mut(|current| current.as_mut().map(run))
}

/// Raises a warning.
pub fn warn(code: Code, message: impl FnOnce() -> String) {
    if with_current(|current| current.failure.is_none()) != Some(true) {
        return raise(Level::Warning, code, message);
    }
    let message = shortened(&message());
    with_current(|current| current.failure = Some(code.text(&message)));
    raise(Level::Warning, code, || message);
}

/// Returns the result of a function. If it has none for an argument that is not NULL, that raises warning 1411.
pub(crate) fn or_incorrect(result: Option<Value>, argument: &Value, function: &str) -> Value {
    if let (None, Some(given)) = (&result, convert::text(argument)) {
        warn(errors::WRONG_VALUE_FOR_TYPE, || {
            format!("Incorrect string value: '{given:.128}' for function {function}")
        });
    }
    result.unwrap_or(Value::Null)
}

/// Raises a warning that is no error in a strict write either.
pub fn warn_only(code: Code, message: impl FnOnce() -> String) {
    raise(Level::Warning, code, message);
}

/// True while a statement of the MySQL listener runs.
pub(crate) fn is_collecting() -> bool {
    CURRENT.with_borrow(Option::is_some)
}

/// Raises a note.
pub fn note(code: Code, message: impl FnOnce() -> String) {
    raise(Level::Note, code, message);
}

fn raise(level: Level, code: Code, message: impl FnOnce() -> String) {
    // The message may ask the collector for the row.
    let has_room = with_current(|current| current.raised.kept.len() < KEPT_MAX);
    let message = (has_room == Some(true)).then(message);
    with_current(|current| {
        current
            .raised
            .push(level, code, || message.unwrap_or_default())
    });
}

/// Runs under a collector, or under none. The outer one comes back also after a panic.
pub(crate) fn under<T>(is_strict: Option<bool>, run: impl FnOnce() -> T) -> (T, Collector) {
    struct Outer(Option<Collector>);
    impl Drop for Outer {
        fn drop(&mut self) {
            CURRENT.set(self.0.take());
        }
    }
    let _outer = Outer(CURRENT.replace(is_strict.map(|is_strict| Collector {
        is_strict,
        ..Collector::default()
    })));
    (run(), CURRENT.take().unwrap_or_default())
}

/// Runs a statement, and gives what it has raised.
pub fn collect<T>(is_strict: bool, run: impl FnOnce() -> T) -> (T, Warnings) {
    let (done, collector) = under(Some(is_strict), run);
    (done, collector.raised)
}

/// The same for conversions outside the engine. Nothing fails; the last value is the error for a strict write.
pub fn collect_with_failure<T>(run: impl FnOnce() -> T) -> (T, Warnings, Option<String>) {
    let (done, collector) = under(Some(false), run);
    (done, collector.raised, collector.failure)
}

/// Runs a conversion that the statement has not asked for, and drops its warnings.
pub fn quietly<T>(run: impl FnOnce() -> T) -> T {
    under(None, run).0
}

/// Runs a function, which fails if it has warned in a strict write.
pub fn checked<T>(run: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    let outcome = run();
    let failure = with_current(|current| {
        current
            .failure
            .take_if(|_| current.is_strict && current.held.is_empty())
    });
    failure.flatten().map_or(outcome, Err)
}
