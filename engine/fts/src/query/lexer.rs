//! The tokens of a query.

use crate::declaration::{bareword_length, unquote};
use crate::error::{Error, Result, invalid};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A word, or the text between double quotes.
    String(String),
    /// An operator or punctuation.
    Symbol,
    End,
}

#[derive(Clone, Debug)]
pub(super) struct Token<'a> {
    pub(super) kind: Kind,
    /// As it was written.
    pub(super) source: &'a str,
}

impl<'a> Token<'a> {
    /// Takes the first token off `text`.
    pub(super) fn take(text: &mut &'a str) -> Result<Self> {
        let start = text.trim_start_matches([' ', '\t', '\n', '\r']);
        let (kind, length) = match start.as_bytes().first() {
            None => (Kind::End, 0),
            Some(b'(' | b')' | b'{' | b'}' | b':' | b',' | b'+' | b'*' | b'-' | b'^') => {
                (Kind::Symbol, 1)
            }
            Some(b'"') => {
                let (string, rest) =
                    unquote(&start[1..], '"').ok_or_else(|| invalid("unterminated string"))?;
                (Kind::String(string), start.len() - rest.len())
            }
            Some(_) => match &start[..bareword_length(start)] {
                "" => return Err(syntax_error(&start[..1])),
                word @ ("AND" | "OR" | "NOT") => (Kind::Symbol, word.len()),
                word => (Kind::String(word.to_owned()), word.len()),
            },
        };
        let (source, rest) = start.split_at(length);
        *text = rest;
        Ok(Self { kind, source })
    }

    pub(super) fn is(&self, symbol: &str) -> bool {
        self.kind == Kind::Symbol && self.source == symbol
    }

    pub(super) fn is_string(&self) -> bool {
        matches!(self.kind, Kind::String(_))
    }
}

pub(super) fn syntax_error(near: &str) -> Error {
    invalid(format!("fts5: syntax error near \"{near}\""))
}
