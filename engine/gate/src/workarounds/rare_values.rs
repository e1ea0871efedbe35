//! Operands that the engine gets wrong only for rare values: an integer of more than 308 digits that is cast to NUMERIC,
//! and 24:00 after the 28th of a month as the start of `timediff`.
//!
//! An expression that an index may have stays as it is.

use turso_parser::ast::*;

use super::forms::{bare, is_column, is_numeric_cast, volatility};
use super::indexed_expressions::may_be_indexed;
use super::parsed::expr_of;
use super::scope::Scope;
use crate::builtins::OR_INFINITY;
use crate::calls::call;
use crate::trigger_body::calls;
use crate::walk::{self, Reach};

/// The GLOB pattern of such a time.
const END_OF_LATE_DAY: &str = "'*-[23][019][ T]24:*'";

/// Rewrites an expression after its parts. The outer CAST stays for its affinity.
pub(super) fn fix_cast(expr: &mut Expr, scope: &Scope<'_>) -> bool {
    let (true, Expr::Cast { expr: operand, .. }) = (is_numeric_cast(expr), expr) else {
        return false;
    };
    let may_be_huge = match bare(operand) {
        Expr::Literal(Literal::String(text) | Literal::Blob(text)) => {
            text.len() > f64::MAX_10_EXP as usize
        }
        Expr::Literal(_) => false,
        Expr::Binary(_, operator, _) => *operator == Operator::Concat,
        _ => true,
    };
    if !may_be_huge || may_be_indexed(operand, scope) {
        return false;
    }
    // Two casts of a column cost less than a call.
    let is_plain = is_column(operand) && scope.is_column_here(operand);
    let twice = is_plain.then(|| {
        expr_of(&format!(
            "coalesce(CAST({operand} AS NUMERIC), CAST({operand} AS REAL))"
        ))
    });
    **operand = twice
        .and_then(Result::ok)
        .unwrap_or_else(|| call(OR_INFINITY, [std::mem::take(&mut **operand)]));
    true
}

/// True for a call of `timediff` that has not been rewritten.
pub(super) fn is_time_difference(expr: &Expr) -> bool {
    let Expr::FunctionCall { args, .. } = expr else {
        return false;
    };
    let may_end_day = |start: &Expr| {
        match start {
        Expr::Literal(Literal::String(text)) => text.contains("24:"),
        Expr::Case { when_then_pairs, .. } => !when_then_pairs.iter().any(|(when, _)| {
            matches!(&**when, Expr::Like { rhs, .. } if rhs.to_string() == END_OF_LATE_DAY)
        }),
        other => !calls(other, "julianday"),
    }
    };
    calls(expr, "timediff") && matches!(&args[..], [_, start] if may_end_day(start))
}

/// Rewrites an expression after its parts.
pub(super) fn fix_time_difference(expr: &mut Expr, scope: &Scope<'_>) -> bool {
    let is_due = is_time_difference(expr) && !may_be_indexed(expr, scope);
    let (true, Expr::FunctionCall { args, .. }) = (is_due, expr) else {
        return false;
    };
    let start = std::mem::take(&mut *args[1]);
    let is_costly =
        |it: &Expr| volatility(it).is_some() || walk::is_subquery(it) || calls(it, "timediff");
    // Months are counted from the written date, so other times keep their text where it can be copied.
    let tested = (!walk::any(&start, Reach::Own, is_costly)).then(|| {
        expr_of(&format!("CASE WHEN CAST({start} AS TEXT) GLOB {END_OF_LATE_DAY} THEN julianday({start}) ELSE {start} END"))
    });
    *args[1] = tested
        .and_then(Result::ok)
        .unwrap_or_else(|| call("julianday", [start]));
    true
}
