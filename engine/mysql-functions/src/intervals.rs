//! Computing with days: `DATE_ADD`, `DATEDIFF`, `TIMESTAMPDIFF`, seconds since 1970.

use super::convert::{integer, number, text};
use super::dates::{DAY_US, Moment, days_in_month, print_span};
use super::zones::Zone;
use super::{Function, Outcome, function, read_date, unless_null};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_add", (3, 3), add),
    function("mysql_datediff", (2, 2), |a| {
        two(a, |a, b| Some(Value::Integer(a.days()? - b.days()?)))
    }),
    function("mysql_diff", (3, 3), difference),
    function("mysql_timediff", (2, 2), timediff),
    function("mysql_addtime", (2, 2), addtime),
    function("mysql_unix", (2, 2), unix),
    function("mysql_from_unix", (2, 2), from_unix),
    function("mysql_sec_to_time", (1, 1), |a| {
        unless_null(a, |a| {
            let seconds = number(&a[0]).unwrap_or(0.0);
            let digits = if seconds.fract() == 0.0 { 0 } else { 6 };
            Ok(Value::Text(print_span((seconds * 1e6) as i64, digits)))
        })
    }),
    function("mysql_time_to_sec", (1, 1), |a| {
        let span = a.first().and_then(read_date::span);
        Ok(span.map_or(Value::Null, |us| Value::Integer(us / 1_000_000)))
    }),
    function("mysql_convert_tz", (3, 3), convert_tz),
];

/// An interval: months and microseconds, one of which is zero in all that MySQL knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Span {
    months: i64,
    micros: i64,
    has_time: bool,
}

/// `mysql_add(day, amount, unit)`: a day stays one as long as no time is added to it.
fn add(args: &[Value]) -> Outcome {
    unless_null(args, |args| {
        let unit = text(&args[2]).unwrap_or_default();
        let moved = span(&args[1], &unit).and_then(|span| moved(&args[0], span));
        Ok(moved.map_or(Value::Null, Value::Text))
    })
}

fn moved(to: &Value, by: Span) -> Option<String> {
    let is_time = |text: &str| text.contains(':') && !text.get(1..).unwrap_or("-").contains('-');
    let is_day = !matches!(to, Value::Text(text) if is_time(text));
    let Some(read) = read_date::moment(to).filter(|_| is_day) else {
        // A time of day moves, too.
        let span = read_date::span(to).filter(|_| by.months == 0)?;
        return Some(read_date::span_text(span + by.micros));
    };
    let has_time = read.has_time || by.has_time;
    let mut moment = read.moment;
    if by.months != 0 {
        let months = moment.year * 12 + moment.month - 1 + by.months;
        (moment.year, moment.month) = (months.div_euclid(12), months.rem_euclid(12) + 1);
        moment.day = moment.day.min(days_in_month(moment.year, moment.month));
    }
    let micros = moment.to_micros()?.checked_add(by.micros)?;
    let moment = Moment::from_micros(micros)?;
    Some(if has_time {
        moment.to_string()
    } else {
        moment.date()
    })
}

/// Reads an amount: a number, or the parts of a compound unit with anything between them.
fn span(amount: &Value, unit: &str) -> Option<Span> {
    let unit = unit.to_ascii_uppercase();
    let simple = |micros: i64, has_time| {
        let amount = if unit == "SECOND" {
            (number(amount)? * 1e6).round()
        } else {
            return Some(Span {
                months: 0,
                micros: integer(amount)?.checked_mul(micros)?,
                has_time,
            });
        };
        Some(Span {
            months: 0,
            micros: amount as i64,
            has_time,
        })
    };
    let months = |each: i64| {
        let months = integer(amount)?
            .checked_mul(each)
            .filter(|m| m.abs() < 200_000)?;
        Some(Span {
            months,
            micros: 0,
            has_time: false,
        })
    };
    match unit.as_str() {
        "YEAR" => months(12),
        "QUARTER" => months(3),
        "MONTH" => months(1),
        "WEEK" => simple(7 * DAY_US, false),
        "DAY" => simple(DAY_US, false),
        "HOUR" => simple(3_600_000_000, true),
        "MINUTE" => simple(60_000_000, true),
        "SECOND" => simple(1_000_000, true),
        "MICROSECOND" => simple(1, true),
        _ => compound(&text(amount)?, &unit),
    }
}

fn compound(amount: &str, unit: &str) -> Option<Span> {
    const PARTS: [(&str, i64); 5] = [
        ("DAY", DAY_US),
        ("HOUR", 3_600_000_000),
        ("MINUTE", 60_000_000),
        ("SECOND", 1_000_000),
        ("MICROSECOND", 1),
    ];
    let sign = if amount.trim_start().starts_with('-') {
        -1
    } else {
        1
    };
    let mut numbers: Vec<i64> = amount
        .split(|c: char| !c.is_ascii_digit())
        .filter(|part| !part.is_empty())
        .map(|part| part.parse().ok())
        .collect::<Option<_>>()?;
    let (from, to) = unit.split_once('_')?;
    if (from, to) == ("YEAR", "MONTH") {
        let months = match numbers.as_slice() {
            [years, months] => years * 12 + months,
            [months] => *months,
            _ => return None,
        };
        return Some(Span {
            months: sign * months,
            micros: 0,
            has_time: false,
        });
    }
    // Behind other parts, microseconds are a fraction: `1.5` has 500,000.
    let last = amount
        .rsplit(|c: char| !c.is_ascii_digit())
        .find(|part| !part.is_empty());
    if let ("MICROSECOND", Some(last), Some(micros)) = (to, last, numbers.last_mut()) {
        *micros = format!("{last:0<6.6}").parse().ok()?;
    }
    let place = |name: &str| PARTS.iter().position(|(known, _)| *known == name);
    let parts = &PARTS[place(from)?..=place(to)?];
    // With fewer numbers than parts the smallest parts are meant.
    let skipped = parts.len().checked_sub(numbers.len())?;
    let parts = parts[skipped..].iter().zip(&numbers);
    let mut parts = parts.map(|((_, each), number)| each.checked_mul(*number));
    let micros = parts.try_fold(0_i64, |sum, part| sum.checked_add(part?))?;
    Some(Span {
        months: 0,
        micros: sign * micros,
        has_time: true,
    })
}

fn two(args: &[Value], run: impl FnOnce(Moment, Moment) -> Option<Value>) -> Outcome {
    let found = read_date::moment(&args[0]).zip(read_date::moment(&args[1]));
    Ok(found
        .and_then(|(a, b)| run(a.moment, b.moment))
        .unwrap_or(Value::Null))
}

/// `mysql_diff(unit, from, to)`: whole units.
fn difference(args: &[Value]) -> Outcome {
    let unit = text(&args[0]).unwrap_or_default().to_ascii_uppercase();
    two(&args[1..], |from, to| {
        let micros = to.to_micros()? - from.to_micros()?;
        let months = || {
            let months = (to.year - from.year) * 12 + to.month - from.month;
            let (a, b) = ((from.day, from.time_micros()), (to.day, to.time_micros()));
            match months {
                m if m > 0 && b < a => m - 1,
                m if m < 0 && b > a => m + 1,
                m => m,
            }
        };
        Some(Value::Integer(match unit.as_str() {
            "YEAR" => months() / 12,
            "QUARTER" => months() / 3,
            "MONTH" => months(),
            "WEEK" => micros / (7 * DAY_US),
            "DAY" => micros / DAY_US,
            "HOUR" => micros / 3_600_000_000,
            "MINUTE" => micros / 60_000_000,
            "SECOND" => micros / 1_000_000,
            "MICROSECOND" => micros,
            _ => return None,
        }))
    })
}

fn timediff(args: &[Value]) -> Outcome {
    let whole = |value: &Value| read_date::moment(value).filter(|read| read.has_time);
    let micros = match (whole(&args[0]), whole(&args[1])) {
        (Some(a), Some(b)) => a.moment.to_micros().zip(b.moment.to_micros()),
        (None, None) => read_date::span(&args[0]).zip(read_date::span(&args[1])),
        _ => None,
    };
    Ok(micros.map_or(Value::Null, |(a, b)| {
        Value::Text(read_date::span_text(a - b))
    }))
}

fn addtime(args: &[Value]) -> Outcome {
    unless_null(args, |args| {
        let moved = read_date::span(&args[1]).and_then(|micros| {
            moved(
                &args[0],
                Span {
                    months: 0,
                    micros,
                    has_time: true,
                },
            )
        });
        Ok(moved.map_or(Value::Null, Value::Text))
    })
}

/// `mysql_unix(moment, zone)`: seconds since 1970 of a moment in a zone.
fn unix(args: &[Value]) -> Outcome {
    let zone = Zone::of(&args[1]).unwrap_or(Zone::Fixed(0));
    let read = read_date::moment(&args[0]);
    if matches!(args[0], Value::Null) {
        return Ok(Value::Null);
    }
    let micros = read.and_then(|read| read.moment.to_micros());
    let seconds = micros.map(|us| zone.utc(us)).filter(|us| *us >= 0);
    Ok(match seconds {
        None => Value::Integer(0),
        Some(us) if us % 1_000_000 == 0 => Value::Integer(us / 1_000_000),
        Some(us) => Value::Real(us as f64 / 1e6),
    })
}

/// `mysql_from_unix(seconds, zone)`
fn from_unix(args: &[Value]) -> Outcome {
    unless_null(args, |args| {
        let micros = match &args[0] {
            Value::Integer(seconds) => seconds.checked_mul(1_000_000),
            other => number(other).map(|seconds| (seconds * 1e6).round() as i64),
        };
        let zone = Zone::of(&args[1]).unwrap_or(Zone::Fixed(0));
        let moment = micros
            .filter(|us| (0..=32_536_771_199_999_999).contains(us))
            .and_then(|us| Moment::from_micros(zone.local(us)));
        Ok(moment.map_or(Value::Null, |moment| Value::Text(moment.to_string())))
    })
}

fn convert_tz(args: &[Value]) -> Outcome {
    unless_null(args, |args| {
        let zone = |value: &Value| Zone::named(&text(value)?);
        let found = read_date::moment(&args[0]).zip(zone(&args[1]).zip(zone(&args[2])));
        let moved = found.and_then(|(read, (from, to))| {
            Moment::from_micros(to.local(from.utc(read.moment.to_micros()?)))
        });
        Ok(moved.map_or(Value::Null, |moment| Value::Text(moment.to_string())))
    })
}

pub use super::zones::zone_seconds;

#[cfg(test)]
mod tests {
    use crate::call;
    use crate::value::Value;

    fn add(day: &str, amount: &str, unit: &str) -> Value {
        call("mysql_add", &[day.into(), amount.into(), unit.into()])
    }

    #[test]
    fn a_month_ends_where_it_ends() {
        assert_eq!(add("2024-01-31", "1", "MONTH"), Value::from("2024-02-29"));
        assert_eq!(add("2024-03-31", "-1", "MONTH"), Value::from("2024-02-29"));
        assert_eq!(add("2024-01-31", "1", "DAY"), Value::from("2024-02-01"));
        assert_eq!(
            add("2024-01-31", "1", "SECOND"),
            Value::from("2024-01-31 00:00:01")
        );
        assert_eq!(
            add("2024-01-31 10:00:00", "1:30", "MINUTE_SECOND"),
            Value::from("2024-01-31 10:01:30")
        );
        assert_eq!(
            add("2024-01-31", "1-2", "YEAR_MONTH"),
            Value::from("2025-03-31")
        );
        assert_eq!(add("0000-00-00", "1", "DAY"), Value::Null);
    }

    #[test]
    fn only_whole_units_count_as_a_difference() {
        let diff = |unit: &str, from: &str, to: &str| {
            call("mysql_diff", &[unit.into(), from.into(), to.into()])
        };
        assert_eq!(diff("MONTH", "2003-02-01", "2003-05-01"), Value::Integer(3));
        assert_eq!(diff("YEAR", "2002-05-01", "2001-01-01"), Value::Integer(-1));
        assert_eq!(
            diff("MINUTE", "2003-02-01", "2003-05-01 12:05:55"),
            Value::Integer(128_885)
        );
        assert_eq!(diff("MONTH", "2024-01-31", "2024-02-29"), Value::Integer(0));
    }

    #[test]
    fn seconds_since_1970_know_the_zone() {
        let seconds = call("mysql_unix", &["2024-01-01 02:00:00".into(), 7_200.into()]);
        assert_eq!(seconds, Value::Integer(1_704_067_200));
        let back = call("mysql_from_unix", &[seconds, 7_200.into()]);
        assert_eq!(back, Value::from("2024-01-01 02:00:00"));
    }
}
