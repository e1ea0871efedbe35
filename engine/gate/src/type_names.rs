//! Names of types that the engine reads differently from SQLite.
//!
//! - To SQLite the brackets of `INT[]` are one more word of the name, and to the engine they declare an array. So the column
//!   is stored as `INT ARRAY`, which is only a name to both, and has the same affinity.
//! - A key of type `"INTEGER"` is the row id to SQLite, and to the engine only without the quotes.

use tidegate_sql::shape::is_quoted_integer;
use turso_parser::ast::Stmt;

use super::walk;
use crate::names;

/// Says whether the statement declares such a column.
pub(super) fn lower(statement: &mut Stmt) -> bool {
    let types = walk::declared_columns(statement)
        .iter_mut()
        .filter_map(|it| it.col_type.as_mut());
    let mut has_changed = false;
    for declared in types.filter(|it| it.size.is_none()) {
        if declared.is_array() {
            declared.name.push_str(" ARRAY");
            (declared.array_dimensions, has_changed) = (0, true);
        } else if is_quoted_integer(&declared.name) || names::same(&declared.name, "[INTEGER]") {
            (declared.name, has_changed) = ("INTEGER".into(), true);
        }
    }
    has_changed
}
