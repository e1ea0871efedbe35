//! What spares a schema statement the reading of the whole schema: which tables it has changed, and how many rows a table
//! has in the schema table.

use std::collections::BTreeSet;

use turso_core::NamespaceId;
use turso_core::schema::Schema;

use super::Connection;
use super::remembered::SchemaSteps;

impl Connection {
    /// Begins to note them, at this version.
    pub(crate) fn begin_schema_steps(&mut self, from: i64) {
        let (to, tables) = (from, BTreeSet::new());
        self.schema_steps = Some(SchemaSteps { from, to, tables });
    }

    /// Notes one statement. After a gap, a rollback or a change of other objects than `tables`, nothing is known.
    pub(crate) fn note_schema_step(&mut self, [from, to]: [i64; 2], tables: Option<Vec<String>>) {
        match (&mut self.schema_steps, tables) {
            (Some(steps), Some(tables)) if steps.to == from => {
                steps.to = to;
                steps.tables.extend(tables);
            }
            _ => self.schema_steps = None,
        }
    }

    /// Ends the notes. They hold only if nothing was rolled back since: a version can be given twice.
    pub(crate) fn take_schema_steps(&mut self) -> Option<SchemaSteps> {
        self.schema_steps.take()
    }

    /// `None` if it is not certain. Only under the write lock is the engine's memory known to be current.
    pub(crate) fn schema_row_count(&self, table: &str) -> Option<usize> {
        row_count(&self.inner.current_schema(), table).filter(|_| self.inner.is_in_write_tx())
    }

    /// True when the engine's memory has such a table.
    pub(crate) fn knows_table(&self, table: &str) -> bool {
        let schema = self.inner.current_schema();
        schema.get_btree_table(NamespaceId::ROOT, table).is_some()
    }

    /// Hands the name of each index and that of its table to `each`.
    pub(crate) fn for_each_index(&self, mut each: impl FnMut(&str, &str)) {
        for index in self.inner.current_schema().all_indexes() {
            each(&index.name, &index.table_name);
        }
    }
}

/// Triggers are added to the memory and exchanged there, so a schema with any has no count.
pub(super) fn row_count(schema: &Schema, table: &str) -> Option<usize> {
    schema.get_btree_table(NamespaceId::ROOT, table)?;
    let has_triggers = schema.triggers(NamespaceId::ROOT).next().is_some();
    (!has_triggers).then(|| 1 + schema.get_indices(NamespaceId::ROOT, table).count())
}
