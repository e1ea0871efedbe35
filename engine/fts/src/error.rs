//! Why an operation failed.

/// The result of an operation of this crate.
pub type Result<T> = std::result::Result<T, Error>;

/// A failure. Its text is meant for the client, and is SQLite's where SQLite has one.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A declaration, query, setting or argument that SQLite rejects too.
    #[error("{0}")]
    Invalid(String),
    /// A feature of FTS5 that is not implemented.
    #[error("{0}")]
    Unsupported(String),
    /// An input exceeds a limit.
    #[error("{0}")]
    Limit(String),
    /// The index is damaged, or does not match its content.
    #[error("fts5: the full-text index is corrupt ({0}); recreate it with the 'rebuild' command")]
    Corrupt(String),
    /// The store failed.
    #[error("{0}")]
    Store(Box<dyn std::error::Error + Send + Sync>),
}

#[cold]
pub(crate) fn corrupt(what: &str) -> Error {
    Error::Corrupt(what.to_owned())
}

pub(crate) fn invalid(message: impl Into<String>) -> Error {
    Error::Invalid(message.into())
}
