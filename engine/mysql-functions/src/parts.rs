//! Parts of a day: `YEAR(x)`, `WEEK(x, 3)`, `LAST_DAY(x)`.

use super::convert::integer;
use super::dates::{Moment, civil, days_in_month, days_of, print_span};
use super::{Function, Outcome, function, read_date, unless_null};
use crate::errors;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_date", (1, 1), |a| {
        of(a, |m| Some(Value::Text(m.date())))
    }),
    function("mysql_moment", (1, 2), whole),
    function("mysql_time", (1, 1), time),
    function("mysql_year", (1, 1), |a| number(a, |m| Some(m.year))),
    function("mysql_month", (1, 1), |a| number(a, |m| Some(m.month))),
    function("mysql_day", (1, 1), |a| number(a, |m| Some(m.day))),
    function("mysql_hour", (1, 1), |a| {
        of_span(a, |us| us.abs() / 3_600_000_000)
    }),
    function("mysql_minute", (1, 1), |a| {
        of_span(a, |us| us.abs() / 60_000_000 % 60)
    }),
    function("mysql_second", (1, 1), |a| {
        of_span(a, |us| us.abs() / 1_000_000 % 60)
    }),
    function("mysql_microsecond", (1, 1), |a| {
        of_span(a, |us| us.abs() % 1_000_000)
    }),
    function("mysql_quarter", (1, 1), |a| {
        number(a, |m| Some((m.month + 2) / 3))
    }),
    function("mysql_dayofweek", (1, 1), |a| {
        number(a, |m| Some(weekday(m)? + 1))
    }),
    function("mysql_weekday", (1, 1), |a| {
        number(a, |m| Some((weekday(m)? + 6) % 7))
    }),
    function("mysql_dayofyear", (1, 1), |a| number(a, day_of_year)),
    function("mysql_week", (1, 2), |a| {
        let mode = a.get(1).and_then(integer).unwrap_or(0);
        number(&a[..1], |m| Some(week(m, mode)?.1))
    }),
    function("mysql_yearweek", (1, 2), |a| {
        let mode = a.get(1).and_then(integer).unwrap_or(0);
        number(&a[..1], |m| {
            let (year, week) = week(m, mode | 2)?;
            Some(year * 100 + week)
        })
    }),
    function("mysql_last_day", (1, 1), |a| {
        of(a, |m| {
            m.is_in_calendar().then(|| {
                let day = days_in_month(m.year, m.month);
                Value::Text(Moment { day, ..m }.date())
            })
        })
    }),
    function("mysql_to_days", (1, 1), |a| {
        number(a, |m| Some(m.days()? + EPOCH))
    }),
    function("mysql_from_days", (1, 1), |a| {
        unless_null(a, |a| {
            let (year, month, day) = civil(integer(&a[0]).unwrap_or(0).clamp(0, 3_652_424) - EPOCH);
            let found = Moment {
                year,
                month,
                day,
                ..Moment::default()
            };
            Ok(Value::Text(found.date()))
        })
    }),
    function("mysql_monthname", (1, 1), |a| {
        of(a, |m| Some(Value::from(month_name(m.month)?)))
    }),
    function("mysql_dayname", (1, 1), |a| {
        of(a, |m| {
            Some(Value::from(DAYS[usize::try_from(weekday(m)?).ok()?]))
        })
    }),
    function("mysql_as_number", (1, 1), as_number),
    function("mysql_makedate", (2, 2), makedate),
];

/// Days from year 0 to 1970, as `TO_DAYS` counts.
const EPOCH: i64 = 719_528;

const DAYS: [&str; 7] = [
    "Sunday",
    "Monday",
    "Tuesday",
    "Wednesday",
    "Thursday",
    "Friday",
    "Saturday",
];

const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

/// Its English name.
pub(super) fn month_name(month: i64) -> Option<&'static str> {
    MONTHS.get(usize::try_from(month - 1).ok()?).copied()
}

/// Its English name; 0 is Sunday.
pub(super) fn day_name(weekday: i64) -> &'static str {
    DAYS[usize::try_from(weekday.rem_euclid(7)).unwrap_or(0)]
}

/// 0 is Sunday.
pub(super) fn weekday(moment: Moment) -> Option<i64> {
    Some((moment.days()? + 4).rem_euclid(7))
}

/// 1 is the first of January.
pub(super) fn day_of_year(moment: Moment) -> Option<i64> {
    Some(moment.days()? - days_of(moment.year, 1, 1) + 1)
}

/// The year that a week belongs to, and its number. Modes add up: 1 for weeks from Monday on, 2 for the
/// last week of the year before instead of week 0, 4 for the other rule of which week is the first.
pub(super) fn week(moment: Moment, mode: i64) -> Option<(i64, i64)> {
    let days = moment.days()?;
    let year = moment.year;
    let first = first_week(year, mode);
    let has_zero = mode & 2 == 0;
    if days < first {
        let before = first_week(year - 1, mode);
        return Some(if has_zero {
            (year, 0)
        } else {
            (year - 1, (days - before) / 7 + 1)
        });
    }
    if !has_zero && days >= first_week(year + 1, mode) {
        return Some((year + 1, 1));
    }
    Some((year, (days - first) / 7 + 1))
}

/// The day on which week 1 begins: the first whole week, or the first with most of its days in the year.
fn first_week(year: i64, mode: i64) -> i64 {
    let from_monday = mode & 1 != 0;
    let wants_whole = (mode & 4 != 0) == from_monday;
    let new_year = days_of(year, 1, 1);
    let passed = (new_year + if from_monday { 3 } else { 4 }).rem_euclid(7);
    let counts = passed == 0 || (!wants_whole && passed <= 3);
    new_year - passed + if counts { 0 } else { 7 }
}

fn of(args: &[Value], part: impl FnOnce(Moment) -> Option<Value>) -> Outcome {
    let found = args.first().and_then(read_date::moment);
    Ok(found
        .and_then(|read| part(read.moment))
        .unwrap_or(Value::Null))
}

fn number(args: &[Value], part: impl FnOnce(Moment) -> Option<i64>) -> Outcome {
    of(args, |moment| part(moment).map(Value::Integer))
}

fn of_span(args: &[Value], part: impl FnOnce(i64) -> i64) -> Outcome {
    let span = args.first().and_then(read_date::span);
    Ok(span.map_or(Value::Null, |span| Value::Integer(part(span))))
}

fn whole(args: &[Value]) -> Outcome {
    let digits = args.get(1).and_then(integer);
    if let Some(how @ (read_date::COMPARED | read_date::COMPARED_STRICTLY)) = digits {
        let is_refused = |text: &str| {
            how == read_date::COMPARED_STRICTLY && !text.chars().all(|c| "0-:. ".contains(c))
        };
        return unless_null(args, |args| {
            match (
                read_date::compared(&args[0]),
                super::convert::text(&args[0]),
            ) {
                (None, Some(text)) if is_refused(&text) => Err(errors::TRUNCATED_WRONG_VALUE
                    .text(&format!("Incorrect datetime value: '{text:.128}'"))),
                (found, _) => Ok(Value::Text(found.unwrap_or_default().whole(6))),
            }
        });
    }
    of(args, |m| {
        let digits = digits
            .and_then(|d| usize::try_from(d).ok())
            .unwrap_or(m.digits());
        Some(Value::Text(m.rounded(digits).whole(digits)))
    })
}

fn time(args: &[Value]) -> Outcome {
    let span = args.first().and_then(read_date::span);
    Ok(span.map_or(Value::Null, |us| {
        Value::Text(print_span(us, if us % 1_000_000 == 0 { 0 } else { 6 }))
    }))
}

/// A day or a moment as the number that it is where numbers are wanted: 20240203040506.
fn as_number(args: &[Value]) -> Outcome {
    let Some(Value::Text(text)) = args.first() else {
        return Ok(args.first().cloned().unwrap_or(Value::Null));
    };
    let digits: String = text
        .chars()
        .take_while(|c| *c != '.')
        .filter(char::is_ascii_digit)
        .collect();
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let whole = sign * digits.parse::<i64>().unwrap_or(0);
    let fraction = text.split_once('.').map_or(0.0, |(_, fraction)| {
        format!("0.{fraction}").parse::<f64>().unwrap_or(0.0)
    });
    Ok(match fraction == 0.0 {
        true => Value::Integer(whole),
        false => Value::Real(whole as f64 + sign as f64 * fraction),
    })
}

fn makedate(args: &[Value]) -> Outcome {
    unless_null(args, |args| {
        let (year, day) = (
            integer(&args[0]).unwrap_or(0),
            integer(&args[1]).unwrap_or(0),
        );
        if day <= 0 || !(0..=9999).contains(&year) {
            return Ok(Value::Null);
        }
        let (year, month, day) = civil(days_of(year, 1, 1) + day.min(4_000_000) - 1);
        let found = Moment {
            year,
            month,
            day,
            ..Moment::default()
        };
        Ok(if year > 9999 {
            Value::Null
        } else {
            Value::Text(found.date())
        })
    })
}

#[cfg(test)]
mod tests {
    use crate::call;
    use crate::value::Value;

    #[test]
    fn weeks_are_numbered_by_the_mode() {
        let week = |day: &str, mode: i64| call("mysql_week", &[day.into(), mode.into()]);
        // Taken from a MySQL server.
        let known = [
            ("2008-02-20", [7, 8, 7, 8, 8, 7, 8, 7]),
            ("2000-01-01", [0, 0, 52, 52, 0, 0, 52, 52]),
            ("2008-12-31", [52, 53, 52, 1, 53, 52, 53, 52]),
        ];
        for (day, numbers) in known {
            for (mode, number) in (0_i64..).zip(numbers) {
                assert_eq!(
                    week(day, mode),
                    Value::Integer(number),
                    "{day}, mode {mode}"
                );
            }
        }
        let of_year = call("mysql_yearweek", &["1987-01-01".into()]);
        assert_eq!(of_year, Value::Integer(198_652));
    }

    #[test]
    fn a_zero_date_has_parts_and_no_weekday() {
        let zero = || [Value::from("0000-00-00 00:00:00")];
        assert_eq!(call("mysql_year", &zero()), Value::Integer(0));
        assert_eq!(call("mysql_dayofweek", &zero()), Value::Null);
        assert_eq!(call("mysql_last_day", &zero()), Value::Null);
        assert_eq!(
            call("mysql_last_day", &["2024-02-03".into()]),
            Value::from("2024-02-29")
        );
    }
}
