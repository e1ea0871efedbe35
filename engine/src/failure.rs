//! A failed statement, as its client or another node learns of it.

use tidegate_sql::{Error, ErrorCode};

/// An error with its cause. Callers decide by the code and the cause, never by the message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    pub code: ErrorCode,
    pub message: String,
    /// The same request may succeed later.
    pub retryable: bool,
    pub cause: Option<Cause>,
}

impl Failure {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
            retryable: code.is_retryable(),
            cause: None,
        }
    }
}

/// The error of a session's call goes through [`Session::failure`](crate::Session::failure) instead, which adds the cause.
impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self {
            retryable: error.is_retryable(),
            ..Self::new(error.code(), error.to_string())
        }
    }
}

/// The cause of an error whose code has several.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The statement was fenced, but this node or another one takes writes again in a moment. A primary that is cut
    /// off refuses without this cause, because its clients had better go elsewhere.
    Handover,
    /// The statement was interrupted by a kill.
    Killed,
    /// The statement was interrupted at a time limit.
    TimeLimit,
    /// The result could not be held whole, but could be [streamed](crate::streaming).
    ResultNotHeld,
}
