//! The second plan of a strict write that has failed for a warning.
//!
//! The engine computes what MySQL never does: all columns of all rows of a subquery in FROM, rows that a LIMIT drops,
//! and the terms of a condition in an order of its own. In this plan a term that can warn sees only the rows that the
//! other terms accept, and a column of such rows fails where it is read.

use sqlparser::ast::{BinaryOperator as Op, Expr};
use tidegate_mysql_functions::errors::{self, Code};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_values::conversions::held;
use tidegate_sql::names;

use super::lookups::conjuncts;
use super::scope::settled;
use super::sets::{column_at, numbered};
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Bond, Output, Shape, Typed};
use super::{Translator, Variant};

/// What functions warn of.
const WARNINGS: &[Code] = &[
    errors::CANNOT_CONVERT_CHARACTER,
    errors::DATETIME_FUNCTION_OVERFLOW,
    errors::INVALID_ARGUMENT_FOR_LOGARITHM,
    errors::INVALID_CHARACTER_STRING,
    errors::INVALID_JSON_VALUE_FOR_CAST,
    errors::TOO_BIG_FOR_UNCOMPRESS,
    errors::TRUNCATED_WRONG_VALUE,
    errors::WARN_ALLOWED_PACKET_OVERFLOWED,
    errors::WARN_DATA_OUT_OF_RANGE,
    errors::WRONG_VALUE_FOR_TYPE,
    errors::ZLIB_Z_BUF_ERROR,
    errors::ZLIB_Z_DATA_ERROR,
];

impl Variant {
    /// The plan to try after this one of a write has failed with what may be a warning.
    pub fn after_warning(self, error: &MysqlError) -> Option<Self> {
        let next = match self {
            Self::Usual => Self::Deferring,
            Self::Exact => Self::ExactDeferring,
            _ => return None,
        };
        WARNINGS.iter().any(|code| error.is(*code)).then_some(next)
    }
}

impl Translator<'_> {
    /// True in that plan.
    pub(super) fn defers(&self) -> bool {
        matches!(
            self.statement.asked,
            Variant::Deferring | Variant::ExactDeferring
        ) && !self.site.is_in_schema
    }

    /// Returns an operand of a condition, marked if it can warn. Sums and products cannot, and may be sought in an index.
    pub(super) fn noted_operand(&mut self, expr: &Expr, typed: Typed) -> Typed {
        // In `? = '' OR at >= ?`, a string is converted only if a row reaches it.
        if self.site.is_behind_or
            && self.defers()
            && matches!(typed.shape, Shape::Given(_))
            && typed.is_string()
        {
            return Typed::of(settled(typed.sql, true).marked(Trait::Warns), typed.ty);
        }
        let typed = self.quiet_for_zero_dates(typed);
        let is_arithmetic = typed.class.is_number()
            && matches!(
                expr,
                Expr::BinaryOp {
                    op: Op::Plus | Op::Minus | Op::Multiply,
                    ..
                }
            );
        match typed.is_truth
            || is_arithmetic
            || matches!(expr, Expr::Subquery(_) | Expr::MatchAgainst { .. })
        {
            true => typed,
            false => self.noted_conversion(typed),
        }
    }

    /// Does the same for a conversion that the statement does not spell out.
    pub(super) fn noted_conversion(&self, typed: Typed) -> Typed {
        let is_noted = self.site.is_in_condition && self.defers() && is_computed(&typed);
        if !is_noted {
            return typed;
        }
        // The engine computes a constant before it reads a row, so its warning has to wait for one.
        let noted = |sql: &Sql| match sql.has(Trait::Column) {
            true => sql.clone().marked(Trait::Warns),
            false => settled(held(sql, true), true).marked(Trait::Warns),
        };
        let sql = match typed.sql.as_digits() {
            Some(digits) => Sql::of_digits(noted(digits)),
            None => noted(&typed.sql),
        };
        Typed { sql, ..typed }
    }

    /// Notes that the function which is being translated reads this value as a date.
    pub(super) fn note_date_column(&mut self, value: &Typed) {
        if self.defers() && value.is_day() && value.shape == Shape::Column {
            self.statement.date_columns.push(value.sql.clone());
        }
    }

    /// In MySQL a function of a date column gives NULL for a zero month or day, and does not fail.
    fn quiet_for_zero_dates(&mut self, typed: Typed) -> Typed {
        let columns = std::mem::take(&mut self.statement.date_columns);
        if columns.is_empty() || typed.is_truth || typed.sql.as_digits().is_some() {
            return typed;
        }
        let has_zero = Vec::from_iter(columns.iter().map(|it| compose("instr({}, '-00')", &[it])));
        let sql = compose(
            "CASE WHEN {} THEN {} ELSE {} END",
            &[
                &has_zero.joined(" OR "),
                &held(&typed.sql, false),
                &typed.sql,
            ],
        );
        Typed { sql, ..typed }
    }

    /// Translates a whole WHERE or ON. The terms that can warn come last, in their written order.
    pub(super) fn whole_condition(&mut self, condition: &Expr) -> Result<Typed, MysqlError> {
        let terms = conjuncts(condition);
        let is_guarded =
            self.defers() && self.site.is_in_condition && !self.statement.has_single_calls;
        if !is_guarded || terms.len() < 2 {
            return self.condition(condition);
        }
        let terms = terms.into_iter().map(|term| self.condition(term));
        let terms = terms.collect::<Result<Vec<_>, _>>()?;
        let (late, plain): (Vec<_>, Vec<_>) = terms
            .iter()
            .map(|term| term.within(Bond::Operator))
            .partition(|term| {
                term.has(Trait::Warns) || term.has(Trait::Random) || term.has(Trait::StoredCall)
            });
        let mut all = plain.clone();
        if !late.is_empty() {
            let accepted = (!plain.is_empty()).then(|| plain.joined(" AND "));
            let rejects = |term: &Sql| compose("WHEN NOT coalesce({}, 0) THEN 0 ", &[term]);
            let tests = Sql::from_iter(accepted.iter().chain(&late).map(rejects));
            self.spend(tests.len())?;
            all.push(compose("CASE {}ELSE 1 END", &[&tests]));
        }
        let whole = Typed::new(all.joined(" AND "), Class::Integer);
        Ok(whole.bound(Bond::And).over(&terms))
    }
}

/// True for a value that is computed for one row, and so may warn.
pub(super) fn is_computed(typed: &Typed) -> bool {
    typed.shape == Shape::Made
        && typed.sql.as_column().is_none()
        && typed.sql.as_number().is_none()
        && !typed.aggregate
        && !typed.sql.has(Trait::Window)
}

/// The same rows, of which no column is deferred.
pub(super) fn settled_rows(query: Sql, outputs: &mut [Output]) -> Sql {
    if !outputs.iter().any(|(_, typed)| typed.is_deferred) {
        return query;
    }
    let items = outputs.iter_mut().enumerate().map(|(at, (name, typed))| {
        let value = settled(column_at(at), std::mem::take(&mut typed.is_deferred));
        let value = Typed::of(value, typed.ty.clone()).collated();
        compose("{} AS {}", &[&value, &names::quote(name)])
    });
    let items = Vec::from_iter(items);
    compose(
        "SELECT {} FROM ({})",
        &[&items.joined(", "), &numbered(&query, items.len())],
    )
}
