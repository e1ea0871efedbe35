//! The primary states the rules of abstention, and a replica carries out its rulings (ADR 377).

use std::time::Instant;

use tidegate_node::blocking::blocking;

use super::Replication;
use crate::model::ledger::{Rules, Ruling};
use crate::model::name::Id;
use crate::model::term::Leading;

impl Replication {
    pub(super) fn rules(&self, leading: &Leading) -> Rules {
        let parts = self.host.parts();
        let mut others = Vec::from_iter(self.host.own_nodes().into_iter().map(|(node, _)| node));
        others.retain(|node| node != parts.node.as_str());
        let goes_on = parts
            .frontend
            .status
            .borrow()
            .asked(&parts.config.cluster)
            .goes_on;
        Rules {
            goes_on,
            others: Some(others).filter(|it| !it.is_empty()),
            losses_max: match goes_on {
                _ if leading.loss_epoch == leading.epoch => usize::MAX,
                true => 0,
                // With `ack = 0`, the loss of the primary's copy loses what a failover would.
                false => leading.ack.max(1),
            },
        }
    }

    /// Carries out a ruling of the primary of this epoch, which the caller has just found current.
    pub(super) async fn obey(&self, ruling: Ruling, epoch: u64) {
        let mut readmitted = Vec::new();
        for (id, number) in ruling.readmit {
            let mut ledger = self.host.ledger();
            // A later primary relies on a note only after this node has its record in the catalog.
            let is_latest = ledger
                .own
                .get(Id::CATALOG)
                .mark
                .is_some_and(|it| it.epoch == epoch);
            let is_checked = ledger.checks.verified(id).is_some()
                || ledger.upstream.faulty.contains(&id)
                || ledger.own.get(id).is_dropped;
            if is_latest && is_checked && ledger.readmit(id, number, Instant::now()) {
                readmitted.push(id);
            }
        }
        self.host.erase_notes(readmitted);
        *self.replaceable.lock() = ruling.replace;
        if ruling.abstain.is_empty() {
            return;
        }
        self.host.chores().notify_waiters();
        let (host, ids) = (self.host.clone(), ruling.abstain);
        if let Err(error) = blocking(move || host.abstain(&ids)).await {
            tracing::warn!(%error, "a copy cannot abstain, so this node may have to leave the in-sync set");
        }
    }
}
