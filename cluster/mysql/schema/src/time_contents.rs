//! What the type of a date function takes from a parameter: `TIME('1:2:3.45')` is a TIME(2).
//!
//! Each [`Content`] has a plan of its own. So that other statements keep a single one, a statement is first planned for
//! plain values. That plan names the parameters that its date functions have asked about.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use tidegate_mysql_functions::parse_date::Parsed;
use tidegate_mysql_functions::read_date::fraction_digits;
use tidegate_mysql_functions::zones::instant_of;
use tidegate_sql::Value;

use super::types::Content;

/// Longer values are neither times nor formats.
const VALUE_BYTES_MAX: usize = 256;

/// What a function wants to know of a parameter.
#[derive(Debug, Clone, Copy)]
pub enum Asked {
    /// Its digits behind the second.
    Fraction,
    /// The type that it gives STR_TO_DATE.
    Format,
}

/// What one translation has asked, by the place of the parameter.
#[derive(Debug, Default)]
pub struct Questions(Mutex<BTreeMap<usize, Asked>>);

impl Questions {
    /// Notes one.
    pub fn ask(&self, at: usize, asked: Asked) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(at, asked);
    }

    /// All of them.
    pub fn all(&self) -> Vec<(usize, Asked)> {
        Vec::from_iter(
            self.0
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .clone(),
        )
    }
}

/// The answers that call for another plan than that for plain values.
pub fn answers(questions: &[(usize, Asked)], given: &[Value]) -> Vec<(usize, Content)> {
    let answer = |&(at, asked): &(usize, Asked)| {
        let text = short_text(given.get(at)?)?;
        let content = match asked {
            Asked::Format => Content::Format(Parsed::by(text)),
            Asked::Fraction => {
                Content::Fraction(Some(fraction_digits(text)).filter(|digits| *digits > 0)?)
            }
        };
        Some((at, content))
    };
    questions.iter().filter_map(answer).collect()
}

/// For a time that ends with an offset, in a session outside UTC.
pub fn with_offset(value: &Value) -> Option<Content> {
    let text = short_text(value)?;
    instant_of(text).map(|_| Content::WithOffset(fraction_digits(text)))
}

fn short_text(value: &Value) -> Option<&str> {
    value
        .as_text()
        .filter(|text| text.len() <= VALUE_BYTES_MAX && !text.contains('\0'))
}
