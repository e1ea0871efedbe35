//! The texts of the schema table: what they name, and how SQLite would have them. Pure.
//!
//! | file | what |
//! |---|---|
//! | `layout` | the parts of a CREATE TABLE, as slices of its text |
//! | `splice` | what ALTER TABLE does to a text in SQLite |
//! | `print` | the engine's print of a statement, and SQLite's |
//! | `carried` | a declared text that travels with a rewritten statement |

use std::ops::Range;

use turso_parser::ast::Name;
use turso_parser::lexer::Lexer;
use turso_parser::token::TokenType as T;

pub mod carried;
pub mod layout;
pub mod print;
pub mod splice;

/// A token and its place in the text.
pub type Word = (T, Range<usize>);

/// The name of the object that a CREATE statement makes.
pub fn own_name(sql: &str) -> Option<String> {
    own_name_place(sql).map(|place| unquoted(&sql[place]))
}

/// The table of a CREATE TRIGGER, as it is written there.
pub fn trigger_table(sql: &str) -> Option<String> {
    let mut words = words(sql).skip_while(|(kind, _)| *kind != T::TK_ON);
    words.next()?;
    unqualified(words).map(|place| unquoted(&sql[place]))
}

/// The WITH tables of a view or trigger, each with its list of columns, if it has one. Named windows look the same.
pub fn with_tables(sql: &str) -> Vec<(String, Vec<String>)> {
    let words: Vec<Word> = words(sql).collect();
    let name = |(_, place): &Word| unquoted(&sql[place.clone()]);
    let opens = |pair: &[Word]| {
        pair[0].0 == T::TK_AS && matches!(pair[1].0, T::TK_LP | T::TK_NOT | T::TK_MATERIALIZED)
    };
    let table_before = |at: usize| {
        let (mut head, mut columns) = (&words[..at], &words[..0]);
        if head.last()?.0 == T::TK_RP {
            (head, columns) = head.split_at(head.iter().rposition(|word| word.0 == T::TK_LP)?);
        }
        let columns = columns.iter().filter(|word| can_be_name(word.0));
        Some((name(head.last()?), columns.map(name).collect()))
    };
    let pairs = words.windows(2).enumerate();
    pairs
        .filter(|(_, pair)| opens(pair))
        .filter_map(|(at, _)| table_before(at))
        .collect()
}

/// Where that name stands, without its schema.
pub fn own_name_place(sql: &str) -> Option<Range<usize>> {
    let mut words = words(sql).skip_while(|(kind, _)| {
        !matches!(kind, T::TK_TABLE | T::TK_INDEX | T::TK_VIEW | T::TK_TRIGGER)
    });
    words.next()?;
    unqualified(words.skip_while(|(kind, _)| matches!(kind, T::TK_IF | T::TK_NOT | T::TK_EXISTS)))
}

/// The place of the name that the words begin with, without its schema.
fn unqualified(mut words: impl Iterator<Item = Word>) -> Option<Range<usize>> {
    let (_, first) = words.next()?;
    match words.next() {
        Some((T::TK_DOT, _)) => words.next().map(|(_, place)| place),
        _ => Some(first),
    }
}

/// Where a text of the schema table names tables, the first of them the one it makes or hangs on.
/// A place that is missed keeps its spelling, which means the same.
pub fn table_places(sql: &str) -> Vec<(Range<usize>, String)> {
    let mut places: Vec<(Range<usize>, String)> = Vec::new();
    // ON stands before a table in the head of an index or a trigger only.
    let (mut before_name, mut on_names_table) = (false, false);
    let mut previous = T::TK_NONE;
    for (kind, place) in words(sql) {
        let is_comparison = std::mem::replace(&mut previous, kind) == T::TK_DISTINCT;
        match kind {
            T::TK_FROM if is_comparison => {}
            T::TK_IF | T::TK_NOT | T::TK_EXISTS if before_name => {}
            T::TK_ID | T::TK_STRING if before_name => {
                places.push((place.clone(), unquoted(&sql[place])));
                before_name = false;
            }
            // What was found is the name of the schema.
            T::TK_DOT
                if places
                    .last()
                    .is_some_and(|(last, _)| last.end == place.start) =>
            {
                places.pop();
                before_name = true;
            }
            T::TK_ON => before_name = std::mem::take(&mut on_names_table),
            T::TK_INDEX | T::TK_TRIGGER => {
                on_names_table = places.is_empty();
                before_name = false;
            }
            T::TK_TABLE
            | T::TK_REFERENCES
            | T::TK_FROM
            | T::TK_JOIN
            | T::TK_INTO
            | T::TK_UPDATE => before_name = true,
            _ => before_name = false,
        }
    }
    places
}

/// The tokens of a stored text with their places; a name in brackets is one.
pub fn words(sql: &str) -> impl Iterator<Item = Word> {
    let mut at = 0;
    std::iter::from_fn(move || {
        loop {
            let rest = sql.get(at..)?;
            let mut lexer = Lexer::new(rest.as_bytes());
            let (kind, length) = match lexer.next()?.ok()?.token_type {
                T::TK_LBRACKET => (T::TK_ID, rest.find(']')? + 1),
                kind => (kind, rest.len() - lexer.remaining().len()),
            };
            let place = at..at + length;
            at = place.end;
            if kind != T::TK_NONE {
                return Some((kind, place));
            }
        }
    })
}

/// Returns a text without the white space and the comments that the engine skips at its start.
pub fn without_comments(mut sql: &str) -> &str {
    // Most statements begin with a keyword, which the lexer would look up for nothing.
    while !sql.as_bytes().first().is_some_and(u8::is_ascii_alphabetic) {
        let mut lexer = Lexer::new(sql.as_bytes());
        match lexer.next() {
            Some(Ok(token)) if token.token_type == T::TK_NONE => {
                sql = &sql[sql.len() - lexer.remaining().len()..];
            }
            _ => break,
        }
    }
    sql
}

/// True for a token that can be a name: most keywords can, and so can a string.
fn can_be_name(kind: T) -> bool {
    matches!(
        kind.fallback_id_if_ok(),
        T::TK_ID
            | T::TK_STRING
            | T::TK_JOIN_KW
            | T::TK_INDEXED
            | T::TK_COLUMNKW
            | T::TK_WINDOW
            | T::TK_OVER
            | T::TK_FILTER
            | T::TK_WITHIN
            | T::TK_LATERAL
            | T::TK_GENERATED
            | T::TK_WITHOUT
    )
}

/// True for a token that an operator follows, not an operand.
fn ends_operand(kind: T) -> bool {
    match kind {
        T::TK_LIKE_KW | T::TK_MATCH => false,
        T::TK_RP | T::TK_INTEGER | T::TK_FLOAT | T::TK_BLOB => true,
        T::TK_NULL | T::TK_ISNULL | T::TK_NOTNULL => true,
        other => can_be_name(other),
    }
}

/// The text with other words in some places, which ascend.
fn replaced(sql: &str, edits: impl IntoIterator<Item = (Range<usize>, String)>) -> String {
    let (mut text, mut done) = (String::with_capacity(sql.len()), 0);
    for (place, new) in edits {
        text.push_str(&sql[done..place.start]);
        text.push_str(&new);
        done = place.end;
    }
    text + &sql[done..]
}

/// A name without its quotes.
pub fn unquoted(name: &str) -> String {
    Name::from_string(name).as_str().to_owned()
}
