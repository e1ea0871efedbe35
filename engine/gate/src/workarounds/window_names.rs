//! A column beside a window function, where several tables have one of that name.
//!
//! `SELECT name, at FROM (SELECT person.name, room.name AS room, rank() OVER (ORDER BY …) …)`: the engine makes the
//! rows of a window function within a subquery of its own, calls the column `person.name` there, and does not find
//! `name` any more. So it gets the name that it has in SQLite.
//!
//! With `PARTITION BY (a)`, the column `a` has no name at all there, and `SELECT *` around it leaves it out.

use turso_parser::ast::*;

use super::forms::{alias_of, bare, is_column};
use super::latest::{is_window, keep_name};
use super::scope::Scope;
use crate::walk::{self, Reach};

pub(super) fn is_enclosed_column(expr: &Expr) -> bool {
    matches!(expr, Expr::Parenthesized(_)) && is_column(bare(expr))
}

/// Rewrites a SELECT whose parts are rewritten.
pub(super) fn fix(core: &mut OneSelect, scope: &Scope<'_>) -> bool {
    if !walk::any(core, Reach::Own, is_window) {
        return false;
    }
    let encloses = walk::any(core, Reach::Own, is_enclosed_column);
    let OneSelect::Select { columns, .. } = core else {
        return false;
    };
    let may_lose = |expr: &Expr| {
        encloses && is_column(expr)
            || scope.sources().len() > 1 && matches!(expr, Expr::Qualified(..))
    };
    let mut changed = false;
    for column in columns {
        let is_at_risk = matches!(&*column, ResultColumn::Expr(expr, _) if may_lose(expr));
        if is_at_risk && alias_of(column).is_none() {
            keep_name(column);
            changed = true;
        }
    }
    changed
}
