//! The first rows of one table in an order that no index gives in full.
//!
//! The first `n` rows by `a, b` have their `a` among the first `n` by `a` alone. A subquery finds that bound, by an index
//! if there is one, and only the rows within it are sorted. The same holds for the first groups by `a`.

use turso_parser::ast::*;

use super::names_used::{self, Meaning};
use super::terms::{
    Own, calls_volatile, conjuncts, contains, is_subquery, prepend_text, reads_indexed,
    rows_needed, summarizes, values,
};
use crate::error::Result;
use crate::types::Collation;
use crate::workarounds::forms::is_extreme;
use crate::workarounds::latest::is_window;
use crate::workarounds::scope::Scope;

/// Without an index, rows with fewer columns are sorted about as fast as the bound is found.
const WIDE_ROW: usize = 4;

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
    let column = sorted(first).filter(|column| column.kind.collation == Collation::Binary)?;
    let table = column.table.as_deref().filter(|_| {
        from.joins.is_empty() && matches!(*from.select, SelectTable::Table(_, _, None))
    })?;
    let terms = || values(columns).chain(order_by.iter().map(|term| &*term.expr));
    // The condition runs twice, and another index may serve it better.
    let is_costly = |term: &&Expr| {
        reads_indexed(term, scope)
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
            (is_by_it && column.is_indexed(scope) && terms().any(|term| contains(term, picks)))
                .then(|| format!(" GROUP BY {name}"))?
        }
        None if !terms().any(|term| contains(term, summarizes)) => {
            let all: Option<Vec<Own>> = order_by.iter().map(sorted).collect();
            let is_one_way = order_by
                .iter()
                .all(|term| descends(term) == descends(first));
            let is_given = is_one_way
                && all.is_some_and(|all| {
                    let names: Vec<&str> = all.iter().map(|column| column.name.as_str()).collect();
                    scope.facts.is_ordered_by(table, &names)
                });
            (!is_given && !scope.facts.table(table)?.is_row_id(&column.name)).then(String::new)?
        }
        _ => return None,
    };
    let (extreme, within, beyond) = if descends(first) {
        ("min", ">=", "<")
    } else {
        ("max", "<=", ">")
    };
    let order = SortedColumn {
        expr: Box::new(Expr::Literal(Literal::Numeric("1".into()))),
        ..first.clone()
    };
    let filter = where_clause
        .as_ref()
        .map(|filter| format!(" WHERE {filter}"))
        .unwrap_or_default();
    let rows = rows_needed(limit)?;
    let last = format!(
        "(SELECT {extreme}(\"~\") FROM (SELECT {name} AS \"~\" FROM {from}{filter}{group} ORDER BY {order} LIMIT {rows}))"
    );
    if column.is_indexed(scope) {
        return scope
            .facts
            .is_not_null(table, &column.name)
            .then(|| format!("{name} {within} {last}"));
    }
    let is_wide = columns.len() >= WIDE_ROW
        || values(columns).count() < columns.len()
        || values(columns).any(|value| contains(value, is_subquery));
    // Rows with NULL stay, wherever they sort.
    (is_wide && where_clause.is_none()).then(|| format!("({name} {beyond} {last}) IS NOT TRUE"))
}

fn descends(term: &SortedColumn) -> bool {
    term.order == Some(SortOrder::Desc)
}
