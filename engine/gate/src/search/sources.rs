//! One FTS5 table of a FROM clause, or the target of a write, while the names that refer to it are rewritten.

use turso_parser::ast::*;

use super::plan::{FUNCTION, Output, Plan, ROW_ID, SLOTS, Term, slot_name};
use super::table::SearchTable;
use crate::error::{Error, Result};
use crate::names;

/// A column of an FTS5 table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Field {
    Column(usize),
    RowId,
    Rank,
    /// The hidden column that has the table's name.
    Table,
}

/// See the module's head.
pub(super) struct Read<'f> {
    pub table: &'f SearchTable,
    /// What the client writes before its columns.
    pub alias: String,
    pub stored: Stored,
    pub plan: Plan,
    /// Of the terms.
    pub queries: Vec<Expr>,
    /// Of each output.
    arguments: Vec<Vec<Expr>>,
}

/// What the engine reads in its place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stored {
    /// Its content table, or the search function, under the alias.
    Source,
    /// Its content table as the target of a write.
    Content,
    /// Its queue as the target of a write.
    Queue,
}

impl Field {
    /// The column of this name.
    pub fn of(table: &SearchTable, name: &str) -> Option<Self> {
        match table.declaration.column(name) {
            Some(column) => Some(Self::Column(column)),
            None if names::same(name, &table.name) => Some(Self::Table),
            None if names::same(name, "rank") => Some(Self::Rank),
            None => names::is_rowid_alias(name).then_some(Self::RowId),
        }
    }
}

impl<'f> Read<'f> {
    pub fn new(table: &'f SearchTable, alias: &str, stored: Stored) -> Self {
        Self {
            table,
            alias: alias.to_owned(),
            stored,
            plan: Plan::default(),
            queries: Vec::new(),
            arguments: Vec::new(),
        }
    }

    /// Adds `field MATCH query`.
    pub fn add_term(&mut self, field: Field, query: Expr) {
        self.plan.terms.push(match field {
            Field::Column(column) => Term::Match(Some(column)),
            Field::Rank => Term::Rank,
            Field::Table | Field::RowId => Term::Match(None),
        });
        self.queries.push(query);
    }

    /// What stands for a column. All terms must have been added.
    pub fn field(&mut self, field: Field) -> Result<Expr> {
        let content = self.table.content().filter(|_| self.plan.terms.is_empty());
        let (table, column) = match (field, self.stored, content) {
            (Field::Table, ..) => {
                return Err(Error::sql(format!(
                    "{} is no value here: use it before MATCH, or as the first argument of bm25(), highlight() or \
                     snippet()",
                    self.table.name
                )));
            }
            (Field::Rank, ..) if !self.plan.has_match() => return Ok(Expr::Literal(Literal::Null)),
            (Field::Rank, ..) => return Ok(self.output(Output::Rank, Vec::new())),
            (Field::RowId, Stored::Queue, _) => (self.table.queue(), "new_id".to_owned()),
            (Field::Column(at), Stored::Queue, _) => (self.table.queue(), format!("c{at}")),
            (Field::RowId, _, None) => (self.alias.clone(), ROW_ID.to_owned()),
            (Field::Column(at), _, None) => return Ok(self.output(Output::Column(at), Vec::new())),
            (_, stored, Some((table, id))) => (
                match stored {
                    Stored::Source => self.alias.clone(),
                    _ => table,
                },
                match field {
                    Field::Column(at) => self.table.content_column(at),
                    _ => id.to_owned(),
                },
            ),
        };
        let column = qualified(&table, &column);
        // The columns of an FTS5 table have no affinity, whatever those of an external table have.
        let is_typed = field != Field::RowId && !self.table.has_content();
        Ok(match is_typed {
            true => Expr::Parenthesized(vec![Expr::unary(UnaryOperator::Positive, column).into()]),
            false => column,
        })
    }

    /// What stands for a call of an auxiliary function. `arguments` are those behind the table.
    pub fn call(&mut self, function: &str, arguments: Vec<Expr>) -> Result<Expr> {
        let output = match function {
            "bm25" => Output::Bm25(arguments.len()),
            "highlight" => Output::Highlight,
            _ => Output::Snippet,
        };
        if arguments.len() != output.arguments() {
            return Err(Error::sql(format!(
                "wrong number of arguments to function {function}()"
            )));
        }
        if !self.plan.has_match() {
            return Err(out_of_context(function));
        }
        Ok(self.output(output, arguments))
    }

    /// What the FROM clause reads in its place.
    pub fn into_source(self) -> Result<SelectTable> {
        let alias = Some(As::As(Name::exact(self.alias)));
        if let Some((content, _)) = self.table.content().filter(|_| self.plan.terms.is_empty()) {
            let content = QualifiedName::single(Name::exact(content));
            return Ok(SelectTable::Table(content, alias, None));
        }
        if self.plan.outputs.len() > SLOTS || self.plan.arguments() > SLOTS {
            return Err(Error::sql(format!(
                "a search of {} may read {SLOTS} columns and functions, with {SLOTS} arguments in all",
                self.table.name
            )));
        }
        let texts = [&self.table.name, &self.table.using, &self.plan.to_string()];
        let texts = texts.map(|text| Expr::Literal(Literal::String(names::literal(text))));
        let values = (self.queries.into_iter()).chain(self.arguments.into_iter().flatten());
        Ok(SelectTable::TableCall(
            QualifiedName::single(Name::exact(FUNCTION.to_owned())),
            texts.into_iter().chain(values).map(Box::new).collect(),
            alias,
        ))
    }

    fn output(&mut self, output: Output, arguments: Vec<Expr>) -> Expr {
        let mut known = self.plan.outputs.iter().zip(&self.arguments);
        let known = known.position(|known| known == (&output, &arguments));
        let slot = known.unwrap_or_else(|| {
            self.plan.outputs.push(output);
            self.arguments.push(arguments);
            self.arguments.len() - 1
        });
        qualified(&self.alias, &slot_name(slot))
    }
}

pub(super) fn qualified(table: &str, column: &str) -> Expr {
    Expr::Qualified(
        Name::exact(table.to_owned()),
        Name::exact(column.to_owned()),
    )
}

pub(super) fn out_of_context(function: &str) -> crate::error::Error {
    Error::sql(format!(
        "unable to use function {function} in the requested context: it needs a MATCH on its table that WHERE or ON \
         joins to its other conditions with AND"
    ))
}
