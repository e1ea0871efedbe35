//! Errors as clients see them, whatever they speak.

use tidegate_engine::{Cause, Error, ErrorCode, Failure};

/// An error on its way to a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WireError {
    pub code: ErrorCode,
    /// A sentence for people.
    pub message: String,
    /// True when the same request may succeed later.
    pub retryable: bool,
    pub cause: Option<Cause>,
}

impl WireError {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Failure::new(code, message).into()
    }

    /// HTTP status of a request that fails with it.
    pub fn status(&self) -> u16 {
        self.code.status()
    }

    /// Returns whether nothing was done, for a reason that ends when another node takes over.
    pub fn awaits_takeover(&self) -> bool {
        match self.code {
            ErrorCode::NotReady | ErrorCode::NotEnoughReplicas => true,
            ErrorCode::Fenced => self.cause == Some(Cause::Handover),
            _ => false,
        }
    }
}

impl From<Failure> for WireError {
    fn from(failure: Failure) -> Self {
        Self {
            code: failure.code,
            message: failure.message,
            retryable: failure.retryable,
            cause: failure.cause,
        }
    }
}

impl From<Error> for WireError {
    fn from(error: Error) -> Self {
        Failure::from(error).into()
    }
}

impl From<tidegate_node::mounted::Unavailable> for WireError {
    fn from(error: tidegate_node::mounted::Unavailable) -> Self {
        Self::new(error.code, error.message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_a_takeover_ends_is_tried_again() {
        for (code, cause, is_tried) in [
            (ErrorCode::NotReady, None, true),
            (ErrorCode::Fenced, Some(Cause::Handover), true),
            (ErrorCode::Fenced, None, false),
            (ErrorCode::Indeterminate, Some(Cause::Handover), false),
            (ErrorCode::StreamLost, Some(Cause::Handover), false),
        ] {
            let error = WireError {
                cause,
                ..WireError::new(code, "")
            };
            assert_eq!(error.awaits_takeover(), is_tried, "{code}");
        }
    }

    #[test]
    fn codes_of_the_engine_agree_on_retrying() {
        let gone = |code| Error::TransactionGone {
            code,
            message: "x".into(),
        };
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
            gone(ErrorCode::Deadlock),
            gone(ErrorCode::BusySnapshot),
            Error::TransactionTimeout("x".into()),
            Error::refused("x", "x"),
            Error::refused("role", "x"),
        ];
        for error in errors {
            assert_eq!(
                error.code().is_retryable(),
                error.is_retryable(),
                "{error:?}"
            );
        }
    }
}
