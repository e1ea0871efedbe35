//! `ADD COLUMN … NOT NULL` without a scan of the table.
//!
//! The engine reads every row to see whether the new column is NULL in it. All rows have the same default, so the first
//! one answers for them: the loop loses its jump back.

use turso_core as tc;
use turso_parser::ast::{AlterTableBody, ColumnConstraint, Stmt};

use super::statements::first_word;
use crate::ddl::parse_one;

/// The program of such a statement that checks only the first row. `None` for any other.
pub(super) fn without_scan(sql: &str, program: &tc::Program) -> Option<tc::PreparedProgram> {
    if !first_word(sql).eq_ignore_ascii_case("ALTER") {
        return None;
    }
    let Stmt::AlterTable(alter) = parse_one(sql).ok()? else {
        return None;
    };
    let AlterTableBody::AddColumn(column) = alter.body else {
        return None;
    };
    let depends_on_row = column.constraints.iter().any(|named| {
        matches!(
            named.constraint,
            ColumnConstraint::Check { .. } | ColumnConstraint::Generated { .. }
        )
    });
    if depends_on_row {
        return None;
    }
    // The type of instructions is not exported: they are told by how they print, and can only be copied.
    let printed = Vec::from_iter(program.insns.iter().map(|(it, _)| format!("{it:?}")));
    let names = Vec::from_iter(printed.iter().map(|it| first_word(it)));
    let next = names.iter().position(|name| *name == "Next")?;
    let rewind = names[..next].iter().rposition(|name| *name == "Rewind")?;
    let is_the_check = matches!(names[rewind + 1..next], ["RowId", .., "NotNull", "Halt"])
        && printed[next - 1].contains("\"NOT NULL constraint failed\"");
    is_the_check.then(|| {
        let mut edited = tc::PreparedProgram::clone(program.prepared());
        // Reading the row id once more has no effect.
        edited.insns[next] = program.insns[rewind + 1].clone();
        edited
    })
}
