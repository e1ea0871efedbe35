//! A term is the time that a node spends in one role.

use tidegate_engine::fence::Fence;

use super::name::random;
use super::rules::Now;

/// One time in one role.
#[derive(Debug, Clone)]
pub(crate) struct Term {
    /// Random, so that other nodes also tell it from those of an earlier process.
    pub number: u64,
    pub leading: Option<Leading>,
}

#[derive(Debug, Clone)]
pub(crate) struct Leading {
    pub epoch: u64,
    pub ack: usize,
    /// Of `default`.
    pub fence: Fence,
    /// This node had verified its databases as a replica, so the others keep their results.
    pub is_proven: bool,
    /// The latest epoch that may have begun without some acknowledged commits.
    pub loss_epoch: u64,
    /// The same, but without the restarts and switchovers of a static cluster.
    pub forced_epoch: u64,
}

impl Term {
    /// On the primary.
    pub fn now(&self) -> Now {
        Now {
            epoch: self.leading.as_ref().map_or(0, |it| it.epoch),
            ms: tidegate_engine::clock::now_ms(),
        }
    }

    pub fn new(leading: Option<Leading>) -> Self {
        Self {
            number: random(),
            leading,
        }
    }
}
