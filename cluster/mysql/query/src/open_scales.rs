//! Exact numbers whose scale is known only when the statement runs, such as `TIME(CONCAT('10', '.50')) + 1`.
//!
//! MySQL computes the constant to find the type, but a plan serves all constants. So the number is a double that
//! carries one expression for its digits and one for its scale. A write fails where it would lose a scale above zero.

use sqlparser::ast::BinaryOperator as Op;
use tidegate_mysql_schema::column_type::Class;

use super::Translator;
use super::arithmetic::QUOTIENT_DIGITS;
use super::date_arguments::AS_NEEDED;
use super::expectations::Variant;
use super::sql::{Joined, Sql, compose};
use super::typed::Typed;

impl Translator<'_> {
    pub(super) fn with_open_scale(&self, digits: Sql, scale: Sql) -> Typed {
        let is_stored = self.site.is_write && !self.site.is_in_condition;
        Typed::new(Sql::of_open_scale(digits, scale, is_stored), Class::Double)
    }

    /// The same for where an open scale begins. Most times have no fraction, and then nothing has to stay open.
    pub(super) fn number_of_time(&self, digits: Sql, scale: Sql) -> Typed {
        if self.statement.asked != Variant::WholeSeconds || self.site.is_in_condition {
            return self.with_open_scale(digits, scale);
        }
        let whole = Sql::of_open_scale(digits, scale, true);
        Typed::new(compose("CAST({} AS INTEGER)", &[&whole]), Class::Integer)
    }

    /// [`Self::numeric`], which in a write leaves the scale of a time open if its digits are.
    pub(super) fn open_numeric(&self, value: &Typed) -> Typed {
        let number = self.numeric(value);
        if value.class.is_time()
            && self.keeps_scales()
            && self.time_digits(value) == AS_NEEDED
            && let Some(scale) = self.computed_digits(&[value], 0)
        {
            return self.number_of_time(number.as_digits(), scale).over([value]);
        }
        number
    }

    /// Exact numbers of which one has an open scale, each as a plain one, and the scale of their result. Without an
    /// operator that is the largest. A scan keeps to doubles, which are faster.
    pub(super) fn opened(&self, parts: &[&Typed], op: Option<&Op>) -> Option<(Vec<Typed>, Sql)> {
        parts.iter().find_map(|part| part.sql.as_open_scale())?;
        let plain = Vec::from_iter(parts.iter().map(|part| part.with_closed_scale()));
        let is_exact =
            |part: &Typed| matches!(part.class, Class::Integer | Class::Decimal | Class::Null);
        if !plain.iter().all(is_exact) || !self.computes_stored_value() {
            return None;
        }
        let scales = Vec::from_iter(parts.iter().map(|part| match part.sql.as_open_scale() {
            Some((_, scale)) => scale.clone(),
            None => Sql::number(if part.class == Class::Decimal {
                part.scale()
            } else {
                0
            }),
        }));
        let scale = match op {
            Some(Op::Multiply) => scales.joined(" + "),
            Some(Op::Divide) => compose("{} + {}", &[&scales[0], &QUOTIENT_DIGITS]),
            _ => compose("max(0, {})", &[&scales.joined(", ")]),
        };
        Some((plain, scale))
    }

    /// What was computed of the parts that [`Self::opened`] gave.
    pub(super) fn reopened(&self, made: Typed, scale: Sql) -> Typed {
        match made.class {
            Class::Decimal => self.with_open_scale(made.as_digits(), scale).over([&made]),
            _ => made,
        }
    }
}
