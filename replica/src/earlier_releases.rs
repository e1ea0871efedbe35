//! The words by which earlier releases tell one error from another.
//!
//! Those releases send no reason beside a message, and search the messages that they receive. This module is the only
//! place that reads a peer's sentences, and it supplies the words that such a peer looks for. Its texts are part of
//! the peer protocol and must not change. Every other message can be reworded.

use tidegate_engine::Cause;
pub(crate) use tidegate_engine::streaming::would_help as result_not_held;

/// With ABORTED, the whole message of a session that ends between two calls.
pub(crate) const NOT_TAKEN: &str = "this session takes no more calls";
/// The end of the message of [`Cause::Handover`].
const HANDOVER: &str = "try again in a moment";
const KILLED: &str = "the statement was killed";
const TIME_LIMIT: &str = "the statement was stopped at its time limit";
/// A part of the status of a recovery that waits for the operator.
const DECISION: &str = "--accept-loss";
/// The end of many messages of `TIDEGATE_NOT_READY`.
const ADVICE: &str = ". Nothing was run; try again";

/// A part of the message for a name that another order is creating. Orders carry no cause in any release.
#[doc(hidden)]
pub const BEING_CREATED: &str = "` is being created";

/// The cause of an error that came without one.
pub fn cause_of(code: &str, message: &str) -> Option<Cause> {
    match code {
        "TIDEGATE_FENCED" if message.ends_with(HANDOVER) => Some(Cause::Handover),
        "SQLITE_INTERRUPT" if message.contains(KILLED) => Some(Cause::Killed),
        "SQLITE_INTERRUPT" if message.contains(TIME_LIMIT) => Some(Cause::TimeLimit),
        _ => None,
    }
}

/// Adds the words by which a replica of an earlier release knows a cause, unless the message has them.
pub(crate) fn spell_out(cause: Option<Cause>, code: &str, message: &mut String) {
    let words = match cause {
        Some(Cause::Handover) => HANDOVER,
        Some(Cause::Killed) => KILLED,
        Some(Cause::TimeLimit) => TIME_LIMIT,
        _ => return,
    };
    if cause_of(code, message) != cause {
        *message = format!("{message}; {words}");
    }
}

/// True if the `joining` text in a node's status says that its recovery waits for the operator.
pub fn awaits_decision(joining: &str) -> bool {
    joining.contains(DECISION)
}

/// True if a peer has put an order off because the database is being created.
#[doc(hidden)]
pub fn is_being_created(message: &str) -> bool {
    message.contains(BEING_CREATED)
}

/// A peer's message without the advice that is meant for a client.
pub fn without_advice(message: &str) -> &str {
    message.trim_end_matches(ADVICE)
}

/// True if a node has refused a question about named databases because its release does not know it.
pub fn lacks_question(message: &str) -> bool {
    message.contains("unknown variant")
}

/// The method and path that a node does not serve, from the message of its 404.
pub fn unknown_call(message: &str) -> Option<&str> {
    let (call, _) = message
        .strip_prefix("no ")?
        .split_once(" here; this port ")?;
    Some(call)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_is_dismissed_with_the_text_that_released_replicas_compare() {
        assert_eq!(NOT_TAKEN, "this session takes no more calls");
    }

    #[test]
    fn a_reworded_message_gets_the_released_words_once() {
        for (cause, code, released) in [
            (Cause::Handover, "TIDEGATE_FENCED", "try again in a moment"),
            (
                Cause::Killed,
                "SQLITE_INTERRUPT",
                "the statement was killed",
            ),
            (
                Cause::TimeLimit,
                "SQLITE_INTERRUPT",
                "the statement was stopped at its time limit",
            ),
        ] {
            let mut message = "other words".to_owned();
            assert_eq!(cause_of(code, &message), None);
            for _ in 0..2 {
                spell_out(Some(cause), code, &mut message);
                assert_eq!(message, format!("other words; {released}"));
            }
            assert_eq!(cause_of(code, &message), Some(cause));
            assert_eq!(cause_of("TIDEGATE_INDETERMINATE", &message), None);
        }
    }
}
