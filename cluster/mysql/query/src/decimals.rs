//! DECIMAL arithmetic that floating point would get wrong.
//!
//! `mysql_decimal` computes with all digits and gives a text. An expression is that text inside of
//! `mysql_wide(…)` or its like, which the next operation or the column that stores it takes off again.
//! The text has the scale of the value, which is not always that of its type: MySQL stores `1.50` into a text column
//! for `COALESCE(1.50, 1.500)`, and prints `1.500`.
//! Values that are written are always computed so. Conditions and queries use the engine's faster arithmetic where
//! the result has at most 15 digits, so that rounding to the scale corrects it.

use sqlparser::ast::BinaryOperator as Op;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::Content;
use tidegate_mysql_values::numbers::operation;

use super::arithmetic::{QUOTIENT_DIGITS, sign_of};
use super::convert::Purpose;
use super::precision::{self, fits_double};
use super::sql::{Sql, Trait, compose};
use super::typed::{Bond, Shape, Typed};
use super::value_type::Type;
use super::{Translator, Within};
/// Each argument of an exact GREATEST nests the call once more.
const CHOICES_MAX: usize = 16;

impl Translator<'_> {
    fn keeps_values(&self) -> bool {
        self.site.is_write || self.statement.is_for_variables || self.statement.variables.is_some()
    }

    /// True where a value may end up in a column: in a write, or by way of `SET @x = …`, which reads no table.
    pub(super) fn computes_stored_value(&self) -> bool {
        (self.keeps_values() && self.site.clause != Within::Where)
            || self.scopes.iter().all(|scope| scope.sources.is_empty())
    }

    /// True where each DECIMAL keeps its own scale through a choice or a subquery, for the column that stores it.
    pub(super) fn keeps_scales(&self) -> bool {
        self.keeps_values() && self.computes_stored_value()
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
        let (plain, scale) = self.opened(parts, None).unzip();
        let plain = plain.as_ref().map(Vec::from_iter);
        let parts = plain.as_deref().unwrap_or(parts);
        let mut ty = Type::merged(parts.iter().map(|part| &part.ty));
        ty.is_rounded = false;
        let sql = match self.chooses_digits(parts, ty.class) {
            true => Sql::of_digits(write(parts.iter().map(|part| part.as_digits()).collect())),
            false => write(
                parts
                    .iter()
                    .map(|part| self.convert(part, &ty, Purpose::Merge))
                    .collect(),
            ),
        };
        let made = self.weighed(Typed::of(sql, ty));
        match scale {
            Some(scale) => self.reopened(made, scale),
            None => made,
        }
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

    /// `a op b` of two exact numbers, as a DECIMAL.
    pub(super) fn of_decimals(&self, a: &Typed, op: &Op, b: &Typed) -> Typed {
        let (name, scale) = match op {
            Op::Plus => (Some("plus"), a.scale().max(b.scale())),
            Op::Minus => (Some("minus"), a.scale().max(b.scale())),
            Op::Multiply => (Some("times"), a.scale() + b.scale()),
            Op::Modulo => (None, a.scale().max(b.scale())),
            _ => (None, a.scale() + QUOTIENT_DIGITS),
        };
        let whole = precision::of_result(a, op, b);
        let fits = fits_double(whole, scale)
            && *op != Op::Divide
            && !a.may_be_digits()
            && !b.may_be_digits();
        let has_digits = self.computes_stored_value() || a.digits().or(b.digits()).is_some();
        let (name, scale) = (name.filter(|_| !has_digits), scale.min(30));
        let mut made = if self.site.is_in_schema || (fits && name.is_some()) {
            let made = Typed::new(self.in_engine(a, op, b), Class::Decimal).with_decimals(scale);
            match op {
                Op::Divide => made.bound(Bond::Operator),
                _ => made.exact(),
            }
        } else if let Some(name) = name.filter(|_| !self.site.is_in_schema) {
            let [x, y] = [a, b].map(|side| compose("{}, {}", &[&side.sql, &side.scale()]));
            Typed::wide(compose("mysql_decimal_{}({}, {})", &[&name, &x, &y]), scale)
        } else if fits {
            Typed::of_digits(self.digits_of(a, op, b), scale)
        } else {
            Typed::of_digits(self.digits_of(a, op, b).marked(Trait::Wide), scale)
        };
        made.has_own_scale = scale == 30
            && matches!(op, Op::Plus | Op::Minus)
            && [a, b]
                .iter()
                .any(|side| side.has_own_scale && !side.sql.has(Trait::Variable));
        let are_plain = [a, b]
            .iter()
            .all(|side| side.digits().is_none() || side.shape == Shape::Constant);
        made.is_remainder = *op == Op::Modulo && are_plain;
        made.with_magnitude(whole)
    }

    /// `a op b` for a DECIMAL and a bound number whose content the caller has not told. It is exact for an integer.
    pub(super) fn beside_any_number(&self, a: &Typed, op: &Op, b: &Typed) -> Option<Typed> {
        let is_untold = |side: &Typed| matches!(side.shape, Shape::Number(at) if matches!(self.statement.contents.get(at), None | Some(Content::Plain)));
        let at = [a, b].into_iter().position(is_untold)?;
        let (bound, other) = ([a, b][at], [a, b][1 - at]);
        let is_exact = other.class == Class::Decimal || other.may_be_digits();
        if !is_exact || !other.is_repeatable() || !self.computes_stored_value() {
            return None;
        }
        let [exact, double] = [Class::Integer, Class::Double].map(|class| {
            let mut sides = [a.clone(), b.clone()];
            sides[at] = Typed::new(bound.sql.clone(), class);
            self.computed(&sides[0], op, &sides[1]).ok()
        });
        let (exact, double) = (exact?, double?);
        let sql = compose(
            "CASE WHEN typeof({}) = 'integer' THEN {} ELSE {} END",
            &[&bound.sql, &exact.sql, &double.sql],
        );
        Some(Typed { sql, ..double })
    }

    fn digits_of(&self, a: &Typed, op: &Op, b: &Typed) -> Sql {
        self.applied([a, b], op, Typed::with_all_digits, |x, y| {
            operation(x, a.least_scale(), sign_of(op), y, b.least_scale())
        })
    }

    /// `a DIV b` as a wide number.
    pub(super) fn whole_quotient(&self, a: &Typed, b: &Typed) -> Sql {
        let whole = operation(
            &self.digits_of(a, &Op::Divide, b),
            0,
            "truncate",
            &Sql::number(0),
            0,
        );
        compose("mysql_wide({})", &[&whole])
    }

    /// A string that is compared with a DECIMAL column, beside which a blank one is no number.
    pub(super) fn unless_blank(&self, text: &Typed, column: &Typed) -> Option<Typed> {
        let applies = matches!(
            (text.class, &text.shape, column.class),
            (Class::Text, Shape::Given(_), Class::Decimal)
        ) && (column.shape == Shape::Column || column.sql.has(Trait::Query));
        (applies && !self.site.is_in_condition && !self.site.is_in_schema)
            .then(|| Typed::new(compose("mysql_number({}, 2)", &[&text.sql]), Class::Text))
    }

    /// A string as the widest DECIMAL.
    pub(super) fn as_decimal(&self, text: &Typed) -> Option<Typed> {
        let cast = Typed::wide(compose("mysql_decimal_cast({}, 65, 30)", &[&text.sql]), 0);
        (!self.site.is_in_schema).then_some(cast)
    }
}
