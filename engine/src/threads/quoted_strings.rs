//! Refuses or counts the statements that take a word in double [`quotes`] as a string (ADR 417).
//!
//! Only a statement's own text is judged. The views that it reads and the triggers that it fires keep their meaning.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use crate::activity::slow_log;
use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::opaque::Opaque;
use crate::quotes::{self, Rule};
use crate::statement_gate::{Kind, QuotedWords, Quoting, SchemaFacts};
use crate::threads::statement::Statement;

/// What is known of the words of one text under one schema.
pub(crate) struct OwnWords {
    /// The text as the client wrote it.
    sql: String,
    facts: Arc<Opaque<SchemaFacts>>,
    /// The first word that is a string.
    string: OnceLock<Option<String>>,
    is_logged: AtomicBool,
}

impl std::fmt::Debug for OwnWords {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("OwnWords")
    }
}

impl OwnWords {
    /// Returns `None` for a statement without such words.
    pub(super) fn new(
        sql: &str,
        quoting: Quoting,
        facts: &Arc<Opaque<SchemaFacts>>,
    ) -> Option<Self> {
        let string = match quoting {
            Quoting::None => return None,
            Quoting::Columns => OnceLock::from(None),
            Quoting::Doubtful => OnceLock::new(),
        };
        Some(Self {
            sql: sql.to_owned(),
            facts: facts.clone(),
            string,
            is_logged: AtomicBool::new(false),
        })
    }

    /// A reader can see another schema than that of the inspection. The answer is then neither taken from memory nor kept.
    fn first_string(&self, connection: &mut Connection) -> Result<Option<String>> {
        let is_current = |it: &Connection| it.compiled_schema_version() == self.facts.version();
        if let Some(known) = self.string.get().filter(|_| is_current(connection)) {
            return Ok(known.clone());
        }
        let found = match QuotedWords::all_in(&self.sql).first() {
            Some(words) => first_string(connection, words, &self.facts)?,
            None => None,
        };
        if is_current(connection) {
            self.string.set(found.clone()).ok();
        }
        Ok(found)
    }
}

/// Lets `work` run a statement, unless it takes a word of its own as a string and may not. It is always refused if the
/// engine would take a name without double quotes as one, or if it is invalid as the client wrote it.
pub(super) fn around<T>(
    connection: &mut Connection,
    statement: &Statement,
    work: impl FnOnce(&mut Connection) -> Result<T>,
) -> Result<T> {
    let known = &*statement.inspected;
    (known.outline).check_validity(statement.cancel.is_translated)?;
    if let Some(name) = &known.outline.named.unknown_column {
        return Err(sql_error(format!("no such column: {name}")));
    }
    let (Some(own), Some(rule)) = (&known.own_words, statement.cancel.quotes.get()) else {
        return work(connection);
    };
    let judge = |connection: &mut Connection| match own.first_string(connection)? {
        Some(word) if *rule != Rule::Lenient => Err(no_such_column(&word)),
        found => Ok(found.is_some()),
    };
    let has_string = judge(connection)?;
    let version = connection.compiled_schema_version();
    let done = work(connection)?;
    // A read outside a transaction learns of a newer schema only when it begins.
    if known.kind == Kind::Read && connection.compiled_schema_version() != version {
        judge(connection)?;
    }
    if has_string {
        count(statement, !own.is_logged.swap(true, Ordering::Relaxed));
    }
    Ok(done)
}

/// Counts a statement that has run with a string in double quotes.
pub(super) fn count(statement: &Statement, is_first: bool) {
    quotes::count_statement();
    if let Some(activity) = statement.cancel.activity.as_ref().filter(|_| is_first) {
        slow_log::quoted_string(activity, statement.sql());
    }
}

/// Returns the error for a word that would be a string.
pub(super) fn no_such_column(word: &str) -> Error {
    sql_error(format!(
        "no such column: {word}; write a string in single quotes, or set sql.strict_quotes = false to allow double ones"
    ))
}

/// Returns the first word that is a string. A statement that has another mistake may have none, and its run reports that.
pub(super) fn first_string(
    connection: &mut Connection,
    words: &QuotedWords,
    facts: &SchemaFacts,
) -> Result<Option<String>> {
    let Some(message) = mistake(connection, words, facts, |_| true)? else {
        return Ok(None);
    };
    if let Some((_, name)) = message.split_once("no such column: ") {
        let is_named = |word: &&String| {
            let in_backticks = format!("`{}`", word.replace('`', "``"));
            name.eq_ignore_ascii_case(word) || name.eq_ignore_ascii_case(&in_backticks)
        };
        if let Some(word) = words.words.iter().find(is_named) {
            return Ok(Some(word.clone()));
        }
    }
    // Some places take only a string, and reject a name in other words.
    let is_valid = mistake(connection, words, facts, |_| false)?.is_none();
    Ok(words.first_unknown(facts).filter(|_| is_valid).cloned())
}

/// Returns every word that is a string, or `None` if the statement has another mistake.
pub(super) fn all_strings(
    connection: &mut Connection,
    words: &QuotedWords,
    facts: &SchemaFacts,
) -> Result<Option<Vec<String>>> {
    let mut strings = Vec::new();
    if mistake(connection, words, facts, |_| true)?.is_none() {
        return Ok(Some(strings));
    }
    if mistake(connection, words, facts, |_| false)?.is_some() {
        return Ok(None);
    }
    for (index, word) in words.words.iter().enumerate() {
        if mistake(connection, words, facts, |at| at == index)?.is_some() {
            strings.push(word.clone());
        }
    }
    Ok(Some(strings))
}

/// Returns why a statement does not compile if the chosen words are names.
fn mistake(
    connection: &mut Connection,
    words: &QuotedWords,
    facts: &SchemaFacts,
    is_chosen: impl Fn(usize) -> bool,
) -> Result<Option<String>> {
    let probe = words.probe(is_chosen, facts);
    match probe.and_then(|sql| connection.compile(&sql)) {
        Ok(()) => Ok(None),
        Err(Error::Sql { message, .. } | Error::Refused { message, .. }) => Ok(Some(message)),
        Err(error) => Err(error),
    }
}

pub(super) fn sql_error(message: String) -> Error {
    Error::Sql {
        code: "SQLITE_ERROR",
        message,
    }
}
