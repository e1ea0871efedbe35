//! Row values behind CASE and before BETWEEN, which the engine rejects. It compares them with `=`, `<=` and `>=`.

use turso_parser::ast::*;

use super::forms::{bare, is_volatile, pair};
use super::parsed::expr_of;
use super::scope::Scope;
use crate::error::{Error, Result};
use crate::refusals::EVALUATED_TWICE;
use crate::weights::count_copy;

pub(super) fn is_suspect(expr: &Expr) -> bool {
    compared(expr).is_some_and(|row| pair(row).is_some() || matches!(row, Expr::Subquery(_)))
}

/// Rewrites an expression, before its parts.
pub(super) fn fix(expr: &mut Expr, scope: &mut Scope<'_>, copied: &mut usize) -> Result<bool> {
    let is_row = |row: &&Expr| match row {
        Expr::Subquery(query) => scope.columns_of(query).is_some_and(|all| all.len() > 1),
        other => pair(other).is_some(),
    };
    let Some(row) = compared(expr).filter(is_row).cloned() else {
        return Ok(false);
    };
    let bytes = row.to_string().len();
    match expr {
        Expr::Case {
            base,
            when_then_pairs,
            ..
        } => {
            if when_then_pairs.len() > 1 && is_volatile(&row) {
                return Err(EVALUATED_TWICE.refuse("a row value behind CASE"));
            }
            count_copy(copied, bytes * when_then_pairs.len())?;
            *base = None;
            for (when, _) in when_then_pairs {
                **when = Expr::binary(row.clone(), Operator::Equals, *std::mem::take(when));
            }
        }
        Expr::Between {
            not, start, end, ..
        } if !is_volatile(&row) => {
            count_copy(copied, bytes)?;
            let not = if *not { "NOT" } else { "" };
            *expr = expr_of(&format!("({not} ({row} >= {start} AND {row} <= {end}))"))?;
        }
        _ => return Ok(false),
    }
    Ok(true)
}

/// Makes one assignment for each column of `SET (a, b) = …`.
pub(crate) fn single_sets(sets: &[Set]) -> Result<Vec<Set>> {
    let mut single = Vec::new();
    for set in sets {
        let count = set.col_names.len();
        for (at, name) in set.col_names.iter().enumerate() {
            let expr = match bare(&set.expr) {
                _ if count == 1 => set.expr.clone(),
                Expr::Parenthesized(values) if values.len() == count => values[at].clone(),
                Expr::Subquery(query) if is_volatile(query) => {
                    return Err(EVALUATED_TWICE.refuse("a subquery that sets several columns"));
                }
                Expr::Subquery(query) => {
                    let names = Vec::from_iter((0..count).map(|at| format!("c{at}"))).join(", ");
                    let row = format!("WITH \"~row\" ({names}) AS ({query})");
                    expr_of(&format!("({row} SELECT c{at} FROM \"~row\")"))?.into()
                }
                other => {
                    let given = pair(other).map_or(1, <[_]>::len);
                    return Err(Error::sql(format!(
                        "{count} columns assigned {given} values"
                    )));
                }
            };
            let col_names = vec![name.clone()];
            single.push(Set { col_names, expr });
        }
    }
    Ok(single)
}

fn compared(expr: &Expr) -> Option<&Expr> {
    match expr {
        Expr::Case { base, .. } => base.as_deref().map(bare),
        Expr::Between { lhs, .. } => Some(bare(lhs)),
        _ => None,
    }
}
