//! Asks the engine whether a statement needs a word in double quotes to be a string.
//!
//! The engine's own switch makes it compile all statements of the connection again. It is therefore used only for the
//! texts of views and triggers. The statement's own words are put in backticks, which never make a string.

use super::translate::contain;
use super::{Connection, held};
use crate::error::{Error, Result};
use crate::statement_gate::inner_queries;
use crate::stored_text::{unquoted, words};

impl Connection {
    /// Returns the column that a statement lacks if double quotes make only names. Nothing runs.
    pub(crate) fn missing_column(
        &mut self,
        sql: &str,
        also_stored: bool,
    ) -> Result<Option<String>> {
        for query in inner_queries(sql) {
            if let Some(name) = self.missing_column(&query, also_stored)? {
                return Ok(Some(name));
            }
        }
        let compile = |it: &mut Self| it.compile_strictly(sql, also_stored);
        let outcome = match compile(self) {
            // The engine may reject a foreign key before it has bound the names.
            Err(Error::Sql { .. }) if self.has_foreign_keys() => self.without_foreign_keys(compile),
            outcome => outcome,
        };
        match outcome {
            // The statement's own run reports any other mistake.
            Err(Error::Sql { .. }) => Ok(None),
            outcome => outcome,
        }
    }

    fn compile_strictly(&mut self, sql: &str, also_stored: bool) -> Result<Option<String>> {
        held::note_connection(&self.inner);
        // A name with quotes in it may be that of a subquery's expression, which backticks would rename.
        let outcome = if also_stored || sql.contains(r#""""#) {
            self.inner.set_dqs_dml(false);
            let outcome = contain(|| self.inner.prepare(sql).map(drop));
            self.inner.set_dqs_dml(true);
            outcome
        } else {
            let sql = with_backticks(sql);
            contain(|| self.inner.prepare(sql.as_str()).map(drop))
        };
        let Err(error) = outcome else {
            return Ok(None);
        };
        if let Error::Sql { message, .. } = &error
            && let Some((_, name)) = message.split_once("no such column: ")
        {
            return Ok(Some(name.trim_matches(['`', '"']).to_owned()));
        }
        self.only_planned = matches!(error, Error::Panicked(_));
        Err(self.note(error))
    }
}

fn with_backticks(sql: &str) -> String {
    let (mut text, mut at) = (String::with_capacity(sql.len()), 0);
    for (_, place) in words(sql) {
        let word = &sql[place.clone()];
        if word.starts_with('"') {
            let name = unquoted(word).replace('`', "``");
            text.extend([&sql[at..place.start], " `", name.as_str(), "` "]);
            at = place.end;
        }
    }
    text + &sql[at..]
}
