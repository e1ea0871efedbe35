//! The arguments of date functions, and the digits behind the second that they give a result.

use tidegate_mysql_functions::read_date::fraction_digits;
use tidegate_mysql_functions::time_arguments::{NO_ZERO_DATE, NO_ZERO_IN_DATE};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::time_contents::Asked;
use tidegate_mysql_schema::types::{Content, Parameter};

use super::Translator;
use super::convert::Purpose;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Shape, Typed};
use super::value_type::{Family, Type};

/// In the place of a count of digits: six if the value has a fraction, and otherwise none.
pub(super) const AS_NEEDED: u8 = 7;

impl Translator<'_> {
    /// Where a date is wanted. A TIME is one of today.
    pub(super) fn date_argument(&mut self, value: &Typed) -> Sql {
        self.reads_as_date(value);
        self.note_date_column(value);
        match value.class {
            Class::Time => {
                let today = self.bind(Parameter::Today);
                compose("mysql_addtime(mysql_moment({}), {})", &[&today, &value.sql])
            }
            Class::Json => self.document_as_time(value, true, Purpose::Cast),
            _ => self.time_operand(value),
        }
    }

    /// The same, where a string that is `0000-00-00` is no date if `sql_mode` forbids it.
    pub(super) fn unless_zero_date(&mut self, value: &Typed) -> Sql {
        let date = self.date_argument(value);
        let is_checked = value.is_string()
            && !value.holds_time
            && self.context.modes.no_zero_date
            && !self.is_in_definition();
        match is_checked {
            true => compose("mysql_moment({}, 6, {})", &[&date, &NO_ZERO_DATE]),
            false => date,
        }
    }

    /// In a date, the point of `'10:11:12.5'` stands before the hour.
    pub(super) fn reads_as_date(&self, value: &Typed) {
        if let (Shape::Given(at), Some(lookups)) = (&value.shape, self.statement.lookups) {
            lookups.time_contents.note_date(*at);
        }
    }

    /// Where a time is wanted. A DATE has midnight, which a string that is only a day has not.
    pub(super) fn time_argument(&self, value: &Typed) -> Sql {
        match value.class {
            Class::Date => compose("({} || ' 00:00:00')", &[&value.operand()]),
            Class::Json => self.document_as_time(value, false, Purpose::Cast),
            _ if value.holds_time && !self.site.is_in_schema => {
                compose("mysql_with_time({})", &[&value.sql])
            }
            _ => self.time_operand(value),
        }
    }

    /// A string or a number that is read as either.
    pub(super) fn time_operand(&self, value: &Typed) -> Sql {
        match value.family() {
            Family::Bit => value.clone().with_bits_as_bytes().sql,
            Family::Double if value.sql.as_open_scale().is_some() => value.with_closed_scale().sql,
            Family::Double if !self.site.is_in_schema => {
                compose("mysql_as_number({}, 1)", &[&value.sql])
            }
            // A double cannot hold a datetime with its fraction.
            Family::Decimal if value.is_long_constant() => match !self.site.is_in_schema {
                true => compose("mysql_wide({})", &[&value.with_all_digits()]),
                false => value.with_all_digits(),
            },
            Family::Decimal if value.may_be_digits() && !self.site.is_in_schema => {
                compose("mysql_as_number({}, 2)", &[&value.sql])
            }
            _ => self.in_session_zone(value).operand(),
        }
    }

    /// JSON as a date, or else as a TIME.
    pub(super) fn document_as_time(
        &self,
        value: &Typed,
        is_day: bool,
        purpose: Purpose<'_>,
    ) -> Sql {
        // MariaDB reads a number as a day, but does not make these documents.
        let is_made = value.cast_from.is_some() && !value.is_extracted() && !value.is_of_foreign();
        let how = u8::from(is_day) * (1 + u8::from(is_made));
        let read = |document: &Sql| compose("mysql_json_time({}, {})", &[document, &how]);
        let may_be_one = match value.cast_from {
            Some(Class::Time) => !is_day,
            Some(Class::Date | Class::Moment) => is_day,
            from => !from.is_some_and(Class::is_number),
        };
        match purpose {
            Purpose::Compare(other) => value.document_beside(other),
            _ if self.site.is_in_schema => value.unquoted(),
            _ if !may_be_one => read(&compose("'[' || {} || ']'", &[&value.operand()])),
            Purpose::Store if value.is_stored_as_text => value.operand(),
            Purpose::Store if value.origin.is_some() => compose(
                "coalesce({}, 0 * length({}))",
                &[&read(&value.sql), &value.sql],
            ),
            Purpose::Store | Purpose::Cast | Purpose::Merge => read(&value.sql),
        }
    }

    /// True for a parameter that names its own offset from UTC, in a session of another zone.
    pub fn has_offset(&self, value: &Typed) -> bool {
        matches!(value.shape, Shape::Given(at) if matches!(self.statement.contents.get(at), Some(Content::WithOffset(_))))
    }

    /// A string that is read as a time. One that ends with an offset would be read as UTC.
    pub fn in_session_zone(&self, value: &Typed) -> Typed {
        let may_have_offset = match value.shape {
            Shape::Given(_) => self.has_offset(value),
            _ => value.is_string() && !value.holds_time,
        };
        if may_have_offset
            && !self.site.is_in_schema
            && let Some((zone, _)) = self.zone()
        {
            return Typed::new(
                compose("mysql_in_zone({}, {})", &[&value.sql, &zone]),
                Class::Text,
            )
            .over([value]);
        }
        value.clone()
    }

    /// A time as the count that MySQL makes of it, where MariaDB drops the fraction. Any other value as it is.
    pub(super) fn rounded_count(&mut self, value: &Typed) -> Typed {
        match value.class.is_time() && self.time_digits(value) > 0 {
            true => self.cast_value(value, Type::of(value.class)),
            false => value.clone(),
        }
    }

    /// Rounds the times among the counts of a call. A definition does so only beside `x'…'`.
    pub(super) fn counts_alike(&mut self, counts: &mut [Typed]) {
        if !self.is_in_definition() || counts.iter().any(|count| count.is_hex) {
            for count in counts {
                *count = self.rounded_count(count);
            }
        }
    }

    /// The digits of a value that is read as a date or a time.
    pub(super) fn time_digits(&self, value: &Typed) -> u8 {
        match (value.class, self.written_text(value)) {
            (_, Some(text)) => fraction_digits(text),
            (Class::Text, _) if let Some(content) = self.content_of(value, Asked::Fraction) => {
                match content {
                    Content::Fraction(digits) | Content::WithOffset(digits) => digits,
                    _ => 0,
                }
            }
            // The caller has not told what it holds.
            (Class::Text, _) if matches!(value.shape, Shape::Given(_)) => AS_NEEDED,
            (Class::Double, _) if value.sql.as_open_scale().is_some() => AS_NEEDED,
            (Class::Integer | Class::Date | Class::Null, _) => 0,
            (Class::Moment | Class::Time, _) if value.sql.has(Trait::Fraction) => AS_NEEDED,
            (Class::Moment | Class::Time | Class::Decimal | Class::Double, _) => {
                value.kind.decimals.min(6)
            }
            _ if value.holds_time => value.kind.decimals.min(AS_NEEDED),
            (Class::Json, _) => 6,
            // MySQL computes a constant to see its digits.
            _ if value.shape == Shape::Made && value.is_constant() => AS_NEEDED,
            _ => 6,
        }
    }

    /// The most digits of these values, and no fewer than `least`, if a computed constant among them decides.
    pub(super) fn computed_digits(&self, values: &[&Typed], least: u8) -> Option<Sql> {
        let (open, known): (Vec<&Typed>, Vec<&Typed>) = values
            .iter()
            .partition(|value| self.time_digits(value) == AS_NEEDED);
        if open.is_empty()
            || !open.iter().all(|value| value.is_repeatable())
            || self.site.is_in_schema
        {
            return None;
        }
        let least = known
            .iter()
            .map(|value| self.time_digits(value))
            .fold(least, u8::max);
        let each = Vec::from_iter(open.iter().map(|value| match value.sql.as_open_scale() {
            Some((_, scale)) => scale.clone(),
            None => compose("mysql_time_digits({})", &[&value.sql]),
        }));
        Some(compose("max({}, {})", &[&least, &each.joined(", ")]).marked(Trait::Fraction))
    }

    /// [`Self::timed`] with the most digits of these values.
    pub(super) fn timed_like(
        &self,
        function: &str,
        args: &[Sql],
        class: Class,
        (values, least): (&[&Typed], u8),
    ) -> Typed {
        let digits = values
            .iter()
            .map(|value| self.time_digits(value))
            .fold(least, u8::max);
        let computed = self
            .computed_digits(values, least)
            .filter(|_| class != Class::Text);
        self.timed(
            function,
            &[args, computed.as_slice()].concat(),
            class,
            digits,
        )
    }

    /// A call that makes a TIME with the digits of this number of seconds.
    pub(super) fn timed_by(&self, function: &str, args: &[Sql], count: &Typed) -> Typed {
        match count.sql.as_open_scale() {
            Some(_) => self.timed_like(function, args, Class::Time, (&[count], 0)),
            None => self.timed(function, args, Class::Time, self.second_digits(count)),
        }
    }

    /// Those of a number of seconds.
    pub(super) fn second_digits(&self, value: &Typed) -> u8 {
        match value.family() {
            Family::Hex => 0,
            Family::Text | Family::Bytes => 6,
            _ => self.time_digits(value),
        }
    }

    /// What the plan knows of a parameter.
    pub(super) fn content_of(&self, value: &Typed, asked: Asked) -> Option<Content> {
        let Shape::Given(at) = value.shape else {
            return None;
        };
        if let Some(lookups) = self.statement.lookups {
            lookups.time_contents.ask(at, asked);
        }
        self.statement.contents.get(at).copied()
    }

    /// A string that is part of the statement's shape.
    pub(super) fn written_text(&self, value: &Typed) -> Option<&str> {
        match self.statement.parameters.get(value.sql.as_parameter()?)? {
            Parameter::Value(constant) => constant.as_text(),
            _ => None,
        }
    }

    /// The dates with zeros that `sql_mode` forbids.
    pub(super) fn zero_modes(&self) -> u8 {
        let modes = self.context.modes;
        u8::from(modes.no_zero_date) * NO_ZERO_DATE
            + u8::from(modes.no_zero_in_date) * NO_ZERO_IN_DATE
    }

    /// A last argument that is left out if it is zero, or if the primary's release does not take it.
    pub(super) fn optional(&self, argument: u8) -> Sql {
        match argument > 0 && !self.site.is_in_schema {
            true => compose(", {}", &[&argument]),
            false => Sql::EMPTY,
        }
    }

    /// A call whose result has so many digits. A string shows them only if it has a fraction.
    pub(super) fn timed(&self, function: &str, args: &[Sql], class: Class, digits: u8) -> Typed {
        let is_text = class == Class::Text;
        let fixed = if is_text || digits == AS_NEEDED {
            0
        } else {
            digits
        };
        let mut sql = compose(
            "mysql_{}({}{})",
            &[&function, &args.joined(", "), &self.optional(fixed)],
        );
        if digits == AS_NEEDED {
            sql = sql.marked(Trait::Fraction);
        } else if fixed > 0 && class == Class::Moment && self.site.is_in_schema {
            sql = compose("mysql_moment({}, {})", &[&sql, &fixed]);
        }
        let mut made = Typed::new(sql, class).with_decimals(if is_text { digits } else { fixed });
        made.holds_time = is_text;
        made
    }
}

/// Where a number of seconds is wanted, with all its digits.
pub(super) fn seconds(value: &Typed) -> Sql {
    match value.family() {
        Family::Decimal | Family::Text | Family::Bytes if !value.holds_time => value.operand(),
        _ => value.number(),
    }
}
