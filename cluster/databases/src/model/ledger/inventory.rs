//! A node's list of its databases, and another node's copy of that list.

use std::collections::{BTreeMap, HashMap};
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::notes::Notes;
use super::written::LastWritten;
use crate::model::name::Id;

/// The text of a fault begins with this if the copy is damaged.
pub(super) const DAMAGED: &str = "damaged: ";
/// About the size of a page as JSON, well under the limit of a message.
const PAGE_BYTES: usize = 256 << 10;
const ENTRY_BYTES: usize = 200;

static ABSENT: Entry = Entry {
    mark: None,
    bytes: 0,
    is_active: false,
    is_building: false,
    is_dropped: false,
    is_incoming: false,
    fault: None,
};

/// The end of a database's history on one node. Later marks sort higher.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Mark {
    /// Of its newest epoch record.
    pub epoch: u64,
    /// Its head.
    pub seq: u64,
    /// Part of that record's nonce.
    pub nonce: u64,
}

/// One database on one node. The default stands for one that is not there.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// `None` without data.
    pub mark: Option<Mark>,
    /// Of its file.
    pub bytes: u64,
    /// On the primary: it is being written, so replicas keep a stream open.
    pub is_active: bool,
    /// On the primary: no client waits for it, because it is not live.
    #[serde(skip)]
    pub is_building: bool,
    /// By the catalog.
    #[serde(skip)]
    pub is_dropped: bool,
    /// By the catalog.
    #[serde(skip)]
    pub is_incoming: bool,
    /// Why this copy does not count.
    pub fault: Option<Fault>,
}

/// One field says what is wrong with a copy. The text for a damaged copy begins with `damaged: `.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    /// It is not there, or was rolled back. A replica copies it by itself.
    Missing(String),
    /// Its rows differ from the primary's.
    Diverged(String),
    /// It cannot be opened, or cannot follow.
    Stalled(String),
}

/// Entries by the version in which each last changed.
#[derive(Debug, Default)]
pub struct Inventory {
    entries: HashMap<Id, (u64, Entry)>,
    changes: BTreeMap<u64, Id>,
    pub(super) notes: Notes,
    pub(super) written: LastWritten,
}

/// The entries that changed between two versions.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Page {
    /// The version that it builds on.
    pub after: u64,
    /// The version that it leads to.
    pub version: u64,
    /// That was the newest.
    pub is_last: bool,
    /// The entries.
    pub entries: Vec<(Id, Entry)>,
}

/// Another node's inventory.
#[derive(Debug, Default)]
pub struct Mirror {
    /// Of the last page.
    pub version: u64,
    /// What is not listed is not there.
    pub is_complete: bool,
    /// The entries.
    pub entries: HashMap<Id, Entry>,
}

impl Mark {
    /// Whether a copy at this mark has everything up to `goal`, which is on the history that ends at `head`.
    pub fn has_reached(self, goal: Self, head: Self) -> bool {
        (self.nonce == goal.nonce || self.nonce == head.nonce) && self.seq >= goal.seq
    }
}

impl Entry {
    /// Its mark, if the copy counts.
    pub fn sound_mark(&self) -> Option<Mark> {
        self.mark.filter(|_| self.fault.is_none())
    }
}

impl Fault {
    /// For people. It may name rows.
    pub fn detail(&self) -> &str {
        self.text().trim_start_matches(DAMAGED)
    }

    pub(super) fn text(&self) -> &str {
        let (Self::Missing(text) | Self::Diverged(text) | Self::Stalled(text)) = self;
        text
    }

    /// One word for its kind.
    pub fn word(&self) -> &'static str {
        match self {
            _ if self.is_damage() => "damaged",
            Self::Missing(_) => "missing",
            Self::Diverged(_) => "diverged",
            Self::Stalled(_) => "stalled",
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.word(), self.detail())
    }
}

impl Inventory {
    /// One entry.
    pub fn get(&self, id: Id) -> &Entry {
        self.entries.get(&id).map_or(&ABSENT, |(_, entry)| entry)
    }

    /// Returns an entry without the fault that a primary gives it for its note.
    pub(super) fn uncovered(&self, id: Id) -> Entry {
        let mut entry = self.get(id).clone();
        self.notes.uncover(id, &mut entry);
        entry
    }

    /// Those that are there.
    pub fn iter(&self) -> impl Iterator<Item = (Id, &Entry)> {
        self.entries
            .iter()
            .map(|(id, (_, entry))| (*id, entry))
            .filter(|(_, entry)| **entry != ABSENT)
    }

    /// Rises with each change.
    pub fn version(&self) -> u64 {
        self.changes
            .last_key_value()
            .map_or(0, |(version, _)| *version)
    }

    /// The next changes after a version.
    pub fn page(&self, after: u64) -> Page {
        let (mut page, mut bytes) = (
            Page {
                after,
                version: after,
                ..Page::default()
            },
            0,
        );
        for (version, id) in self.changes.range(after.saturating_add(1)..) {
            if bytes > PAGE_BYTES {
                return page;
            }
            let entry = self.get(*id);
            bytes += ENTRY_BYTES + entry.fault.as_ref().map_or(0, |it| 2 * it.detail().len());
            page.version = *version;
            page.entries.push((*id, entry.clone()));
        }
        Page {
            is_last: true,
            ..page
        }
    }

    pub(super) fn put(&mut self, id: Id, entry: Entry) {
        let version = self.version() + 1;
        if entry.fault.is_some() && self.get(id).fault.is_none() {
            self.notes.numbers.entry(id).and_modify(|it| *it = version);
        }
        if let Some((before, _)) = self.entries.insert(id, (version, entry)) {
            self.changes.remove(&before);
        }
        self.changes.insert(version, id);
    }
}

impl Mirror {
    /// One entry.
    pub fn get(&self, id: Id) -> &Entry {
        self.entries.get(&id).unwrap_or(&ABSENT)
    }

    /// Gives the ids that changed. A page that does not continue this copy changes nothing.
    pub fn apply(&mut self, page: Page) -> Vec<Id> {
        if page.after != self.version {
            return Vec::new();
        }
        self.version = page.version;
        self.is_complete |= page.is_last;
        let ids = page.entries.iter().map(|(id, _)| *id).collect();
        for (id, entry) in page.entries {
            if entry == ABSENT {
                self.entries.remove(&id)
            } else {
                self.entries.insert(id, entry)
            };
        }
        ids
    }
}
