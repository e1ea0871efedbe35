//! `SELECT coalesce(max(id), 0) + 1 FROM t`, and `min` beside `max`. The engine reads one end of an index only for a
//! SELECT of the bare aggregate, so each becomes such a subquery.

use turso_parser::ast::*;

use super::terms::{
    Own, calls_volatile, conjuncts, contains, is_subquery, prepend_text, result_meant, summarizes,
    values,
};
use crate::error::Result;
use crate::index_shapes::keyed_column;
use crate::names;
use crate::schema_facts::key;
use crate::types::Affinity;
use crate::walk::{self, Visitor};
use crate::workarounds::aggregates::calls_aggregate;
use crate::workarounds::expr_of;
use crate::workarounds::forms::is_extreme;
use crate::workarounds::latest::{is_window, keep_name};
use crate::workarounds::parsed::clause;
use crate::workarounds::scope::Scope;

pub(super) fn apply(
    core: &mut OneSelect,
    order_by: &[SortedColumn],
    scope: &mut Scope<'_>,
) -> Result<bool> {
    let OneSelect::Select {
        columns,
        from: Some(from),
        where_clause,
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
    let is_alias =
        |part: &Expr| matches!(part, Expr::Id(_)) && result_meant(part, columns).is_some();
    if is_bare
        || !is_table
        || !order_by.is_empty()
        || values(columns).count() < columns.len()
        || !values(columns).all(is_plain)
        || !values(columns).any(summarizes)
        || !where_clause
            .as_deref()
            .is_none_or(|it| is_plain(it) && !contains(it, is_alias))
    {
        return Ok(false);
    }
    let table = format!("{from} {}", clause("WHERE", where_clause.as_ref()));
    let mut results = columns.clone();
    results.iter_mut().for_each(keep_name);
    let sources = scope.sources_of(from);
    scope.push(sources);
    let mut split = Split {
        equal: equal_columns(where_clause, scope),
        scope,
        table,
        is_complete: true,
    };
    walk::columns(&mut results, &mut split)?;
    let is_complete = split.is_complete;
    scope.pop();
    if let (
        OneSelect::Select {
            columns,
            from,
            where_clause,
            ..
        },
        true,
    ) = (core, is_complete)
    {
        (*columns, *from, *where_clause) = (results, None, None);
    }
    Ok(is_complete)
}

/// NULL sorts first, and the engine passes over each one for a `min` behind an equality. So the other values get a bound.
pub(super) fn skip_nulls(core: &mut OneSelect, scope: &Scope<'_>) -> Result<bool> {
    let OneSelect::Select {
        columns,
        where_clause,
        group_by: None,
        ..
    } = core
    else {
        return Ok(false);
    };
    let [ResultColumn::Expr(value, _)] = columns.as_slice() else {
        return Ok(false);
    };
    let Expr::FunctionCall {
        name,
        args,
        filter_over,
        ..
    } = &**value
    else {
        return Ok(false);
    };
    let is_min =
        names::same(name.as_str(), "min") && args.len() == 1 && filter_over.over_clause.is_none();
    let column = args
        .first()
        .and_then(|it| Own::of(it, scope))
        .filter(|_| is_min && scope.sources().len() == 1);
    let Some((table, column)) = column
        .as_ref()
        .and_then(|it| Some((it.table.as_deref()?, it)))
    else {
        return Ok(false);
    };
    let equal = equal_columns(where_clause, scope);
    // Another bound of the column would be the better one.
    if equal.len() != conjuncts(where_clause).len()
        || column.is_indexed(scope)
        || scope.facts.is_not_null(table, &column.name)
        || !scope.facts.is_ordered_behind(table, &equal, &column.name)
    {
        return Ok(false);
    }
    let least = if column.kind.affinity == Affinity::Text {
        "''"
    } else {
        "-9e999"
    };
    prepend_text(where_clause, &format!("{} >= {least}", column.text(scope))).map(|()| true)
}

/// Returns the folded name of the column of each term that sets a column or its key equal to something.
fn equal_columns(filter: &Option<Box<Expr>>, scope: &Scope<'_>) -> Vec<String> {
    let column = |side: &Expr| Own::of(keyed_column(side).map_or(side, |it| it.0), scope);
    let columns = conjuncts(filter).into_iter().filter_map(|term| match term {
        Expr::Binary(left, Operator::Equals, right) => column(left).or_else(|| column(right)),
        _ => None,
    });
    columns.map(|it| key(&it.name)).collect()
}

struct Split<'a, 'f> {
    scope: &'a Scope<'f>,
    /// The FROM clause, with WHERE.
    table: String,
    /// The folded names of the columns that WHERE sets equal to something.
    equal: Vec<String>,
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
            && Own::of(&args[0], self.scope).is_some_and(|column| {
                let facts = self.scope.facts;
                (column.table)
                    .is_some_and(|it| facts.is_ordered_behind(&it, &self.equal, &column.name))
            })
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
