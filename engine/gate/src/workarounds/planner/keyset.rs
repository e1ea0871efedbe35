//! The next page by key: `(a, b) < (?, ?)`, or `a < ? OR a = ? AND b < ?`. The engine finds no range in either, so the
//! bound on `a` that follows from the condition is added.

use turso_parser::ast::*;

use super::terms::{
    Own, comparison, conjuncts, hide, is_constant, operands, prepend, prepend_text, unbracketed,
};
use crate::builtins::{AS_NUMBER, AS_TEXT};
use crate::error::Result;
use crate::types::Affinity;
use crate::workarounds::forms::pair;
use crate::workarounds::scope::Scope;

/// Alternatives of an OR that are looked at.
const ALTERNATIVES_MAX: usize = 6;

pub(super) fn apply(where_clause: &mut Option<Box<Expr>>, scope: &Scope<'_>) -> Result<bool> {
    let mut terms: Vec<Expr> = conjuncts(where_clause).into_iter().cloned().collect();
    let mut bounds = Vec::new();
    for term in &mut terms {
        if let Some(bound) = of_row_value(term, scope) {
            bounds.push(bound);
        } else if let Some(bound) = of_alternatives(term, scope) {
            // Otherwise the engine searches the index for each alternative, and sorts all that it finds.
            hide(term);
            bounds.push(bound);
        }
    }
    if bounds.is_empty() {
        return Ok(false);
    }
    *where_clause = None;
    terms
        .into_iter()
        .rev()
        .for_each(|term| prepend(where_clause, term));
    bounds
        .iter()
        .try_for_each(|bound| prepend_text(where_clause, bound))?;
    Ok(true)
}

fn of_row_value(term: &Expr, scope: &Scope<'_>) -> Option<String> {
    let Expr::Binary(left, operator, right) = unbracketed(term) else {
        return None;
    };
    let (first, value) = (pair(left)?.first()?, pair(right)?.first()?);
    let column =
        Own::of(first, scope).filter(|column| column.table.is_some() && is_constant(value))?;
    Some(format!(
        "{} {} ({value})",
        column.text(scope),
        inclusive(*operator)?
    ))
}

/// One alternative is a range of the column, and each of the others has an equality of it.
fn of_alternatives(term: &Expr, scope: &Scope<'_>) -> Option<String> {
    let alternatives = operands(term, Operator::Or);
    if !(2..=ALTERNATIVES_MAX).contains(&alternatives.len()) {
        return None;
    }
    let range = |(at, term): (usize, &&Expr)| {
        let (column, operator, value) = comparison(term, scope)?;
        (column.table.is_some() && is_constant(value)).then_some((
            at,
            column,
            inclusive(operator)?,
            value.clone(),
        ))
    };
    let (ranged, column, operator, value) = alternatives.iter().enumerate().find_map(range)?;
    // The values are compared with each other as the column would compare them.
    let converted = |value: &Expr| match column.kind.affinity {
        Affinity::Number => format!("{AS_NUMBER}({value})"),
        Affinity::Text => format!("{AS_TEXT}({value})"),
        Affinity::None | Affinity::Blob => format!("({value})"),
    };
    let mut limits = vec![converted(&value)];
    for (_, alternative) in alternatives
        .iter()
        .enumerate()
        .filter(|(at, _)| *at != ranged)
    {
        let mut terms = operands(alternative, Operator::And)
            .into_iter()
            .filter_map(|term| comparison(term, scope));
        let (.., value) = terms.find(|(other, operator, value)| {
            *other == column && *operator == Operator::Equals && is_constant(value)
        })?;
        limits.push(converted(value));
    }
    limits.dedup();
    let (extreme, collation) = (
        if operator == "<=" { "max" } else { "min" },
        column.kind.collation.name()?,
    );
    let limit = match limits.as_slice() {
        [one] => one.clone(),
        several => format!(
            "(SELECT {extreme}(column1 COLLATE {collation}) FROM (VALUES ({})))",
            several.join("), (")
        ),
    };
    Some(format!("{} {operator} {limit}", column.text(scope)))
}

fn inclusive(operator: Operator) -> Option<&'static str> {
    match operator {
        Operator::Less | Operator::LessEquals => Some("<="),
        Operator::Greater | Operator::GreaterEquals => Some(">="),
        _ => None,
    }
}
