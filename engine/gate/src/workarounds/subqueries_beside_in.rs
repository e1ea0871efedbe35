//! `(SELECT a …) IN (SELECT b …)`.
//!
//! SQLite converts both sides as `a` and `b` were declared. The engine forgets the type of the
//! subquery on the left, and that of one among the results on the right, and then 1 is not in
//! `('1')`. So both sides are converted here, as SQLite does it before it compares.

use turso_parser::ast::*;

use super::comparisons::{call, conversion, untype};
use super::forms::bare;
use super::scope::Scope;
use super::select_of;
use crate::builtins::{AS_NUMBER, AS_TEXT};
use crate::error::Result;
use crate::place::Place;
use crate::refusals;
use crate::types::{Affinity, Collation};

/// Rewrites an expression whose parts are rewritten.
pub(super) fn fix(expr: &mut Expr, scope: &mut Scope<'_>, place: Place) -> Result<bool> {
    let Expr::InSelect { lhs, rhs, .. } = expr else {
        return Ok(false);
    };
    if !is_suspect(lhs, rhs) {
        return Ok(false);
    }
    let Some(columns) = scope.columns_of(rhs) else {
        return Ok(false);
    };
    let members = match lhs.as_mut() {
        Expr::Parenthesized(values) if values.len() > 1 => values.iter_mut().collect(),
        _ => vec![lhs],
    };
    let mut results: Vec<Expr> = (0..columns.len()).map(result).collect();
    let mut changed = false;
    for (i, member) in members.into_iter().enumerate() {
        let (Some(column), Some(result)) = (columns.get(i), results.get_mut(i)) else {
            return Ok(false);
        };
        let (left, right) = (scope.kind_of(member), column.kind);
        let known = |is_forgotten, affinity| match is_forgotten {
            true => Affinity::None,
            false => affinity,
        };
        let converted = conversion(left.affinity, right.affinity);
        let by_engine = conversion(
            known(is_subquery(member), left.affinity),
            known(gives_subquery(rhs, i), right.affinity),
        );
        if converted != by_engine {
            convert(member, converted, left.collation);
            convert(result, converted, right.collation);
            changed = true;
        }
    }
    if !changed {
        return Ok(false);
    }
    if place != Place::Statement {
        return Err(refusals::RECURSIVE_TYPE.refuse(""));
    }
    let list = |of: &[Expr]| {
        let texts: Vec<String> = of.iter().map(ToString::to_string).collect();
        texts.join(", ")
    };
    let plain: Vec<Expr> = (0..columns.len()).map(self::result).collect();
    **rhs = select_of(&format!(
        "WITH \"~in\"({}) AS ({rhs}) SELECT {} FROM \"~in\"",
        list(&plain),
        list(&results)
    ))?;
    Ok(true)
}

/// True where a type may be forgotten.
pub(super) fn is_suspect(lhs: &Expr, rhs: &Select) -> bool {
    let is_left = match lhs {
        Expr::Parenthesized(values) => values.iter().any(|value| is_subquery(value)),
        other => is_subquery(other),
    };
    is_left || (0..results_of(rhs).len()).any(|i| gives_subquery(rhs, i))
}

fn is_subquery(expr: &Expr) -> bool {
    matches!(bare(expr), Expr::Subquery(_))
}

fn results_of(select: &Select) -> &[ResultColumn] {
    match &select.body.select {
        OneSelect::Select { columns, .. } => columns,
        OneSelect::Values(_) => &[],
    }
}

/// True when a subquery is among the results.
pub(super) fn gives_any_subquery(core: &OneSelect) -> bool {
    let is_one =
        |column: &ResultColumn| matches!(column, ResultColumn::Expr(expr, _) if is_subquery(expr));
    matches!(core, OneSelect::Select { columns, .. } if columns.iter().any(is_one))
}

fn gives_subquery(select: &Select, at: usize) -> bool {
    matches!(results_of(select).get(at), Some(ResultColumn::Expr(expr, _)) if is_subquery(expr))
}

fn result(at: usize) -> Expr {
    Expr::Id(Name::exact(format!("~{at}")))
}

/// Gives a value the class that it is compared in; without one, the engine shall see no type.
fn convert(side: &mut Expr, to: Affinity, collation: Collation) {
    match to {
        Affinity::Number => call(AS_NUMBER, side, collation),
        Affinity::Text => call(AS_TEXT, side, collation),
        Affinity::None | Affinity::Blob => untype(side),
    }
}
