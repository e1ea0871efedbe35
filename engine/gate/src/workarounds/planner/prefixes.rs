//! `name LIKE 'abc%'` on an indexed NOCASE column, or `GLOB 'abc*'` on a BINARY one: the range that holds all matches is added.
//!
//! A bound pattern may have no prefix, and then the range is the whole index. So it gets one only where ORDER BY reads
//! that index anyway.

use turso_parser::ast::*;

use super::terms::{Own, conjuncts, is_constant, prepend_text};
use crate::builtins::{PREFIX_END, PREFIX_START};
use crate::error::Result;
use crate::names;
use crate::types::{Affinity, Collation};
use crate::workarounds::scope::Scope;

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
            op,
            rhs,
            escape,
        } = term
        else {
            return None;
        };
        let column = Own::of(lhs, scope)
            .filter(|it| it.kind.affinity == Affinity::Text && it.is_indexed(scope))?;
        let (start, end) = match (op, column.kind.collation) {
            (LikeOperator::Like, Collation::Nocase) => {
                of_like(rhs, escape.as_deref(), sorted.as_ref() == Some(&column))?
            }
            (LikeOperator::Glob, Collation::Binary) => of_glob(rhs)?,
            _ => return None,
        };
        let (name, table) = (column.text(scope), names::quote(column.table.as_deref()?));
        // A blob can match too, and blobs sort behind all texts.
        let blob = format!(
            "(SELECT max({0}) FROM main.{table} WHERE {0} >= x'')",
            names::quote(&column.name)
        );
        Some(format!(
            "{name} >= {start} AND {name} <= coalesce({blob}, {end})"
        ))
    };
    let Some(range) = conjuncts(where_clause).into_iter().find_map(range) else {
        return Ok(false);
    };
    prepend_text(where_clause, &range).map(|()| true)
}

fn of_like(pattern: &Expr, escape: Option<&Expr>, is_sorted: bool) -> Option<(String, String)> {
    let has_prefix = match pattern {
        Expr::Literal(Literal::String(pattern)) => {
            !pattern.starts_with("'%") && !pattern.starts_with("'_")
        }
        pattern => is_constant(pattern) && is_sorted,
    };
    let escape = escape.map_or(Some("NULL".into()), |escape| {
        is_constant(escape).then(|| escape.to_string())
    })?;
    let end = |function| format!("{function}({pattern}, {escape})");
    has_prefix.then(|| (end(PREFIX_START), end(PREFIX_END)))
}

fn of_glob(pattern: &Expr) -> Option<(String, String)> {
    let Expr::Literal(Literal::String(quoted)) = pattern else {
        return None;
    };
    // SQLite takes the last three characters for one and the same.
    let ends = ['*', '?', '[', '\'', '\u{FFFD}', '\u{FFFE}', '\u{FFFF}'];
    let prefix = quoted.strip_prefix('\'')?.split(ends).next()?;
    let mut end = prefix.to_owned();
    let next = char::from_u32(u32::from(end.pop()?) + 1)?;
    end.push(next);
    Some((names::literal(prefix), names::literal(&end)))
}
