//! Takes one statement after the other out of a client's bytes, and the strings out of the statement.
//!
//! PHP puts values into the text, raw bytes included, so a text with a picture in it is no UTF-8. One pass
//! over the bytes makes parameters of them. What is left, the **shape**, is short and the same for all
//! values: the plan, the gate's verdict and the engine's prepared statement are found by it.
//!
//! Variables (`@x`, `@@x`) become parameters too, and so do whole numbers that are compared, set, listed or a
//! limit: elsewhere a number may be the place of a column or a count of digits. Only statements about rows are treated so; SET, SHOW and
//! definitions of tables keep their strings, and so do strings that are names or options: behind AS,
//! SEPARATOR and the like.
//!
//! This is the only place that knows how `sql_mode` changes the reading of a text. Every shape is written in one
//! dialect, that of [`Rules::default`]: names in backticks, strings in single quotes with backslash escapes, `||` for
//! concatenation, no comments. So nothing later can disagree about where a string ends, and a prepared statement or
//! a cached plan keeps its meaning when the mode changes.
//!
//! `/*!40101 … */` is no comment: what it holds is for this server, unless the number is that of a
//! later one. `/*M! … */` is MariaDB's.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use tidegate_mysql_schema::titles::{NAME_BYTES_MAX, as_name};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_schema::wording::Wording;
use tidegate_sql::Value;

use super::bodies;
use super::scanner::{Scanner, Verb};
use super::words::each_word;
use tidegate_mysql_schema::quoting::unquoted;

/// Memory is asked for once for so many values.
const VALUES_AT_ONCE: usize = 16 << 10;

/// What of `sql_mode` changes how a text is read. The default reads a shape as it was meant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Rules {
    /// `"x"` is a name.
    pub ansi_quotes: bool,
    /// `\` is a character like others.
    pub no_escapes: bool,
    /// `||` is OR.
    pub pipes_as_or: bool,
    /// NOT binds as tightly as `!`.
    pub high_not: bool,
    /// The type REAL is FLOAT, not DOUBLE.
    pub real_as_float: bool,
    /// The client expects that a date such as February 31 can be stored.
    pub invalid_dates: bool,
    /// `character_set_client` is latin1. A value that is not ASCII stays bytes, since it may be meant as such.
    pub latin1: bool,
}

/// What a `?` of a shape stands for.
#[derive(Debug, Clone, PartialEq)]
pub enum Slot {
    /// A string or a number, and what stands for it in the shape.
    Literal(Value, Range<usize>),
    /// `@x` or `@@x`, as it was written.
    Variable(String),
    /// The client's own `?`.
    Given,
}

/// One statement.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Statement {
    /// Its text without values.
    pub shape: String,
    /// What stands for each `?`, in the order of the text.
    pub slots: Vec<Slot>,
    /// Where a select list of the shape differs from the client's text, and what that text was. In order.
    pub edits: Vec<(Range<usize>, String)>,
    /// The time limit that its text sets; zero for none.
    pub time_limit: Option<Duration>,
    /// The `WAIT n` of its locking clause, which the shape lacks.
    pub lock_wait: Option<Duration>,
    /// The variables that it assigns with `:=`, by their numbers in the shape.
    pub assigned: Vec<String>,
    /// The variables of `SELECT … INTO`, which the shape lacks.
    pub into: Vec<String>,
}

/// The name of a user variable without `@` and quotes, in lower case.
pub fn variable_key(written: &str) -> String {
    let name = written.trim_start_matches('@');
    match name.as_bytes() {
        quoted @ [quote @ (b'`' | b'\'' | b'"'), ..]
            if let Some((inner, _)) = unquoted(quoted, *quote != b'`') =>
        {
            String::from_utf8_lossy(&inner).to_lowercase()
        }
        _ => name.to_lowercase(),
    }
}

/// Reads the next statement from `at` on, which then is behind it. `None` when there is no more.
pub fn next(text: &[u8], at: &mut usize, rules: Rules) -> Result<Option<Statement>, MysqlError> {
    next_within(text, at, rules, |_| Ok(()))
}

/// The same for a text that may be long: `reserve` is told of each batch of values, and may refuse it.
pub fn next_within(
    text: &[u8],
    at: &mut usize,
    rules: Rules,
    mut reserve: impl FnMut(usize) -> Result<(), MysqlError>,
) -> Result<Option<Statement>, MysqlError> {
    let mut scanner = Scanner::new(text, *at, rules);
    let mut reserved = 0;
    while scanner.step()? {
        if scanner.slots.len() >= reserved + VALUES_AT_ONCE {
            reserve(VALUES_AT_ONCE)?;
            reserved += VALUES_AT_ONCE;
        }
    }
    if scanner.verb == Verb::Other
        && let Some(definition) = bodies::definition(text, at, rules)?
    {
        return Ok(Some(definition));
    }
    if !scanner.assigned.is_empty() {
        // A variable may be read before the place that assigns it.
        let assigned = std::mem::take(&mut scanner.assigned);
        scanner = Scanner::new(text, *at, rules);
        scanner.assigned = assigned;
        while scanner.step()? {}
    }
    *at = scanner.at;
    scanner.finish()
}

/// Tells whether a text has a comment and no statement. MySQL answers OK to it.
pub fn is_comment(text: &[u8]) -> bool {
    matches!(text.trim_ascii_start(), [b'-' | b'#' | b'/', ..]) && is_over(text, 0)
}

/// True when nothing but blanks, comments and semicolons follows.
pub fn is_over(text: &[u8], at: usize) -> bool {
    let mut scanner = Scanner::new(text, at, Rules::default());
    loop {
        match scanner.step() {
            Ok(true) if scanner.shape.is_empty() => {}
            Ok(_) => return scanner.shape.is_empty(),
            Err(_) => return false,
        }
    }
}

impl Statement {
    /// Returns true for CALL, SIGNAL, PREPARE and their kin, which have no plan.
    pub fn is_procedural(&self) -> bool {
        const VERBS: [&str; 7] = [
            "CALL",
            "SIGNAL",
            "RESIGNAL",
            "GET",
            "PREPARE",
            "EXECUTE",
            "DEALLOCATE",
        ];
        let mut words = each_word(&self.shape);
        words.next().is_some_and(|verb| {
            VERBS.iter().any(|it| verb.is(it))
                || (verb.is("DROP") && words.next().is_some_and(|it| it.is("PREPARE")))
        })
    }

    /// Returns how the client wrote the select lists, unless the shape has them unchanged.
    pub fn wording(&self) -> Option<Arc<Wording>> {
        let end = self.shape.floor_char_boundary(self.edits.last()?.0.end);
        let strings = self.slots.iter().filter_map(|slot| match slot {
            Slot::Literal(Value::Text(text), at) if at.start < end => {
                Some((at.start, as_name(text)))
            }
            _ => None,
        });
        let edits = self.edits.iter().map(|(at, text)| {
            (
                at.clone(),
                text[..text.floor_char_boundary(NAME_BYTES_MAX)].to_owned(),
            )
        });
        Some(Arc::new(Wording {
            shape: self.shape[..end].to_owned(),
            edits: edits.collect(),
            strings: strings.collect(),
        }))
    }
}

#[cfg(test)]
#[path = "literals_tests.rs"]
mod tests;
