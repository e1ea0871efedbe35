//! Texts in double quotes, in CHECK, in a generated column and in the WHERE of an index.
//!
//! `CHECK (state IN ("open", "done"))`: SQLite takes a name in double quotes for a text where no column is
//! called so, and many schemas are written like that. The engine wants a column. So it gets a text.

use turso_parser::ast::*;

use super::schema_facts::SchemaFacts;
use super::walk::{self, Visitor};
use crate::error::Result;
use crate::names;
use crate::stored_text::splice;

/// Writes such texts in single quotes. Says whether there were any.
pub(super) fn settle(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    Ok(!settled(statement, facts)?.is_empty())
}

/// Returns the first such text of a statement that was written as `sql`.
pub(super) fn first(
    statement: &mut Stmt,
    sql: &str,
    facts: &SchemaFacts,
) -> Result<Option<String>> {
    // The tree of an ALTER COLUMN may lack the constraints.
    if let Stmt::AlterTable(alter) = &*statement
        && matches!(alter.body, AlterTableBody::AlterColumn { .. })
        && let Some(place) = splice::new_definition(sql)
        && let Ok(mut alone) = super::parse(&format!("CREATE TABLE t ({})", &sql[place]))
    {
        let columns = Texts::of_table(alter.name.name.as_str(), facts).columns;
        let mut found = settled(&mut alone, facts)?.into_iter();
        return Ok(found.find(|text| !columns.iter().any(|it| names::same(it, text))));
    }
    Ok(settled(statement, facts)?.into_iter().next())
}

/// Writes such texts in single quotes, and returns them.
fn settled(statement: &mut Stmt, facts: &SchemaFacts) -> Result<Vec<String>> {
    match statement {
        Stmt::CreateTable {
            body:
                CreateTableBody::ColumnsAndConstraints {
                    columns,
                    constraints,
                    ..
                },
            ..
        } => {
            let known = columns.iter().map(|c| c.col_name.as_str().to_owned());
            let mut texts = Texts::beside(known.collect());
            for column in columns {
                texts.column(column)?;
            }
            for constraint in constraints {
                if let TableConstraint::Check { expr, source } = &mut constraint.constraint {
                    texts.check(expr, source)?;
                }
            }
            Ok(texts.found)
        }
        Stmt::AlterTable(alter) => {
            let AlterTableBody::AddColumn(column) = &mut alter.body else {
                return Ok(Vec::new());
            };
            let mut texts = Texts::of_table(alter.name.name.as_str(), facts);
            texts.columns.push(column.col_name.as_str().to_owned());
            texts.column(column)?;
            Ok(texts.found)
        }
        Stmt::CreateIndex {
            tbl_name,
            where_clause,
            ..
        } => {
            let mut texts = Texts::of_table(tbl_name.as_str(), facts);
            walk::optional(where_clause, &mut texts)?;
            Ok(texts.found)
        }
        _ => Ok(Vec::new()),
    }
}

impl SchemaFacts {
    /// The same for a text of the schema table: its print, if it had any such texts.
    pub fn with_single_quotes(&self, sql: &str) -> Result<Option<String>> {
        let mut statement = super::parse(sql)?;
        Ok(settle(&mut statement, self)?.then(|| statement.to_string()))
    }
}

struct Texts {
    columns: Vec<String>,
    found: Vec<String>,
}

impl Texts {
    fn beside(columns: Vec<String>) -> Self {
        Self {
            columns,
            found: Vec::new(),
        }
    }

    fn of_table(name: &str, facts: &SchemaFacts) -> Self {
        let table = facts.table(name);
        Self::beside(table.map_or(Vec::new(), |table| table.columns.clone()))
    }

    fn column(&mut self, column: &mut ColumnDefinition) -> Result<()> {
        for constraint in &mut column.constraints {
            match &mut constraint.constraint {
                ColumnConstraint::Check { expr, source } => self.check(expr, source)?,
                ColumnConstraint::Generated { expr, .. } => walk::expr(expr, self)?,
                _ => {}
            }
        }
        Ok(())
    }

    /// The engine quotes `source` when the check fails.
    fn check(&mut self, expr: &mut Expr, source: &mut Option<String>) -> Result<()> {
        let before = self.found.len();
        walk::expr(expr, self)?;
        if self.found.len() > before {
            *source = None;
        }
        Ok(())
    }
}

impl Visitor for Texts {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        let Expr::Id(name) = &*expr else {
            return Ok(());
        };
        let text = name.as_str();
        let is_column = names::is_rowid_alias(text)
            || self.columns.iter().any(|column| names::same(column, text));
        if name.quoted_with('"') && !is_column {
            self.found.push(text.to_owned());
            *expr = Expr::Literal(Literal::String(names::literal(text)));
        }
        Ok(())
    }
}
