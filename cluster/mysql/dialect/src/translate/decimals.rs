//! DECIMAL arithmetic that floating point would get wrong.
//!
//! `mysql_decimal` computes with all digits and gives a text. An expression is that text inside of
//! `mysql_decimal_number(…)`, which the next operation or the column that stores it takes off again.
//! Values that are written are always computed so. Conditions and queries use the engine's faster arithmetic where
//! rounding to the scale corrects it.

use sqlparser::ast::BinaryOperator as Op;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::ColumnKind;

use super::Translator;
use super::typed::{Bond, Shape, Typed, as_merged, number_value};

const AS_NUMBER: &str = "mysql_decimal_number(";
/// With more digits behind the point, ordinary amounts leave the 15 digits of a double.
const NARROW_SCALE_MAX: u8 = 6;
/// A longer constant may have digits that a double does not keep.
const SHORT_CONSTANT_BYTES_MAX: usize = 16;

impl Typed {
    /// A DECIMAL from an expression that gives its digits.
    pub fn of_digits(digits: &str, scale: u8) -> Self {
        Self::new(format!("{AS_NUMBER}{digits})"), Class::Decimal).with_decimals(scale)
    }

    /// The expression that gives all digits, if it was computed exactly.
    pub fn digits(&self) -> Option<&str> {
        let is_one_call = self.class == Class::Decimal && self.bond == Bond::Whole;
        let inner = self.sql.strip_prefix(AS_NUMBER).filter(|_| is_one_call)?;
        inner.strip_suffix(')')
    }

    /// As a number or as a text, whichever has all digits.
    pub fn with_all_digits(&self) -> String {
        match self.digits() {
            Some(digits) => digits.to_owned(),
            None if self.is_long_constant() => format!("'{}'", self.sql),
            None => self.number(),
        }
    }

    /// True for a DECIMAL whose sums floating point cannot be rounded back to.
    pub fn is_wide(&self) -> bool {
        self.class == Class::Decimal && self.kind.decimals > NARROW_SCALE_MAX
    }

    fn is_long_constant(&self) -> bool {
        self.class == Class::Decimal
            && self.shape == Shape::Constant
            && self.sql.len() > SHORT_CONSTANT_BYTES_MAX
            && number_value(&self.sql).is_some()
    }

    fn needs_digits(&self) -> bool {
        self.digits().is_some() || self.is_long_constant()
    }

    fn scale(&self) -> u8 {
        match self.class {
            Class::Decimal => self.kind.decimals,
            _ => 0,
        }
    }
}

impl Translator<'_> {
    /// True where a value may end up in a column: in a write, or by way of `SET @x = …`, which reads no table.
    fn computes_stored_value(&self) -> bool {
        (self.is_write && self.clause != "where clause")
            || self.scopes.iter().all(|scope| scope.sources.is_empty())
    }

    /// `a op b` of two exact numbers, unless floating point will do.
    pub(super) fn exactly(&self, a: &Typed, op: &Op, b: &Typed, class: Class) -> Option<Typed> {
        let (sign, scale) = match op {
            Op::Plus => ("+", a.scale().max(b.scale())),
            Op::Minus => ("-", a.scale().max(b.scale())),
            Op::Modulo => ("%", a.scale().max(b.scale())),
            Op::Multiply => ("*", a.scale().saturating_add(b.scale())),
            Op::Divide | Op::MyIntegerDivide => ("/", a.scale().saturating_add(4)),
            _ => return None,
        };
        let divides = matches!(sign, "/" | "%");
        let is_needed = match class {
            Class::Decimal => {
                self.computes_stored_value()
                    || divides
                    || scale > NARROW_SCALE_MAX
                    || a.needs_digits()
                    || b.needs_digits()
            }
            Class::Integer => *op == Op::Divide && self.computes_stored_value(),
            _ => false,
        };
        if !is_needed || self.lacks_decimals {
            return None;
        }
        let right = match divides && self.refuses_zero {
            true => format!("mysql_divisor({})", b.with_all_digits()),
            false => b.with_all_digits(),
        };
        let digits = operation(&a.with_all_digits(), a.scale(), sign, &right, b.scale());
        let made = match op {
            Op::MyIntegerDivide => {
                let whole = operation(&digits, 0, "truncate", "0", 0);
                Typed::new(format!("{AS_NUMBER}{whole})"), Class::Integer)
            }
            _ => Typed::of_digits(&digits, scale.min(30)),
        };
        Some(made.over([a, b]))
    }

    /// `a op b` for a DECIMAL and a bound number, which is exact if the client binds an integer.
    pub(super) fn beside_parameter(&self, a: &Typed, op: &Op, b: &Typed, double: Typed) -> Typed {
        let (bound, other) = match (&a.shape, &b.shape) {
            (Shape::Number(_), _) => (a, b),
            (_, Shape::Number(_)) => (b, a),
            _ => return double,
        };
        let is_needed =
            other.class == Class::Decimal && other.is_repeatable() && self.computes_stored_value();
        match self.exactly(a, op, b, Class::Decimal).filter(|_| is_needed) {
            Some(exact) => Typed {
                sql: format!(
                    "CASE WHEN typeof({}) = 'integer' THEN {} ELSE {} END",
                    bound.sql, exact.sql, double.sql
                ),
                bond: Bond::Whole,
                ..double
            },
            None => double,
        }
    }

    /// `-inner`, if it has digits to keep.
    pub(super) fn negated_exactly(inner: &Typed) -> Option<Typed> {
        let digits = operation("0", 0, "-", inner.digits()?, inner.scale());
        Some(Typed::of_digits(&digits, inner.scale()).over([inner]))
    }

    /// SUM or AVG that is stored, unless floating point will do. `of` writes an aggregate of the same rows.
    pub(super) fn summed_exactly(
        &self,
        name: &str,
        arg: &Typed,
        of: impl Fn(&str, String) -> String,
    ) -> Option<Typed> {
        if !self.is_write || self.lacks_decimals {
            return None;
        }
        let scale = arg.scale();
        let has_quotient = arg.digits().is_some_and(|digits| digits.contains("'/'"));
        let sum = if arg.is_wide() || has_quotient {
            let term = operation(&arg.with_all_digits(), scale, "+", "0", 0);
            format!("mysql_decimal_sum({})", of("group_concat", term))
        } else if name == "avg" {
            format!("mysql_exact({}, {scale})", of("sum", arg.number()))
        } else {
            return None;
        };
        Some(match name {
            "avg" => {
                let mean = operation(&sum, scale, "/", &of("count", arg.number()), 0);
                Typed::of_digits(&mean, (scale + 4).min(30))
            }
            _ => Typed::of_digits(&sum, scale),
        })
    }
}

/// ROUND or TRUNCATE of a value that has digits to keep.
pub(super) fn shortened(name: &str, inner: &Typed, places: &str) -> Option<String> {
    Some(operation(inner.digits()?, inner.scale(), name, places, 0))
}

/// A choice among `parts`, as by CASE, that keeps their digits. `write` gets them as the type that they make together.
pub(super) fn one_of(
    parts: &[&Typed],
    class: Class,
    kind: &ColumnKind,
    write: impl FnOnce(Vec<String>) -> String,
) -> String {
    if class != Class::Decimal || parts.iter().all(|part| part.digits().is_none()) {
        return write(Vec::from_iter(
            parts.iter().map(|part| as_merged(part, class, kind)),
        ));
    }
    let sql = write(parts.iter().map(|part| part.with_all_digits()).collect());
    format!("{AS_NUMBER}{sql})")
}

fn operation(a: &str, scale_a: u8, sign: &str, b: &str, scale_b: u8) -> String {
    format!("mysql_decimal({a}, {scale_a}, '{sign}', {b}, {scale_b})")
}
