//! The first account or erasure waits until every member can read it (ADR 385).

use std::time::{Duration, Instant};

use super::Replication;
use crate::model::error::{Result, refused};

/// The replicas of a new primary report within this time. The shard that asks waits longer.
const REPORTS_MAX: Duration = Duration::from_secs(2);

impl Replication {
    /// Fails on a primary whose cluster may have a node that cannot read accounts and erasures.
    pub(crate) async fn check_reads_entries(&self) -> Result<()> {
        let began = Instant::now();
        while let Some(why) = self.obstacle_to_entries() {
            if began.elapsed() > REPORTS_MAX {
                return Err(refused(format!(
                    "this operation needs a release after 0.3.0 on every node, but {why}. Nothing was changed"
                )));
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        Ok(())
    }

    fn obstacle_to_entries(&self) -> Option<String> {
        if self.host.view().has_new_entries() {
            return None;
        }
        // A static cluster records no levels, so only a replica's report tells its release.
        if self.host.parts().member == 0 {
            let (peers, slots) = (self.host.other_nodes(), self.host.parts().followers.slots());
            let mut nodes = Vec::from_iter(peers.into_iter().map(|(node, _)| node));
            nodes.extend(slots.iter().map(|slot| slot.node.to_string()));
            if let Some(node) = nodes.iter().find(|node| !self.has_reported(node)) {
                return Some(format!(
                    "{node} has not reported its release: start it, or remove it from the cluster"
                ));
            }
        }
        // These entries came with the same release as abstention.
        (!self.may_abstain())
            .then(|| "a member has not been upgraded: upgrade or remove it".to_owned())
    }
}
