//! What a node sends and reads only for peers of release 0.5.0. The next release deletes this file.
//!
//! That release announces no [`Protocol`]. It learns what a peer supports from the signals below, and tells some errors by
//! their words, so none of these values may change. A peer that announces its protocol need not send them.

pub(crate) mod comments;

use std::time::Duration;

pub use comments::lost_pragma;
use serde::{Serialize, Serializer};
use tidegate_engine::protocol::Protocol;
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
pub(crate) fn of_primary(of_call: Protocol, epoch: Option<u64>) -> Protocol {
    match of_call == UNANNOUNCED && epoch.is_none() {
        true => Protocol::new(2),
        false => of_call,
    }
}

/// Returns whether a session's messages to this peer travel in parts, however small they are. Release 0.5.0 looks for
/// the fields from number 11 on only there.
pub(crate) fn wants_parts(peer: Protocol) -> bool {
    peer < Protocol::V6
}

/// Tells a replica of 0.5.0 that this primary obeys a call's kill and its level of freshness.
pub(crate) fn confirm_terms(reply: &mut pb::SessionReply) {
    (reply.took_kill, reply.keeps_freshness) = (true, true);
}

/// A coordinator of 0.5.0 knows no read leases. A primary therefore answers its request for a promise only when these
/// are over.
pub async fn outwait(coordinator_waits: bool, leases: impl Iterator<Item = &Duration>) {
    if let Some(longest) = leases.max().filter(|_| !coordinator_waits) {
        tokio::time::sleep(*longest).await;
    }
}

/// A session that ends between two calls has the status ABORTED. Release 0.5.0 also requires this message.
pub(crate) const NOT_TAKEN: &str = "this session takes no more calls";

/// This is a part of the message for a name that another order is creating. An order carries no cause.
pub const BEING_CREATED: &str = "` is being created";

/// True if a peer has put an order off because the database is being created.
pub fn is_being_created(message: &str) -> bool {
    message.contains(BEING_CREATED)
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
}
