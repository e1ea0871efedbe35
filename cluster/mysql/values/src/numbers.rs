//! Exact numbers, which may be the engine's number, a text of digits or a blob.

use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::Form;
use tidegate_mysql_schema::types::flags;

use super::sql::{Sql, Trait, compose};
use super::typed::{Shape, Typed};

/// A longer constant may have digits that a double does not keep.
const SHORT_CONSTANT_BYTES_MAX: usize = 16;

impl Typed {
    /// The same, as UNSIGNED if that is asked.
    pub fn with_sign(mut self, is_unsigned: bool) -> Self {
        self.kind.flags |= if is_unsigned { flags::UNSIGNED } else { 0 };
        self
    }

    /// A DECIMAL from an expression that gives its digits.
    pub fn of_digits(digits: Sql, scale: u8) -> Self {
        Self::new(Sql::of_digits(digits), Class::Decimal)
            .with_decimals(scale)
            .with_form_of_digits()
    }

    /// A number with an open scale as a DECIMAL, for where its scale does not show. Any other value as it is.
    pub fn with_closed_scale(&self) -> Self {
        match self.sql.as_open_scale() {
            Some((digits, _)) => {
                Self::of_digits(digits.clone().marked(Trait::Wide), 6).over([self])
            }
            None => self.clone(),
        }
    }

    /// The expression that gives all digits, if it was computed exactly.
    pub fn digits(&self) -> Option<&Sql> {
        self.sql
            .as_digits()
            .filter(|_| self.class == Class::Decimal)
    }

    /// Those digits, if a division has a part in them.
    pub fn quotient_digits(&self) -> Option<&Sql> {
        (self.digits()).filter(|it| it.has(Trait::Quotient) && self.may_be_digits())
    }

    /// As a number or as a text, whichever has all digits.
    pub fn with_all_digits(&self) -> Sql {
        match self.digits() {
            Some(digits) => digits.to_owned(),
            None if self.may_be_digits() => self.operand().marked(Trait::Wide),
            None if self.is_long_constant() => compose("'{}'", &[&self.sql]),
            None => self.number(),
        }
    }

    /// This column of a subquery, read as `source`. `has_digits` is what `query_with_digits` said.
    pub fn read_from(&self, source: Sql, has_digits: bool) -> Sql {
        if let Some((_, scale)) = self.sql.as_open_scale().filter(|_| has_digits) {
            // The columns of the subquery cannot be read outside it.
            let scale = match scale.has(Trait::Column) || scale.has(Trait::Window) {
                true => compose("mysql_time_digits({})", &[&source]),
                false => scale.clone(),
            };
            return Sql::of_open_scale(source, scale, true);
        }
        match has_digits && self.digits().is_some() {
            true if self.may_be_digits() => Sql::of_digits(source.marked(Trait::Wide)),
            true => Sql::of_digits(source),
            false if self.sql.has(Trait::HexNumber) => source.marked(Trait::HexNumber),
            false => source,
        }
    }

    /// The scale that an operation has to give it: digits have their own.
    pub fn least_scale(&self) -> u8 {
        self.digits().map_or(self.scale(), |_| 0)
    }

    /// As a text with its own scale.
    pub fn as_digits(&self) -> Sql {
        match self.digits() {
            Some(digits) => digits.to_owned(),
            None => unary("same", self),
        }
    }

    /// True for a constant with digits that a double may not keep.
    pub fn is_long_constant(&self) -> bool {
        self.class == Class::Decimal
            && self.shape == Shape::Constant
            && self.sql.len() > SHORT_CONSTANT_BYTES_MAX
            && self.sql.as_number().is_some()
    }

    /// True if the engine's number for it may lack digits.
    pub fn needs_digits(&self) -> bool {
        self.digits().is_some() || self.may_be_digits()
    }

    /// A whole number that may reach 2^64 - 1.
    pub fn unsigned(sql: Sql) -> Self {
        let mut made = Self::new(sql, Class::Integer);
        made.form = Form::Unsigned;
        made
    }

    /// A DECIMAL of any width, from an expression that gives its stored value.
    pub fn wide(sql: Sql, scale: u8) -> Self {
        let mut made = Self::new(sql, Class::Decimal).with_decimals(scale);
        made.form = Form::Decimal;
        made
    }

    /// The same with the form that its digits ask for.
    pub fn with_form_of_digits(mut self) -> Self {
        if (self.sql.as_digits()).is_some_and(|digits| digits.has(Trait::Wide)) {
            self.form = match self.class {
                Class::Integer => Form::Unsigned,
                _ => Form::Decimal,
            };
        }
        self
    }

    /// A computed DECIMAL with the digits that it prints.
    pub fn exact_if_computed(self) -> Self {
        match self.shape {
            Shape::Made => self.exact(),
            _ => self,
        }
    }

    /// Returns it without the digits that it does not print, if the other is an exact number and no remainder.
    pub fn rounded_beside(self, other: &Self) -> Self {
        let is_exact = matches!(other.class, Class::Integer | Class::Decimal);
        match self.form == Form::Decimal && is_exact && !other.is_remainder {
            true => self.exact_if_computed(),
            false => self,
        }
    }

    /// As a number, or as a text or a blob that begins with one: whichever loses no digit.
    pub fn exact_number(&self) -> Sql {
        match self.class {
            _ if self.may_be_digits() && self.digits().is_none() => self.operand(),
            Class::Text if self.members.is_none() && !self.is_hex && !self.holds_time => {
                self.operand()
            }
            _ if self.is_hex => compose("mysql_conv(mysql_hex({}), 16, 10)", &[&self.sql]),
            _ => self.with_all_digits(),
        }
    }

    /// As an argument of a function that reads a text or a number: a blob would be bytes to it.
    pub fn argument(&self) -> Sql {
        match self.may_be_digits() {
            true => compose("mysql_wide_text({}, {})", &[&self.sql, &self.kind.decimals]),
            false => self
                .short_year()
                .map_or_else(|| self.sql.clone(), |it| it.sql),
        }
    }
}

/// ROUND, TRUNCATE, FLOOR or CEIL of a value that has digits to keep.
pub fn shortened(name: &str, inner: &Typed, places: &Sql) -> Option<Sql> {
    let has_digits = inner.digits().is_some() || inner.may_be_digits();
    has_digits.then(|| operation(&inner.with_all_digits(), inner.scale(), name, places, 0))
}

/// The digits of `same`, `negate` or `abs` of a value.
pub fn unary(how: &str, value: &Typed) -> Sql {
    operation(
        &value.with_all_digits(),
        value.least_scale(),
        how,
        &Sql::number(0),
        0,
    )
}

/// The digits of `a sign b`.
pub fn operation(a: &Sql, scale_a: u8, sign: &str, b: &Sql, scale_b: u8) -> Sql {
    let digits = compose(
        "mysql_decimal({}, {}, '{}', {}, {})",
        &[&a, &scale_a, &sign, &b, &scale_b],
    );
    match sign {
        "/" => digits.marked(Trait::Quotient),
        _ => digits,
    }
}

/// An operand of such an operation. A DECIMAL is rounded away from zero.
pub fn whole(value: &Typed) -> Sql {
    match value.class {
        _ if value.is_hex => compose("mysql_wide({})", &[&value.exact_number()]),
        Class::Bytes if value.members.is_none() => value.operand(),
        Class::Decimal => compose("mysql_wide({}, 0)", &[&value.exact_number()]),
        Class::Time | Class::Moment if value.kind.decimals > 0 => {
            compose("mysql_wide({}, 0)", &[&value.time_digits()])
        }
        _ => value.exact_number(),
    }
}
