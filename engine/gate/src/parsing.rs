//! Calls of the parser, with its errors and panics as SQL errors.
//!
//! A parameter that only SQLite can read (see `tokens`) passes the parser under another name, and has its own again in
//! the tree.

use std::panic::{AssertUnwindSafe, catch_unwind};

use turso_parser::ast::{As, Cmd, Expr, Name, ResultColumn, Stmt};
use turso_parser::parser::Parser;

use super::walk::{self, Visitor};
use super::{syntax, tokens};
use crate::error::{Error, Result};

/// Parses one statement of a text that was scanned.
pub(super) fn parse_command(sql: &str) -> Result<Cmd> {
    parse_after("", sql)
}

/// The same for one that stands behind `before`.
pub(super) fn parse_after(before: &str, sql: &str) -> Result<Cmd> {
    run_parser(before, sql).or_else(|error| match Disguise::of(sql) {
        Some((disguise, text)) => disguise.parse(before, &text),
        None => Err(error),
    })
}

/// Parses a statement of the schema table.
pub(super) fn parse(sql: &str) -> Result<Stmt> {
    match parse_command(sql)? {
        Cmd::Stmt(statement) => Ok(statement),
        _ => Err(Error::sql("EXPLAIN is no object")),
    }
}

/// The parser is not ours: should it panic, that is an error of this statement.
fn run_parser(before: &str, sql: &str) -> Result<Cmd> {
    let parsed = catch_unwind(AssertUnwindSafe(|| Parser::new(sql.as_bytes()).next()));
    match parsed {
        Ok(Some(Ok(command))) => Ok(command),
        Ok(Some(Err(error))) => Err(syntax::parser_error(before, sql, &error)),
        Ok(None) => Err(Error::sql("no statement")),
        Err(_) => Err(Error::sql("syntax error")),
    }
}

/// What stands for the prefixes `:` and `#`: a colon, and a character that the text does not have.
struct Disguise {
    colon: String,
    hash: String,
}

impl Disguise {
    /// With the text for the parser, if a parameter needs it.
    fn of(sql: &str) -> Option<(Self, String)> {
        let is_foreign = |place: &std::ops::Range<usize>| tokens::is_foreign(&sql[place.clone()]);
        let mut places = tokens::parameters(sql).filter(is_foreign).peekable();
        places.peek()?;
        // Unicode sets these aside for the internal use of programs.
        let mut unused = ('\u{FDD0}'..='\u{FDEF}').filter(|mark| !sql.contains(*mark));
        let disguise = Self {
            colon: format!(":{}", unused.next()?),
            hash: format!(":{}", unused.next()?),
        };
        let (mut text, mut done) = (String::new(), 0);
        for place in places {
            text += &sql[done..place.start];
            text += match sql[place.start..].starts_with(':') {
                true => &disguise.colon,
                false => &disguise.hash,
            };
            done = place.start + 1;
        }
        Some((disguise, text + &sql[done..]))
    }

    fn parse(mut self, before: &str, text: &str) -> Result<Cmd> {
        let mut command = run_parser(before, text).map_err(|error| match error {
            Error::Sql { message, .. } => Error::sql(self.removed(&message)),
            other => other,
        })?;
        let (Cmd::Stmt(stmt) | Cmd::Explain(stmt) | Cmd::ExplainQueryPlan { stmt, .. }) =
            &mut command;
        walk::statement(stmt, &mut self)?;
        Ok(command)
    }

    fn removed(&self, text: &str) -> String {
        text.replace(&self.colon, ":").replace(&self.hash, "#")
    }
}

impl Visitor for Disguise {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        if let Expr::Variable(parameter) = expr
            && let Some(name) = &mut parameter.name
        {
            *name = self.removed(name).into();
        }
        Ok(())
    }

    fn columns(&mut self, columns: &mut [ResultColumn]) -> Result<()> {
        for column in columns {
            if let ResultColumn::Expr(_, Some(As::ImplicitColumnName(name))) = column {
                *name = Name::exact(self.removed(name.as_str()));
            }
        }
        Ok(())
    }
}
