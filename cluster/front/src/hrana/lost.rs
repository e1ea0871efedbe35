//! What a client is told when the stream of its baton is gone.
//!
//! A proxy that has lost an answer sends the request again, so a node that has no record of a baton cannot know whether
//! the request has already run. It claims a rollback only if it has closed the stream itself while the baton was unused,
//! or if the request could not have committed anything.

use std::collections::HashMap;

use tidegate_engine::ErrorCode;

use super::baton::was_in_transaction;
use super::request::{Batch, CursorRequest, Leaves, Pipeline, Request, Sql};
use crate::error::WireError;

const CAUSE: &str = "the stream is lost: its node was restarted, the primary has changed, or its database has moved";

/// The answer to the body of a pipeline or a cursor whose stream is gone without a record.
pub fn answer_to(body: &[u8]) -> WireError {
    let (baton, requests) = match (Pipeline::parse(body), CursorRequest::parse(body)) {
        (Ok(pipeline), _) => (pipeline.baton, pipeline.requests),
        (_, Ok(cursor)) => (cursor.baton, vec![Request::Batch(cursor.batch)]),
        _ => return unrecorded(),
    };
    for_pipeline(unrecorded(), baton.as_deref(), &requests)
}

pub(super) fn rolled_back() -> WireError {
    let message = format!(
        "{CAUSE}. An open transaction was rolled back and none of its statements took effect. Open a new stream and \
         run the transaction again"
    );
    WireError::new(ErrorCode::StreamLost, message)
}

pub(super) fn unrecorded() -> WireError {
    let message = format!(
        "{CAUSE}. This request was not run now, but if it was sent before, it may have committed. Open a new stream, \
         and check before you run the transaction again"
    );
    WireError::new(ErrorCode::Indeterminate, message)
}

/// Turns [`unrecorded`] into [`rolled_back`] if the requests cannot commit. Other errors pass unchanged.
pub(super) fn for_pipeline(
    error: WireError,
    baton: Option<&str>,
    requests: &[Request],
) -> WireError {
    let (mut stored, mut texts) = (HashMap::new(), Vec::new());
    for request in requests {
        match request {
            Request::StoreSql(id, sql) => drop(stored.insert(*id, sql.as_str())),
            Request::Execute(statement) => texts.push(text_of(&statement.sql, &stored)),
            Request::Batch(batch) => texts.extend(texts_of(batch, &stored)),
            Request::Sequence(_) => texts.push(None),
            Request::Close
            | Request::CloseSql(_)
            | Request::Describe(_)
            | Request::GetAutocommit => {}
        }
    }
    narrow(error, baton, &texts)
}

/// Does the same as [`for_pipeline`] for the batch of a cursor.
pub(super) fn for_cursor(error: WireError, baton: Option<&str>, batch: &Batch) -> WireError {
    narrow(error, baton, &texts_of(batch, &HashMap::new()))
}

fn narrow(error: WireError, baton: Option<&str>, texts: &[Option<&str>]) -> WireError {
    // Only the first statement is certain to run inside the transaction, because an error can end it.
    let is_inside = baton.is_some_and(was_in_transaction);
    let cannot_commit = |(at, text): (usize, &Option<&str>)| {
        text.is_some_and(|sql| match Leaves::of(sql) {
            Leaves::Nothing => true,
            Leaves::Values => is_inside && at == 0,
            Leaves::Anything => sql
                .trim_matches([' ', '\n', ';'])
                .eq_ignore_ascii_case("ROLLBACK"),
        })
    };
    match error == unrecorded() && texts.iter().enumerate().all(cannot_commit) {
        true => rolled_back(),
        false => error,
    }
}

fn texts_of<'a>(batch: &'a Batch, stored: &HashMap<i32, &'a str>) -> Vec<Option<&'a str>> {
    let steps = batch.steps.iter();
    steps
        .map(|step| text_of(&step.statement.sql, stored))
        .collect()
}

/// A text that an earlier request has stored is lost with the stream, and gives `None`.
fn text_of<'a>(sql: &'a Sql, stored: &HashMap<i32, &'a str>) -> Option<&'a str> {
    match sql {
        Sql::Text(text) => Some(text),
        Sql::Stored(id) => stored.get(id).copied(),
    }
}
