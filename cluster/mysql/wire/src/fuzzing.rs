//! What the fuzz targets (`e2e/fuzz`) call. It is no part of the public interface and may change in any release.

use sqlparser::dialect::MySqlDialect;
use sqlparser::tokenizer::{Token, Tokenizer, Whitespace};

pub use super::bulk::{check_size, pieces};
pub use super::charsets::check_login;
pub use super::command::{Command, parameters};
pub use super::literals::{Rules, Slot, Statement, is_over, next};
pub use super::login::{Hello, read_change, read_hello};
pub use super::sql_mode::SqlMode;

/// Reads a statement as one that the session answers itself.
pub fn read_order(statement: &Statement) {
    drop(super::session_commands::SessionCommand::read(statement));
}

/// What the parser's tokenizer finds in a shape.
#[derive(Debug, Default)]
pub struct Seen {
    /// `?`.
    pub parameters: usize,
    /// Comments of any kind.
    pub comments: usize,
    /// Strings, with their escapes undone.
    pub strings: Vec<String>,
}

/// `None` for a shape that the tokenizer refuses.
pub fn seen_by_parser(shape: &str) -> Option<Seen> {
    let mut seen = Seen::default();
    for token in Tokenizer::new(&MySqlDialect {}, shape).tokenize().ok()? {
        match token {
            Token::Placeholder(_) => seen.parameters += 1,
            Token::SingleQuotedString(text) => seen.strings.push(text),
            Token::Whitespace(Whitespace::Space | Whitespace::Tab | Whitespace::Newline) => {}
            Token::Whitespace(_) => seen.comments += 1,
            _ => {}
        }
    }
    Some(seen)
}
