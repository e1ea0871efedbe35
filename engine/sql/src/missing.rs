//! Reads from the engine's sentence what a statement has named in vain.
//!
//! The engine gives `SQLITE_ERROR` for all of these, and an error from another node is only its code and its sentence.

/// A kind of object that does not exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Missing {
    Table,
    Column,
    Index,
    Savepoint,
}

impl Missing {
    /// Returns the name, and what follows it, if the message is about such an object.
    pub fn named_in(self, message: &str) -> Option<&str> {
        let words = match self {
            Self::Table => "no such table",
            Self::Column => "no such column",
            Self::Index => "no such index",
            Self::Savepoint => "no such savepoint",
        };
        let (_, rest) = message.split_once(words)?;
        Some(rest.strip_prefix(": ").unwrap_or(rest))
    }

    pub fn is_in(self, message: &str) -> bool {
        self.named_in(message).is_some()
    }
}
