//! Tables and triggers, for those who ask with every batch or range.
//!
//! The schema table has no index. To look a name up there takes as long as the database has objects, which made a pass
//! over many tables quadratic. So a connection reads it once for each version of the schema.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use super::TableShape;
use super::triggers::{self, Trigger};
use crate::adapter::Connection;
use crate::ddl::fold;
use crate::error::Result;

/// Of one version of the schema.
pub(crate) struct Objects {
    /// By their folded names.
    tables: HashMap<String, Table>,
    /// Those that would fire, in creation order.
    pub live_triggers: Vec<Trigger>,
}

struct Table {
    name: String,
    sql: String,
    shape: OnceLock<Result<TableShape>>,
}

impl Objects {
    /// As the connection sees them now.
    pub fn of(connection: &mut Connection) -> Result<Arc<Self>> {
        connection.remembered(Self::read)
    }

    /// True when there is a table of this name.
    pub fn has_table(&self, name: &str) -> bool {
        self.tables.contains_key(&fold(name))
    }

    /// What [`table_shape`](super::table_shape) would read.
    pub fn shape(&self, name: &str) -> Result<Option<TableShape>> {
        self.tables.get(&fold(name)).map(Table::shape).transpose()
    }

    fn read(connection: &mut Connection) -> Result<Self> {
        let mut tables = HashMap::new();
        let sql = "SELECT name, sql FROM sqlite_schema WHERE type = 'table'";
        connection.query(sql, &[], |row| {
            let table = Table {
                name: row.text(0)?.to_owned(),
                sql: row.text(1)?.to_owned(),
                shape: OnceLock::new(),
            };
            tables.insert(fold(&table.name), table);
            Ok(())
        })?;
        Ok(Self {
            tables,
            live_triggers: triggers::live_triggers(connection)?,
        })
    }
}

impl Table {
    fn shape(&self) -> Result<TableShape> {
        let parse = || {
            let name = self.name.clone();
            TableShape::parse(&self.sql).map(|shape| TableShape { name, ..shape })
        };
        self.shape.get_or_init(parse).clone()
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
