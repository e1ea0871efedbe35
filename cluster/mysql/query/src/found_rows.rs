//! What `FOUND_ROWS()` counts of a query.

use sqlparser::ast::{Expr, LimitClause, Query, SetExpr};

/// True if its first SELECT has SQL_CALC_FOUND_ROWS.
pub fn counts_all(query: &Query) -> bool {
    let mut first = &*query.body;
    loop {
        first = match first {
            SetExpr::Query(inner) => &inner.body,
            SetExpr::SetOperation { left, .. } => left,
            SetExpr::Select(select) => {
                return (select.select_modifiers.as_ref()).is_some_and(|it| it.sql_calc_found_rows);
            }
            _ => return false,
        };
    }
}

/// Drops the LIMIT of the whole query, which may stand inside its parentheses, and the order for it.
pub(super) fn drop_limit(query: &mut Query) {
    query.order_by = None;
    if let (None, SetExpr::Query(inner)) = (query.limit_clause.take(), &mut *query.body) {
        drop_limit(inner);
    }
}

/// The offset of that LIMIT.
pub fn offset_of(query: &Query) -> Option<&Expr> {
    match (&query.limit_clause, &*query.body) {
        (Some(LimitClause::OffsetCommaLimit { offset, .. }), _) => Some(offset),
        (Some(LimitClause::LimitOffset { offset, .. }), _) => offset.as_ref().map(|it| &it.value),
        (None, SetExpr::Query(inner)) => offset_of(inner),
        (None, _) => None,
    }
}
