//! Functions of a TIME, most of which also take a day with its time. An optional last argument is the result's
//! [`Digits`].

use super::convert::{integer, number, text, warn_truncated};
use super::dates::{DAY_US, Moment, SECOND_US, is_in_time_range};
use super::read_date::{self, Clock};
use super::time_arguments::{
    Digits, compared_time, date, incorrect, or_null, overflow, print_seconds, seconds, time,
};
use super::{Function, Outcome, function, unless_null};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_time", (1, 2), |a| {
        if a.get(1) == Some(&Value::Integer(read_date::COMPARED)) {
            return unless_null(a, |a| Ok(compared_time(&a[0]).into()));
        }
        let digits = Digits::of(a.get(1));
        or_null(|| Some(digits.time(digits.clock(&a[0])?.span())))
    }),
    // The text that a date function made, with midnight if it is only a day.
    function("mysql_with_time", (1, 1), |a| {
        Ok(match a[0].as_text() {
            Some(day) if !day.contains(':') => format!("{day} 00:00:00").into(),
            _ => a[0].clone(),
        })
    }),
    function("mysql_hour", (1, 1), |a| part(a, |us| us / HOUR_US)),
    function("mysql_minute", (1, 1), |a| {
        part(a, |us| us / MINUTE_US % 60)
    }),
    function("mysql_second", (1, 1), |a| {
        part(a, |us| us / SECOND_US % 60)
    }),
    function("mysql_microsecond", (1, 1), |a| {
        or_null(|| Some(Digits(Some(6)).clock(&a[0])?.span().abs() % SECOND_US))
    }),
    function("mysql_extract", (2, 2), |a| or_null(|| extract(a))),
    function("mysql_timediff", (2, 3), |a| or_null(|| timediff(a))),
    function("mysql_addtime", (2, 3), |a| or_null(|| addtime(a, 1))),
    function("mysql_subtime", (2, 3), |a| or_null(|| addtime(a, -1))),
    function("mysql_maketime", (3, 4), |a| or_null(|| maketime(a))),
    function("mysql_sec_to_time", (1, 2), |a| or_null(|| sec_to_time(a))),
    function("mysql_time_to_sec", (1, 2), |a| {
        or_null(|| {
            let micros = Digits::of(a.get(1)).clock(&a[0])?.span();
            Some(match a.len() {
                1 => Value::Integer(micros / SECOND_US),
                _ => print_seconds(micros),
            })
        })
    }),
];

/// The least that MySQL tells from zero.
const NANOSECOND: f64 = 1e-9;
const MINUTE_US: i64 = 60 * SECOND_US;
const HOUR_US: i64 = 60 * MINUTE_US;

/// From the first day of year 1 to the end of 9999.
const CALENDAR_US: i64 = 3_652_059 * DAY_US;

/// Microseconds of each part of a unit such as `HOUR_SECOND`.
pub(super) fn unit_parts(unit: &str) -> Option<&'static [i64]> {
    const NAMES: [&str; 5] = ["DAY", "HOUR", "MINUTE", "SECOND", "MICROSECOND"];
    const SIZES: &[i64] = &[DAY_US, HOUR_US, MINUTE_US, SECOND_US, 1];
    let place = |name| NAMES.iter().position(|known| *known == name);
    let (from, to) = unit.split_once('_').unwrap_or((unit, unit));
    SIZES.get(place(from)?..=place(to)?)
}

fn part(args: &[Value], of: impl FnOnce(i64) -> i64) -> Outcome {
    or_null(|| Some(of(time(&args[0])?.abs())))
}

/// True for a string that is written as a day, and not as a time.
fn is_written_as_day(value: &Value) -> bool {
    let rest = value
        .as_text()
        .unwrap_or_default()
        .trim()
        .trim_start_matches(|c: char| c.is_ascii_digit());
    rest.starts_with(['-', '/']) && read_date::compared(value).is_some()
}

/// Twelve digits are a day with its time, even if they begin with zeros.
fn is_compact_moment(text: &str) -> bool {
    text.bytes().take_while(u8::is_ascii_digit).count() >= 12
}

/// `mysql_extract(value, unit)`: the digits of the unit's parts side by side, with the sign of a TIME.
fn extract(args: &[Value]) -> Option<i64> {
    let value = &args[0];
    let clock = match read_date::clock(value) {
        _ if is_written_as_day(value) => Clock::Day(date(value)?),
        Some((Clock::Day(read), _)) if !read.has_time => return incorrect("time", value),
        Some((Clock::Span(span), _)) if !is_in_time_range(span) && value.as_text().is_none() => {
            return incorrect("time", value);
        }
        _ => Digits::default().clock(value)?,
    };
    let span = clock.span();
    let append = |number: i64, size: &i64| match (*size, clock) {
        (DAY_US, Clock::Day(read)) => read.moment.day,
        (DAY_US, Clock::Span(_)) => 0,
        (HOUR_US, _) => number * 100 + span / HOUR_US,
        (1, _) => number * SECOND_US + span % SECOND_US,
        _ => number * 100 + span / size % 60,
    };
    Some(unit_parts(args[1].as_text()?)?.iter().fold(0, append))
}

fn micros_of(moment: Moment) -> i64 {
    moment.day_number() * DAY_US + moment.time_micros()
}

fn timediff(args: &[Value]) -> Option<String> {
    let digits = Digits::of(args.get(2));
    Some(digits.time(
        match (
            digits.clock_or_day(&args[0])?,
            digits.clock_or_day(&args[1])?,
        ) {
            (Clock::Span(a), Clock::Span(b)) => a - b,
            (Clock::Day(a), Clock::Day(b)) if a.has_time == b.has_time => {
                micros_of(a.moment) - micros_of(b.moment)
            }
            _ => return None,
        },
    ))
}

fn addtime(args: &[Value], sign: i64) -> Option<String> {
    let digits = Digits::of(args.get(2));
    // Only a replica of an earlier release sends a day without digits, and means its midnight.
    let start = match args.len() == 2 && is_written_as_day(&args[0]) {
        true => Clock::Day(date(&args[0])?),
        false => digits.clock_or_day(&args[0])?,
    };
    let added = read_date::duration(&args[1])
        .filter(|(span, _)| span.abs() < CALENDAR_US && !is_written_as_day(&args[1]))
        .filter(|_| !args[1].as_text().is_some_and(is_compact_moment));
    let (added, is_whole) = added.or_else(|| incorrect("time", &args[1]))?;
    if !is_whole {
        warn_truncated("time", &text(&args[1])?);
    }
    match start {
        Clock::Span(span) => Some(digits.time(span + sign * added)),
        Clock::Day(read) if read.moment.is_zero_date() => None,
        Clock::Day(read) => {
            let moved = Moment::from_micros(micros_of(read.moment) + sign * added);
            let moved = moved.or_else(|| overflow("datetime"))?;
            (moved.year > 0).then(|| digits.moment(moved))
        }
    }
}

fn maketime(args: &[Value]) -> Option<String> {
    let (hours, minute, micros) = (integer(&args[0]), integer(&args[1]), seconds(&args[2]));
    let micros = micros
        .filter(|_| number(&args[2]).is_some_and(|given| given > -NANOSECOND && given < 60.0))?;
    let span =
        read_date::span_of(hours?.saturating_abs(), minute.filter(|it| *it >= 0)?, 0)? + micros;
    let time = Digits::of(args.get(3)).time(if hours? < 0 { -span } else { span });
    // MySQL's largest TIME has no fraction.
    Some(
        match time.split_once('.').filter(|_| !is_in_time_range(span)) {
            Some((whole, nines)) => format!("{whole}.{}", "0".repeat(nines.len())),
            None => time,
        },
    )
}

/// What is rounded to zero keeps its sign.
fn sec_to_time(args: &[Value]) -> Option<String> {
    let micros = seconds(&args[0])?;
    let sign = if micros == 0 && number(&args[0])? <= -NANOSECOND {
        "-"
    } else {
        ""
    };
    Some(format!("{sign}{}", Digits::of(args.get(1)).time(micros)))
}
