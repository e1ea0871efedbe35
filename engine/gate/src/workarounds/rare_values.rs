//! Operands that the engine gets wrong only for rare values: an integer of more than 308 digits that is cast to NUMERIC,
//! and 24:00 after the 28th of a month as the start of `timediff`.
//!
//! An expression that an index has stays as it is.

use turso_parser::ast::*;

use super::arrow_operands::is_arrow;
use super::forms::{bare, is_column, is_numeric_cast, volatility};
use super::indexed_forms::is_indexed;
use super::parsed::expr_of;
use super::scope::Scope;
use crate::builtins::OR_INFINITY;
use crate::calls::call;
use crate::calls::calls;
use crate::walk::{self, Reach};

/// The GLOB pattern of such a time.
const END_OF_LATE_DAY: &str = "'*-[23][019][ T]24:*'";

pub(super) fn may_cast_huge(expr: &Expr) -> bool {
    let (true, Expr::Cast { expr: operand, .. }) = (is_numeric_cast(expr), expr) else {
        return false;
    };
    match bare(operand) {
        Expr::Literal(Literal::String(text) | Literal::Blob(text)) => {
            text.len() > f64::MAX_10_EXP as usize
        }
        Expr::Literal(_) => false,
        it @ Expr::Binary(_, operator, _) => *operator == Operator::Concat || is_arrow(it),
        other => !is_spared(other),
    }
}

/// Mends a CAST with what every release has.
pub(super) fn spare_cast(cast: &mut Expr) {
    if let Expr::Cast { expr: operand, .. } = cast
        && let Some(spared) = spared(operand)
    {
        **operand = spared;
    }
}

/// True for the operand of such a CAST.
pub(super) fn is_spared(operand: &Expr) -> bool {
    matches!(operand, Expr::Case { base: Some(base), else_expr: Some(value), .. }
        if calls(base, "abs") && spared(value).as_ref() == Some(operand))
}

fn spared(value: &Expr) -> Option<Expr> {
    let real = format!("CAST({value} AS REAL)");
    expr_of(&format!(
        "CASE abs({real}) WHEN 9e999 THEN {real} ELSE {value} END"
    ))
    .ok()
}

/// Rewrites an expression after its parts.
pub(super) fn fix_cast(expr: &mut Expr, scope: &Scope<'_>) -> bool {
    let is_due = may_cast_huge(expr) && !is_indexed(expr, scope);
    if is_due {
        let is_plain = matches!(&*expr, Expr::Cast { expr: it, .. } if is_column(it) && scope.is_column_here(it));
        mend_cast(expr, is_plain);
    }
    is_due
}

/// The outer CAST stays for its affinity. Two casts of a plain column cost less than a call.
pub(super) fn mend_cast(cast: &mut Expr, is_plain: bool) {
    let Expr::Cast { expr: operand, .. } = cast else {
        return;
    };
    let twice = is_plain.then(|| {
        expr_of(&format!(
            "coalesce(CAST({operand} AS NUMERIC), CAST({operand} AS REAL))"
        ))
    });
    **operand = twice
        .and_then(Result::ok)
        .unwrap_or_else(|| call(OR_INFINITY, [std::mem::take(&mut **operand)]));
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
    let is_due = is_time_difference(expr) && !is_indexed(expr, scope);
    if is_due {
        mend_time_difference(expr);
    }
    is_due
}

pub(super) fn mend_time_difference(expr: &mut Expr) {
    let Expr::FunctionCall { args, .. } = expr else {
        return;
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
}
