//! Calls that MySQL rejects and MariaDB answers. Release 0.2.0 ran them, so they have MariaDB's answer.
//!
//! A *foreign* document is neither JSON nor text, such as a number or a BLOB. The translator passes it as bytes.

use super::path::{Cell, Leg};
use crate::convert::bytes;
use crate::json_functions::path;
use crate::value::Value;
use crate::{Outcome, errors, warnings};

pub(crate) const WILDCARD: &str = "This JSON path may not contain *, ** or a range.";

pub(crate) fn is_foreign(document: &Value) -> bool {
    matches!(document, Value::Blob(_))
}

pub(crate) fn is_foreign_scalar(document: &Value) -> bool {
    matches!(document, Value::Blob(text) if !matches!(text.trim_ascii_start(), [b'[' | b'{', ..]))
}

/// In MariaDB, `last` lies behind a scalar.
pub(crate) fn within(document: &Value, mut legs: Vec<Leg>) -> Vec<Leg> {
    if is_foreign_scalar(document) {
        for leg in &mut legs {
            if let Leg::Cell(cell @ Cell::FromEnd(_)) = leg {
                *cell = Cell::FromStart(1);
            }
        }
    }
    legs
}

/// MariaDB converts a string that it puts into a foreign scalar to the character set of that one.
pub(crate) fn unless_garbled(original: &Value, changed: Value) -> Outcome {
    let is_ascii = |value| bytes(value).is_none_or(|it| it.is_ascii());
    if is_foreign_scalar(original) && is_ascii(original) && !is_ascii(&changed) {
        return Err(errors::INVALID_JSON_CHARSET.text("CONVERT this document to utf8mb4"));
    }
    Ok(changed)
}

/// True, with a warning, for a path that can lead to several values. The result is then NULL.
pub(crate) fn warns_of_wildcard(legs: &[Leg]) -> bool {
    let has_one = legs.iter().any(Leg::is_wildcard);
    if has_one {
        warnings::warn(errors::INVALID_JSON_PATH_WILDCARD, || WILDCARD.into());
    }
    has_one
}

/// NULL instead of an error, if an argument is NULL. `warns` gets the arguments before that one.
pub(crate) fn or_null(args: &[Value], outcome: Outcome, warns: fn(&[Value]) -> bool) -> Outcome {
    outcome.or_else(|error| {
        let at = args.iter().position(|it| *it == Value::Null).ok_or(error)?;
        if warns(&args[..at]) {
            warnings::warn(errors::INVALID_JSON_TEXT_IN_PARAM, || {
                "Invalid JSON text or path in an argument of a function.".into()
            });
        }
        Ok(Value::Null)
    })
}

pub(crate) fn is_no_path(value: &Value) -> bool {
    path(value).is_err()
}
