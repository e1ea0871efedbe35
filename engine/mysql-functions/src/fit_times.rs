//! What columns of dates and times store for a value.

use super::dates::{Moment, SECOND_US, SPAN_MAX, is_in_time_range, nearest_span, print_span};
use super::fit::{ColumnLimit, Fit, Misfit};
use super::read_date::{self, Clock};
use crate::value::Value;

impl Fit {
    /// Halves of the last digit go away from zero.
    pub(super) fn time(&self, value: &Value, digits: u32) -> Result<Value, Misfit> {
        let (clock, is_whole) = read_date::clock(value).unwrap_or((Clock::Span(0), false));
        if clock.is_number_of_day(value) {
            let longest = || Value::Text(print_span(SPAN_MAX, digits as usize));
            return self.misfit_value("time", value, longest);
        }
        let is_noted = match clock {
            Clock::Day(read) => !read.moment.is_zero_date(),
            Clock::Span(_) => read_date::has_disputed_fraction(value),
        };
        if is_whole && is_noted {
            self.note_truncated();
        }
        let span = clock.stored_span();
        // Only MySQL reads the digits before a dash as too many hours, and its largest TIME has no fraction.
        let has_dash = |text: &str| text.trim_start_matches([' ', '-']).contains('-');
        let drops_fraction = !is_in_time_range(span) && value.as_text().is_some_and(has_dash);
        let rounded = nearest_span(span, if drops_fraction { 0 } else { digits as usize });
        let fitted = Value::Text(print_span(rounded, digits as usize));
        match is_whole && is_in_time_range(span) {
            false if !self.strict && is_whole => self.out_of_range(fitted),
            true => Ok(fitted),
            false => self.misfit_value("time", value, || fitted),
        }
    }

    pub(super) fn moment(&self, value: &Value) -> Result<Value, Misfit> {
        let (kind, digits) = match self.room {
            ColumnLimit::Moment(digits) => ("datetime", Some(digits as usize)),
            _ => ("date", None),
        };
        let print = |moment: Moment| match digits {
            Some(digits) => moment.rounded(digits).whole(digits),
            None => moment.date(),
        };
        let read = read_date::moment(value);
        let fits = |read: &read_date::Read| {
            let moment = read.moment;
            let has_zero = moment.month == 0 || moment.day == 0;
            match moment.is_zero_date() {
                _ if self.strict && !read.is_whole => false,
                true => !(self.strict && self.no_zero_date),
                false => !(has_zero && self.no_zero_in_date),
            }
        };
        match read {
            Some(read) if fits(&read) && !read.is_whole => {
                self.truncated(print(read.moment).into())
            }
            Some(read) if fits(&read) => {
                let loses_time = digits.is_none() && read.moment.time_micros() >= SECOND_US;
                if loses_time || read_date::loses_fraction(value, read) {
                    self.note_truncated();
                }
                Ok(Value::Text(print(read.moment)))
            }
            _ => self.misfit_value(kind, value, || Value::Text(print(Moment::default()))),
        }
    }
}
