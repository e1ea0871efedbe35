//! Which side of a foreign key a write has violated. The engine has one error for both.

use tidegate_sql::names;
use tidegate_sql::written::Write;

use crate::definitions::Definitions;

/// Returns true if a translated INSERT or UPDATE can violate a foreign key only as its parent.
pub fn is_of_parent(write: &Write, adds_rows: bool, definitions: &Definitions) -> bool {
    let Some(table) = definitions.stored(&write.table) else {
        return false;
    };
    if definitions.references_to(&table.name).next().is_none() {
        return false;
    }
    if adds_rows {
        return table.foreign_keys.is_empty();
    }
    let assigned = &write.assigned;
    let mut own = table.foreign_keys.iter().flat_map(|key| &key.columns);
    !assigned.is_empty() && !own.any(|column| assigned.iter().any(|it| names::same(it, column)))
}
