//! `printf(NULL, 'name', …)`, by which a CHECK calls a MySQL function (ADR 310).
//!
//! It is NULL in C SQLite and in earlier releases, so they would compute other index entries and generated values.

use turso_parser::ast::*;

use super::refusals;
use super::walk::{self, Reach};
use crate::error::Result;
use crate::names;

/// Refuses such a call in an index or a generated column.
pub(super) fn check(statement: &Stmt) -> Result<()> {
    let has_call = |expr: &Expr| walk::any(expr, Reach::Own, is_carried);
    let is_computed_so = |column: &ColumnDefinition| {
        column.constraints.iter().any(|it| matches!(&it.constraint, ColumnConstraint::Generated { expr, .. } if has_call(expr)))
    };
    let is_stored = match statement {
        Stmt::CreateIndex {
            columns,
            where_clause,
            ..
        } => columns
            .iter()
            .map(|it| &it.expr)
            .chain(where_clause)
            .any(|it| has_call(it)),
        Stmt::CreateTable {
            body: CreateTableBody::ColumnsAndConstraints { columns, .. },
            ..
        } => columns.iter().any(is_computed_so),
        Stmt::AlterTable(AlterTable {
            body: AlterTableBody::AddColumn(column),
            ..
        }) => is_computed_so(column),
        _ => false,
    };
    match is_stored {
        true => Err(refusals::FUNCTION.refuse("printf(NULL, …)")),
        false => Ok(()),
    }
}

fn is_carried(expr: &Expr) -> bool {
    matches!(expr, Expr::FunctionCall { name, args, .. }
        if names::same(name.as_str(), "printf") && args.len() > 1 && matches!(*args[0], Expr::Literal(Literal::Null)))
}
