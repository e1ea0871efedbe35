//! Refuses or counts the statements that take a word in double [`quotes`] as a string (ADR 417).
//!
//! Only a statement's own text is judged. The views that it reads and the triggers that it fires keep their meaning.

use std::sync::atomic::Ordering;

use crate::activity::slow_log;
use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::quotes::{self, Rule};
use crate::statement_gate::Kind;
use crate::threads::statement::Statement;

/// Lets `work` run a statement, unless it takes a word of its own as a string and may not. It is always refused if the
/// engine would take a name without double quotes as one, or if it is invalid as the client wrote it.
pub(super) fn around<T>(
    connection: &mut Connection,
    statement: &Statement,
    work: impl FnOnce(&mut Connection) -> Result<T>,
) -> Result<T> {
    let known = &*statement.inspected;
    (known.outline).check_validity(statement.cancel.is_translated)?;
    if let Some(name) = &known.outline.named.unknown_column {
        return Err(Error::sql(format!("no such column: {name}")));
    }
    let (Some(own), Some(rule)) = (&known.own_words, statement.cancel.quotes.get()) else {
        return work(connection);
    };
    let judge = |connection: &mut Connection| match own.first_string(connection)? {
        Some(word) if *rule != Rule::Lenient => Err(no_such_column(&word)),
        found => Ok(found.is_some()),
    };
    let has_string = judge(connection)?;
    let version = connection.compiled_schema_version();
    let done = work(connection)?;
    // A read outside a transaction learns of a newer schema only when it begins.
    if known.kind == Kind::Read && connection.compiled_schema_version() != version {
        judge(connection)?;
    }
    if has_string {
        count(statement, !own.is_logged.swap(true, Ordering::Relaxed));
    }
    Ok(done)
}

/// Counts a statement that has run with a string in double quotes.
pub(super) fn count(statement: &Statement, is_first: bool) {
    quotes::count_statement();
    if let Some(activity) = statement.cancel.activity.as_ref().filter(|_| is_first) {
        slow_log::quoted_string(activity, statement.sql());
    }
}

/// Returns the error for a word that would be a string.
pub(super) fn no_such_column(word: &str) -> Error {
    Error::sql(format!(
        "no such column: {word}; write a string in single quotes, or set sql.strict_quotes = false to allow double ones"
    ))
}
