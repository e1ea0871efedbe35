//! What a node sends and reads only for peers of release 0.5.0. The next release deletes this file.
//!
//! That release announces no [`Protocol`]. It learns what a peer supports from the signals below, and tells some errors by
//! their words, so none of these values may change. A peer that announces its protocol need not send them.

use serde::{Serialize, Serializer};
use tidegate_engine::Cause;
use tidegate_engine::protocol::Protocol;
pub(crate) use tidegate_engine::streaming::would_help as result_not_held;
use tidegate_proto::peer::v1 as pb;
use tonic::metadata::MetadataMap;

use crate::dial::DATABASES_METADATA;

/// A peer that announces no protocol has this one, unless its description or its Hello shows that it is older.
pub(crate) const UNANNOUNCED: Protocol = Protocol::V5;
/// Release 0.5.0 and those before it require this `protocol_version` in Hello and SnapshotRequest, and describe
/// themselves with it.
pub const PROTOCOL_VERSION: u32 = 1;
/// A source of 0.5.0 withholds features from a follower that does not list these. Release 0.4.0 lists them too.
const CAPABILITIES: [&str; 3] = ["schema-2", "functions-2", "mysql-duties"];

/// The field `level` in the control plane's messages and records. Release 0.5.0 refuses changes of the members, and
/// lets no copy abstain, while a member has a lower one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Level;

impl Serialize for Level {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u32(2)
    }
}

/// A flag in a message about named databases. Release 0.5.0 takes a peer that does not set it for 0.3.0 or 0.4.0.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Supported;

impl Serialize for Supported {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bool(true)
    }
}

/// Returns the capabilities that a Hello lists for a source of 0.5.0.
pub(crate) fn capabilities() -> impl Iterator<Item = String> {
    CAPABILITIES.into_iter().map(str::to_owned)
}

/// Tells a source of 0.5.0, in a Follow request, that this node can hold named databases.
pub(crate) fn name_databases(metadata: &mut MetadataMap) {
    metadata.insert(DATABASES_METADATA, 1.into());
}

/// Returns the protocol of a node by two fields of its description. The first release reports no version.
pub(crate) fn described(protocol_version: u32, version: &str) -> Protocol {
    if protocol_version != PROTOCOL_VERSION {
        return Protocol::new(protocol_version);
    }
    let minor = version.split('.').nth(1).and_then(|it| it.parse().ok());
    Protocol::new(minor.unwrap_or(1)).min(UNANNOUNCED)
}

/// Corrects the protocol of a follower's call by its first message, which shows releases up to 0.3.0.
pub(crate) fn of_follower(of_call: Protocol, first: Option<&pb::FollowerMessage>) -> Protocol {
    match first.and_then(|it| it.kind.as_ref()) {
        Some(pb::follower_message::Kind::Hello(hello))
            if of_call == UNANNOUNCED
                && !capabilities().all(|it| hello.capabilities.contains(&it)) =>
        {
            Protocol::new(3)
        }
        _ => of_call,
    }
}

/// Corrects the protocol of a primary by its answer to a SessionOpen that asks for the epoch. Releases up to 0.2.0 tell
/// none, and some of them would not keep to a client's rights.
pub(crate) fn of_primary(of_call: Protocol, opened: &pb::SessionReplyExtension) -> Protocol {
    match of_call == UNANNOUNCED && !opened.keeps_freshness {
        true => Protocol::new(2),
        false => of_call,
    }
}

/// With ABORTED, the whole message of a session that ends between two calls.
pub(crate) const NOT_TAKEN: &str = "this session takes no more calls";
/// The end of the message of [`Cause::Handover`].
const HANDOVER: &str = "try again in a moment";
const KILLED: &str = "the statement was killed";
const TIME_LIMIT: &str = "the statement was stopped at its time limit";
/// A part of the status of a recovery that waits for the operator.
const DECISION: &str = "--accept-loss";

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
    fn a_description_without_a_protocol_is_judged_by_its_version() {
        let versions = ["", "0.1.0", "0.4.0", "0.5.0", "0.5.1"];
        let protocols = versions.map(|version| described(PROTOCOL_VERSION, version).get());
        assert_eq!(protocols, [1, 1, 4, 5, 5]);
        assert_eq!(described(6, ""), Protocol::V6);
    }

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
