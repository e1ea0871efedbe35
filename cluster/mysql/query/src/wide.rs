//! Numbers that may be a blob of their digits: BIGINT UNSIGNED, and DECIMAL with more than 15 digits (ADR 205).
//!
//! The type says so by its form. Such a value passes through the engine as it is stored. It is computed with by our
//! functions, and where a double will do, [`Typed::number`] gives the nearest.

use sqlparser::ast::BinaryOperator as Op;
use tidegate_mysql_functions::exact::{DOUBLE_DIGITS, Exact};
use tidegate_mysql_functions::{errors, wide};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{Form, hex_literal};
use tidegate_mysql_schema::types::{MysqlError, flags};
use tidegate_mysql_values::numbers::{operation, whole};
use tidegate_sql::forms::DECIMAL;
use tidegate_sql::value::Value;

use super::sql::{Sql, Trait, compose};
use super::typed::{Shape, Typed};
use super::value_type::Family;
use super::{Translator, precision};

/// The most digits of a constant in front of its point, and the largest scale.
const DIGITS_MAX: u32 = 81;
const SCALE_MAX: usize = 30;

impl Translator<'_> {
    /// A number of the statement's text that neither an integer nor a double holds.
    pub(super) fn wide_constant(&self, text: &str) -> Option<Typed> {
        let number = Exact::read(text);
        let is_plain = text
            .bytes()
            .all(|byte| byte == b'.' || byte.is_ascii_digit());
        if !is_plain || self.site.is_in_schema || number.is_wider_than(DIGITS_MAX) {
            return None;
        }
        let stored = wide::stored(&number);
        let scale = text.split_once('.').map(|(_, digits)| digits.len());
        match (&stored, scale) {
            (Value::Blob(digits), None) if wide::unsigned_of_blob(&stored).is_some() => {
                let mut made = Typed::unsigned(hex_literal(digits).into());
                made.kind.flags |= flags::UNSIGNED;
                Some(made)
            }
            (Value::Integer(_), None) => None,
            _ if number.significant() > DOUBLE_DIGITS
                || number.is_wider_than(DOUBLE_DIGITS as u32) =>
            {
                let digits = compose(
                    "'{}'",
                    &[&number.print(scale.unwrap_or(0).min(DIGITS_MAX as usize) as u32)],
                )
                .marked(Trait::Wide);
                let shown = scale.unwrap_or(0).min(SCALE_MAX) as u8;
                let mut made = Typed::of_digits(digits, shown).shaped(Shape::Constant);
                made.has_own_scale = scale > Some(SCALE_MAX);
                Some(made.with_magnitude(precision::of_constant(text)))
            }
            _ => None,
        }
    }

    /// A constant with so large an exponent that the engine would misread its last bit.
    pub(super) fn extreme_double(&mut self, text: &str) -> Result<Option<Typed>, MysqlError> {
        let double = text.contains(['e', 'E']).then(|| text.parse::<f64>().ok());
        match double.flatten() {
            Some(double) if double.is_infinite() => {
                let message = format!("Illegal double '{text:.100}' value found during parsing");
                Err(MysqlError::of(errors::ILLEGAL_VALUE_FOR_TYPE, message))
            }
            Some(double) if double != 0.0 && !(1e-80..1e80).contains(&double) => {
                Ok(Some(Typed::new(self.bind_value(double), Class::Double)))
            }
            _ => Ok(None),
        }
    }

    /// Both sides of a comparison of numbers, if one may be a blob.
    pub(super) fn wide_between(&self, left: &Typed, right: &Typed) -> Option<(Sql, Sql)> {
        // The other side is converted for this one, which may have an index.
        let rank = |side: &Typed| {
            (
                side.may_be_digits(),
                side.shape == Shape::Column,
                side.form == Form::Decimal,
            )
        };
        let is_first = rank(left) >= rank(right);
        let (wide, other) = if is_first {
            (left, right)
        } else {
            (right, left)
        };
        let digits = other.is_document().then(|| other.json_digits());
        let other = digits.as_ref().unwrap_or(other);
        let is_number = other.class.is_number() || other.is_string();
        if !wide.may_be_digits() || !is_number || other.is_year() {
            return None;
        }
        let is_bound = matches!(other.shape, Shape::Number(_));
        let is_sought = |side: &Typed| side.shape == Shape::Column && side.is_in_key;
        let is_narrow = precision::fits_double(other.whole_digits(), other.scale());
        let (own, theirs) = match (wide.form, other.class) {
            (Form::Unsigned, Class::Integer) => (wide.operand(), other.operand()),
            (Form::Unsigned, _) if is_bound => (wide.operand(), other.operand()),
            (_, Class::Double) if !(is_sought(wide) || is_bound && wide.shape == Shape::Column) => {
                (compose("({} * 1.0)", &[&wide.number()]), other.operand())
            }
            // The nearest double is on the same side of every number of 15 digits.
            (_, Class::Integer | Class::Decimal)
                if (is_sought(other) || is_narrow)
                    && !other.may_be_digits()
                    && !is_sought(wide) =>
            {
                let near = compose("mysql_decimal_number({})", &[&wide.exact_number()]);
                (near, other.operand())
            }
            (Form::Unsigned, _) => {
                let digits = self.compared_digits(other).exact_number();
                let bound = compose("mysql_wide_bound({})", &[&digits]);
                (wide.operand(), bound)
            }
            (_, Class::Double) if !is_bound => (wide.number(), other.operand()),
            _ => (wide.key(DECIMAL), self.compared_digits(other).key(DECIMAL)),
        };
        Some(if is_first {
            (own, theirs)
        } else {
            (theirs, own)
        })
    }

    /// A string keeps all its digits beside a wide number, and warns if it is no number.
    fn compared_digits(&self, value: &Typed) -> Typed {
        match value.family() == Family::Text
            && !value.holds_time
            && !self.site.refuses_words
            && !self.site.is_in_schema
        {
            true => Typed::new(compose("mysql_number({}, 1)", &[&value.sql]), Class::Text),
            false => self.checked_digits(value.clone()),
        }
    }

    /// `column operator bound` for a BIGINT and a wide DECIMAL. No double lies between two large integers, so the
    /// column is compared with the integers around the bound.
    pub(super) fn beside_fraction(
        &mut self,
        column: &Typed,
        operator: &str,
        bound: &Typed,
    ) -> Result<Option<Sql>, MysqlError> {
        if needs_whole_bound(bound, column) {
            let mirrored = match operator {
                "<" => ">",
                "<=" => ">=",
                ">" => "<",
                ">=" => "<=",
                other => other,
            };
            return self.beside_fraction(bound, mirrored, column);
        }
        if !needs_whole_bound(column, bound) {
            return Ok(None);
        }
        let mut test = |operator, how| {
            let whole = operation(&bound.with_all_digits(), 0, how, &Sql::number(0), 0);
            self.compare(column, operator, &Typed::of_digits(whole, 0))
                .map(|test| test.sql)
        };
        Ok(Some(match operator {
            ">" | "<=" => test(operator, "floor")?,
            "<" | ">=" => test(operator, "ceil")?,
            "<>" => compose(
                "({} OR {})",
                &[&test(operator, "floor")?, &test(operator, "ceil")?],
            ),
            _ => compose(
                "({} AND {})",
                &[&test(operator, "floor")?, &test(operator, "ceil")?],
            ),
        }))
    }

    /// `a op b` for an operator of bits, unless the engine's will do.
    pub(super) fn bit_operation(&self, a: &Typed, op: &Op, b: &Typed) -> Option<Typed> {
        let is_plain = |side: &Typed| side.class == Class::Integer && !side.may_be_digits();
        let is_mask = |side: &Typed| matches!(side.constant(), Some(Value::Integer(0..)));
        let sign = match op {
            _ if self.site.is_in_schema => return None,
            Op::BitwiseAnd if is_plain(a) && is_plain(b) && (is_mask(a) || is_mask(b)) => {
                return None;
            }
            Op::BitwiseAnd => "&",
            Op::BitwiseOr => "|",
            Op::BitwiseXor => "^",
            Op::PGBitwiseShiftLeft => "<<",
            Op::PGBitwiseShiftRight => ">>",
            _ => return None,
        };
        // MariaDB reads a double beside a DECIMAL as one.
        let [x, y] = [(a, b), (b, a)].map(|(own, other)| match (own.class, other.class) {
            (Class::Double, Class::Decimal) if matches!(sign, "&" | "|") => {
                compose("mysql_wide({}, 0)", &[&own.sql])
            }
            _ => whole(own),
        });
        let is_count = b.class == Class::Decimal
            || b.class.is_time()
            || (b.class == Class::Double && b.origin.is_some());
        // These are read as in MySQL, which rounds a count's seconds. MariaDB drops their fraction.
        let rounds = matches!(a.class, Class::Text | Class::Double | Class::Json) || a.is_hex;
        let y = match sign {
            "<<" | ">>" if rounds && b.class == Class::Time && !self.site.is_in_schema => {
                compose("mysql_as_number(mysql_time({}, 0))", &[&b.sql])
            }
            "<<" | ">>" if is_count => b.count(),
            _ => y,
        };
        Some(Typed::unsigned(integer_operation(&x, sign, &y)).with_sign(true))
    }
}

/// True for the sides of [`Translator::beside_fraction`].
pub(super) fn needs_whole_bound(column: &Typed, bound: &Typed) -> bool {
    (column.class, &column.shape, bound.form) == (Class::Integer, &Shape::Column, Form::Decimal)
        && !precision::fits_double(column.whole_digits(), 0)
        && bound.scale() > 0
        && bound.shape != Shape::Column
        && bound.is_repeatable()
}

/// `~x`
pub(super) fn complement(value: &Typed) -> Typed {
    let sql = integer_operation(&whole(value), "~", &Sql::number(0));
    Typed::unsigned(sql).with_sign(true).over([value])
}

/// An operation whose result is between -2^63 and 2^64 - 1.
pub(super) fn integer_operation(a: &Sql, sign: &str, b: &Sql) -> Sql {
    compose("mysql_wide_integer({}, '{}', {})", &[a, &sign, b])
}
