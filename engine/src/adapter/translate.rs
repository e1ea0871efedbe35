//! Values and errors of the engine, and ours.

use std::panic::{AssertUnwindSafe, catch_unwind};

use tidegate_sql::ErrorCode;
use turso_core as tc;

use super::violations::violation_of_columns;
use crate::error::{Error, Result};
use crate::reserve;
use crate::statement_gate::refusals;
use crate::value::ValueRef;

/// Runs a call of the engine; a panic becomes an error.
pub(super) fn contain<T>(call: impl FnOnce() -> tc::Result<T>) -> Result<T> {
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(outcome) => outcome.map_err(from_core_error),
        Err(payload) => Err(Error::Panicked(panic_message(payload.as_ref()))),
    }
}

fn panic_message(payload: &(dyn std::any::Any + Send)) -> String {
    payload
        .downcast_ref::<&str>()
        .map(|s| (*s).to_owned())
        .or_else(|| payload.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "no message".to_owned())
}

pub(super) fn from_core(value: &tc::Value) -> ValueRef<'_> {
    match value {
        tc::Value::Null => ValueRef::Null,
        tc::Value::Numeric(tc::Numeric::Integer(i)) => ValueRef::Integer(*i),
        tc::Value::Numeric(tc::Numeric::Float(f)) => ValueRef::Real(f64::from(*f)),
        tc::Value::Text(t) => ValueRef::Text(t.as_str().as_bytes()),
        tc::Value::Blob(b) => ValueRef::Blob(b.as_ref()),
    }
}

pub(super) fn to_core(value: ValueRef<'_>) -> tc::Result<tc::Value> {
    Ok(match value {
        ValueRef::Null => tc::Value::Null,
        ValueRef::Integer(i) => tc::Value::from_i64(i),
        ValueRef::Real(r) => tc::Value::from_f64(r),
        ValueRef::Text(t) => {
            let text = std::str::from_utf8(t)
                .map_err(|_| tc::LimboError::InvalidArgument("text is not UTF-8".into()))?;
            tc::Value::from_text(text.to_owned())
        }
        ValueRef::Blob(b) => tc::Value::from_blob(b.to_vec()),
    })
}

/// What `CAST(real AS TEXT)` gives.
pub(crate) fn real_as_text(real: f64) -> String {
    tc::Value::from_f64(real).to_string()
}

pub(super) fn not_utf8() -> Error {
    Error::sql("text that is not UTF-8; read it with CAST(column AS BLOB)")
}

pub(super) fn from_core_error(error: tc::LimboError) -> Error {
    use tc::LimboError as E;
    let message = error.to_string();
    // SQLite says what is wrong, not who found it.
    let message = message
        .strip_prefix("Parse error: ")
        .unwrap_or(&message)
        .to_owned();
    let message = match message.starts_with("UNIQUE constraint") {
        true => violation_of_columns(&message).unwrap_or(message),
        false => message,
    };
    match error {
        E::Busy | E::TableLocked | E::StatementsInProgress(_) => Error::Busy,
        E::BusySnapshot => Error::StaleSnapshot,
        E::Interrupt => Error::Interrupted,
        E::DatabaseFull => Error::NoSpace(message),
        E::Corrupt(detail) => Error::Corrupt(detail),
        E::NotADB => Error::Corrupt(message),
        E::TooBig | E::OutOfMemory => Error::TooLarge(message),
        E::CompletionError(_) => from_io_error(&message),
        E::Constraint(_) | E::Raise(..) if message.starts_with(OWN_CODE) => own_error(&message),
        E::Constraint(_) => Error::Sql {
            code: constraint_code(&message),
            message,
        },
        E::ForeignKeyConstraint(_) => sql(ErrorCode::ForeignKey, message),
        // The engine raises a failed OR FAIL the way a trigger's RAISE is raised.
        E::Raise(..) => match constraint_code(&message) {
            ErrorCode::Constraint => sql(ErrorCode::Trigger, message),
            code => sql(code, message),
        },
        E::ReadOnly => sql(ErrorCode::ReadOnlyStatement, message),
        E::SchemaUpdated | E::SchemaConflict => sql(ErrorCode::Schema, message),
        _ => sql(ErrorCode::Error, message),
    }
}

/// Marks the message of an error that passes through the engine as a constraint's, which keeps the transaction open.
const OWN_CODE: char = '\u{1}';

/// An error of a statement, in the form that gives the same one when it comes back from the engine.
pub(super) fn to_statement_error(code: ErrorCode, message: &str) -> tc::LimboError {
    tc::LimboError::Constraint(format!("{OWN_CODE}{code} {message}"))
}

/// The error of a function. It undoes its statement and no more, whatever the statement's OR clause says.
pub(super) fn to_function_error(message: &str) -> tc::LimboError {
    to_aborting_error(ErrorCode::Error, message)
}

/// The same with another code. The reason of a refusal gives that refusal, whose subject is the message.
pub(super) fn to_aborting_error(code: impl std::fmt::Display, message: &str) -> tc::LimboError {
    let marked = format!("{OWN_CODE}{code} {message}");
    tc::LimboError::Raise(turso_parser::ast::ResolveType::Abort, marked)
}

pub(super) fn is_function_error(error: &tc::LimboError) -> bool {
    matches!(error, tc::LimboError::Raise(_, message) if message.starts_with(OWN_CODE))
}

fn own_error(marked: &str) -> Error {
    let (code, message) = marked[1..].split_once(' ').unwrap_or_default();
    if let Some(refusal) = refusals().iter().find(|it| it.reason == code) {
        return refusal.refuse(message);
    }
    // A trigger's RAISE can begin with the mark, and must not pass for an error that clients retry.
    let known = ErrorCode::named(code).filter(|code| {
        use ErrorCode::{Constraint, CorruptVirtualTable, Datatype, Mismatch};
        matches!(code, Constraint | CorruptVirtualTable | Datatype | Mismatch)
    });
    sql(known.unwrap_or(ErrorCode::Error), message.to_owned())
}

pub(super) fn sql(code: ErrorCode, message: String) -> Error {
    Error::Sql { code, message }
}

/// The engine tells errors of the file system by text only: the standard library's name of
/// their kind, or the system's own words.
///
/// A write that found the disk full has left nothing. An fsync that did has: the bytes are in the
/// file for a later reader, and may or may not reach the disk.
fn from_io_error(message: &str) -> Error {
    let lower = message.to_ascii_lowercase();
    let full = ["no storage space", "no space", "quota", "storagefull"];
    let of_fsync = lower.contains("(sync)");
    if message.contains(reserve::TOO_LARGE) {
        Error::NoSpace(reserve::TOO_LARGE.to_owned())
    } else if !of_fsync && full.iter().any(|word| lower.contains(word)) {
        Error::NoSpace(message.to_owned())
    } else {
        Error::Io(message.to_owned())
    }
}

fn constraint_code(message: &str) -> ErrorCode {
    const CODES: [(&str, ErrorCode); 6] = [
        // The gate's stand-in for that constraint (ADR 227).
        (
            "CHECK constraint failed: NOT NULL of a generated column",
            ErrorCode::NotNull,
        ),
        ("UNIQUE constraint", ErrorCode::Unique),
        ("PRIMARY KEY constraint", ErrorCode::PrimaryKey),
        ("NOT NULL constraint", ErrorCode::NotNull),
        ("CHECK constraint", ErrorCode::Check),
        ("FOREIGN KEY constraint", ErrorCode::ForeignKey),
    ];
    CODES
        .iter()
        .find(|(words, _)| message.starts_with(words))
        .map_or(ErrorCode::Constraint, |(_, code)| *code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_is_not_taken_for_a_broken_one() {
        const EIO: i32 = 5;
        const ENOSPC: i32 = 28;
        const EDQUOT: i32 = 122;
        let sorted = |code| {
            let error = std::io::Error::from_raw_os_error(code);
            let by_kind = from_io_error(&format!("I/O error (pwritev): {}", error.kind()));
            let by_text = from_io_error(&error.to_string());
            [by_kind, by_text].map(|error| matches!(error, Error::NoSpace(_)))
        };
        assert_eq!(sorted(ENOSPC), [true, true]);
        assert_eq!(sorted(EDQUOT), [true, true]);
        assert_eq!(sorted(EIO), [false, false]);
    }

    #[test]
    fn a_failed_sync_names_its_cause_and_is_no_clean_failure() {
        for (errno, words) in [(5, "os error 5"), (28, "no storage space"), (122, "quota")] {
            let failure = std::io::Error::from_raw_os_error(errno);
            let error = from_core_error(super::super::data_file::sync_error(failure));
            assert!(
                matches!(&error, Error::Io(why) if why.contains(words)),
                "{error:?}"
            );
        }
    }
}
