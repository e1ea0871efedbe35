//! DROP COLUMN of a column that has a REFERENCES clause.
//!
//! SQLite drops the key with the column. The engine refuses, or, where the name has a capital letter, leaves the
//! key behind, and the table takes no more rows. So the table is first made again without that clause.

use turso_parser::ast::{AlterTableBody, ColumnConstraint, CreateTableBody, Stmt};

use crate::adapter::Connection;
use crate::ddl::parse_one;
use crate::error::{Error, Result};
use crate::log::logged;
use crate::names;
use crate::statement_gate::{Limits, TableFacts};
use crate::stored_text::layout;
use crate::threads::facts::Facts;
use crate::threads::keys;
use crate::threads::remake::Remake;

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
        let remake = Remake {
            facts: self.facts,
            limits: self.limits,
            table: self.table,
        };
        keys::undone_on_error(connection, |connection| {
            connection.without_foreign_keys(|it| remake.run(it, |text| self.without_key(text)))?;
            logged::run_ddl(connection, sql).map(drop)
        })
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
            return Err(Error::sql(format!(
                "error in table {} after drop column: unknown column \"{}\" in foreign key \
                     definition",
                self.table.name, self.column
            )));
        }
        let written = layout::columns(create).into_iter().nth(at);
        let place = written.ok_or_else(|| self.unreadable())?.place;
        let (head, tail) = (&create[..place.start], &create[place.end..]);
        Ok(format!("{head}{}{tail}", columns[at]))
    }

    fn unreadable(&self) -> Error {
        Error::Corrupt(format!(
            "the text of table {} does not declare column {}",
            self.table.name, self.column
        ))
    }
}
