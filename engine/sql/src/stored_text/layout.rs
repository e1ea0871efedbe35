//! The parts of a CREATE TABLE, as slices of its text. The parser's tree has no places, so this reads tokens.

use std::ops::Range;

use turso_parser::token::TokenType as T;

use super::{Word, replaced, unquoted, words};

/// SQLite reports these in upper case, however they were written.
const STANDARD_TYPES: [&str; 6] = ["ANY", "BLOB", "INT", "INTEGER", "REAL", "TEXT"];
const QUOTES: [char; 4] = ['"', '\'', '`', '['];

/// One column of a CREATE TABLE.
#[derive(Debug, PartialEq, Eq)]
pub struct ColumnText<'t> {
    /// Its name, without quotes.
    pub name: String,
    /// Its type as written; empty where it has none.
    pub written_type: &'t str,
    /// Its default as `table_info` reports it.
    pub default: Option<&'t str>,
    /// How its value is kept.
    pub storage: Storage,
    /// From its name to the comma or parenthesis behind it.
    pub place: Range<usize>,
}

/// How SQLite keeps the value of a column.
#[derive(Debug, PartialEq, Eq)]
pub enum Storage {
    /// As it was written.
    Plain,
    /// Generated, and not in the row.
    Virtual,
    /// Generated, and in the row. With the place of the word STORED.
    Stored(Range<usize>),
}

/// What encloses a token of a CREATE TABLE. An opening parenthesis belongs to the outside.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Within {
    /// No parentheses.
    Head,
    /// The list of columns and constraints.
    Body,
    /// The columns of PRIMARY KEY, UNIQUE or FOREIGN KEY.
    Key,
    /// The columns behind REFERENCES and the token with this index, which names their table.
    Parent(usize),
    /// The expression of a CHECK or of a generated column.
    Check,
    /// The size of a type, or a default.
    Other,
}

/// The columns of a CREATE TABLE, in order.
pub fn columns(sql: &str) -> Vec<ColumnText<'_>> {
    let words: Vec<Word> = words(sql).collect();
    let (mut columns, mut first) = (Vec::new(), 0);
    for (at, within) in enclosures(&words).into_iter().enumerate() {
        match (words[at].0, within) {
            (T::TK_LP, Within::Head) => first = at + 1,
            (T::TK_COMMA | T::TK_RP, Within::Body) => {
                match column(sql, &words[first..at], words[at].1.start) {
                    Some(column) => columns.push(column),
                    None => break,
                }
                first = at + 1;
            }
            _ => {}
        }
    }
    columns
}

/// A CREATE TABLE with VIRTUAL for each STORED.
pub fn as_virtual(sql: &str) -> String {
    let stored = columns(sql).into_iter().filter_map(|c| match c.storage {
        Storage::Stored(word) => Some((word, "VIRTUAL".to_owned())),
        Storage::Plain | Storage::Virtual => None,
    });
    replaced(sql, stored)
}

/// A type as SQLite reports it.
pub fn reported_type(written: &str) -> String {
    // SQLite takes off the first and the last byte where no other quote is between them, whatever the last is.
    let inner = written.get(1..written.len().saturating_sub(1));
    let kind = match inner.filter(|_| written.starts_with(QUOTES)) {
        Some(inner) if !inner.contains(QUOTES) => inner.to_owned(),
        Some(_) => match words(written).next() {
            Some((_, first)) => unquoted(&written[first]),
            None => written.to_owned(),
        },
        None => written.to_owned(),
    };
    let mut standard = STANDARD_TYPES.into_iter();
    let standard = standard.find(|known| known.eq_ignore_ascii_case(&kind));
    standard.map_or(kind, str::to_owned)
}

/// For each token, what encloses it.
pub(super) fn enclosures(words: &[Word]) -> Vec<Within> {
    let mut open: Vec<Within> = Vec::new();
    let mut found = Vec::with_capacity(words.len());
    for (at, (kind, _)) in words.iter().enumerate() {
        let within = open.last().copied().unwrap_or(Within::Head);
        found.push(within);
        match kind {
            T::TK_LP => open.push(opened(within, &words[..at])),
            T::TK_RP => drop(open.pop()),
            _ => {}
        }
    }
    found
}

/// What a parenthesis behind these tokens encloses.
fn opened(outside: Within, before: &[Word]) -> Within {
    match (outside, before) {
        (Within::Head, _) => Within::Body,
        (Within::Body, [.., (T::TK_REFERENCES, _), _]) => Within::Parent(before.len() - 1),
        (Within::Body, [.., (T::TK_CHECK | T::TK_AS, _)]) => Within::Check,
        (Within::Body, [.., (T::TK_UNIQUE, _)])
        | (Within::Body, [.., (T::TK_PRIMARY | T::TK_FOREIGN, _), _]) => Within::Key,
        (Within::Body, _) => Within::Other,
        (other, _) => other,
    }
}

/// Nothing for a constraint of the table.
fn column<'t>(sql: &'t str, words: &[Word], end: usize) -> Option<ColumnText<'t>> {
    let ((kind, name), rest) = words.split_first()?;
    if begins_constraint(*kind) {
        return None;
    }
    let is_type = |word: &&Word| !begins_constraint(word.0);
    let of_type = match &rest[..rest.iter().take_while(is_type).count()] {
        [of_type @ .., (T::TK_GENERATED, _), (T::TK_ALWAYS, _)] => of_type,
        of_type => of_type,
    };
    let written_type = match of_type.last() {
        Some((_, last)) => &sql[rest[0].1.start..last.end],
        None => "",
    };
    let is_default = |pair: &[Word]| pair[0].0 != T::TK_SET && pair[1].0 == T::TK_DEFAULT;
    let default = words.windows(2).rposition(is_default);
    Some(ColumnText {
        name: unquoted(&sql[name.clone()]),
        written_type,
        default: default.and_then(|at| default_of(sql, &words[at + 2..])),
        storage: storage_of(sql, rest),
        place: name.start..end,
    })
}

/// By the tokens behind a column's name.
fn storage_of(sql: &str, words: &[Word]) -> Storage {
    let mut depth = 0;
    let outside = words.iter().filter(|(kind, _)| {
        depth += i32::from(*kind == T::TK_LP);
        let is_outside = depth == 0;
        depth -= i32::from(*kind == T::TK_RP);
        is_outside
    });
    let mut behind = outside.skip_while(|(kind, _)| *kind != T::TK_AS);
    match (behind.next(), behind.next()) {
        (None, _) => Storage::Plain,
        (_, Some((_, word))) if sql[word.clone()].eq_ignore_ascii_case("STORED") => {
            Storage::Stored(word.clone())
        }
        _ => Storage::Virtual,
    }
}

/// The value that the tokens behind DEFAULT begin with, without its parentheses.
fn default_of<'t>(sql: &'t str, words: &[Word]) -> Option<&'t str> {
    let (kind, first) = words.first()?;
    let place = match kind {
        T::TK_LP => {
            let mut within = words.iter().zip(enclosures(words));
            let ((_, close), _) =
                within.find(|(word, within)| word.0 == T::TK_RP && *within == Within::Body)?;
            first.end..close.start
        }
        T::TK_PLUS | T::TK_MINUS => first.start..words.get(1)?.1.end,
        _ => first.clone(),
    };
    Some(sql[place].trim_ascii())
}

fn begins_constraint(kind: T) -> bool {
    matches!(
        kind,
        T::TK_CONSTRAINT
            | T::TK_PRIMARY
            | T::TK_FOREIGN
            | T::TK_UNIQUE
            | T::TK_CHECK
            | T::TK_DEFAULT
            | T::TK_NOT
            | T::TK_NULL
            | T::TK_COLLATE
            | T::TK_REFERENCES
            | T::TK_DEFERRABLE
            | T::TK_AS
    )
}
