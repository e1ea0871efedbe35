//! A list of row ids beside equalities on an index.
//!
//! The engine prefers an index with two equalities, which may hold most rows. The list is as long as it is written, so
//! the equalities are put behind `IS TRUE`, where no index serves them.

use turso_parser::ast::*;

use super::terms::{self, Own, bracketed, conjuncts, is_constant};
use crate::workarounds::scope::Scope;

pub(super) fn apply(core: &mut OneSelect, scope: &Scope<'_>) -> bool {
    let OneSelect::Select {
        from: Some(from),
        where_clause,
        ..
    } = core
    else {
        return false;
    };
    if !from.joins.is_empty() || !matches!(*from.select, SelectTable::Table(_, _, None)) {
        return false;
    }
    let terms = conjuncts(where_clause);
    let equal: Vec<Own> = terms
        .iter()
        .filter_map(|term| equality(term, scope))
        .collect();
    let applies = equal.len() > 1
        && equal.iter().any(|column| column.is_indexed(scope))
        && terms.iter().any(|term| lists_row_ids(term, scope));
    if let (true, Some(condition)) = (applies, where_clause) {
        hide_equalities(condition, scope);
    }
    applies
}

fn is_row_id(column: &Own, scope: &Scope<'_>) -> bool {
    let table = column
        .table
        .as_deref()
        .and_then(|name| scope.facts.table(name));
    table.is_some_and(|table| table.is_row_id(&column.name))
}

fn lists_row_ids(term: &Expr, scope: &Scope<'_>) -> bool {
    matches!(term, Expr::InList { lhs, not: false, rhs }
        if rhs.iter().all(|value| is_constant(value))
            && Own::of(lhs, scope).is_some_and(|column| is_row_id(&column, scope)))
}

/// The column that a term compares with a constant, unless that is the row id.
fn equality(term: &Expr, scope: &Scope<'_>) -> Option<Own> {
    let (column, _) = terms::equality(term, scope)?;
    (!is_row_id(&column, scope)).then_some(column)
}

fn hide_equalities(condition: &mut Expr, scope: &Scope<'_>) {
    match condition {
        Expr::Binary(left, Operator::And, right) => {
            hide_equalities(left, scope);
            hide_equalities(right, scope);
        }
        Expr::Parenthesized(inner) if inner.len() == 1 => hide_equalities(&mut inner[0], scope),
        term if equality(term, scope).is_some() => {
            let inner = bracketed(std::mem::take(term));
            *term = Expr::binary(inner, Operator::Is, Expr::Literal(Literal::True));
        }
        _ => {}
    }
}
