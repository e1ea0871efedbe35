//! A value where a number, a count or a text is wanted.

use tidegate_mysql_schema::column_type::Class;

use super::numbers::{operation, shortened, whole};
use super::sql::{Sql, Trait, compose};
use super::typed::Typed;
use super::value_type::Family;

impl Typed {
    /// As a number: what its text begins with, or the digits of a moment.
    pub fn number(&self) -> Sql {
        use Family as F;
        let value = &self.sql;
        match self.family() {
            F::Year if let Some(short) = self.short_year() => short.sql,
            F::Members => {
                let members = self.members.clone().unwrap_or_default();
                compose("mysql_index({}, {})", &[value, &members])
            }
            F::Hex => compose("mysql_number(mysql_conv(mysql_hex({}), 16, 10))", &[value])
                .marked(Trait::HexNumber),
            F::Double if let Some((digits, _)) = value.as_open_scale() => {
                compose("mysql_number({})", &[digits])
            }
            F::Text if self.holds_time => compose("mysql_as_number({})", &[value]),
            F::Json if self.is_document() => self.json_as(Class::Double).sql,
            F::Text | F::Bytes | F::Json => {
                compose("mysql_number({})", &[value]).marked(Trait::Warns)
            }
            F::Integer | F::Bit | F::Decimal if self.may_be_digits() => {
                compose("mysql_number({})", &[self.digits().unwrap_or(value)])
            }
            F::Date | F::Time | F::Moment => compose("mysql_as_number({})", &[value]),
            F::Integer | F::Year | F::Bit | F::Decimal | F::Float | F::Double | F::Null => {
                self.operand()
            }
        }
    }

    /// As text: numbers as MySQL prints them.
    pub fn text(&self) -> Sql {
        use Family as F;
        let (value, digits) = (&self.sql, &self.kind.decimals);
        let width = self.kind.filled_width().filter(|_| self.origin.is_some());
        if let Some(width) = width.or(self.is_year().then_some(self.kind.length)) {
            let plain = Self::of(self.operand(), self.ty.clone()).text();
            return compose(
                "mysql_pad({text}, max({}, length({text})), '0', 1)",
                &[&plain, &i64::from(width)],
            );
        }
        match self.family() {
            F::Year if let Some(short) = self.short_year() => short.sql,
            F::Decimal
                if self.has_own_scale
                    && let Some(digits) = self.digits() =>
            {
                digits.clone()
            }
            F::Decimal => shortened("round", self, &Sql::number(digits))
                .unwrap_or_else(|| compose("mysql_fixed({}, {})", &[value, digits])),
            F::Double if let Some((digits, scale)) = value.as_open_scale() => {
                operation(digits, 0, "round", scale, 0)
            }
            F::Float | F::Double if *digits < 31 => {
                compose("mysql_fixed({}, {}.0)", &[value, digits])
            }
            // It is stored with the digits of a double, and prints six.
            F::Float if self.is_repeatable() => compose(
                "(CASE WHEN {value} IS NOT NULL THEN mysql_text(CAST(printf('%.6g', {value}) AS REAL)) END)",
                &[&self.operand()],
            ),
            F::Float | F::Double => compose("mysql_text({})", &[value]),
            F::Integer | F::Bit if self.may_be_digits() => self.argument(),
            F::Integer | F::Year | F::Bit | F::Null => self.operand(),
            F::Text | F::Bytes | F::Hex | F::Members | F::Json => self.operand(),
            F::Date | F::Time | F::Moment => self.operand(),
        }
    }

    /// As an argument that is an integer: the nearest one of 64 bits.
    pub fn count(&self) -> Sql {
        match self.class {
            Class::Integer | Class::Null if !self.may_be_digits() => self.number(),
            Class::Decimal | Class::Double
                if self.has_json_functions
                    && (self.may_be_digits()
                        || self.class == Class::Double && self.origin.is_some()) =>
            {
                compose(
                    "mysql_signed({}, 1)",
                    &[&match self.class {
                        Class::Decimal => whole(self),
                        _ => self.whole_number(),
                    }],
                )
            }
            _ => compose("mysql_signed({})", &[&self.whole_number()]),
        }
    }

    /// For a cast to an integer: a text ends at its point, and halves of a double go to the even neighbour.
    pub fn whole_number(&self) -> Sql {
        use Family as F;
        match self.family() {
            F::Text | F::Bytes if !self.holds_time => self.sql.clone(),
            F::Text | F::Bytes => self.number(),
            F::Double if self.sql.as_open_scale().is_some() => self.number(),
            F::Float | F::Double => compose("mysql_round({}, 0, 1)", &[&self.sql]),
            F::Integer | F::Year | F::Bit | F::Decimal => self.number(),
            F::Time | F::Moment => compose("CAST({} AS INTEGER)", &[&self.time_digits()]),
            F::Hex | F::Members | F::Json | F::Date | F::Null => self.number(),
        }
    }

    /// The number of a date or a time as text: a double would lose its fraction.
    pub fn time_digits(&self) -> Sql {
        let digits = compose("replace({}, ':', '')", &[&self.sql]);
        match self.is_day() {
            true => compose("replace(replace({}, '-', ''), ' ', '')", &[&digits]),
            false => digits,
        }
    }

    /// The text of a JSON string, or of any other document.
    pub fn unquoted(&self) -> Sql {
        compose("mysql_json_unquote({})", &[&self.sql])
    }
}

/// A value whose warning is no error. If it `defers` that, it must be read through `mysql_settle`.
pub fn held(value: &Sql, defers: bool) -> Sql {
    compose(
        "CASE WHEN mysql_hold() THEN mysql_release({}, {}) END",
        &[value, &u8::from(defers)],
    )
    .marked(Trait::Effect)
}
