//! The streams of one database, with their memory and the order in which they are evicted.

use std::collections::{BTreeSet, HashMap};
use std::time::Instant;

use tidegate_engine::memory::claims::kept::{Kept, Total};

use crate::hrana::baton::Ticket;
use crate::hrana::stream::Stream;

/// An idle stream takes about this much beside its stored SQL.
const STREAM_BYTES: usize = 2 << 10;

/// The streams of all databases that may be evicted.
static EVICTABLE: Total = Total::new();

pub(super) enum Slot {
    Idle {
        stream: Box<Stream>,
        /// `None` while its client still reads the last answer.
        since: Option<Instant>,
    },
    Busy,
}

/// What the client of an evicted stream loses.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Loss {
    Nothing,
    StoredSql,
    TemporaryTables,
}

pub(super) struct Slots {
    all: HashMap<Ticket, (Slot, Option<Rank>)>,
    /// The idle streams without a transaction.
    evictable: BTreeSet<Rank>,
    memory: Kept,
}

/// The least of these is evicted first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    loss: Loss,
    since: Instant,
    ticket: Ticket,
    bytes: usize,
}

impl Default for Slots {
    fn default() -> Self {
        Self {
            all: HashMap::new(),
            evictable: BTreeSet::new(),
            memory: EVICTABLE.holder(),
        }
    }
}

impl Slots {
    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    pub(super) fn get(&self, ticket: &Ticket) -> Option<&Slot> {
        self.all.get(ticket).map(|(slot, _)| slot)
    }

    pub(super) fn insert(&mut self, ticket: Ticket, slot: Slot) {
        self.remove(&ticket);
        let rank = Rank::of(ticket, &slot);
        if let Some(rank) = rank {
            self.evictable.insert(rank);
            self.memory.resize(self.memory.bytes() + rank.bytes);
        }
        self.all.insert(ticket, (slot, rank));
    }

    pub(super) fn remove(&mut self, ticket: &Ticket) -> Option<Slot> {
        let (slot, rank) = self.all.remove(ticket)?;
        if let Some(rank) = rank {
            self.evictable.remove(&rank);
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
        self.evictable.first().map(|rank| (rank.ticket, rank.loss))
    }

    /// Returns true while this database should evict streams for their memory.
    pub(super) fn should_shrink(&self) -> bool {
        self.memory.should_shrink()
    }
}

impl Rank {
    fn of(ticket: Ticket, slot: &Slot) -> Option<Self> {
        let Slot::Idle { stream, since } = slot else {
            return None;
        };
        let since = since.filter(|_| stream.is_autocommit())?;
        let loss = match (stream.is_stateless(), stream.session.has_temporary_tables()) {
            (true, _) => Loss::Nothing,
            (false, false) => Loss::StoredSql,
            (false, true) => Loss::TemporaryTables,
        };
        Some(Self {
            loss,
            since,
            ticket,
            bytes: STREAM_BYTES + stream.stored.kept_bytes(),
        })
    }
}
