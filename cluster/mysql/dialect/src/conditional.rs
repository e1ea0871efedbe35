//! IF EXISTS and IF NOT EXISTS, which make a note of an error.

use sqlparser::ast::AlterTableOperation as Op;
use tidegate_mysql_functions::{errors, warnings};
use tidegate_mysql_schema::ddl::Clause;

use crate::{MysqlError, Plan};

/// Nothing to do if the statement has such a condition, and else the error.
pub(crate) fn excused(is_conditional: bool, error: MysqlError) -> Result<Plan, MysqlError> {
    if !is_conditional {
        return Err(error);
    }
    warnings::note(error.code(), || error.message);
    Ok(Plan::Nothing)
}

/// For a clause of ALTER TABLE that its condition skips.
pub(crate) fn note_needless(clause: &Clause) {
    let (code, message) = match clause.operation() {
        Some(Op::AddColumn { column_def, .. }) => (
            errors::DUP_FIELDNAME,
            format!("Duplicate column name '{}'", column_def.name.value),
        ),
        Some(Op::AddConstraint { .. }) => (errors::DUP_KEYNAME, "Duplicate key name".into()),
        Some(
            Op::ModifyColumn { col_name: name, .. }
            | Op::ChangeColumn { old_name: name, .. }
            | Op::AlterColumn {
                column_name: name, ..
            }
            | Op::RenameColumn {
                old_column_name: name,
                ..
            },
        ) => (
            errors::BAD_FIELD,
            format!("Unknown column '{}'", name.value),
        ),
        _ => (
            errors::CANT_DROP_FIELD_OR_KEY,
            "Can't DROP or RENAME it; check that column/key exists".into(),
        ),
    };
    warnings::note(code, || message);
}
