//! Asks the engine which of a statement's words in double quotes are strings (ADR 417).

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::opaque::Opaque;
use crate::statement_gate::{QuotedWords, Quoting, SchemaFacts};
use tidegate_sql::sentences::Mistake;

/// What is known of the words of one text under one schema.
pub(crate) struct OwnWords {
    /// The text as the client wrote it.
    sql: String,
    facts: Arc<Opaque<SchemaFacts>>,
    /// The first word that is a string.
    string: OnceLock<Option<String>>,
    pub(super) is_logged: AtomicBool,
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
    pub(super) fn first_string(&self, connection: &mut Connection) -> Result<Option<String>> {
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

/// Returns the first word that is a string. A statement that has another mistake may have none, and its run reports that.
pub(super) fn first_string(
    connection: &mut Connection,
    words: &QuotedWords,
    facts: &SchemaFacts,
) -> Result<Option<String>> {
    let Some(message) = mistake(connection, words, facts, |_| true)? else {
        return Ok(None);
    };
    if let Mistake::NoColumn(name) = Mistake::of(&message) {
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
