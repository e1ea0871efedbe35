//! A copy that abstains has a note, which says that it may lack acknowledged writes (ADR 377).
//!
//! For each database, a member of the in-sync set holds every acknowledged write, or has a note on its disk, or can see
//! that its files are lost. This module has a node's own notes, and `rulings` has the primary's decisions about them.

use std::collections::BTreeMap;
use std::time::Instant;

use super::Ledger;
use super::inventory::{Entry, Fault, Inventory, Page};
use crate::model::name::Id;

const UNCONFIRMED: &str = "this copy has abstained, and may lack acknowledged writes";

#[derive(Debug, Default)]
pub(super) struct Notes {
    /// A note gets a higher number whenever the primary may rely on it anew. That voids earlier readmissions.
    pub numbers: BTreeMap<Id, u64>,
    /// A primary must not serve a copy with a note, so it gives the entry a fault. These are the copies' own faults.
    covered: BTreeMap<Id, Option<Fault>>,
    leads: bool,
}

impl Notes {
    pub fn uncover(&self, id: Id, entry: &mut Entry) {
        if let Some(fault) = self.covered.get(&id) {
            entry.fault.clone_from(fault);
        }
    }

    pub fn cover(&mut self, id: Id, entry: &mut Entry) {
        self.covered.remove(&id);
        if self.leads && self.numbers.contains_key(&id) && entry.head().is_some() {
            let text = entry.fault.as_ref().map_or(UNCONFIRMED, Fault::text);
            let cover = Fault::Missing(text.to_owned());
            self.covered.insert(id, entry.fault.replace(cover));
        }
    }
}

impl Inventory {
    /// Returns whether this copy has a note.
    pub fn abstains(&self, id: Id) -> bool {
        self.notes.numbers.contains_key(&id)
    }

    pub(crate) fn abstaining(&self) -> impl Iterator<Item = Id> + '_ {
        self.notes.numbers.keys().copied()
    }

    /// Returns the numbers of the notes of a page that was just taken.
    pub fn notes_of(&self, page: &Page) -> BTreeMap<Id, u64> {
        let note = |(id, _): &(Id, Entry)| Some((*id, *self.notes.numbers.get(id)?));
        page.entries.iter().filter_map(note).collect()
    }
}

impl Ledger {
    /// Enters a note, which must be on the disk already.
    pub fn abstain(&mut self, id: Id, now: Instant) {
        let number = self.own.version() + 1;
        self.own.notes.numbers.insert(id, number);
        self.report_again(id, now);
    }

    /// Removes the note that the primary has named, unless it was renewed since. Returns whether it did.
    pub fn readmit(&mut self, id: Id, number: u64, now: Instant) -> bool {
        let is_current = self.own.notes.numbers.get(&id) == Some(&number);
        if is_current {
            self.remove_note(id, now);
        }
        is_current
    }

    pub(crate) fn remove_note(&mut self, id: Id, now: Instant) {
        if self.own.notes.numbers.remove(&id).is_some() {
            self.report_again(id, now);
        }
    }

    /// Tells whether this node is the primary from now on.
    pub fn set_leading(&mut self, leads: bool, now: Instant) {
        self.own.notes.leads = leads;
        for id in Vec::from_iter(self.own.abstaining()) {
            self.update(id, now, |_| {});
        }
    }

    fn report_again(&mut self, id: Id, now: Instant) {
        self.own.put(id, self.own.get(id).clone());
        self.update(id, now, |_| {});
    }
}
