//! A query that sorts, groups or bounds the key of a MySQL column (ADR 205): the index of that key is named.
//!
//! Where the index of the column itself holds all that the query reads, the engine would scan that one and sort it.

use turso_parser::ast::*;

use super::terms::{Own, conjuncts, contains, is_constant, is_subquery, unbracketed};
use crate::index_facts::{Part, keyed_column};
use crate::schema_facts::key;
use crate::workarounds::scope::Scope;

pub(super) fn apply(core: &mut OneSelect, order_by: &[SortedColumn], scope: &Scope<'_>) -> bool {
    let OneSelect::Select {
        from: Some(from),
        where_clause,
        group_by,
        ..
    } = core
    else {
        return false;
    };
    let ([source], SelectTable::Table(_, _, indexed @ None)) = (scope.sources(), &mut *from.select)
    else {
        return false;
    };
    let (mut equal, mut bounded, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for term in conjuncts(where_clause) {
        match bound(term, scope) {
            Some((part, true)) => equal.push(part),
            Some((part, false)) => bounded.push(part),
            None if is_assertion(term) => {}
            None => others.push(term),
        }
    }
    let grouped = group_by.iter().flat_map(|group| &group.exprs);
    let sorted = grouped.chain(order_by.iter().map(|term| &term.expr));
    let mut sorted = sorted.map(|term| part(term, scope));
    let first = sorted.find(|part| part.as_ref().is_none_or(|part| !equal.contains(part)));
    let Some(wanted) = first.unwrap_or(bounded.first().cloned()) else {
        return false;
    };
    // Any other condition may have a better index.
    let is_other = |expr: &Expr| {
        let is_other_column = |column: Own| key(&column.name) != wanted.column;
        is_subquery(expr)
            || matches!(
                expr,
                Expr::InList { .. }
                    | Expr::Binary(_, Operator::Or | Operator::Is, _)
                    | Expr::IsNull(_)
            )
            || Own::of(expr, scope).is_some_and(is_other_column)
    };
    if wanted.mark.is_none()
        || bounded.iter().any(|part| *part != wanted)
        || others.iter().any(|term| contains(term, is_other))
    {
        return false;
    }
    // The shortest of those that give the whole order, or else of all.
    let rest: Option<Vec<Part>> = sorted.collect();
    let indexes = (source.table.iter()).flat_map(|table| scope.facts.key_indexes(table));
    let serving = indexes.filter_map(|(name, parts)| {
        let (head, tail) = parts.split_at_checked(equal.len())?;
        let serves = tail.first() == Some(&wanted) && equal.iter().all(|part| head.contains(part));
        let is_in_order = rest
            .as_ref()
            .is_some_and(|rest| serves && tail[1..].starts_with(rest));
        serves.then_some((!is_in_order, parts.len(), name))
    });
    *indexed = (serving.min()).map(|(.., name)| Indexed::IndexedBy(Name::exact(name.clone())));
    indexed.is_some()
}

/// A condition that is true or fails selects no rows, whatever it reads.
fn is_assertion(term: &Expr) -> bool {
    matches!(unbracketed(term), Expr::FunctionCall { name, .. } if name.as_str() == "mysql_forbid")
}

/// A column or its key.
fn part(expr: &Expr, scope: &Scope<'_>) -> Option<Part> {
    let keyed = keyed_column(unbracketed(expr));
    let column = Own::of(keyed.map_or(expr, |(column, _)| column), scope)?;
    Some(Part {
        column: key(&column.name),
        mark: keyed.map(|(_, mark)| mark.to_string()),
    })
}

/// What a condition compares with constants, and whether by `=`.
fn bound(term: &Expr, scope: &Scope<'_>) -> Option<(Part, bool)> {
    use Operator::{Equals, Greater, GreaterEquals, Less, LessEquals};
    match term {
        Expr::Binary(a, operator @ (Equals | Greater | GreaterEquals | Less | LessEquals), b) => {
            let side = if is_constant(b) {
                a
            } else {
                is_constant(a).then_some(b)?
            };
            Some((part(side, scope)?, *operator == Equals))
        }
        Expr::Between {
            lhs,
            not: false,
            start,
            end,
        } if is_constant(start) && is_constant(end) => Some((part(lhs, scope)?, false)),
        _ => None,
    }
}
