//! Syntax trees of the texts that rewrites put together.

use turso_parser::ast::*;

use crate::error::{Error, Result};
use crate::parsing::parse;

/// An expression by its text.
pub(crate) fn expr_of(text: &str) -> Result<Expr> {
    match select_of(&format!("SELECT {text}"))?.body.select {
        OneSelect::Select { mut columns, .. } => match columns.pop() {
            Some(ResultColumn::Expr(expr, _)) => Ok(*expr),
            _ => Err(too_long()),
        },
        OneSelect::Values(_) => Err(too_long()),
    }
}

/// A SELECT by its text.
pub(crate) fn select_of(text: &str) -> Result<Select> {
    match parse(text)? {
        Stmt::Select(select) => Ok(select),
        _ => Err(too_long()),
    }
}

/// A statement of a trigger by its text.
pub(super) fn command_of(text: &str) -> Result<TriggerCmd> {
    match parse(&format!("CREATE TRIGGER t INSERT ON t BEGIN {text}; END"))? {
        Stmt::CreateTrigger { mut commands, .. } => commands.pop().ok_or_else(too_long),
        _ => Err(too_long()),
    }
}

/// Returns a query with these rows, which IN converts by the affinities of `typed`: it takes those of the last SELECT.
pub(super) fn typed_as(rows: &str, typed: &str) -> String {
    format!("{rows} UNION ALL SELECT * FROM ({typed}) WHERE 0")
}

/// The text of a clause that may be absent, behind a word.
pub(super) fn clause(word: &str, part: Option<&impl std::fmt::Display>) -> String {
    part.map_or_else(String::new, |part| format!("{word} {part}"))
}

/// The text was made of parsed parts, so only the parser's own limits can speak against it.
fn too_long() -> crate::error::Error {
    Error::sql("the statement is too large to be rewritten")
}
