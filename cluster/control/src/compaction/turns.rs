//! Which node may compact. The primary decides, and keeps that in memory only.
//!
//! A node renews its turn while it compacts. A new primary learns of running compactions in that way, and gives out no
//! turn until it must have. No data depends on any of this: two compactions at once only slow the cluster down.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tidegate_node::status::{Role, StatusReceiver};

/// A turn ends so long after its last renewal.
const TURN: Duration = Duration::from_secs(4);

/// What a node tells its primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Need {
    /// It would begin.
    Wants,
    /// It is compacting, perhaps on an operator's command.
    Runs,
    /// It has finished.
    Done,
}

/// See the module's head.
pub struct Turns {
    status: StatusReceiver,
    latest: Mutex<Option<Turn>>,
}

struct Turn {
    epoch: u64,
    /// `None` if that is not known, or if there are several.
    holder: Option<String>,
    until: Instant,
}

impl Turns {
    /// Of the node that has this status.
    pub fn new(status: StatusReceiver) -> Self {
        Self {
            status,
            latest: Mutex::default(),
        }
    }

    /// True if this node is the primary, and no other than `node` has a turn.
    pub(crate) fn ask(&self, node: &str, need: Need) -> bool {
        let (role, epoch) = {
            let status = self.status.borrow();
            (status.role, status.epoch)
        };
        if role != Role::Primary {
            return false;
        }
        let mut latest = self.latest.lock();
        let now = Instant::now();
        latest.take_if(|turn| turn.epoch != epoch);
        latest
            .get_or_insert(Turn::unknown(epoch, now))
            .ask(node, need, now)
    }
}

impl Turn {
    fn unknown(epoch: u64, now: Instant) -> Self {
        Self {
            epoch,
            holder: None,
            until: now + TURN,
        }
    }

    fn ask(&mut self, node: &str, need: Need, now: Instant) -> bool {
        let is_free = now >= self.until || self.holder.as_deref() == Some(node);
        match (need, is_free) {
            (Need::Done, true) => self.until = now,
            (_, true) => (self.holder, self.until) = (Some(node.to_owned()), now + TURN),
            (Need::Runs, false) => *self = Self::unknown(self.epoch, now),
            (_, false) => {}
        }
        is_free
    }
}

#[cfg(test)]
mod tests {
    use super::Need::{Done, Runs, Wants};
    use super::*;

    #[test]
    fn no_turn_is_given_while_another_node_may_be_compacting() {
        let zero = Instant::now();
        let mut turn = Turn::unknown(1, zero);
        for (second, node, need, is_free) in [
            (1, "a", Wants, false),
            (3, "b", Runs, false),
            (6, "a", Wants, false),
            (7, "a", Wants, true),
            (8, "b", Done, false),
            (10, "a", Runs, true),
            (12, "b", Wants, false),
            (12, "a", Done, true),
            (12, "b", Wants, true),
            (16, "a", Wants, true),
        ] {
            let now = zero + Duration::from_secs(second);
            assert_eq!(turn.ask(node, need, now), is_free, "{node} at {second}");
        }
    }
}
