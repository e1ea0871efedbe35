//! Errors as clients see them, whatever they speak: a code, a sentence, whether to try again, and
//! an HTTP status where the whole request fails.

use std::borrow::Cow;

use tidegate_engine::Error;

/// An error on its way to a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WireError {
    /// A stable word.
    pub code: Cow<'static, str>,
    /// A sentence for people.
    pub message: String,
    /// True when the same request may succeed later.
    pub retryable: bool,
}

/// What is known about a code.
#[derive(Debug, Clone, Copy)]
pub struct Code {
    /// The word; SQLite's codes are found by prefix.
    pub code: &'static str,
    /// Status when a whole HTTP request fails with it.
    pub status: u16,
    /// Whether the same request may succeed later.
    pub retryable: bool,
    /// For the documentation.
    pub meaning: &'static str,
}

/// All codes. The first entry whose word is a prefix decides.
pub const CODES: &[Code] = &[
    code(
        "TIDEGATE_MALFORMED",
        400,
        false,
        "The body is not a request of this protocol. Nothing was run.",
    ),
    code(
        "TIDEGATE_REFUSED",
        400,
        false,
        "Tidegate does not run this statement; the message says why and what to do instead.",
    ),
    code(
        "TIDEGATE_UNAUTHENTICATED",
        401,
        false,
        "Authentication failed: the token is missing, unknown, expired or revoked. Nothing was run.",
    ),
    code(
        "TIDEGATE_FORBIDDEN",
        403,
        false,
        "The token's role does not allow the operation; the message names the role that does. It was not done.",
    ),
    code(
        "TIDEGATE_UNKNOWN_DATABASE",
        404,
        false,
        "No database has this name, or it was dropped. Nothing was run.",
    ),
    code(
        "TIDEGATE_DATABASE_EXISTS",
        409,
        false,
        "A database has this name already. Nothing was changed.",
    ),
    code(
        "TIDEGATE_OVERLOADED",
        503,
        true,
        "A queue or a limit is full. Nothing was run.",
    ),
    code(
        "TIDEGATE_READ_ONLY",
        421,
        false,
        "This node does not accept writes, or the transaction is read-only.",
    ),
    code(
        "TIDEGATE_INDETERMINATE",
        504,
        false,
        "The commit may or may not have happened, or is not yet replicated as `ack` requires.",
    ),
    code(
        "TIDEGATE_FENCED",
        503,
        true,
        "Another node is the primary, or is about to be. Nothing was committed; the message says if an operator \
         must act.",
    ),
    code(
        "TIDEGATE_STALE",
        503,
        true,
        "The position requested in `tidegate-position` was not reached in time.",
    ),
    code(
        "TIDEGATE_NOT_ENOUGH_REPLICAS",
        503,
        true,
        "Fewer replicas are attached than `ack` requires. Nothing was run.",
    ),
    code(
        "TIDEGATE_TXN_TIMEOUT",
        408,
        true,
        "The transaction was idle or open for too long and was rolled back.",
    ),
    code(
        "TIDEGATE_TOO_LARGE",
        413,
        false,
        "The request or the result exceeds a limit.",
    ),
    code(
        "TIDEGATE_NOT_READY",
        503,
        true,
        "The node is starting or stopping, has no data yet, or was removed from the cluster.",
    ),
    code(
        "STREAM_EXPIRED",
        410,
        true,
        "The stream was idle for too long; its transaction was rolled back.",
    ),
    code(
        "STREAM_LOST",
        410,
        true,
        "The node restarted or closed its database, which ended the stream; its transaction was rolled back.",
    ),
    code(
        "STREAM_NOT_FOUND",
        404,
        false,
        "No such stream: the baton was already used, or its node cannot be reached. The state of its transaction is unknown.",
    ),
    code(
        "SQLITE_BUSY_SNAPSHOT",
        409,
        true,
        "The transaction's snapshot is stale: roll back and run it again.",
    ),
    code(
        "TIDEGATE_DEADLOCK",
        409,
        true,
        "The transaction was rolled back to break a deadlock: roll back and run it again.",
    ),
    code("SQLITE_BUSY", 503, true, "The database is busy."),
    code(
        "SQLITE_INTERRUPT",
        408,
        false,
        "The statement exceeded its time limit, or was killed.",
    ),
    code(
        "SQLITE_FULL",
        507,
        true,
        "No space is left on the device. Reads continue.",
    ),
    code("SQLITE_IOERR", 500, false, "Reading or writing failed."),
    code(
        "SQLITE_CORRUPT",
        500,
        false,
        "The database file is corrupt.",
    ),
    code(
        "SQLITE_INTERNAL",
        500,
        false,
        "An internal error in the engine; only this statement failed.",
    ),
    code(
        "SQLITE_",
        400,
        false,
        "The statement is invalid, or violates a constraint. `extended_code` names the constraint, such as \
         `SQLITE_CONSTRAINT_UNIQUE`.",
    ),
];

const fn code(code: &'static str, status: u16, retryable: bool, meaning: &'static str) -> Code {
    Code {
        code,
        status,
        retryable,
        meaning,
    }
}

impl WireError {
    /// With a code of the table.
    pub fn new(code: &'static str, message: impl Into<String>) -> Self {
        Self {
            code: code.into(),
            message: message.into(),
            retryable: known(code).retryable,
        }
    }

    /// HTTP status of a request that fails with it.
    pub fn status(&self) -> u16 {
        known(&self.code).status
    }
}

impl From<Error> for WireError {
    fn from(error: Error) -> Self {
        Self {
            retryable: error.is_retryable(),
            ..Self::new(error.code(), error.to_string())
        }
    }
}

impl From<tidegate_node::mounted::Unavailable> for WireError {
    fn from(error: tidegate_node::mounted::Unavailable) -> Self {
        Self::new(error.code, error.message)
    }
}

/// The table of codes as Markdown, for `docs/http.md`.
pub fn codes_markdown() -> String {
    let mut out = String::from("| code | HTTP status | retryable | meaning |\n|---|---|---|---|\n");
    for entry in CODES {
        let retryable = if entry.retryable { "yes" } else { "no" };
        let dots = if entry.code.ends_with('_') { "…" } else { "" };
        out += &format!(
            "| `{}{dots}` | {} | {retryable} | {} |\n",
            entry.code, entry.status, entry.meaning
        );
    }
    out
}

fn known(code: &str) -> &'static Code {
    const UNKNOWN: Code = self::code("", 500, false, "");
    CODES
        .iter()
        .find(|entry| code.starts_with(entry.code))
        .unwrap_or(&UNKNOWN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_of_the_engine_have_a_status_and_agree_on_retrying() {
        let errors = [
            Error::Busy,
            Error::StaleSnapshot,
            Error::Interrupted,
            Error::Overloaded("x".into()),
            Error::TooLarge("x".into()),
            Error::ReadOnly("x".into()),
            Error::NotEnoughReplicas("x".into()),
            Error::Indeterminate("x".into()),
            Error::NoSpace("x".into()),
            Error::Io("x".into()),
            Error::Closed,
            Error::TransactionTimeout("x".into()),
            Error::refused("x", "x"),
            Error::refused("role", "x"),
        ];
        for error in errors {
            let entry = known(error.code());
            assert!(!entry.code.is_empty(), "{error:?} has no entry");
            assert_eq!(entry.retryable, error.is_retryable(), "{error:?}");
        }
    }
}
