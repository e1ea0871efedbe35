//! Whether an UPDATE OR REPLACE can evict a row.
//!
//! The engine does not capture the rows that an UPDATE evicts. But only a change to a unique value can collide with
//! another row, so an UPDATE that sets none is captured whole.

use std::collections::BTreeSet;

use turso_parser::ast::Update;

use super::schema_facts::{SchemaFacts, TableFacts, key};
use super::{reach, refusals};
use crate::error::Result;
use crate::names;

/// Refuses an UPDATE OR REPLACE unless it is certain to evict nothing.
pub(super) fn check(update: &Update, facts: &SchemaFacts) -> Result<()> {
    let name = update.tbl_name.name.as_str();
    let Some(table) = facts.table(name) else {
        return Err(refusals::UPDATE_OR_REPLACE.refuse(name));
    };
    let unique = unique_inputs(table, facts);
    for column in update.sets.iter().flat_map(|set| &set.col_names) {
        let column = column.as_str();
        if table.is_row_id(column) || unique.contains(&key(column)) {
            return Err(refusals::UPDATE_OR_REPLACE.refuse(&format!("{name}.{column}")));
        }
    }
    reach::check_update_or_replace(facts, name)
}

/// The folded names of all columns on which a unique value depends, and possibly other words.
fn unique_inputs(table: &TableFacts, facts: &SchemaFacts) -> BTreeSet<String> {
    let indexes = facts.indexes.values();
    let indexes = indexes.filter(|index| names::same(&index.table, &table.name));
    let of_indexes = indexes.flat_map(|index| &index.unique_inputs);
    of_indexes.chain(&table.unique_inputs).cloned().collect()
}
