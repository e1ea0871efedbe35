//! `a UNION ALL b ORDER BY … LIMIT n`: no arm can give more than its own first `n` rows, which an index may have ready.

use turso_parser::ast::*;

use super::flatten::has_twins;
use super::terms::{Own, result_meant, rows_needed, summarizes, value_at, values};
use crate::error::Result;
use crate::names;
use crate::types::Collation;
use crate::walk;
use crate::workarounds::latest::keep_name;
use crate::workarounds::scope::Scope;
use crate::workarounds::select_of;

pub(super) fn limit_arms(select: &mut Select, scope: &mut Scope<'_>) -> Result<bool> {
    let compounds = &select.body.compounds;
    let is_union_all = !compounds.is_empty()
        && compounds
            .iter()
            .all(|arm| arm.operator == CompoundOperator::UnionAll);
    // ORDER BY and LIMIT mean something else in a recursive table.
    let has_with = select.with.is_some() || scope.with_tables() > 0;
    let (Some(rows), true) = (
        select.limit.as_ref().and_then(rows_needed),
        is_union_all && !has_with,
    ) else {
        return Ok(false);
    };
    let Some(order) = positions(select) else {
        return Ok(false);
    };
    let mut is_worth_it = false;
    for core in walk::cores(&mut select.body) {
        let Some(sorted) = sorted_columns(core, &order, scope) else {
            return Ok(false);
        };
        is_worth_it |= sorted.first().is_some_and(|first| first.is_indexed(scope));
    }
    if !is_worth_it {
        return Ok(false);
    }
    for (term, at) in select.order_by.iter_mut().zip(&order) {
        *term.expr = Expr::Literal(Literal::Numeric((at + 1).to_string()));
    }
    let limit = select_of(&format!("SELECT 1 LIMIT {rows}"))?.limit;
    for core in walk::cores(&mut select.body) {
        let body = SelectBody {
            select: core.clone(),
            compounds: Vec::new(),
        };
        let arm = Select {
            with: None,
            body,
            order_by: select.order_by.clone(),
            limit: limit.clone(),
        };
        *core = select_of("SELECT * FROM (SELECT 1)")?.body.select;
        if let OneSelect::Select {
            from: Some(from), ..
        } = core
        {
            *from.select = SelectTable::Select {
                select: arm,
                alias: None,
                lateral: false,
            };
        }
    }
    Ok(true)
}

/// The position of each term of ORDER BY, where the first arm tells it.
fn positions(select: &Select) -> Option<Vec<usize>> {
    let OneSelect::Select { columns, .. } = &select.body.select else {
        return None;
    };
    let position = |term: &SortedColumn| {
        result_meant(&term.expr, columns).or_else(|| {
            let Expr::Id(name) = &*term.expr else {
                return None;
            };
            let is_it = |value: &Expr| matches!(value, Expr::Id(own) if names::same(own.as_str(), name.as_str()));
            values(columns).position(is_it)
        })
    };
    select.order_by.iter().map(position).collect()
}

/// The columns by which an arm is sorted, if they are plain and compare as BINARY, and the arm can be a subquery.
fn sorted_columns(core: &OneSelect, order: &[usize], scope: &mut Scope<'_>) -> Option<Vec<Own>> {
    let OneSelect::Select {
        columns,
        from: Some(from),
        group_by: None,
        ..
    } = core
    else {
        return None;
    };
    let mut named = columns.clone();
    named.iter_mut().for_each(keep_name);
    let names = named.iter().map(|column| match column {
        ResultColumn::Expr(_, Some(alias)) => Some(alias.name().as_str()),
        _ => None,
    });
    if has_twins(names.collect::<Option<Vec<_>>>()?.into_iter()) || values(columns).any(summarizes)
    {
        return None;
    }
    let sources = scope.sources_of(from);
    scope.push(sources);
    let sorted = order.iter().map(|at| {
        Own::of(value_at(columns, *at)?, scope).filter(|c| c.kind.collation == Collation::Binary)
    });
    let sorted = sorted.collect();
    scope.pop();
    sorted
}
