//! `id = 5 AND id [NOT] IN (SELECT x FROM t)`. The engine copies all of `x`, where SQLite searches its index. Only
//! the rows with that value or with NULL can decide the test, so the subquery is restricted to them.

use turso_parser::ast::*;

use super::terms::{Own, conjuncts_mut, equalities, prepend_text};
use crate::error::Result;
use crate::workarounds::scope::Scope;

pub(super) fn apply(filter: &mut Option<Box<Expr>>, scope: &mut Scope<'_>) -> Result<bool> {
    // A column that USING merges can have the type of either table.
    if scope.sources().iter().any(|it| !it.merged.is_empty()) {
        return Ok(false);
    }
    let known = equalities(filter, scope);
    let mut changed = false;
    for term in filter.as_deref_mut().map(conjuncts_mut).unwrap_or_default() {
        if let Expr::InSelect { lhs, not, rhs } = term
            && let Some(column) = Own::of(lhs, scope).filter(|it| it.is_stored_exactly(scope))
            && let Some((_, value)) = known.iter().find(|(other, _)| *other == column)
            && let Some(name) = whole_column(rhs, &column, scope)
            && let OneSelect::Select { where_clause, .. } = &mut rhs.body.select
        {
            let condition = match *not {
                true => format!("{name} = ({value}) OR {name} IS NULL"),
                false => format!("{name} = ({value})"),
            };
            prepend_text(where_clause, &condition)?;
            changed = true;
        }
    }
    Ok(changed)
}

/// The indexed column of which a query returns all values, if it compares as `like` does.
fn whole_column(query: &Select, like: &Own, scope: &mut Scope<'_>) -> Option<String> {
    let OneSelect::Select {
        columns,
        from: Some(from),
        where_clause: None,
        group_by: None,
        ..
    } = &query.body.select
    else {
        return None;
    };
    let [ResultColumn::Expr(value, _)] = columns.as_slice() else {
        return None;
    };
    if query.with.is_some()
        || query.limit.is_some()
        || !query.order_by.is_empty()
        || !query.body.compounds.is_empty()
        || !from.joins.is_empty()
        || !matches!(*from.select, SelectTable::Table(_, _, None))
    {
        return None;
    }
    let sources = scope.sources_of(from);
    scope.push(sources);
    let name = Own::of(value, scope)
        .filter(|it| it.kind == like.kind && it.is_indexed(scope) && it.is_stored_exactly(scope))
        .map(|it| it.text(scope));
    scope.pop();
    name
}
