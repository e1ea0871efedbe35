//! A column in brackets, as in Prisma's `(a.id) = (b.parent)`. The engine uses no index for it, so the brackets go.

use turso_parser::ast::*;

use super::terms::unbracketed;
use crate::workarounds::scope::Scope;

/// Rewrites the comparisons that a condition joins by AND and OR.
pub(super) fn apply(condition: &mut Expr, scope: &Scope<'_>) -> bool {
    match condition {
        Expr::Binary(left, Operator::And | Operator::Or, right) => {
            apply(left, scope) | apply(right, scope)
        }
        Expr::Parenthesized(inner) if inner.len() == 1 => apply(&mut inner[0], scope),
        Expr::Binary(left, operator, right) if operator.is_comparison() => {
            remove(left, scope) | remove(right, scope)
        }
        Expr::InList { lhs, .. } | Expr::InSelect { lhs, .. } | Expr::Between { lhs, .. } => {
            remove(lhs, scope)
        }
        _ => false,
    }
}

fn remove(side: &mut Expr, scope: &Scope<'_>) -> bool {
    let applies =
        matches!(side, Expr::Parenthesized(_)) && scope.column(unbracketed(side)).is_some();
    if applies {
        *side = unbracketed(side).clone();
    }
    applies
}
