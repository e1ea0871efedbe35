//! What a plan takes from the text of a parameter: `TIME('1:2:3.45')` is a TIME(2), and no index serves `LIKE '%a'`.
//!
//! Each [`Content`] has a plan of its own. So that other statements keep a single one, a statement is first planned for
//! plain values. That plan names the parameters that it has asked about.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;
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
    /// The same where it is read as a date.
    FractionOfDate,
    /// The type that it gives STR_TO_DATE.
    Format,
    /// Whether it is a pattern that begins with a wildcard.
    Anchor,
}

/// What one translation has asked, by the place of the parameter.
#[derive(Debug, Default)]
pub struct Questions {
    asked: Mutex<BTreeMap<usize, Asked>>,
    dates: Mutex<BTreeSet<usize>>,
}

impl Questions {
    /// Notes one.
    pub fn ask(&self, at: usize, asked: Asked) {
        self.asked.lock().insert(at, asked);
    }

    /// Notes a parameter that is read as a date.
    pub fn note_date(&self, at: usize) {
        self.dates.lock().insert(at);
    }

    /// All of them.
    pub fn all(&self) -> Vec<(usize, Asked)> {
        let dates = self.dates.lock();
        Vec::from_iter(self.asked.lock().iter().map(|(at, asked)| match asked {
            Asked::Fraction if dates.contains(at) => (*at, Asked::FractionOfDate),
            _ => (*at, *asked),
        }))
    }
}

/// The answers that call for another plan than that for plain values.
pub fn answers(questions: &[(usize, Asked)], given: &[Value]) -> Vec<(usize, Content)> {
    let answer = |&(at, asked): &(usize, Asked)| {
        let value = given.get(at)?;
        let text = match asked {
            Asked::Anchor => value.as_text().filter(|text| !text.contains('\0'))?,
            _ => short_text(value)?,
        };
        let content = match asked {
            Asked::Anchor => text
                .starts_with(['%', '_'])
                .then_some(Content::Unanchored)?,
            Asked::Format => Content::Format(Parsed::by(text)),
            // Behind the day, the hour or the minute, a point is a separator.
            Asked::FractionOfDate
                if (4..=6).contains(
                    &text
                        .split(|c: char| !c.is_ascii_digit())
                        .filter(|part| !part.is_empty())
                        .count(),
                ) =>
            {
                return None;
            }
            Asked::Fraction | Asked::FractionOfDate => {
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
