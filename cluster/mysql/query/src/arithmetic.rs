//! `+`, `-`, `*`, `/`, `%` and DIV. The engine's operators serve where the result provably fits them (ADR 313).

use sqlparser::ast::BinaryOperator as Op;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_values::numbers;
use tidegate_sql::value::Value;

use super::precision::{self, INTEGER_DIGITS};
use super::sql::{Sql, Trait, compose};
use super::typed::{Bond, Shape, Typed};
use super::value_type::Family;
use super::{Translator, wide};

/// The scale of a double that prints the digits it has.
pub(super) const FREE: u8 = 31;
/// What a quotient's scale has more than that of its dividend.
pub(super) const QUOTIENT_DIGITS: u8 = 4;

/// A check around each operator would double the depth of a long sum, which the engine limits.
const CHECKED_DEPTH_MAX: usize = 4;

impl Translator<'_> {
    /// An operand as the integer, the DECIMAL or the double that MySQL computes with.
    pub(super) fn numeric(&self, value: &Typed) -> Typed {
        use Family as F;
        let made = match value.family() {
            F::Year if let Some(short) = value.short_year() => short,
            F::Integer | F::Year | F::Decimal | F::Float | F::Double | F::Null => value.clone(),
            F::Bit => value.clone().with_sign(true),
            F::Hex if !self.site.is_in_schema => Typed::unsigned(
                compose("mysql_wide({})", &[&value.exact_number()]).marked(Trait::HexNumber),
            )
            .with_sign(true),
            F::Hex => Typed::new(value.number(), Class::Integer),
            F::Date | F::Time | F::Moment => {
                let made = match self.time_digits(value) {
                    0 => Typed::new(value.number(), Class::Integer),
                    _ if self.site.is_in_schema => Typed::new(value.number(), Class::Double),
                    scale => {
                        let digits = match !self.site.is_in_schema {
                            true => compose("mysql_as_number({}, 1)", &[&value.sql]),
                            false => value.time_digits(),
                        };
                        Typed::of_digits(digits.marked(Trait::Wide), scale.min(6))
                    }
                };
                made.with_magnitude(if value.class == Class::Moment { 14 } else { 8 })
            }
            F::Text | F::Bytes | F::Members | F::Json => Typed::new(
                compose("({} * 1.0)", &[&self.checked_number(value)]),
                Class::Double,
            ),
        };
        made.over([value])
    }

    /// `left op right`, with the type that MySQL gives the result.
    pub(super) fn arithmetic(&self, left: &Typed, op: &Op, right: &Typed) -> Typed {
        // As in MariaDB, an ENUM or a SET is an integer here.
        let mut sides = [left, right].map(|side| match side.family() {
            Family::Members if self.may_store_odd_zero(left, op, right) => Typed::new(
                self.numeric(side).sql.marked(Trait::HexNumber),
                Class::Double,
            )
            .over([side]),
            Family::Members => Typed::new(side.number(), Class::Integer).over([side]),
            _ => self.open_numeric(side),
        });
        self.table_beside_aggregates(&mut sides);
        let [a, b] = sides;
        if let Some((sides, scale)) = self.opened(&[&a, &b], Some(op)) {
            return self.reopened(self.arithmetic(&sides[0], op, &sides[1]), scale);
        }
        let is_exact = |side: &Typed| matches!(side.class, Class::Integer | Class::Decimal);
        match (a.class, op, b.class) {
            (Class::Integer, _, Class::Integer) if *op != Op::Divide => {
                self.of_integers(&a, op, &b)
            }
            (_, Op::MyIntegerDivide, _) if !self.site.is_in_schema => {
                // A string keeps all its digits here.
                let [x, y] =
                    [(left, &a), (right, &b)].map(|(given, number)| match given.family() {
                        Family::Text if !given.holds_time => {
                            self.as_decimal(given).unwrap_or_else(|| number.clone())
                        }
                        _ => number.clone(),
                    });
                let whole = Typed::unsigned(self.whole_quotient(&x, &y));
                self.in_range(whole, a.is_unsigned() || b.is_unsigned())
            }
            (_, Op::MyIntegerDivide, _) => Typed::new(
                compose(
                    "CAST({} AS INTEGER)",
                    &[&self.in_engine(&a, &Op::Divide, &b)],
                ),
                Class::Integer,
            ),
            _ if is_exact(&a) && is_exact(&b) => self.of_decimals(&a, op, &b),
            (_, Op::Multiply | Op::Divide, _) => {
                let mut made = self.of_doubles(&a, op, &b);
                made.numeric_string = left.deciding_string().or_else(|| right.deciding_string());
                made
            }
            _ => self.of_doubles(&a, op, &b),
        }
    }

    /// True where MariaDB can store a zero with places or a sign. An ENUM or a SET is then a double, as in MySQL.
    fn may_store_odd_zero(&self, left: &Typed, op: &Op, right: &Typed) -> bool {
        let [a, b] = [left, right].map(|side| self.numeric(side));
        self.site.is_write
            && !self.site.is_in_condition
            && match op {
                Op::Divide => b.class != Class::Double && b.whole_digits() >= precision::INT_DIGITS,
                Op::Modulo => a.class == Class::Decimal || b.class == Class::Decimal,
                _ => false,
            }
    }

    /// By the engine's operator.
    pub(super) fn in_engine(&self, a: &Typed, op: &Op, b: &Typed) -> Sql {
        let template = match op {
            Op::Plus => "{} + {}",
            Op::Minus => "{} - {}",
            Op::Multiply => "{} * {}",
            Op::Divide => "{} * 1.0 / {}",
            Op::MyIntegerDivide => "{} / {}",
            _ if a.class == Class::Integer && b.class == Class::Integer => "{} % {}",
            _ => "mod({}, {})",
        };
        self.applied([a, b], op, Typed::number, |x, y| compose(template, &[x, y]))
    }

    /// An operation on two operands as `read` gives them. A division by zero warns or fails, as `sql_mode` asks.
    pub(super) fn applied(
        &self,
        [a, b]: [&Typed; 2],
        op: &Op,
        read: fn(&Typed) -> Sql,
        write: impl FnOnce(&Sql, &Sql) -> Sql,
    ) -> Sql {
        let (x, y, fails) = (read(a), read(b), u8::from(self.site.refuses_zero));
        let is_safe = matches!(op, Op::Plus | Op::Minus | Op::Multiply)
            || b.constant()
                .is_some_and(|number| number != Value::Integer(0) && number != Value::Real(0.0));
        let warns = self.context.modes.division_errors && !self.site.is_in_schema;
        let is_cheap = |side: &Typed| {
            side.is_repeatable() && !side.sql.has(Trait::Query) && !side.sql.has(Trait::Window)
        };
        if is_safe || !(warns || self.site.refuses_zero) {
            return write(&x, &y);
        }
        let y = y.marked(Trait::Warns);
        if !warns {
            write(&x, &compose("mysql_divisor({})", &[&y]))
        } else if is_cheap(a) && is_cheap(b) {
            // Only a row without a result pays for the call.
            compose(
                "coalesce({}, mysql_divisor({}, {}, {}))",
                &[&write(&x, &y), &y, &x, &fails],
            )
        } else {
            write(&x, &compose("mysql_divisor({}, 1, {})", &[&y, &fails]))
        }
    }

    /// The result is unsigned if an operand is, and an error outside the range of its type.
    fn of_integers(&self, a: &Typed, op: &Op, b: &Typed) -> Typed {
        let modes = self.variable("sql_mode").unwrap_or_default();
        let is_unsigned = match op {
            _ if self.site.is_in_schema => false,
            Op::Minus if modes.contains("NO_UNSIGNED_SUBTRACTION") => false,
            Op::Modulo => a.is_unsigned(),
            _ => a.is_unsigned() || b.is_unsigned(),
        };
        let is_positive = |side: &Typed| {
            side.is_unsigned() || matches!(side.constant(), Some(Value::Integer(0..)))
        };
        let digits = precision::of_result(a, op, b);
        let only_shrinks = *op == Op::Modulo || (*op == Op::MyIntegerDivide && is_positive(b));
        let fits = digits <= INTEGER_DIGITS || only_shrinks;
        let is_wide = a.may_be_digits() || b.may_be_digits() || (is_unsigned && !fits);
        if !fits && !is_wide && self.site.depth > CHECKED_DEPTH_MAX && !self.site.is_in_schema {
            let write = |x: &Sql, y: &Sql| {
                compose("mysql_wide_integer({}, '{}', {}, 1)", &[x, &sign_of(op), y])
            };
            return Typed::new(
                self.applied([a, b], op, Typed::operand, write),
                Class::Integer,
            );
        }
        let made = match is_wide && !self.site.is_in_schema {
            true => Typed::unsigned(self.applied([a, b], op, Typed::operand, |x, y| {
                wide::integer_operation(x, sign_of(op), y)
            })),
            false => Typed::new(self.in_engine(a, op, b), Class::Integer).bound(Bond::Operator),
        };
        // A choice between a signed and an unsigned value has the range of both.
        let is_mixed = |side: &Typed| side.may_be_digits() && !side.is_unsigned();
        let is_safe = match is_unsigned {
            true => *op == Op::Modulo || (*op != Op::Minus && is_positive(a) && is_positive(b)),
            false => (fits && !is_wide) || is_mixed(a) || is_mixed(b),
        };
        match is_safe {
            true => made.with_sign(is_unsigned),
            false => self.in_range(made, is_unsigned),
        }
        .with_magnitude(digits)
    }

    /// An integer, or error 1690 if a BIGINT does not hold it.
    pub(super) fn in_range(&self, value: Typed, is_unsigned: bool) -> Typed {
        if is_unsigned && !self.site.is_in_schema {
            Typed::of(
                compose("mysql_expect_unsigned({})", &[&value.sql]),
                value.ty,
            )
            .with_sign(true)
        } else if !self.site.is_in_schema {
            Typed::new(
                compose("mysql_expect_signed({})", &[&value.sql]),
                Class::Integer,
            )
        } else {
            value
        }
    }

    fn of_doubles(&self, a: &Typed, op: &Op, b: &Typed) -> Typed {
        let more = if *op == Op::Divide {
            QUOTIENT_DIGITS
        } else {
            0
        };
        let scale = a
            .kind
            .decimals
            .max(b.kind.decimals)
            .saturating_add(more)
            .min(FREE);
        let made = Typed::new(self.in_engine(a, op, b), Class::Double).bound(Bond::Operator);
        // The server finds infinity in a result, which spares a scan the call.
        match self.computes_stored_value() && self.site.depth <= CHECKED_DEPTH_MAX {
            true => self.finite(made),
            false => made,
        }
        .with_decimals(scale)
    }

    /// A double, or error 1690 for infinity.
    pub(super) fn finite(&self, value: Typed) -> Typed {
        match !self.site.is_in_schema {
            true => Typed::of(compose("mysql_finite({})", &[&value.sql]), value.ty),
            false => value,
        }
    }

    /// `-value`
    pub(super) fn negated(&self, value: &Typed) -> Typed {
        let (is_string, value) = (
            matches!(value.family(), Family::Text | Family::Bytes),
            self.open_numeric(value),
        );
        if let Some((only, scale)) = self.opened(&[&value], None) {
            return self.reopened(self.negated(&only[0]), scale);
        }
        let plain = |sql| {
            Typed::new(sql, value.class)
                .bound(Bond::Operator)
                .with_decimals(value.kind.decimals)
        };
        let may_overflow = value.class == Class::Integer
            && value.whole_digits() > INTEGER_DIGITS
            && !self.site.is_in_schema;
        let is_literal = value.is_constant()
            && value.shape == Shape::Constant
            && value.sql.as_parameter().is_none();
        let made = if let Some(digits) = value.sql.as_number() {
            let negated = match digits.strip_prefix('-') {
                None if digits.bytes().any(|byte| !matches!(byte, b'0' | b'.')) => {
                    format!("-{digits}")
                }
                positive => positive.unwrap_or(digits).to_owned(),
            };
            plain(Sql::number(negated)).shaped(Shape::Constant)
        } else if may_overflow && (is_literal || (value.is_constant() && value.may_be_digits())) {
            // MySQL makes a DECIMAL of a constant that would not fit.
            Typed::of_digits(numbers::unary("negate", &value).marked(Trait::Wide), 0)
        } else if may_overflow && value.may_be_digits() {
            self.in_range(
                Typed::unsigned(wide::integer_operation(&Sql::number(0), "-", &value.sql)),
                false,
            )
        } else if may_overflow {
            self.in_range(plain(compose("-{}", &[&value.number()])), false)
        } else if value.needs_digits() && value.class == Class::Decimal {
            Typed::of_digits(numbers::unary("negate", &value), value.scale())
        } else if is_string {
            // The engine's minus gives a zero no sign.
            plain(compose("{} * -1.0", &[&value.number()]))
        } else {
            plain(compose("-{}", &[&value.number()]))
        };
        made.with_magnitude(value.whole_digits())
    }
}

/// The operator as our functions take it.
pub(super) fn sign_of(op: &Op) -> &'static str {
    match op {
        Op::Plus => "+",
        Op::Minus => "-",
        Op::Multiply => "*",
        Op::Modulo => "%",
        _ => "/",
    }
}
