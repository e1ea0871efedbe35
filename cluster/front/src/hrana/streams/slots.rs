//! The streams of one database, with their memory and the order in which they are evicted.

use std::collections::{BTreeSet, HashMap};
use std::time::Instant;

use tidegate_engine::memory::claims::kept::{Kept, Total};

use crate::hrana::baton::Ticket;

/// The streams of all databases that may be evicted.
static EVICTABLE: Total = Total::new();

/// The content of a slot.
pub(super) trait Evictable {
    /// Returns `None` if it must not be evicted. The answer counts until it is inserted again.
    fn rank(&self) -> Option<Rank>;
}

/// What the client of an evicted stream loses.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Loss {
    Nothing,
    StoredSql,
    TemporaryTables,
}

pub(super) struct Slots<Slot> {
    all: HashMap<Ticket, (Slot, Option<Rank>)>,
    evictable: BTreeSet<(Rank, Ticket)>,
    memory: Kept,
}

/// The least of these is evicted first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    pub loss: Loss,
    pub since: Instant,
    pub bytes: usize,
}

impl<Slot> Default for Slots<Slot> {
    fn default() -> Self {
        Self {
            all: HashMap::new(),
            evictable: BTreeSet::new(),
            memory: EVICTABLE.holder(),
        }
    }
}

impl<Slot: Evictable> Slots<Slot> {
    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    pub(super) fn get(&self, ticket: &Ticket) -> Option<&Slot> {
        self.all.get(ticket).map(|(slot, _)| slot)
    }

    pub(super) fn insert(&mut self, ticket: Ticket, slot: Slot) {
        self.remove(&ticket);
        let rank = slot.rank();
        if let Some(rank) = rank {
            self.evictable.insert((rank, ticket));
            self.memory.resize(self.memory.bytes() + rank.bytes);
        }
        self.all.insert(ticket, (slot, rank));
    }

    pub(super) fn remove(&mut self, ticket: &Ticket) -> Option<Slot> {
        let (slot, rank) = self.all.remove(ticket)?;
        if let Some(rank) = rank {
            self.evictable.remove(&(rank, *ticket));
            self.memory.resize(self.memory.bytes() - rank.bytes);
        }
        Some(slot)
    }

    /// Returns the tickets of the slots that are wanted.
    pub(super) fn find(&mut self, mut is_wanted: impl FnMut(&mut Slot) -> bool) -> Vec<Ticket> {
        let all = self.all.iter_mut();
        all.filter_map(|(ticket, (slot, _))| is_wanted(slot).then_some(*ticket))
            .collect()
    }

    /// Returns the longest idle one among the streams that lose least.
    pub(super) fn first_to_evict(&self) -> Option<(Ticket, Loss)> {
        let (rank, ticket) = self.evictable.first()?;
        Some((*ticket, rank.loss))
    }

    /// Returns true while this database should evict streams for their memory.
    pub(super) fn should_shrink(&self) -> bool {
        self.memory.should_shrink()
    }
}
