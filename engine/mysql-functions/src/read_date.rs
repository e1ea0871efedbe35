//! Reading days and times out of what clients write for them.
//!
//! MySQL takes any punctuation between the parts, one digit for two, years of two digits, and numbers
//! without any separator at all.

use super::dates::{DAY_US, Moment, SECOND_US, is_in_time_range, print_span, with_century};
use super::{convert, wide};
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
/// A replica of 0.5.0 sends this in the place of [`COMPARED`] in a strict write.
pub const COMPARED_STRICTLY: i64 = 8;

/// As one side of a comparison, where every month has 31 days: `<= '2024-02-31'` is the end of February.
pub fn compared(value: &Value) -> Option<Moment> {
    as_compared(value).map(|read| read.moment)
}

pub(super) fn as_compared(value: &Value) -> Option<Read> {
    parts_of(value).filter(|read| {
        read.moment.day <= 31
            && (value.as_text().is_some() || convert::number(value) >= Some(0.0))
            && Moment {
                day: 1,
                ..read.moment
            }
            .is_storable()
    })
}

/// The parts as they are written, whether or not there is such a day.
fn parts_of(value: &Value) -> Option<Read> {
    match number_parts(value) {
        Some((whole, micros)) => {
            let read = from_number(whole).filter(|_| convert::number(value) > Some(-1e-9))?;
            Some(if read.has_time {
                read.with_fraction(micros)
            } else {
                read
            })
        }
        None => parts_of_text(&convert::text(value)?),
    }
}

/// The whole part of a number and its millionths, both with its sign. `None` for a string.
fn number_parts(value: &Value) -> Option<(i64, i64)> {
    let printed = match value {
        Value::Integer(whole) => return Some((*whole, 0)),
        Value::Real(number) if number.abs() >= i64::MAX as f64 => {
            return Some((number.signum() as i64 * i64::MAX, 0));
        }
        // No DECIMAL, so its binary value counts.
        Value::Real(number) if number.abs() >= 1e15 => format!("{number:.6}"),
        // Beyond the range only the last digits matter: they have to be minutes and seconds.
        Value::Blob(_) if let Some(large) = wide::unsigned_of_blob(value) => {
            return Some((10_i64.pow(18) + (large % 10_000) as i64, 0));
        }
        Value::Real(number) => number.to_string(),
        Value::Blob(_) if wide::of_blob(value).is_some() => convert::text(value)?.into_owned(),
        _ => return None,
    };
    let mut parts = Parts { rest: &printed };
    let sign = parts.sign();
    let whole = parts.number().map_or(i64::MAX, |(whole, _)| whole);
    Some((sign * whole, sign * parts.fraction()))
}

/// True for a number that is read as a day without a time, and has a fraction.
pub(super) fn loses_fraction(value: &Value, read: Read) -> bool {
    !read.has_time && number_parts(value).is_some_and(|(_, micros)| micros != 0)
}

/// True for a string that the servers round to different spans: MariaDB by the seventh digit of its fraction, with a
/// note, and MySQL by the last.
pub(super) fn has_disputed_fraction(value: &Value) -> bool {
    let (_, fraction) = value
        .as_text()
        .and_then(|it| it.rsplit_once('.'))
        .unwrap_or_default();
    let mut lost = fraction.bytes().take_while(u8::is_ascii_digit).skip(6);
    (lost.next().zip(lost.last())).is_some_and(|(first, last)| (first < b'5') != (last < b'5'))
}

impl Read {
    /// The fraction may have been rounded up to a second.
    fn with_fraction(mut self, micros: i64) -> Self {
        self.moment.micros = micros.min(SECOND_US - 1);
        if micros == SECOND_US && self.moment.is_storable() {
            self.moment = self.moment.rounded(0);
        }
        self
    }
}

fn parts_of_text(text: &str) -> Option<Read> {
    let text = text.trim_matches(is_space);
    let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    if digits.len() >= 5 && !rest.starts_with(['-', ':', '/']) {
        return compact_with(digits, rest);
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
    let (mut has_time, mut micros) = (false, 0);
    let hour = parts.after_one('T');
    if let Some(hour) = hour.or_else(|| parts.after(|c| is_space(c) || is_between(c))) {
        has_time = true;
        found.hour = hour;
        found.minute = parts.after(is_between).unwrap_or(0);
        found.second = parts.after(is_between).unwrap_or(0);
        micros = parts.fraction();
    }
    if width == 2 && found != Moment::default() {
        found.year = with_century(year);
    }
    let offset = parts.offset();
    if let Some(offset) = offset
        && found.is_storable()
        && let Some(micros) = found.to_micros()
    {
        found = Moment::from_micros(micros - offset * 60_000_000)?;
    }
    Some(
        Read {
            moment: found,
            has_time,
            is_whole: parts.rest.chars().all(is_space),
        }
        .with_fraction(micros),
    )
}

/// Digits without separators, and what follows them.
fn compact_with(digits: &str, rest: &str) -> Option<Read> {
    let mut parts = Parts { rest };
    let mut read = match parts.after(|c| c == 'T' && matches!(digits.len(), 6 | 8)) {
        Some(_) => compact(&[digits, rest.get(1..rest.len() - parts.rest.len())?].concat())?,
        None => compact(digits)?,
    };
    if digits.len() + rest.len() - parts.rest.len() >= 12 {
        // A digit too many ends the value.
        let micros = parts.fraction();
        read = read.with_fraction(if read.is_whole { micros } else { 0 });
    }
    read.is_whole &= parts.rest.is_empty();
    (!parts.rest.contains(|c: char| c.is_ascii_digit())).then_some(read)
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
        991_231_235_960..=99_991_231_235_959 => (number / TIME, number % TIME),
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

/// `YYYYMMDD`, `YYYYMMDDhhmmss`, and with any other count of digits below 14 `YYMMDDhhmmss` as far as they go.
fn compact(digits: &str) -> Option<Read> {
    let next = match digits.len() {
        8 | 14.. => 4,
        5..=13 => 2,
        _ => return None,
    };
    let at = |from: usize, to: usize| digits.get(from..to.min(digits.len()))?.parse::<i64>().ok();
    let part = |place: usize| at(next + 2 * place, next + 2 * place + 2).unwrap_or(0);
    let (year, has_time) = (at(0, next)?, digits.len() > next + 4);
    let is_short = next == 2 && digits.bytes().any(|digit| digit != b'0');
    let found = Moment {
        year: if is_short { with_century(year) } else { year },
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
        is_whole: digits.len() <= next + 10,
    })
}

/// A span of time in microseconds: `-12:30:00`, `1 02:00`, `123000`, or the time in a moment.
pub fn span(value: &Value) -> Option<i64> {
    span_and_end(value).map(|(span, _)| span)
}

/// The same, and whether nothing was left behind it.
pub(super) fn span_and_end(value: &Value) -> Option<(i64, bool)> {
    clock(value).map(|(clock, is_whole)| (clock.stored_span(), is_whole))
}

/// The text of `TIME '…'`, which has to be a TIME and nothing more.
pub fn literal_span(text: &str) -> Option<i64> {
    let (span, is_whole) = span_and_end(&text.into())?;
    (is_whole && is_in_time_range(span)).then_some(span)
}

/// What a value is where a time is wanted.
#[derive(Debug, Clone, Copy)]
pub(super) enum Clock {
    /// Microseconds, perhaps more than a TIME holds.
    Span(i64),
    Day(Read),
}

impl Clock {
    /// For a column or a comparison, where a day without year and month counts as 24 hours.
    pub fn stored_span(self) -> i64 {
        match self {
            Self::Day(Read {
                moment:
                    Moment {
                        year: 0,
                        month: 0,
                        day,
                        ..
                    },
                ..
            }) => day * DAY_US + self.span(),
            _ => self.span(),
        }
    }

    /// Returns true if it was read from a number such as 20240601, which has no time.
    pub fn is_number_of_day(self, value: &Value) -> bool {
        matches!(self, Self::Day(read) if !read.has_time) && number_parts(value).is_some()
    }

    pub fn span(self) -> i64 {
        match self {
            Self::Span(micros) => micros,
            Self::Day(read) => read.moment.time_micros(),
        }
    }
}

/// Longer than the calendar, and short of an overflow.
const HOURS_MAX: i64 = 100_000_000;

/// A span, or a day with its time, and whether nothing was left behind it. Of a string that is only a day MySQL reads
/// the year, as minutes and seconds.
pub(super) fn clock(value: &Value) -> Option<(Clock, bool)> {
    let is_day = match number_parts(value) {
        Some((10_000_000..=99_991_231_235_959, _)) => true,
        Some(_) => false,
        None => has_day_and_time(convert::text(value)?.trim()),
    };
    match is_day {
        true => moment(value).map(|read| (Clock::Day(read), read.is_whole)),
        false => duration(value).map(|(span, is_whole)| (Clock::Span(span), is_whole)),
    }
}

fn has_day_and_time(text: &str) -> bool {
    let mut parts = Parts { rest: text };
    parts.sign();
    let behind = parts.rest.trim_start_matches(|c: char| c.is_ascii_digit());
    if parts.rest.len() - behind.len() >= 12 {
        // With further digits behind other letters, it is a count of hours.
        let mut end = Parts { rest: behind };
        end.fraction();
        return !end.rest.contains(|c: char| c.is_ascii_digit());
    }
    match parts.number() {
        Some((_, 5..)) if !parts.rest.starts_with('-') => parts.rest.starts_with('T'),
        Some(_) => {
            (0..2).all(|_| parts.after(is_between).is_some())
                && (parts.rest.starts_with('T') || parts.after(is_space).is_some())
        }
        None => false,
    }
}

/// A span that is never taken for a day, and whether nothing was left behind it.
pub(super) fn duration(value: &Value) -> Option<(i64, bool)> {
    let packed = |number: i64| span_of(number / 10_000, number / 100 % 100, number % 100);
    if let Some((whole, micros)) = number_parts(value) {
        return Some((
            whole.signum() * packed(whole.saturating_abs())? + micros,
            true,
        ));
    }
    let text = convert::text(value)?;
    let mut parts = Parts {
        rest: text.trim_matches(is_space),
    };
    let sign = parts.sign();
    let (first, _) = parts
        .number()
        .filter(|(first, _)| first / 10_000 <= u32::MAX.into())?;
    // One last digit is not an hour.
    let may_have_hour = parts.rest.trim_start_matches(is_space).len() > 1;
    let hour = parts.after(|c| is_space(c) && may_have_hour);
    if hour.is_none() && parts.rest.trim_start_matches(is_space).starts_with(':') {
        parts.rest = parts.rest.trim_start_matches(is_space);
    }
    let whole = match (hour, parts.after_one(':')) {
        (None, None) => packed(first)?,
        _ if first > u32::MAX.into() => return None,
        (_, minute) => span_of(
            hour.map_or(first, |hour| first.saturating_mul(24).saturating_add(hour)),
            minute.unwrap_or(0),
            parts.after_one(':').unwrap_or(0),
        )?,
    };
    let micros = whole + parts.fraction();
    let has_exponent =
        parts.rest.starts_with(['e', 'E']) && parts.after(|c| "eE+-".contains(c)).is_some();
    (!has_exponent).then_some((sign * micros, parts.rest.is_empty()))
}

/// Of parts that are not negative.
pub(super) fn span_of(hours: i64, minute: i64, second: i64) -> Option<i64> {
    (minute < 60 && second < 60)
        .then(|| ((hours.min(HOURS_MAX) * 60 + minute) * 60 + second) * SECOND_US)
}

/// A span as text, with a fraction where there is one.
pub fn span_text(micros: i64) -> String {
    let is_whole = micros % SECOND_US == 0 && is_in_time_range(micros);
    print_span(micros, if is_whole { 0 } else { 6 })
}

/// The digits behind the second that a string has if it is read as a time.
pub fn fraction_digits(text: &str) -> u8 {
    let Some((whole, fraction)) = text.rsplit_once('.') else {
        return 0;
    };
    // Points can also stand between the parts of a date.
    let numbers = whole.split(|c: char| !c.is_ascii_digit()).count();
    let has_separated_day =
        has_day_and_time(text) && whole.trim().split(|c: char| !c.is_ascii_digit()).count() > 2;
    match (whole.contains('.') || has_separated_day) && numbers < 6 {
        true => 0,
        false => fraction
            .bytes()
            .take(6)
            .take_while(u8::is_ascii_digit)
            .count() as u8,
    }
}

fn is_space(c: char) -> bool {
    c.is_ascii() && c.is_whitespace()
}

fn is_between(c: char) -> bool {
    c.is_ascii_punctuation()
}

struct Parts<'t> {
    rest: &'t str,
}

impl Parts<'_> {
    fn sign(&mut self) -> i64 {
        let sign = if self.rest.starts_with('-') { -1 } else { 1 };
        self.rest = self
            .rest
            .strip_prefix(['+', '-'])
            .unwrap_or(self.rest)
            .trim_start_matches(is_space);
        sign
    }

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

    /// The same behind a single one.
    fn after_one(&mut self, separator: char) -> Option<i64> {
        let mut behind = Parts {
            rest: self.rest.strip_prefix(separator)?,
        };
        let (number, _) = behind.number()?;
        *self = behind;
        Some(number)
    }

    /// `.123456` in microseconds, rounded: at most a whole second.
    fn fraction(&mut self) -> i64 {
        let Some(rest) = self.rest.strip_prefix('.') else {
            return 0;
        };
        let width = rest.bytes().take_while(u8::is_ascii_digit).count();
        let digits = rest[..width].bytes().chain([b'0'; 7]).take(7);
        self.rest = &rest[width..];
        (digits.fold(0, |sum, digit| sum * 10 + i64::from(digit - b'0')) + 5) / 10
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
        let minute = self.after_one(':');
        match (hour, minute) {
            (Some(hour @ ..=14), Some(minute @ ..60)) => Some(sign * (hour * 60 + minute)),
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
