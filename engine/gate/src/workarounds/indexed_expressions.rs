//! A join beside an expression that has an index.
//!
//! `FROM person JOIN invite ON invite.email = lower(person.email)`, with an index on `lower(email)`: where
//! the engine joins by hash, it reads the expression from an index that stands somewhere else, and finds no
//! row. Among the results, such an expression is NULL. So the engine is kept from joining by hash.

use turso_parser::ast::*;

use super::forms::is_column;
use super::moved_indexes;
use super::no_hash_join::{add, guard_of};
use super::scope::Scope;
use crate::error::Result;
use crate::names;
use crate::walk::{self, Reach};

/// Rewrites a SELECT whose parts are rewritten.
pub(super) fn fix(
    core: &mut OneSelect,
    order_by: &[SortedColumn],
    scope: &Scope<'_>,
) -> Result<bool> {
    // The engine turns EXISTS and IN into joins.
    let is_join = matches!(core, OneSelect::Select { from: Some(from), where_clause, .. }
        if !from.joins.is_empty() || walk::has_select(where_clause));
    if !is_join || !moved_indexes::has_indexed_expression(core, order_by, scope) {
        return Ok(false);
    }
    let guard = guard_of(scope, |table| scope.facts.has_expression_index(table));
    match (core, guard) {
        (OneSelect::Select { where_clause, .. }, Some(guard)) => add(where_clause, &guard),
        _ => Ok(false),
    }
}

/// True when an index may have this expression or a part of it. The engine uses one only for the very expression.
pub(super) fn may_be_indexed(expr: &Expr, scope: &Scope<'_>) -> bool {
    let facts = scope.facts;
    walk::any(expr, Reach::Own, |part| match scope.column(part) {
        Some(found) => {
            let table = scope.source_of(&found).and_then(|it| it.table.as_deref());
            let mut inputs = table.into_iter().flat_map(|it| facts.computed_from(it));
            inputs.any(|input| names::same(input, &found.column.name))
        }
        // An alias, or a column in the target of an upsert.
        None => {
            is_column(part)
                && facts
                    .indexes
                    .values()
                    .any(|it| !it.computed_from.is_empty())
        }
    })
}
