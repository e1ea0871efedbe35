//! DROP COLUMN of a column that has a REFERENCES clause.
//!
//! SQLite drops the key with the column. The engine refuses, or, where the name has a capital letter, leaves the
//! key behind, and the table takes no more rows. So the table is first made again without that clause, with its
//! rows, row ids, indexes, triggers and sequence. That takes only statements which every released version can
//! apply, on a replica and in a restore.

use turso_parser::ast::{AlterTableBody, ColumnConstraint, CreateTableBody, Stmt};

use crate::adapter::Connection;
use crate::batch::finals;
use crate::ddl::parse_one;
use crate::error::{Error, Result};
use crate::log::logged;
use crate::names;
use crate::statement_gate::{Limits, TableFacts};
use crate::stored_text::layout;
use crate::threads::facts::Facts;
use crate::threads::keys;

/// A column that is to be dropped, and belongs to a foreign key.
pub(crate) struct KeyColumn<'f> {
    facts: &'f Facts,
    limits: &'f Limits,
    table: &'f TableFacts,
    column: &'f str,
}

impl<'f> KeyColumn<'f> {
    /// The column that a schema statement drops, if it is such a one.
    pub(crate) fn of(statement: &Stmt, facts: &'f Facts, limits: &'f Limits) -> Option<Self> {
        let Stmt::AlterTable(alter) = statement else {
            return None;
        };
        let AlterTableBody::DropColumn(dropped) = &alter.body else {
            return None;
        };
        let table = facts.of_gate().table(alter.name.name.as_str())?;
        let mut columns = table.columns.iter();
        let column = columns.find(|column| names::same(column, dropped.as_str()))?;
        let mut in_keys = table.foreign_keys.iter().flat_map(|key| &key.columns);
        in_keys
            .any(|name| names::same(name, column))
            .then_some(Self {
                facts,
                limits,
                table,
                column,
            })
    }

    /// Takes the key away, and runs the client's statement.
    pub(crate) fn drop_by(&self, connection: &mut Connection, sql: &str) -> Result<()> {
        keys::undone_on_error(connection, |connection| {
            connection.without_foreign_keys(|connection| self.rebuild(connection))?;
            logged::run_ddl(connection, sql).map(drop)
        })
    }

    fn rebuild(&self, connection: &mut Connection) -> Result<()> {
        let texts = self.texts(connection)?;
        let (create, others) = texts.split_first().ok_or_else(|| self.unreadable())?;
        let create = self.without_key(create)?;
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
        self.declare(connection, &create)?;
        let fill = format!("INSERT OR ABORT INTO {table} ({columns}) SELECT {places} FROM {copy}");
        connection.execute(&fill, &[])?;
        logged::run_ddl(connection, &format!("DROP TABLE {copy}"))?;
        for text in others {
            self.declare(connection, text)?;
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
    fn declare(&self, connection: &mut Connection, sql: &str) -> Result<()> {
        logged::run_ddl(connection, &self.facts.inspect(sql, self.limits)?.sql).map(drop)
    }

    /// The table's text without the column's REFERENCES. A key among the table's constraints keeps its column, as
    /// in SQLite.
    fn without_key(&self, create: &str) -> Result<String> {
        let Stmt::CreateTable {
            body: CreateTableBody::ColumnsAndConstraints { mut columns, .. },
            ..
        } = parse_one(create)?
        else {
            return Err(self.unreadable());
        };
        let mut declared = columns.iter();
        let at = declared.position(|column| names::same(column.col_name.as_str(), self.column));
        let at = at.ok_or_else(|| self.unreadable())?;
        let constraints = &mut columns[at].constraints;
        let before = constraints.len();
        constraints.retain(|c| !matches!(c.constraint, ColumnConstraint::ForeignKey { .. }));
        let in_keys = self.table.foreign_keys.iter().flat_map(|key| &key.columns);
        if in_keys.filter(|c| names::same(c, self.column)).count() > before - constraints.len() {
            return Err(Error::Sql {
                code: "SQLITE_ERROR",
                message: format!(
                    "error in table {} after drop column: unknown column \"{}\" in foreign key \
                     definition",
                    self.table.name, self.column
                ),
            });
        }
        let written = layout::columns(create).into_iter().nth(at);
        let place = written.ok_or_else(|| self.unreadable())?.place;
        let (head, tail) = (&create[..place.start], &create[place.end..]);
        Ok(format!("{head}{}{tail}", columns[at]))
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

    fn unreadable(&self) -> Error {
        Error::Corrupt(format!(
            "the text of table {} does not declare column {}",
            self.table.name, self.column
        ))
    }
}
