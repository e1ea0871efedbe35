//! The schema of a database: its tables and triggers, and their names and texts as they were declared.

use std::collections::{BTreeSet, HashMap};

use tidegate_gate::{SchemaSource, StoredSchema};
use tidegate_sql::schema_rows::{SchemaRow, SchemaRows};

use crate::adapter::{Connection, Reads};
use crate::error::Result;
use crate::names;

mod automatic_indexes;
pub mod declared;
pub(crate) mod default_markers;
pub(crate) mod exact_indexes;
pub(crate) mod key_indexes;
pub(crate) mod listings;
pub(crate) mod objects;
pub(crate) mod qualified_indexes;
pub(crate) mod row_statements;
pub(crate) mod rows;
mod shown;
pub(crate) mod spelling;
mod state;
mod table_info;
pub(crate) mod texts;
pub(crate) mod trigger_names;
pub mod triggers;

pub use state::SchemaState;
pub use tidegate_sql::shape::TableShape;
pub(crate) use tidegate_sql::shape::{
    Rules, has_quoted_integer_key, has_sized_integer_key, parse_one,
};
pub use tidegate_sql::{columns, rules};

/// The shape of a table, or `None` when there is no table of this name. Names compare
/// without regard to case.
pub fn table_shape(source: &mut impl Reads, name: &str) -> Result<Option<TableShape>> {
    if let Some(rows) = source.known_schema()? {
        return rows.object("table", name).map(SchemaRow::shape).transpose();
    }
    let mut found = None;
    source.read(
        "SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE",
        &[name.into()],
        |row| {
            found = Some((row.text(0)?.to_owned(), row.text(1)?.to_owned()));
            Ok(())
        },
    )?;
    let Some((name, sql)) = found else {
        return Ok(None);
    };
    let mut shape = TableShape::parse(&sql)?;
    shape.name = name;
    Ok(Some(shape))
}

impl SchemaSource for Connection {
    fn shared_rows(&mut self) -> Result<Option<SchemaRows>> {
        self.schema_rows().map(Some)
    }

    fn declared_tables(&mut self, tables: &BTreeSet<String>) -> Result<HashMap<String, String>> {
        Ok(declared::Names::of(self, tables.iter().map(|name| ("table", name.as_str())))?.tables)
    }

    fn stored_schema(&mut self) -> Result<StoredSchema> {
        let version = self.query_integer("PRAGMA schema_version", &[])?;
        let mut texts = Vec::new();
        self.query(
            "SELECT name, tbl_name, sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY rowid",
            &[],
            |row| {
                let (name, table, sql) = (row.text(0)?, row.text(1)?, row.text(2)?);
                if names::is_user(table) {
                    texts.push((name.to_owned(), sql.to_owned()));
                }
                Ok(())
            },
        )?;
        Ok(StoredSchema {
            version: version.unwrap_or(0),
            texts,
            declared_tables: declared::Names::read(self)?.tables,
        })
    }
}
