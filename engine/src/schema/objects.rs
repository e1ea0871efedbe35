//! Tables and triggers, for those who ask with every batch or range.

use std::sync::Arc;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use tidegate_sql::schema_rows::{SchemaRow, SchemaRows};

use super::TableShape;
use super::row_statements::RowStatements;
use super::triggers::{self, Trigger};
use crate::adapter::Connection;
use crate::error::Result;

/// Of one version of the schema.
pub(crate) struct Objects {
    rows: SchemaRows,
    /// By the names under which they were asked for.
    statements: Mutex<FxHashMap<String, Arc<RowStatements>>>,
    /// Those that would fire, in creation order.
    pub live_triggers: Vec<Trigger>,
}

impl Objects {
    /// As the connection sees them now.
    pub fn of(connection: &mut Connection) -> Result<Arc<Self>> {
        connection.remembered(Self::read)
    }

    /// True when there is a table of this name.
    pub fn has_table(&self, name: &str) -> bool {
        self.rows.object("table", name).is_some()
    }

    /// What [`table_shape`](super::table_shape) would read.
    pub fn shape(&self, name: &str) -> Result<Option<TableShape>> {
        self.rows
            .object("table", name)
            .map(SchemaRow::shape)
            .transpose()
    }

    /// The same with the statements for its rows.
    pub fn statements(&self, name: &str) -> Result<Option<Arc<RowStatements>>> {
        let mut kept = self.statements.lock();
        if !kept.contains_key(name)
            && let Some(shape) = self.shape(name)?
        {
            kept.insert(name.to_owned(), Arc::new(RowStatements::of(shape)));
        }
        Ok(kept.get(name).cloned())
    }

    fn read(connection: &mut Connection) -> Result<Self> {
        Ok(Self {
            rows: connection.schema_rows()?,
            statements: Mutex::default(),
            live_triggers: triggers::live_triggers(connection)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::Store;

    fn columns(connection: &mut Connection) -> Vec<String> {
        let shape = Objects::of(connection).unwrap().shape("T").unwrap();
        shape.map(|shape| shape.columns).unwrap_or_default()
    }

    #[test]
    fn objects_are_read_anew_after_every_schema_statement_and_only_then() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let (mut writer, mut reader) = (store.internal().unwrap(), store.reader().unwrap());
        for (sql, expected, triggers) in [
            ("CREATE TABLE t (a)", "a", 0),
            ("ALTER TABLE t ADD COLUMN b", "ab", 0),
            ("ALTER TABLE t RENAME COLUMN a TO c", "cb", 0),
            ("ALTER TABLE t DROP COLUMN c", "b", 0),
            ("CREATE TRIGGER x DELETE ON t BEGIN SELECT 1; END", "b", 1),
            ("DROP TRIGGER x", "b", 0),
            ("ALTER TABLE t RENAME TO u", "", 0),
            ("CREATE TABLE t (d)", "d", 0),
            ("DROP TABLE t", "", 0),
        ] {
            writer.execute(sql, &[]).unwrap();
            let objects = Objects::of(&mut reader).unwrap();
            assert_eq!(columns(&mut reader).concat(), expected, "{sql}");
            assert_eq!(objects.live_triggers.len(), triggers, "{sql}");
            assert!(Arc::ptr_eq(&objects, &Objects::of(&mut reader).unwrap()));
        }
    }

    #[test]
    fn a_schema_that_was_rolled_back_is_not_taken_for_the_next_one_of_its_version() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let mut writer = store.internal().unwrap();
        for column in ["a", "b"] {
            writer.execute("BEGIN IMMEDIATE", &[]).unwrap();
            let create = format!("CREATE TABLE t ({column})");
            writer.execute(&create, &[]).unwrap();
            assert_eq!(columns(&mut writer), [column]);
            writer.execute("ROLLBACK", &[]).unwrap();
        }
    }
}
