//! A LEFT JOIN whose ON speaks of the tables before it.
//!
//! `person LEFT JOIN org ON org.id = person.org AND person.state = 1 WHERE person.team = 2`: the engine takes
//! the condition on `state` for one on all rows of `person`. With an index on `state` and one on `team`, or one
//! of only the rows where `state = 1`, it reads just these, and loses the others. It does not know the
//! condition again behind `IS TRUE`, which changes no answer.

use turso_parser::ast::*;

use super::forms::is_column;
use super::scope::Scope;
use crate::names;
use crate::walk::{self, Reach};

/// True for a FROM clause with a condition that may be of this kind, as far as that can be told without the schema.
pub(super) fn is_suspect(clause: &FromClause) -> bool {
    clause.joins.iter().any(|join| match &join.constraint {
        Some(JoinConstraint::On(on)) if is_left(join) => {
            may_name_only_left(on, name_of(&join.table))
        }
        _ => false,
    })
}

/// Rewrites a FROM clause.
pub(super) fn fix(clause: &mut FromClause, scope: &Scope<'_>) -> bool {
    let mut changed = false;
    for join in clause.joins.iter_mut().filter(|join| is_left(join)) {
        if let Some(JoinConstraint::On(on)) = &mut join.constraint {
            changed |= hide(on, name_of(&join.table), scope);
        }
    }
    changed
}

pub(super) fn is_left(join: &JoinedSelectTable) -> bool {
    matches!(join.operator, JoinOperator::TypedJoin(Some(kind)) if kind.contains(JoinType::LEFT))
}

fn name_of(source: &SelectTable) -> &str {
    match source {
        SelectTable::Table(name, alias, _) | SelectTable::TableCall(name, _, alias) => {
            alias.as_ref().map_or(&name.name, As::name).as_str()
        }
        SelectTable::Select { alias, .. } | SelectTable::Sub(_, alias) => {
            alias.as_ref().map_or("", |alias| alias.name().as_str())
        }
    }
}

fn is_hidden(condition: &Expr) -> bool {
    matches!(condition, Expr::Binary(_, Operator::Is, truth) if matches!(**truth, Expr::Literal(Literal::True)))
}

fn may_name_only_left(condition: &Expr, right: &str) -> bool {
    let is_right = |expr: &Expr| {
        matches!(expr, Expr::Qualified(table, _) | Expr::DoublyQualified(_, table, _)
            if names::same(table.as_str(), right))
    };
    match condition {
        Expr::Binary(one, Operator::And, other) => {
            may_name_only_left(one, right) || may_name_only_left(other, right)
        }
        Expr::Parenthesized(inner) if inner.len() == 1 => may_name_only_left(&inner[0], right),
        _ => {
            !is_hidden(condition)
                && walk::any(condition, Reach::Subqueries, is_column)
                && !walk::any(condition, Reach::Subqueries, is_right)
        }
    }
}

/// Hides each condition that has to hold for itself, and names only tables before `right`.
fn hide(condition: &mut Expr, right: &str, scope: &Scope<'_>) -> bool {
    let is_of_left = |expr: &Expr| {
        let found = scope
            .column(expr)
            .filter(|found| found.frame + 1 == scope.depth());
        let source = found.and_then(|found| scope.source_of(&found));
        source.is_some_and(|source| !names::same(&source.name, right))
    };
    match condition {
        Expr::Binary(one, Operator::And, other) => {
            hide(one, right, scope) | hide(other, right, scope)
        }
        Expr::Parenthesized(inner) if inner.len() == 1 => hide(&mut inner[0], right, scope),
        // A subquery is none of an index's condition.
        _ if is_hidden(condition)
            || walk::has_select(condition)
            || !walk::any(condition, Reach::Own, is_column)
            || walk::any(condition, Reach::Own, |e| is_column(e) && !is_of_left(e)) =>
        {
            false
        }
        _ => {
            let inner = Expr::Parenthesized(vec![Box::new(std::mem::take(condition))]);
            *condition = Expr::binary(inner, Operator::Is, Expr::Literal(Literal::True));
            true
        }
    }
}
