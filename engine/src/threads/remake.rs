//! Makes a table again, with its rows, row ids, indexes, triggers and sequence.
//!
//! That takes only statements which every released version can apply, on a replica and in a restore.

use crate::adapter::Connection;
use crate::batch::finals;
use crate::error::{Error, Result};
use crate::log::logged;
use crate::names;
use crate::schema::{exact_indexes, parse_one};
use crate::statement_gate::{ExactIndex, Limits, TableFacts};
use crate::stored_text::carried;
use crate::threads::facts::Facts;

/// A table that is to be made again.
pub(crate) struct Remake<'f> {
    pub(crate) facts: &'f Facts,
    pub(crate) limits: &'f Limits,
    pub(crate) table: &'f TableFacts,
}

impl Remake<'_> {
    /// `edit` makes the new text of the table from its declared one. Foreign keys must be off.
    pub(crate) fn run(
        &self,
        connection: &mut Connection,
        edit: impl FnOnce(&str) -> Result<String>,
    ) -> Result<()> {
        let texts = self.texts(connection)?;
        let missing = || match names::temporary_prefix(&self.table.name).is_some() {
            true => {
                Error::sql("a TEMP table cannot be altered in this way; copy its rows to a new one")
            }
            false => Error::Corrupt(format!("table {} has no text", self.table.name)),
        };
        let (create, others) = texts.split_first().ok_or_else(missing)?;
        let create = edit(create)?;
        // The gate refuses the new definition before anything is changed.
        self.facts.inspect(&create, self.limits)?;
        let sequences = finals::read_sequences(connection)?;
        let (table, copy) = (
            names::quote(&self.table.name),
            self.unused_name(connection)?,
        );
        let columns = self.table.columns_with_row_id();
        let places: Vec<String> = (0..columns.len()).map(|i| format!("c{i}")).collect();
        let columns: Vec<String> = columns.into_iter().map(names::quote).collect();
        let (columns, places) = (columns.join(", "), places.join(", "));

        logged::run_ddl(connection, &format!("CREATE TABLE {copy} ({places})"))?;
        let save = format!("INSERT INTO {copy} SELECT {columns} FROM {table}");
        connection.execute(&save, &[])?;
        logged::run_ddl(connection, &format!("DROP TABLE {table}"))?;
        self.declare(connection, self.facts, &create)?;
        let fill = format!("INSERT OR ABORT INTO {table} ({columns}) SELECT {places} FROM {copy}");
        connection.execute(&fill, &[])?;
        logged::run_ddl(connection, &format!("DROP TABLE {copy}"))?;
        // The gate rewrites indexes and triggers by the types of the columns.
        let facts = self.facts.read_again(connection)?;
        for text in others {
            self.declare(connection, &facts, text)?;
        }
        finals::write_sequences(connection, &sequences)
    }

    /// The texts of the table and then of its indexes and triggers, as clients see them.
    fn texts(&self, connection: &mut Connection) -> Result<Vec<String>> {
        let sql = "SELECT type, sql FROM sqlite_schema \
                   WHERE tbl_name = ? COLLATE NOCASE AND sql IS NOT NULL";
        let query = self.facts.inspect(sql, self.limits)?;
        let mut texts = Vec::new();
        connection.query(&query.sql, &[self.table.name.as_str().into()], |row| {
            let at = match row.text(0)? {
                "table" => 0,
                _ => texts.len(),
            };
            texts.insert(at, row.text(1)?.to_owned());
            Ok(())
        })?;
        Ok(texts)
    }

    /// Runs a CREATE statement as if a client had sent it.
    fn declare(&self, connection: &mut Connection, facts: &Facts, sql: &str) -> Result<()> {
        let usual = &facts.inspect(sql, self.limits)?.sql;
        let parsed = parse_one(usual)?;
        let exact = exact_indexes::if_needed(connection, ExactIndex::of(&parsed))?;
        let exact = exact.map(|it| carried::with_declared(&it.to_string(), sql));
        logged::run_ddl(connection, exact.as_deref().unwrap_or(usual)).map(drop)
    }

    fn unused_name(&self, connection: &mut Connection) -> Result<String> {
        let sql = "SELECT 1 FROM sqlite_schema WHERE name = ? COLLATE NOCASE";
        let mut name = tidegate_sql::builtins::REBUILD_TABLE.to_owned();
        while !connection
            .query_all(sql, &[name.as_str().into()])?
            .is_empty()
        {
            name.push('_');
        }
        Ok(name)
    }
}
