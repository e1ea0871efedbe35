//! What the type of a date function takes from a parameter: `TIME('1:2:3.45')` is a TIME(2).
//!
//! Each [`Content`] has a plan of its own. So that other statements keep a single one, only those that name such a
//! function tell these apart.

use std::sync::OnceLock;

use tidegate_mysql_functions::parse_date::Parsed;
use tidegate_mysql_functions::read_date::fraction_digits;
use tidegate_mysql_functions::zones::instant_of;
use tidegate_sql::Value;

use super::types::Content;

/// Longer values are neither times nor formats.
const VALUE_BYTES_MAX: usize = 256;

const READ_FRACTIONS: [&str; 11] = [
    "addtime",
    "convert_tz",
    "from_unixtime",
    "greatest",
    "least",
    "subtime",
    "time",
    "time_to_sec",
    "timediff",
    "timestamp",
    "unix_timestamp",
];

/// Describes the parameters of one statement.
pub struct TimeContents<'s> {
    shape: &'s str,
    is_in_utc: bool,
    reads_fractions: OnceLock<bool>,
    reads_formats: OnceLock<bool>,
}

impl<'s> TimeContents<'s> {
    /// For the statement with this shape.
    pub fn new(shape: &'s str, is_in_utc: bool) -> Self {
        Self {
            shape,
            is_in_utc,
            reads_fractions: OnceLock::new(),
            reads_formats: OnceLock::new(),
        }
    }

    /// `None` if no date function can depend on it.
    pub fn of(&self, value: &Value) -> Option<Content> {
        let digits = match value {
            Value::Text(text) if text.len() > VALUE_BYTES_MAX || text.contains('\0') => 0,
            Value::Text(text) if text.contains('%') => {
                let is_read = self
                    .reads_formats
                    .get_or_init(|| self.names(&["str_to_date"]));
                return is_read.then(|| Content::Format(Parsed::by(text)));
            }
            Value::Text(text) if !self.is_in_utc && instant_of(text).is_some() => {
                return Some(Content::WithOffset(fraction_digits(text)));
            }
            Value::Text(text) => fraction_digits(text),
            _ => 0,
        };
        (digits > 0
            && *self
                .reads_fractions
                .get_or_init(|| self.names(&READ_FRACTIONS)))
        .then_some(Content::Fraction(digits))
    }

    fn names(&self, functions: &[&str]) -> bool {
        let mut words = self
            .shape
            .split(|c: char| !c.is_ascii_alphabetic() && c != '_');
        words.any(|word| functions.iter().any(|name| name.eq_ignore_ascii_case(word)))
    }
}
