//! `x IN (a EXCEPT b)`.
//!
//! SQLite converts the rows of the subquery as the comparison with `x` needs it. The engine does not convert those that
//! EXCEPT leaves, and then 1 is not in `('1')`. So they pass through a UNION ALL, whose last SELECT gives no rows but the
//! types of the original's last.

use turso_parser::ast::*;

use super::forms::{arm_alone, pair};
use super::parsed::typed_as;
use super::scope::Scope;
use super::select_of;
use crate::error::Result;
use crate::weights::count_copy;

pub(super) fn is_suspect(rhs: &Select) -> bool {
    let mut compounds = rhs.body.compounds.iter();
    compounds.any(|arm| arm.operator == CompoundOperator::Except)
}

/// Rewrites an expression whose parts are rewritten.
pub(super) fn fix(expr: &mut Expr, scope: &mut Scope<'_>, copied: &mut usize) -> Result<bool> {
    let Expr::InSelect { lhs, rhs, .. } = expr else {
        return Ok(false);
    };
    let Some(last) = rhs.body.compounds.last().filter(|_| is_suspect(rhs)) else {
        return Ok(false);
    };
    let members = pair(lhs).unwrap_or(std::slice::from_ref(lhs));
    let converts = scope.columns_of(rhs).is_some_and(|columns| {
        let mut pairs = members.iter().zip(columns.iter());
        pairs.any(|(member, column)| scope.kind_of(member).affinity != column.kind.affinity)
    });
    if converts {
        let typed = arm_alone(rhs, &last.select).to_string();
        count_copy(copied, typed.len())?;
        **rhs = select_of(&typed_as(&format!("SELECT * FROM ({rhs})"), &typed))?;
    }
    Ok(converts)
}
