//! Which errors drop one change of a push, and which roll all of it back.
//!
//! A change that can never succeed is dropped, because it would block all later pushes. Any other stays with its client, and
//! the error then says how it can be delivered.

use tidegate_engine::ErrorCode;
use tidegate_engine::sentences::{Mistake, Rule};

use super::change::{Change, Verb};
use crate::error::WireError;

/// The way out for a push that the server will never accept.
pub(super) const START_AGAIN: &str = "read the unsent rows from the local file, delete the client's files, sync again and write the rows again";

/// `Ok` has the error of a change that may be dropped. `refused` is the error of an earlier schema statement of the push.
pub(super) fn judge(
    change: &Change,
    error: WireError,
    refused: Option<&WireError>,
) -> Result<WireError, WireError> {
    let lacks_schema = matches!(
        Mistake::of(&error.message),
        Mistake::NoTable(_)
            | Mistake::NoColumn(_)
            | Mistake::NoTargetColumn(_)
            | Mistake::NoConflictKey
    );
    match (error.code, refused) {
        (ErrorCode::Error, Some(cause)) if lacks_schema => Err(advise(
            cause.clone(),
            &format!(
                "Nothing was pushed ({}). Change the schema on the server, and push again",
                error.message
            ),
        )),
        (ErrorCode::Error, None) if lacks_schema && change.shape.verb != Verb::Other => {
            Err(advise(
                error,
                &format!(
                    "Nothing was pushed, because the client has another schema. If a column was renamed, pull and push again. \
                 Otherwise restore the table or column on the server until the client has pushed, or {START_AGAIN}"
                ),
            ))
        }
        (ErrorCode::Error | ErrorCode::Mismatch, _) => Ok(error),
        (code, _) if is_refusal(&error) || code.is_constraint() => Ok(error),
        _ => Err(error),
    }
}

pub(super) fn is_refusal(error: &WireError) -> bool {
    matches!(error.code, ErrorCode::Forbidden | ErrorCode::Refused)
}

pub(super) fn orphan() -> WireError {
    WireError::new(ErrorCode::ForeignKey, "FOREIGN KEY constraint failed")
}

pub(super) fn is_orphan(error: &WireError) -> bool {
    Mistake::of(&error.message) == Mistake::Orphan
}

/// The unique key that a change has violated, as `table.a, table.b`.
pub(super) fn taken_key(error: &WireError) -> Option<&str> {
    match Mistake::of(&error.message) {
        Mistake::Violation {
            rule: Rule::Unique,
            place,
        } => Some(place),
        _ => None,
    }
}

/// Adds the way out to an error that has ended a push, and that would end its repetition too.
pub(super) fn with_way_out(error: WireError) -> WireError {
    let remedy = match error.code {
        _ if error.message.contains(START_AGAIN) => return error,
        ErrorCode::TooLarge => "Raise the limit (node.memory for a whole push)",
        ErrorCode::TransactionTimeout => "If this recurs, raise sql.transaction_total",
        code if code.is_constraint() => "Change the server's rows so that the constraint holds",
        _ => return error,
    };
    advise(
        error,
        &format!("Nothing was pushed. {remedy} and push again, or {START_AGAIN}"),
    )
}

pub(super) fn advise(error: WireError, advice: &str) -> WireError {
    WireError {
        message: format!("{}. {advice}", error.message),
        ..error
    }
}
