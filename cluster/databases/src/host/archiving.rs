//! What the archives need to know about the faults of copies.

use std::collections::HashSet;

use super::Host;
use crate::model::ledger::{Entry, Fault, Mark};
use crate::model::name::Id;

impl Entry {
    /// A primary goes on committing to a copy with damaged pages, so it goes on archiving that copy's log.
    pub(crate) fn archivable_mark(&self, leads: bool) -> Option<Mark> {
        if leads {
            self.head()
        } else {
            self.sound_mark()
        }
    }
}

impl Host {
    /// Returns the mark to which this node's copy can bring the archive.
    pub(crate) fn archivable_mark(&self, id: Id) -> Option<Mark> {
        let leads = self.term().leading.is_some();
        self.ledger().own.get(id).archivable_mark(leads)
    }

    /// Returns the fault of this node's copy, if that is damage.
    pub(crate) fn damage_in(&self, id: Id) -> Option<Fault> {
        self.ledger()
            .own
            .get(id)
            .fault
            .clone()
            .filter(Fault::is_damage)
    }

    /// Lists the databases whose copies on this node are damaged.
    pub(crate) fn damaged_ids(&self) -> HashSet<Id> {
        let ledger = self.ledger();
        let damaged = ledger.faults.iter().filter(|(_, it)| it.is_damage());
        damaged.map(|(id, _)| *id).collect()
    }

    /// Lists the diverged copies of this node and its replicas, with the names of their nodes.
    pub(crate) fn diverged_copies(&self) -> HashSet<(Id, String)> {
        let is_diverged = |fault: Option<&Fault>| matches!(fault, Some(Fault::Diverged(_)));
        let (ledger, own) = (self.ledger(), self.parts().node.as_str());
        let here = ledger.faults.iter().filter(|(_, it)| is_diverged(Some(it)));
        let mut all: HashSet<_> = here.map(|(id, _)| (*id, own.to_owned())).collect();
        for replica in ledger.replicas.all.values() {
            let there = replica.wrong.iter();
            let there = there.filter(|id| is_diverged(replica.mirror.get(**id).fault.as_ref()));
            all.extend(there.map(|id| (*id, replica.node.clone())));
        }
        all
    }
}
