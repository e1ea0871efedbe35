//! `name LIKE 'abc%'` on an indexed NOCASE column: the range that holds all matches is added.
//!
//! A bound pattern may have no prefix, and then the range is the whole index. So it gets one only where ORDER BY reads
//! that index anyway.

use turso_parser::ast::*;

use super::terms::{Own, conjuncts, is_constant, prepend_text};
use crate::builtins::{PREFIX_END, PREFIX_START};
use crate::error::Result;
use crate::names;
use crate::types::{Affinity, Collation, ColumnType};
use crate::workarounds::scope::Scope;

const NOCASE_TEXT: ColumnType = ColumnType {
    affinity: Affinity::Text,
    collation: Collation::Nocase,
};

pub(super) fn apply(
    core: &mut OneSelect,
    order_by: &[SortedColumn],
    scope: &Scope<'_>,
) -> Result<bool> {
    let OneSelect::Select {
        columns,
        where_clause,
        ..
    } = core
    else {
        return Ok(false);
    };
    let sorted = order_by
        .first()
        .and_then(|term| Own::sorted(&term.expr, columns, scope));
    let range = |term: &Expr| {
        let Expr::Like {
            lhs,
            not: false,
            op: LikeOperator::Like,
            rhs,
            escape,
        } = term
        else {
            return None;
        };
        let column = Own::of(lhs, scope)
            .filter(|column| column.kind == NOCASE_TEXT && column.is_indexed(scope))?;
        let has_prefix = match &**rhs {
            Expr::Literal(Literal::String(pattern)) => {
                !pattern.starts_with("'%") && !pattern.starts_with("'_")
            }
            pattern => is_constant(pattern) && sorted.as_ref() == Some(&column),
        };
        let escape = escape.as_deref().map_or(Some("NULL".into()), |escape| {
            is_constant(escape).then(|| escape.to_string())
        })?;
        let (name, table) = (column.text(scope), names::quote(column.table.as_deref()?));
        // A blob can match too, and blobs sort behind all texts.
        let blob = format!(
            "(SELECT max({0}) FROM main.{table} WHERE {0} >= x'')",
            names::quote(&column.name)
        );
        has_prefix.then(|| format!("{name} >= {PREFIX_START}({rhs}, {escape}) AND {name} <= coalesce({blob}, {PREFIX_END}({rhs}, {escape}))"))
    };
    let Some(range) = conjuncts(where_clause).into_iter().find_map(range) else {
        return Ok(false);
    };
    prepend_text(where_clause, &range).map(|()| true)
}
