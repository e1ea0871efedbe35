//! The member list at one moment.

use std::collections::BTreeMap;

use super::founding::Member;
use super::membership::Records;
use super::quorum::{MemberId, Quorum};
use super::voter::Listed;

/// Who belongs to the cluster, as this member knows it at one moment.
pub(super) struct Members {
    pub listed: Listed,
    pub quorum: Quorum,
    /// Of the last list that is agreed on; the one above may still be taken back.
    pub agreed: Quorum,
    pub all: BTreeMap<MemberId, Member>,
    /// The same members, with what operators have set.
    pub records: Records,
}

impl Members {
    pub(super) fn is_never_primary(&self, id: MemberId) -> bool {
        self.records.get(&id).is_some_and(|r| r.never_primary)
    }

    pub(super) fn named(&self, name: &str) -> Option<(MemberId, &Member)> {
        let mut all = self.all.iter();
        let found = all.find(|(_, member)| member.name == name)?;
        Some((*found.0, found.1))
    }
}
