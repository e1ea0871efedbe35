//! The first rows of one table in an order of which an index gives only the first term.
//!
//! The first `n` rows by `a, b` have their `a` among the first `n` by `a` alone. A subquery finds that bound by the
//! index, and only the rows within it are sorted. The same holds for the first groups by `a`.
//! No range holds NULL, so where `a` can be NULL the rows are listed by their row ids.

use turso_parser::ast::*;

use super::names_used::{self, Meaning};
use super::terms::{
    Own, calls_volatile, conjuncts, contains, descends, is_subquery, nulls_lead, prepend_text,
    reads_indexed, row_id_of, rows_needed, summarizes, values,
};
use crate::error::Result;
use crate::types::Collation;
use crate::workarounds::forms::is_extreme;
use crate::workarounds::latest::is_window;
use crate::workarounds::scope::Scope;

pub(super) fn apply(
    core: &mut OneSelect,
    order_by: &[SortedColumn],
    limit: Option<&Limit>,
    scope: &mut Scope<'_>,
) -> Result<bool> {
    let Some(bound) = limit.and_then(|limit| bound(core, order_by, limit, scope)) else {
        return Ok(false);
    };
    // The copy of WHERE sees no aliases.
    let is_column = &mut |_: &mut Expr, meaning: Meaning<'_>| !matches!(meaning, Meaning::Alias(_));
    let (true, OneSelect::Select { where_clause, .. }) =
        (names_used::visit(core, &mut [], scope, is_column)?, core)
    else {
        return Ok(false);
    };
    prepend_text(where_clause, &bound).map(|()| true)
}

fn bound(
    core: &OneSelect,
    order_by: &[SortedColumn],
    limit: &Limit,
    scope: &Scope<'_>,
) -> Option<String> {
    let OneSelect::Select {
        distinctness: None,
        columns,
        from: Some(from),
        where_clause,
        group_by,
        ..
    } = core
    else {
        return None;
    };
    let sorted = |term: &SortedColumn| Own::sorted(&term.expr, columns, scope);
    let first = order_by.first()?;
    let column = sorted(first)
        .filter(|it| it.kind.collation == Collation::Binary && it.is_indexed(scope))?;
    let table = column.table.as_deref().filter(|_| {
        from.joins.is_empty() && matches!(*from.select, SelectTable::Table(_, _, None))
    })?;
    let terms = || values(columns).chain(order_by.iter().map(|term| &*term.expr));
    let excludes_nulls = |term: &Expr| {
        matches!(term, Expr::Binary(left, Operator::IsNot, right)
            if matches!(**right, Expr::Literal(Literal::Null)) && Own::of(left, scope).as_ref() == Some(&column))
    };
    let has_nulls = !scope.facts.is_not_null(table, &column.name)
        && !conjuncts(where_clause).into_iter().any(excludes_nulls);
    // The condition runs twice, and another index may serve it better.
    let is_costly = |term: &&Expr| {
        reads_indexed(term, scope) && !excludes_nulls(term)
            || contains(term, |part| is_subquery(part) || calls_volatile(part))
    };
    let is_unlimited = matches!(*limit.expr, Expr::Unary(UnaryOperator::Negative, _));
    if is_unlimited
        || conjuncts(where_clause).iter().any(is_costly)
        || terms().any(|term| contains(term, is_window))
    {
        return None;
    }
    let name = column.text(scope);
    let group = match group_by {
        // Other aggregates stop at the LIMIT by themselves.
        Some(GroupBy {
            exprs,
            having: None,
        }) => {
            let picks = |part: &Expr| matches!(part, Expr::FunctionCall { name, args, .. } if is_extreme(name, args.len()));
            let is_by_it = matches!(exprs.as_slice(), [term] if Own::of(term, scope).as_ref() == Some(&column));
            (is_by_it && terms().any(|term| contains(term, picks)))
                .then(|| format!(" GROUP BY {name}"))?
        }
        None if !terms().any(|term| contains(term, summarizes)) => {
            let all: Option<Vec<Own>> = order_by.iter().map(sorted).collect();
            let is_one_way = order_by
                .iter()
                .all(|term| descends(term) == descends(first));
            let moves_nulls = has_nulls && nulls_lead(first) == descends(first);
            let is_given = is_one_way
                && !moves_nulls
                && all.is_some_and(|all| {
                    let names: Vec<&str> = all.iter().map(|column| column.name.as_str()).collect();
                    scope.facts.is_ordered_by(table, &names)
                });
            (!is_given && !scope.facts.table(table)?.is_row_id(&column.name)).then(String::new)?
        }
        _ => return None,
    };
    let rows = rows_needed(limit)?;
    if has_nulls {
        // With a condition, or for each row of an outer query, the list could cost more than the sort.
        let is_whole = where_clause.is_none() && group_by.is_none() && scope.depth() == 1;
        let (_, row_id) = row_id_of(scope).filter(|_| is_whole)?;
        return Some(with_nulls(&name, &row_id, from, first, &rows));
    }
    let (extreme, within) = if descends(first) {
        ("min", ">=")
    } else {
        ("max", "<=")
    };
    let order = SortedColumn {
        expr: Box::new(Expr::Literal(Literal::Numeric("1".into()))),
        ..first.clone()
    };
    let filter = where_clause
        .as_ref()
        .map(|filter| format!(" WHERE {filter}"))
        .unwrap_or_default();
    let last = format!(
        "(SELECT {extreme}(\"~\") FROM (SELECT {name} AS \"~\" FROM {from}{filter}{group} ORDER BY {order} LIMIT {rows}))"
    );
    Some(format!("{name} {within} {last}"))
}

/// A condition for the rows within the first values, and for those with NULL if they lead or the values are too few.
fn with_nulls(
    name: &str,
    row_id: &str,
    from: &FromClause,
    first: &SortedColumn,
    rows: &str,
) -> String {
    let (extreme, within, order) = match descends(first) {
        true => ("min", ">=", "DESC"),
        false => ("max", "<=", "ASC"),
    };
    let page = |order: &str| {
        format!(
            "(SELECT {name} AS \"~\" FROM {from} WHERE {name} IS NOT NULL ORDER BY 1 {order} LIMIT {rows}) AS \"~first\""
        )
    };
    let nulls = match nulls_lead(first) {
        true => format!("{from} WHERE"),
        false => format!(
            "(SELECT count(*) AS \"~count\" FROM {}) AS \"~page\" CROSS JOIN {from} WHERE \"~count\" <> ({rows}) + 0 AND",
            page("DESC")
        ),
    };
    format!(
        "{row_id} IN (SELECT {row_id} FROM {from} WHERE {name} {within} (SELECT {extreme}(\"~\") FROM {}) \
         UNION ALL SELECT {row_id} FROM {nulls} {name} IS NULL)",
        page(order)
    )
}
