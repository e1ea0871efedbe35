//! What a violated constraint is called.
//!
//! The engine names tables and columns in lower case here, and puts several columns in brackets. Libraries
//! take the columns out of the message to say which field of a form is wrong, so it is written as SQLite
//! writes it.

use tidegate_sql::ErrorCode;
use tidegate_sql::sentences::{Mistake, Rule};

use super::schema_facts::{SchemaFacts, TableFacts};
use super::search::{INTEGER_IDS, ONLY_INSERTS};
use super::workarounds::trigger_key_order;
use crate::error::Error;
use crate::names;

/// What the engine's error says of a constraint.
pub(super) struct Violation<'a> {
    pub rule: Rule,
    pub table: &'a TableFacts,
    /// As they were declared.
    pub columns: Vec<&'a String>,
}

impl<'a> Violation<'a> {
    /// `None` when it is another error, or names what is not there.
    pub fn of(facts: &'a SchemaFacts, error: &'a Error) -> Option<Self> {
        match error {
            Error::Sql { code, message } if code.is_constraint() => Self::named_by(facts, message),
            _ => None,
        }
    }

    fn named_by(facts: &'a SchemaFacts, message: &'a str) -> Option<Self> {
        let Mistake::Violation { rule, place } = Mistake::of(message) else {
            return None;
        };
        // A name may hold a dot.
        let mut dots = place.match_indices('.');
        let (table, columns) = dots.find_map(|(dot, _)| {
            let table = facts.table(&place[..dot])?;
            Some((table, &place[dot + 1..]))
        })?;
        let several = columns.strip_prefix('(').and_then(|c| c.strip_suffix(')'));
        let columns = several.unwrap_or(columns).split(", ").map(|column| {
            let mut declared = table.columns.iter();
            declared.find(|declared| names::same(declared, column))
        });
        Some(Self {
            rule,
            table,
            columns: columns.collect::<Option<_>>()?,
        })
    }

    /// The columns as SQLite lists them.
    pub fn place(&self) -> String {
        let qualified = |column: &&String| format!("{}.{column}", self.table.name);
        let columns: Vec<String> = self.columns.iter().map(qualified).collect();
        columns.join(", ")
    }
}

impl SchemaFacts {
    /// An error as SQLite words it.
    pub fn explain(&self, mut error: Error) -> Error {
        if let Some(refusal) = trigger_key_order::refusal(&error) {
            return refusal;
        }
        if let Error::Sql { code, message } | Error::TransactionGone { code, message } = &mut error
            && *code == ErrorCode::Unique
            && let Some(own) = self.code_of_key(message)
        {
            *code = own;
        }
        let worded = Violation::of(self, &error)
            .map(|it| format!("{} constraint failed: {}", it.rule.keyword(), it.place()));
        if let (Error::Sql { message, .. }, Some(worded)) = (&mut error, worded) {
            *message = worded;
        }
        if let Error::Sql { code, message } | Error::TransactionGone { code, message } = &mut error
            && code.is_constraint()
            && let Some((own, words)) = misnamed(*code, message)
        {
            (*code, *message) = (own, words.to_owned());
        }
        error
    }

    /// Returns the code for a duplicate of the primary key or of the row id. The engine has one code for all keys.
    fn code_of_key(&self, message: &str) -> Option<ErrorCode> {
        let Some(Violation { table, columns, .. }) = Violation::named_by(self, message) else {
            let Mistake::Violation { place, .. } = Mistake::of(message) else {
                return None;
            };
            let name = place.strip_suffix(".rowid")?;
            return self.table(name).map(|_| ErrorCode::RowId);
        };
        let is_violated = |key: &[String]| {
            key.len() == columns.len() && key.iter().zip(&columns).all(|(a, b)| names::same(a, b))
        };
        // SQLite checks the row id first, and then the indexes from the newest to the oldest.
        let mut indexes = self.indexes_of(&table.name);
        let is_first = table.row_id.is_some() || !indexes.any(|it| is_violated(&it.unique_inputs));
        (is_first && is_violated(&table.primary_key)).then_some(ErrorCode::PrimaryKey)
    }
}

/// Code and message of an error that is undone like a constraint's, and has a code of its own in SQLite.
fn misnamed(code: ErrorCode, message: &str) -> Option<(ErrorCode, &str)> {
    const MISMATCH: (ErrorCode, &str) = (ErrorCode::Mismatch, "datatype mismatch");
    match Mistake::of(message) {
        Mistake::Violation {
            rule: Rule::Check,
            place,
        } => match place {
            ONLY_INSERTS => Some((ErrorCode::Error, ONLY_INSERTS)),
            INTEGER_IDS => Some(MISMATCH),
            _ => None,
        },
        _ if code != ErrorCode::Constraint => None,
        Mistake::RowIdType => Some(MISMATCH),
        Mistake::ColumnType => Some((ErrorCode::Datatype, message)),
        _ => None,
    }
}
