//! `mysql_expect(value, least length)`: stops a plan at a value that it would compare wrongly.
//!
//! The value is returned unless it is a text that holds a NUL, or is shorter than the given number of bytes.

use super::{Function, error_text, function};
use crate::value::Value;

/// The message of its error, whose number is 1235.
pub const UNEXPECTED: &str = "This version of MySQL doesn't yet support 'a NUL in case-insensitive text \
    that this statement compares (give the column a _bin collation)'";

pub(super) const FUNCTIONS: &[Function] = &[function("mysql_expect", (2, 2), |args| {
    let least = args[1].as_integer().unwrap_or(0);
    match &args[0] {
        Value::Text(text) if text.contains('\0') || (text.len() as i64) < least => {
            Err(error_text::build(1235, "42000", UNEXPECTED))
        }
        value => Ok(value.clone()),
    }
})];
