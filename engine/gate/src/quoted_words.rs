//! The words in double quotes that stand for values. The engine takes one that names no column as a string.
//!
//! Only the engine knows which names are in scope. A word in backticks is never a string, so a statement is tested by
//! compiling it with its own words in backticks. They are replaced before any rewrite, so those of a view that the gate
//! writes out keep their meaning.

use turso_parser::ast::*;

use super::mentions::Named;
use super::quoting::{has_column, word};
use super::schema_facts::SchemaFacts;
use super::walk::{self, Reach};
use super::{Limits, SessionValues, bind_session_values, classify, parse_piece, rewrite, scan};
use crate::error::{Error, Result};
use crate::names;

/// A query or a write, and its words in the order of [`Self::probe`].
pub struct QuotedWords {
    statement: Stmt,
    /// The words, without their quotes.
    pub words: Vec<String>,
}

impl QuotedWords {
    /// Returns the statements that a text stands for, if the gate has accepted it. A view is its query. A trigger is
    /// its condition and its commands, with parameters in the place of NEW and OLD.
    pub fn all_in(sql: &str) -> Vec<Self> {
        let pieces = scan::pieces(sql, &Limits::default()).unwrap_or_default();
        let Some(Ok((mut command, _))) = pieces.first().map(parse_piece) else {
            return Vec::new();
        };
        let statements = match rewrite::statement_of(&mut command) {
            Stmt::CreateView { select, .. } => vec![Stmt::Select(select.clone())],
            Stmt::CreateTrigger {
                when_clause,
                commands,
                ..
            } => {
                let condition = when_clause.take().map(query_of);
                let commands = commands.drain(..).map(statement_of);
                condition
                    .into_iter()
                    .chain(commands)
                    .map(detached)
                    .collect()
            }
            other => vec![other.clone()],
        };
        let all = statements.into_iter().map(Self::of);
        all.filter(|it| !it.words.is_empty()).collect()
    }

    fn of(mut statement: Stmt) -> Self {
        let mut words = Vec::new();
        walk::each_mut(&mut statement, Reach::Subqueries, |expr| {
            words.extend(word(expr).map(str::to_owned));
        });
        Self { statement, words }
    }

    /// Returns a text that compiles only if the words with the chosen indexes are names. It must not run.
    pub fn probe(&self, is_chosen: impl Fn(usize) -> bool, facts: &SchemaFacts) -> Result<String> {
        let (mut command, mut index) = (Cmd::Stmt(self.statement.clone()), 0);
        let statement = rewrite::statement_of(&mut command);
        walk::each_mut(statement, Reach::Subqueries, |expr| {
            if let Some(name) = word(expr) {
                if is_chosen(index) {
                    *expr = Expr::Id(Name::from_string(format!("`{}`", name.replace('`', "``"))));
                }
                index += 1;
            }
        });
        // A printed column keeps the name that its text gave it, so the name is not changed by the backticks.
        let text = rewrite::print(&mut command.clone())?;
        let inspected = classify::classify(&mut command, &text, facts, false)?;
        let named = Named::by(rewrite::statement_of(&mut command), &[], facts);
        match named.unknown_column {
            Some(name) => Err(Error::sql(format!("no such column: {name}"))),
            None if inspected.uses_session_values => {
                bind_session_values(&inspected.sql, &SessionValues::default())
            }
            None => Ok(inspected.sql),
        }
    }

    /// Returns the first word that no table has as a column.
    pub fn first_unknown(&self, facts: &SchemaFacts) -> Option<&String> {
        let is_known = |word: &String| facts.tables().any(|table| has_column(table, word));
        self.words.iter().find(|word| !is_known(word))
    }
}

/// Returns the value of `PRAGMA tidegate_strict_definitions = value`, if that is the statement.
pub fn strict_definitions(sql: &str) -> Option<bool> {
    let head = sql.trim_start().get(..6)?;
    if !head.eq_ignore_ascii_case("PRAGMA") {
        return None;
    }
    match super::parse_checked(sql, &Limits::default())? {
        Stmt::Pragma {
            name,
            body: Some(PragmaBody::Equals(value) | PragmaBody::Call(value)),
        } if names::same(name.name.as_str(), "tidegate_strict_definitions") => {
            Some(super::is_on(&value))
        }
        _ => None,
    }
}

fn query_of(condition: Box<Expr>) -> Stmt {
    Stmt::Select(Select {
        with: None,
        body: SelectBody {
            select: OneSelect::Select {
                distinctness: None,
                columns: vec![ResultColumn::Expr(condition, None)],
                from: None,
                where_clause: None,
                group_by: None,
                window_clause: Vec::new(),
            },
            compounds: Vec::new(),
        },
        order_by: Vec::new(),
        limit: None,
    })
}

fn statement_of(command: TriggerCmd) -> Stmt {
    match command {
        TriggerCmd::Select(select) => Stmt::Select(select),
        TriggerCmd::Insert {
            tbl_name,
            col_names,
            select,
            upsert,
            returning,
            ..
        } => Stmt::Insert {
            with: None,
            or_conflict: None,
            tbl_name: QualifiedName::single(tbl_name),
            columns: col_names,
            body: InsertBody::Select(select, upsert),
            returning,
        },
        TriggerCmd::Update {
            tbl_name,
            sets,
            from,
            where_clause,
            ..
        } => Stmt::Update(Update {
            with: None,
            or_conflict: None,
            tbl_name: QualifiedName::single(tbl_name),
            indexed: None,
            sets,
            from,
            where_clause,
            returning: Vec::new(),
        }),
        TriggerCmd::Delete {
            tbl_name,
            where_clause,
        } => Stmt::Delete {
            with: None,
            tbl_name: QualifiedName::single(tbl_name),
            indexed: None,
            where_clause,
            returning: Vec::new(),
        },
    }
}

/// Replaces what has a meaning only in a trigger. As in libSQL, the message of RAISE may be in double quotes.
fn detached(mut statement: Stmt) -> Stmt {
    let Ok(Stmt::Select(query)) = super::parse("VALUES (?1)") else {
        unreachable!("the text is a query");
    };
    let OneSelect::Values(rows) = &query.body.select else {
        unreachable!("the text is a list of values");
    };
    let is_row = |name: &Name| {
        ["new", "old"]
            .iter()
            .any(|it| names::same(it, name.as_str()))
    };
    walk::each_mut(&mut statement, Reach::Subqueries, |expr| match expr {
        Expr::Qualified(row, _) if is_row(row) => *expr = Expr::clone(&rows[0][0]),
        Expr::Raise(_, message) => {
            let computed = message.take().filter(|it| word(it).is_none());
            *expr = Expr::Parenthesized(vec![computed.unwrap_or_else(|| rows[0][0].clone())]);
        }
        _ => {}
    });
    statement
}
