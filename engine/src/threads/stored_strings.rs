//! The strings in double quotes of stored views and triggers (ADR 417).

use std::collections::BTreeMap;

use parking_lot::Mutex;

use crate::error::{Error, Result};

/// The strings in double quotes of one view or trigger.
#[derive(Clone)]
pub(super) struct Strings {
    pub(super) kind: String,
    pub(super) name: String,
    pub(super) sql: String,
    pub(super) found: Vec<String>,
    /// False if one of its statements does not compile, as when it reads a table that does not exist yet.
    pub(super) is_complete: bool,
}

impl Strings {
    /// Fails if a word has become a string, or has ceased to be one.
    pub(super) fn check_against(&self, after: &Self, is_strict: bool) -> Result<()> {
        if let Some(word) = after.beyond(self).filter(|_| is_strict || self.is_complete) {
            return Err(self.error(&format!(
                "no such column: {word}, so it would become a string (see sql.strict_quotes)"
            )));
        }
        match self.beyond(after).filter(|_| after.is_complete) {
            Some(word) => Err(self.error(&format!(
                "the string \"{word}\" would become a column (see sql.strict_quotes)"
            ))),
            None => Ok(()),
        }
    }

    /// Returns a word that is a string more often here than in `other`.
    fn beyond(&self, other: &Self) -> Option<&String> {
        let count = |all: &[String], word: &String| all.iter().filter(|it| *it == word).count();
        (self.found.iter()).find(|word| count(&self.found, word) > count(&other.found, word))
    }

    fn error(&self, why: &str) -> Error {
        let Self { kind, name, .. } = self;
        Error::sql(format!(
            "error in {kind} {name} after this statement: {why}; nothing was changed. Drop the {kind} first, and create \
             it again with its strings in single quotes"
        ))
    }
}

/// The strings that views and triggers had when one of their tables was last dropped or renamed, by kind and name.
/// A node that has forgotten them refuses to bring the table back, and says how to go on.
#[derive(Default)]
pub(super) struct Orphaned(Mutex<BTreeMap<(String, String), Strings>>);

impl Orphaned {
    pub(super) fn remember(&self, all: Vec<Strings>) {
        let complete = all.into_iter().filter(|it| it.is_complete);
        (self.0.lock()).extend(complete.map(|it| ((it.kind.clone(), it.name.clone()), it)));
    }

    /// Returns the remembered strings of an object that does not compile, or else those that were found.
    pub(super) fn recall(&self, now: Strings) -> Strings {
        let known = self
            .0
            .lock()
            .get(&(now.kind.clone(), now.name.clone()))
            .cloned();
        (known.filter(|it| !now.is_complete && it.sql == now.sql)).unwrap_or(now)
    }
}
