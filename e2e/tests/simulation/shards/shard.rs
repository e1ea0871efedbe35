//! One shard: a catalog whose last transaction a failover may take back, and the files of its databases.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_databases::catalog::{Record, Row, View};
use tidegate_databases::ledger::Mark;
use tidegate_databases::shards::map::{self, Own, Standing, Versioned};
use tidegate_databases::{Id, Name};

use super::calls::{Inquiry, Message};

pub type Writes = BTreeSet<u64>;

/// What is acknowledged.
#[derive(Clone, Default)]
pub struct Stored {
    pub view: View,
    pub files: BTreeMap<Id, Writes>,
}

/// A transaction that is not acknowledged.
pub struct Proposal {
    pub event: &'static str,
    pub records: Vec<Record>,
    /// The present primary has it. Otherwise only a replica does, which may be elected next.
    pub is_held: bool,
    /// The call that is answered once it is acknowledged.
    pub caller: Option<Message>,
}

pub struct Shard {
    pub name: Name,
    pub epoch: u64,
    pub stored: Stored,
    /// What a loss may leave of it.
    pub archive: Stored,
    pub proposal: Option<Proposal>,
    /// Of databases that were offered to it.
    pub copies: BTreeMap<Id, Writes>,
    pub inquiry: Option<Inquiry>,
    pub is_down: bool,
}

impl Shard {
    pub fn new(name: &Name, all: &[Name], epoch: u64) -> Self {
        fn first<T>(value: T) -> Versioned<T> {
            Versioned { version: 0, value }
        }
        let mut stored = Stored::default();
        stored.view.cluster = name.to_string();
        stored.view.put(
            0,
            Record::Own(Own {
                name: name.clone(),
                incarnation: 1,
                epoch,
            }),
        );
        for name in all {
            let shard = map::Shard {
                name: name.clone(),
                incarnation: 1,
                cluster: first(name.to_string()),
                nodes: first(Vec::new()),
                standing: first(Standing::Open),
            };
            stored.view.put(0, Record::Shard(shard));
        }
        Self {
            name: name.clone(),
            epoch,
            archive: stored.clone(),
            stored,
            proposal: None,
            copies: BTreeMap::new(),
            inquiry: None,
            is_down: false,
        }
    }

    /// It can commit.
    pub fn is_free(&self) -> bool {
        !self.is_down && self.proposal.is_none()
    }

    pub fn is_trusted(&self) -> bool {
        !self.is_down && self.stored.view.map.is_compared()
    }

    /// The database that clients get under a name. A commit closes one before it changes its state.
    pub fn serves(&self, name: &Name) -> Option<&Row> {
        let row = self.stored.view.named(name)?;
        let mut changed = self
            .proposal
            .iter()
            .flat_map(|it| &it.records)
            .filter_map(Record::row);
        let is_barred = changed.any(|it| it.id == row.id && it.state != row.state);
        (!self.is_down && !is_barred && self.stored.view.admits(row.id)).then_some(row)
    }

    pub fn writes(&self, id: Id) -> Writes {
        self.stored.files.get(&id).cloned().unwrap_or_default()
    }
}

pub fn mark_of(writes: &Writes) -> Mark {
    Mark {
        epoch: 0,
        seq: writes.len() as u64,
        nonce: writes.last().copied().unwrap_or(0),
    }
}
