//! `name LIKE 'abc%'` and `name GLOB 'abc*'`, whose matches lie in one range of a NOCASE or a BINARY index.

use turso_parser::ast::*;

use super::bounds::Operand;
use crate::builtins::{GLOB_END, GLOB_START, PREFIX_END, PREFIX_START};
use crate::index_shapes::Key;
use crate::names;
use crate::types::{Affinity, Collation};
use crate::workarounds::planner::terms::{is_constant, unbracketed};
use crate::workarounds::scope::Scope;

/// The ends of the range, as SQL.
pub(super) struct Prefix {
    pub start: String,
    pub end: String,
    /// A pattern that is a parameter may have no prefix, and its range is then the whole index.
    pub is_certain: bool,
}

/// Returns the source and the key whose range holds all matches of a term.
pub(super) fn of_term(term: &Expr, scope: &Scope<'_>) -> Option<(usize, Key, Prefix)> {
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
    let column =
        Operand::of(unbracketed(lhs), scope).filter(|it| it.kind.affinity == Affinity::Text)?;
    let (collation, (start, end)) = match op {
        LikeOperator::Like => (Collation::Nocase, of_like(rhs, escape.as_deref())?),
        LikeOperator::Glob => (Collation::Binary, of_glob(rhs)?),
        _ => return None,
    };
    let is_certain = matches!(**rhs, Expr::Literal(Literal::String(_)));
    let prefix = Prefix {
        start,
        end,
        is_certain,
    };
    let part = column.part;
    Some((column.source, Key { part, collation }, prefix))
}

fn of_like(pattern: &Expr, escape: Option<&Expr>) -> Option<(String, String)> {
    let has_prefix = match pattern {
        Expr::Literal(Literal::String(pattern)) => {
            !pattern.starts_with("'%") && !pattern.starts_with("'_")
        }
        pattern => is_constant(pattern),
    };
    let escape = escape.map_or(Some("NULL".into()), |escape| {
        is_constant(escape).then(|| escape.to_string())
    })?;
    let end = |function| format!("{function}({pattern}, {escape})");
    has_prefix.then(|| (end(PREFIX_START), end(PREFIX_END)))
}

fn of_glob(pattern: &Expr) -> Option<(String, String)> {
    let Expr::Literal(Literal::String(quoted)) = pattern else {
        let end = |function| format!("{function}({pattern})");
        return is_constant(pattern).then(|| (end(GLOB_START), end(GLOB_END)));
    };
    // SQLite takes the last three characters for one and the same.
    let ends = ['*', '?', '[', '\'', '\u{FFFD}', '\u{FFFE}', '\u{FFFF}'];
    let prefix = quoted.strip_prefix('\'')?.split(ends).next()?;
    let mut end = prefix.to_owned();
    let next = char::from_u32(u32::from(end.pop()?) + 1)?;
    end.push(next);
    Some((names::literal(prefix), names::literal(&end)))
}
