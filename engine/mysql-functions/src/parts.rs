//! Parts of a day: `YEAR(x)`, `WEEK(x, 3)`, `LAST_DAY(x)`.

use super::convert::{integer, text};
use super::dates::{DAY_US, Moment, SECOND_US, days_in_month, days_of, with_century};
use super::exact::Exact;
use super::time_arguments::{
    Digits, allows, compared_moment, date, date_if, day, incorrect, or_null,
};
use super::{Function, Outcome, function, read_date, unless_null, wide};
use crate::value::Value;
use crate::{errors, warnings};

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_date(value, modes)
    function("mysql_date", (1, 2), |a| {
        or_null(|| Some(date_if(&a[0], |m| allows(a.get(1), m))?.moment.date()))
    }),
    function("mysql_moment", (1, 3), whole),
    function("mysql_year", (1, 1), |a| of_date(a, |m| Some(m.year))),
    function("mysql_month", (1, 1), |a| of_date(a, |m| Some(m.month))),
    function("mysql_day", (1, 1), |a| of_date(a, |m| Some(m.day))),
    function("mysql_quarter", (1, 1), |a| {
        of_date(a, |m| Some((m.month + 2) / 3))
    }),
    function("mysql_dayofweek", (1, 1), |a| {
        of_day(a, |m| Some(weekday(m)? + 1))
    }),
    function("mysql_weekday", (1, 1), |a| {
        of_day(a, |m| Some((weekday(m)? + 6) % 7))
    }),
    function("mysql_dayofyear", (1, 1), |a| of_day(a, day_of_year)),
    function("mysql_week", (1, 2), |a| {
        let mode = a.get(1).and_then(integer).unwrap_or(0);
        of_day(a, |m| Some(week(m, mode)?.1))
    }),
    function("mysql_yearweek", (1, 2), |a| {
        let mode = a.get(1).and_then(integer).unwrap_or(0);
        of_day(a, |m| {
            week(m, mode | 2).map(|(year, week)| year * 100 + week)
        })
    }),
    function("mysql_last_day", (1, 1), |a| {
        or_null(|| {
            let m = date_if(&a[0], |m| m.month > 0)?.moment;
            let day = days_in_month(m.year, m.month);
            Some(Moment { day, ..m }.date())
        })
    }),
    function("mysql_to_days", (1, 1), |a| {
        of_day(a, |m| Some(m.day_number() + EPOCH))
    }),
    function("mysql_to_seconds", (1, 1), |a| {
        of_day(a, |m| {
            Some((m.day_number() + EPOCH) * 86_400 + m.time_micros() / SECOND_US)
        })
    }),
    function("mysql_from_days", (1, 1), |a| {
        or_null(|| {
            let found = of_days(integer(&a[0])?.saturating_sub(EPOCH));
            Some(found.filter(|m| m.year > 0).unwrap_or_default().date())
        })
    }),
    function("mysql_monthname", (1, 1), |a| {
        of_date(a, |m| month_name(m.month))
    }),
    function("mysql_dayname", (1, 1), |a| {
        of_day(a, |m| weekday(m).map(day_name))
    }),
    function("mysql_as_number", (1, 2), as_number),
    function("mysql_as_year", (1, 1), |a| or_null(|| as_year(&a[0]))),
    function("mysql_makedate", (2, 2), |a| or_null(|| makedate(a))),
    function("mysql_period_add", (2, 2), |a| unless_null(a, period_add)),
    function("mysql_period_diff", (2, 2), |a| {
        unless_null(a, |a| {
            Ok((months_of(&a[0], "period_diff")? - months_of(&a[1], "period_diff")?).into())
        })
    }),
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
    (moment.year > 0 || moment.month > 0).then(|| (moment.day_number() + 4).rem_euclid(7))
}

/// 1 is the first of January.
pub(super) fn day_of_year(moment: Moment) -> Option<i64> {
    let new_year = Moment {
        month: 1,
        day: 1,
        ..moment
    };
    (moment.month > 0).then(|| moment.day_number() - new_year.day_number() + 1)
}

/// The year that a week belongs to, and its number. Modes add up: 1 for weeks from Monday on, 2 for the
/// last week of the year before instead of week 0, 4 for the other rule of which week is the first.
pub(super) fn week(moment: Moment, mode: i64) -> Option<(i64, i64)> {
    let days = (!moment.is_zero_date()).then(|| moment.day_number())?;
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
pub(super) fn first_week(year: i64, mode: i64) -> i64 {
    let from_monday = mode & 1 != 0;
    let wants_whole = (mode & 4 != 0) == from_monday;
    let new_year = days_of(year, 1, 1);
    let passed = (new_year + if from_monday { 3 } else { 4 }).rem_euclid(7);
    let counts = passed == 0 || (!wants_whole && passed <= 3);
    new_year - passed + if counts { 0 } else { 7 }
}

fn of_date<T: Into<Value>>(args: &[Value], part: impl FnOnce(Moment) -> Option<T>) -> Outcome {
    or_null(|| part(date(&args[0])?.moment))
}

fn of_day<T: Into<Value>>(args: &[Value], part: impl FnOnce(Moment) -> Option<T>) -> Outcome {
    or_null(|| part(day(&args[0])?.moment))
}

/// The day that is so many after the beginning of 1970.
pub(super) fn of_days(days: i64) -> Option<Moment> {
    Moment::from_micros(days.checked_mul(DAY_US)?)
}

/// `mysql_moment(value, digits, modes)`
fn whole(args: &[Value]) -> Outcome {
    let digits = args.get(1).and_then(integer);
    if let Some(read_date::COMPARED | read_date::COMPARED_STRICTLY) = digits {
        return unless_null(args, |args| Ok(compared_moment(&args[0]).whole(6).into()));
    }
    let read = date_if(&args[0], |m| allows(args.get(2), m));
    or_null(|| Some(Digits::of(args.get(1)).moment(read?.moment)))
}

/// A day or a moment as the number that it is where numbers are wanted: 20240203040506. With a second argument, as the
/// digits of a DECIMAL: none behind the point, or six.
fn as_number(args: &[Value]) -> Outcome {
    // A double that stands for a datetime has the microseconds of its binary value, not those of its shortest print.
    if let [Value::Real(number @ 1e8..1e14), _] = args {
        return Ok(wide::stored(&Exact::read(&format!("{number:.6}"))));
    }
    // With 2, a DECIMAL of more than 18 digits is beyond every time, whatever its last digits are.
    if let [number, Value::Integer(2)] = args {
        let large = wide::exact(number).filter(|it| it.is_wider_than(18));
        return Ok(large.map_or_else(
            || number.clone(),
            |it| {
                Value::Integer(if it.is_negative() {
                    -i64::MAX
                } else {
                    i64::MAX
                })
            },
        ));
    }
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
    let minus = if sign < 0 { "-" } else { "" };
    Ok(match fraction == 0.0 {
        true if args.len() > 1 => Value::Text(whole.to_string()),
        false if args.len() > 1 => {
            Value::Text(format!("{minus}{}.{:06.0}", whole.abs(), fraction * 1e6))
        }
        true => Value::Integer(whole),
        false => Value::Real(whole as f64 + sign as f64 * fraction),
    })
}

/// `CAST(value AS YEAR)`. As a string, zero is the year 2000.
fn as_year(value: &Value) -> Option<i64> {
    let written = text(value).filter(|_| matches!(value, Value::Text(_) | Value::Blob(_)));
    if let Some(text) = &written
        && !text.trim_start().starts_with(|c: char| c.is_ascii_digit())
    {
        warnings::warn_only(errors::WRONG_VALUE, || {
            format!("Incorrect YEAR value: '{text:.128}'")
        });
        return None;
    }
    match integer(value)? {
        0 if written.is_none() => Some(0),
        short @ 0..100 => Some(with_century(short)),
        year @ 1901..=2155 => Some(year),
        _ => incorrect("YEAR", value),
    }
}

fn makedate(args: &[Value]) -> Option<String> {
    let year = match integer(&args[0])? {
        short @ 0..100 => with_century(short),
        year @ 100..=9999 => year,
        _ => return None,
    };
    let day = integer(&args[1]).filter(|day| *day > 0)?;
    Some(of_days(days_of(year, 1, 1).checked_add(day - 1)?)?.date())
}

/// Months from year 0 to a period, which is `YYMM` or `YYYYMM`.
fn months_of(period: &Value, function: &str) -> Result<i64, String> {
    let period = integer(period).unwrap_or(0);
    match (period / 100, period % 100) {
        (year @ 0..100, month @ 1..=12) => Ok(with_century(year) * 12 + month - 1),
        (year, month @ 1..=12) => Ok(year * 12 + month - 1),
        _ => Err(wrong_period(function)),
    }
}

fn wrong_period(function: &str) -> String {
    errors::WRONG_ARGUMENTS.text(&format!("Incorrect arguments to {function}"))
}

fn period_add(args: &[Value]) -> Outcome {
    let months = months_of(&args[0], "period_add")?.saturating_add(integer(&args[1]).unwrap_or(0));
    let period = match months {
        ..0 => None,
        0 => Some(0),
        1..1200 => Some(with_century(months / 12) * 100 + months % 12 + 1),
        _ => (months / 12)
            .checked_mul(100)
            .and_then(|year| year.checked_add(months % 12 + 1)),
    };
    period
        .map(Value::Integer)
        .ok_or_else(|| wrong_period("period_add"))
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
