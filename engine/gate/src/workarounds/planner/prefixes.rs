//! `name LIKE 'abc%'` on an indexed NOCASE column, or `GLOB 'abc*'` on a BINARY one: the range that holds all matches is added.
//!
//! A bound pattern may have no prefix, and then the range is the whole index. So it gets one only where ORDER BY reads
//! that index anyway, or where the whole table would be read otherwise.

use turso_parser::ast::*;

use super::terms::{Own, conjuncts, is_constant, prepend_text, reads_indexed};
use crate::builtins::{GLOB_END, GLOB_START, PREFIX_END, PREFIX_START};
use crate::error::Result;
use crate::names;
use crate::types::{Affinity, Collation};
use crate::workarounds::scope::Scope;

pub(super) fn apply(
    core: &mut OneSelect,
    order_by: &[SortedColumn],
    has_limit: bool,
    scope: &Scope<'_>,
) -> Result<bool> {
    let OneSelect::Select {
        columns,
        from: Some(from),
        group_by,
        where_clause,
        ..
    } = core
    else {
        return Ok(false);
    };
    let sorted = order_by
        .first()
        .and_then(|term| Own::sorted(&term.expr, columns, scope));
    // A LIMIT ends a scan early, unless all rows have to be sorted first.
    let reads_all = !has_limit || sorted.as_ref().is_some_and(|it| !it.is_indexed(scope));
    let terms = conjuncts(where_clause);
    let is_scan = reads_all
        && group_by.is_none()
        && from.joins.is_empty()
        && matches!(*from.select, SelectTable::Table(_, _, None))
        && terms.iter().filter(|it| reads_indexed(it, scope)).count() == 1;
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
        let may_be_whole = is_scan || sorted.as_ref() == Some(&column);
        let (start, end) = match (op, column.kind.collation) {
            (LikeOperator::Like, Collation::Nocase) => {
                of_like(rhs, escape.as_deref(), may_be_whole)?
            }
            (LikeOperator::Glob, Collation::Binary) => of_glob(rhs, may_be_whole)?,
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
    let Some(range) = terms.into_iter().find_map(range) else {
        return Ok(false);
    };
    prepend_text(where_clause, &range).map(|()| true)
}

fn of_like(pattern: &Expr, escape: Option<&Expr>, may_be_whole: bool) -> Option<(String, String)> {
    let has_prefix = match pattern {
        Expr::Literal(Literal::String(pattern)) => {
            !pattern.starts_with("'%") && !pattern.starts_with("'_")
        }
        pattern => is_constant(pattern) && may_be_whole,
    };
    let escape = escape.map_or(Some("NULL".into()), |escape| {
        is_constant(escape).then(|| escape.to_string())
    })?;
    let end = |function| format!("{function}({pattern}, {escape})");
    has_prefix.then(|| (end(PREFIX_START), end(PREFIX_END)))
}

fn of_glob(pattern: &Expr, may_be_whole: bool) -> Option<(String, String)> {
    let Expr::Literal(Literal::String(quoted)) = pattern else {
        let end = |function| format!("{function}({pattern})");
        return (may_be_whole && is_constant(pattern)).then(|| (end(GLOB_START), end(GLOB_END)));
    };
    // SQLite takes the last three characters for one and the same.
    let ends = ['*', '?', '[', '\'', '\u{FFFD}', '\u{FFFE}', '\u{FFFF}'];
    let prefix = quoted.strip_prefix('\'')?.split(ends).next()?;
    let mut end = prefix.to_owned();
    let next = char::from_u32(u32::from(end.pop()?) + 1)?;
    end.push(next);
    Some((names::literal(prefix), names::literal(&end)))
}
