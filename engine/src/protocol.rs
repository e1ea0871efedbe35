//! One number tells what a release sends and stores (ADR 225).
//!
//! Release 0.N has protocol N. A node works with peers from [`Protocol::FLOOR`] on, which is the release before its own.
//!
//! | A new form that is | asks |
//! |---|---|
//! | sent to one peer | the protocol of that peer |
//! | sent to any member | [`Engine::require_members`](crate::Engine::require_members) |
//! | stored | [`Engine::begin_storing`](crate::Engine::begin_storing) |
//!
//! The next release raises the floor, and deletes those questions.

mod storing;

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::RwLock;

use crate::error::Result;
use crate::statement_gate::unsupported_by;

/// The statement that marks a database begins with this, and the number of a protocol follows.
const MARKER: &str = "CREATE TABLE _tidegate_aux_protocol_";

/// The protocol of a release.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Protocol(u32);

impl Protocol {
    /// Release 0.5.0 has this protocol.
    pub const V5: Self = Self(5);
    /// Release 0.6.0 has this protocol.
    pub const V6: Self = Self(6);
    /// This build has this protocol.
    pub const CURRENT: Self = Self::V6;
    /// A peer with a lower protocol is refused.
    pub const FLOOR: Self = Self::V5;

    /// Returns the protocol of this number.
    pub const fn new(number: u32) -> Self {
        Self(number)
    }

    /// Returns the number.
    pub const fn get(self) -> u32 {
        self.0
    }

    /// Returns the version of the first release that has this protocol.
    pub fn release(self) -> String {
        format!("0.{}.0", self.0)
    }

    /// Returns the refusal of a node with this protocol, if it is below the floor.
    pub fn refusal(self, node: &str) -> Option<String> {
        (self < Self::FLOOR).then(|| {
            let (floor, current) = (Self::FLOOR.release(), Self::CURRENT.release());
            format!(
                "{node} runs a release before {floor}, which cannot work beside {current}. Either update every node to \
                 {floor} first, or stop all nodes and upgrade them together"
            )
        })
    }

    /// Returns the protocol with which this schema statement marks a database.
    pub(crate) fn marked_by(sql: &str) -> Option<Self> {
        let (number, _) = sql.strip_prefix(MARKER)?.split_once(' ')?;
        number.parse().ok().map(Self)
    }
}

/// The protocols of the other members of a node's cluster. Clones share them.
#[derive(Debug, Clone)]
pub struct Members(Arc<RwLock<Option<BTreeMap<String, Protocol>>>>);

impl Members {
    /// Returns the members of a node that is alone.
    pub fn none() -> Self {
        Self(Arc::new(RwLock::new(Some(BTreeMap::new()))))
    }

    /// Returns members that count as those of the floor until [`Self::set`] has named them.
    pub fn unknown() -> Self {
        Self(Arc::default())
    }

    /// Replaces the members and their protocols.
    pub fn set(&self, members: BTreeMap<String, Protocol>) {
        *self.0.write() = Some(members);
    }

    /// Returns the lowest protocol in the cluster, this node's included.
    pub fn lowest(&self) -> Protocol {
        let members = self.0.read();
        members.as_ref().map_or(Protocol::FLOOR, |all| {
            all.values().copied().fold(Protocol::CURRENT, Protocol::min)
        })
    }

    /// Refuses a feature with `older_member` unless every member has this protocol, and the `expected` ones are known.
    fn require(
        &self,
        protocol: Protocol,
        expected: impl IntoIterator<Item = String>,
        feature: &str,
    ) -> Result<()> {
        let members = self.0.read();
        let older = match &*members {
            Some(all) => {
                let older = all.iter().filter(|(_, it)| **it < protocol);
                let unknown = expected.into_iter().filter(|node| !all.contains_key(node));
                older.map(|(node, _)| node.clone()).chain(unknown).collect()
            }
            None => vec!["members that are not known yet".to_owned()],
        };
        match older.is_empty() {
            true => Ok(()),
            false => Err(unsupported_by(feature, &older)),
        }
    }

    /// Returns the refusal of a member that is known to be below the floor.
    pub fn refusal(&self, node: &str) -> Option<String> {
        let members = self.0.read();
        members.as_ref()?.get(node)?.refusal(node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_floor_is_the_release_before_this_one() {
        assert_eq!(Protocol::FLOOR.get() + 1, Protocol::CURRENT.get());
    }

    #[test]
    fn a_feature_waits_for_each_older_member_and_for_unknown_ones() {
        let members = Members::unknown();
        assert_eq!(members.lowest(), Protocol::FLOOR);
        assert!(members.require(Protocol::CURRENT, [], "it").is_err());
        let all = [("n2", Protocol::FLOOR), ("n3", Protocol::CURRENT)];
        members.set(all.map(|(node, it)| (node.to_owned(), it)).into());
        assert_eq!(members.lowest(), Protocol::FLOOR);
        let refused = members.require(Protocol::CURRENT, [], "it").unwrap_err();
        assert!(refused.to_string().starts_with("it on n2: "), "{refused}");
        members.set([("n3".to_owned(), Protocol::new(99))].into());
        assert_eq!(members.lowest(), Protocol::CURRENT);
        assert!(members.require(Protocol::CURRENT, [], "it").is_ok());
        assert!(
            members
                .require(Protocol::CURRENT, ["n4".into()], "it")
                .is_err()
        );
    }
}
