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
    let is_join = matches!(core, OneSelect::Select { from: Some(from), where_clause, .. }
        if joins(!from.joins.is_empty(), where_clause));
    let is_needed = is_join && moved_indexes::has_indexed_expression(core, order_by, scope);
    match core {
        OneSelect::Select { where_clause, .. } if is_needed => guard(where_clause, scope),
        _ => Ok(false),
    }
}

/// Rewrites an UPDATE or a DELETE whose tables are the innermost ones of the scope.
pub(super) fn fix_write(statement: &mut Stmt, scope: &Scope<'_>) -> Result<bool> {
    let is_indexed = moved_indexes::is_in_write(&*statement, scope);
    let (has_from, condition) = match statement {
        Stmt::Update(update) => (update.from.is_some(), &mut update.where_clause),
        Stmt::Delete { where_clause, .. } => (false, where_clause),
        _ => return Ok(false),
    };
    Ok(is_indexed && joins(has_from, condition) && guard(condition, scope)?)
}

/// Rewrites such a statement of a trigger.
pub(super) fn fix_command(command: &mut TriggerCmd, scope: &Scope<'_>) -> Result<bool> {
    let is_indexed = moved_indexes::is_in_write(&*command, scope);
    let (has_from, condition) = match command {
        TriggerCmd::Update {
            from, where_clause, ..
        } => (from.is_some(), where_clause),
        TriggerCmd::Delete { where_clause, .. } => (false, where_clause),
        _ => return Ok(false),
    };
    Ok(is_indexed && joins(has_from, condition) && guard(condition, scope)?)
}

/// The engine also turns EXISTS and IN into joins.
fn joins(has_several_tables: bool, condition: &Option<Box<Expr>>) -> bool {
    has_several_tables || walk::has_select(condition)
}

fn guard(condition: &mut Option<Box<Expr>>, scope: &Scope<'_>) -> Result<bool> {
    let guard = guard_of(scope, |table| scope.facts.has_expression_index(table));
    guard.map_or(Ok(false), |guard| add(condition, &guard))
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
