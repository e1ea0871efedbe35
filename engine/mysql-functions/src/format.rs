//! `DATE_FORMAT`, `TIME_FORMAT` and `STR_TO_DATE`.

use super::binary::on_strings;
use super::convert::text;
use super::dates::{Moment, days_of};
use super::parts::{day_name, day_of_year, month_name, week, weekday};
use super::{Function, Outcome, function, read_date, unless_null};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_date_format", (2, 2), date_format),
    function("mysql_time_format", (2, 2), time_format),
    function("mysql_str_to_date", (2, 2), str_to_date),
];

fn date_format(args: &[Value]) -> Outcome {
    on_strings(args, |args| {
        let read = read_date::moment(&args[0]);
        let pattern = text(&args[1]).unwrap_or_default();
        let formatted = read.and_then(|read| format(read.moment, &pattern));
        Ok(formatted.map_or(Value::Null, Value::Text))
    })
}

fn time_format(args: &[Value]) -> Outcome {
    on_strings(args, |args| {
        let pattern = text(&args[1]).unwrap_or_default();
        let formatted = read_date::span(&args[0]).and_then(|us| {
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
    Some(out)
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

fn str_to_date(args: &[Value]) -> Outcome {
    unless_null(args, |args| {
        let (given, pattern) = (text(&args[0]), text(&args[1]));
        let (given, pattern) = (given.unwrap_or_default(), pattern.unwrap_or_default());
        let mut reader = Reader::new(&given);
        if reader.read(&pattern).is_none() {
            return Ok(Value::Null);
        }
        Ok(reader.finish().map_or(Value::Null, Value::Text))
    })
}

struct Reader<'t> {
    rest: &'t str,
    found: Moment,
    afternoon: Option<bool>,
    day_of_year: Option<i64>,
    has_date: bool,
    has_time: bool,
}

impl<'t> Reader<'t> {
    fn new(rest: &'t str) -> Self {
        Self {
            rest,
            found: Moment::default(),
            afternoon: None,
            day_of_year: None,
            has_date: false,
            has_time: false,
        }
    }

    fn read(&mut self, pattern: &str) -> Option<()> {
        let mut letters = pattern.chars();
        while let Some(letter) = letters.next() {
            self.rest = self.rest.trim_start();
            match letter {
                // What the text ends before is zero.
                '%' if self.rest.is_empty() => self.note(letters.next()?),
                _ if self.rest.is_empty() => {}
                '%' => self.part(letters.next()?)?,
                c if c.is_whitespace() => {}
                c => self.rest = self.rest.strip_prefix(c)?,
            }
        }
        Some(())
    }

    fn note(&mut self, letter: char) {
        self.has_date |= "YymcdeMbDjaW".contains(letter);
        self.has_time |= "HkhIliSsfpTr".contains(letter);
    }

    fn part(&mut self, letter: char) -> Option<()> {
        self.note(letter);
        match letter {
            'Y' => self.found.year = self.number(4)?,
            'y' => {
                let year = self.number(2)?;
                self.found.year = year + if year < 70 { 2000 } else { 1900 };
            }
            'm' | 'c' => self.found.month = self.number(2)?,
            'd' | 'e' => self.found.day = self.number(2)?,
            'D' => {
                self.found.day = self.number(2)?;
                self.rest = self.rest.get(2..)?;
            }
            'M' | 'b' => self.found.month = self.name(letter == 'b', month_name, 1)?,
            'a' | 'W' => {
                self.name(letter == 'a', |day| (day < 7).then(|| day_name(day)), 0)?;
            }
            'j' => self.day_of_year = Some(self.number(3)?),
            'H' | 'k' | 'h' | 'I' | 'l' => self.found.hour = self.number(2)?,
            'i' => self.found.minute = self.number(2)?,
            'S' | 's' => self.found.second = self.number(2)?,
            'f' => {
                let width = self
                    .rest
                    .bytes()
                    .take_while(u8::is_ascii_digit)
                    .count()
                    .min(6);
                let number = self.number(6)?;
                self.found.micros = number * 10_i64.pow(6 - u32::try_from(width).ok()?);
            }
            'p' => {
                let half = self.rest.get(..2)?.to_ascii_uppercase();
                self.afternoon = Some(match half.as_str() {
                    "AM" => false,
                    "PM" => true,
                    _ => return None,
                });
                self.rest = &self.rest[2..];
            }
            'T' => self.read("%H:%i:%S")?,
            'r' => self.read("%h:%i:%S %p")?,
            '%' => self.rest = self.rest.strip_prefix('%')?,
            _ => return None,
        }
        Some(())
    }

    fn number(&mut self, most: usize) -> Option<i64> {
        let digits = self.rest.bytes().take_while(u8::is_ascii_digit).count();
        let (number, rest) = self.rest.split_at(digits.min(most));
        self.rest = rest;
        number.parse().ok()
    }

    /// One of the names that `name_of` gives from `first` on, or its first three letters.
    fn name(
        &mut self,
        short: bool,
        name_of: impl Fn(i64) -> Option<&'static str>,
        first: i64,
    ) -> Option<i64> {
        let names = (first..).map_while(|n| Some((n, name_of(n)?)));
        for (number, name) in names {
            let name = if short { &name[..3] } else { name };
            let head = self.rest.get(..name.len());
            if head.is_some_and(|head| head.eq_ignore_ascii_case(name)) {
                self.rest = &self.rest[name.len()..];
                return Some(number);
            }
        }
        None
    }

    fn finish(mut self) -> Option<String> {
        if let Some(afternoon) = self.afternoon {
            self.found.hour = self.found.hour % 12 + if afternoon { 12 } else { 0 };
        }
        if let Some(day) = self.day_of_year {
            let days = days_of(self.found.year, 1, 1) + day - 1;
            let (_, month, day) = super::dates::civil(days);
            (self.found.month, self.found.day) = (month, day);
        }
        if !self.found.is_storable() {
            return None;
        }
        Some(match (self.has_date, self.has_time) {
            (_, false) => self.found.date(),
            (false, true) => self.found.time(self.found.digits()),
            _ => self.found.to_string(),
        })
    }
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
