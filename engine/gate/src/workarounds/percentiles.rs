//! `percentile(x, 95)` beside GROUP BY, or of an expression.
//!
//! For an aggregate that is not built in, the engine takes whatever lies behind the first argument for the second. So
//! both are packed into one. A trigger may only use what every release has, and gets `ORDER BY NULL`: that is slower,
//! but the sorted arguments lie side by side.

use tidegate_sql::builtins::PACK;
use turso_parser::ast::*;

use crate::calls::{call, is_percentile};
use crate::place::Place;

pub(super) fn is_suspect(expr: &Expr) -> bool {
    matches!(expr, Expr::FunctionCall { name, args, order_by, distinctness, .. }
        if args.len() == 2 && order_by.is_empty() && *distinctness != Some(Distinctness::Distinct) && is_percentile(name.as_str()))
}

/// Rewrites an expression.
pub(super) fn fix(expr: &mut Expr, place: Place) -> bool {
    let (true, Expr::FunctionCall { args, order_by, .. }) = (is_suspect(expr), expr) else {
        return false;
    };
    match place {
        Place::Statement => *args = vec![Box::new(call(PACK, args.drain(..).map(|arg| *arg)))],
        Place::Schema | Place::Stored => order_by.push(SortedColumn {
            expr: Box::new(Expr::Literal(Literal::Null)),
            order: None,
            nulls: None,
        }),
    }
    true
}
