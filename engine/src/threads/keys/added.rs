//! `ADD COLUMN … DEFAULT 1 REFERENCES p`, which gives every row a parent without writing one.
//!
//! The engine checks nothing. SQLite rejects the statement for any table with rows; here it fails if the parent is missing.

use turso_parser::ast::{AlterTable, AlterTableBody, ColumnConstraint, Stmt};

use crate::adapter::Connection;
use crate::error::Result;
use crate::names;
use crate::statement_gate::SchemaFacts;

/// Such a column.
pub(crate) struct AddedKey<'s> {
    table: &'s str,
    column: &'s str,
}

impl<'s> AddedKey<'s> {
    /// `None` also while foreign keys are not enforced.
    pub(crate) fn of(statement: &'s Stmt, connection: &Connection) -> Option<Self> {
        let Stmt::AlterTable(AlterTable {
            name,
            body: AlterTableBody::AddColumn(column),
        }) = statement
        else {
            return None;
        };
        let constraints = || column.constraints.iter().map(|it| &it.constraint);
        let is_due = constraints().any(|it| matches!(it, ColumnConstraint::ForeignKey { .. }))
            && constraints().any(|it| matches!(it, ColumnConstraint::Default(_)));
        (is_due && connection.has_foreign_keys() && !connection.ignores_violations()).then(|| {
            Self {
                table: name.name.as_str(),
                column: column.col_name.as_str(),
            }
        })
    }

    /// After the statement, with the facts from before it.
    pub(crate) fn has_orphans(
        &self,
        connection: &mut Connection,
        before: &SchemaFacts,
    ) -> Result<bool> {
        let facts = before.read_again(connection)?;
        for key in facts.references() {
            if names::same(&key.child.name, self.table)
                && matches!(&key.key.columns[..], [column] if names::same(column, self.column))
                && !connection
                    .query_all(&format!("{} LIMIT 1", key.orphans()), &[])?
                    .is_empty()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
