//! `SELECT coalesce(max(id), 0) + 1 FROM t`, and `min` beside `max`. The engine reads one end of an index only for a
//! SELECT of the bare aggregate, so each becomes such a subquery.

use turso_parser::ast::*;

use super::terms::{Own, calls_volatile, contains, is_subquery, summarizes, values};
use crate::error::Result;
use crate::walk::{self, Visitor};
use crate::workarounds::aggregates::calls_aggregate;
use crate::workarounds::expr_of;
use crate::workarounds::forms::is_extreme;
use crate::workarounds::latest::{is_window, keep_name};
use crate::workarounds::scope::Scope;

pub(super) fn apply(
    core: &mut OneSelect,
    order_by: &[SortedColumn],
    scope: &mut Scope<'_>,
) -> Result<bool> {
    let OneSelect::Select {
        columns,
        from: Some(from),
        where_clause: None,
        group_by: None,
        ..
    } = &*core
    else {
        return Ok(false);
    };
    let is_bare =
        matches!(columns.as_slice(), [ResultColumn::Expr(value, _)] if calls_aggregate(value));
    let is_table = from.joins.is_empty() && matches!(*from.select, SelectTable::Table(..));
    let is_plain = |value: &Expr| {
        !contains(value, |part| {
            is_subquery(part) || is_window(part) || calls_volatile(part)
        })
    };
    if is_bare
        || !is_table
        || !order_by.is_empty()
        || values(columns).count() < columns.len()
        || !values(columns).all(is_plain)
        || !values(columns).any(summarizes)
    {
        return Ok(false);
    }
    let (mut results, table) = (columns.clone(), from.to_string());
    results.iter_mut().for_each(keep_name);
    let sources = scope.sources_of(from);
    scope.push(sources);
    let mut split = Split {
        scope,
        table,
        is_complete: true,
    };
    walk::columns(&mut results, &mut split)?;
    let is_complete = split.is_complete;
    scope.pop();
    if let (OneSelect::Select { columns, from, .. }, true) = (core, is_complete) {
        (*columns, *from) = (results, None);
    }
    Ok(is_complete)
}

struct Split<'a, 'f> {
    scope: &'a Scope<'f>,
    table: String,
    /// No column and no other aggregate is left.
    is_complete: bool,
}

impl Visitor for Split<'_, '_> {
    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        if let Expr::FunctionCall {
            name,
            args,
            filter_over,
            ..
        } = &*expr
            && is_extreme(name, args.len())
            && filter_over.filter_clause.is_none()
            && Own::of(&args[0], self.scope).is_some_and(|column| column.is_indexed(self.scope))
        {
            *expr = expr_of(&format!("(SELECT {expr} FROM {})", self.table))?;
            return Ok(());
        }
        let is_name = matches!(
            expr,
            Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..)
        );
        self.is_complete &= !is_name && !calls_aggregate(expr);
        walk::parts(expr, self)
    }
}
