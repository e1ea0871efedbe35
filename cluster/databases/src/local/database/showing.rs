//! The status of a database is the node's, with its own epochs and replication. It is computed when somebody may read it.

use std::time::{Duration, Instant};

use tidegate_engine::Engine;
use tidegate_node::status::replication_status::{LagBounds, of_follower, of_replica};
use tidegate_node::status::{NodeStatus, State};
use tidegate_replica::follower::state::FollowerState;
use tidegate_replica::ids::NodeId;

use super::Database;
use crate::model::name::Id;

/// A request begins with a status that is no older.
const AGE_MAX: Duration = Duration::from_millis(250);

impl Database {
    /// Computes the status of an open database, unless that is recent.
    pub(crate) fn renew_status(&self) {
        let mut shown = self.shown.lock();
        if shown.is_some_and(|at| at.elapsed() < AGE_MAX) {
            return;
        }
        let follower = self.follower.borrow().as_ref().map(|it| it.state.clone());
        let is_served = self.server.lock().is_some();
        if let Some(state) = follower {
            let state = state.borrow().clone();
            self.show_following(state);
        } else if let Some(engine) = self.frontend.engine.get().filter(|_| is_served) {
            self.show_replicas(&engine);
        } else {
            return;
        }
        *shown = Some(Instant::now());
    }

    /// Has the next renewal compute it, however recent it is.
    pub(super) fn outdate_status(&self) {
        *self.shown.lock() = None;
    }

    /// Computes it now.
    pub(super) fn show_anew(&self) {
        self.outdate_status();
        self.renew_status();
    }

    pub(super) fn show_replicas(&self, engine: &Engine) {
        // The ledger tells whether a replica is heard. A quiet stream does not.
        let bounds = LagBounds {
            silence: Duration::MAX,
            ..LagBounds::default()
        };
        let (head, now) = (engine.head().borrow().seq, Instant::now());
        let see = |(node, it): (&NodeId, _)| of_replica(node.as_str(), it, head, &bounds, now);
        let replicas = self.followers.status().borrow().iter().map(see).collect();
        self.show(|status| (status.replicas, status.epoch) = (replicas, engine.epoch()));
    }

    /// Without a stream it is as current as the inventory is, and so as the node. The same holds on a quiet stream, up
    /// to the time at which the inventory showed a commit that it lacks.
    fn show_following(&self, mut state: FollowerState) {
        let (bounds, now) = (LagBounds::default(), Instant::now());
        let (behind, listed) = {
            let upstream = &self.host.ledger().upstream;
            (
                upstream.behind.since(self.id),
                upstream.heard.filter(|_| upstream.feeds(self.id)),
            )
        };
        let is_near = behind.is_none_or(|since| now - since <= bounds.leave);
        let source = self.source.borrow().clone().unwrap_or_default();
        self.show(|status| {
            let node = (status.state, status.link.clone(), status.lag);
            if self.id != Id::CATALOG
                && let Some(listed) = listed
                && state.is_attached()
                && let Some(link) = &status.link
            {
                let heard = link.heartbeat.min(behind.unwrap_or(listed));
                state.heard = state.heard.max(Some(heard));
            }
            of_follower(status, &state, &source, is_near, &bounds, now);
            if !state.is_attached() && status.state == State::Ready {
                (status.state, status.link, status.lag) = node;
                status.detail.clear();
            }
        });
    }

    fn show(&self, own: impl FnOnce(&mut NodeStatus)) {
        let mut node = self.host.parts().frontend.status.borrow().clone();
        if let Some(row) = self.host.view().rows.get(&self.id) {
            node.epoch = row.travel.epoch(node.epoch);
            if let Some(control) = &mut node.control {
                control.epoch = row.travel.epoch(control.epoch);
            }
        }
        self.status.send_modify(|status| {
            *status = NodeStatus {
                cluster_id: std::mem::take(&mut status.cluster_id),
                backup: status.backup.take(),
                ..node
            };
            own(status);
        });
    }
}
