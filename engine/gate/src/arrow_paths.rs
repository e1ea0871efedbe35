//! `document ->> '[1]'` in a table's definition or an index.
//!
//! The engine takes the operand for a label, and no workaround applies to such an expression when it is computed. So it
//! is stored as the path `'$[1]'`, which every release reads as SQLite does. Other operands, a computed format of
//! `strftime` and LIKE with a computed ESCAPE are respelled as in a trigger.

use turso_parser::ast::*;

use super::calls::is_in_brackets;
use super::place::Place;
use super::walk::{self, Reach};
use super::workarounds::{arguments, arrow_operands, like_escapes};
use crate::error::Result;

/// True for an arrow with such an operand.
fn lacks_root(expr: &Expr) -> bool {
    matches!(expr, Expr::Binary(_, Operator::ArrowRight | Operator::ArrowRightShift, operand) if is_in_brackets(operand))
}

/// True for a stored definition with an operand that would be respelled today.
pub fn has_misread_arrow(statement: &Stmt) -> bool {
    walk::any(statement, Reach::Own, arrow_operands::is_outdated)
}

/// True for what statements spell in another way than an index of an earlier release has it.
pub fn is_respelled(expr: &Expr) -> bool {
    arrow_operands::is_outdated(expr) || arguments::has_computed_format(expr)
}

/// Spells an index as a new one is. False if it is spelled so already.
pub fn respell(index: &mut Stmt) -> bool {
    settle(index).unwrap_or(false)
}

/// Rewrites a new schema statement that has no query: the workarounds see to those.
pub(crate) fn settle(statement: &mut Stmt) -> Result<bool> {
    let mut has_changed = false;
    if let Stmt::CreateTable {
        body: CreateTableBody::ColumnsAndConstraints { .. },
        ..
    }
    | Stmt::CreateIndex { .. }
    | Stmt::AlterTable(_) = statement
    {
        forget_sources(statement);
        walk::try_each_mut(statement, Reach::Own, |expr| {
            has_changed |= arrow_operands::fix(expr, Place::Schema)? | arguments::fix_format(expr);
            has_changed |= like_escapes::fix(expr);
            Ok(())
        })?;
    }
    Ok(has_changed)
}

/// A CHECK is printed as it was written, whatever becomes of its tree.
fn forget_sources(statement: &mut Stmt) {
    let (columns, constraints) = match statement {
        Stmt::CreateTable {
            body:
                CreateTableBody::ColumnsAndConstraints {
                    columns,
                    constraints,
                    ..
                },
            ..
        } => (&mut columns[..], &mut constraints[..]),
        Stmt::AlterTable(AlterTable {
            body: AlterTableBody::AddColumn(column),
            ..
        }) => (std::slice::from_mut(column), &mut [][..]),
        _ => return,
    };
    let changes = |check: &Expr| {
        walk::any(check, Reach::Own, |it| {
            arrow_operands::is_suspect(it) || is_respelled(it)
        })
    };
    for named in columns
        .iter_mut()
        .flat_map(|column| &mut column.constraints)
    {
        if let ColumnConstraint::Check { expr, source } = &mut named.constraint {
            source.take_if(|_| changes(expr));
        }
    }
    for named in constraints {
        if let TableConstraint::Check { expr, source } = &mut named.constraint {
            source.take_if(|_| changes(expr));
        }
    }
}

/// Makes a path of the operand of one arrow.
pub(crate) fn add_root(expr: &mut Expr) -> bool {
    let (true, Expr::Binary(_, _, operand)) = (lacks_root(expr), expr) else {
        return false;
    };
    walk::each_mut(&mut **operand, Reach::Own, |part| {
        if let Expr::Literal(Literal::String(text)) = part {
            text.insert(1, '$');
        }
    });
    true
}
