//! A term of ORDER BY or GROUP BY in parentheses. In a compound the engine does not find it among the results, and
//! elsewhere the later rewrites would not see that it is a position or an alias.

use turso_parser::ast::*;

use crate::walk;

/// Rewrites a SELECT, before its parts.
pub(super) fn fix(select: &mut Select) -> bool {
    let mut changed = false;
    for term in &mut select.order_by {
        changed |= unwrap(&mut term.expr);
    }
    for core in walk::cores(&mut select.body) {
        if let OneSelect::Select {
            group_by: Some(group),
            ..
        } = core
        {
            for term in &mut group.exprs {
                unwrap(term);
            }
        }
    }
    // Only a compound needs the new text if no other rewrite applies.
    changed && !select.body.compounds.is_empty()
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
