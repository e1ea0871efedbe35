//! A LIMIT or OFFSET of a compound that is not a number. The engine takes a subquery there for a datatype mismatch. It
//! computes any other expression only once, so a correlated subquery goes on counting where its last run has stopped.
//! The compound moves into a FROM clause, and leaves its LIMIT outside.

use turso_parser::ast::*;

use super::compound_values::put_in_from;
use super::scope::Scope;
use super::select_of;
use crate::error::{Error, Result};
use crate::walk::{self, Node, Reach};
use crate::weights::count_copy;

pub(super) fn is_suspect(select: &Select) -> bool {
    let is_computed =
        |limit: &Limit| !is_number(&limit.expr) || !limit.offset.as_deref().is_none_or(is_number);
    !select.body.compounds.is_empty() && select.limit.as_ref().is_some_and(is_computed)
}

/// A negative number is computed too, but it means the same in every run.
fn is_number(expr: &Expr) -> bool {
    match expr {
        Expr::Unary(UnaryOperator::Negative, inner) => {
            matches!(**inner, Expr::Literal(Literal::Numeric(_)))
        }
        _ => matches!(expr, Expr::Literal(Literal::Numeric(_))),
    }
}

/// True for the compound that defines a recursive WITH table.
pub(super) fn is_recursive(select: &Select, scope: &mut Scope<'_>) -> bool {
    let is_itself = |node: Node<'_>| matches!(node, Node::Source(SelectTable::Table(name, ..)) if scope.is_recursive(name.name.as_str()));
    walk::any_node(select, Reach::Own, is_itself)
}

/// Rewrites such a compound behind IN, which takes its types from the last SELECT. A copy of that one gives no rows.
pub(super) fn fix_in(expr: &mut Expr, copied: &mut usize) -> Result<bool> {
    let Expr::InSelect { rhs, .. } = expr else {
        return Ok(false);
    };
    let Some(last) = rhs.body.compounds.last().filter(|_| is_suspect(rhs)) else {
        return Ok(false);
    };
    let last = last.select.to_string();
    count_copy(copied, last.len())?;
    let with = rhs.with.take();
    **rhs = select_of(&format!(
        "SELECT * FROM ({rhs}) UNION ALL SELECT * FROM ({last}) WHERE 0"
    ))?;
    rhs.with = with;
    Ok(true)
}

/// Rewrites a SELECT, before its parts.
pub(super) fn fix(select: &mut Select, scope: &mut Scope<'_>) -> Result<bool> {
    if !is_suspect(select) {
        return Ok(false);
    }
    let is_recursive = is_recursive(select, scope);
    if !walk::has_select(&select.limit) && (is_recursive || scope.depth() == 0) {
        return Ok(false);
    }
    if is_recursive {
        let message = "the LIMIT of a recursive WITH table cannot have a subquery; put it on the SELECT that reads the table";
        return Err(Error::sql(message));
    }
    let outside = (select.with.take(), select.limit.take());
    put_in_from(select, "*")?;
    (select.with, select.limit) = outside;
    Ok(true)
}
