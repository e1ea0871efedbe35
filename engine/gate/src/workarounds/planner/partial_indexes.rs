//! `x = ?` with an index `WHERE x IS NOT NULL`. The engine uses a partial index only if the statement repeats its
//! condition, so that condition is added where it follows from a comparison.

use turso_parser::ast::*;

use super::terms::{Own, comparison, conjuncts, is_constant, prepend_text};
use crate::error::Result;
use crate::schema_facts::key;
use crate::workarounds::scope::Scope;

pub(super) fn apply(filter: &mut Option<Box<Expr>>, scope: &Scope<'_>) -> Result<bool> {
    // A column that USING merges can have the value of either table.
    if scope.sources().iter().any(|it| !it.merged.is_empty()) {
        return Ok(false);
    }
    let implied = conjuncts(filter)
        .into_iter()
        .filter_map(|term| implied_by(term, scope))
        .reduce(|all, next| format!("{all} AND {next}"));
    match implied {
        Some(implied) => prepend_text(filter, &implied).map(|()| true),
        None => Ok(false),
    }
}

fn implied_by(term: &Expr, scope: &Scope<'_>) -> Option<String> {
    let column = match term {
        Expr::InList {
            lhs, not: false, ..
        }
        | Expr::InSelect {
            lhs, not: false, ..
        }
        | Expr::Between {
            lhs, not: false, ..
        } => Own::of(lhs, scope)?,
        _ => {
            comparison(term, scope)
                .filter(|(.., value)| is_constant(value))?
                .0
        }
    };
    let name = key(&column.name);
    let is_required = scope
        .facts
        .indexes_of(column.table.as_deref()?)
        .any(|index| index.without_nulls.contains(&name));
    is_required.then(|| format!("{} IS NOT NULL", column.text(scope)))
}
