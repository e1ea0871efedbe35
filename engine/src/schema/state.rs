//! Tells those who derive something from the schema which part of it to read again.

use std::sync::Arc;

use crate::engine::Engine;
use crate::threads::facts::Facts;

/// One committed version of a node's schema.
#[derive(Clone)]
pub struct SchemaState(Arc<Facts>);

impl Engine {
    /// The newest.
    pub fn schema_state(&self) -> SchemaState {
        SchemaState(self.shared().facts.get())
    }
}

impl SchemaState {
    /// Its `PRAGMA schema_version`.
    pub fn version(&self) -> i64 {
        self.0.version()
    }

    /// The tables that were made, altered, indexed or dropped since then; those that exist by their declared names.
    /// `None` if more may have changed.
    pub fn tables_changed_since(&self, earlier: &Self) -> Option<Vec<String>> {
        let facts = self.0.of_gate();
        let changed = facts.tables_changed_since(earlier.0.of_gate())?.into_iter();
        let declared = |name: String| facts.table(&name).map_or(name, |table| table.name.clone());
        Some(changed.map(declared).collect())
    }
}
