//! Computing with days: `DATE_ADD`, `DATEDIFF`, `TIMESTAMPDIFF`, seconds since 1970.

use super::convert::{integer, number, text};
use super::dates::{DAY_US, Moment, SECOND_US, days_in_month, is_in_time_range};
use super::time_arguments::{
    Digits, date, day, interval_seconds, or_null, overflow, print_seconds, seconds, time,
};
use super::times::unit_parts;
use super::zones::Zone;
use super::{Function, Outcome, function};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_add(DATE, DATETIME or TIME, amount, unit, digits)
    function("mysql_add", (3, 4), |a| {
        let is_time =
            |text: &str| text.contains(':') && !text.get(1..).unwrap_or("-").contains(['-', ' ']);
        or_null(|| match a[0].as_text().is_some_and(is_time) {
            true => add_to_time(a),
            false => add_to_date(a),
        })
    }),
    // The same for a string, which is a date even if it looks like a time.
    function("mysql_add_to_date", (3, 4), |a| or_null(|| add_to_date(a))),
    function("mysql_datediff", (2, 2), |a| {
        two(a, |a, b| {
            Some(Value::Integer(a.day_number() - b.day_number()))
        })
    }),
    function("mysql_diff", (3, 3), difference),
    function("mysql_unix", (2, 3), |a| or_null(|| unix(a))),
    function("mysql_from_unix", (2, 3), |a| or_null(|| from_unix(a))),
    function("mysql_convert_tz", (3, 4), |a| or_null(|| convert_tz(a))),
];

/// The last time that MySQL 8 converts between zones, early in the year 3001.
const UNIX_MAX_US: i64 = 32_536_771_199_999_999;

/// An amount that is too large stays the largest number.
#[derive(Debug, Clone, Copy)]
enum Interval {
    Months(i64),
    Days(i64),
    Micros(i64),
}

/// A day stays one as long as no time is added to it.
fn add_to_date(args: &[Value]) -> Option<String> {
    let read = day(&args[0])?;
    let by = interval(&args[1], &args[2])?;
    let moment = moved(read.moment, by).or_else(|| overflow("datetime"))?;
    Some(match read.has_time || matches!(by, Interval::Micros(_)) {
        true => Digits::of(args.get(3)).moment(moment),
        false => moment.date(),
    })
}

fn moved(from: Moment, by: Interval) -> Option<Moment> {
    let micros = match by {
        Interval::Months(months) => {
            let months = months.checked_add(from.year * 12 + from.month - 1)?;
            let (year, month) = (months.div_euclid(12), months.rem_euclid(12) + 1);
            let day = from.day.min(days_in_month(year, month));
            return (0..=9999).contains(&year).then_some(Moment {
                year,
                month,
                day,
                ..from
            });
        }
        Interval::Days(days) => days.checked_mul(DAY_US)?,
        Interval::Micros(micros) => micros,
    };
    Moment::from_micros(from.to_micros()?.checked_add(micros)?).filter(|moved| moved.year > 0)
}

fn add_to_time(args: &[Value]) -> Option<String> {
    if args[1] != Value::Null && args[2].as_text() == Some("YEAR_MONTH") {
        return overflow("time");
    }
    let sum = time(&args[0])?.saturating_add(match interval(&args[1], &args[2])? {
        Interval::Days(days) if args[2].as_text() == Some("DAY") => days.saturating_mul(DAY_US),
        Interval::Months(_) | Interval::Days(_) => return overflow("time"),
        Interval::Micros(micros) => micros,
    });
    match is_in_time_range(sum) {
        true => Some(Digits::of(args.get(3)).time(sum)),
        false => overflow("time"),
    }
}

fn interval(amount: &Value, unit: &Value) -> Option<Interval> {
    let times = |each: i64| Some(integer(amount)?.saturating_mul(each));
    Some(match text(unit)?.to_ascii_uppercase().as_str() {
        "YEAR" => Interval::Months(times(12)?),
        "QUARTER" => Interval::Months(times(3)?),
        "MONTH" => Interval::Months(times(1)?),
        "YEAR_MONTH" => Interval::Months(compound(&text(amount)?, &[12, 1])?),
        "WEEK" => Interval::Days(times(7)?),
        "DAY" => Interval::Days(times(1)?),
        "SECOND" => Interval::Micros(interval_seconds(amount)?),
        unit => Interval::Micros(match unit_parts(unit)? {
            [each] => times(*each)?,
            sizes => compound(&text(amount)?, sizes)?,
        }),
    })
}

/// Numbers with anything between them. If there are fewer than sizes, the smallest parts are meant.
fn compound(amount: &str, sizes: &[i64]) -> Option<i64> {
    let mut numbers = amount
        .rsplit(|c: char| !c.is_ascii_digit())
        .filter(|part| !part.is_empty());
    let mut sum = 0_i64;
    for (size, digits) in sizes.iter().rev().zip(&mut numbers) {
        // Behind seconds, microseconds are a fraction: `1.5` has 500,000.
        let number = match *size == 1 && sizes.contains(&SECOND_US) {
            true => digits
                .parse::<i64>()
                .and_then(|_| format!("{digits:0<6.6}").parse()),
            false => digits.parse(),
        };
        sum = sum.saturating_add(size.saturating_mul(number.unwrap_or(i64::MAX)));
    }
    // DATE_SUB puts its own sign before that of the amount.
    let signs = amount
        .chars()
        .filter(|c| *c != ' ')
        .take_while(|c| *c == '-');
    match numbers.next() {
        Some(_) => overflow("date_add_interval"),
        None => Some(if signs.count() % 2 == 1 { -sum } else { sum }),
    }
}

fn two(args: &[Value], run: impl FnOnce(Moment, Moment) -> Option<Value>) -> Outcome {
    let (a, b) = (day(&args[0]), day(&args[1]));
    or_null(|| run(a?.moment, b?.moment))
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

/// `mysql_unix(moment, zone, digits)`: seconds since 1970. With digits it is a text, since a double may lack the last.
fn unix(args: &[Value]) -> Option<Value> {
    let zone = Zone::of(&args[1]).unwrap_or(Zone::Fixed(0));
    let micros = date(&args[0])?.moment.to_micros().map(|us| zone.utc(us));
    let micros = micros
        .filter(|us| (0..=UNIX_MAX_US).contains(us))
        .unwrap_or(0);
    Some(match Digits::of(args.get(2)).0 {
        Some(_) => print_seconds(micros),
        None if micros % SECOND_US == 0 => Value::Integer(micros / SECOND_US),
        None => Value::Real(micros as f64 / 1e6),
    })
}

/// `mysql_from_unix(seconds, zone, digits)`
fn from_unix(args: &[Value]) -> Option<String> {
    // No integer is too long to be read.
    if matches!(args[0], Value::Integer(whole) if !(0..=UNIX_MAX_US).contains(&whole)) {
        return None;
    }
    let micros =
        seconds(&args[0]).filter(|us| *us <= UNIX_MAX_US && number(&args[0]) >= Some(0.0))?;
    let zone = Zone::of(&args[1]).unwrap_or(Zone::Fixed(0));
    // Negative digits are those that the value needs, and beyond MariaDB's range MySQL's six.
    let digits = match args.get(2) {
        Some(Value::Integer(..0)) if micros / 1_000_000 > i32::MAX.into() => Digits(Some(6)),
        given => Digits::of(given),
    };
    Some(digits.moment(Moment::from_micros(zone.local(micros))?))
}

/// `mysql_convert_tz(moment, from, to, digits)`. Outside the range of UNIX_TIMESTAMP a moment stays as it is.
fn convert_tz(args: &[Value]) -> Option<String> {
    let zone = |value: &Value| Zone::named(&text(value)?);
    let (from, to) = (zone(&args[1])?, zone(&args[2])?);
    let given = day(&args[0])?.moment;
    let moved = match from.utc(given.to_micros()?) {
        utc @ 0..=UNIX_MAX_US => Moment::from_micros(to.local(utc))?,
        _ => given,
    };
    Some(Digits::of(args.get(3)).moment(moved))
}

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
