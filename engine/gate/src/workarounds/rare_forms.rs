//! The expressions that the engine gets wrong only for rare values, and whose right form cannot be stored.
//!
//! The engine uses an index only for the very expression. So one that an index or a generated column has stays as it is,
//! and [`guards`](super::guards) keep those values out of its table.

use turso_parser::ast::*;

use super::forms::is_column;
use super::scope::Scope;
use super::{arrow_operands, blobs, local_times, rare_values};
use crate::calls::is_among;
use crate::object_traits::Shape;
use crate::schema_facts::key;
use crate::walk::{self, Reach, Tree};

pub(crate) fn is_rare_form(expr: &Expr) -> bool {
    arrow_operands::is_arrow(expr)
        || rare_values::may_cast_huge(expr)
        || rare_values::is_time_difference(expr)
        || local_times::is_suspect(expr)
        || blobs::aggregates_blobs(expr)
}

pub(crate) fn has_rare_form(tree: &impl Tree) -> bool {
    walk::any(tree, Reach::Subqueries, is_rare_form)
}

/// Gives an expression its right form, after its parts.
pub(crate) fn mend(expr: &mut Expr) {
    if arrow_operands::is_arrow(expr) {
        arrow_operands::call_ours(expr);
    } else if rare_values::may_cast_huge(expr) {
        rare_values::mend_cast(expr, false);
    } else if rare_values::is_time_difference(expr) {
        rare_values::mend_time_difference(expr);
    } else if local_times::is_suspect(expr) {
        local_times::call_ours(expr);
    } else {
        blobs::fix_aggregate(expr);
    }
}

impl Shape {
    pub(crate) fn of(expr: &Expr) -> Self {
        let (mut parts, mut columns) = (Vec::new(), Vec::new());
        walk::each(expr, Reach::Own, |part| match part {
            Expr::Qualified(row, _) if is_among("new old", row.as_str()) => {
                columns.push(part.to_string())
            }
            Expr::Id(name)
            | Expr::Name(name)
            | Expr::Qualified(_, name)
            | Expr::DoublyQualified(_, _, name) => {
                columns.push(key(name.as_str()));
            }
            Expr::Literal(value) => parts.push(value.to_string()),
            Expr::Variable(_) => parts.push("?".to_owned()),
            Expr::Binary(_, operator, _) => parts.push(format!("{operator:?}")),
            Expr::FunctionCall { name, .. } => parts.push(key(name.as_str())),
            Expr::Cast { .. } => parts.push("cast".to_owned()),
            _ => {}
        });
        parts.sort();
        columns.sort();
        Self { parts, columns }
    }
}

/// True for a rare form that an index or a generated column has.
pub(super) fn is_indexed(expr: &Expr, scope: &Scope<'_>) -> bool {
    let facts = scope.facts;
    walk::any(expr, Reach::Own, |part| match scope.column(part) {
        Some(found) => {
            let table = scope.source_of(&found).and_then(|it| it.table.as_deref());
            let guards = table.into_iter().flat_map(|it| facts.guards_of(it));
            let mut own = None;
            let mut shapes = guards.flat_map(|it| &it.shapes);
            shapes.any(|it| {
                it.columns.contains(&key(&found.column.name))
                    && it.parts == own.get_or_insert_with(|| Shape::of(expr)).parts
            })
        }
        // An alias, or a column in the target of an upsert.
        None if is_column(part) => {
            let mut own = None;
            let mut shapes = facts.indexes.values().flat_map(|it| &it.guards.shapes);
            shapes.any(|it| it.parts == own.get_or_insert_with(|| Shape::of(expr)).parts)
        }
        None => false,
    })
}
