//! Drops the replication slots of removed members, which would otherwise retain the log up to its limits.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tidegate_replica::blocking::blocking;
use tidegate_replica::ids::NodeId;
use tidegate_replica::source::slots::{self, Forgotten};
use tokio_util::sync::CancellationToken;

use super::Control;

const PERIOD: Duration = Duration::from_secs(1);

impl Control {
    /// Runs until this node stops. Only the primary drops slots, but any member may become it.
    pub(super) async fn drop_former_slots(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let mut known: BTreeSet<NodeId> = BTreeSet::new();
        while stop
            .run_until_cancelled(tokio::time::sleep(PERIOD))
            .await
            .is_some()
        {
            let names = self.records().into_values();
            let names = names.filter_map(|record| NodeId::new(record.member.name).ok());
            let members: BTreeSet<NodeId> = names.collect();
            known.extend(members.iter().cloned());
            if !self.leads_in(self.agreed().epoch) {
                continue;
            }
            known.extend(self.managed_followers());
            for node in &known - &members {
                if self.drop_slot(node.clone()).await {
                    known.remove(&node);
                }
            }
        }
        Ok(())
    }

    /// A removed member that restarts replicates until it learns of its removal.
    fn managed_followers(&self) -> Vec<NodeId> {
        let all = self.parts.followers.status();
        let all = all.borrow();
        let managed = all.iter().filter(|(_, status)| status.member != 0);
        managed.map(|(node, _)| node.clone()).collect()
    }

    /// True if the node has no slot any more.
    async fn drop_slot(&self, node: NodeId) -> bool {
        let Some(engine) = self.parts.engine.get() else {
            return false;
        };
        let followers = self.parts.followers.clone();
        let dropped = blocking(move || slots::forget(&engine, &followers, &node)).await;
        matches!(dropped, Ok(Forgotten::Yes | Forgotten::Unknown))
    }
}
