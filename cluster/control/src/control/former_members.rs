//! Drops the replication slots of removed members, which would otherwise retain the log up to its limits.
//!
//! Each node has slots of its own, and may lead again long after a removal. So it keeps the names of all members that it
//! has known in a file, until their slots are gone.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::blocking::blocking;
use tidegate_replica::ids::NodeId;
use tidegate_replica::source::slots::{self, Forgotten};
use tokio_util::sync::CancellationToken;

use super::{Control, store};

const PERIOD: Duration = Duration::from_secs(1);
const FILE: &str = "former";

impl Control {
    /// Runs until this node stops. Only the primary drops slots, but any member may become it.
    pub(super) async fn drop_former_slots(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let dropping = async {
            // A file that cannot be read costs only slots, which `tidegate forget` drops.
            let mut stored: BTreeSet<String> =
                self.files.read(FILE).ok().flatten().unwrap_or_default();
            let mut known = stored.clone();
            loop {
                if let Ok(members) = self.members().await {
                    let members: BTreeSet<String> = members
                        .all
                        .into_values()
                        .map(|member| member.name)
                        .collect();
                    known.extend(members.iter().cloned());
                    self.drop_slots_of(&mut known, &members).await;
                }
                if known != stored
                    && store::replace(&self.files, FILE, known.clone())
                        .await
                        .is_ok()
                {
                    stored.clone_from(&known);
                }
                tokio::time::sleep(PERIOD).await;
            }
        };
        stop.run_until_cancelled(dropping).await;
        Ok(())
    }

    async fn drop_slots_of(&self, known: &mut BTreeSet<String>, members: &BTreeSet<String>) {
        if !self.leads_in(self.agreed().epoch) {
            return;
        }
        known.extend(self.managed_followers().iter().map(NodeId::to_string));
        for name in &*known - members {
            if let Ok(node) = NodeId::new(&name)
                && self.drop_slot(node).await
            {
                known.remove(&name);
            }
        }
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
