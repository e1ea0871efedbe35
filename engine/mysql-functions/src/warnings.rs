//! The warnings of the statement that runs on this thread.
//!
//! A function that goes on with a substitute for a bad value calls [`warn`]. In a strict write the call then fails with
//! that warning as its error, as in MySQL, so no function needs to know the mode.

use std::cell::RefCell;

use crate::Outcome;
use crate::errors::Code;

/// How many a statement keeps. Further ones are only counted.
pub const KEPT_MAX: usize = 64;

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
    /// The first of them.
    pub kept: Vec<(Level, Code, String)>,
}

#[derive(Default)]
struct Collector {
    is_strict: bool,
    failure: Option<String>,
    raised: Warnings,
}

thread_local! {
    static CURRENT: RefCell<Option<Collector>> = const { RefCell::new(None) };
}

/// Raises a warning.
pub fn warn(code: Code, message: impl FnOnce() -> String) {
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
    let Some(mut current) = CURRENT.take() else {
        return;
    };
    current.raised.count += 1;
    if current.is_strict && level == Level::Warning {
        current.failure.get_or_insert_with(|| code.text(&message()));
    } else if current.raised.kept.len() < KEPT_MAX {
        current.raised.kept.push((level, code, message()));
    }
    CURRENT.set(Some(current));
}

/// Runs a statement, and gives what it has raised.
pub fn collect<T>(is_strict: bool, run: impl FnOnce() -> T) -> (T, Warnings) {
    let outer = CURRENT.replace(Some(Collector {
        is_strict,
        ..Collector::default()
    }));
    let done = run();
    (done, CURRENT.replace(outer).unwrap_or_default().raised)
}

/// Runs a function, which fails if it has warned in a strict write.
pub(crate) fn checked(run: impl FnOnce() -> Outcome) -> Outcome {
    let outcome = run();
    let failure = CURRENT.with_borrow_mut(|current| current.as_mut()?.failure.take());
    failure.map_or(outcome, Err)
}
