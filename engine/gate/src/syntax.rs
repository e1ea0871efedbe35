//! Syntax errors in SQLite's words, with the place where they are.

use tidegate_sql::sentences::Mistake;
use turso_parser::error::Error as ParserError;

use crate::error::Error;

/// What the parser or the lexer has to say about `sql`, which follows `before` in what the
/// client sent: places are told as the client counts.
pub(super) fn parser_error(before: &str, sql: &str, error: &ParserError) -> Error {
    use ParserError as P;
    let message = match error {
        P::UnrecognizedToken {
            token_text, offset, ..
        }
        | P::UnterminatedLiteral {
            token_text, offset, ..
        }
        | P::UnterminatedBracket {
            token_text, offset, ..
        }
        | P::UnterminatedBlockComment {
            token_text, offset, ..
        }
        | P::BadNumber {
            token_text, offset, ..
        }
        | P::BadFractionalPart {
            token_text, offset, ..
        }
        | P::BadExponentPart {
            token_text, offset, ..
        }
        | P::ExpectedEqualsSign {
            token_text, offset, ..
        }
        | P::MalformedHexInteger {
            token_text, offset, ..
        } => format!(
            "unrecognized token: \"{}\"{}",
            shorten(token_text),
            place(before, sql, *offset)
        ),
        P::ParseUnexpectedToken {
            token_text, offset, ..
        } => format!(
            "near \"{}\": syntax error{}",
            shorten(token_text),
            place(before, sql, *offset)
        ),
        P::ParseUnexpectedEOF => "incomplete input".to_owned(),
        other => other
            .to_string()
            .trim_start_matches("Parse error: ")
            .to_owned(),
    };
    Error::sql(message)
}

/// True when the parser found an expression deeper than it takes.
pub(super) fn is_too_deep(error: &Error) -> bool {
    matches!(error, Error::Sql { message, .. } if Mistake::of(message) == Mistake::TooDeep)
}

/// The same error with a way around.
pub(super) fn explain_depth(error: Error) -> Error {
    match error {
        Error::Sql { code, message } => Error::Sql {
            code,
            message: format!("{message}; a long list is shorter with IN (…) or as rows of VALUES"),
        },
        other => other,
    }
}

/// Columns count characters from 1. An offset that is no place in the text is left out.
fn place(before: &str, sql: &str, offset: usize) -> String {
    let Some(inside) = sql.get(..offset) else {
        return String::new();
    };
    let line = before.matches('\n').count() + inside.matches('\n').count() + 1;
    let mut column = inside.rsplit('\n').next().unwrap_or("").chars().count() + 1;
    if !inside.contains('\n') {
        column += before.rsplit('\n').next().unwrap_or("").chars().count();
    }
    format!(" (line {line}, column {column})")
}

/// For a message: a token or an expression is as long as its text, which may be a megabyte.
pub(crate) fn shorten(token: &str) -> String {
    const CHARS_MAX: usize = 60;
    if token.chars().count() <= CHARS_MAX {
        return token.to_owned();
    }
    let head: String = token.chars().take(CHARS_MAX).collect();
    format!("{head}…")
}
