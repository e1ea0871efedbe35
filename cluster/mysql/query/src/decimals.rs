//! DECIMAL arithmetic that floating point would get wrong.
//!
//! `mysql_decimal` computes with all digits and gives a text. An expression is that text inside of
//! `mysql_decimal_number(…)`, which the next operation or the column that stores it takes off again.
//! The text has the scale of the value, which is not always that of its type: MySQL stores `1.50` into a text column
//! for `COALESCE(1.50, 1.500)`, and prints `1.500`.
//! Values that are written are always computed so. Conditions and queries use the engine's faster arithmetic where
//! rounding to the scale corrects it.

use sqlparser::ast::BinaryOperator as Op;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::Form;

use super::convert::Purpose;
use super::sql::{Sql, Trait, compose};
use super::typed::{Bond, Shape, Typed};
use super::value_type::Type;
use super::{Translator, Variant, Within};

/// With more digits behind the point, ordinary amounts leave the 15 digits of a double.
const NARROW_SCALE_MAX: u8 = 6;
/// A longer constant may have digits that a double does not keep.
const SHORT_CONSTANT_BYTES_MAX: usize = 16;
/// Each argument of an exact GREATEST nests the call once more.
const CHOICES_MAX: usize = 16;

impl Typed {
    /// A DECIMAL from an expression that gives its digits.
    pub fn of_digits(digits: Sql, scale: u8) -> Self {
        Self::new(Sql::of_digits(digits), Class::Decimal)
            .with_decimals(scale)
            .with_form_of_digits()
    }

    /// The expression that gives all digits, if it was computed exactly.
    pub fn digits(&self) -> Option<&Sql> {
        self.sql
            .as_digits()
            .filter(|_| self.class == Class::Decimal)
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
        match has_digits && self.digits().is_some() {
            true if self.may_be_digits() => Sql::of_digits(source.marked(Trait::Wide)),
            true => Sql::of_digits(source),
            false => source,
        }
    }

    /// The scale that an operation has to give it: digits have their own.
    fn least_scale(&self) -> u8 {
        self.digits().map_or(self.scale(), |_| 0)
    }

    /// As a text with its own scale.
    fn as_digits(&self) -> Sql {
        match self.digits() {
            Some(digits) => digits.to_owned(),
            None => unary("same", self),
        }
    }

    /// True for a DECIMAL whose sums floating point cannot be rounded back to.
    pub fn is_wide(&self) -> bool {
        self.class == Class::Decimal && self.kind.decimals > NARROW_SCALE_MAX
    }

    /// True for a constant with digits that a double may not keep.
    pub fn is_long_constant(&self) -> bool {
        self.class == Class::Decimal
            && self.shape == Shape::Constant
            && self.sql.len() > SHORT_CONSTANT_BYTES_MAX
            && self.sql.as_number().is_some()
    }

    fn needs_digits(&self) -> bool {
        self.digits().is_some() || self.is_long_constant() || self.may_be_digits()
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
        (self.site.is_write && self.site.clause != Within::Where)
            || self.scopes.iter().all(|scope| scope.sources.is_empty())
    }

    /// True where each DECIMAL keeps its own scale through a choice or a subquery, for the column that stores it.
    pub(super) fn keeps_scales(&self) -> bool {
        self.site.is_write
            && self.computes_stored_value()
            && self.statement.variant != Variant::EarlierPrimary
    }

    /// True if a choice among these parts, which make this class together, has to keep their digits.
    fn chooses_digits(&self, parts: &[&Typed], class: Class) -> bool {
        let numbers = || parts.iter().filter(|part| part.class != Class::Null);
        let scales = || numbers().map(|part| part.scale());
        class == Class::Decimal
            && (numbers().any(|part| part.digits().is_some())
                || (self.keeps_scales() && scales().min() != scales().max()))
    }

    /// A choice among `parts`, as by CASE, that keeps their digits. `write` gets them as the type that they make
    /// together.
    pub(super) fn one_of(
        &mut self,
        parts: &[&Typed],
        write: impl FnOnce(Vec<Sql>) -> Sql,
    ) -> Typed {
        let ty = Type::merged(parts.iter().map(|part| &part.ty));
        let sql = match self.chooses_digits(parts, ty.class) {
            true => Sql::of_digits(write(parts.iter().map(|part| part.as_digits()).collect())),
            false => write(
                parts
                    .iter()
                    .map(|part| self.convert(part, &ty, Purpose::Merge))
                    .collect(),
            ),
        };
        Typed::of(sql, ty)
    }

    /// GREATEST or LEAST, if it has digits to keep.
    pub(super) fn extreme_exactly(&self, name: &str, args: &[Typed], class: Class) -> Option<Sql> {
        let parts = Vec::from_iter(args);
        let is_wide = class == Class::Decimal && args.iter().any(|arg| arg.may_be_digits());
        if parts.len() > CHOICES_MAX || !(is_wide || self.chooses_digits(&parts, class)) {
            return None;
        }
        let all = parts.iter().map(|part| part.as_digits());
        let found = all.reduce(|a, b| operation(&a, 0, name, &b, 0))?;
        Some(Sql::of_digits(found))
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
            Class::Integer => {
                *op == Op::Divide
                    && (self.computes_stored_value() || a.may_be_digits() || b.may_be_digits())
            }
            _ => false,
        };
        if !is_needed || self.statement.variant == Variant::EarlierPrimary {
            return None;
        }
        let right = match divides && self.site.refuses_zero {
            true => compose("mysql_divisor({})", &[&b.with_all_digits()]),
            false => b.with_all_digits(),
        };
        let digits = operation(
            &a.with_all_digits(),
            a.least_scale(),
            sign,
            &right,
            b.least_scale(),
        );
        let made = match op {
            Op::MyIntegerDivide => {
                let whole = operation(&digits, 0, "truncate", &Sql::number(0), 0);
                Typed::new(Sql::of_digits(whole), Class::Integer)
            }
            _ => Typed::of_digits(digits, scale.min(30)),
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
        let is_needed = (other.class == Class::Decimal || other.may_be_digits())
            && other.is_repeatable()
            && self.computes_stored_value();
        match self.exactly(a, op, b, Class::Decimal).filter(|_| is_needed) {
            Some(exact) => Typed {
                sql: compose(
                    "CASE WHEN typeof({}) = 'integer' THEN {} ELSE {} END",
                    &[&bound.sql, &exact.sql, &double.sql],
                ),
                bond: Bond::Whole,
                ..double
            },
            None => double,
        }
    }

    /// `negate` or `abs` of a value, if it has digits to keep.
    pub(super) fn signed_exactly(how: &str, inner: &Typed) -> Option<Typed> {
        if inner.digits().is_none() && inner.form != Form::Decimal {
            return None;
        }
        Some(Typed::of_digits(unary(how, inner), inner.scale()).over([inner]))
    }

    /// SUM or AVG that is stored, unless floating point will do. `of` writes an aggregate of the same rows.
    pub(super) fn summed_exactly(
        &self,
        name: &str,
        arg: &Typed,
        of: impl Fn(&str, Sql) -> Sql,
    ) -> Option<Typed> {
        if !(self.site.is_write || arg.may_be_digits())
            || self.statement.variant == Variant::EarlierPrimary
        {
            return None;
        }
        let scale = arg.scale();
        let has_quotient = arg
            .digits()
            .is_some_and(|digits| digits.has(Trait::Quotient));
        let is_mean_of_digits = name == "avg" && arg.digits().is_some();
        let (sum, least_scale) = if arg.may_be_digits() {
            let sum = of("mysql_sum", arg.with_all_digits());
            (
                operation(&sum, arg.least_scale(), "same", &Sql::number(0), 0),
                0,
            )
        } else if arg.is_wide() || has_quotient || is_mean_of_digits {
            let terms = of("group_concat", arg.as_digits());
            (compose("mysql_decimal_sum({terms})", &[&terms]), 0)
        } else if name == "avg" {
            (
                compose(
                    "mysql_exact({}, {scale})",
                    &[&of("sum", arg.number()), &scale],
                ),
                scale,
            )
        } else {
            return None;
        };
        Some(match name {
            "avg" => {
                let mean = operation(
                    &sum,
                    least_scale,
                    "/",
                    &of("count", arg.with_all_digits()),
                    0,
                );
                Typed::of_digits(mean, (scale + 4).min(30))
            }
            _ => Typed::of_digits(sum, scale),
        })
    }
}

/// ROUND, TRUNCATE, FLOOR or CEIL of a value that has digits to keep.
pub(super) fn shortened(name: &str, inner: &Typed, places: &Sql) -> Option<Sql> {
    let has_digits = inner.digits().is_some() || inner.may_be_digits();
    has_digits.then(|| operation(&inner.with_all_digits(), inner.scale(), name, places, 0))
}

fn unary(how: &str, value: &Typed) -> Sql {
    operation(
        &value.with_all_digits(),
        value.least_scale(),
        how,
        &Sql::number(0),
        0,
    )
}

fn operation(a: &Sql, scale_a: u8, sign: &str, b: &Sql, scale_b: u8) -> Sql {
    let call = compose(
        "mysql_decimal({a}, {scale_a}, '{sign}', {b}, {scale_b})",
        &[&a, &scale_a, &sign, &b, &scale_b],
    );
    if sign == "/" {
        call.marked(Trait::Quotient)
    } else {
        call
    }
}
