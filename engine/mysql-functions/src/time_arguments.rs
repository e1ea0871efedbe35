//! The arguments and results of date functions. What cannot be read raises a warning, and makes the result NULL.

use super::convert::{numeric, text, warn_truncated};
use super::dates::{Moment, SECOND_US, is_in_time_range, nearest_span, print_span};
use super::read_date::{self, Clock, Read};
use super::{Outcome, errors, warnings, wide};
use crate::value::Value;

/// In the `modes` of a function: `0000-00-00` is no date.
pub const NO_ZERO_DATE: u8 = 1;
/// Nor is another one whose month or day is zero.
pub const NO_ZERO_IN_DATE: u8 = 2;

/// The result of a function that is NULL wherever it gives up.
pub(super) fn or_null<T: Into<Value>>(run: impl FnOnce() -> Option<T>) -> Outcome {
    Ok(run().map_or(Value::Null, Into::into))
}

/// Warns of a value that is not of this kind, unless it is NULL.
pub(super) fn incorrect<T>(kind: &str, value: &Value) -> Option<T> {
    let given = text(value)?;
    warnings::warn(errors::TRUNCATED_WRONG_VALUE, || {
        format!("Incorrect {kind} value: '{given:.128}'")
    });
    None
}

/// Warns of a result beyond the range of its kind.
pub(super) fn overflow<T>(kind: &str) -> Option<T> {
    warnings::warn(errors::DATETIME_FUNCTION_OVERFLOW, || {
        format!("Datetime function: {kind} field overflow")
    });
    None
}

/// A date, whose parts may be zero.
pub(super) fn date(value: &Value) -> Option<Read> {
    date_if(value, |_| true)
}

/// A day of the calendar.
pub(super) fn day(value: &Value) -> Option<Read> {
    date_if(value, Moment::is_in_calendar)
}

pub(super) fn date_if(value: &Value, is_allowed: impl FnOnce(Moment) -> bool) -> Option<Read> {
    let read = read_date::moment(value).filter(|read| is_allowed(read.moment));
    let read = read.or_else(|| incorrect("datetime", value))?;
    note_lost_fraction(value, read);
    if !read.is_whole {
        warn_truncated(
            if read.has_time { "datetime" } else { "date" },
            &text(value)?,
        );
    }
    Some(read)
}

fn note_lost_fraction(value: &Value, read: Read) {
    if read_date::loses_fraction(value, read) {
        warnings::note(errors::TRUNCATED_WRONG_VALUE, || {
            format!(
                "Truncated incorrect date value: '{}'",
                text(value).unwrap_or_default()
            )
        });
    }
}

/// False for a date with zeros that these modes forbid.
pub(super) fn allows(modes: Option<&Value>, date: Moment) -> bool {
    let mode = match date == Moment::default() {
        true => NO_ZERO_DATE,
        false if date.month == 0 || date.day == 0 => NO_ZERO_IN_DATE,
        false => 0,
    };
    modes.and_then(Value::as_integer).unwrap_or(0) & i64::from(mode) == 0
}

/// A number of seconds in microseconds.
pub(super) fn seconds(value: &Value) -> Option<i64> {
    micros_of(value, true)
}

/// The same for an interval, whose further digits are dropped.
pub(super) fn interval_seconds(value: &Value) -> Option<i64> {
    micros_of(value, false)
}

fn micros_of(value: &Value, rounds: bool) -> Option<i64> {
    if let Some(blank) = value.as_text().filter(|text| text.trim_ascii().is_empty()) {
        warn_truncated("DECIMAL", blank);
    }
    if let Value::Integer(whole) = numeric(value)
        && whole.unsigned_abs() < 10_u64.pow(18)
    {
        return Some(whole.saturating_mul(SECOND_US));
    }
    let number = wide::exact(value)?.shortened(6, rounds);
    if number.is_wider_than(18) {
        warn_truncated("DECIMAL", &text(value)?);
    }
    match number.is_wider_than(12) {
        true => Some(if number.is_negative() {
            -i64::MAX
        } else {
            i64::MAX
        }),
        false => number.print(6).replace('.', "").parse().ok(),
    }
}

/// The reverse, as the digits of a DECIMAL. A text column stores none behind the point, or six.
pub(super) fn print_seconds(micros: i64) -> Value {
    let sign = if micros < 0 { "-" } else { "" };
    Value::Text(match (micros.abs() / SECOND_US, micros.abs() % SECOND_US) {
        (whole, 0) => format!("{sign}{whole}"),
        (whole, fraction) => format!("{sign}{whole}.{fraction:06}"),
    })
}

/// The digits of a result behind the second, which are a function's optional last argument. Without it, a result has
/// six if it has a fraction.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Digits(pub Option<usize>);

impl Digits {
    pub fn of(argument: Option<&Value>) -> Self {
        Self(argument.and_then(|it| Some(usize::try_from(it.as_integer()?).ok()?.min(6))))
    }

    /// An argument that is a TIME, or a day with its time.
    pub fn clock(self, value: &Value) -> Option<Clock> {
        match self.clock_or_day(value)? {
            clock if clock.is_number_of_day(value) => incorrect("time", value),
            clock => Some(clock),
        }
    }

    /// The same, or the number of a day.
    pub fn clock_or_day(self, value: &Value) -> Option<Clock> {
        let (clock, is_whole) = read_date::clock(value).or_else(|| incorrect("time", value))?;
        if !is_whole || !is_in_time_range(clock.span()) {
            warn_truncated("time", &text(value)?);
        }
        Some(match clock {
            Clock::Span(micros) => Clock::Span(nearest_span(micros, self.of_span(micros))),
            Clock::Day(_) => clock,
        })
    }

    fn of_span(self, micros: i64) -> usize {
        let has_fraction = micros % SECOND_US != 0 && is_in_time_range(micros);
        self.0.unwrap_or(if has_fraction { 6 } else { 0 })
    }

    /// A result that is a TIME.
    pub fn time(self, micros: i64) -> String {
        if !is_in_time_range(micros) {
            let seconds = micros / SECOND_US;
            let (minute, second) = (seconds.abs() / 60 % 60, seconds.abs() % 60);
            warn_truncated(
                "time",
                &format!("{}:{minute:02}:{second:02}", seconds / 3_600),
            );
        }
        let digits = self.of_span(micros);
        print_span(nearest_span(micros, digits), digits)
    }

    /// A result that is a DATETIME.
    pub fn moment(self, moment: Moment) -> String {
        let digits = self.0.unwrap_or(moment.digits());
        moment.rounded(digits).whole(digits)
    }
}

/// An argument that is a TIME, in microseconds.
pub(super) fn time(value: &Value) -> Option<i64> {
    Digits::default().clock(value).map(Clock::span)
}

/// One side of a comparison of dates. What is none counts as the zero date, and warns.
pub fn compared_moment(value: &Value) -> Moment {
    let read = read_date::as_compared(value);
    match read {
        Some(read) if read.is_whole => note_lost_fraction(value, read),
        _ => warn_compared("datetime", value),
    }
    read.map(|read| read.moment).unwrap_or_default()
}

/// Returns false for a string that is no day of the calendar, or has zeros that these modes forbid. A comparison in a
/// write takes no such constant.
pub fn is_comparable_date(value: &Value, zero_modes: u8) -> bool {
    let is_allowed =
        |date: Moment| date.is_storable() && allows(Some(&Value::Integer(zero_modes.into())), date);
    value.as_text().is_none() || read_date::compared(value).is_some_and(is_allowed)
}

/// Returns a constant that a write compares with dates. One that is not comparable counts as the zero date, and warns.
pub fn compared_in_write(value: &Value, zero_modes: u8) -> Moment {
    if is_comparable_date(value, zero_modes) {
        return compared_moment(value);
    }
    warn_compared("datetime", value);
    Moment::default()
}

/// Returns one side of a comparison of times. What is none counts as zero, and warns.
pub fn compared_time(value: &Value) -> String {
    let (span, is_whole) = read_date::span_and_end(value).unwrap_or_default();
    if !is_whole || !is_in_time_range(span) {
        warn_compared("time", value);
    }
    read_date::span_text(span)
}

fn warn_compared(kind: &str, value: &Value) {
    let given = text(value).unwrap_or_default();
    let message = || format!("Truncated incorrect {kind} value: '{given:.128}'");
    // MySQL takes an empty string for a TIME, also in a strict write.
    match kind == "time" && given.is_empty() {
        true => warnings::warn_only(errors::TRUNCATED_WRONG_VALUE, message),
        false => warnings::warn(errors::TRUNCATED_WRONG_VALUE, message),
    }
}
