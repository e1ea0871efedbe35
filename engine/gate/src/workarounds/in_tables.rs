//! `x IN table`, which the engine rejects. It means `x IN (SELECT * FROM table)`.

use turso_parser::ast::*;

use super::list::GateWorkaround;
use super::parsed::select_of;
use crate::error::{Error, Result};
use crate::walk::{self, Reach};

/// Rewrites an expression, before its parts.
pub(crate) fn fix(expr: &mut Expr) -> Result<bool> {
    let Expr::InTable {
        lhs,
        not,
        rhs,
        args,
    } = expr
    else {
        return Ok(false);
    };
    if !GateWorkaround::InTables.is_on() {
        return Ok(false);
    }
    let source = match args.is_empty() {
        true => SelectTable::Table((**rhs).clone(), None, None),
        false => SelectTable::TableCall((**rhs).clone(), std::mem::take(args), None),
    };
    let rows = select_of(&format!("SELECT * FROM {source}"))?;
    *expr = Expr::in_select(*std::mem::take(lhs), *not, rows);
    Ok(true)
}

/// Refuses it in a table or an index. The engine would create them, and fail each write.
pub(super) fn check_definition(statement: &Stmt) -> Result<()> {
    match walk::any(statement, Reach::Own, |it| {
        matches!(it, Expr::InTable { .. })
    }) {
        true => Err(Error::sql(
            "subqueries prohibited in the definition of a table or an index",
        )),
        false => Ok(()),
    }
}
