//! `a LIKE 'x%' ESCAPE b`, where `b` is no constant.
//!
//! Beside a literal pattern, the engine takes the last operand for the constant one, and reads it before its table is
//! open. In parentheses the pattern is no literal to it.

use turso_parser::ast::*;

pub(super) fn is_suspect(expr: &Expr) -> bool {
    matches!(expr, Expr::Like { rhs, escape: Some(escape), .. }
        if matches!(**rhs, Expr::Literal(_)) && !matches!(**escape, Expr::Literal(_) | Expr::Variable(_)))
}

/// Rewrites an expression.
pub(crate) fn fix(expr: &mut Expr) -> bool {
    let (true, Expr::Like { rhs, .. }) = (is_suspect(expr), expr) else {
        return false;
    };
    **rhs = Expr::Parenthesized(vec![std::mem::take(rhs)]);
    true
}
