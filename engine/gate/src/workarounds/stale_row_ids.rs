//! The row id of a table that a LEFT JOIN searches through several indexes.
//!
//! `SELECT t.rowid FROM a JOIN b USING (x) LEFT JOIN t ON t.p = a.p OR t.q = a.q`: the search keeps the row id in a
//! register, which a row of NULLs does not clear. The engine reads that register only in a query with a hash join, and
//! only for the names of the row id, not for an INTEGER PRIMARY KEY. So a true subquery prevents the hash join.

use turso_parser::ast::*;

use super::left_joins::is_left;
use super::no_hash_join::{add, guard_of};
use super::scope::Scope;
use crate::error::Result;
use crate::names;
use crate::walk::{self, Reach};

/// Returns true if the expression names a row id as such.
pub(super) fn is_suspect(expr: &Expr) -> bool {
    matches!(expr, Expr::Id(name) | Expr::Qualified(_, name) | Expr::DoublyQualified(_, _, name)
        if names::is_rowid_alias(name.as_str()))
}

/// Rewrites a SELECT whose parts are rewritten.
pub(super) fn fix(
    core: &mut OneSelect,
    order_by: &[SortedColumn],
    scope: &Scope<'_>,
) -> Result<bool> {
    let reads_row_id = walk::any(&*core, Reach::Subqueries, is_suspect)
        || walk::any(order_by, Reach::Subqueries, is_suspect);
    let OneSelect::Select {
        from: Some(from),
        where_clause,
        ..
    } = core
    else {
        return Ok(false);
    };
    if !reads_row_id || from.joins.len() < 2 || !from.joins.iter().any(has_alternatives) {
        return Ok(false);
    }
    guard_of(scope, |_| true).map_or(Ok(false), |guard| add(where_clause, &guard))
}

fn has_alternatives(join: &JoinedSelectTable) -> bool {
    let is_or = |expr: &Expr| matches!(expr, Expr::Binary(_, Operator::Or, _));
    is_left(join)
        && matches!(&join.constraint, Some(JoinConstraint::On(on)) if walk::any(on, Reach::Own, is_or))
}
