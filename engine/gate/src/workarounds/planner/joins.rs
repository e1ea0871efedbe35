//! Two guesses about joins that the engine makes without statistics, and SQLite does not.

use turso_parser::ast::*;

use super::terms::{
    Own, comparison, conjuncts, contains, has_type, is_constant, is_plain_join, is_subquery,
    operands, prepend, reads_indexed, summarizes, unbracketed, values,
};
use crate::walk;
use crate::workarounds::scope::{Scope, Source};

/// The engine scans a child table to look its parents up by row id, even if an index has the few parents in a range.
/// Where that range is the only indexed condition and indexes lead from it to every other table, the order is fixed.
pub(super) fn start_at_range(core: &mut OneSelect, is_limited: bool, scope: &Scope<'_>) -> bool {
    let OneSelect::Select {
        columns,
        from: Some(from),
        where_clause,
        group_by,
        ..
    } = core
    else {
        return false;
    };
    let is_inner = |join: &JoinedSelectTable| {
        is_plain_join(join) && !has_type(join, JoinType::LEFT | JoinType::CROSS)
    };
    // With a LIMIT, an index that gives the order may be better.
    let stops_early = is_limited && group_by.is_none();
    let are_tables = walk::sources(from)
        .all(|source| matches!(source, SelectTable::Table(_, _, None)))
        && scope.sources().iter().all(|source| source.table.is_some());
    if from.joins.is_empty()
        || stops_early
        || !are_tables
        || !from.joins.iter().all(is_inner)
        || super::flatten::has_twins(scope.sources().iter().map(|s| s.name.as_str()))
    {
        return false;
    }
    let mut conditions: Vec<Expr> = walk::join_conditions(from)
        .map(|on| (**on).clone())
        .collect();
    let terms = conditions
        .iter()
        .flat_map(|on| operands(on, Operator::And))
        .chain(conjuncts(where_clause));
    let Some(order) = order_from_range(&terms.collect::<Vec<_>>(), scope) else {
        return false;
    };
    // A star lists the tables in their order.
    split_stars(columns, scope);
    let tables: Vec<SelectTable> = walk::sources(from).map(|source| source.clone()).collect();
    *from.select = tables[order[0]].clone();
    for (join, at) in from.joins.iter_mut().zip(&order[1..]) {
        *join = JoinedSelectTable {
            operator: JoinOperator::TypedJoin(Some(JoinType::INNER | JoinType::CROSS)),
            table: Box::new(tables[*at].clone()),
            constraint: None,
        };
    }
    while let Some(on) = conditions.pop() {
        prepend(where_clause, on);
    }
    true
}

fn split_stars(columns: &mut Vec<ResultColumn>, scope: &Scope<'_>) {
    let of_table = |source: &Source| ResultColumn::TableStar(Name::exact(source.name.clone()));
    let named = std::mem::take(columns)
        .into_iter()
        .flat_map(|column| match column {
            ResultColumn::Star => scope.sources().iter().map(of_table).collect(),
            other => vec![other],
        });
    *columns = named.collect();
}

fn order_from_range(terms: &[&Expr], scope: &Scope<'_>) -> Option<Vec<usize>> {
    let mut start = None;
    // An index of the second source is searched by a column of the first.
    let mut links = Vec::new();
    for term in terms {
        let compared = comparison(term, scope);
        if let Some((left, Operator::Equals, right)) = &compared
            && let Some(right) = Own::of(right, scope).filter(|right| right.kind == left.kind)
        {
            links.extend(
                right
                    .is_indexed(scope)
                    .then_some((left.source, right.source)),
            );
            links.extend(
                left.is_indexed(scope)
                    .then_some((right.source, left.source)),
            );
        } else if let Some(column) = ranged(term, scope).filter(|column| column.is_indexed(scope)) {
            (*start.get_or_insert(column.source) == column.source).then_some(())?;
        } else if reads_indexed(term, scope) || contains(term, is_subquery) {
            return None;
        }
    }
    let mut order = vec![start?];
    while order.len() < scope.sources().len() {
        let next = links
            .iter()
            .filter(|(from, to)| order.contains(from) && !order.contains(to));
        order.push(next.map(|(_, to)| *to).min()?);
    }
    Some(order)
}

fn ranged(term: &Expr, scope: &Scope<'_>) -> Option<Own> {
    match unbracketed(term) {
        Expr::Between {
            lhs,
            not: false,
            start,
            end,
        } if is_constant(start) && is_constant(end) => Own::of(lhs, scope),
        _ => comparison(term, scope)
            .filter(|(_, operator, value)| *operator != Operator::Equals && is_constant(value))
            .map(|(column, ..)| column),
    }
}

/// For `(SELECT avg(x) FROM t WHERE t.k = outer.k)` the engine may group all of `t` first. Where an index has the rows of
/// one key, a `+` keeps it a subquery. That changes no comparison of two columns of one type.
pub(super) fn keep_correlated(core: &mut OneSelect, scope: &Scope<'_>) -> bool {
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
