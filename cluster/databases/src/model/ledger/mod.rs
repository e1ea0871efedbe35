//! Where every database stands, on this node and on those that it replicates with. No I/O.
//!
//! A change costs the same however many databases there are, and an idle node looks at none of them.

mod checks;
mod faults;
mod inspections;
mod inventory;
mod lags;
mod notes;
mod replicas;
mod rulings;
mod upstream;
mod written;

use std::collections::BTreeMap;
use std::time::Instant;

use tidegate_control::control::quorum::MemberId;

use super::name::Id;

pub use checks::{Checks, Equal};
pub(crate) use faults::absent;
pub(crate) use inspections::Found;
pub use inspections::{Finding, Inspection, Inspections};
pub use inventory::{Entry, Fault, Inventory, Mark, Mirror, Page};
pub use lags::Lags;
pub use replicas::{Replica, Replicas, Report, Verification};
pub use rulings::{Rules, Ruling};
pub use upstream::Upstream;

/// See the module's head.
#[derive(Debug, Default)]
pub struct Ledger {
    /// This node's databases. Change them with [`Self::update`].
    pub own: Inventory,
    /// The version of its last change that others should hear of at once.
    pub announced: u64,
    /// Those of them that have a fault.
    pub faults: BTreeMap<Id, Fault>,
    /// On the primary.
    pub replicas: Replicas,
    /// On a replica.
    pub upstream: Upstream,
    /// On a replica.
    pub checks: Checks,
    /// In either role.
    pub inspections: Inspections,
}

impl Ledger {
    /// Changes an entry of this node. True if other nodes should hear of it at once: the stream of an active database
    /// tells its positions.
    pub fn update(&mut self, id: Id, now: Instant, change: impl FnOnce(&mut Entry)) -> bool {
        let mut entry = self.own.uncovered(id);
        change(&mut entry);
        self.own.notes.cover(id, &mut entry);
        let before = self.own.get(id);
        if entry == *before {
            return false;
        }
        let outline = |it: &Entry| {
            (
                it.is_active,
                it.mark.map(|mark| mark.nonce),
                it.fault.is_some(),
            )
        };
        let is_news = outline(&entry) != outline(before)
            || !(entry.is_active || self.upstream.mirror.get(id).is_active);
        match &entry.fault {
            Some(fault) => self.faults.insert(id, fault.clone()),
            None => self.faults.remove(&id),
        };
        self.replicas.compare(id, &entry, now);
        self.upstream.compare(id, &entry, now);
        self.own.put(id, entry);
        if is_news {
            self.announced = self.own.version();
        }
        is_news
    }
}

/// The copy cannot be verified until it is replaced.
pub(crate) fn stops(fault: &Fault) -> bool {
    !matches!(fault, Fault::Missing(_))
}

/// The replicas of a static cluster have no numbers, and go by their names.
pub(crate) fn member_of(member: MemberId, node: &str) -> MemberId {
    if member == 0 {
        xxhash_rust::xxh3::xxh3_64(node.as_bytes())
    } else {
        member
    }
}
