//! `STR_TO_DATE`

use super::convert::{text, warn_truncated};
use super::dates::{DAY_US, Moment, days_of, with_century};
use super::parts::{day_name, first_week, month_name, of_days};
use super::time_arguments::{Digits, allows, or_null};
use super::{Outcome, errors, warnings};
use crate::value::Value;

/// The type of the result, with its digits behind the second.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Parsed {
    /// DATE
    Date,
    /// TIME
    Time(u8),
    /// DATETIME
    Moment(u8),
}

impl Parsed {
    /// For a constant format. Beside a time, a day without month or year counts as 24 hours.
    pub fn by(format: &str) -> Self {
        let (mut has_date, mut has_time, mut digits) = (false, false, 0);
        let mut letters = format.chars();
        while letters.any(|letter| letter == '%') {
            let letter = letters.next().unwrap_or('%');
            has_date |= "YymcMbjaWwUuVvXx".contains(letter);
            has_time |= "HkhIliSsfTr".contains(letter);
            digits = if letter == 'f' { 6 } else { digits };
        }
        match (has_date, has_time) {
            (_, false) => Self::Date,
            (false, true) => Self::Time(digits),
            (true, true) => Self::Moment(digits),
        }
    }
}

/// `mysql_str_to_date(text, format, modes)`. A fourth argument asks for a DATETIME(6) whatever the format is.
pub(super) fn str_to_date(args: &[Value]) -> Outcome {
    or_null(|| {
        let (given, format) = (text(&args[0])?, text(&args[1])?);
        let kind = args
            .get(3)
            .map_or_else(|| Parsed::by(&format), |_| Parsed::Moment(6));
        let mut reader = Reader {
            rest: &given,
            ..Reader::default()
        };
        let found = reader.read(&format).and_then(|()| reader.finish());
        let Some(found) =
            found.filter(|it| matches!(kind, Parsed::Time(_)) || allows(args.get(2), *it))
        else {
            warnings::warn(errors::WRONG_VALUE_FOR_TYPE, || {
                format!("Incorrect datetime value: '{given:.128}' for function str_to_date")
            });
            return None;
        };
        if !reader.rest.trim().is_empty() {
            warn_truncated("datetime", &given);
        }
        Some(match kind {
            Parsed::Date => found.date(),
            Parsed::Time(digits) => {
                Digits(Some(digits.into())).time(found.day * DAY_US + found.time_micros())
            }
            Parsed::Moment(digits) => found.whole(digits.into()),
        })
    })
}

#[derive(Default)]
struct Reader<'t> {
    rest: &'t str,
    found: Moment,
    /// On a clock of twelve hours, the hour at which its half of the day begins.
    half: Option<i64>,
    day_of_year: i64,
    /// 0 is Sunday.
    weekday: Option<i64>,
    /// Each with the letter that read it.
    week: Option<(char, i64)>,
    year_of_week: Option<(char, i64)>,
}

impl<'t> Reader<'t> {
    fn read(&mut self, format: &str) -> Option<()> {
        let mut letters = format.chars();
        while let Some(letter) = letters.next() {
            self.rest = self.rest.trim_start();
            match letter {
                // What the text ends before is zero.
                _ if self.rest.is_empty() => break,
                '%' => self.part(letters.next().unwrap_or('%'))?,
                c if c.is_whitespace() => {}
                c => self.rest = self.rest.strip_prefix(c)?,
            }
        }
        Some(())
    }

    fn part(&mut self, letter: char) -> Option<()> {
        let before = self.rest.len();
        match letter {
            'Y' | 'y' => {
                let year = self.number(if letter == 'Y' { 4 } else { 2 })?;
                let is_short = before - self.rest.len() <= 2;
                self.found.year = if is_short { with_century(year) } else { year };
            }
            'm' | 'c' => self.found.month = self.number(2)?,
            'd' | 'e' => self.found.day = self.number(2)?,
            'D' => {
                self.found.day = self.number(2)?;
                self.rest = self.rest.get(self.rest.len().min(2)..)?;
            }
            'M' | 'b' => {
                self.found.month = self.name(letter == 'b', (1..=12).filter_map(month_name))? + 1
            }
            'a' | 'W' => self.weekday = Some(self.name(letter == 'a', (0..7).map(day_name))?),
            'w' => self.weekday = Some(self.number(1).filter(|day| *day < 7)?),
            'U' | 'u' | 'V' | 'v' => {
                self.week = Some((letter, self.number(2).filter(|week| *week <= 53)?))
            }
            'X' | 'x' => self.year_of_week = Some((letter, self.number(4)?)),
            'j' => self.day_of_year = self.number(3)?,
            '.' => _ = self.take(char::is_ascii_punctuation),
            '@' => _ = self.take(char::is_ascii_alphabetic),
            '#' => _ = self.take(char::is_ascii_digit),
            '%' => self.rest = self.rest.strip_prefix('%')?,
            _ => self.part_of_time(letter)?,
        }
        Some(())
    }

    fn part_of_time(&mut self, letter: char) -> Option<()> {
        match letter {
            'H' | 'k' => self.found.hour = self.number(2)?,
            'h' | 'I' | 'l' => {
                self.found.hour = self.number(2).filter(|hour| (1..=12).contains(hour))? % 12;
                self.half = Some(0);
            }
            'i' => self.found.minute = self.number(2)?,
            'S' | 's' => self.found.second = self.number(2)?,
            'f' => {
                let before = self.rest.len();
                self.found.micros =
                    self.number(6)? * 10_i64.pow((6 + self.rest.len() - before) as u32);
            }
            'p' => {
                let (half, rest) = self.rest.split_at_checked(2)?;
                *self.half.as_mut()? = match half.to_ascii_uppercase().as_str() {
                    "AM" => 0,
                    "PM" => 12,
                    _ => return None,
                };
                self.rest = rest;
            }
            'T' => self.read("%H:%i:%S")?,
            'r' => self.read("%h:%i:%S %p")?,
            _ => return None,
        }
        Some(())
    }

    fn take(&mut self, is_wanted: fn(&char) -> bool) -> &'t str {
        let end = self
            .rest
            .find(|c| !is_wanted(&c))
            .unwrap_or(self.rest.len());
        let taken;
        (taken, self.rest) = self.rest.split_at(end);
        taken
    }

    fn number(&mut self, most: usize) -> Option<i64> {
        let digits = self
            .rest
            .bytes()
            .take(most)
            .take_while(u8::is_ascii_digit)
            .count();
        let number;
        (number, self.rest) = self.rest.split_at(digits);
        number.parse().ok()
    }

    /// The place of the only name that begins with the next word.
    fn name(&mut self, is_short: bool, names: impl Iterator<Item = &'static str>) -> Option<i64> {
        let word = self.take(char::is_ascii_alphabetic);
        let mut found = (0..).zip(names).filter(|(_, name)| {
            let name = if is_short { &name[..3] } else { name };
            name.get(..word.len())
                .is_some_and(|head| head.eq_ignore_ascii_case(word))
        });
        let (place, _) = found.next()?;
        found.next().is_none().then_some(place)
    }

    fn finish(&self) -> Option<Moment> {
        let mut found = self.found;
        found.hour += self.half.unwrap_or(0);
        if self.day_of_year > 0 {
            found = found.on_day_of(
                of_days(days_of(found.year, 1, 1) + self.day_of_year - 1)
                    .filter(|day| day.year > 0)?,
            );
        }
        if let (Some((letter, week)), Some(weekday)) = (self.week, self.weekday) {
            let year = match (letter, self.year_of_week) {
                ('V', Some(('X', year))) | ('v', Some(('x', year))) if week > 0 => year,
                ('U' | 'u', None) => found.year,
                _ => return None,
            };
            let from_monday = i64::from(letter.is_lowercase());
            let days = first_week(year, from_monday)
                + (week - 1) * 7
                + (weekday - from_monday).rem_euclid(7);
            found = found.on_day_of(of_days(days).filter(|day| day.year > 0)?);
        }
        found.is_storable().then_some(found)
    }
}
