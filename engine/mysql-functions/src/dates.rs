//! Days and times as MySQL counts them.
//!
//! A date may be zero or have zero parts (`2024-00-00`): such ones are kept and compared, and have no place
//! in the calendar, so whatever computes with days answers NULL for them.

use std::fmt;

/// A day, a time of day, or both.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment {
    /// Of the calendar; 0 in a zero date.
    pub year: i64,
    /// 1 to 12; 0 in a zero date.
    pub month: i64,
    /// 1 to 31; 0 in a zero date.
    pub day: i64,
    /// Of the day.
    pub hour: i64,
    /// Of the hour.
    pub minute: i64,
    /// Of the minute.
    pub second: i64,
    /// Of the second.
    pub micros: i64,
}

/// Microseconds of a day.
pub const DAY_US: i64 = 86_400_000_000;

/// The largest TIME without a fraction, in microseconds.
pub(super) const SPAN_MAX: i64 = (838 * 3_600 + 59 * 60 + 59) * 1_000_000;

/// Microseconds of a second.
pub(super) const SECOND_US: i64 = 1_000_000;

/// Microseconds of the last of so many digits behind the second.
fn last_digit(digits: usize) -> i64 {
    10_i64.pow(6 - digits.min(6) as u32)
}

/// The nearest span that a TIME with so many digits holds. Halves go away from zero.
pub(super) fn nearest_span(micros: i64, digits: usize) -> i64 {
    let unit = last_digit(digits);
    let most = SPAN_MAX + SECOND_US - unit;
    (micros.clamp(-most, most) + micros.signum() * unit / 2) / unit * unit
}

/// True within the range of a TIME(6), which is MariaDB's: its last second has a fraction too.
pub(super) fn is_in_time_range(micros: i64) -> bool {
    micros.saturating_abs() < SPAN_MAX + SECOND_US
}

/// The year that two digits stand for.
pub(super) fn with_century(year: i64) -> i64 {
    year + if year < 70 { 2000 } else { 1900 }
}

impl Moment {
    /// The moment that is so many microseconds behind the beginning of 1970. Years from 0 to 9999 only.
    pub fn from_micros(micros: i64) -> Option<Self> {
        let (days, rest) = (micros.div_euclid(DAY_US), micros.rem_euclid(DAY_US));
        let (year, month, day) = civil(days);
        if !(0..=9999).contains(&year) {
            return None;
        }
        Some(Self {
            year,
            month,
            day,
            hour: rest / 3_600_000_000,
            minute: rest / 60_000_000 % 60,
            second: rest / 1_000_000 % 60,
            micros: rest % 1_000_000,
        })
    }

    /// Microseconds since 1970, for a moment of the calendar.
    pub fn to_micros(self) -> Option<i64> {
        let days = self.days()?;
        Some(days * DAY_US + self.time_micros())
    }

    /// Microseconds since midnight.
    pub fn time_micros(self) -> i64 {
        ((self.hour * 60 + self.minute) * 60 + self.second) * 1_000_000 + self.micros
    }

    /// Days since 1970, for a day of the calendar.
    pub fn days(self) -> Option<i64> {
        self.is_in_calendar()
            .then(|| days_of(self.year, self.month, self.day))
    }

    /// True for a day that exists.
    pub fn is_in_calendar(self) -> bool {
        (1..=12).contains(&self.month)
            && self.day >= 1
            && self.day <= days_in_month(self.year, self.month)
    }

    /// True for a day that may be stored: one of the calendar, or with parts that are zero.
    pub fn is_storable(self) -> bool {
        let day_max = match (self.month, self.year) {
            (0, _) => 31,
            (month, year) => days_in_month(year, month),
        };
        (0..=12).contains(&self.month)
            && (0..=day_max).contains(&self.day)
            && (0..=9999).contains(&self.year)
            && self.is_time()
    }

    /// True when the parts of the time are ones.
    pub fn is_time(self) -> bool {
        (0..24).contains(&self.hour)
            && (0..60).contains(&self.minute)
            && (0..60).contains(&self.second)
    }

    /// True for `0000-00-00`.
    pub fn is_zero_date(self) -> bool {
        self.year == 0 && self.month == 0 && self.day == 0
    }

    /// `YYYY-MM-DD`
    pub fn date(self) -> String {
        format!("{:04}-{:02}-{:02}", self.year, self.month, self.day)
    }

    /// `HH:MM:SS`, with so many digits behind the second.
    pub fn time(self, digits: usize) -> String {
        let mut text = format!("{:02}:{:02}:{:02}", self.hour, self.minute, self.second);
        push_fraction(&mut text, self.micros, digits);
        text
    }

    /// Both.
    pub fn whole(self, digits: usize) -> String {
        format!("{} {}", self.date(), self.time(digits))
    }

    /// The same moment with the fraction rounded to so many digits.
    pub fn rounded(self, digits: usize) -> Self {
        let unit = last_digit(digits);
        let rest = self.micros % unit;
        if rest == 0 {
            return self;
        }
        let add = if rest * 2 >= unit { unit - rest } else { -rest };
        match self.to_micros() {
            Some(micros) => Self::from_micros(micros + add).unwrap_or(self),
            None => Self::from_micros(self.time_micros() + add)
                .filter(|clock| clock.day == 1)
                .map_or(
                    Self {
                        micros: self.micros - rest,
                        ..self
                    },
                    |clock| clock.on_day_of(self),
                ),
        }
    }

    /// The same time of another day.
    pub(super) fn on_day_of(self, other: Self) -> Self {
        Self {
            year: other.year,
            month: other.month,
            day: other.day,
            ..self
        }
    }

    /// Days since 1970 as MySQL counts them: a zero month or day is the one before the first, and year 0 has no leap day.
    pub(super) fn day_number(self) -> i64 {
        days_of(self.year, self.month, self.day) + i64::from(self.year == 0 && self.month <= 2)
    }

    /// As a column with so many digits behind the second stores it, or a DATE for `None`. What such a column
    /// cannot hold is written in full, so that the text sorts between those of its neighbours.
    pub fn comparable(self, digits: Option<usize>) -> String {
        match digits.map(|digits| digits.min(6)) {
            None if self.time_micros() == 0 => self.date(),
            Some(digits) if self.rounded(digits) == self => self.whole(digits),
            _ => self.whole(6),
        }
    }

    /// Digits that its fraction needs.
    pub fn digits(self) -> usize {
        if self.micros == 0 { 0 } else { 6 }
    }
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.whole(self.digits()))
    }
}

/// Adds `.123456`, cut to so many digits.
pub fn push_fraction(text: &mut String, micros: i64, digits: usize) {
    if digits > 0 {
        text.push('.');
        text.push_str(&format!("{micros:06}")[..digits.min(6)]);
    }
}

/// True for years with a 29th of February.
pub fn is_leap(year: i64) -> bool {
    year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
}

/// Days of a month; 31 for a month that is none.
pub fn days_in_month(year: i64, month: i64) -> i64 {
    match month {
        2 if is_leap(year) => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

/// Days since the first of January 1970.
pub fn days_of(year: i64, month: i64, day: i64) -> i64 {
    // Years begin in March here, so that the odd day is their last.
    let year = if month <= 2 { year - 1 } else { year };
    let month = (month + 9) % 12;
    let (era, of_era) = (year.div_euclid(400), year.rem_euclid(400));
    let of_year = (153 * month + 2) / 5 + day - 1;
    era * 146_097 + of_era * 365 + of_era / 4 - of_era / 100 + of_year - 719_468
}

/// Year, month and day of a count of days since 1970.
pub fn civil(days: i64) -> (i64, i64, i64) {
    let days = days + 719_468;
    let (era, of_era) = (days.div_euclid(146_097), days.rem_euclid(146_097));
    let year_of_era = (of_era - of_era / 1_460 + of_era / 36_524 - of_era / 146_096) / 365;
    let of_year = of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month = (5 * of_year + 2) / 153;
    let day = of_year - (153 * month + 2) / 5 + 1;
    let month = if month < 10 { month + 3 } else { month - 9 };
    let year = era * 400 + year_of_era + i64::from(month <= 2);
    (year, month, day)
}

/// `-838:59:59` to `838:59:59`, from microseconds.
pub fn print_span(micros: i64, digits: usize) -> String {
    let clamped = nearest_span(micros, 6);
    let (sign, left) = if clamped < 0 {
        ("-", -clamped)
    } else {
        ("", clamped)
    };
    let seconds = left / 1_000_000;
    let mut text = format!(
        "{sign}{:02}:{:02}:{:02}",
        seconds / 3_600,
        seconds / 60 % 60,
        seconds % 60
    );
    push_fraction(&mut text, left % 1_000_000, digits);
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_counted_forth_and_back() {
        assert_eq!(days_of(1970, 1, 1), 0);
        assert_eq!(days_of(2000, 3, 1), 11_017);
        for days in (-700_000..2_900_000).step_by(997) {
            let (year, month, day) = civil(days);
            assert_eq!(days_of(year, month, day), days, "{year}-{month}-{day}");
        }
    }

    #[test]
    fn a_fraction_rounds_into_the_next_day() {
        let last = Moment {
            year: 2023,
            month: 12,
            day: 31,
            hour: 23,
            minute: 59,
            second: 59,
            micros: 600_000,
        };
        assert_eq!(last.rounded(0).whole(0), "2024-01-01 00:00:00");
        assert_eq!(last.whole(3), "2023-12-31 23:59:59.600");
    }
}
