//! Queries on whatever can be read.

use tidegate_sql::schema_rows::SchemaRows;

use super::{Connection, Row};
use crate::error::Result;
use crate::value::Value;

/// What a read view and a bare connection have in common, for what is read through either:
/// table shapes, openings, settings.
pub trait Reads {
    /// Runs a query and hands each row to `each`; an error from `each` ends it.
    fn read(
        &mut self,
        sql: &str,
        params: &[Value],
        each: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<()>;

    /// The same for a query that can reach a client's expressions, as in a view or a generated column.
    fn read_computed(
        &mut self,
        sql: &str,
        params: &[Value],
        each: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<()> {
        self.read(sql, params, each)
    }

    /// The schema table as these queries see it, if it is in memory.
    fn known_schema(&mut self) -> Result<Option<SchemaRows>> {
        Ok(None)
    }
}

impl Reads for Connection {
    fn read(
        &mut self,
        sql: &str,
        params: &[Value],
        each: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<()> {
        self.query(sql, params, each).map(drop)
    }

    fn known_schema(&mut self) -> Result<Option<SchemaRows>> {
        let version = self.schema_version()?;
        Ok(self.schemas.get(&self.inner, version))
    }
}

/// True when the file holds a table of this name.
pub fn table_exists(connection: &mut Connection, name: &str) -> Result<bool> {
    if connection.is_autocommit()
        && let Some(rows) = connection.known_schema()?
    {
        return Ok(rows
            .named(name)
            .any(|row| row.kind == "table" && row.name == name));
    }
    let found = connection.query_integer(
        "SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND name = ?",
        &[name.into()],
    )?;
    Ok(found == Some(1))
}
