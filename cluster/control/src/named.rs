//! What roles and elections must know of a node's named databases. The crate above this one has them.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;

use tidegate_engine::Engine;

use crate::control::full_set::{Awaited, Seen};
use crate::control::quorum::MemberId;

/// An answer for which other nodes are asked.
pub type Later<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// By node, what it lacks of the others: a line for each database.
pub type Shortfalls = BTreeMap<String, Vec<String>>;

/// How far a node's databases have come, all together. A node that is nowhere ahead of another has no greater one.
pub type Extent = [u64; 5];

/// The id of a database, with the epoch and the position up to which it was acknowledged.
pub type Written = (String, (u64, u64));

/// See the module's head.
pub trait NamedDatabases: Send + Sync {
    /// False until `tidegate db enable`.
    fn is_enabled(&self) -> bool;

    /// They pass their readiness check.
    fn is_ready(&self) -> bool;

    /// From now on, writes of this epoch wait for these. Notes the heads that each new candidate must reach.
    fn wait_for(&self, epoch: u64, awaited: Awaited);

    /// On the primary: the replicas that are awaited or have reported.
    fn replicas(&self) -> Vec<Seen>;

    /// On the primary: this replica has announced its shutdown.
    fn is_leaving(&self, _member: MemberId) -> bool {
        false
    }

    /// Of this node.
    fn extent(&self) -> Extent;

    /// A database that this node has lost, or holds wrongly, and that cannot abstain.
    fn unsound(&self) -> Option<String>;

    /// These were in the last set that acknowledged anything before this epoch.
    fn vouch_for(&self, _epoch: u64, _members: &BTreeSet<MemberId>) {}

    /// On the primary: the members that could serve more databases than it can.
    fn heirs(&self) -> Vec<MemberId> {
        Vec::new()
    }

    /// On the primary of this epoch: the databases that were written last, filled up from an earlier list.
    fn last_written(&self, _epoch: u64, _earlier: &[Written]) -> Vec<Written> {
        Vec::new()
    }

    /// Returns whether a copy that this node would serve lacks one of these writes.
    fn lacks(&self, _written: &[Written]) -> bool {
        false
    }

    /// On the primary: why another member should lead.
    fn cannot_write(&self) -> Option<String>;

    /// The open ones. Do not keep them.
    fn engines(&self) -> Vec<Arc<Engine>>;

    /// On the primary: this replica lacks little, and has no fault that forbids a switchover.
    fn is_near(&self, node: &str) -> bool;

    /// On the primary: this replica has the head of every database.
    fn is_level(&self, node: &str) -> bool;

    /// Compares the nodes with these names and peer addresses. All must answer.
    fn compare(&self, nodes: Vec<(String, String)>) -> Later<'_, Result<Shortfalls, String>>;

    /// What this node lacks of its last primary, and of the peers that answer: a line for each database.
    fn promotion_loss(&self) -> Later<'_, Vec<String>>;
}

/// The first of such lines, as part of a sentence.
pub fn summary(lines: &[String]) -> String {
    const SHOWN: usize = 20;
    let shown = lines[..lines.len().min(SHOWN)].join("; ");
    match lines.len().saturating_sub(SHOWN) {
        0 => shown,
        more => format!("{shown}; and {more} more databases"),
    }
}
