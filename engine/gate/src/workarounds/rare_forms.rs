//! The expressions that the engine gets wrong only for rare values, and whose right form cannot be stored.

use turso_parser::ast::*;

use super::{arrow_operands, bare_times, blobs, local_times, rare_values};
use crate::walk::{self, Reach, Tree};

pub(crate) fn is_rare_form(expr: &Expr) -> bool {
    arrow_operands::is_arrow(expr)
        || rare_values::may_cast_huge(expr)
        || rare_values::is_time_difference(expr)
        || bare_times::is_suspect(expr)
        || local_times::is_suspect(expr)
        || blobs::aggregates_blobs(expr)
}

pub(crate) fn has_rare_form(tree: &impl Tree) -> bool {
    walk::any(tree, Reach::Subqueries, is_rare_form)
}

/// Gives an expression its right form, after its parts.
pub(crate) fn mend(expr: &mut Expr) {
    bare_times::mend(expr);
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
