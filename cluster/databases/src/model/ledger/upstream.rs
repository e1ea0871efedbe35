//! The primary's databases, as a replica sees them.

use std::collections::BTreeSet;
use std::time::Instant;

use super::inventory::{Entry, Fault, Inventory, Mirror, Page};
use super::lags::Lags;
use crate::model::name::Id;

/// It stays when the primary is lost: a promotion compares with it.
#[derive(Debug, Default)]
pub struct Upstream {
    /// The primary's term.
    pub term: u64,
    /// Its epoch.
    pub epoch: u64,
    /// Its inventory.
    pub mirror: Mirror,
    /// The entries of that which have a fault.
    pub faulty: BTreeSet<Id>,
    /// The databases that differ here.
    pub behind: Lags,
    /// Its peer address, while it answers.
    pub url: Option<String>,
    /// When it last did.
    pub heard: Option<Instant>,
    /// Why it does not.
    pub problem: Option<String>,
    /// Its writes wait for this node, and could go on without it.
    pub could_leave: bool,
    /// The revision of its catalog from which on its shard was not in doubt.
    pub trusted_at: Option<i64>,
}

impl Upstream {
    /// Gives the ids that changed.
    pub fn apply(&mut self, page: Page, own: &Inventory, now: Instant) -> Vec<Id> {
        self.heard = Some(now);
        let ids = self.mirror.apply(page);
        for id in &ids {
            match self.mirror.get(*id).fault {
                Some(_) => self.faulty.insert(*id),
                None => self.faulty.remove(id),
            };
            self.compare(*id, own.get(*id), now);
        }
        ids
    }

    /// The databases that have a fault on the primary.
    pub fn lost(&self) -> impl Iterator<Item = (Id, &Fault)> {
        self.faulty
            .iter()
            .filter_map(|id| Some((*id, self.mirror.get(*id).fault.as_ref()?)))
    }

    /// The primary answers, and has a copy that counts.
    pub fn offers(&self, id: Id) -> bool {
        self.url.is_some() && self.mirror.get(id).sound_mark().is_some()
    }

    /// The primary answers, and serves its copy, which may be damaged.
    pub(crate) fn feeds(&self, id: Id) -> bool {
        self.url.is_some() && self.mirror.get(id).head().is_some()
    }

    pub(super) fn compare(&mut self, id: Id, own: &Entry, now: Instant) {
        let theirs = self.mirror.get(id);
        // A stream is quicker than the inventory. Without one, a copy that is ahead has changes to give up.
        let is_level = |head| {
            own.mark
                .is_some_and(|at| at == head || theirs.is_active && at.has_reached(head, head))
        };
        self.behind.note(
            id,
            own.mark,
            theirs.head().filter(|head| !is_level(*head)),
            now,
        );
    }
}
