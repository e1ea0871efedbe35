//! Numbers that may be a blob of their digits: BIGINT UNSIGNED, and DECIMAL with more than 15 digits (ADR 205).
//!
//! The type says so by its form. Such a value passes through the engine as it is stored. It is computed with by our
//! functions, and where a double will do, [`Typed::number`] gives the nearest.

use sqlparser::ast::BinaryOperator as Op;
use tidegate_mysql_functions::exact::Exact;
use tidegate_mysql_functions::wide;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{Form, hex_literal};
use tidegate_mysql_schema::types::flags;
use tidegate_sql::forms::DECIMAL;
use tidegate_sql::value::Value;

use super::Translator;
use super::sql::{Sql, Trait, compose};
use super::typed::{Shape, Typed};

/// The most digits of a DECIMAL, and of those behind its point.
const DIGITS_MAX: u32 = 65;
const SCALE_MAX: usize = 30;

impl Typed {
    /// A whole number that may reach 2^64 - 1.
    pub fn unsigned(sql: Sql) -> Self {
        let mut made = Self::new(sql, Class::Integer);
        made.form = Form::Unsigned;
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
            false => self.sql.clone(),
        }
    }

    /// As a number that JSON holds, which may be a double.
    pub fn in_json(&self) -> Sql {
        match self.may_be_digits() {
            true => self.number(),
            false => self.sql.clone(),
        }
    }
}

impl Translator<'_> {
    /// A number of the statement's text that neither an integer nor a double holds.
    pub(super) fn wide_constant(&self, text: &str) -> Option<Typed> {
        let number = Exact::read(text);
        let is_plain = text
            .bytes()
            .all(|byte| byte == b'.' || byte.is_ascii_digit());
        if !is_plain || !self.has_all_functions() || number.is_wider_than(DIGITS_MAX) {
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
            (Value::Blob(_), _) | (Value::Real(_), None) => {
                let digits = compose("'{}'", &[&text]).marked(Trait::Wide);
                let scale = scale.unwrap_or(0).min(SCALE_MAX) as u8;
                Some(Typed::of_digits(digits, scale))
            }
            _ => None,
        }
    }

    /// Both sides of a comparison of numbers, if one may be a blob.
    pub(super) fn wide_between(&self, left: &Typed, right: &Typed) -> Option<(Sql, Sql)> {
        let is_first =
            left.may_be_digits() && (right.form != Form::Decimal || left.form == Form::Decimal);
        let (wide, other) = if is_first {
            (left, right)
        } else {
            (right, left)
        };
        let is_number = other.class.is_number() || other.is_string();
        if !wide.may_be_digits() || !is_number || other.is_year() {
            return None;
        }
        let is_bound = matches!(other.shape, Shape::Number(_));
        let is_sought = |side: &Typed| side.shape == Shape::Column && side.is_in_key;
        let (own, theirs) = match (wide.form, other.class) {
            (Form::Unsigned, Class::Integer) => (wide.operand(), other.operand()),
            (Form::Unsigned, _) if is_bound => (wide.operand(), other.operand()),
            // The nearest double is on the same side of every number that the other column stores.
            (_, Class::Integer | Class::Decimal | Class::Double)
                if other.shape == Shape::Column && !other.may_be_digits() && !is_sought(wide) =>
            {
                let near = compose("mysql_decimal_number({})", &[&wide.exact_number()]);
                (near, other.operand())
            }
            (Form::Unsigned, _) => {
                let digits = self.checked_digits(other.clone()).exact_number();
                let bound = compose("mysql_wide_bound({})", &[&digits]);
                (wide.operand(), bound)
            }
            (_, Class::Double) if !is_bound => (wide.number(), other.operand()),
            _ => (wide.key(DECIMAL), other.key(DECIMAL)),
        };
        Some(if is_first {
            (own, theirs)
        } else {
            (theirs, own)
        })
    }

    /// `a op b` of whole numbers, if the result may be beyond 2^63.
    pub(super) fn wide_integer(&self, a: &Typed, op: &Op, b: &Typed) -> Option<Typed> {
        let is_wide = a.may_be_digits() || b.may_be_digits();
        let are_whole = [a, b].map(|side| side.class_as_number()) == [Class::Integer; 2];
        let is_mask = |side: &Typed| matches!(side.constant(), Some(Value::Integer(0..)));
        let (sign, are_bits) = match op {
            Op::BitwiseAnd if !is_wide && are_whole && (is_mask(a) || is_mask(b)) => return None,
            Op::BitwiseAnd => ("&", true),
            Op::BitwiseOr => ("|", true),
            Op::BitwiseXor => ("^", true),
            Op::PGBitwiseShiftLeft => ("<<", true),
            Op::PGBitwiseShiftRight => (">>", true),
            _ if !is_wide || !are_whole => return None,
            Op::Plus => ("+", false),
            Op::Minus => ("-", false),
            Op::Multiply => ("*", false),
            Op::MyIntegerDivide => ("/", false),
            Op::Modulo => ("%", false),
            _ => return None,
        };
        let mut right = whole(b);
        if self.site.refuses_zero && matches!(sign, "/" | "%") {
            right = compose("mysql_divisor({})", &[&right]);
        }
        let made = integer_operation(&whole(a), sign, &right, are_bits).over([a, b]);
        self.has_all_functions().then_some(made)
    }
}

/// `~x`
pub(super) fn complement(value: &Typed) -> Typed {
    integer_operation(&whole(value), "~", &Sql::number(0), true).over([value])
}

/// `-x` of an unsigned value.
pub(super) fn negated(value: &Typed) -> Typed {
    let made = match value.is_constant() {
        true => {
            let digits = compose("mysql_decimal({}, 0, 'negate', 0, 0)", &[&value.sql]);
            Typed::of_digits(digits.marked(Trait::Wide), 0)
        }
        false => integer_operation(&Sql::number(0), "-", &value.sql, false),
    };
    made.over([value])
}

fn integer_operation(a: &Sql, sign: &str, b: &Sql, are_bits: bool) -> Typed {
    let mut made = Typed::unsigned(compose("mysql_wide_integer({}, '{}', {})", &[a, &sign, b]));
    made.kind.flags |= if are_bits { flags::UNSIGNED } else { 0 };
    made
}

/// An operand of such an operation. A DECIMAL is rounded away from zero.
pub(super) fn whole(value: &Typed) -> Sql {
    match value.class {
        _ if value.is_hex => compose("mysql_conv(mysql_hex({}), 16, 10)", &[&value.sql]),
        Class::Decimal => compose("mysql_wide({}, 0)", &[&value.exact_number()]),
        _ => value.exact_number(),
    }
}
