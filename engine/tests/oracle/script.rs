//! What is run: tables with rows, statements that change them, and one question.
//!
//! Tables are kept in parts and not as texts, so that a row or a column can be left out.

use std::fmt;

use tidegate_engine::Value;
use tidegate_engine::names::quote;

use crate::answer::{Answer, Named};
use crate::words;

/// A table and its rows.
#[derive(Debug, Clone, PartialEq)]
pub struct Table {
    pub name: String,
    /// Name and declaration.
    pub columns: Vec<(String, String)>,
    /// Constraints of the table.
    pub rules: Vec<String>,
    /// What follows its columns.
    pub options: &'static str,
    /// With a value for each generated column too, which is not inserted.
    pub rows: Vec<Vec<String>>,
}

/// A statement, and how it is sent.
#[derive(Debug, Clone, PartialEq)]
pub struct Question {
    pub sql: String,
    /// Its literals are parameters.
    pub is_bound: bool,
}

/// What a question is asked of.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Setup {
    pub tables: Vec<Table>,
    /// Indexes, views, triggers and earlier writes.
    pub after: Vec<Question>,
}

/// A question and all it needs.
#[derive(Debug, Clone, PartialEq)]
pub struct Script {
    pub setup: Setup,
    pub question: Question,
}

impl Table {
    fn statements(&self) -> Vec<String> {
        let columns = self.columns.iter();
        let declared = columns.map(|(name, declaration)| format!("{name} {declaration}"));
        let parts: Vec<String> = declared.chain(self.rules.iter().cloned()).collect();
        let parts: Vec<&str> = parts.iter().map(|part| part.trim()).collect();
        let name = quote(&self.name);
        let mut statements = vec![format!(
            "CREATE TABLE {name} ({}) {}",
            parts.join(", "),
            self.options
        )];
        if !self.rows.is_empty() {
            let rows = self.rows.iter().map(|row| {
                let values = row.iter().zip(&self.columns);
                let stored = values.filter(|(_, (_, declaration))| !declaration.contains("AS ("));
                let values: Vec<&str> = stored.map(|(value, _)| value.as_str()).collect();
                format!("({})", values.join(", "))
            });
            let rows: Vec<String> = rows.collect();
            statements.push(format!(
                "INSERT OR IGNORE INTO {name} VALUES {}",
                rows.join(", ")
            ));
        }
        statements
    }
}

impl Question {
    /// Sent as it is written.
    pub fn plain(sql: impl Into<String>) -> Self {
        Self {
            sql: sql.into(),
            is_bound: false,
        }
    }

    /// True for a trial: several statements, of which the first is BEGIN.
    pub fn is_trial(&self) -> bool {
        self.sql.starts_with("BEGIN")
    }

    /// Runs the statement, or those of a trial, which is then rolled back. The first failure or the last statement gives
    /// the answer.
    pub fn run(&self, mut ask: impl FnMut(&str, Vec<Value>) -> Named) -> Named {
        let mut last = (Answer::Failed("no statement".into()), Vec::new());
        for step in self.steps() {
            let (sql, values) = step.bound();
            last = ask(&sql, values);
            if !last.0.is_ok() {
                break;
            }
        }
        if self.is_trial() {
            ask("ROLLBACK", Vec::new());
        }
        last
    }

    fn steps(&self) -> Vec<Self> {
        if !self.is_trial() {
            return vec![self.clone()];
        }
        let step = |sql: String| Self {
            is_bound: self.is_bound && !sql.starts_with("CREATE"),
            sql,
        };
        words::statements(&self.sql).into_iter().map(step).collect()
    }

    /// The text to send and its parameters.
    pub fn bound(&self) -> (String, Vec<Value>) {
        match self.is_bound {
            true => words::bind(&self.sql),
            false => (self.sql.clone(), Vec::new()),
        }
    }
}

impl Setup {
    pub fn statements(&self) -> Vec<Question> {
        let tables = self.tables.iter().flat_map(Table::statements);
        tables
            .map(Question::plain)
            .chain(self.after.iter().cloned())
            .collect()
    }
}

/// Ready to be pasted into a shell.
impl fmt::Display for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for statement in self.setup.statements().iter().chain(&self.question.steps()) {
            writeln!(f, "{statement}")?;
        }
        Ok(())
    }
}

impl fmt::Display for Question {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (sql, values) = self.bound();
        for (at, value) in values.iter().enumerate() {
            let value = match value {
                Value::Text(text) => format!("'{}'", text.replace('\'', "''")),
                Value::Real(number) => format!("{number:?}"),
                other => other.as_integer().unwrap_or_default().to_string(),
            };
            writeln!(f, ".parameter set ?{} {value}", at + 1)?;
        }
        write!(f, "{sql};")
    }
}
