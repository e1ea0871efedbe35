//! A term in parentheses in the ORDER BY of a compound, which the engine does not find among the results.

use turso_parser::ast::*;

/// Rewrites a SELECT, before its parts.
pub(super) fn fix(select: &mut Select) -> bool {
    let terms = select.order_by.iter_mut();
    !select.body.compounds.is_empty()
        && terms.fold(false, |changed, term| unwrap(&mut term.expr) | changed)
}

pub(super) fn is_suspect(select: &Select) -> bool {
    let mut terms = select.order_by.iter();
    !select.body.compounds.is_empty()
        && terms.any(|term| matches!(*term.expr, Expr::Parenthesized(_) | Expr::Collate(..)))
}

/// Removes the parentheses around a term.
fn unwrap(term: &mut Expr) -> bool {
    match term {
        Expr::Collate(inner, _) => unwrap(inner),
        Expr::Parenthesized(values) if values.len() == 1 => {
            *term = *values.remove(0);
            unwrap(term);
            true
        }
        _ => false,
    }
}
