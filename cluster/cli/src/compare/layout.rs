//! What a server's catalogue says of a database and its tables.

use std::collections::BTreeSet;

use serde::Serialize;

use super::server::Server;
use crate::Failure;

const OBJECTS: [&str; 6] = [
    "SELECT IF(TABLE_TYPE = 'VIEW', 'view', 'table'), TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE()",
    "SELECT 'trigger', CONCAT(TRIGGER_NAME, ' ', ACTION_TIMING, ' ', EVENT_MANIPULATION, ' ON ', EVENT_OBJECT_TABLE) FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = DATABASE()",
    "SELECT ROUTINE_TYPE, ROUTINE_NAME FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = DATABASE()",
    "SELECT 'event', EVENT_NAME FROM information_schema.EVENTS WHERE EVENT_SCHEMA = DATABASE()",
    // A key is known by its columns, because each server makes up its own names.
    "SELECT 'unique key', CONCAT(TABLE_NAME, ' (', LOWER(GROUP_CONCAT(IFNULL(COLUMN_NAME, 'expression') ORDER BY SEQ_IN_INDEX)), ')') \
     FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = DATABASE() AND NON_UNIQUE = 0 GROUP BY TABLE_NAME, INDEX_NAME",
    "SELECT 'foreign key', CONCAT(TABLE_NAME, ' (', LOWER(GROUP_CONCAT(COLUMN_NAME ORDER BY ORDINAL_POSITION)), ') to ', LOWER(REFERENCED_TABLE_NAME)) \
     FROM information_schema.KEY_COLUMN_USAGE WHERE TABLE_SCHEMA = DATABASE() AND REFERENCED_TABLE_NAME IS NOT NULL \
     GROUP BY TABLE_NAME, CONSTRAINT_NAME, REFERENCED_TABLE_NAME",
];

/// A table, a view, a key or a stored program.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct Object {
    pub kind: String,
    pub name: String,
}

impl Object {
    pub fn is_table(&self) -> bool {
        self.kind == "table"
    }

    /// Returns the name without the occasion that follows it for a trigger.
    pub fn own_name(&self) -> &str {
        let timings = [" BEFORE ", " AFTER "].map(|timing| self.name.find(timing));
        let end = timings
            .into_iter()
            .flatten()
            .min()
            .filter(|_| self.kind == "trigger");
        &self.name[..end.unwrap_or(self.name.len())]
    }
}

pub(super) async fn objects(server: &mut Server) -> Result<BTreeSet<Object>, Failure> {
    let mut all = BTreeSet::new();
    for sql in OBJECTS {
        let rows = server.texts(sql).await?.into_iter();
        all.extend(rows.map(|[kind, name]| Object {
            kind: kind.to_lowercase(),
            name,
        }));
    }
    Ok(all)
}

pub(super) fn quoted(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

/// One table on one server.
pub(super) struct Layout {
    /// The quoted name.
    pub table: String,
    /// This is `None` if the table is too large to be counted in one statement.
    pub rows: Option<u64>,
    /// The name and the declared type of each column.
    columns: Vec<[String; 2]>,
    /// The primary key, or else a unique key without NULL. It is empty if the table has neither.
    pub key: Vec<String>,
    /// The index holds the whole of the key's first column, and so gives its values in order.
    pub is_ordered: bool,
}

impl Layout {
    pub async fn read(server: &mut Server, name: &str) -> Result<Self, Failure> {
        let table = quoted(name);
        let columns = server.texts(&format!("SHOW COLUMNS FROM {table}")).await?;
        let parts: Vec<[String; 11]> = server.texts(&format!("SHOW INDEX FROM {table}")).await?;
        let identifies = |[_, repeats, _, _, column, .., nullable, _]: &[String; 11]| {
            repeats == "0" && !column.is_empty() && nullable != "YES"
        };
        // A server lists the primary key first.
        let mut indexes = parts.chunk_by(|[_, _, one, ..], [_, _, other, ..]| one == other);
        let key = indexes
            .find(|index| index.iter().all(identifies))
            .unwrap_or_default();
        Ok(Self {
            rows: server.count(&table).await?,
            table,
            columns,
            key: key
                .iter()
                .map(|[_, _, _, _, column, ..]| column.clone())
                .collect(),
            is_ordered: key
                .first()
                .is_some_and(|[.., prefix, _, _, method]| prefix.is_empty() && method == "BTREE"),
        })
    }

    /// Returns the first word of a column's type, which is empty if the table lacks the column.
    pub fn kind_of(&self, column: &str) -> &str {
        let found = self
            .columns
            .iter()
            .find(|[name, _]| name.eq_ignore_ascii_case(column));
        found
            .and_then(|[_, declared]| declared.split(['(', ' ']).next())
            .unwrap_or_default()
    }

    pub fn columns_beyond(&self, other: &Self) -> Vec<String> {
        self.names()
            .filter(|name| !other.has(name))
            .cloned()
            .collect()
    }

    /// Returns the columns that both tables have, and how many of the first ones identify a row.
    pub fn common_with(&self, other: &Self) -> (Vec<String>, usize) {
        let others = self.names().filter(|name| !self.key.contains(name));
        let columns = Vec::from_iter(
            self.key
                .iter()
                .chain(others)
                .filter(|name| other.has(name))
                .cloned(),
        );
        let key = match !self.key.is_empty() && columns.starts_with(&self.key) {
            true => self.key.len(),
            false => columns.len(),
        };
        (columns, key)
    }

    fn names(&self) -> impl Iterator<Item = &String> {
        self.columns.iter().map(|[name, _]| name)
    }

    fn has(&self, column: &str) -> bool {
        !self.kind_of(column).is_empty()
    }
}
