//! Reading days and times out of what clients write for them.
//!
//! MySQL takes any punctuation between the parts, one digit for two, years of two digits, and numbers
//! without any separator at all.

use super::dates::{Moment, print_span};
use crate::value::Value;

/// What was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Read {
    /// The parts.
    pub moment: Moment,
    /// There was a time of day.
    pub has_time: bool,
    /// Nothing was left behind it.
    pub is_whole: bool,
}

/// A day with or without a time. `None` for what is none.
pub fn moment(value: &Value) -> Option<Read> {
    parts_of(value).filter(|read| read.moment.is_storable())
}

/// The same for a text.
pub fn from_text(text: &str) -> Option<Read> {
    parts_of_text(text).filter(|read| read.moment.is_storable())
}

/// For `mysql_moment` in the place of a count of digits: read as [`compared`] does, and take what is no date for
/// the zero date. Earlier versions read such counts as 6, so a primary that runs one understands the call.
pub const COMPARED: i64 = 7;
/// The same, but a value that is no date is an error, unless it is empty or all zeros.
pub const COMPARED_STRICTLY: i64 = 8;

/// As one side of a comparison, where every month has 31 days: `<= '2024-02-31'` is the end of February.
pub fn compared(value: &Value) -> Option<Moment> {
    let found = parts_of(value)?.moment;
    let first = Moment { day: 1, ..found };
    (found.day <= 31 && first.is_storable()).then_some(found)
}

/// The parts as they are written, whether or not there is such a day.
fn parts_of(value: &Value) -> Option<Read> {
    match value {
        Value::Null => None,
        Value::Integer(number) => from_number(*number),
        Value::Real(number) if *number < 0.0 => None,
        Value::Real(number) => {
            let mut read = from_number(number.trunc() as i64)?;
            if read.has_time {
                let printed = number.to_string();
                let rest = printed.trim_start_matches(|c| c != '.');
                read.moment.micros = Parts { rest }.fraction();
            }
            Some(read)
        }
        Value::Text(text) => parts_of_text(text),
        Value::Blob(bytes) => parts_of_text(std::str::from_utf8(bytes).ok()?),
    }
}

fn parts_of_text(text: &str) -> Option<Read> {
    let text = text.trim();
    if text.len() >= 5 && text.bytes().all(|b| b.is_ascii_digit()) {
        return compact(text);
    }
    if let Some((day, time)) = text.split_once('T')
        && day.len() == 8
        && time.len() == 6
        && (day.bytes().chain(time.bytes())).all(|b| b.is_ascii_digit())
    {
        return compact(&format!("{day}{time}"));
    }
    let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    if matches!(digits.len(), 12 | 14) && rest.starts_with('.') {
        let (mut read, mut parts) = (compact(digits)?, Parts { rest });
        read.moment.micros = parts.fraction();
        read.is_whole = parts.rest.is_empty();
        return Some(read);
    }
    let mut parts = Parts { rest: text };
    let (year, width) = parts.number()?;
    let month = parts.after(is_between)?;
    let day = parts.after(is_between)?;

    let mut found = Moment {
        year,
        month,
        day,
        ..Moment::default()
    };
    let mut has_time = false;
    if let Some(hour) = parts.after(|c| c == 'T' || c.is_ascii_whitespace()) {
        has_time = true;
        found.hour = hour;
        found.minute = parts.after(is_between).unwrap_or(0);
        found.second = parts.after(is_between).unwrap_or(0);
        found.micros = parts.fraction();
    }
    if width <= 2 && found != Moment::default() {
        found.year = two_digits(year);
    }
    let offset = parts.offset();
    if let Some(offset) = offset
        && found.is_storable()
        && let Some(micros) = found.to_micros()
    {
        found = Moment::from_micros(micros - offset * 60_000_000)?;
    }
    Some(Read {
        moment: found,
        has_time,
        is_whole: parts.rest.trim().is_empty(),
    })
}

/// A number is a day, or a day and a time, by how large it is. Without a century the year is one from 1970 on.
fn from_number(number: i64) -> Option<Read> {
    const TIME: i64 = 1_000_000;
    let (day, time) = match number {
        0 => (0, 0),
        101..=691_231 => (number + 20_000_000, 0),
        700_101..=991_231 => (number + 19_000_000, 0),
        10_000_101..=99_991_231 => (number, 0),
        101_000_000..=691_231_235_959 => (number / TIME + 20_000_000, number % TIME),
        700_101_000_000..=991_231_235_959 => (number / TIME + 19_000_000, number % TIME),
        10_000_101_000_000..=99_991_231_235_959 => (number / TIME, number % TIME),
        _ => return None,
    };
    let found = Moment {
        year: day / 10_000,
        month: day / 100 % 100,
        day: day % 100,
        hour: time / 10_000,
        minute: time / 100 % 100,
        second: time % 100,
        micros: 0,
    };
    Some(Read {
        moment: found,
        has_time: number == 0 || number > 99_991_231,
        is_whole: true,
    })
}

/// `YYYYMMDD`, `YYYYMMDDhhmmss`, and with any other count of digits `YYMMDDhhmmss` as far as they go.
fn compact(digits: &str) -> Option<Read> {
    let next = match digits.len() {
        8 | 14 => 4,
        5..=12 => 2,
        _ => return None,
    };
    let at = |from: usize, to: usize| digits.get(from..to.min(digits.len()))?.parse::<i64>().ok();
    let part = |place: usize| at(next + 2 * place, next + 2 * place + 2).unwrap_or(0);
    let (year, has_time) = (at(0, next)?, digits.len() > next + 4);
    let is_short = next == 2 && digits.bytes().any(|digit| digit != b'0');
    let found = Moment {
        year: if is_short { two_digits(year) } else { year },
        month: part(0),
        day: part(1),
        hour: part(2),
        minute: part(3),
        second: part(4),
        micros: 0,
    };
    Some(Read {
        moment: found,
        has_time,
        is_whole: true,
    })
}

/// A span of time in microseconds: `-12:30:00`, `1 02:00`, `123000`, or the time in a moment.
pub fn span(value: &Value) -> Option<i64> {
    span_and_end(value).map(|(span, _)| span)
}

/// The same, and whether nothing was left behind it.
pub(super) fn span_and_end(value: &Value) -> Option<(i64, bool)> {
    let text = match value {
        Value::Null => return None,
        Value::Text(text) => text.trim().to_owned(),
        Value::Blob(bytes) => std::str::from_utf8(bytes).ok()?.trim().to_owned(),
        Value::Integer(number) => number.to_string(),
        Value::Real(number) => number.to_string(),
    };
    // Too many digits for hours, minutes and seconds are a date.
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let is_number = matches!(value, Value::Integer(_) | Value::Real(_));
    if digits >= if is_number { 8 } else { 12 } && !text.contains(':') {
        return moment(value).map(|read| (read.moment.time_micros(), read.is_whole));
    }
    let dashes = text.bytes().skip(1).filter(|b| *b == b'-').count();
    // Of a day alone MySQL reads the year, as minutes and seconds.
    if dashes >= 2 && text.len() > 11 {
        return from_text(&text).map(|read| (read.moment.time_micros(), read.is_whole));
    }
    let (sign, text) = match text.strip_prefix('-') {
        Some(rest) => (-1, rest),
        None => (1, text.as_str()),
    };
    let mut parts = Parts { rest: text };
    let (mut first, width) = parts.number()?;
    let mut days = 0;
    if let Some(hour) = parts.after(|c| c == ' ') {
        (days, first) = (first, hour);
    }
    // Far beyond the largest TIME, and short of an overflow.
    let (days, hours) = (days.min(1_000_000), |hours: i64| {
        hours.min(1_000_000) * 3_600
    });
    let seconds = if parts.rest.starts_with(':') {
        let minute = parts.after(|c| c == ':')?;
        let second = parts.after(|c| c == ':').unwrap_or(0);
        if minute > 59 || second > 59 {
            return None;
        }
        hours(first) + minute * 60 + second
    } else if width > 2 {
        let (minute, second) = (first / 100 % 100, first % 100);
        if minute > 59 || second > 59 {
            return None;
        }
        hours(first / 10_000) + minute * 60 + second
    } else if days > 0 {
        hours(first)
    } else {
        first.min(1_000_000_000)
    };
    let micros = (days * 86_400 + seconds) * 1_000_000 + parts.fraction();
    Some((sign * micros, parts.rest.is_empty()))
}

/// A span as text, with a fraction where there is one.
pub fn span_text(micros: i64) -> String {
    print_span(micros, if micros % 1_000_000 == 0 { 0 } else { 6 })
}

fn two_digits(year: i64) -> i64 {
    year + if year < 70 { 2000 } else { 1900 }
}

fn is_between(c: char) -> bool {
    c.is_ascii_punctuation()
}

struct Parts<'t> {
    rest: &'t str,
}

impl Parts<'_> {
    /// A number and how many digits it has.
    fn number(&mut self) -> Option<(i64, usize)> {
        let width = self.rest.bytes().take_while(u8::is_ascii_digit).count();
        let number = self.rest.get(..width)?.parse().ok()?;
        self.rest = &self.rest[width..];
        Some((number, width))
    }

    /// A number behind such separators. Nothing is taken when there is none.
    fn after(&mut self, is_separator: impl Fn(char) -> bool) -> Option<i64> {
        let before = self.rest;
        self.rest = before.trim_start_matches(&is_separator);
        let number = (self.rest.len() < before.len())
            .then(|| self.number())
            .flatten();
        if number.is_none() {
            self.rest = before;
        }
        number.map(|(number, _)| number)
    }

    /// `.123456` in microseconds.
    fn fraction(&mut self) -> i64 {
        let Some(rest) = self.rest.strip_prefix('.') else {
            return 0;
        };
        let width = rest.bytes().take_while(u8::is_ascii_digit).count();
        let digits: String = rest[..width]
            .chars()
            .chain("000000".chars())
            .take(6)
            .collect();
        self.rest = &rest[width..];
        digits.parse().unwrap_or(0)
    }

    /// `+02:00` or `Z`, in minutes.
    fn offset(&mut self) -> Option<i64> {
        if let Some(rest) = self.rest.strip_prefix('Z') {
            self.rest = rest;
            return Some(0);
        }
        let sign = match self.rest.chars().next()? {
            '+' => 1,
            '-' => -1,
            _ => return None,
        };
        let before = self.rest;
        self.rest = &before[1..];
        let hour = self.number().map(|(hour, _)| hour);
        let minute = self.after(|c| c == ':');
        match (hour, minute) {
            (Some(hour), Some(minute)) => Some(sign * (hour * 60 + minute)),
            _ => {
                self.rest = before;
                None
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_read_in_every_spelling_that_mysql_takes() {
        let read = |text: &str| from_text(text).map(|read| read.moment.to_string());
        for text in ["2024-02-03", "2024-2-3", "24/02/03", "20240203", "240203"] {
            assert_eq!(read(text).as_deref(), Some("2024-02-03 00:00:00"), "{text}");
        }
        assert_eq!(
            read("2024-02-03T04:05:06.7").as_deref(),
            Some("2024-02-03 04:05:06.700000")
        );
        assert_eq!(
            read("2024-02-03 04:05:06+02:00").as_deref(),
            Some("2024-02-03 02:05:06")
        );
        assert_eq!(
            read("0000-00-00 00:00:00").as_deref(),
            Some("0000-00-00 00:00:00")
        );
        let number = |number: i64| moment(&number.into()).map(|read| read.moment.to_string());
        assert_eq!(number(991_231).as_deref(), Some("1999-12-31 00:00:00"));
        assert_eq!(number(300).as_deref(), Some("2000-03-00 00:00:00"));
        assert_eq!(
            number(20_240_203_040_506).as_deref(),
            Some("2024-02-03 04:05:06")
        );
        assert_eq!(number(12), None);
        for text in ["2024-02-30", "2024-13-01", "yesterday", "", "2024"] {
            assert_eq!(read(text), None, "{text}");
        }
    }

    #[test]
    fn spans_may_be_negative_and_longer_than_a_day() {
        let read = |text: &str| span(&Value::from(text)).map(span_text);
        assert_eq!(read("-12:30:00").as_deref(), Some("-12:30:00"));
        assert_eq!(read("1 02:00").as_deref(), Some("26:00:00"));
        assert_eq!(read("123000").as_deref(), Some("12:30:00"));
        assert_eq!(read("2024-01-01 10:11:12").as_deref(), Some("10:11:12"));
    }
}
