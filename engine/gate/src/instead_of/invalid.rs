//! What is invalid in a write to a view, and would pass in the SELECT that stands for it.

use turso_parser::ast::*;

use crate::error::{Error, Result};
use crate::names;
use crate::walk::{self, Node, Reach};
use crate::workarounds::aggregates::calls_aggregate;
use crate::workarounds::latest::is_window;

/// An assigned value cannot aggregate the rows of the view, which is called `row`.
pub(super) fn check_value(value: &Expr, row: &str) -> Result<()> {
    let has_from = walk::any_node(value, Reach::Subqueries, |node| {
        matches!(node, Node::From(_))
    });
    let is_own = |expr: &Expr| match expr {
        Expr::Qualified(table, _) => names::same(table.as_str(), row),
        Expr::Id(_) => !has_from,
        _ => false,
    };
    let is_other = |e: &Expr| matches!(e, Expr::Id(_) | Expr::Qualified(..)) && !is_own(e);
    // In a subquery, an aggregate belongs to the innermost SELECT whose columns it reads.
    let is_outer = |e: &Expr| {
        calls_aggregate(e)
            && walk::any(e, Reach::Own, is_own)
            && !walk::any(e, Reach::Subqueries, is_other)
    };
    let is_hidden = walk::any_node(value, Reach::Subqueries, |node| match node {
        Node::Source(
            SelectTable::Table(table, alias, _) | SelectTable::TableCall(table, _, alias),
        ) => names::same(alias.as_ref().map_or(&table.name, As::name).as_str(), row),
        Node::Source(_) => true,
        _ => false,
    });
    let is_misused = walk::any(value, Reach::Own, |e| calls_aggregate(e) || is_window(e))
        || !is_hidden && walk::any(value, Reach::Subqueries, is_outer);
    match is_misused {
        true => Err(Error::sql(format!(
            "misuse of aggregate or window function: {value}"
        ))),
        false => Ok(()),
    }
}

/// A view has no index.
pub(super) fn check_index(statement: &Stmt) -> Result<()> {
    if let Stmt::Update(Update { indexed, .. }) | Stmt::Delete { indexed, .. } = statement
        && let Some(Indexed::IndexedBy(index)) = indexed
    {
        return Err(Error::sql(format!("no such index: {}", index.as_str())));
    }
    Ok(())
}
