//! A member that has restarted can dial the others before they can dial it: they may have its old address in a DNS cache.
//!
//! Until then Raft tells it nothing, so it learns the primary from the answers to its probes. It can then serve, but its
//! vote is of no use yet, which a rolling restart must know before it stops the next member.

use std::collections::{BTreeMap, BTreeSet};

use super::Control;
use super::quorum::MemberId;
use super::state::State;
use super::wire::Looked;

/// The members that have probed this run of the process.
#[derive(Default)]
pub(super) struct Callers {
    names: BTreeSet<String>,
    /// All that ran have, at some time. A member that starts later does not change that.
    are_complete: bool,
}

impl Control {
    /// Notes the latest grant that another member knows to be committed.
    pub(super) fn note_primary(&self, looked: &BTreeMap<MemberId, Looked>) {
        let may_follow = |it: &&Looked| self.may_follow(&it.trail);
        for (id, it) in looked.iter().filter(|(_, it)| may_follow(it)) {
            if let Some((epoch, _)) = it.primary.filter(|(_, primary)| primary == id) {
                self.trust_primary(epoch);
            }
        }
        let lists_this = |it: &&Looked| {
            it.members
                .as_ref()
                .is_some_and(|(_, all)| all.contains(&self.id))
        };
        let latest = looked
            .values()
            .filter(lists_this)
            .filter(may_follow)
            .filter_map(|it| it.primary)
            .max();
        let known = self.latest().epoch;
        // To lead, it needs the whole grant.
        if let Some((epoch, primary)) = latest
            && (1..epoch).contains(&known)
            && primary != self.id
            && !self.has_live_primary()
            && self.records().contains_key(&primary)
        {
            self.heard.send_replace(latest);
        }
    }

    /// While the lease of the agreed primary lasts, a later grant can only belong to a history that was rolled back.
    fn has_live_primary(&self) -> bool {
        let (agreed, voter) = (self.agreed(), &self.local_voter);
        match agreed.primary == Some(self.id) {
            true => self.parts.lease.is_valid(),
            false => {
                voter.promised() <= agreed.epoch
                    && voter
                        .silence(agreed.epoch)
                        .is_some_and(|it| it < self.terms.lease)
            }
        }
    }

    /// What is agreed on, or a later grant to another member that this one has only heard of. Not for elections.
    pub(super) fn latest(&self) -> State {
        let agreed = self.agreed();
        match *self.heard.borrow() {
            Some((epoch, primary)) if epoch > agreed.epoch => State {
                epoch,
                primary: Some(primary),
                in_sync: [primary].into(),
                ..agreed
            },
            _ => agreed,
        }
    }

    pub(super) fn note_caller(&self, name: String) {
        if self.records().values().any(|it| it.member.name == name) {
            self.callers.lock().names.insert(name);
        }
    }

    /// An error until every other voter that answers has dialled this process.
    pub fn require_reached(&self) -> Result<(), String> {
        let (answers, records, quorum) = (self.last_answers(), self.records(), self.quorum());
        let mut callers = self.callers.lock();
        if callers.are_complete {
            return Ok(());
        }
        if !quorum.is_met(|id| answers.contains_key(&id)) {
            return Err("this node has not reached a majority yet".to_owned());
        }
        for (id, record) in records {
            let probes = id != self.id && answers.contains_key(&id);
            let name = record.member.name;
            if probes && quorum.contains(id) && !callers.names.contains(&name) {
                return Err(format!("{name} has not reached this node since it started"));
            }
        }
        callers.are_complete = true;
        Ok(())
    }
}
