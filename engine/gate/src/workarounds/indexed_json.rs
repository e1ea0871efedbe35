//! `json_array(doc -> 0)` with an index on `doc -> 0`.
//!
//! The engine can take the value from the index, where it no longer counts as JSON. With a `+` before the first operand,
//! which changes no value, it is computed.

use turso_parser::ast::*;

use super::forms::add_plus;
use super::indexed_forms::is_indexed;
use super::scope::Scope;
use crate::calls::is_among;
use crate::walk::{self, Reach};

/// True for `->` and for a call of a JSON function.
pub(super) fn is_json(expr: &Expr) -> bool {
    matches!(expr, Expr::Binary(_, Operator::ArrowRight, _)) || json_function(expr).is_some()
}

/// True for a call that tells JSON from text, with an argument that may be JSON.
pub(crate) fn is_suspect(expr: &Expr) -> bool {
    const BUILDERS: &str = "array group_array group_object insert object quote replace set";
    json_function(expr).is_some_and(|(word, args)| {
        is_among(BUILDERS, word) && args.iter().any(|it| walk::any(it, Reach::Own, is_json))
    })
}

/// Rewrites an expression after its parts.
pub(super) fn fix(expr: &mut Expr, scope: &Scope<'_>) -> bool {
    let mut has_changed = false;
    if scope.facts.has_guards && is_suspect(expr) && !is_indexed(expr, scope) {
        walk::each_mut(expr, Reach::Own, |part| {
            let operand = match (is_json(part) && is_indexed(part, scope), part) {
                (true, Expr::Binary(operand, ..)) => Some(operand),
                (true, Expr::FunctionCall { args, .. }) => args.first_mut(),
                _ => None,
            };
            if let Some(operand) = operand {
                add_plus(operand);
                has_changed = true;
            }
        });
    }
    has_changed
}

/// The name without `json_` or `jsonb_`, and the arguments.
fn json_function(expr: &Expr) -> Option<(&str, &[Box<Expr>])> {
    let Expr::FunctionCall { name, args, .. } = expr else {
        return None;
    };
    let (family, word) = name.as_str().split_once('_').unwrap_or((name.as_str(), ""));
    is_among("json jsonb", family).then_some((word, args))
}
