//! The error that a client gets.

use tidegate_mysql_functions::error_text;
use tidegate_mysql_functions::errors::{self, Code};

/// Refused, or failed: MySQL's number, its SQLSTATE and the text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MysqlError {
    /// MySQL's number.
    pub number: u16,
    /// Five characters.
    pub state: &'static str,
    /// What the client shows.
    pub message: String,
}

impl MysqlError {
    /// With one of MySQL's numbers.
    pub fn new(number: u16, state: &'static str, message: impl Into<String>) -> Self {
        Self {
            number,
            state,
            message: message.into(),
        }
    }

    /// Of a kind in the table of [`errors`].
    pub fn of(code: Code, message: impl Into<String>) -> Self {
        Self::new(code.number(), code.state(), message)
    }

    /// An error that one of our functions gave the engine, if it is one.
    pub fn from_engine(message: &str) -> Option<Self> {
        let (number, state, text) = error_text::parse(message)?;
        Some(Self::new(number, state, text))
    }

    /// A feature of MySQL that is not supported.
    pub fn unsupported(what: &str) -> Self {
        Self::of(
            errors::NOT_SUPPORTED_YET,
            format!("This version of MySQL doesn't yet support '{what}'"),
        )
    }

    /// Its kind.
    pub fn code(&self) -> Code {
        Code::of(self.number)
    }

    /// Whether it is of that kind.
    pub fn is(&self, code: Code) -> bool {
        self.number == code.number()
    }

    /// What [`MysqlError::from_engine`] reads.
    pub fn text(&self) -> String {
        self.code().text(&self.message)
    }
}
