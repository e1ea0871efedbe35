//! The primary lists the databases with the latest acknowledged writes for the voters' floor (ADR 440).
//!
//! Every in-sync member has all of those writes. A disk that goes back and loses any write loses the latest, so a few
//! databases reveal it, however many there are.

use tidegate_control::named::Written;

use super::inventory::Inventory;
use crate::model::name::Id;

/// So many databases are listed beside the catalog. More than one is needed, because a copy may abstain.
const LISTED_MAX: usize = 16;

/// The databases that were written in one epoch, the latest first.
#[derive(Debug, Default)]
pub(super) struct LastWritten {
    epoch: u64,
    all: Vec<(Id, (u64, u64))>,
}

impl LastWritten {
    fn note(&mut self, id: Id, reach: (u64, u64)) {
        self.all.retain(|(other, _)| *other != id);
        self.all.insert(0, (id, reach));
        let mut count = 0;
        self.all.retain(|(id, _)| {
            count += usize::from(*id != Id::CATALOG);
            count <= LISTED_MAX || *id == Id::CATALOG
        });
    }
}

impl Inventory {
    /// The in-sync set of this epoch has confirmed a database up to this epoch and position of its own.
    pub(crate) fn note_written(&mut self, epoch: u64, id: Id, reach: (u64, u64)) {
        if std::mem::replace(&mut self.written.epoch, epoch) != epoch {
            self.written.all.clear();
        }
        self.written.note(id, reach);
    }

    /// Returns the list of this epoch, filled up from an earlier list. It leaves out what this node does not hold.
    pub(crate) fn last_written(&self, epoch: u64, earlier: &[Written]) -> Vec<Written> {
        let own = self
            .written
            .all
            .iter()
            .filter(|_| self.written.epoch == epoch);
        let mut list = LastWritten::default();
        for (id, reach) in own.copied().chain(parsed(earlier)).rev() {
            if self.reach(id) >= Some(reach) {
                list.note(id, reach);
            }
        }
        list.all
            .iter()
            .map(|(id, reach)| (id.to_string(), *reach))
            .collect()
    }

    /// Returns whether a copy that this node would serve lacks a listed write. A copy that is faulty or abstains is
    /// not served, and the catalog reveals a database that is absent.
    pub(crate) fn lacks(&self, listed: &[Written], is_live: impl Fn(Id) -> bool) -> bool {
        parsed(listed).any(|(id, reach)| match self.reach(id) {
            Some(own) => own < reach && is_live(id),
            None => id == Id::CATALOG && self.get(id).mark.is_none(),
        })
    }

    fn reach(&self, id: Id) -> Option<(u64, u64)> {
        let mark = self.get(id).sound_mark().filter(|_| !self.abstains(id))?;
        Some((mark.epoch, mark.seq))
    }
}

fn parsed(listed: &[Written]) -> impl DoubleEndedIterator<Item = (Id, (u64, u64))> {
    listed
        .iter()
        .filter_map(|(id, reach)| Some((Id::parse(id)?, *reach)))
}
