//! The change feed's place in a node.

use std::time::Duration;

use tidegate_feed::{Parts, Retention};
use tidegate_node::options::to_usize;

use super::Node;

impl Node {
    /// Call it before the log is first trimmed.
    pub(super) fn retain_for_feed(&self, retention: Duration) {
        let retention = Retention::new(self.feed_parts(), retention, &self.config.node.data_dir);
        let retaining = retention.run(self.sightings.subscribe());
        self.tasks.spawn("change feed retention", retaining);
    }

    pub(super) fn feed_parts(&self) -> Parts {
        Parts {
            node: self.config.node.id.clone(),
            engine: self.slot.clone(),
            status: self.status.subscribe(),
            followers: self.followers.clone(),
            settings: self.settings,
            ack: to_usize(self.config.cluster.ack_least()),
            subscribers_max: self.config.changes.subscribers_max,
            tasks: self.tasks.clone(),
        }
    }
}
