//! The second plan of a strict write that has failed for a warning.
//!
//! The engine computes what MySQL never does: all columns of all rows of a subquery in FROM, rows that a LIMIT drops,
//! and the terms of a condition in an order of its own. In this plan a condition only warns, and a column of such
//! rows fails where it is read. As in MariaDB, INSERT … SELECT also accepts a column's string as a numeric argument.

use sqlparser::ast::Expr;
use tidegate_mysql_functions::errors::{self, Code};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_values::conversions::held;
use tidegate_sql::names;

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

    /// An operand in a condition, which then only warns. Comparisons stay as they are, for their indexes.
    pub(super) fn forgiven(&self, expr: &Expr, mut typed: Typed) -> Typed {
        typed.is_lenient = self.site.copies_rows
            && self.defers()
            && typed.shape == Shape::Column
            && typed.is_string()
            && typed.members.is_none();
        let is_operand =
            !typed.is_truth && !matches!(expr, Expr::Subquery(_) | Expr::MatchAgainst { .. });
        match is_operand {
            true => self.only_warning(typed),
            false => typed,
        }
    }

    /// The same for a conversion that the statement does not spell out.
    pub(super) fn only_warning(&self, typed: Typed) -> Typed {
        if !(self.site.is_in_condition && self.defers() && is_computed(&typed)) {
            return typed;
        }
        let sql = match typed.sql.as_digits() {
            Some(digits) => Sql::of_digits(held(digits, false)),
            None => held(&typed.sql, false),
        };
        Typed { sql, ..typed }.bound(Bond::Whole)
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
