//! Blobs as operands of `||`, and JSONB in the JSON aggregates.
//!
//! Beside a text, the engine replaces the bytes of a blob that are not UTF-8. Its aggregates print JSON5's `\v` as a tab.
//! A statement calls our functions instead; for `||`, unless a type says that there is no blob.
//!
//! Two blobs are still joined to a blob, where SQLite gives text. A trigger cannot call our function, and a statement
//! must find what a trigger has stored.

use tidegate_sql::builtins::JOIN;
use turso_parser::ast::*;

use super::forms::{bare, is_column};
use super::indexed_expressions::may_be_indexed;
use super::scope::Scope;
use crate::calls::{call, is_among};
use crate::names;
use crate::types::Affinity;

/// SQLite's functions that make a blob, but for those of JSONB.
const MAKE_BLOBS: &str = "randomblob unhex zeroblob";
/// Those that can pass one on.
const PASS_BLOBS: &str = "coalesce first_value if ifnull iif lag last_value lead likelihood likely max min nth_value nullif unlikely";

pub(super) fn is_suspect(expr: &Expr) -> bool {
    let has_bytes = bytes_read_by(expr).is_some_and(is_join);
    has_bytes || aggregates_blobs(expr)
}

/// Rewrites an expression before its parts, so that a chain of `||` becomes one call.
pub(super) fn fix_join(expr: &mut Expr, scope: &Scope<'_>) -> bool {
    let has_blob =
        |it: &Expr| is_join(it) && operands(it).iter().any(|it| may_be_blob(it, Some(scope)));
    let join = match (bytes_read_by(expr).is_some_and(has_blob), expr) {
        (true, Expr::Cast { expr, .. }) => &mut **expr,
        (true, Expr::FunctionCall { args, .. }) => &mut *args[0],
        _ => return false,
    };
    if may_be_indexed(join, scope) {
        return false;
    }
    *join = call(JOIN, operands(join).into_iter().cloned());
    true
}

/// Rewrites an expression after its parts. The engine collects JSONB in either case.
pub(super) fn fix_aggregate(expr: &mut Expr) -> bool {
    let (true, Expr::FunctionCall { name, .. }) = (aggregates_blobs(expr), &mut *expr) else {
        return false;
    };
    *name = Name::exact(name.as_str().to_ascii_lowercase().replace("json", "jsonb"));
    *expr = call("json", [std::mem::take(expr)]);
    true
}

/// A column of any type may hold JSONB: one that is declared so counts as numeric.
pub(super) fn aggregates_blobs(expr: &Expr) -> bool {
    matches!(expr, Expr::FunctionCall { name, args, .. }
        if is_among("json_group_array json_group_object", name.as_str()) && args.last().is_some_and(|it| may_be_blob(it, None)))
}

/// The operand of `hex()` or of a CAST to BLOB.
fn bytes_read_by(expr: &Expr) -> Option<&Expr> {
    match expr {
        Expr::Cast { expr: operand, .. } if may_be_blob(expr, None) => Some(operand),
        Expr::FunctionCall { name, args, .. } if names::same(name.as_str(), "hex") => {
            args.first().map(|it| &**it)
        }
        _ => None,
    }
}

fn is_join(expr: &Expr) -> bool {
    match expr {
        Expr::Parenthesized(parts) => matches!(&parts[..], [only] if is_join(only)),
        _ => matches!(expr, Expr::Binary(_, Operator::Concat, _)),
    }
}

fn operands(join: &Expr) -> Vec<&Expr> {
    let (mut found, mut open) = (Vec::new(), vec![join]);
    while let Some(part) = open.pop() {
        match part {
            Expr::Parenthesized(parts) if parts.len() == 1 => open.push(&parts[0]),
            Expr::Binary(left, Operator::Concat, right) => open.extend([&**right, &**left]),
            operand => found.push(operand),
        }
    }
    found
}

/// Without a scope, any column may hold one.
fn may_be_blob(expr: &Expr, scope: Option<&Scope<'_>>) -> bool {
    let may = |part: &Expr| may_be_blob(part, scope);
    match bare(expr) {
        Expr::Literal(Literal::Blob(_)) | Expr::Variable(_) | Expr::Subquery(_) => true,
        Expr::Binary(left, Operator::Concat, right) => may(right) && may(left),
        Expr::Unary(UnaryOperator::Positive, operand) => may(operand),
        Expr::Cast {
            type_name: Some(to),
            ..
        } => !to.name.is_empty() && Affinity::of_type(Some(to)) == Affinity::Blob,
        Expr::Case {
            when_then_pairs,
            else_expr,
            ..
        } => when_then_pairs
            .iter()
            .map(|(_, then)| then)
            .chain(else_expr)
            .any(|it| may(it)),
        Expr::FunctionCall { name, args, .. } => match &*name.as_str().to_ascii_lowercase() {
            "substr" | "substring" => args.first().is_some_and(|it| may(it)),
            name if is_among(PASS_BLOBS, name) => args.iter().any(|it| may(it)),
            name => name.starts_with("jsonb") || name == JOIN || is_among(MAKE_BLOBS, name),
        },
        other => is_column(other) && scope.is_none_or(|scope| !is_typed(other, scope)),
    }
}

fn is_typed(column: &Expr, scope: &Scope<'_>) -> bool {
    (scope.column(column))
        .is_some_and(|it| matches!(it.column.kind.affinity, Affinity::Text | Affinity::Number))
}
