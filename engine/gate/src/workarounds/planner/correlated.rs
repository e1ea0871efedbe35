//! For `(SELECT avg(x) FROM t WHERE t.k = outer.k)` the engine may group all of `t` first. Where an index has the rows of
//! one key, a `+` keeps it a subquery. That changes no comparison of two columns of one type.

use turso_parser::ast::*;

use super::terms::{Own, summarizes, unbracketed, values};
use crate::workarounds::scope::Scope;

pub(super) fn apply(core: &mut OneSelect, scope: &Scope<'_>) -> bool {
    let OneSelect::Select {
        columns,
        where_clause: Some(filter),
        group_by: None,
        ..
    } = core
    else {
        return false;
    };
    scope.depth() > 1
        && scope.sources().len() == 1
        && values(columns).any(summarizes)
        && untype_outer(filter, scope)
}

fn untype_outer(condition: &mut Expr, scope: &Scope<'_>) -> bool {
    match condition {
        Expr::Binary(left, Operator::And, right) => {
            untype_outer(left, scope) || untype_outer(right, scope)
        }
        Expr::Parenthesized(inner) if inner.len() == 1 => untype_outer(&mut inner[0], scope),
        Expr::Binary(left, Operator::Equals, right) => {
            let (own, other) = match Own::of(left, scope) {
                Some(own) => (Some(own), right),
                None => (Own::of(right, scope), left),
            };
            let outer = scope
                .column(unbracketed(other))
                .filter(|outer| outer.frame + 1 < scope.depth());
            let is_of_table = outer
                .as_ref()
                .and_then(|outer| scope.source_of(outer))
                .is_some_and(|source| source.table.is_some());
            let applies = is_of_table
                && own.zip(outer).is_some_and(|(own, outer)| {
                    own.is_indexed(scope) && own.kind == outer.column.kind
                });
            if applies {
                **other = Expr::unary(UnaryOperator::Positive, std::mem::take(other));
            }
            applies
        }
        _ => false,
    }
}
