//! A BETWEEN of constants in ON, as in `a LEFT JOIN b ON b.open = (?1 BETWEEN 8 AND 17)`.
//!
//! The engine makes a partial index for such a join. It spells out BETWEEN in the condition of that index but not in ON,
//! does not recognize the condition again, and panics. It leaves a term with a function call out of the index.

use turso_parser::ast::*;

use super::forms::is_column;
use crate::calls::call;
use crate::error::Result;
use crate::walk::{self, Reach, Visitor};

pub(super) fn is_suspect(clause: &FromClause) -> bool {
    clause.joins.iter().any(|join| {
        matches!(&join.constraint, Some(JoinConstraint::On(on)) if walk::any(&**on, Reach::Own, is_constant_range))
    })
}

/// Passes each such BETWEEN through `ifnull`.
pub(super) fn fix(clause: &mut FromClause) -> Result<bool> {
    let is_changed = is_suspect(clause);
    if is_changed {
        walk::join_conditions(clause).try_for_each(|on| walk::expr(on, &mut Ranges))?;
    }
    Ok(is_changed)
}

fn is_constant_range(expr: &Expr) -> bool {
    matches!(expr, Expr::Between { .. }) && !walk::any(expr, Reach::Own, is_column)
}

struct Ranges;

impl Visitor for Ranges {
    fn leave_expr(&mut self, expr: &mut Expr) -> Result<()> {
        if is_constant_range(expr) {
            *expr = call(
                "ifnull",
                [std::mem::take(expr), Expr::Literal(Literal::Null)],
            );
        }
        Ok(())
    }

    fn select(&mut self, _: &mut Select) -> Result<()> {
        Ok(())
    }
}
