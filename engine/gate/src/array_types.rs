//! Columns of a type such as `INT[]`.
//!
//! To SQLite the brackets are one more word of the type's name, and to the engine they declare an array. So the column is
//! stored as `INT ARRAY`, which is only a name to both, and has the same affinity.

use turso_parser::ast::Stmt;

use super::walk;

/// Says whether the statement declares such a column.
pub(super) fn lower(statement: &mut Stmt) -> bool {
    let types = walk::declared_columns(statement)
        .iter_mut()
        .filter_map(|it| it.col_type.as_mut());
    let mut has_changed = false;
    for declared in types.filter(|it| it.is_array() && it.size.is_none()) {
        declared.name.push_str(" ARRAY");
        (declared.array_dimensions, has_changed) = (0, true);
    }
    has_changed
}
