//! `DATE_FORMAT`, `TIME_FORMAT` and `GET_FORMAT`.

use super::binary::on_strings;
use super::convert::text;
use super::dates::{Moment, is_in_time_range};
use super::parts::{day_name, day_of_year, month_name, week, weekday};
use super::time_arguments::{Digits, date, or_null};
use super::{Function, Outcome, function};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_date_format", (2, 2), date_format),
    function("mysql_time_format", (2, 2), time_format),
    function("mysql_get_format", (2, 2), |a| or_null(|| get_format(a))),
    function("mysql_str_to_date", (2, 4), super::parse_date::str_to_date),
];

fn date_format(args: &[Value]) -> Outcome {
    let read = date(&args[0]);
    on_strings(&args[1..], |pattern| {
        or_null(|| format(read?.moment, &text(&pattern[0])?))
    })
}

fn time_format(args: &[Value]) -> Outcome {
    let is_too_large = args[0].as_text().is_none()
        && super::read_date::span(&args[0]).is_some_and(|span| !is_in_time_range(span));
    let clock = Digits(Some(6)).clock(&args[0]);
    on_strings(&args[1..], |pattern| {
        let pattern = text(&pattern[0]).unwrap_or_default();
        // MariaDB has no day for a time, and MySQL no time for such a number.
        let clock = clock.filter(|_| {
            !(is_too_large
                && ["%Y", "%y", "%m", "%c", "%d", "%e"]
                    .iter()
                    .any(|part| pattern.contains(part)))
        });
        let formatted = clock.and_then(|clock| {
            let us = clock.span();
            let moment = Moment {
                hour: us.abs() / 3_600_000_000,
                minute: us.abs() / 60_000_000 % 60,
                second: us.abs() / 1_000_000 % 60,
                micros: us.abs() % 1_000_000,
                ..Moment::default()
            };
            let sign = if us < 0 { "-" } else { "" };
            Some(format!("{sign}{}", format(moment, &pattern)?))
        });
        Ok(formatted.map_or(Value::Null, Value::Text))
    })
}

/// `None` where a part is asked for that a zero date lacks.
fn format(m: Moment, pattern: &str) -> Option<String> {
    let mut out = String::new();
    let mut letters = pattern.chars();
    while let Some(letter) = letters.next() {
        if letter != '%' {
            out.push(letter);
            continue;
        }
        match letters.next() {
            Some(letter) => out.push_str(&part(m, letter)?),
            None => out.push('%'),
        }
    }
    (!pattern.is_empty()).then_some(out)
}

fn part(m: Moment, letter: char) -> Option<String> {
    let hour12 = (m.hour + 11) % 12 + 1;
    let half = if m.hour % 24 < 12 { "AM" } else { "PM" };
    Some(match letter {
        'a' => day_name(weekday(m)?)[..3].to_owned(),
        'W' => day_name(weekday(m)?).to_owned(),
        'w' => weekday(m)?.to_string(),
        'b' => month_name(m.month)?[..3].to_owned(),
        'M' => month_name(m.month)?.to_owned(),
        'c' => m.month.to_string(),
        'm' => format!("{:02}", m.month),
        'D' => format!("{}{}", m.day, ordinal(m.day)),
        'd' => format!("{:02}", m.day),
        'e' => m.day.to_string(),
        'f' => format!("{:06}", m.micros),
        'H' => format!("{:02}", m.hour),
        'k' => m.hour.to_string(),
        'h' | 'I' => format!("{hour12:02}"),
        'l' => hour12.to_string(),
        'i' => format!("{:02}", m.minute),
        'S' | 's' => format!("{:02}", m.second),
        'j' => format!("{:03}", day_of_year(m)?),
        'p' => half.to_owned(),
        'r' => format!("{hour12:02}:{:02}:{:02} {half}", m.minute, m.second),
        'T' => m.time(0),
        'U' => format!("{:02}", week(m, 0)?.1),
        'u' => format!("{:02}", week(m, 1)?.1),
        'V' => format!("{:02}", week(m, 2)?.1),
        'v' => format!("{:02}", week(m, 3)?.1),
        'X' => format!("{:04}", week(m, 2)?.0),
        'x' => format!("{:04}", week(m, 3)?.0),
        'Y' => format!("{:04}", m.year),
        'y' => format!("{:02}", m.year % 100),
        other => other.to_string(),
    })
}

fn ordinal(day: i64) -> &'static str {
    match (day / 10, day % 10) {
        (1, _) => "th",
        (_, 1) => "st",
        (_, 2) => "nd",
        (_, 3) => "rd",
        _ => "th",
    }
}

/// `mysql_get_format(type, standard)`
fn get_format(args: &[Value]) -> Option<&'static str> {
    let [date, time, both] = match text(&args[1])?.to_ascii_uppercase().as_str() {
        "USA" => ["%m.%d.%Y", "%h:%i:%s %p", "%Y-%m-%d %H.%i.%s"],
        "JIS" | "ISO" => ["%Y-%m-%d", "%H:%i:%s", "%Y-%m-%d %H:%i:%s"],
        "EUR" => ["%d.%m.%Y", "%H.%i.%s", "%Y-%m-%d %H.%i.%s"],
        "INTERNAL" => ["%Y%m%d", "%H%i%s", "%Y%m%d%H%i%s"],
        _ => return None,
    };
    Some(match args[0].as_text()? {
        "DATE" => date,
        "TIME" => time,
        _ => both,
    })
}

#[cfg(test)]
mod tests {
    use crate::call;
    use crate::value::Value;

    #[test]
    fn a_moment_is_written_by_its_pattern() {
        let write = |pattern: &str| {
            call(
                "mysql_date_format",
                &["2009-10-04 22:23:00".into(), pattern.into()],
            )
        };
        assert_eq!(write("%W %M %Y"), Value::from("Sunday October 2009"));
        assert_eq!(write("%H:%i:%s"), Value::from("22:23:00"));
        assert_eq!(
            write("%D %y %a %d %m %b %j"),
            Value::from("4th 09 Sun 04 10 Oct 277")
        );
        assert_eq!(write("%r 100%% %Q"), Value::from("10:23:00 PM 100% Q"));
        assert_eq!(write("%X %V"), Value::from("2009 40"));
    }

    #[test]
    fn a_moment_is_read_by_its_pattern() {
        let read =
            |text: &str, pattern: &str| call("mysql_str_to_date", &[text.into(), pattern.into()]);
        assert_eq!(read("01,5,2013", "%d,%m,%Y"), Value::from("2013-05-01"));
        assert_eq!(read("May 1, 2013", "%M %d,%Y"), Value::from("2013-05-01"));
        assert_eq!(read("09:30:17 PM", "%h:%i:%s %p"), Value::from("21:30:17"));
        assert_eq!(read("abc", "%Y"), Value::Null);
    }
}
