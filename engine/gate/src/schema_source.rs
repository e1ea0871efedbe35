//! How the gate reads a schema without depending on the embedded engine.

use std::collections::{BTreeSet, HashMap};
use std::ops::DerefMut;

use tidegate_sql::schema_rows::SchemaRows;

use crate::error::Result;

/// The user's part of a database's schema table.
#[derive(Debug)]
pub struct StoredSchema {
    /// `PRAGMA schema_version`
    pub version: i64,
    /// The name and CREATE statement of each object, in the order of the schema table.
    pub texts: Vec<(String, String)>,
    /// Table names as they were declared, by the lower-case names that the engine stores.
    pub declared_tables: HashMap<String, String>,
}

/// A connection from which [`SchemaFacts`](crate::SchemaFacts) can be read.
pub trait SchemaSource {
    /// Reads the schema table.
    fn stored_schema(&mut self) -> Result<StoredSchema>;

    /// The schema table in a form that tells what has changed, if the source has one.
    fn shared_rows(&mut self) -> Result<Option<SchemaRows>> {
        Ok(None)
    }

    /// [`StoredSchema::declared_tables`], of at least these tables.
    fn declared_tables(&mut self, _tables: &BTreeSet<String>) -> Result<HashMap<String, String>> {
        Ok(self.stored_schema()?.declared_tables)
    }
}

/// A guard or box around a connection works too, as it would for a parameter of the connection's own type.
impl<T: DerefMut<Target: SchemaSource>> SchemaSource for T {
    fn stored_schema(&mut self) -> Result<StoredSchema> {
        (**self).stored_schema()
    }

    fn shared_rows(&mut self) -> Result<Option<SchemaRows>> {
        (**self).shared_rows()
    }

    fn declared_tables(&mut self, tables: &BTreeSet<String>) -> Result<HashMap<String, String>> {
        (**self).declared_tables(tables)
    }
}
