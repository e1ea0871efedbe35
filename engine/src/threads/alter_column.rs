//! libSQL's `ALTER TABLE t ALTER COLUMN c TO c …`, which gives a column a new definition.
//!
//! The engine's own statement changes rows without capturing them, so the table is made again instead. libSQL only
//! edits the table's text, and leaves rows that contradict it. A replica could not insert those, so here the values take
//! the new type, and must satisfy NOT NULL and CHECK.

use tidegate_sql::ErrorCode;
use tidegate_sql::builtins::DEFINITIONS_TABLE;
use turso_parser::ast::{AlterTableBody, ColumnConstraint, CreateTableBody, Stmt};

use crate::adapter::Connection;
use crate::ddl::parse_one;
use crate::error::{Error, Result};
use crate::names;
use crate::search::computed::Content;
use crate::search::queue;
use crate::statement_gate::{ALTER_COLUMN, Limits};
use crate::stored_text::{carried, splice};
use crate::threads::facts::Facts;
use crate::threads::keys;
use crate::threads::remake::Remake;

/// A column that gets a new definition.
pub(super) struct AlteredColumn<'f> {
    remake: Remake<'f>,
    /// Its place in the table.
    at: usize,
}

impl<'f> AlteredColumn<'f> {
    /// `None` for other statements.
    pub(super) fn of(
        statement: &Stmt,
        facts: &'f Facts,
        limits: &'f Limits,
    ) -> Result<Option<Self>> {
        let Stmt::AlterTable(alter) = statement else {
            return Ok(None);
        };
        let AlterTableBody::AlterColumn { old, .. } = &alter.body else {
            return Ok(None);
        };
        let (name, column) = (alter.name.name.as_str(), old.as_str());
        let missing = |message| Error::Sql {
            code: ErrorCode::Error,
            message,
        };
        let table = facts.of_gate().table(name);
        let table = table.ok_or_else(|| missing(format!("no such table: {name}")))?;
        let at = table.columns.iter().position(|it| names::same(it, column));
        let at = at.ok_or_else(|| missing(format!("no such column: \"{column}\"")))?;
        let remake = Remake {
            facts,
            limits,
            table,
        };
        Ok(Some(Self { remake, at }))
    }

    /// Carries out the client's statement, or changes nothing.
    pub(super) fn run(&self, connection: &mut Connection, sql: &str) -> Result<()> {
        let Remake { facts, table, .. } = self.remake;
        self.check_origin(connection)?;
        let edit = |create: &str| self.edited(create, &carried::declared(sql));
        keys::undone_on_error(connection, |connection| {
            let (orphans, contents) = (self.orphans(connection)?, self.contents(connection)?);
            let remade = connection.without_foreign_keys(|it| self.remake.run(it, edit));
            remade.map_err(|error| self.explain(error))?;
            // A key of the type INTEGER is the row id, and one of another type is not.
            let after = facts.of_gate().read_again(connection)?;
            let stored = after
                .table(&table.name)
                .map(|it| it.columns_with_row_id().len());
            if stored != Some(table.columns_with_row_id().len()) {
                return Err(ALTER_COLUMN.refuse(&self.name()));
            }
            if self.orphans(connection)? > orphans {
                return Err(self.explain(keys::violation()));
            }
            contents
                .iter()
                .try_for_each(|it| it.follow(connection).map(drop))
        })
    }

    /// The definition that a MySQL client has given a table would not follow.
    fn check_origin(&self, connection: &mut Connection) -> Result<()> {
        let name = self.remake.table.name.as_str();
        let sql = format!("SELECT 1 FROM {DEFINITIONS_TABLE} WHERE name = ? COLLATE NOCASE");
        if self
            .remake
            .facts
            .of_gate()
            .table(DEFINITIONS_TABLE)
            .is_none()
            || connection.query_all(&sql, &[name.into()])?.is_empty()
        {
            return Ok(());
        }
        Err(Error::sql(format!(
            "a MySQL client has defined table {name}; use MODIFY COLUMN in such a client"
        )))
    }

    fn edited(&self, create: &str, alter: &str) -> Result<String> {
        match splice::with_column_altered(create, self.at, alter) {
            Some(edited) if self.fixed_parts(&edited)? == self.fixed_parts(create)? => Ok(edited),
            _ => Err(ALTER_COLUMN.refuse(&self.name())),
        }
    }

    /// Whether the column is declared PRIMARY KEY, AUTOINCREMENT, UNIQUE and generated.
    fn fixed_parts(&self, create: &str) -> Result<[bool; 4]> {
        let mut parts = [false; 4];
        if let Stmt::CreateTable {
            body: CreateTableBody::ColumnsAndConstraints { columns, .. },
            ..
        } = parse_one(create)?
        {
            for named in columns
                .get(self.at)
                .into_iter()
                .flat_map(|it| &it.constraints)
            {
                match named.constraint {
                    ColumnConstraint::PrimaryKey { auto_increment, .. } => {
                        (parts[0], parts[1]) = (true, auto_increment)
                    }
                    ColumnConstraint::Unique(_) => parts[2] = true,
                    ColumnConstraint::Generated { .. } => parts[3] = true,
                    _ => {}
                }
            }
        }
        Ok(parts)
    }

    /// Counts them under the keys that the column had, since another type or collation can part a row from its parent.
    fn orphans(&self, connection: &mut Connection) -> Result<i64> {
        let Remake { facts, table, .. } = self.remake;
        let has_it = |name: &str, columns: &[String]| {
            names::same(name, &table.name)
                && columns
                    .iter()
                    .any(|it| names::same(it, &table.columns[self.at]))
        };
        let mut count = 0;
        for it in facts.of_gate().references() {
            let referred = match it.key.parent_columns.as_slice() {
                [] => table.primary_key.as_slice(),
                named => named,
            };
            if has_it(&it.child.name, &it.key.columns) || has_it(&it.key.parent, referred) {
                let sql = format!("SELECT count(*) FROM ({})", it.orphans());
                count += connection.query_integer(&sql, &[])?.unwrap_or(0);
            }
        }
        Ok(count)
    }

    /// The FTS5 tables that may index its values, whose text can change with their type.
    fn contents(&self, connection: &mut Connection) -> Result<Vec<Content>> {
        let facts = self.remake.facts.of_gate().read_again(connection)?;
        let may_be_it =
            |name: &str| names::same(name, &self.remake.table.name) || facts.table(name).is_none();
        let tables = (facts.search_tables())
            .filter(|it| it.content().is_some_and(|(name, _)| may_be_it(&name)));
        queue::index_all(connection, &facts)?;
        Content::of(connection, tables.cloned().collect())
    }

    fn explain(&self, error: Error) -> Error {
        match error {
            Error::Sql { code, message } if code.is_constraint() => Error::Sql {
                code,
                message: format!(
                    "{message}; existing rows do not fit the new definition of {}, so nothing was changed. Update them first",
                    self.name()
                ),
            },
            other => other,
        }
    }

    fn name(&self) -> String {
        let table = self.remake.table;
        format!("{}.{}", table.name, table.columns[self.at])
    }
}
