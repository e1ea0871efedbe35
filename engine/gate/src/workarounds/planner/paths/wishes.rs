//! The order in which a SELECT wants its rows, and how many of them it needs.

use turso_parser::ast::*;

use super::bounds::Operand;
use crate::index_shapes::Key;
use crate::types::Collation;
use crate::workarounds::forms::{bare, is_extreme};
use crate::workarounds::latest::is_window;
use crate::workarounds::planner::terms::{
    contains, descends, nulls_lead, result_meant, rows_needed, summarizes, value_at, values,
};
use crate::workarounds::scope::Scope;

/// A LIMIT or an OFFSET that is a parameter is taken for this.
const PAGE_ROWS: f64 = 25.0;

#[derive(Default)]
pub(super) struct Wish {
    /// It is `None` unless an index of one source can give the order.
    pub order: Option<Order>,
    /// The rows are sorted unless an index gives that order.
    pub sorts: bool,
    /// Reading ends after so many rows, if they come in that order.
    pub rows: Option<f64>,
    /// The same number as SQL, if each row that is read is a row of the result.
    pub limit: Option<String>,
}

pub(super) struct Order {
    pub source: usize,
    /// Each key, and whether it descends. Groups can come in either direction.
    pub keys: Vec<(Key, Option<bool>)>,
    /// ORDER BY has no COLLATE.
    pub is_plain: bool,
}

impl Wish {
    pub fn of(
        core: &OneSelect,
        order_by: &[SortedColumn],
        limit: Option<&Limit>,
        scope: &Scope<'_>,
    ) -> Self {
        let OneSelect::Select {
            columns,
            group_by,
            distinctness,
            ..
        } = core
        else {
            return Self::default();
        };
        let key = |term: &Expr| {
            let meant = result_meant(term, columns).map_or(Some(term), |at| value_at(columns, at));
            key_of(meant?, scope)
        };
        let sorted = |term: &SortedColumn| {
            key(&term.expr)
                .filter(|_| nulls_lead(term) != descends(term))
                .zip(Some(Some(descends(term))))
        };
        let mut results = values(columns).chain(order_by.iter().map(|it| &*it.expr));
        let (keys, rows): (Vec<_>, _) = match (group_by, columns.as_slice()) {
            _ if values(columns).any(|it| contains(it, is_window)) => return Self::default(),
            (Some(group), _) if !group.exprs.is_empty() => {
                let mut pairs = order_by.iter().zip(&group.exprs);
                let stops = order_by.len() <= group.exprs.len()
                    && pairs.all(|(a, b)| key(&a.expr) == key(b));
                let keys = group.exprs.iter().map(|it| key(it).zip(Some(None)));
                (keys.collect(), limit.filter(|_| stops).and_then(rows_of))
            }
            (_, [ResultColumn::Expr(value, _)])
                if let Some(argument) =
                    extreme_of(value).filter(|_| scope.sources().len() == 1) =>
            {
                (vec![key_of(argument, scope).zip(Some(None))], Some(1.0))
            }
            _ if results.any(summarizes) => return Self::default(),
            _ => (
                order_by.iter().map(sorted).collect(),
                limit.and_then(rows_of),
            ),
        };
        let sorts = !keys.is_empty();
        let is_page =
            group_by.is_none() && distinctness.is_none() && !values(columns).any(summarizes);
        let limit = limit
            .filter(|_| is_page && rows.is_some())
            .and_then(rows_needed);
        let mut all = values(columns).chain(order_by.iter().map(|it| &*it.expr));
        let is_plain = !all.any(|it| contains(it, |it| matches!(it, Expr::Collate(..))));
        let keys: Option<Vec<((usize, Key), _)>> = keys.into_iter().collect();
        let order = keys.and_then(|keys| {
            let source = keys.first()?.0.0;
            let is_of_one = keys.iter().all(|it| it.0.0 == source);
            let keys = keys
                .into_iter()
                .map(|((_, key), descends)| (key, descends))
                .collect();
            is_of_one.then_some(Order {
                source,
                keys,
                is_plain,
            })
        });
        Self {
            order,
            sorts,
            rows,
            limit,
        }
    }
}

fn key_of(term: &Expr, scope: &Scope<'_>) -> Option<(usize, Key)> {
    let operand = Operand::of(bare(term), scope)?;
    let mut key = operand.key();
    if let Expr::Collate(_, name) = term {
        key.collation = Collation::of(name.as_str());
    }
    Some((operand.source, key))
}

/// Returns the argument of `min` or `max`, for which the engine reads one end of an index.
fn extreme_of(value: &Expr) -> Option<&Expr> {
    match value {
        Expr::FunctionCall {
            name,
            args,
            filter_over,
            ..
        } if is_extreme(name, args.len()) && filter_over.filter_clause.is_none() => Some(&args[0]),
        _ => None,
    }
}

fn rows_of(limit: &Limit) -> Option<f64> {
    let number = |value: &Expr| match value {
        Expr::Literal(Literal::Numeric(digits)) => digits.parse().ok(),
        Expr::Unary(UnaryOperator::Negative, _) => None,
        _ => Some(PAGE_ROWS),
    };
    Some(number(&limit.expr)? + limit.offset.as_deref().and_then(number).unwrap_or(0.0))
}
