//! A subquery in a condition beside a RIGHT or FULL JOIN.
//!
//! A row of the right table that has no partner goes on with NULLs in the place of the left one, in a
//! second pass. A subquery in the condition of a later join still sees the last row of the left table
//! there, and so does one among the results of a group. One in WHERE that joins tables itself finds none
//! of its rows, and beside a RIGHT JOIN an OR in a nested subquery makes the engine
//! panic. `p RIGHT JOIN c` is `c LEFT JOIN p`, for which the engine does it rightly, so that is
//! what runs. A FULL JOIN cannot be turned round.

use turso_parser::ast::*;

use super::aggregates::calls_aggregate;
use super::forms::keeps_right;
use super::no_hash_join::is_correlated;
use super::scope::{Scope, Source};
use crate::error::Result;
use crate::refusals;
use crate::walk::{self, Node, Reach};

/// Rewrites the FROM clause of a SELECT.
pub(super) fn fix(core: &mut OneSelect, scope: &mut Scope<'_>) -> Result<bool> {
    let OneSelect::Select {
        from: Some(from),
        columns,
        where_clause,
        group_by,
        ..
    } = core
    else {
        return Ok(false);
    };
    let Some(at) = from.joins.iter().position(|j| keeps_right(j.operator)) else {
        return Ok(false);
    };
    let is_right = !matches!(
        from.joins[at].operator,
        JoinOperator::TypedJoin(Some(kind)) if kind.contains(JoinType::LEFT)
    );
    let in_where = where_clause
        .as_deref()
        .is_some_and(|it| joins_in_subquery(it) || (is_right && has_or_in_nested_subquery(it)));
    let sources = scope.sources_of(from);
    let in_results = group_by.is_some() && asks_of_group(columns, &sources, scope);
    if !in_where && !in_results && !from.joins[at + 1..].iter().any(asks) {
        return Ok(false);
    }
    let is_plain = |source: &Source| source.merged.is_empty() && !source.name.is_empty();
    let mut later = from.joins[at + 1..].iter();
    if !is_right || later.any(|j| keeps_right(j.operator)) || !sources.iter().all(is_plain) {
        return Err(refusals::RIGHT_JOIN_CONDITION.refuse(""));
    }
    turn_round(from, at);
    write_out_stars(columns, &sources);
    Ok(true)
}

/// What stood before the join stands behind it.
fn turn_round(from: &mut FromClause, at: usize) {
    let mut later = from.joins.split_off(at);
    let right = later.remove(0);
    let turned = FromClause {
        select: right.table,
        joins: Vec::new(),
    };
    let left = std::mem::replace(from, turned);
    let table = if left.joins.is_empty() {
        left.select
    } else {
        Box::new(SelectTable::Sub(left, None))
    };
    from.joins.push(JoinedSelectTable {
        operator: JoinOperator::TypedJoin(Some(JoinType::LEFT | JoinType::OUTER)),
        table,
        constraint: right.constraint,
    });
    from.joins.append(&mut later);
}

/// `*` keeps the order in which the tables were named.
pub(super) fn write_out_stars(columns: &mut Vec<ResultColumn>, sources: &[Source]) {
    let stars = sources
        .iter()
        .map(|source| ResultColumn::TableStar(Name::exact(source.name.clone())));
    let stars: Vec<ResultColumn> = stars.collect();
    let written = std::mem::take(columns)
        .into_iter()
        .flat_map(|column| match column {
            ResultColumn::Star => stars.clone(),
            other => vec![other],
        });
    *columns = written.collect();
}

/// True when a subquery among the results reads these sources, outside any aggregate.
fn asks_of_group(columns: &[ResultColumn], sources: &[Source], scope: &mut Scope<'_>) -> bool {
    scope.push(sources.to_vec());
    let asks = columns.iter().any(|column| {
        let ResultColumn::Expr(value, _) = column else {
            return false;
        };
        let mut value = (**value).clone();
        walk::each_mut(&mut value, Reach::Own, |part| {
            if calls_aggregate(part) {
                *part = Expr::Literal(Literal::Null);
            }
        });
        is_correlated(&value, scope)
    });
    scope.pop();
    asks
}

/// True when the condition of a join holds a subquery.
fn asks(join: &JoinedSelectTable) -> bool {
    walk::any_node(&join.constraint, Reach::Own, |node| {
        matches!(node, Node::Select(_))
    })
}

/// True when an expression holds a subquery that reads several tables.
fn joins_in_subquery(expr: &Expr) -> bool {
    let joins = |node| matches!(node, Node::From(clause) if !clause.joins.is_empty());
    walk::any_node(expr, Reach::Subqueries, joins)
}

/// Returns true if a subquery of a subquery has an OR, for which the engine may search several indexes.
fn has_or_in_nested_subquery(expr: &Expr) -> bool {
    let is_or = |part: &Expr| matches!(part, Expr::Binary(_, Operator::Or, _));
    let has_or = |select: &Select| walk::any(select, Reach::Subqueries, is_or);
    walk::any_node(expr, Reach::Own, |node| {
        let Node::Select(outer) = node else {
            return false;
        };
        walk::any_node(
            outer,
            Reach::Subqueries,
            |node| matches!(node, Node::Select(inner) if !std::ptr::eq(inner, outer) && has_or(inner)),
        )
    })
}
